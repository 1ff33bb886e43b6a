// A fault that lets any disks go back, to any moment, while any other machines are down.
//
// Raft's safety properties do not survive this: a term may have two leaders, and committed entries
// are lost. So from the first time on only these are checked: no log is spliced of two histories,
// sessions see what they have seen or are refused (program_calls.cc), and no assertion fails.
#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "common/base/concat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr size_t kMaxPastDisks = 6;  // of each machine

void KeepPastDisk(SimulatedDisk disk, Machine* machine, Random* random) {
  std::vector<SimulatedDisk>& past_disks = machine->past_disks;
  if (past_disks.size() < kMaxPastDisks) return past_disks.push_back(std::move(disk));
  past_disks[static_cast<size_t>(random->Between(0, std::ssize(past_disks) - 1))] = std::move(disk);
}

}  // namespace

// Copies all disks. Often a new term begins then, which can happen again once they are put back,
// and often some node misses it.
void Simulation::InjectRewind(uint32_t ordinal, Random* random) {
  if (rewind_ != nullptr) return;
  rewind_ = std::make_unique<Rewind>();
  rewind_->random = Random(random->Next());
  for (const Machine& machine : machines_) {
    rewind_->disk_copies.push_back(machine.disk.CrashedCopy(&random_));
  }
  RecordFaultEvent("all disks are copied");
  Machine* const drawn_machine = &machines_[static_cast<size_t>(injections_[ordinal].node)];
  const int leader = FindLeader();
  if (leader >= 0 && ChancePercent(random, 70)) {
    CrashAndRestart(&machines_[static_cast<size_t>(leader)]);
  }
  if (drawn_machine->is_up() && ChancePercent(random, 40)) Crash(drawn_machine);
  ScheduleFaultTimer(random->Between(1, 2'000) * kMillisecondUs, ordinal);
}

void Simulation::ContinueRewind(uint32_t ordinal) {
  Random* const random = &rewind_->random;
  switch (rewind_->next_stage) {
    case Rewind::Stage::kRewindDisks:
      RewindDisks();
      rewind_->next_stage = Rewind::Stage::kStartRewound;
      return ScheduleFaultTimer(random->Between(0, 100) * kMillisecondUs, ordinal);
    case Rewind::Stage::kStartRewound:
      for (Machine& machine : machines_) {
        if (!rewind_->stays_down[static_cast<size_t>(machine.number)]) StartIfDown(&machine);
      }
      rewind_->next_stage = Rewind::Stage::kStartAll;
      return ScheduleFaultTimer(random->Between(1, 3'000) * kMillisecondUs, ordinal);
    case Rewind::Stage::kStartAll:
      for (Machine& machine : machines_) StartIfDown(&machine);
      return rewind_.reset();
  }
}

// In half of the cases a minority is down and all others go back, so that they can write another
// history. Otherwise each machine goes back, is down or runs on.
void Simulation::RewindDisks() {
  Random* const random = &rewind_->random;
  CountFault(kRewind);
  was_rewound_ = true;
  programs_->AllowSessionRefusals();
  const bool rewinds_all_running = ChancePercent(random, 50);
  for (int i = 0; rewinds_all_running && i < (plan_.node_count - 1) / 2; ++i) {
    rewind_->stays_down[static_cast<size_t>(random->Between(0, plan_.node_count - 1))] = true;
  }
  for (Machine& machine : machines_) {
    const auto number = static_cast<size_t>(machine.number);
    if (!rewinds_all_running) rewind_->stays_down[number] = ChancePercent(random, 30);
    const bool is_rewound =
        rewinds_all_running ? !rewind_->stays_down[number] : ChancePercent(random, 50);
    if (machine.is_up() && (is_rewound || rewind_->stays_down[number])) Crash(&machine);
    SimulatedDisk& saved_disk = rewind_->disk_copies[number];
    if (is_rewound) {
      if (ChancePercent(random, 20)) saved_disk = DrawPastDisk(machine, random);
      std::swap(machine.disk, saved_disk);
      RecordFaultEvent(Concat("the disk of ", machine.id, " goes back; its log ends at index ",
                              machine.disk.durable().last().index.value()));
    }
    KeepPastDisk(std::move(saved_disk), &machine, random);
  }
}

// The disk may be of a history that was left before, or of the time before the first start.
SimulatedDisk Simulation::DrawPastDisk(const Machine& machine, Random* random) {
  const auto disk_index = static_cast<size_t>(random->Between(0, std::ssize(machine.past_disks)));
  if (disk_index == machine.past_disks.size()) return SimulatedDisk(plan_.segment_bytes);
  return machine.past_disks[disk_index].CrashedCopy(&random_);
}

// Stands for --on-rollback=rejoin.
void Simulation::WipeAndRejoin(Machine* machine) {
  RecordFaultEvent(Concat(machine->id, " finds that its disk was rolled back, and empties it"));
  StopNode(machine);
  WipeDisk(machine);
  ScheduleRestart(random_.Between(1, 500) * kMillisecondUs, *machine);
}

}  // namespace tidemark::simulation
