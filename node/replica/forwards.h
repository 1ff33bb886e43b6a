// The requests that a read replica passes on to its upstream, and their replies.
#ifndef TIDEMARK_NODE_REPLICA_FORWARDS_H_
#define TIDEMARK_NODE_REPLICA_FORWARDS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/replica/io.h"
#include "node/replica/open_request.h"
#include "node/replica/options.h"
#include "node/replica/upstreams.h"
#include "node/server/reply_port.h"
#include "node/server/store_view.h"

namespace tidemark::replica {

class Forwards {
 public:
  // All must outlive this object.
  Forwards(const Options* options, const server::StoreView* store, const server::ReplyPort& clients,
           const Upstreams* upstreams);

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
  void Handle(const ConnectionLost& lost);
  // Answers the requests whose time ends up to `until`. `problem` is that of the upstreams, if any.
  void Expire(Time until, const std::string& problem);
  // Answers the requests that wait for a connection.
  void RefuseWaiting(const std::string& problem);

  Time deadline() const { return by_time_.empty() ? Time::Never() : by_time_.begin()->first; }
  size_t size() const { return open_.size(); }
  size_t bytes() const { return bytes_; }
  size_t watches() const { return watches_.size(); }
  // How many were sent.
  uint64_t reads() const { return reads_; }
  uint64_t writes() const { return writes_; }

 private:
  struct Forward : OpenRequest {
    Time wake_at;  // before `expires` if it is to be repeated then
    Upstream* upstream = nullptr;
    ConnectionId connection = 0;  // zero: it was not sent
  };
  struct OpenWrites {
    Lane lane = Lane::kControl;
    size_t count = 0;
  };
  // By the number of the request upstream. Those that were not sent have negative ones.
  using Table = std::map<int64_t, Forward>;

  int64_t Send(Forward* forward);
  void Enter(int64_t number, Forward&& forward);
  Forward Remove(Table::iterator at);
  void Fail(Forward&& forward, const std::string& why);
  void RepeatOrFail(Forward&& forward, const std::string& why);
  bool TakePosition(Forward* forward, protocol::ReplyBody* reply) const;

  const Options& options_;
  const server::StoreView& store_;
  server::ReplyPort clients_;
  const Upstreams& upstreams_;

  Table open_;
  std::set<std::pair<Time, int64_t>> by_time_;
  std::map<std::string, OpenWrites> writes_by_client_;
  std::vector<OpenRequest> returned_;
  int64_t next_unsent_ = INT64_MIN;
  size_t bytes_ = 0;
  std::set<std::pair<std::string, int64_t>> watches_;  // by client
  uint64_t reads_ = 0;
  uint64_t writes_ = 0;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FORWARDS_H_
