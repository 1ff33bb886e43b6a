#include "verification/simulation/simulation.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/hash.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/machines/connections.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kMaxDuplicateDelayUs = 500'000;   // the most by which a repeated request is late
constexpr int64_t kBurstRateFactor = 6;             // how many times more operations than usual
constexpr uint64_t kMaxEventsPerOperation = 1'000;  // many times more than a correct run needs
// What a coverage point leads to comes soon or not at all, so faults end this long after the run
// has branched off.
constexpr int64_t kFaultTimeAfterForkUs = 3 * kSecondUs;
constexpr int64_t kSteadyLeaderPeriodUs = 10 * kSecondUs;
constexpr uint64_t kLivenessCheckInterval = 4;
// The argument of an EventKind::kNextPhase.
constexpr uint32_t kFaultsEndArgument = 1;

}  // namespace

Simulation::Simulation(const Settings& settings, Recorder* recorder, ForkPolicy* fork_policy)
    : settings_(settings),
      plan_(DrawPlan(settings_)),
      recorder_(recorder),
      fork_policy_(fork_policy),
      random_(MakeRandomStream(settings_.seed, 5, 0)),
      network_(plan_.network, plan_.node_count + plan_.spare_count, settings_.seed),
      reference_executor_(plan_.writer_limits),
      clients_(settings_, plan_, &reference_executor_, &safety_checker_, &true_time_),
      coverage_observer_(
          {machines_, events_, messages_in_flight_, network_, clients_, now_us_, plan_}),
      history_tree_(plan_.writer_limits) {
  TM_ASSERT(plan_.node_count + plan_.spare_count <= kMaxNodes);
  machines_.reserve(kMaxNodes);
  for (int i = 0; i < plan_.node_count + plan_.spare_count; ++i) {
    Machine& machine = machines_.emplace_back(plan_.segment_bytes);
    machine.number = i;
    machine.id = Concat("n", i + 1);
    machine.is_spare = machine.is_out_of_service = i >= plan_.node_count;
    if (i < plan_.founder_count) machine.address_number = i;
    if (plan_.store && plan_.store->upgrade_at_us) machine.newest_level = raft::kFirstLevel;
  }
  if (plan_.has_addresses) {
    connections_ = std::make_unique<Connections>(
        Connections::Context{machines_, network_, now_us_, &random_, &events_});
    for (int i = 0; i < plan_.founder_count; ++i) {
      RefreshKnownAddresses(&machines_[static_cast<size_t>(i)]);
    }
  }
  if (!plan_.replicas.empty()) AddReplicas();
  if (plan_.programs.operation_percent == 0) return;
  programs_ = std::make_unique<Programs>(Programs::Context{plan_, machines_, network_, now_us_,
                                                           &random_, &events_, &history_tree_,
                                                           &safety_checker_, replicas_.get()});
}

Simulation::~Simulation() = default;

