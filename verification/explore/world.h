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
  std::array<uint32_t, kMaxNodes> nodes = {};
  uint32_t past = 0;
  Budgets budgets;
  absl::InlinedVector<uint32_t, 16> messages;  // under way, in the order of their fingerprints
};

// One event in a world, for describing it.
struct TraceEvent {
  size_t node = 0;
  Event event;
  bool dropped = false;     // the message of `event` was lost instead
  bool duplicated = false;  // the message stays under way as well
  bool synced = false;      // the node's disk finished within the step
};

struct Successor {
  World world;
  TraceEvent trace_event;
  std::optional<check::Violation> violation;  // if there is one, nothing follows
};

// Returns whether to go on with the next successor.
using Visit = absl::FunctionRef<bool(const Successor&)>;

// Stores worlds and everything that they consist of. Threads may use it at the same time.
class WorldStore {
 public:
  explicit WorldStore(const WorldOptions& options) : model_(options) {}

  Model& model() { return model_; }
  const Model& model() const { return model_; }

  // Returns a world with these nodes and messages. Its past contains only what the nodes themselves
  // show.
  World Begin(const std::vector<Node>& nodes, const std::vector<raft::Message>& in_flight);
  // Visits everything that can happen in `world`, in an order that depends only on the world. Each
  // successor is built in `next`, so if the core aborts the program, next->happening says what was
  // being tried.
  void ForEachSuccessor(const World& world, Successor* next, Visit visit);
  // Checks that `world` can recover: from now on all messages arrive, disks finish, and as long as
  // no node leads, one after the other times out. Returns nullopt if some node then leads and has
  // committed its whole log; otherwise says what prevents it. If members change, they must also
  // become those that operators want, and any one node may be down for good instead whose vote is
  // not needed.
  std::optional<check::Violation> CheckRecovery(const World& world);
  uint64_t Fingerprint(const World& world) const;
  std::string TextOf(const TraceEvent& trace_event) const;

 private:
  friend class Branching;

  void TakeStep(size_t node, Event event, Successor* next);
  void TakeStepAndSync(size_t node, Event event, Successor* next);
  bool Elect(size_t candidate, uint32_t voters, Successor* next);
  bool Vote(size_t candidate, size_t voter, uint32_t request, Successor* next);
  template <typename Matches>
  std::vector<uint32_t> TakeMessages(World* world, Matches matches);
  bool CanDoWithout(size_t absent, const World& world) const;
  std::optional<check::Violation> CheckRecoveryWithout(size_t absent, const World& world);
  bool DeliverAll(size_t absent, Successor* next);
  bool HasRecovered(size_t absent, const World& world) const;
  std::optional<size_t> LatestLeader(size_t absent, const World& world) const;
  void TakeTurn(size_t node, Successor* next);
  void Settle(size_t stepped, const KnownNode& before, const Step& step, bool asks, World* world,
              std::optional<check::Violation>* violation);
  void Send(uint32_t message, World* world) const;
  std::string MessageText(const TraceEvent& trace_event) const;
  uint32_t Add(Past past);

  Model model_;
  struct KnownPast {
    Past past;
    uint64_t fingerprint = 0;
  };
  InternTable<KnownPast> pasts_;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_WORLD_H_
