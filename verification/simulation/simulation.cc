#include "verification/simulation/simulation.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/assert.h"
#include "common/base/hash.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/machines/connections.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

constexpr int64_t kLateUs = 500'000;            // the most by which a repeated request is late
constexpr int64_t kBurst = 6;                   // how many times more operations than usual
constexpr uint64_t kEventsAnOperation = 1'000;  // many times more than a correct run needs
// What a coverage point leads to comes soon or not at all, so faults end this long after the run
// has branched off.
constexpr int64_t kFutureUs = 3 * kSecondUs;
constexpr int64_t kSteadyUs = 10 * kSecondUs;
constexpr uint64_t kHealsOneIn = 4;
// The value of an EventKind::kPhase.
constexpr uint32_t kFaultsEnd = 1;

}  // namespace

Simulation::Simulation(const Settings& settings, Recorder* recorder, ForkPolicy* fork_policy)
    : settings_(settings),
      plan_(DrawPlan(settings_)),
      recorder_(recorder),
      fork_policy_(fork_policy),
      chance_(Chance(settings_.seed, 5, 0)),
      network_(plan_.network, plan_.nodes + plan_.spares, settings_.seed),
      reference_(plan_.writers),
      clients_(settings_, plan_, &reference_, &safety_checker_, &true_time_),
      coverage_observer_({machines_, events_, post_, network_, clients_, now_us_, plan_}),
      histories_(plan_.writers) {
  TM_ASSERT(plan_.nodes + plan_.spares <= kMaxNodes);
  machines_.reserve(kMaxNodes);
  for (int i = 0; i < plan_.nodes + plan_.spares; ++i) {
    Machine& machine = machines_.emplace_back(plan_.segment_bytes);
    machine.number = i;
    machine.id = absl::StrCat("n", i + 1);
    machine.is_spare = machine.gave_up = i >= plan_.nodes;
    if (i < plan_.founders) machine.host_number = i;
    if (plan_.store && plan_.store->upgrade_us) machine.newest_level = raft::kFirstLevel;
  }
  if (plan_.addresses) {
    connections_ = std::make_unique<Connections>(
        Connections::World{machines_, network_, now_us_, &chance_, &events_});
    for (int i = 0; i < plan_.founders; ++i) NotifyHosts(&machines_[static_cast<size_t>(i)]);
  }
  if (!plan_.replicas.empty()) AddReplicas();
  if (plan_.programs.percent == 0) return;
  programs_ = std::make_unique<Programs>(Programs::World{plan_, machines_, network_, now_us_,
                                                         &chance_, &events_, &histories_,
                                                         &safety_checker_, replicas_.get()});
}

Simulation::~Simulation() = default;

Result Simulation::Run() {
  const int64_t launched_us = Launch();
  events_.Push(0, EventKind::kRequest, 0, 0);
  if (!plan_.injections.empty()) {
    events_.Push(std::max(plan_.injection_interval.us, launched_us), EventKind::kInjection, 0, 0);
  }
  if (plan_.slow) events_.Push(plan_.slow->from_us, EventKind::kSlowDown, 0, 0);
  if (plan_.store && plan_.store->upgrade_us) {
    events_.Push(*plan_.store->upgrade_us, EventKind::kUpgrade, 0, 0);
  }
  if (plan_.greedy) PlanGreedyReaders();
  if (plan_.limits_kept_reads) events_.Push(0, EventKind::kGuard, 0, 0);
  if (settings_.operations == 0) events_.Push(FaultsEndUs(), EventKind::kPhase, 0, kFaultsEnd);
  while (!Over()) {
    if (events_.next_us() > now_us_) EndMoment();
    const Event event = events_.Pop();
    TM_ASSERT(event.at_us >= now_us_);
    now_us_ = event.at_us;
    ++result_.events;
    Mix(static_cast<uint64_t>(event.at_us) << 8 | static_cast<uint64_t>(event.kind));
    Mix(uint64_t{event.what} << 8 | event.node);
    Dispatch(event);
    const uint64_t may_take = settings_.max_events + settings_.operations * kEventsAnOperation;
    if (result_.events == may_take) FailLivelock();
  }
  for (const Machine& machine : machines_) {
    if (machine.up()) Mix(machine.server->machine().Hash());
  }
  if (!safety_checker_.violation()) clients_.Close();
  result_.violation = safety_checker_.violation();
  result_.ended_us = now_us_;
  result_.clients = clients_.counters();
  if (programs_ != nullptr) result_.programs = programs_->counters();
  if (replicas_ != nullptr) result_.replicas = replicas_->counters();
  result_.played[Place(kDoubling)] = result_.clients.doubled;
  result_.played[Place(kSharing)] = result_.clients.together + result_.programs.together;
  result_.played[Place(kLargeValues)] = result_.clients.large;
  result_.played[Place(kGuessing)] = result_.clients.guesses;
  result_.committed = safety_checker_.committed().size();
  result_.operations = next_operation_;
  result_.reached = coverage_observer_.reached();
  result_.reseeds = settings_.reseeds;
  return result_;
}