RunResult Simulation::Run() {
  const int64_t last_launch_us = LaunchNodes();
  events_.Push(0, EventKind::kNextRequest, 0, 0);
  if (!plan_.injection_kinds.empty()) {
    events_.Push(std::max(plan_.injection_interval.us, last_launch_us), EventKind::kNextInjection,
                 0, 0);
  }
  if (plan_.slowness) events_.Push(plan_.slowness->starts_at_us, EventKind::kSlowDown, 0, 0);
  if (plan_.store && plan_.store->upgrade_at_us) {
    events_.Push(*plan_.store->upgrade_at_us, EventKind::kUpgrade, 0, 0);
  }
  if (plan_.greedy_reader) ScheduleGreedyReaders();
  if (plan_.limits_kept_reads) events_.Push(0, EventKind::kMemoryGuardTick, 0, 0);
  if (settings_.max_operations == 0) {
    events_.Push(FaultsEndUs(), EventKind::kNextPhase, 0, kFaultsEndArgument);
  }
  while (!IsOver()) {
    if (events_.next_us() > now_us_) MaybeReseed();
    const Event event = events_.Pop();
    TM_ASSERT(event.at_us >= now_us_);
    now_us_ = event.at_us;
    ++result_.event_count;
    AddToTraceHash(static_cast<uint64_t>(event.at_us) << 8 | static_cast<uint64_t>(event.kind));
    AddToTraceHash(uint64_t{event.argument} << 8 | event.node);
    DispatchEvent(event);
    const uint64_t max_events =
        settings_.max_events + settings_.max_operations * kMaxEventsPerOperation;
    if (result_.event_count == max_events) FailLivelock();
  }
  for (const Machine& machine : machines_) {
    if (machine.is_up()) AddToTraceHash(machine.server->machine().Hash());
  }
  if (!safety_checker_.violation()) clients_.CompleteHistory();
  result_.violation = safety_checker_.violation();
  result_.ended_at_us = now_us_;
  result_.clients = clients_.counters();
  if (programs_ != nullptr) result_.programs = programs_->counters();
  if (replicas_ != nullptr) result_.replicas = replicas_->counters();
  result_.fault_counts[BitIndexOf(kDuplicateRequests)] = result_.clients.duplicated_requests;
  result_.fault_counts[BitIndexOf(kSharedSessions)] =
      result_.clients.concurrent_calls + result_.programs.concurrent_calls;
  result_.fault_counts[BitIndexOf(kLargeValues)] = result_.clients.large_values;
  result_.fault_counts[BitIndexOf(kGuessedNames)] = result_.clients.guessed_fates;
  result_.committed_entries = safety_checker_.committed().size();
  result_.operation_count = next_operation_;
  result_.coverage = coverage_observer_.coverage();
  result_.reseeds = settings_.reseeds;
  return result_;
}

// Launches the nodes and returns when all of them will have started.
int64_t Simulation::LaunchNodes() {
  if (plan_.launch_times_us.empty()) {
    for (int i = 0; i < plan_.founder_count; ++i) StartNode(&machines_[static_cast<size_t>(i)]);
    return 0;
  }
  CountFault(kStaggeredLaunch);
  for (int i = 0; i < plan_.node_count; ++i) {
    events_.Push(plan_.launch_times_us[static_cast<size_t>(i)], EventKind::kLaunch, i, 0);
  }
  return *std::ranges::max_element(plan_.launch_times_us);
}

// A slow but healthy cluster gets the time to adapt, and to show that it keeps its leader.
int64_t Simulation::FaultsEndUs() const {
  const int64_t requested_us = settings_.sim_seconds * kSecondUs;
  if (!plan_.slowness || !plan_.slowness->has_no_other_faults) return requested_us;
  return std::max(requested_us, plan_.slowness->adapted_by_us() + kSteadyLeaderPeriodUs);
}

// To be called when everything that was due by now has happened. Only here may a run switch to
// other random numbers, so that a time is enough to say where.
void Simulation::MaybeReseed() {
  if (next_reseed_index_ < settings_.reseeds.size()) {
    if (settings_.reseeds[next_reseed_index_].at_us > now_us_) return;
    return ApplyReseed(settings_.reseeds[next_reseed_index_++].number);
  }
  if (fork_policy_ == nullptr || phase_ != Phase::kFaults) return;
  const CoveragePointSet new_points = coverage_observer_.TakeNewCoveragePoints();
  if (new_points.none()) return;
  const std::optional<uint64_t> reseed_number =
      fork_policy_->MaybeFork(settings_, now_us_, new_points);
  if (!reseed_number) return;
  settings_.reseeds.push_back({now_us_, *reseed_number});
  ++next_reseed_index_;
  ApplyReseed(*reseed_number);
}

// From now on faults, operations and delays are drawn from another seed. What was drawn before,
// including the plan, stays.
void Simulation::ApplyReseed(uint64_t number) {
  settings_.seed = MakeRandomStream(settings_.seed, 12, number).Next();
  random_ = MakeRandomStream(settings_.seed, 5, 0);
  network_.Reseed(settings_.seed);
  AddToTraceHash(settings_.seed);
  if (phase_ != Phase::kFaults) return;
  // Recovery takes longer than the faults did, so only one future in four must show that it serves
  // again.
  if (number % kLivenessCheckInterval != 0) settings_.checks_liveness = false;
  events_.Push(now_us_ + kFaultTimeAfterForkUs, EventKind::kNextPhase, 0, kFaultsEndArgument);
}

