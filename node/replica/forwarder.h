// The requests that a read replica passes on to its upstream, and their replies.
#ifndef TIDEMARK_NODE_REPLICA_FORWARDER_H_
#define TIDEMARK_NODE_REPLICA_FORWARDER_H_

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/replica/poll_tracker.h"
#include "node/server/reads/waiting_table.h"
#include "node/server/reply_port.h"

namespace tidemark::replica {

class Forwarder {
 public:
  // The arguments must outlive this object.
  Forwarder(const Options* options, const server::StoreView* store,
            const server::ReplyPort& reply_port, const Upstreams* upstreams,
            PollTracker* poll_tracker, server::LinkThrottle* link_throttle);

  // Forwards the request, or queues it until an upstream is available. Fails it at the hop limit.
  void Forward(PendingRequest&& pending);
  // Call this when the forwarding upstream has changed, or has gained or lost contact with a
  // leader.
  void OnRouteChanged();
  // Removes and returns the requests that the caller must dispatch again: unsent requests, retries,
  // and long polls that continue. OnRouteChanged, Handle and ProcessTimeouts produce them.
  std::vector<PendingRequest> TakeRequestsToRetry() {
    return std::exchange(requests_to_retry_, {});
  }
  // Removes and returns the requests that `predicate` accepts. Their upstream replies will be
  // ignored.
  std::vector<PendingRequest> TakeIf(const std::function<bool(const PendingRequest&)>& predicate);
  // Fails this client's forwarded polls for changes.
  void EndWatchesOf(const std::string& client);
  void Handle(UpstreamReply&& input);
  void Handle(const BytesArrived& bytes);
  void Handle(const ConnectionLost& lost);
  // Call this before forwarding reads. If a connection that carried reads is no longer used, tells
  // the link throttle to count all outstanding reads as lost.
  void CheckReadConnections();
  // Fails the requests that time out by `until`. Also queues for TakeRequestsToRetry the requests
  // whose retry is due by then.
  void ProcessTimeouts(Time until);
  // Fails all unsent requests, with `problem` as the reason.
  void FailUnsent(const std::string& problem);
  // Sends the client an error or an upstream's reply. Replies served from the local copy do not
  // pass through here.
  void ReplyToClient(PendingRequest* pending, protocol::Reply&& reply);

  Time deadline() const { return by_wake_time_.deadline(); }
  size_t size() const { return pending_.size(); }
  size_t bytes() const { return pending_.bytes(); }
  size_t watch_count() const { return pending_.poll_usage().count; }
  void CheckInvariants() const;
  uint64_t read_count() const { return read_count_; }
  uint64_t write_count() const { return write_count_; }

 private:
  // A forwarded request. Its `number` is its request id at the upstream, or negative while it is
  // unsent.
  struct ForwardedRequest : PendingRequest {
    Upstream* upstream = nullptr;
    ConnectionId connection = 0;  // zero while unsent
    Time sent_at;
  };
  struct InFlightWrites {
    Channel channel = Channel::kControl;
    size_t count = 0;
  };

  void Send(ForwardedRequest* forwarded);
  // Keeps large answers from delaying small reads. Call this when `large_read` got an unexpectedly
  // large answer on the connection reserved for small reads.
  void IsolateLargeReads(const ForwardedRequest& large_read);
  void MarkAllReadsLost();
  // Stores `forwarded` until `wake_at`, which is its expiry or, if earlier, the time of its retry.
  void Enqueue(ForwardedRequest&& forwarded, Time wake_at);
  ForwardedRequest Remove(const ForwardedRequest* pending);
  std::string TimeoutReason(const ForwardedRequest& forwarded) const;
  void Fail(ForwardedRequest&& forwarded, const std::string& reason);
  void RetryOrFail(ForwardedRequest&& forwarded, const std::string& reason);

  const Options& options_;
  const server::StoreView& store_;
  server::ReplyPort reply_port_;
  const Upstreams& upstreams_;
  PollTracker& poll_tracker_;
  server::LinkThrottle& link_throttle_;

  server::WaitingTable<ForwardedRequest> pending_;
  server::WaitingTable<ForwardedRequest>::Queue<Time> by_wake_time_{&pending_};
  server::WaitingTable<ForwardedRequest>::Queue<std::string> polls_by_client_{&pending_};
  std::map<std::string, InFlightWrites> writes_by_client_;
  std::vector<PendingRequest> requests_to_retry_;
  // The connections that have carried reads counted by the link throttle.
  std::set<ConnectionId> read_connections_;
  int64_t next_unsent_id_ = INT64_MIN;
  uint64_t read_count_ = 0;
  uint64_t write_count_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FORWARDER_H_
