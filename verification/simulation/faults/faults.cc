// Faults of machines and links.
#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

Fault FaultOf(ActKind kind) {
  switch (kind) {
    case ActKind::kPartition:
      return kPartition;
    case ActKind::kClog:
      return kClogging;
    case ActKind::kCrash:
      return kCrash;
    case ActKind::kWipe:
      return kWipe;
    case ActKind::kPause:
      return kPause;
    case ActKind::kClockRate:
    case ActKind::kClockJump:
      return kClock;
    case ActKind::kSlowDisk:
      return kDisk;
    case ActKind::kDirected:
      return kDirected;
    case ActKind::kFullDisk:
      return kFullDisk;
    case ActKind::kHungDisk:
      return kHungDisk;
    case ActKind::kSlowSyncs:
      return kSlowSyncs;
    case ActKind::kCatchUp:
      return kCatchUp;
    case ActKind::kFullTail:
      return kFullTail;
    case ActKind::kOddState:
      return kOddState;
    case ActKind::kRestored:
      return kRestored;
    case ActKind::kForced:
      return kForced;
    case ActKind::kRollback:
      return kRollback;
    case ActKind::kTransfer:
      return kTransfer;
    case ActKind::kMembers:
    case ActKind::kInterruption:
      return kMembers;
    case ActKind::kRewind:
      return kRewind;
    case ActKind::kMove:
      return kMoves;
    case ActKind::kSecondCluster:
      return kSecondCluster;
  }
  TM_ASSERT(false && "every kind is one of these");
  return kPartition;
}

// These may turn out to be impossible, so they are counted when they take place.
bool CountsItself(ActKind kind) {
  return kind == ActKind::kOddState || kind == ActKind::kRestored || kind == ActKind::kForced ||
         kind == ActKind::kRollback || kind == ActKind::kTransfer || kind == ActKind::kMembers ||
         kind == ActKind::kWipe || kind == ActKind::kSecondCluster || kind == ActKind::kRewind ||
         kind == ActKind::kInterruption || kind == ActKind::kMove;
}

// Makes short spans more frequent than long ones; none is longer than `max_ms`.
int64_t DrawSpanUs(Random* random, int64_t max_ms) {
  const int64_t most = random->Between(1, max_ms);
  return random->Between(1, most) * kMs;
}

}  // namespace

void Simulation::BeginAct() {
  if (phase_ != Phase::kFaults) return;
  const uint32_t ordinal = next_act_++;
  Random random = Chance(settings_.seed, 3, ordinal);
  events_.Push(now_us_ + random.Between(1, 2 * plan_.act_interval.us), EventKind::kAct, 0, 0);
  acts_.emplace_back();
  const auto& left_out = settings_.without_faults;
  if (ordinal < left_out.size() && left_out[ordinal]) return;
  const int64_t kinds = static_cast<int64_t>(plan_.acts.size());
  ++result_.faults;
  Do(ordinal, plan_.acts[static_cast<size_t>(random.Between(0, kinds - 1))], &random);
}

int Simulation::Leader() const {
  int leader = -1;
  Term term;
  for (const Machine& machine : machines_) {
    if (!Leads(machine.number)) continue;
    if (machine.server->raft().term() <= term) continue;
    term = machine.server->raft().term();
    leader = machine.number;
  }
  return leader;
}

