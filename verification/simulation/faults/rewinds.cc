// A fault that lets any disks go back, to any moment, while any other machines are down.
//
// Raft's safety properties do not survive this: a term may have two leaders, and committed entries
// are lost. So from the first time on only these are checked: no log is spliced of two histories,
// sessions see what they have seen or are refused (program_calls.cc), and no assertion fails.
#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr size_t kMaxPastDisks = 6;  // of each machine

void KeepPastDisk(SimulatedDisk disk, Machine* machine, Random* random) {
  std::vector<SimulatedDisk>& past = machine->past_disks;
  if (past.size() < kMaxPastDisks) return past.push_back(std::move(disk));
  past[static_cast<size_t>(random->Between(0, std::ssize(past) - 1))] = std::move(disk);
}

}  // namespace

// Copies all disks. Often a new term begins then, which can happen again once they are put back,
// and often some node misses it.
void Simulation::DoRewind(uint32_t ordinal, Random* random) {
  if (rewind_ != nullptr) return;
  rewind_ = std::make_unique<Rewind>();
  rewind_->random = Random(random->Next());
  for (const Machine& machine : machines_) rewind_->copies.push_back(machine.disk.Copy(&chance_));
  Emit("all disks are copied");
  Machine* const drawn = &machines_[static_cast<size_t>(injections_[ordinal].node)];
  const int leader = Leader();
  if (leader >= 0 && ChancePercent(random, 70)) Restart(&machines_[static_cast<size_t>(leader)]);
  if (drawn->up() && ChancePercent(random, 40)) Crash(drawn);
  UndoAfter(random->Between(1, 2'000) * kMs, ordinal);
}

void Simulation::ContinueRewind(uint32_t ordinal) {
  Random* const random = &rewind_->random;
  switch (rewind_->next) {
    case Rewind::Stage::kGoBack:
      GoBack();
      rewind_->next = Rewind::Stage::kStart;
      return UndoAfter(random->Between(0, 100) * kMs, ordinal);
    case Rewind::Stage::kStart:
      for (Machine& machine : machines_) {
        if (!rewind_->down[static_cast<size_t>(machine.number)]) StartAgain(&machine);
      }
      rewind_->next = Rewind::Stage::kReturn;
      return UndoAfter(random->Between(1, 3'000) * kMs, ordinal);
    case Rewind::Stage::kReturn:
      for (Machine& machine : machines_) StartAgain(&machine);
      return rewind_.reset();
  }
}

// In half of the cases a minority is down and all others go back, so that they can write another
// history. Otherwise each machine goes back, is down or runs on.
void Simulation::GoBack() {
  Random* const random = &rewind_->random;
  CountPlayed(kRewind);
  rewound_ = true;
  programs_->HistoryMayBeLost();
  const bool all_others = ChancePercent(random, 50);
  for (int i = 0; all_others && i < (plan_.nodes - 1) / 2; ++i) {
    rewind_->down[static_cast<size_t>(random->Between(0, plan_.nodes - 1))] = true;
  }
  for (Machine& machine : machines_) {
    const auto number = static_cast<size_t>(machine.number);
    if (!all_others) rewind_->down[number] = ChancePercent(random, 30);
    const bool goes_back = all_others ? !rewind_->down[number] : ChancePercent(random, 50);
    if (machine.up() && (goes_back || rewind_->down[number])) Crash(&machine);
    SimulatedDisk& other = rewind_->copies[number];
    if (goes_back) {
      if (ChancePercent(random, 20)) other = DrawPastDisk(machine, random);
      std::swap(machine.disk, other);
      Emit(absl::StrCat("the disk of ", machine.id, " goes back; its log ends at index ",
                        machine.disk.durable().last().index.value()));
    }
    KeepPastDisk(std::move(other), &machine, random);
  }
}

// The disk may be of a history that was left before, or of the time before the first start.
SimulatedDisk Simulation::DrawPastDisk(const Machine& machine, Random* random) {
  const auto drawn = static_cast<size_t>(random->Between(0, std::ssize(machine.past_disks)));
  if (drawn == machine.past_disks.size()) return SimulatedDisk(plan_.segment_bytes);
  return machine.past_disks[drawn].Copy(&chance_);
}

// Stands for --on-rollback=rejoin.
void Simulation::Rejoin(Machine* machine) {
  Emit(absl::StrCat(machine->id, " finds that its disk was rolled back, and empties it"));
  Stop(machine);
  LoseDisk(machine);
  LaunchAfter(chance_.Between(1, 500) * kMs, *machine);
}

}  // namespace tidemark::simulation
