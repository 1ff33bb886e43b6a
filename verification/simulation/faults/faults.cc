// Faults of machines and links.
#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/simulation.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

Fault FaultOf(InjectionKind kind) {
  switch (kind) {
    case InjectionKind::kPartition:
      return kPartition;
    case InjectionKind::kClog:
      return kClogging;
    case InjectionKind::kCrash:
      return kCrash;
    case InjectionKind::kWipe:
      return kWipe;
    case InjectionKind::kPause:
      return kPause;
    case InjectionKind::kClockRate:
    case InjectionKind::kClockJump:
      return kClock;
    case InjectionKind::kSlowDisk:
      return kDisk;
    case InjectionKind::kDirected:
      return kDirected;
    case InjectionKind::kFullDisk:
      return kFullDisk;
    case InjectionKind::kHungDisk:
      return kHungDisk;
    case InjectionKind::kSlowSyncs:
      return kSlowSyncs;
    case InjectionKind::kCatchUp:
      return kCatchUp;
    case InjectionKind::kFullTail:
      return kFullTail;
    case InjectionKind::kOddState:
      return kOddState;
    case InjectionKind::kRestored:
      return kRestored;
    case InjectionKind::kForced:
      return kForced;
    case InjectionKind::kRollback:
      return kRollback;
    case InjectionKind::kTransfer:
      return kTransfer;
    case InjectionKind::kMembers:
    case InjectionKind::kInterruption:
      return kMembers;
    case InjectionKind::kRewind:
      return kRewind;
    case InjectionKind::kMove:
      return kMoves;
    case InjectionKind::kSecondCluster:
      return kSecondCluster;
  }
  TM_ASSERT(false && "every kind is one of these");
  return kPartition;
}

// These may turn out to be impossible, so they are counted when they take place.
bool CountsItself(InjectionKind kind) {
  return kind == InjectionKind::kOddState || kind == InjectionKind::kRestored ||
         kind == InjectionKind::kForced || kind == InjectionKind::kRollback ||
         kind == InjectionKind::kTransfer || kind == InjectionKind::kMembers ||
         kind == InjectionKind::kWipe || kind == InjectionKind::kSecondCluster ||
         kind == InjectionKind::kRewind || kind == InjectionKind::kInterruption ||
         kind == InjectionKind::kMove;
}

// Makes short spans more frequent than long ones; none is longer than `max_ms`.
int64_t DrawSpanUs(Random* random, int64_t max_ms) {
  const int64_t max = random->Between(1, max_ms);
  return random->Between(1, max) * kMs;
}

}  // namespace

