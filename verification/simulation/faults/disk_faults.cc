// Faults of disks that fill up, hang, or take seconds for each sync.
#include <algorithm>
#include <string>
#include <utility>

#include "common/base/concat.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

// How long it takes to notice that a full disk has room again.
constexpr int64_t kFreeSpacePollIntervalUs = 300 * kMillisecondUs;

}  // namespace

// Fills one machine's disk, or those of all machines except the leader.
void Simulation::InjectFullDisk(int node, uint32_t ordinal, int64_t duration_us, Random* random) {
  const int leader = FindLeader();
  const bool fills_followers = leader >= 0 && random->Between(0, 2) == 0;
  for (Machine& machine : machines_) {
    if (fills_followers ? machine.number != leader : machine.number == node) {
      FillDisk(&machine, ordinal, static_cast<uint64_t>(random->Between(0, 40'000)));
    }
  }
  ScheduleFaultTimer(duration_us, ordinal);
}

void Simulation::FillDisk(Machine* machine, uint32_t ordinal, uint64_t free_bytes) {
  machine->disk.Fill(free_bytes);
  injections_[ordinal].filled_disk_mask |= 1u << machine->number;
  RecordFaultEvent(Concat("the disk of ", machine->id, " has ", free_bytes, " bytes left"));
  if (machine->is_polling_free_space) return;
  machine->is_polling_free_space = true;
  events_.Push(now_us_ + kFreeSpacePollIntervalUs, EventKind::kFreeSpaceCheck, machine->number, 0);
}

void Simulation::FreeDisks(uint32_t machine_mask) {
  for (Machine& machine : machines_) {
    if ((machine_mask & 1u << machine.number) == 0 || !machine.disk.is_filled()) continue;
    machine.disk.Unfill();
    RecordFaultEvent(Concat("the disk of ", machine.id, " has room again"));
  }
}

// Like node/disk_workers, the machine must check regularly whether others have made room. A sync
// that is under way may have begun before that, so the machine looks once more after it.
void Simulation::PollFreeSpace(Machine* machine) {
  machine->is_polling_free_space =
      machine->disk.is_filled() || (machine->is_up() && machine->disk.is_syncing());
  if (machine->is_polling_free_space) {
    events_.Push(now_us_ + kFreeSpacePollIntervalUs, EventKind::kFreeSpaceCheck, machine->number,
                 0);
  }
  if (machine->is_up() && !machine->disk.is_syncing()) {
    DeliverInput(machine, machine->disk.CheckFreeSpace());
  }
}

// Prefers the leader, since all nodes depend on it.
void Simulation::InjectHungDisk(int node, uint32_t ordinal, Random* random) {
  const int leader = FindLeader();
  if (leader >= 0 && random->Between(0, 1) == 0) node = leader;
  injections_[ordinal].node = node;
  Machine* const machine = &machines_[static_cast<size_t>(node)];
  const int64_t duration_us = DrawFaultDurationUs(random, 12'000);
  machine->disk_hung_until_us = std::max(machine->disk_hung_until_us, now_us_ + duration_us);
  RecordFaultEvent(
      Concat("the disk of ", machine->id, " hangs for ", duration_us / kMillisecondUs, " ms"));
  ScheduleFaultTimer(duration_us, ordinal);
}

// Everything that was done by then is reported at once.
void Simulation::EndDiskHang(Machine* machine) {
  machine->disk_hung_until_us = 0;
  if (std::exchange(machine->has_hung_sync, false)) OnSyncDone(machine, machine->boot_id);
  for (; machine->hung_snapshot_work_count > 0; --machine->hung_snapshot_work_count) {
    DeliverInputs(machine, machine->disk.EndSnapshotWork());
  }
  machine->hung_snapshot_work_count = 0;
}

void Simulation::InjectSlowSyncs(int64_t duration_us, Random* random) {
  for (Machine& machine : machines_) {
    machine.slow_disk_until_us = now_us_ + duration_us;
    machine.min_slow_disk_delay_us = random->Between(200, 1'000) * kMillisecondUs;
    machine.max_slow_disk_delay_us = random->Between(1'000, 5'000) * kMillisecondUs;
  }
  RecordFaultEvent("each sync takes seconds at all nodes");
}

// The leader goes on to append entries for which its followers have no room, and then another node
// leads.
void Simulation::InjectFullTail(uint32_t ordinal, int64_t duration_us, Random* random) {
  const int leader = FindLeader();
  if (leader < 0) return;
  injections_[ordinal].node = leader;
  for (Machine& machine : machines_) {
    if (machine.number == leader) continue;
    FillDisk(&machine, ordinal, static_cast<uint64_t>(random->Between(0, 10'000)));
  }
  burst_until_us_ = std::max(burst_until_us_, now_us_ + duration_us);
  ScheduleFaultTimer(duration_us, ordinal);
}

void Simulation::DeposeBehindFullDisks(uint32_t ordinal) {
  Injection* const injection = &injections_[ordinal];
  injection->is_second_stage = true;
  injection->partition_generation = ++partition_generation_;
  network_.Unpartition();
  RecordFaultEvent(network_.Isolate(injection->node));
  ScheduleFaultTimer(2'000 * kMillisecondUs, ordinal);
}

void Simulation::EndFullTail(const Injection& injection) {
  FreeDisks(injection.filled_disk_mask);
  if (injection.partition_generation != partition_generation_) return;
  network_.Unpartition();
  RecordFaultEvent("the partition ends", R"({"heal": true})");
}

}  // namespace tidemark::simulation
