// A fault that corrupts memory: a machine's state is no longer what its log produces.
//
// The state differs in a key that no client asks for. So until the node is found out, its answers
// are still right, and all other checks go on. What is checked is that the node finds out by
// itself, that it serves nothing from then on, and that no other node ever takes its own state for
// wrong.
#include <string_view>
#include <variant>

#include "common/base/concat.h"
#include "node/kv/data/item_store.h"
#include "node/kv/state_machine.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {
namespace {

constexpr std::string_view kDivergenceKey = "\"odd\"";

// A node has no function for changing its state from outside, and must not have one. An explicit
// template instantiation may name private members.
kv::ItemStore& DataOf(kv::StateMachine& machine);
template <auto kMember>
struct PrivateAccess {
  friend kv::ItemStore& DataOf(kv::StateMachine& machine) { return machine.*kMember; }
};
template struct PrivateAccess<&kv::StateMachine::data_>;

bool ServesTheState(const protocol::ReplyBody& body) {
  const auto* error = std::get_if<protocol::Error>(&body);
  if (std::holds_alternative<protocol::EchoOk>(body)) return false;
  if (error == nullptr) return !std::holds_alternative<protocol::StatusOk>(body);
  return error->served.has_value() || error->code == protocol::ErrorCode::kKeyMissing;
}

}  // namespace

bool Simulation::IsDiverged(const Machine& machine) const {
  return has_diverged_states_ && machine.is_up() &&
         machine.server->machine().Get(kDivergenceKey).has_value();
}

// Affects only machines that the cluster could also lose, and none whose state is in doubt.
void Simulation::InjectDivergedState(Machine* machine, uint32_t ordinal, Random* random) {
  if (!machine->is_up() || machine->has_diverged || !CanTolerateLossOf(*machine)) return;
  if (machine->server->applied_index() == Index()) return;
  has_diverged_states_ = machine->has_diverged = true;
  DataOf(const_cast<kv::StateMachine&>(machine->server->machine())).Put(kDivergenceKey, "1");
  CountFault(kDivergedState);
  RecordFaultEvent(Concat("the state of ", machine->id, " is corrupted in memory"));
  if (plan_.node_count == 3 && random->Between(0, 1) == 0) {
    CutOffThirdNode(*machine, ordinal, random);
  }
}

// While one of three nodes is silent and another one differs, no node knows whose state is right.
// They learn it when the third one is back.
void Simulation::CutOffThirdNode(const Machine& diverged, uint32_t ordinal, Random* random) {
  const int third_node =
      (diverged.number + 1 + static_cast<int>(random->Between(0, 1))) % plan_.node_count;
  injections_[ordinal].partition_generation = ++partition_generation_;
  RecordFaultEvent(network_.Isolate(third_node));
  ScheduleFaultTimer(random->Between(2'500, 6'000) * 1'000, ordinal);
}

// A snapshot of a corrupted state corrupts its receiver too. That counts like another fault of this
// kind: otherwise one more fault could make the corrupted states a majority, and the correct ones
// would be judged wrong.
void Simulation::ObserveQuarantine(Machine* machine) {
  if (!machine->has_diverged && IsDiverged(*machine)) {
    machine->has_diverged = true;
    if (!HasIntactQuorum()) return EndWithoutQuorum();
  }
  if (!machine->server->raft().is_quarantined() || machine->has_diverged) return;
  safety_checker_.RecordViolation(
      "Quarantine",
      Concat(machine->id, " takes its state for wrong, but it is the one that the log produces"));
}

void Simulation::CheckQuarantine(const Machine& machine, const protocol::Reply& reply) {
  if (!ServesTheState(reply.body)) return;
  safety_checker_.RecordViolation(
      "Quarantine", Concat(machine.id, " knows that its state is wrong, but answers from it"));
}

}  // namespace tidemark::simulation