// Launches the nodes and returns when all of them will have started.
int64_t Simulation::Launch() {
  if (plan_.launch_us.empty()) {
    for (int i = 0; i < plan_.founders; ++i) Start(&machines_[static_cast<size_t>(i)]);
    return 0;
  }
  CountPlayed(kLaunches);
  for (int i = 0; i < plan_.nodes; ++i) {
    events_.Push(plan_.launch_us[static_cast<size_t>(i)], EventKind::kLaunch, i, 0);
  }
  return *std::max_element(plan_.launch_us.begin(), plan_.launch_us.end());
}

// A slow but healthy cluster gets the time to adapt, and to show that it keeps its leader.
int64_t Simulation::FaultsEndUs() const {
  const int64_t asked_us = settings_.sim_seconds * kSecondUs;
  if (!plan_.slow || !plan_.slow->healthy) return asked_us;
  return std::max(asked_us, plan_.slow->adapted_us() + kSteadyUs);
}

// To be called when everything that was due by now has happened. Only here may a run switch to
// other random numbers, so that a time is enough to say where.
void Simulation::EndMoment() {
  if (next_reseed_ < settings_.reseeds.size()) {
    if (settings_.reseeds[next_reseed_].at_us > now_us_) return;
    return TakeCourse(settings_.reseeds[next_reseed_++].number);
  }
  if (fork_policy_ == nullptr || phase_ != Phase::kFaults) return;
  const CoveragePointSet news = coverage_observer_.TakeNodeEvents();
  if (news.none()) return;
  const std::optional<uint64_t> number = fork_policy_->At(settings_, now_us_, news);
  if (!number) return;
  settings_.reseeds.push_back({now_us_, *number});
  ++next_reseed_;
  TakeCourse(*number);
}

// From now on faults, operations and delays are drawn from another seed. What was drawn before,
// including the plan, stays.
void Simulation::TakeCourse(uint64_t number) {
  settings_.seed = Chance(settings_.seed, 12, number).Next();
  chance_ = Chance(settings_.seed, 5, 0);
  network_.Reseed(settings_.seed);
  Mix(settings_.seed);
  if (phase_ != Phase::kFaults) return;
  // Recovery takes longer than the faults did, so only one future in four must show that it serves
  // again.
  if (number % kHealsOneIn != 0) settings_.liveness = false;
  events_.Push(now_us_ + kFutureUs, EventKind::kPhase, 0, kFaultsEnd);
}

void Simulation::FailLivelock() {
  safety_checker_.Fail("livelock",
                       absl::StrCat(result_.events, " events happened within ", now_us_ / kSecondUs,
                                    " simulated seconds, far more than a correct run needs"));
}

void Simulation::Mix(uint64_t word) { result_.trace_hash = HashStep(result_.trace_hash, word); }

void Simulation::Dispatch(const Event& event) {
  Machine* const machine = IsReplica(event.node) ? nullptr : &machines_[event.node];
  switch (event.kind) {
    case EventKind::kMessage:
      return Deliver(event.node, event.what);
    case EventKind::kWake:
      return PassWake(event);
    case EventKind::kPersisted:
      return PassSync(machine, event.what);
    case EventKind::kWorked:
      return PassWork(machine, event.what);
    case EventKind::kTakeInbox:
      if (machine->boot_id == event.what) TakeInbox(machine);
      return;
    case EventKind::kRequest:
      return BeginRequest();
    case EventKind::kArrival:
      return Arrive(&clients_.attempt(event.what));
    case EventKind::kReply:
      return TakeAnswer(answers_.Take(event.what));
    case EventKind::kInjection:
      return BeginInjection();
    case EventKind::kUndo:
      return Undo(event.what);
    case EventKind::kDirect:
      return PlayOn(event.what);
    case EventKind::kLook:
      return Look(machine);
    case EventKind::kHint:
      return WriteHint(machine, event.what);
    case EventKind::kLaunch:
      return Start(machine);
    case EventKind::kRestart:
      if (phase_ == Phase::kFaults) StartAgain(machine);
      return;
    case EventKind::kConnection:
      connections_->Pass(event);
      return NotifyOfConnections(machine);
    case EventKind::kProgram:
      return PassProgram(event);
    case EventKind::kSlowDown:
      return SlowDown();
    case EventKind::kUpgrade:
      return Upgrade();
    case EventKind::kGreedy:
      return SendGreedyScans(event.what);
    case EventKind::kReplica:
      return replicas_->Pass(event);
    case EventKind::kGuard:
      return LimitKeptReads(event.what);
    case EventKind::kPhase:
      if (phase_ == Phase::kFaults) return EndFaults();
      if (event.what == kFaultsEnd) return;
      ReplaceCorruptNodes();
      return phase_ == Phase::kHealing ? JudgeProbes() : JudgeEnd();
  }
}

