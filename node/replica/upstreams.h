// Chooses the upstream of a read replica. It tries them in turn, and takes one whose `status` shows
// that it is a node or replica of the same cluster as the others, and knows feeds.
#ifndef TIDEMARK_NODE_REPLICA_UPSTREAMS_H_
#define TIDEMARK_NODE_REPLICA_UPSTREAMS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "node/replica/io.h"
#include "node/replica/options.h"
#include "node/server/store_view.h"

namespace tidemark::replica {

class Upstreams {
 public:
  // All must outlive this object.
  Upstreams(const Options* options, const server::StoreView* store, Member self, Random* random,
            OutputPort* port);

  // These return false if the connection is none on which a `status` is awaited.
  bool Handle(const UpstreamReply& input);
  bool Handle(const ConnectionLost& lost);
  void Advance();

  // The connection for requests to the chosen upstream; zero while there is none. Whoever sends
  // requests on it closes it.
  ConnectionId connection() const { return connection_; }
  size_t chosen() const { return at_; }
  const std::string& name() const { return options_.upstreams[at_]; }

  // Goes on to the next upstream. `why` continues a sentence that begins with the name of this one.
  // `spread`: many replicas may do so at once.
  void Leave(Event::Kind kind, const std::string& why, bool spread = false);
  // The chosen upstream does all that it should.
  void Succeeded();
  // Returns once why the copy must be dropped, if it must.
  std::optional<std::string> TakeReasonToDrop() { return std::exchange(reason_to_drop_, {}); }
  // The upstream has refused the access token.
  void Denied(const std::string& why);

  // A factor for timeouts. It grows while all upstreams fail, because they may only be slow.
  int64_t patience() const;
  // How often an upstream was left.
  uint64_t attempts() const { return attempts_; }
  // Why the last one was, or empty if one has succeeded since.
  const std::string& problem() const { return problem_; }
  // Whether all were tried in vain, and one of them is of no use until the operator acts.
  bool misconfigured() const { return misconfigured_ && failures_ >= all_.size(); }
  Time deadline() const { return deadline_; }

 private:
  struct Upstream {
    ConnectionId asked_on = 0;                 // while its status is awaited
    std::optional<protocol::StatusOk> status;  // of this attempt
    // Its cluster, if that was alive when it last answered.
    ClusterId cluster;
    bool is_node = false;
  };

  void Begin();
  void Choose();
  // Returns why the upstream with this status is of no use, or an empty text.
  std::string Unsuitable(const protocol::StatusOk& status) const;
  // Returns a sentence about two upstreams of different clusters, or an empty text.
  std::string Conflict() const;
  std::optional<size_t> AskedOn(ConnectionId connection) const;
  void EndAsking();

  const Options& options_;
  const server::StoreView& store_;
  const Member self_;
  Random& random_;
  OutputPort& port_;

  std::vector<Upstream> all_;
  size_t at_ = 0;
  bool asking_ = false;
  ConnectionId answered_on_ = 0;  // of the upstream at `at_`, while the others are awaited
  ConnectionId connection_ = 0;
  Time deadline_;  // of the pause between two attempts, or of the asking
  uint64_t attempts_ = 0;
  uint64_t failures_ = 0;  // since the last success
  bool in_conflict_ = false;
  bool misconfigured_ = false;  // one of the upstreams was, in the last round
  uint64_t failures_at_misconfigured_ = 0;
  std::string problem_;
  std::optional<std::string> reason_to_drop_;
};

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_UPSTREAMS_H_
