// What this node currently knows. All parts of the server read it; only the server changes it.
#ifndef TIDEMARK_NODE_SERVER_NODE_VIEW_H_
#define TIDEMARK_NODE_SERVER_NODE_VIEW_H_

#include <cstdint>
#include <string>
#include <utility>

#include "common/base/time.h"
#include "node/kv/state_machine.h"
#include "node/raft/raft.h"
#include "node/server/options.h"
#include "node/server/rules.h"
#include "node/server/store_view.h"
#include "protocol/requests.h"

namespace tidemark::server {

// From this level on, keys have versions, and nodes know scans, changes and bounds.
inline constexpr raft::Level kQueryLevel(kv::kLevelOfVersions);
// From this level on, they know batch reads.
inline constexpr raft::Level kBatchLevel(3);

class NodeView : public StoreView {
 public:
  // All three must outlive this object.
  NodeView(const Options* options, const raft::Raft* raft, const kv::StateMachine* state)
      : StoreView(state), options_(options), rules_(*options), raft_(raft), state_(state) {}

  const Options& options() const { return *options_; }
  const Rules& rules() const { return rules_; }
  kv::Sizing sizing() const {
    return rules_.sizes_values_exactly ? kv::Sizing::kExact : kv::Sizing::kLoose;
  }
  const raft::Raft& raft() const { return *raft_; }
  const raft::Log& log() const { return raft_->log(); }
  // The state after the entry at applied().
  const kv::StateMachine& state() const { return *state_; }
  // The level that the applied entries have reached; zero if nothing is applied. The state is the
  // same at levels 2 and 3, so it does not know the difference.
  uint32_t level() const {
    const raft::Configuration* const configuration = log().ConfigurationAt(applied());
    if (state_->history().empty() || configuration == nullptr) return 0;
    return configuration->level.value();
  }

  const NodeId& self() const { return raft_->self().id; }
  bool leads() const { return raft_->leads(); }
  // The leader of the current term, which may be this node; empty if it is not known.
  const NodeId& leader() const { return raft_->leader(); }

  // The cluster of this node's log. At a leader that a quorum has confirmed, that is committed. The
  // state may still be that of a former cluster, whose entries this one begins with.
  ClusterId cluster() const { return raft_->cluster(); }

  // When a request that arrives now expires.
  Time NewExpiry() const { return now() + options_->request_timeout; }
  // How long to wait for an answer before a question is repeated.
  Duration retry_interval() const { return raft_->RetryInterval(now()); }
  Time NextRetry() const { return now() + retry_interval(); }

  // Whether requests are answered before their time has passed.
  bool stopping() const { return stopping_; }
  // See the input Fenced.
  bool fenced() const { return !fence_reason_.empty(); }
  const std::string& fence_reason() const { return fence_reason_; }

  void set_stopping() { stopping_ = true; }
  void set_fence_reason(std::string reason) { fence_reason_ = std::move(reason); }
  // Replaces the state machine.
  void set_state(const kv::StateMachine* state) {
    state_ = state;
    set_keyspace(state);
  }

 private:
  const Options* const options_;
  const Rules rules_;
  const raft::Raft* const raft_;
  const kv::StateMachine* state_;
  bool stopping_ = false;
  std::string fence_reason_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_NODE_VIEW_H_
