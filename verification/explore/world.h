// The state of a cluster at one moment of an execution, and the steps that can follow.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_WORLD_H_
#define TIDEMARK_VERIFICATION_EXPLORE_WORLD_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "harness/check/violation.h"
#include "verification/explore/event.h"
#include "verification/explore/execution_history.h"
#include "verification/explore/intern.h"
#include "verification/explore/model.h"
#include "verification/explore/options.h"

namespace tidemark::explore {

// Consists of numbers, which refer to what the WorldStore below stores.
struct World {
  std::array<uint32_t, kMaxNodes> node_state_ids = {};
  uint32_t history_id = 0;
  Budgets budgets;
  absl::InlinedVector<uint32_t, 16> message_ids;  // under way, in the order of their fingerprints
};

// One event in a world, for describing it.
struct TraceEvent {
  size_t node = 0;
  Event event;
  bool was_dropped = false;     // the message of `event` was lost instead
  bool was_duplicated = false;  // the message stays under way as well
  bool was_synced = false;      // the node's disk finished within the step
};

struct Successor {
  World world;
  TraceEvent trace_event;
  std::optional<check::Violation> violation;  // if there is one, nothing follows
};

// Returns whether to go on with the next successor.
using SuccessorVisitor = absl::FunctionRef<bool(const Successor&)>;

// Stores worlds and everything that they consist of. Threads may use it at the same time.
class WorldStore {
 public:
  explicit WorldStore(const WorldOptions& options) : model_(options) {}

  Model& model() { return model_; }
  const Model& model() const { return model_; }

  // Returns a world with these nodes and messages. Its history contains only what the nodes
  // themselves show.
  World MakeWorld(const std::vector<Node>& nodes, const std::vector<raft::Message>& in_flight);
  // Visits everything that can happen in `world`, in an order that depends only on the world. Each
  // successor is built in `next`, so if the core aborts the program, next->trace_event says what
  // was being tried.
  void ForEachSuccessor(const World& world, Successor* next, SuccessorVisitor visit);
  // Checks that `world` can recover: from now on all messages arrive, disks finish, and as long as
  // no node leads, one after the other times out. Returns nullopt if some node then leads and has
  // committed its whole log; otherwise says what prevents it. If members change, they must also
  // become those that operators want, and any one node may be down for good instead whose vote is
  // not needed.
  std::optional<check::Violation> CheckRecovery(const World& world);
  uint64_t Fingerprint(const World& world) const;
  std::string TextOf(const TraceEvent& trace_event) const;

 private:
  friend class SuccessorGenerator;

  void TakeStep(size_t node, Event event, Successor* successor);
  void TakeStepAndSync(size_t node, Event event, Successor* successor);
  bool Elect(size_t candidate, uint32_t voters, Successor* successor);
  bool ExchangeVote(size_t candidate, size_t voter, uint32_t request, Successor* successor);
  template <typename Matches>
  std::vector<uint32_t> TakeMessages(World* world, Matches matches);
  bool HasQuorumWithout(size_t absent_node, const World& world) const;
  std::optional<check::Violation> CheckRecoveryWithout(size_t absent_node, const World& world);
  bool DeliverAll(size_t absent_node, Successor* successor);
  bool HasRecovered(size_t absent_node, const World& world) const;
  std::optional<size_t> LatestLeader(size_t absent_node, const World& world) const;
  void FireTimeout(size_t node, Successor* successor);
  void UpdateHistory(size_t stepped_node, const NodeSummary& before, const StepResult& step,
                     bool begins_read, World* world, std::optional<check::Violation>* violation);
  void AddMessage(uint32_t message, World* world) const;
  std::string MessageText(const TraceEvent& trace_event) const;
  uint32_t InternHistory(ExecutionHistory history);

  Model model_;
  struct InternedHistory {
    ExecutionHistory history;
    uint64_t fingerprint = 0;
  };
  InternTable<InternedHistory> histories_;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_WORLD_H_
