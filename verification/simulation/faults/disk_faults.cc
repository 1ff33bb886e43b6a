// Faults of disks that fill up, hang, or take seconds for each sync.
#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

// How long it takes to notice that a full disk has room again.
constexpr int64_t kBetweenLooksUs = 300 * kMs;

}  // namespace

// Fills one machine's disk, or those of all machines except the leader.
void Simulation::DoFullDisk(int node, uint32_t ordinal, int64_t span_us, Random* random) {
  const int leader = Leader();
  const bool followers = leader >= 0 && random->Between(0, 2) == 0;
  for (Machine& machine : machines_) {
    if (followers ? machine.number != leader : machine.number == node) {
      Fill(&machine, ordinal, static_cast<uint64_t>(random->Between(0, 40'000)));
    }
  }
  UndoAfter(span_us, ordinal);
}

void Simulation::Fill(Machine* machine, uint32_t ordinal, uint64_t left) {
  machine->disk.Fill(left);
  injections_[ordinal].nodes |= 1u << machine->number;
  Emit(absl::StrCat("the disk of ", machine->id, " has ", left, " bytes left"));
  if (machine->looks) return;
  machine->looks = true;
  events_.Push(now_us_ + kBetweenLooksUs, EventKind::kLook, machine->number, 0);
}

void Simulation::FreeDisks(uint32_t nodes) {
  for (Machine& machine : machines_) {
    if ((nodes & 1u << machine.number) == 0 || !machine.disk.filled()) continue;
    machine.disk.Free();
    Emit(absl::StrCat("the disk of ", machine.id, " has room again"));
  }
}

// Like node/disk_workers, the machine must check regularly whether others have made room. A sync
// that is under way may have begun before that, so the machine looks once more after it.
void Simulation::Look(Machine* machine) {
  machine->looks = machine->disk.filled() || (machine->up() && machine->disk.syncing());
  if (machine->looks) {
    events_.Push(now_us_ + kBetweenLooksUs, EventKind::kLook, machine->number, 0);
  }
  if (machine->up() && !machine->disk.syncing()) Feed(machine, machine->disk.CheckFreeSpace());
}

// Prefers the leader, since all nodes depend on it.
void Simulation::DoHungDisk(int node, uint32_t ordinal, Random* random) {
  const int leader = Leader();
  if (leader >= 0 && random->Between(0, 1) == 0) node = leader;
  injections_[ordinal].node = node;
  Machine* const machine = &machines_[static_cast<size_t>(node)];
  const int64_t span_us = DrawInjectionSpan(random, 12'000);
  machine->hung_until_us = std::max(machine->hung_until_us, now_us_ + span_us);
  Emit(absl::StrCat("the disk of ", machine->id, " hangs for ", span_us / kMs, " ms"));
  UndoAfter(span_us, ordinal);
}

// Everything that was done by then is reported at once.
void Simulation::EndHang(Machine* machine) {
  machine->hung_until_us = 0;
  if (std::exchange(machine->sync_hangs, false)) PassSync(machine, machine->boot_id);
  for (; machine->work_hangs > 0; --machine->work_hangs) {
    FeedAll(machine, machine->disk.EndWork());
  }
  machine->work_hangs = 0;
}

void Simulation::DoSlowSyncs(int64_t span_us, Random* random) {
  for (Machine& machine : machines_) {
    machine.slow_disk_until_us = now_us_ + span_us;
    machine.min_sync_us = random->Between(200, 1'000) * kMs;
    machine.max_sync_us = random->Between(1'000, 5'000) * kMs;
  }
  Emit("each sync takes seconds at all nodes");
}

// The leader goes on to append entries for which its followers have no room, and then another node
// leads.
void Simulation::DoFullTail(uint32_t ordinal, int64_t span_us, Random* random) {
  const int leader = Leader();
  if (leader < 0) return;
  injections_[ordinal].node = leader;
  for (Machine& machine : machines_) {
    if (machine.number == leader) continue;
    Fill(&machine, ordinal, static_cast<uint64_t>(random->Between(0, 10'000)));
  }
  burst_until_us_ = std::max(burst_until_us_, now_us_ + span_us);
  UndoAfter(span_us, ordinal);
}

void Simulation::DeposeBehindFullDisks(uint32_t ordinal) {
  Injection* const injection = &injections_[ordinal];
  injection->halfway = true;
  injection->generation = ++partition_generation_;
  network_.Unpartition();
  Emit(network_.Isolate(injection->node));
  UndoAfter(2'000 * kMs, ordinal);
}

void Simulation::EndFullTail(const Injection& injection) {
  FreeDisks(injection.nodes);
  if (injection.generation != partition_generation_) return;
  network_.Unpartition();
  Emit("the partition ends", R"({"heal": true})");
}

}  // namespace tidemark::simulation
