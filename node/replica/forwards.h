// The requests that a read replica passes on to its upstream, and their replies.
#ifndef TIDEMARK_NODE_REPLICA_FORWARDS_H_
#define TIDEMARK_NODE_REPLICA_FORWARDS_H_

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/replica/polls.h"
#include "node/server/reads/waiting_reads.h"
#include "node/server/reply_port.h"

namespace tidemark::replica {

class Forwards {
 public:
  // All must outlive this object.
  Forwards(const Options* options, const server::StoreView* store, const server::ReplyPort& clients,
           const Upstreams* upstreams, Polls* polls, server::LinkShare* share);

  // While there is no route, the request waits for one.
  void Add(OpenRequest&& open);
  // Upstreams::route() or can_forward() has changed.
  void RouteChanged();
  // Returns the requests that are to be decided again. Call it after each of the other functions.
  std::vector<OpenRequest> TakeReturned() { return std::exchange(returned_, {}); }
  // Returns the selected reads, whose replies are ignored from now on.
  std::vector<OpenRequest> TakeIf(const std::function<bool(const OpenRequest&)>& selects);
  // Refuses the requests for changes of this client.
  void EndWatchesOf(const std::string& client);
  void Handle(UpstreamReply&& input);
  void Handle(const BytesArrived& bytes);
  void Handle(const ConnectionLost& lost);
  // Call this before forwarding reads. If the replica no longer uses a connection on which it sent
  // reads, this tells LinkShare to stop waiting for all outstanding answers.
  void CheckConnection();
  // Answers the requests whose time ends up to `until`.
  void Expire(Time until);
  // Answers the requests that wait for a connection.
  void RefuseWaiting(const std::string& problem);
  // Every reply that does not come from the copy leaves here: errors, and those of the upstream.
  void Reply(OpenRequest* open, protocol::Reply&& reply);

  Time deadline() const { return by_time_.deadline(); }
  size_t size() const { return open_.size(); }
  size_t bytes() const { return open_.bytes(); }
  size_t watches() const { return open_.polls().count; }
  void CheckInvariants() const;
  // How many were sent.
  uint64_t reads() const { return reads_; }
  uint64_t writes() const { return writes_; }

 private:
  // Its number is that of the request upstream, or negative if it was not sent.
  struct Forward : OpenRequest {
    Upstream* upstream = nullptr;
    ConnectionId connection = 0;  // zero: it was not sent
    Time sent_at;
  };
  struct OpenWrites {
    Lane lane = Lane::kControl;
    size_t count = 0;
  };

  void Send(Forward* forward);
  // Call this when the read `surprise` got a large answer on the connection for small reads. Keeps
  // similar reads on that connection from delaying the small reads.
  void AvoidSimilarReads(const Forward& surprise);
  void LoseAllReads();
  // `wake_at` is before its expiry if it is to be repeated then.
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

  server::WaitingReads<Forward> open_;
  server::WaitingReads<Forward>::Queue<Time> by_time_{&open_};
  server::WaitingReads<Forward>::Queue<std::string> polls_by_client_{&open_};
  std::map<std::string, OpenWrites> writes_by_client_;
  std::vector<OpenRequest> returned_;
  // The connections on which this replica has sent reads that LinkShare tracks.
  std::set<ConnectionId> reads_connections_;
  int64_t next_unsent_ = INT64_MIN;
  uint64_t reads_ = 0;
  uint64_t writes_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FORWARDS_H_