void Simulation::FailLivelock() {
  safety_checker_.RecordViolation(
      "livelock", Concat(result_.event_count, " events happened within ", now_us_ / kSecondUs,
                         " simulated seconds, far more than a correct run needs"));
}

void Simulation::AddToTraceHash(uint64_t word) {
  result_.trace_hash = HashStep(result_.trace_hash, word);
}

void Simulation::DispatchEvent(const Event& event) {
  Machine* const machine = IsReplica(event.node) ? nullptr : &machines_[event.node];
  switch (event.kind) {
    case EventKind::kMessage:
      return DeliverMessage(event.node, event.argument);
    case EventKind::kWake:
      return OnWake(event);
    case EventKind::kSyncDone:
      return OnSyncDone(machine, event.argument);
    case EventKind::kSnapshotWorkDone:
      return OnSnapshotWorkDone(machine, event.argument);
    case EventKind::kDrainInbox:
      if (machine->boot_id == event.argument) DrainInbox(machine);
      return;
    case EventKind::kNextRequest:
      return BeginRequest();
    case EventKind::kRequestArrival:
      return OnRequestArrived(&clients_.attempt(event.argument));
    case EventKind::kReplyArrival:
      return DeliverReply(replies_in_flight_.Take(event.argument));
    case EventKind::kNextInjection:
      return BeginInjection();
    case EventKind::kFaultTimer:
      return OnFaultTimer(event.argument);
    case EventKind::kFaultScriptStep:
      return ContinueFaultScript(event.argument);
    case EventKind::kFreeSpaceCheck:
      return PollFreeSpace(machine);
    case EventKind::kWriteCommitHint:
      return WriteCommitHint(machine, event.argument);
    case EventKind::kLaunch:
      return StartNode(machine);
    case EventKind::kRestart:
      if (phase_ == Phase::kFaults) StartIfDown(machine);
      return;
    case EventKind::kConnectionEvent:
      connections_->HandleEvent(event);
      return QueueConnectionInputs(machine);
    case EventKind::kProgramEvent:
      return OnProgramEvent(event);
    case EventKind::kSlowDown:
      return SlowDown();
    case EventKind::kUpgrade:
      return ContinueUpgrade();
    case EventKind::kGreedyScans:
      return SendGreedyScans(event.argument);
    case EventKind::kReplicaEvent:
      return replicas_->HandleEvent(event);
    case EventKind::kMemoryGuardTick:
      return LimitKeptReads(event.argument);
    case EventKind::kNextPhase:
      if (phase_ == Phase::kFaults) return EndFaults();
      if (event.argument == kFaultsEndArgument) return;
      ReplaceDivergedNodes();
      return phase_ == Phase::kHealing ? CheckProbes() : CheckFinalState();
  }
}

void Simulation::DeliverMessage(int node, uint32_t slot) {
  server::Input input(std::in_place_type<server::PeerMessage>,
                      std::move(messages_in_flight_.Take(slot)));
  if (recorder_ != nullptr) {
    recorder_->OnMessageDelivered(now_us_, slot, std::get<server::PeerMessage>(input));
  }
  Machine* const machine = &machines_[static_cast<size_t>(node)];
  const bool is_misaddressed =
      machine->is_spare && std::get<server::PeerMessage>(input).header.to.id != machine->id;
  if (!is_misaddressed) DeliverInput(machine, std::move(input));
}

void Simulation::DeliverReply(const ReplyInFlight& in_flight) {
  clients_.OnReply(clients_.attempt(in_flight.ordinal), in_flight.reply, in_flight.sent_us);
}

void Simulation::OnWake(const Event& event) {
  Machine* const machine = &machines_[event.node];
  if (!machine->is_up() || machine->scheduled_wake_us != event.at_us) return;
  machine->scheduled_wake_us = -1;
  if (machine->clock.Read(now_us_) < machine->deadline) return ScheduleWake(machine);
  DeliverInput(machine, server::DeadlinePassed{});
}

void Simulation::OnSyncDone(Machine* machine, uint32_t boot_id) {
  if (!machine->is_up() || machine->boot_id != boot_id) return;
  machine->has_hung_sync = now_us_ < machine->disk_hung_until_us;
  if (machine->has_hung_sync) return;
  std::vector<server::Input> results = machine->disk.EndSync();
  if (!machine->disk.is_idle()) BeginSync(machine);
  DeliverInputs(machine, std::move(results));
}

