// Faults of machines and links.
#include <algorithm>
#include <string>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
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
    case InjectionKind::kClusterOutage:
      return kCrash;
    case InjectionKind::kWipe:
      return kWipe;
    case InjectionKind::kPause:
      return kPause;
    case InjectionKind::kClockRate:
    case InjectionKind::kClockJump:
      return kClockSkew;
    case InjectionKind::kSlowDisk:
      return kSlowDisk;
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
    case InjectionKind::kDivergedState:
      return kDivergedState;
    case InjectionKind::kRestoreAllDisks:
      return kRestoredDisks;
    case InjectionKind::kForceNewCluster:
      return kForcedCluster;
    case InjectionKind::kRollback:
      return kRollback;
    case InjectionKind::kTransfer:
      return kTransfer;
    case InjectionKind::kMemberChange:
    case InjectionKind::kInterruption:
      return kMemberChanges;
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
bool IsCountedOnSuccess(InjectionKind kind) {
  return kind == InjectionKind::kDivergedState || kind == InjectionKind::kRestoreAllDisks ||
         kind == InjectionKind::kForceNewCluster || kind == InjectionKind::kRollback ||
         kind == InjectionKind::kTransfer || kind == InjectionKind::kMemberChange ||
         kind == InjectionKind::kWipe || kind == InjectionKind::kSecondCluster ||
         kind == InjectionKind::kRewind || kind == InjectionKind::kInterruption ||
         kind == InjectionKind::kMove || kind == InjectionKind::kClusterOutage;
}

// Makes short durations more frequent than long ones; none is longer than `max_ms`.
int64_t DrawSkewedDurationUs(Random* random, int64_t max_ms) {
  const int64_t drawn_max_ms = random->Between(1, max_ms);
  return random->Between(1, drawn_max_ms) * kMillisecondUs;
}

}  // namespace

void Simulation::BeginInjection() {
  if (phase_ != Phase::kFaults) return;
  const uint32_t ordinal = next_injection_++;
  Random random = MakeRandomStream(settings_.seed, 3, ordinal);
  events_.Push(now_us_ + random.Between(1, 2 * plan_.injection_interval.us),
               EventKind::kNextInjection, 0, 0);
  injections_.emplace_back();
  const auto& omitted = settings_.omitted_faults;
  if (ordinal < omitted.size() && omitted[ordinal]) return;
  const int64_t kind_count = static_cast<int64_t>(plan_.injection_kinds.size());
  ++result_.injection_count;
  const InjectionKind kind =
      plan_.injection_kinds[static_cast<size_t>(random.Between(0, kind_count - 1))];
  Inject(ordinal, kind, &random);
  if (replicas_ != nullptr) replicas_->Inject(kind, &random);
}

int Simulation::FindLeader() const {
  int leader = -1;
  Term highest_term;
  for (const Machine& machine : machines_) {
    if (!IsLeader(machine.number)) continue;
    if (machine.server->raft().term() <= highest_term) continue;
    highest_term = machine.server->raft().term();
    leader = machine.number;
  }
  return leader;
}

