// Stores the nodes, messages and steps that worlds consist of, each once.
//
// A step depends only on the node and on the event. So each pair is run through the real core once,
// and its outcome is used in every world in which the pair occurs again. There are at least a
// hundred times fewer such pairs than worlds.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_MODEL_H_
#define TIDEMARK_VERIFICATION_EXPLORE_MODEL_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "harness/check/violation.h"
#include "verification/explore/event.h"
#include "verification/explore/intern.h"
#include "verification/explore/node.h"
#include "verification/explore/options.h"
#include "verification/explore/quorum_rule.h"

namespace tidemark::explore {

// One position of a log, in the form in which logs are compared: `prefix_hash` is a hash of
// everything up to there.
struct LogPrefixHash {
  Term term;
  uint64_t prefix_hash = 0;
  bool operator==(const LogPrefixHash&) const = default;
};
using LogPrefixHashes = absl::InlinedVector<LogPrefixHash, 6>;

// A node with everything that the rules ask about it, so that worlds need not search the node
// itself.
struct NodeSummary {
  std::unique_ptr<const Node> node;
  uint64_t fingerprint = 0;
  Term term;
  bool is_leader = false;
  bool is_transferring = false;  // hands its leadership over
  bool is_sticky_follower = false;
  bool has_deadline = false;
  size_t pending_steps = 0;
  size_t pending_records = 0;
  size_t commit_index = 0;
  LogPrefixHashes log;                   // in memory
  LogPrefixHashes durable_log;           // what a crash would leave
  std::vector<QuorumRule> quorum_rules;  // of each configuration in `log`
  Incarnation incarnation;
  // Leads, has a vote, and has no change of the members to make. Only if members change.
  bool has_target_members = false;
};

struct MessageSummary {
  raft::Message message;
  uint64_t fingerprint = 0;
  size_t to = 0;
  bool asks_for_vote = false;
  bool answers_leader = false;  // answers what its leader sent to all
};

// The outcome of an event at a node.
struct StepResult {
  uint32_t node = 0;
  absl::InlinedVector<uint32_t, 4> sent_messages;
  absl::InlinedVector<uint64_t, 1> confirmed_reads;
  std::unique_ptr<const check::Violation> violation;  // of a node rule; null if there is none
};

class Model {
 public:
  explicit Model(WorldOptions options) : options_(std::move(options)) {}

  const WorldOptions& options() const { return options_; }
  const NodeSummary& node(uint32_t id) const { return nodes_[id]; }
  const MessageSummary& message(uint32_t id) const { return messages_[id]; }
  size_t distinct_nodes() const { return nodes_.size(); }
  size_t distinct_messages() const { return messages_.size(); }
  size_t distinct_steps() const { return steps_.size(); }

  // Store the node or the message, if it is new, and return its number.
  uint32_t Intern(const Node& node);
  uint32_t Intern(const raft::Message& message);

  // Returns the outcome of `event` at a node for which it is possible. The reference stays valid.
  const StepResult& StepOf(uint32_t node, Event event);

 private:
  StepResult RunStep(const Node& before, Event event);
  const raft::Message* MessageDeliveredBy(Event event) const;

  const WorldOptions options_;
  InternTable<NodeSummary> nodes_;
  InternTable<MessageSummary> messages_;
  InternTable<StepResult> steps_;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_MODEL_H_