void Simulation::OnSnapshotWorkDone(Machine* machine, uint32_t boot_id) {
  if (machine->boot_id != boot_id) return;
  if (now_us_ < machine->disk_hung_until_us) {
    ++machine->hung_snapshot_work_count;
  } else {
    DeliverInputs(machine, machine->disk.EndSnapshotWork());
  }
}

void Simulation::DeliverInputs(Machine* machine, std::vector<server::Input> inputs) {
  // An input may restart the node. The remaining inputs were meant for the old process, so they are
  // dropped.
  const uint32_t boot_id = machine->boot_id;
  for (server::Input& input : inputs) {
    if (machine->boot_id == boot_id) DeliverInput(machine, std::move(input));
  }
}

void Simulation::BeginRequest() {
  if (phase_ != Phase::kFaults) return;
  const uint64_t max_operations = settings_.max_operations;
  const uint64_t program_operations =
      programs_ == nullptr ? 0 : programs_->counters().invoked_calls;
  if (max_operations != 0 &&
      clients_.counters().invoked_calls + program_operations >= max_operations) {
    return EndFaults();
  }
  const uint32_t ordinal = next_operation_++;
  Random random = MakeRandomStream(settings_.seed, 6, ordinal);
  const int64_t rate_factor = now_us_ < burst_until_us_ ? kBurstRateFactor : 1;
  const int64_t gap_us =
      std::max<int64_t>(1, 2 * kSecondUs / settings_.operations_per_second / rate_factor);
  events_.Push(now_us_ + random.Between(1, gap_us), EventKind::kNextRequest, 0, 0);
  const auto& omitted = settings_.omitted_operations;
  if (ordinal < omitted.size() && omitted[ordinal]) return;
  if (programs_ != nullptr && ChancePercent(&random, plan_.programs.operation_percent)) {
    return programs_->Invoke(ordinal, &random);
  }
  Attempt* const attempt = clients_.Invoke(ordinal, now_us_);
  if (attempt == nullptr) return;
  if (replicas_ != nullptr) MaybeChooseReplica(attempt);
  SendRequest(attempt, &random);
}

// The network may lose the request or deliver it twice.
void Simulation::SendRequest(Attempt* attempt, Random* random) {
  const uint32_t ordinal = attempt->ordinal;
  if (clients_.MayBeDuplicated(*attempt) &&
      ChancePermille(random, plan_.duplicate_request_permille)) {
    clients_.OnDuplicated(attempt);
    events_.Push(now_us_ + random->Between(1, kMaxDuplicateDelayUs), EventKind::kRequestArrival,
                 attempt->node, ordinal);
  }
  if (network_.DrawClientMessageLoss(random)) return;
  events_.Push(now_us_ + network_.DrawClientDelay(random).us, EventKind::kRequestArrival,
               attempt->node, ordinal);
}

void Simulation::OnRequestArrived(Attempt* attempt) {
  clients_.OnRequestArrived(*attempt);
  if (attempt->replica && !attempt->is_fate_query && IsUpdate(attempt->call->function)) {
    replicas_->MaybePollBeforeWrite(*attempt->replica, attempt->call);
  }
  if (attempt->replica) return DeliverRequest(*attempt->replica, clients_.MakeRequest(*attempt));
  Machine* const machine = &machines_[static_cast<size_t>(attempt->node)];
  if (!machine->is_up()) return;
  attempt->boot_id = machine->boot_id;
  DeliverRequest(attempt->node, clients_.MakeRequest(*attempt));
}

void Simulation::OnProgramEvent(const Event& event) {
  std::optional<protocol::ClientRequest> request = programs_->HandleEvent(event);
  if (request) DeliverRequest(event.node, *std::move(request));
}

void Simulation::DeliverRequest(int endpoint, protocol::ClientRequest&& request) {
  if (recorder_ != nullptr) recorder_->OnRequest(now_us_, endpoint, request);
  if (IsReplica(endpoint)) return replicas_->DeliverRequest(endpoint, std::move(request));
  DeliverInput(&machines_[static_cast<size_t>(endpoint)], std::move(request));
}

}  // namespace tidemark::simulation