void Simulation::Deliver(int node, uint32_t place) {
  server::Input input(std::in_place_type<server::PeerMessage>, std::move(post_.Take(place)));
  if (recorder_ != nullptr) {
    recorder_->Delivered(now_us_, place, std::get<server::PeerMessage>(input));
  }
  Machine* const machine = &machines_[static_cast<size_t>(node)];
  const bool renamed =
      machine->is_spare && std::get<server::PeerMessage>(input).header.to.id != machine->id;
  if (!renamed) Feed(machine, std::move(input));
}

void Simulation::TakeAnswer(const Answer& answer) {
  clients_.Answered(clients_.attempt(answer.ordinal), answer.reply, answer.sent_us);
}

void Simulation::PassWake(const Event& event) {
  Machine* const machine = &machines_[event.node];
  if (!machine->up() || machine->wake_planned_us != event.at_us) return;
  machine->wake_planned_us = -1;
  if (machine->clock.Read(now_us_) < machine->deadline) return PlanWake(machine);
  Feed(machine, server::DeadlinePassed{});
}

void Simulation::PassSync(Machine* machine, uint32_t boot_id) {
  if (!machine->up() || machine->boot_id != boot_id) return;
  machine->sync_hangs = now_us_ < machine->hung_until_us;
  if (machine->sync_hangs) return;
  std::vector<server::Input> news = machine->disk.EndSync();
  if (!machine->disk.idle()) BeginSync(machine);
  FeedAll(machine, std::move(news));
}

void Simulation::PassWork(Machine* machine, uint32_t boot_id) {
  if (machine->boot_id != boot_id) return;
  if (now_us_ < machine->hung_until_us) {
    ++machine->work_hangs;
  } else {
    FeedAll(machine, machine->disk.EndWork());
  }
}

void Simulation::FeedAll(Machine* machine, std::vector<server::Input> inputs) {
  // An input may restart the node. The remaining inputs were meant for the old process, so they are
  // dropped.
  const uint32_t boot_id = machine->boot_id;
  for (server::Input& input : inputs) {
    if (machine->boot_id == boot_id) Feed(machine, std::move(input));
  }
}

void Simulation::BeginRequest() {
  if (phase_ != Phase::kFaults) return;
  const uint64_t wanted = settings_.operations;
  const uint64_t of_programs = programs_ == nullptr ? 0 : programs_->counters().invoked;
  if (wanted != 0 && clients_.counters().invoked + of_programs >= wanted) return EndFaults();
  const uint32_t ordinal = next_operation_++;
  Random random = Chance(settings_.seed, 6, ordinal);
  const int64_t times = now_us_ < burst_until_us_ ? kBurst : 1;
  const int64_t gap_us =
      std::max<int64_t>(1, 2 * kSecondUs / settings_.operations_per_second / times);
  events_.Push(now_us_ + random.Between(1, gap_us), EventKind::kRequest, 0, 0);
  const auto& left_out = settings_.without_operations;
  if (ordinal < left_out.size() && left_out[ordinal]) return;
  if (programs_ != nullptr && ChancePercent(&random, plan_.programs.percent)) {
    return programs_->Invoke(ordinal, &random);
  }
  Attempt* const attempt = clients_.Invoke(ordinal, now_us_);
  if (attempt == nullptr) return;
  if (replicas_ != nullptr) ChooseReplica(attempt);
  SendRequest(attempt, &random);
}

// The network may lose the request or deliver it twice.
void Simulation::SendRequest(Attempt* attempt, Random* random) {
  const uint32_t ordinal = attempt->ordinal;
  if (clients_.MayBeDoubled(*attempt) && Roll(random, plan_.doubling_permille)) {
    clients_.Doubled(attempt);
    events_.Push(now_us_ + random->Between(1, kLateUs), EventKind::kArrival, attempt->node,
                 ordinal);
  }
  if (network_.LosesClients(random)) return;
  events_.Push(now_us_ + network_.ClientDelay(random).us, EventKind::kArrival, attempt->node,
               ordinal);
}

void Simulation::Arrive(Attempt* attempt) {
  clients_.Arrived(*attempt);
  if (attempt->replica && !attempt->asks_fate && Writes(attempt->call->function))
    replicas_->PollBefore(*attempt->replica, attempt->call);
  if (attempt->replica) return Hand(*attempt->replica, clients_.Request(*attempt));
  Machine* const machine = &machines_[static_cast<size_t>(attempt->node)];
  if (!machine->up()) return;
  attempt->boot_id = machine->boot_id;
  Hand(attempt->node, clients_.Request(*attempt));
}

void Simulation::PassProgram(const Event& event) {
  std::optional<protocol::ClientRequest> request = programs_->Pass(event);
  if (request) Hand(event.node, *std::move(request));
}

void Simulation::Hand(int endpoint, protocol::ClientRequest&& request) {
  if (recorder_ != nullptr) recorder_->Requested(now_us_, endpoint, request);
  if (IsReplica(endpoint)) return replicas_->Ask(endpoint, std::move(request));
  Feed(&machines_[static_cast<size_t>(endpoint)], std::move(request));
}

}  // namespace tidemark::simulation