void Simulation::Inject(uint32_t ordinal, InjectionKind kind, Random* random) {
  const int leader = FindLeader();
  const bool targets_leader = leader >= 0 && random->Between(0, 2) == 0;
  const int node =
      targets_leader ? leader : static_cast<int>(random->Between(0, plan_.node_count - 1));
  Machine* const machine = &machines_[static_cast<size_t>(node)];
  injections_[ordinal] = {.kind = kind, .node = node};
  if (!IsCountedOnSuccess(kind)) CountFault(FaultOf(kind));
  const int64_t duration_us = DrawFaultDurationUs(random, 8'000);
  switch (kind) {
    case InjectionKind::kPartition:
      RecordFaultEvent(network_.Partition(leader, random));
      injections_[ordinal].partition_generation = ++partition_generation_;
      return ScheduleFaultTimer(duration_us, ordinal);
    case InjectionKind::kCrash:
      if (machine->is_up()) InjectCrash(machine, ordinal, duration_us);
      return;
    case InjectionKind::kWipe:
      if (machine->boot_id > 0 && CanTolerateLossOf(*machine)) {
        InjectWipe(machine, ordinal, duration_us);
      }
      return;
    case InjectionKind::kClog:
      return InjectClog(machine, random);
    case InjectionKind::kPause:
      return InjectPause(machine, DrawFaultDurationUs(random, 30'000));
    case InjectionKind::kClockRate:
    case InjectionKind::kClockJump:
      return InjectClockFault(machine, kind, random);
    case InjectionKind::kSlowDisk:
      return InjectSlowDisk(machine, duration_us);
    case InjectionKind::kDirected:
      return InjectDirectedFault(ordinal, random);
    case InjectionKind::kFullDisk:
      return InjectFullDisk(node, ordinal, duration_us, random);
    case InjectionKind::kHungDisk:
      return InjectHungDisk(node, ordinal, random);
    case InjectionKind::kSlowSyncs:
      return InjectSlowSyncs(duration_us, random);
    case InjectionKind::kCatchUp:
      if (machine->is_up()) InjectCatchUp(machine, ordinal, duration_us);
      return;
    case InjectionKind::kFullTail:
      return InjectFullTail(ordinal, duration_us, random);
    case InjectionKind::kDivergedState:
      return InjectDivergedState(machine, ordinal, random);
    case InjectionKind::kRestoreAllDisks:
      return CopyDisks(ordinal, duration_us);
    case InjectionKind::kForceNewCluster:
      return InjectForcedCluster(machine);
    case InjectionKind::kRollback:
      return InjectRollback(machine, ordinal, duration_us);
    case InjectionKind::kTransfer:
      return InjectTransfer(machine, leader, random);
    case InjectionKind::kMemberChange:
      return InjectMemberChange(node, ordinal, duration_us, random);
    case InjectionKind::kSecondCluster:
      return InjectSecondCluster(machine, ordinal, duration_us);
    case InjectionKind::kRewind:
      return InjectRewind(ordinal, random);
    case InjectionKind::kInterruption:
      return InjectInterruption(ordinal, random);
    case InjectionKind::kMove:
      return InjectMove(machine, random);
    case InjectionKind::kClusterOutage:
      return InjectClusterOutage(ordinal, random);
  }
}

int64_t Simulation::DrawFaultDurationUs(Random* random, int64_t max_ms) const {
  return DrawSkewedDurationUs(random, std::min(max_ms, plan_.max_injection_duration.ToMillis()));
}

void Simulation::ScheduleFaultTimer(int64_t delay_us, uint32_t ordinal) {
  events_.Push(now_us_ + delay_us, EventKind::kFaultTimer, injections_[ordinal].node, ordinal);
}

void Simulation::Crash(Machine* machine) {
  StopNode(machine);
  RecordFaultEvent(Concat(machine->id, " crashes"), Concat(R"({"kill": ")", machine->id, R"("})"));
}

void Simulation::StartIfDown(Machine* machine) {
  if (machine->is_up() || machine->is_out_of_service) return;
  RecordFaultEvent(Concat(machine->id, " starts again"),
                   Concat(R"({"restart": ")", machine->id, R"("})"));
  StartNode(machine);
}

void Simulation::CrashAndRestart(Machine* machine) {
  Crash(machine);
  StartIfDown(machine);
}

void Simulation::ScheduleRestart(int64_t delay_us, const Machine& machine) {
  events_.Push(now_us_ + delay_us, EventKind::kRestart, machine.number, 0);
}

void Simulation::InjectCrash(Machine* machine, uint32_t ordinal, int64_t duration_us) {
  Crash(machine);
  ScheduleFaultTimer(duration_us, ordinal);
}

void Simulation::InjectWipe(Machine* machine, uint32_t ordinal, int64_t duration_us) {
  CountFault(kWipe);
  if (machine->is_up()) StopNode(machine);
  WipeDisk(machine);
  RecordFaultEvent(Concat(machine->id, " crashes and loses its disk"),
                   Concat(R"({"kill": ")", machine->id, R"("})"));
  ScheduleFaultTimer(duration_us, ordinal);
}

// Clients send more requests than usual while the node is away, and still do when it comes back.
void Simulation::InjectCatchUp(Machine* machine, uint32_t ordinal, int64_t duration_us) {
  burst_until_us_ = std::max(burst_until_us_, now_us_ + duration_us + 1'000 * kMillisecondUs);
  InjectCrash(machine, ordinal, duration_us);
}

void Simulation::InjectClog(Machine* machine, Random* random) {
  const int to = static_cast<int>(random->Between(0, plan_.node_count - 1));
  const int64_t duration_us = DrawFaultDurationUs(random, 5'000);
  network_.Clog(machine->number, to, now_us_ + duration_us);
  RecordFaultEvent(Concat(machine->id, " to n", to + 1, " is clogged for ",
                          duration_us / kMillisecondUs, " ms"));
}

void Simulation::InjectPause(Machine* machine, int64_t duration_us) {
  // A shorter pause within a longer one does not end it. Otherwise later inputs would overtake
  // those that wait.
  machine->busy_until_us = std::max(machine->busy_until_us, now_us_ + duration_us);
  RecordFaultEvent(Concat(machine->id, " pauses for ", duration_us / kMillisecondUs, " ms"));
}

void Simulation::InjectClockFault(Machine* machine, InjectionKind kind, Random* random) {
  const bool is_jump = kind == InjectionKind::kClockJump;
  if (is_jump) {
    const Duration jump{DrawFaultDurationUs(random, 5'000)};
    machine->clock.Jump(now_us_, jump);
    true_time_.total_jumps_us += jump.us;
  } else {
    machine->clock.SetRate(now_us_, random->Between(kMinClockRatePermille, kMaxClockRatePermille));
    true_time_.rates_differ = true;
  }
  RecordFaultEvent(
      Concat("the clock of ", machine->id, is_jump ? " jumps ahead" : " changes its rate"));
  ScheduleWake(machine);
}

void Simulation::InjectSlowDisk(Machine* machine, int64_t duration_us) {
  machine->slow_disk_until_us = now_us_ + duration_us;
  machine->max_slow_disk_delay_us = 0;
  RecordFaultEvent(
      Concat("the disk of ", machine->id, " is slow for ", duration_us / kMillisecondUs, " ms"));
}

// The leader is to hand over to `successor`, or, if that is the leader itself, to the node that has
// the most of its log. The successor may be down or behind. Sometimes it pauses just now, or the
// leader's messages reach it late.
void Simulation::InjectTransfer(Machine* successor, int leader, Random* random) {
  if (leader < 0) return;
  CountFault(kTransfer);
  const bool has_successor = successor->number != leader;
  const int64_t obstacle = random->Between(0, 5);
  const int64_t duration_us = DrawFaultDurationUs(random, 2'000);
  if (has_successor && obstacle == 0) InjectPause(successor, duration_us);
  if (has_successor && obstacle == 1) {
    network_.Clog(leader, successor->number, now_us_ + duration_us);
  }
  Machine* const machine = &machines_[static_cast<size_t>(leader)];
  RecordFaultEvent(Concat(machine->id, " is to hand its leadership over",
                          has_successor ? Concat(" to ", successor->id) : ""));
  DeliverInput(machine, server::TransferLeadership{has_successor ? successor->id : NodeId()});
}

void Simulation::OnFaultTimer(uint32_t ordinal) {
  if (phase_ != Phase::kFaults) return;  // what is still broken then stays so, or was healed
  const Injection& injection = injections_[ordinal];
  Machine* const machine = &machines_[static_cast<size_t>(injection.node)];
  switch (injection.kind) {
    case InjectionKind::kPartition:
    case InjectionKind::kDivergedState:
      if (injection.partition_generation != partition_generation_) return;
      network_.Unpartition();
      return RecordFaultEvent("the partition ends", R"({"heal": true})");
    case InjectionKind::kCrash:
    case InjectionKind::kWipe:
      return StartIfDown(machine);
    case InjectionKind::kClusterOutage:
      return CrashInOutage(machine);
    case InjectionKind::kRewind:
      return ContinueRewind(ordinal);
    case InjectionKind::kInterruption:
      return EndInterruption(ordinal);
    case InjectionKind::kCatchUp:
      if (machine->is_out_of_service) return;
      if (!machine->is_up()) StartNode(machine);
      return RecordFaultEvent(Concat(machine->id, " is back, under load"),
                              Concat(R"({"restart": ")", machine->id, R"("})"));
    case InjectionKind::kFullDisk:
      return FreeDisks(injection.filled_disk_mask);
    case InjectionKind::kFullTail:
      return injection.is_second_stage ? EndFullTail(injection) : DeposeBehindFullDisks(ordinal);
    case InjectionKind::kRestoreAllDisks:
      return RestoreDisks();
    case InjectionKind::kHungDisk:
      if (now_us_ >= machine->disk_hung_until_us) EndDiskHang(machine);
      return;
    case InjectionKind::kRollback:
      return ContinueRollback(ordinal);
    case InjectionKind::kMemberChange:
      StartEmptyIfNewOrRemoved(machine);
      return;
    case InjectionKind::kSecondCluster:
      EndSecondCluster(machine);
      if (!machine->is_up()) StartNode(machine);
      return;
    case InjectionKind::kClog:
    case InjectionKind::kPause:
    case InjectionKind::kClockRate:
    case InjectionKind::kClockJump:
    case InjectionKind::kSlowDisk:
    case InjectionKind::kDirected:
    case InjectionKind::kSlowSyncs:
    case InjectionKind::kForceNewCluster:
    case InjectionKind::kTransfer:
    case InjectionKind::kMove:
      return;
  }
}

void Simulation::RecordFaultEvent(const std::string& text, const std::string& directive) {
  if (recorder_ == nullptr) return;
  recorder_->OnFaultEvent(now_us_, text, directive);
  std::vector<std::pair<int, int>> cut_links;
  for (int from = 0; from < plan_.node_count; ++from) {
    for (int to = 0; to < plan_.node_count; ++to) {
      if (from != to && network_.IsCut(from, to)) cut_links.emplace_back(from, to);
    }
  }
  recorder_->OnCutLinks(cut_links);
}

}  // namespace tidemark::simulation
