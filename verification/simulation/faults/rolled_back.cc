// A fault that rolls back one machine's disk: an older copy replaces it, and the right disk may
// come back later.
//
// Raft does not tolerate forgotten promises, so this is only done when no node needs what is
// forgotten: every other node has on disk all that this one has acknowledged, and follows the
// leader of this one's current term. What is checked is that nothing goes wrong until the rollback
// is noticed, that the node then continues as another incarnation, and that no node with the right
// disk ever takes its disk for rolled back.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kAgainUs = 50 * kMs;
constexpr int kMaxTries = 100;
// Operations for this fault have their own numbers, as directed ones do.
constexpr uint32_t kFirstAsked = 3u << 28;

}  // namespace

// Copies the disk while the node runs. The copy replaces the disk later.
void Simulation::DoRollBack(Machine* machine, uint32_t ordinal, int64_t span_us) {
  const bool free = !machine->rolled_back && !machine->was_odd && !copies_.contains(ordinal);
  if (!machine->up() || !free || machine->server->raft().log().empty()) return;
  copies_.emplace(ordinal, machine->disk.Copy(&chance_));
  Emit(absl::StrCat("a copy is made of the disk of ", machine->id));
  UndoAfter(span_us, ordinal);
}

// Replaces the disk by the copy, or, later, the copy by the right disk.
void Simulation::ContinueRollback(uint32_t ordinal) {
  const Injection& injection = injections_[ordinal];
  Machine* const machine = &machines_[static_cast<size_t>(injection.node)];
  const auto other = copies_.find(ordinal);
  const bool wiped =
      other != copies_.end() && other->second.incarnation() != machine->disk.incarnation();
  if (wiped) copies_.erase(other);
  if (wiped || other == copies_.end()) {
    if (machine->gave_up) BeginEmpty(machine);
    return;
  }
  const bool may =
      MayForget(*machine) && (injection.halfway || MayRollBack(*machine, other->second));
  if (!may) return TryAgain(machine, ordinal);
  if (machine->up()) Stop(machine);
  std::swap(machine->disk, other->second);
  injection.halfway ? PutRightDiskBack(machine, ordinal) : PutCopyInPlace(machine, ordinal);
}

void Simulation::TryAgain(Machine* machine, uint32_t ordinal) {
  if (++injections_[ordinal].tries < kMaxTries) return UndoAfter(kAgainUs, ordinal);
  copies_.erase(ordinal);
  if (machine->gave_up) BeginEmpty(machine);
}

void Simulation::PutCopyInPlace(Machine* machine, uint32_t ordinal) {
  Injection& injection = injections_[ordinal];
  machine->rolled_back = true;
  machine->rollback_injection = ordinal;
  injection.halfway = true;
  injection.tries = 0;
  injection.writer_number = machine->disk.durable().writer_number;
  CountPlayed(kRollback);
  Emit(absl::StrCat("the disk of ", machine->id, " is rolled back"));
  const bool right_disk_comes_back = chance_.Between(0, 1) == 0;
  if (right_disk_comes_back) {
    UndoAfter(chance_.Between(1, 3'000) * kMs, ordinal);
  } else {
    copies_.erase(ordinal);
  }
  Start(machine);
  if (chance_.Between(0, 1) == 0) AskAt(*machine, ordinal);
}

void Simulation::PutRightDiskBack(Machine* machine, uint32_t ordinal) {
  const auto older = copies_.find(ordinal);
  // Otherwise the right disk lacks promises that were made on the older one.
  if (IsWhole(*machine, older->second, injections_[ordinal].writer_number)) {
    machine->rolled_back = false;
  }
  machine->gave_up = false;
  copies_.erase(older);
  Emit(absl::StrCat(machine->id, " starts again, on its right disk"));
  Start(machine);
}

// Returns whether the copy has forgotten something, and whether the other nodes can do without this
// one for good.
bool Simulation::MayRollBack(const Machine& machine, const SimulatedDisk& copy) const {
  if (machine.rolled_back || machine.was_odd || safety_checker_.configuration() == nullptr)
    return false;
  if (copy.durable().last() >= machine.disk.durable().last()) return false;
  // If the copy is from a time when the node was the only voter, it would lead at once, whoever
  // votes by now, and nobody could know.
  return CanLose(machine) && !safety_checker_.WasMajorityAlone(machine.member());
}

// Returns whether this machine cannot vote, because it is empty or knows that it was removed.
bool Simulation::HasNoPart(const Machine& machine) {
  const bool is_empty = machine.disk.durable().last() == raft::LogPosition();
  return is_empty || (machine.up() && machine.server->raft().removed_at());
}

// Returns whether no node needs what this disk has promised so far.
bool Simulation::MayForget(const Machine& machine) const {
  const Memory& promised = machine.disk.durable();
  const raft::LogPosition last = promised.last();
  // If a leader forgot that it led, it could be elected in the same term again.
  const bool leads = machine.up() && machine.server->raft().leads();
  if (leads && last.term != promised.hard_state.term) return false;
  return std::all_of(machines_.begin(), machines_.end(), [&](const Machine& other) {
    if (other.number == machine.number || (!IsMember(other) && HasNoPart(other))) return true;
    if (!other.up() || !other.disk.Holds(last)) return false;
    const raft::Raft& raft = other.server->raft();
    return raft.term() == promised.hard_state.term && !raft.leader().empty();
  });
}

// Returns whether the right disk has all that was promised on the older copy, `replaced`.
bool Simulation::IsWhole(const Machine& machine, const SimulatedDisk& replaced,
                         server::WriterNumber copied) {
  return replaced.durable().hard_state.term <= machine.disk.durable().hard_state.term &&
         machine.disk.Holds(replaced.durable().last()) &&
         replaced.durable().writer_number == copied;
}

// Writes at the same moment. The node's writer may then be opened under a number that was already
// used.
void Simulation::AskAt(const Machine& machine, uint32_t ordinal) {
  const uint32_t number = kFirstAsked + ordinal;
  const Attempt* attempt = clients_.Direct(number, machine.number, /*reads=*/false, now_us_);
  if (attempt != nullptr) events_.Push(now_us_, EventKind::kArrival, machine.number, number);
}

void Simulation::GaveUp(Machine* machine) {
  if (!machine->rolled_back) {
    return safety_checker_.Fail(
        "Honest",
        absl::StrCat(
            machine->id,
            " takes its disk for rolled back, but the disk has everything that it acknowledged"));
  }
  Emit(absl::StrCat(machine->id, " stops, because its disk was rolled back"));
  Stop(machine);
  machine->gave_up = true;
  if (copies_.contains(machine->rollback_injection)) return;  // the right disk comes back
  UndoAfter(chance_.Between(1, 2'000) * kMs, machine->rollback_injection);
}

// Stands for an operator who moves the directory away, or for the node itself doing so.
void Simulation::BeginEmpty(Machine* machine) {
  TM_ASSERT(machine->gave_up && !machine->up());
  LoseDisk(machine);
  Emit(absl::StrCat(machine->id, " starts again, with an empty disk"));
  Start(machine);
}

}  // namespace tidemark::simulation