void Simulation::Do(uint32_t ordinal, ActKind kind, Random* random) {
  const int leader = Leader();
  const bool at_leader = leader >= 0 && random->Between(0, 2) == 0;
  const int node = at_leader ? leader : static_cast<int>(random->Between(0, plan_.nodes - 1));
  Machine* const machine = &machines_[static_cast<size_t>(node)];
  acts_[ordinal] = {.kind = kind, .node = node};
  if (!CountsItself(kind)) CountPlayed(FaultOf(kind));
  const int64_t span_us = DrawActSpan(random, 8'000);
  switch (kind) {
    case ActKind::kPartition:
      Tell(network_.Partition(leader, random));
      acts_[ordinal].generation = ++partition_generation_;
      return UndoAfter(span_us, ordinal);
    case ActKind::kCrash:
      if (machine->up()) DoCrash(machine, ordinal, span_us);
      return;
    case ActKind::kWipe:
      if (machine->boot_id > 0 && CanLose(*machine)) DoWipe(machine, ordinal, span_us);
      return;
    case ActKind::kClog:
      return DoClog(machine, random);
    case ActKind::kPause:
      return DoPause(machine, DrawActSpan(random, 30'000));
    case ActKind::kClockRate:
    case ActKind::kClockJump:
      return DoClock(machine, kind, random);
    case ActKind::kSlowDisk:
      return DoSlowDisk(machine, span_us);
    case ActKind::kDirected:
      return DoDirect(ordinal, random);
    case ActKind::kFullDisk:
      return DoFullDisk(node, ordinal, span_us, random);
    case ActKind::kHungDisk:
      return DoHungDisk(node, ordinal, random);
    case ActKind::kSlowSyncs:
      return DoSlowSyncs(span_us, random);
    case ActKind::kCatchUp:
      if (machine->up()) DoCatchUp(machine, ordinal, span_us);
      return;
    case ActKind::kFullTail:
      return DoFullTail(ordinal, span_us, random);
    case ActKind::kOddState:
      return DoOddState(machine, ordinal, random);
    case ActKind::kRestored:
      return CopyDisks(ordinal, span_us);
    case ActKind::kForced:
      return DoForce(machine);
    case ActKind::kRollback:
      return DoRollBack(machine, ordinal, span_us);
    case ActKind::kTransfer:
      return DoTransfer(machine, leader, random);
    case ActKind::kMembers:
      return DoMembers(node, ordinal, span_us, random);
    case ActKind::kSecondCluster:
      return ForceSecond(machine, ordinal, span_us);
    case ActKind::kRewind:
      return DoRewind(ordinal, random);
    case ActKind::kInterruption:
      return DoInterruption(ordinal, random);
    case ActKind::kMove:
      return DoMove(machine, random);
  }
}

int64_t Simulation::DrawActSpan(Random* random, int64_t max_ms) const {
  return DrawSpanUs(random, std::min(max_ms, plan_.act_span.ToMillis()));
}

void Simulation::UndoAfter(int64_t span_us, uint32_t ordinal) {
  events_.Push(now_us_ + span_us, EventKind::kUndo, acts_[ordinal].node, ordinal);
}

void Simulation::Crash(Machine* machine) {
  Stop(machine);
  Tell(absl::StrCat(machine->id, " crashes"), absl::StrCat(R"({"kill": ")", machine->id, R"("})"));
}

void Simulation::StartAgain(Machine* machine) {
  if (machine->up() || machine->gave_up) return;
  Tell(absl::StrCat(machine->id, " starts again"),
       absl::StrCat(R"({"restart": ")", machine->id, R"("})"));
  Start(machine);
}

void Simulation::Restart(Machine* machine) {
  Crash(machine);
  StartAgain(machine);
}

void Simulation::LaunchAfter(int64_t span_us, const Machine& machine) {
  events_.Push(now_us_ + span_us, EventKind::kRestart, machine.number, 0);
}

void Simulation::DoCrash(Machine* machine, uint32_t ordinal, int64_t span_us) {
  Crash(machine);
  UndoAfter(span_us, ordinal);
}

void Simulation::DoWipe(Machine* machine, uint32_t ordinal, int64_t span_us) {
  CountPlayed(kWipe);
  if (machine->up()) Stop(machine);
  LoseDisk(machine);
  Tell(absl::StrCat(machine->id, " crashes and loses its disk"),
       absl::StrCat(R"({"kill": ")", machine->id, R"("})"));
  UndoAfter(span_us, ordinal);
}

// Clients send more requests than usual while the node is away, and still do when it comes back.
void Simulation::DoCatchUp(Machine* machine, uint32_t ordinal, int64_t span_us) {
  burst_until_us_ = std::max(burst_until_us_, now_us_ + span_us + 1'000 * kMs);
  DoCrash(machine, ordinal, span_us);
}

void Simulation::DoClog(Machine* machine, Random* random) {
  const int to = static_cast<int>(random->Between(0, plan_.nodes - 1));
  const int64_t span_us = DrawActSpan(random, 5'000);
  network_.Clog(machine->number, to, now_us_ + span_us);
  Tell(absl::StrCat(machine->id, " to n", to + 1, " is clogged for ", span_us / kMs, " ms"));
}

void Simulation::DoPause(Machine* machine, int64_t span_us) {
  // A shorter pause within a longer one does not end it. Otherwise later inputs would overtake
  // those that wait.
  machine->busy_until_us = std::max(machine->busy_until_us, now_us_ + span_us);
  Tell(absl::StrCat(machine->id, " pauses for ", span_us / kMs, " ms"));
}

void Simulation::DoClock(Machine* machine, ActKind kind, Random* random) {
  const bool jumps = kind == ActKind::kClockJump;
  if (jumps) {
    const Duration ahead{DrawActSpan(random, 5'000)};
    machine->clock.Jump(now_us_, ahead);
    true_time_.jumped_us += ahead.us;
  } else {
    machine->clock.SetRate(now_us_, random->Between(kSlowestClock, kFastestClock));
    true_time_.rates_differ = true;
  }
  Tell(absl::StrCat("the clock of ", machine->id, jumps ? " jumps ahead" : " changes its rate"));
  PlanWake(machine);
}

void Simulation::DoSlowDisk(Machine* machine, int64_t span_us) {
  machine->slow_disk_until_us = now_us_ + span_us;
  machine->sync_at_most_us = 0;
  Tell(absl::StrCat("the disk of ", machine->id, " is slow for ", span_us / kMs, " ms"));
}

// The leader is to hand over to `successor`, or, if that is the leader itself, to the node that has
// the most of its log. The successor may be down or behind. Sometimes it pauses just now, or the
// leader's messages reach it late.
void Simulation::DoTransfer(Machine* successor, int leader, Random* random) {
  if (leader < 0) return;
  CountPlayed(kTransfer);
  const bool named = successor->number != leader;
  const int64_t trouble = random->Between(0, 5);
  const int64_t span_us = DrawActSpan(random, 2'000);
  if (named && trouble == 0) DoPause(successor, span_us);
  if (named && trouble == 1) network_.Clog(leader, successor->number, now_us_ + span_us);
  Machine* const machine = &machines_[static_cast<size_t>(leader)];
  Tell(absl::StrCat(machine->id, " is to hand its leadership over",
                    named ? absl::StrCat(" to ", successor->id) : ""));
  Feed(machine, server::TransferLeadership{named ? successor->id : NodeId()});
}

void Simulation::Undo(uint32_t ordinal) {
  if (phase_ != Phase::kFaults) return;  // what is still broken then stays so, or was healed
  const Act& act = acts_[ordinal];
  Machine* const machine = &machines_[static_cast<size_t>(act.node)];
  switch (act.kind) {
    case ActKind::kPartition:
    case ActKind::kOddState:
      if (act.generation != partition_generation_) return;
      network_.Unpartition();
      return Tell("the partition ends", R"({"heal": true})");
    case ActKind::kCrash:
    case ActKind::kWipe:
      return StartAgain(machine);
    case ActKind::kRewind:
      return ContinueRewind(ordinal);
    case ActKind::kInterruption:
      return EndInterruption(ordinal);
    case ActKind::kCatchUp:
      if (machine->gave_up) return;
      if (!machine->up()) Start(machine);
      return Tell(absl::StrCat(machine->id, " is back, under load"),
                  absl::StrCat(R"({"restart": ")", machine->id, R"("})"));
    case ActKind::kFullDisk:
      return FreeDisks(act.nodes);
    case ActKind::kFullTail:
      return act.halfway ? EndFullTail(act) : DeposeBehindFullDisks(ordinal);
    case ActKind::kRestored:
      return RestoreDisks();
    case ActKind::kHungDisk:
      if (now_us_ >= machine->hung_until_us) EndHang(machine);
      return;
    case ActKind::kRollback:
      return ContinueRollback(ordinal);
    case ActKind::kMembers:
      StartEmpty(machine);
      return;
    case ActKind::kSecondCluster:
      EndSecond(machine);
      if (!machine->up()) Start(machine);
      return;
    case ActKind::kClog:
    case ActKind::kPause:
    case ActKind::kClockRate:
    case ActKind::kClockJump:
    case ActKind::kSlowDisk:
    case ActKind::kDirected:
    case ActKind::kSlowSyncs:
    case ActKind::kForced:
    case ActKind::kTransfer:
    case ActKind::kMove:
      return;
  }
}

void Simulation::Tell(const std::string& text, const std::string& directive) {
  if (recorder_ == nullptr) return;
  recorder_->Happened(now_us_, text, directive);
  std::vector<std::pair<int, int>> cut;
  for (int from = 0; from < plan_.nodes; ++from) {
    for (int to = 0; to < plan_.nodes; ++to) {
      if (from != to && network_.IsCut(from, to)) cut.emplace_back(from, to);
    }
  }
  recorder_->LinksAreCut(cut);
}

}  // namespace tidemark::simulation