void Simulation::BeginInjection() {
  if (phase_ != Phase::kFaults) return;
  const uint32_t ordinal = next_injection_++;
  Random random = Chance(settings_.seed, 3, ordinal);
  events_.Push(now_us_ + random.Between(1, 2 * plan_.injection_interval.us), EventKind::kInjection,
               0, 0);
  injections_.emplace_back();
  const auto& left_out = settings_.without_faults;
  if (ordinal < left_out.size() && left_out[ordinal]) return;
  const int64_t kinds = static_cast<int64_t>(plan_.injections.size());
  ++result_.faults;
  const InjectionKind kind = plan_.injections[static_cast<size_t>(random.Between(0, kinds - 1))];
  Do(ordinal, kind, &random);
  if (replicas_ != nullptr) replicas_->Inject(kind, &random);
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

void Simulation::Do(uint32_t ordinal, InjectionKind kind, Random* random) {
  const int leader = Leader();
  const bool at_leader = leader >= 0 && random->Between(0, 2) == 0;
  const int node = at_leader ? leader : static_cast<int>(random->Between(0, plan_.nodes - 1));
  Machine* const machine = &machines_[static_cast<size_t>(node)];
  injections_[ordinal] = {.kind = kind, .node = node};
  if (!CountsItself(kind)) CountPlayed(FaultOf(kind));
  const int64_t span_us = DrawInjectionSpan(random, 8'000);
  switch (kind) {
    case InjectionKind::kPartition:
      Emit(network_.Partition(leader, random));
      injections_[ordinal].generation = ++partition_generation_;
      return UndoAfter(span_us, ordinal);
    case InjectionKind::kCrash:
      if (machine->up()) DoCrash(machine, ordinal, span_us);
      return;
    case InjectionKind::kWipe:
      if (machine->boot_id > 0 && CanLose(*machine)) DoWipe(machine, ordinal, span_us);
      return;
    case InjectionKind::kClog:
      return DoClog(machine, random);
    case InjectionKind::kPause:
      return DoPause(machine, DrawInjectionSpan(random, 30'000));
    case InjectionKind::kClockRate:
    case InjectionKind::kClockJump:
      return DoClock(machine, kind, random);
    case InjectionKind::kSlowDisk:
      return DoSlowDisk(machine, span_us);
    case InjectionKind::kDirected:
      return DoDirect(ordinal, random);
    case InjectionKind::kFullDisk:
      return DoFullDisk(node, ordinal, span_us, random);
    case InjectionKind::kHungDisk:
      return DoHungDisk(node, ordinal, random);
    case InjectionKind::kSlowSyncs:
      return DoSlowSyncs(span_us, random);
    case InjectionKind::kCatchUp:
      if (machine->up()) DoCatchUp(machine, ordinal, span_us);
      return;
    case InjectionKind::kFullTail:
      return DoFullTail(ordinal, span_us, random);
    case InjectionKind::kOddState:
      return DoOddState(machine, ordinal, random);
    case InjectionKind::kRestored:
      return CopyDisks(ordinal, span_us);
    case InjectionKind::kForced:
      return DoForce(machine);
    case InjectionKind::kRollback:
      return DoRollBack(machine, ordinal, span_us);
    case InjectionKind::kTransfer:
      return DoTransfer(machine, leader, random);
    case InjectionKind::kMembers:
      return DoMembers(node, ordinal, span_us, random);
    case InjectionKind::kSecondCluster:
      return ForceSecond(machine, ordinal, span_us);
    case InjectionKind::kRewind:
      return DoRewind(ordinal, random);
    case InjectionKind::kInterruption:
      return DoInterruption(ordinal, random);
    case InjectionKind::kMove:
      return DoMove(machine, random);
  }
}

int64_t Simulation::DrawInjectionSpan(Random* random, int64_t max_ms) const {
  return DrawSpanUs(random, std::min(max_ms, plan_.injection_span.ToMillis()));
}

void Simulation::UndoAfter(int64_t span_us, uint32_t ordinal) {
  events_.Push(now_us_ + span_us, EventKind::kUndo, injections_[ordinal].node, ordinal);
}

void Simulation::Crash(Machine* machine) {
  Stop(machine);
  Emit(absl::StrCat(machine->id, " crashes"), absl::StrCat(R"({"kill": ")", machine->id, R"("})"));
}

void Simulation::StartAgain(Machine* machine) {
  if (machine->up() || machine->gave_up) return;
  Emit(absl::StrCat(machine->id, " starts again"),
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
  Emit(absl::StrCat(machine->id, " crashes and loses its disk"),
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
  const int64_t span_us = DrawInjectionSpan(random, 5'000);
  network_.Clog(machine->number, to, now_us_ + span_us);
  Emit(absl::StrCat(machine->id, " to n", to + 1, " is clogged for ", span_us / kMs, " ms"));
}

void Simulation::DoPause(Machine* machine, int64_t span_us) {
  // A shorter pause within a longer one does not end it. Otherwise later inputs would overtake
  // those that wait.
  machine->busy_until_us = std::max(machine->busy_until_us, now_us_ + span_us);
  Emit(absl::StrCat(machine->id, " pauses for ", span_us / kMs, " ms"));
}

void Simulation::DoClock(Machine* machine, InjectionKind kind, Random* random) {
  const bool jumps = kind == InjectionKind::kClockJump;
  if (jumps) {
    const Duration ahead{DrawInjectionSpan(random, 5'000)};
    machine->clock.Jump(now_us_, ahead);
    true_time_.jumped_us += ahead.us;
  } else {
    machine->clock.SetRate(now_us_, random->Between(kSlowestClock, kFastestClock));
    true_time_.rates_differ = true;
  }
  Emit(absl::StrCat("the clock of ", machine->id, jumps ? " jumps ahead" : " changes its rate"));
  PlanWake(machine);
}

void Simulation::DoSlowDisk(Machine* machine, int64_t span_us) {
  machine->slow_disk_until_us = now_us_ + span_us;
  machine->max_sync_us = 0;
  Emit(absl::StrCat("the disk of ", machine->id, " is slow for ", span_us / kMs, " ms"));
}

// The leader is to hand over to `successor`, or, if that is the leader itself, to the node that has
// the most of its log. The successor may be down or behind. Sometimes it pauses just now, or the
// leader's messages reach it late.
void Simulation::DoTransfer(Machine* successor, int leader, Random* random) {
  if (leader < 0) return;
  CountPlayed(kTransfer);
  const bool named = successor->number != leader;
  const int64_t trouble = random->Between(0, 5);
  const int64_t span_us = DrawInjectionSpan(random, 2'000);
  if (named && trouble == 0) DoPause(successor, span_us);
  if (named && trouble == 1) network_.Clog(leader, successor->number, now_us_ + span_us);
  Machine* const machine = &machines_[static_cast<size_t>(leader)];
  Emit(absl::StrCat(machine->id, " is to hand its leadership over",
                    named ? absl::StrCat(" to ", successor->id) : ""));
  Feed(machine, server::TransferLeadership{named ? successor->id : NodeId()});
}

void Simulation::Undo(uint32_t ordinal) {
  if (phase_ != Phase::kFaults) return;  // what is still broken then stays so, or was healed
  const Injection& injection = injections_[ordinal];
  Machine* const machine = &machines_[static_cast<size_t>(injection.node)];
  switch (injection.kind) {
    case InjectionKind::kPartition:
    case InjectionKind::kOddState:
      if (injection.generation != partition_generation_) return;
      network_.Unpartition();
      return Emit("the partition ends", R"({"heal": true})");
    case InjectionKind::kCrash:
    case InjectionKind::kWipe:
      return StartAgain(machine);
    case InjectionKind::kRewind:
      return ContinueRewind(ordinal);
    case InjectionKind::kInterruption:
      return EndInterruption(ordinal);
    case InjectionKind::kCatchUp:
      if (machine->gave_up) return;
      if (!machine->up()) Start(machine);
      return Emit(absl::StrCat(machine->id, " is back, under load"),
                  absl::StrCat(R"({"restart": ")", machine->id, R"("})"));
    case InjectionKind::kFullDisk:
      return FreeDisks(injection.nodes);
    case InjectionKind::kFullTail:
      return injection.halfway ? EndFullTail(injection) : DeposeBehindFullDisks(ordinal);
    case InjectionKind::kRestored:
      return RestoreDisks();
    case InjectionKind::kHungDisk:
      if (now_us_ >= machine->hung_until_us) EndHang(machine);
      return;
    case InjectionKind::kRollback:
      return ContinueRollback(ordinal);
    case InjectionKind::kMembers:
      StartEmpty(machine);
      return;
    case InjectionKind::kSecondCluster:
      EndSecond(machine);
      if (!machine->up()) Start(machine);
      return;
    case InjectionKind::kClog:
    case InjectionKind::kPause:
    case InjectionKind::kClockRate:
    case InjectionKind::kClockJump:
    case InjectionKind::kSlowDisk:
    case InjectionKind::kDirected:
    case InjectionKind::kSlowSyncs:
    case InjectionKind::kForced:
    case InjectionKind::kTransfer:
    case InjectionKind::kMove:
      return;
  }
}

void Simulation::Emit(const std::string& text, const std::string& directive) {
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
