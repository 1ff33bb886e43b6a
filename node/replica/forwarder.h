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

class Forwards {
 public:
  // The arguments must outlive this object.
  Forwards(const Options* options, const server::StoreView* store, const server::ReplyPort& clients,
           const Upstreams* upstreams, Polls* polls, server::LinkShare* share);

  // Forwards the request, or queues it until an upstream is available. Fails it at the hop limit.
  void Add(PendingRequest&& open);
  // Call this when the upstream for forwarded requests has changed, or has gained or lost contact
  // with a leader.
  void RouteChanged();
  // Removes and returns the requests that the caller must dispatch again: unsent requests, retries,
  // and long polls that continue. RouteChanged, Handle and Expire produce them.
  std::vector<PendingRequest> TakeReturned() { return std::exchange(returned_, {}); }
  // Removes and returns the requests that `selects` accepts. Their upstream replies will be
  // ignored.
  std::vector<PendingRequest> TakeIf(const std::function<bool(const PendingRequest&)>& selects);
  // Fails this client's forwarded polls for changes.
  void EndWatchesOf(const std::string& client);
  void Handle(UpstreamReply&& input);
  void Handle(const BytesArrived& bytes);
  void Handle(const ConnectionLost& lost);
  // Call this before forwarding reads. If a connection that carried reads is no longer used, tells
  // the bandwidth limiter (LinkShare) to count all outstanding reads as lost.
  void CheckConnection();
  // Fails the requests that time out by `until`. Also queues for TakeReturned the requests whose
  // retry is due by then.
  void Expire(Time until);
  // Fails all unsent requests, with `problem` as the reason.
  void RefuseWaiting(const std::string& problem);
  // Sends the client an error or an upstream's reply. Replies served from the local copy do not
  // pass through here.
  void Reply(PendingRequest* open, protocol::Reply&& reply);

  Time deadline() const { return by_time_.deadline(); }
  size_t size() const { return open_.size(); }
  size_t bytes() const { return open_.bytes(); }
  size_t watches() const { return open_.polls().count; }
  void CheckInvariants() const;
  uint64_t reads() const { return reads_; }
  uint64_t writes() const { return writes_; }

 private:
  // A forwarded request. Its `number` is its request id at the upstream, or negative while it is
  // unsent.
  struct Forward : PendingRequest {
    Upstream* upstream = nullptr;
    ConnectionId connection = 0;  // zero while unsent
    Time sent_at;
  };
  struct OpenWrites {
    Lane lane = Lane::kControl;
    size_t count = 0;
  };

  void Send(Forward* forward);
  // Keeps large answers from delaying small reads. Call this when the read `surprise` got an
  // unexpectedly large answer on the connection reserved for small reads.
  void AvoidSimilarReads(const Forward& surprise);
  void LoseAllReads();
  // Stores `forward` until `wake_at`, which is its expiry or, if earlier, the time of its retry.
  void Enter(Forward&& forward, Time wake_at);
  Forward Remove(const Forward* open);
  std::string WhyExpired(const Forward& forward) const;
  void Fail(Forward&& forward, const std::string& why);
  void RepeatOrFail(Forward&& forward, const std::string& why);

  const Options& options_;
  const server::StoreView& store_;
  server::ReplyPort clients_;
  const Upstreams& upstreams_;
  Polls& polls_;
  server::LinkShare& share_;

  server::WaitingTable<Forward> open_;
  server::WaitingTable<Forward>::Queue<Time> by_time_{&open_};
  server::WaitingTable<Forward>::Queue<std::string> polls_by_client_{&open_};
  std::map<std::string, OpenWrites> writes_by_client_;
  std::vector<PendingRequest> returned_;
  // The connections that have carried reads counted by LinkShare, the bandwidth limiter.
  std::set<ConnectionId> reads_connections_;
  int64_t next_unsent_ = INT64_MIN;
  uint64_t reads_ = 0;
  uint64_t writes_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FORWARDER_H_
