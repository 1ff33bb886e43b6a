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

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kRetryIntervalUs = 50 * kMillisecondUs;
constexpr int kMaxRetries = 100;
// Operations for this fault have their own numbers, as directed ones do.
constexpr uint32_t kFirstRollbackOrdinal = 3u << 28;

}  // namespace

// Copies the disk while the node runs. The copy replaces the disk later.
void Simulation::InjectRollback(Machine* machine, uint32_t ordinal, int64_t duration_us) {
  const bool is_eligible =
      !machine->is_disk_rolled_back && !machine->has_diverged && !rollback_disks_.contains(ordinal);
  if (!machine->is_up() || !is_eligible || machine->server->raft().log().empty()) return;
  rollback_disks_.emplace(ordinal, machine->disk.CrashedCopy(&random_));
  RecordFaultEvent(Concat("a copy is made of the disk of ", machine->id));
  ScheduleFaultTimer(duration_us, ordinal);
}

// Replaces the disk by the copy, or, later, the copy by the right disk.
void Simulation::ContinueRollback(uint32_t ordinal) {
  const Injection& injection = injections_[ordinal];
  Machine* const machine = &machines_[static_cast<size_t>(injection.node)];
  const auto saved_disk = rollback_disks_.find(ordinal);
  const bool was_wiped = saved_disk != rollback_disks_.end() &&
                         saved_disk->second.incarnation() != machine->disk.incarnation();
  if (was_wiped) rollback_disks_.erase(saved_disk);
  if (was_wiped || saved_disk == rollback_disks_.end()) {
    if (machine->is_out_of_service) WipeAndStart(machine);
    return;
  }
  const bool may_swap_disks =
      IsSafeToForget(*machine) &&
      (injection.is_second_stage || MayRollBack(*machine, saved_disk->second));
  if (!may_swap_disks) return RetryRollbackLater(machine, ordinal);
  if (machine->is_up()) StopNode(machine);
  std::swap(machine->disk, saved_disk->second);
  injection.is_second_stage ? StartOnOriginalDisk(machine, ordinal)
                            : StartOnOlderCopy(machine, ordinal);
}

void Simulation::RetryRollbackLater(Machine* machine, uint32_t ordinal) {
  if (++injections_[ordinal].retry_count < kMaxRetries) {
    return ScheduleFaultTimer(kRetryIntervalUs, ordinal);
  }
  rollback_disks_.erase(ordinal);
  if (machine->is_out_of_service) WipeAndStart(machine);
}

void Simulation::StartOnOlderCopy(Machine* machine, uint32_t ordinal) {
  Injection& injection = injections_[ordinal];
  machine->is_disk_rolled_back = true;
  machine->rollback_fault_ordinal = ordinal;
  injection.is_second_stage = true;
  injection.retry_count = 0;
  injection.writer_registration = machine->disk.durable().writer_registration;
  CountFault(kRollback);
  RecordFaultEvent(Concat("the disk of ", machine->id, " is rolled back"));
  const bool restores_original = random_.Between(0, 1) == 0;
  if (restores_original) {
    ScheduleFaultTimer(random_.Between(1, 3'000) * kMillisecondUs, ordinal);
  } else {
    rollback_disks_.erase(ordinal);
  }
  StartNode(machine);
  if (random_.Between(0, 1) == 0) SendWriteTo(*machine, ordinal);
}

void Simulation::StartOnOriginalDisk(Machine* machine, uint32_t ordinal) {
  const auto older_disk = rollback_disks_.find(ordinal);
  // Otherwise the right disk lacks promises that were made on the older one.
  if (KeepsPromisesOf(*machine, older_disk->second, injections_[ordinal].writer_registration)) {
    machine->is_disk_rolled_back = false;
  }
  machine->is_out_of_service = false;
  rollback_disks_.erase(older_disk);
  RecordFaultEvent(Concat(machine->id, " starts again, on its right disk"));
  StartNode(machine);
}

// Returns whether the copy has forgotten something, and whether the other nodes can do without this
// one for good.
bool Simulation::MayRollBack(const Machine& machine, const SimulatedDisk& disk_copy) const {
  if (machine.is_disk_rolled_back || machine.has_diverged ||
      safety_checker_.configuration() == nullptr) {
    return false;
  }
  if (disk_copy.durable().last() >= machine.disk.durable().last()) return false;
  // If the copy is from a time when the node was the only voter, it would lead at once, whoever
  // votes by now, and nobody could know.
  return CanTolerateLossOf(machine) && !safety_checker_.WasMajorityAlone(machine.member());
}

// Returns whether this machine cannot vote, because it is empty or knows that it was removed.
bool Simulation::CannotVote(const Machine& machine) {
  const bool is_empty = machine.disk.durable().last() == raft::LogPosition();
  return is_empty || (machine.is_up() && machine.server->raft().removal_index());
}

// Returns whether no node needs what this disk has promised so far.
bool Simulation::IsSafeToForget(const Machine& machine) const {
  const DurableState& durable = machine.disk.durable();
  const raft::LogPosition last_position = durable.last();
  // If a leader forgot that it led, it could be elected in the same term again.
  const bool is_leader = machine.is_up() && machine.server->raft().is_leader();
  if (is_leader && last_position.term != durable.hard_state.term) return false;
  return std::ranges::all_of(machines_, [&](const Machine& other) {
    if (other.number == machine.number || (!IsMember(other) && CannotVote(other))) return true;
    if (!other.is_up() || !other.disk.Contains(last_position)) return false;
    const raft::Raft& raft = other.server->raft();
    return raft.term() == durable.hard_state.term && !raft.leader().empty();
  });
}

// Returns whether the right disk has all that was promised on the older copy, `older_disk`.
bool Simulation::KeepsPromisesOf(const Machine& machine, const SimulatedDisk& older_disk,
                                 server::WriterRegistrationRecord copied_registration) {
  return older_disk.durable().hard_state.term <= machine.disk.durable().hard_state.term &&
         machine.disk.Contains(older_disk.durable().last()) &&
         older_disk.durable().writer_registration == copied_registration;
}

// Writes at the same moment. The node's writer may then be registered under a number that was
// already used.
void Simulation::SendWriteTo(const Machine& machine, uint32_t ordinal) {
  const uint32_t request_ordinal = kFirstRollbackOrdinal + ordinal;
  const Attempt* attempt =
      clients_.InvokeDirected(request_ordinal, machine.number, /*is_read=*/false, now_us_);
  if (attempt != nullptr) {
    events_.Push(now_us_, EventKind::kRequestArrival, machine.number, request_ordinal);
  }
}

void Simulation::OnRollbackDetected(Machine* machine) {
  if (!machine->is_disk_rolled_back) {
    return safety_checker_.RecordViolation(
        "Honest",
        Concat(
            machine->id,
            " takes its disk for rolled back, but the disk has everything that it acknowledged"));
  }
  RecordFaultEvent(Concat(machine->id, " stops, because its disk was rolled back"));
  StopNode(machine);
  machine->is_out_of_service = true;
  if (rollback_disks_.contains(machine->rollback_fault_ordinal))
    return;  // the right disk comes back
  ScheduleFaultTimer(random_.Between(1, 2'000) * kMillisecondUs, machine->rollback_fault_ordinal);
}

// Stands for an operator who moves the directory away, or for the node itself doing so.
void Simulation::WipeAndStart(Machine* machine) {
  TM_ASSERT(machine->is_out_of_service && !machine->is_up());
  WipeDisk(machine);
  RecordFaultEvent(Concat(machine->id, " starts again, with an empty disk"));
  StartNode(machine);
}

}  // namespace tidemark::simulation
