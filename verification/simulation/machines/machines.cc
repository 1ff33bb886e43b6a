// What a machine does: it takes what arrives, steps its node, and carries out the output in the
// order that node/server/io.h demands.
#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "node/wire/gateway.h"
#include "node/wire/peer/peer_codec.h"
#include "verification/simulation/chance.h"
#include "verification/simulation/checks/blame.h"
#include "verification/simulation/checks/outages.h"
#include "verification/simulation/clients/programs.h"
#include "verification/simulation/machines/connections.h"
#include "verification/simulation/replicas/replicas.h"
#include "verification/simulation/simulation.h"

namespace tidemark::simulation {
namespace {

// A commit hint that has not changed for this long is written on its own.
constexpr int64_t kHintSettlesUs = 100'000;

}  // namespace

// The ports on which a machine's node runs. Its disk works in parallel, so nothing is finished
// within a step.
class Simulation::MachinePorts final : public host::Ports {
 public:
  MachinePorts(Simulation* simulation, Machine* machine)
      : simulation_(simulation), machine_(machine) {}

  void BeforeStep(absl::Span<const server::Input> inputs) override {
    blame_.BeforeStep(inputs);
    outages_.BeforeStep(*machine_->server, inputs);
    if (machine_->is_second_cluster) return;
    if (simulation_->programs_ != nullptr) machine_->before_step = FiguresOf(*machine_);
    if (simulation_->rewound_) return;
    simulation_->coverage_observer_.BeforeStep(*machine_, inputs);
    machine_->was_judged = simulation_->odd_states_ && machine_->server->raft().quarantined();
  }
  void AfterStep(const server::Output& out) override {
    const Time now = machine_->clock.Read(simulation_->now_us_);
    const Duration timeout = simulation_->plan_.options.raft.election_timeout_max;
    if (const auto wrong = outages_.AfterStep(*machine_->server, out, now, timeout))
      simulation_->safety_checker_.Fail(wrong->check, wrong->text);
    simulation_->Watch(machine_, out);
  }
  void Emit(const server::Event& event) override {
    Recorder* const recorder = simulation_->recorder_;
    if (recorder == nullptr || machine_->host->rolled_back()) return;
    recorder->Noticed(simulation_->now_us_, machine_->number, event);
  }
  void Submit(server::Output* out) override { simulation_->Submit(machine_, out); }
  std::vector<server::Input> Settled() override { return {}; }
  void Send(server::PeerMessage message) override {
    blame_.SentToPeer(message);
    simulation_->Send(machine_, std::move(message));
  }
  void SendReply(protocol::Reply&& reply) override {
    if (const auto wrong = blame_.Replied(machine_->id, reply))
      simulation_->safety_checker_.Fail(wrong->check, wrong->text);
    simulation_->Reply(machine_, std::move(reply));
  }

 private:
  Simulation* const simulation_;
  Machine* const machine_;
  BlameCheck blame_;
  OutageCheck outages_;
};

storage::Owner Simulation::OwnerOf(const Machine& machine) const {
  storage::Owner owner{machine.id, {machine.id}};
  if (machine.joins) return owner;
  owner.node_ids.clear();
  for (int i = 0; i < plan_.founders; ++i) {
    owner.node_ids.push_back(machines_[static_cast<size_t>(i)].id);
  }
  return owner;
}

void Simulation::Start(Machine* machine) {
  ++machine->boot_id;
  std::string problem;
  if (plan_.options.snapshot_state_percent) {
    machine->disk.set_resident_log_bytes(plan_.options.snapshot_log_bytes);
  }
  if (plan_.short_of_memory) machine->disk.set_loads_in_place();
  auto [parameters, recovered] = machine->disk.Open(OwnerOf(*machine), chance_.Next(), &problem);
  if (!problem.empty())
    safety_checker_.Fail("Durability", absl::StrCat(machine->id, ": ", problem));
  if (!machine->disk.open()) return;  // the node refuses to start, so the machine stays down
  if (recovered.machine == nullptr) {
    recovered.machine = std::make_shared<kv::StateMachine>(plan_.writers);
  }
  if (programs_ != nullptr && !machine->is_second_cluster) TraceStart(machine, recovered);
  machine->seen = {};
  machine->seen.new_incarnation = recovered.new_incarnation;
  machine->seen.term = recovered.hard_state.term;
  machine->seen.base = recovered.log_base.index;
  machine->seen.base_term = recovered.log_base.term;
  for (const raft::EntryRef& entry : recovered.log) {
    machine->seen.log.push_back(entry->at.term);
    if (ConfigurationIn(*entry) != nullptr) machine->seen.last_configuration = entry->at.index;
  }
  machine->seen.commit_index = machine->seen.applied = recovered.applied();
  machine->hung_until_us = 0;
  machine->work_done_us = 0;
  machine->wake_planned_us = -1;
  machine->ports = std::make_unique<MachinePorts>(this, machine);
  server::Options options = plan_.options;
  options.raft.may_bootstrap = options.raft.may_bootstrap && !machine->joins;
  if (machine->joins && plan_.as_serve) options.bootstrap_after.reset();
  options.raft.newest_level = machine->newest_level;
  if (connections_ != nullptr) {
    options.raft.peer_address = options.raft.client_address = AddressOf(machine->host_number);
  }
  machine->host =
      std::make_unique<host::NodeHost>(options, parameters, std::move(recovered),
                                       machine->clock.Read(now_us_), machine->ports.get());
  machine->server = &machine->host->server();
  if (connections_ != nullptr) {
    connections_->Started(*machine, OwnerOf(*machine).node_ids, options.raft.may_bootstrap);
  }
  ObserveVote(*machine, machine->server->raft().hard_state());
  if (!rewound_) coverage_observer_.Started(*machine, parameters.identity.boot_id.value());
  // Like node/disk_workers, tells the node how much room there is before it takes anything else.
  server::Input free_space = machine->disk.CheckFreeSpace();
  Step(machine, absl::MakeSpan(&free_space, 1));
}

void Simulation::Stop(Machine* machine) {
  if (!rewound_) coverage_observer_.Stops(*machine);
  if (programs_ != nullptr) programs_->Stopped(machine->number);
  if (replicas_ != nullptr) replicas_->Stopped(machine->number);
  if (connections_ != nullptr) connections_->Stopped(*machine);
  machine->server = nullptr;
  machine->host.reset();
  ++machine->boot_id;
  machine->inbox.clear();
  machine->inbox_planned = false;
  machine->sync_hangs = false;
  machine->work_hangs = 0;
  machine->busy_until_us = 0;
  machine->wake_planned_us = -1;
  machine->disk.Crash(&chance_);
}

void Simulation::Feed(Machine* machine, server::Input&& input) {
  if (!machine->up()) return;
  if (machine->busy_until_us > now_us_) {
    machine->inbox.push_back(std::move(input));
    return PlanInbox(machine, machine->busy_until_us);
  }
  if (plan_.batch.us > 0) {
    machine->inbox.push_back(std::move(input));
    return PlanInbox(machine, now_us_ + Draw(&chance_, 0, plan_.batch.us));
  }
  Step(machine, absl::MakeSpan(&input, 1));
}

void Simulation::PlanInbox(Machine* machine, int64_t at_us) {
  if (machine->inbox_planned) return;
  machine->inbox_planned = true;
  events_.Push(at_us, EventKind::kTakeInbox, machine->number, machine->boot_id);
}

void Simulation::TakeInbox(Machine* machine) {
  machine->inbox_planned = false;
  if (machine->busy_until_us > now_us_) return PlanInbox(machine, machine->busy_until_us);
  std::vector<server::Input> inputs;
  inputs.swap(machine->inbox);
  Step(machine, absl::MakeSpan(inputs));
}

void Simulation::Step(Machine* machine, absl::Span<server::Input> inputs) {
  machine->host->Step(machine->clock.Read(now_us_), inputs);
  if (machine->host->rolled_back()) return rewound_ ? Rejoin(machine) : GaveUp(machine);
  if (machine->server->must_restart()) return Restart(machine);
  if (plan_.short_of_memory) UpdateBackpressure(machine);
  machine->deadline = machine->host->deadline();
  PlanWake(machine);
  if (connections_ == nullptr) return;
  connections_->Stepped(*machine);
  NotifyOfConnections(machine);
}

// Simulates a node with no spare memory. When a key is overwritten during a snapshot, the node must
// keep the old value for that snapshot. As long as the node keeps any such value, new writes must
// wait.
void Simulation::UpdateBackpressure(Machine* machine) {
  const kv::StateMachine& state = machine->server->machine();
  const bool on = state.copying() && state.data().memory().aside > 0;
  if (on == machine->server->raft().has_backpressure()) return;
  machine->inbox.emplace_back(server::Backpressure{on});
  PlanInbox(machine, now_us_);
}

void Simulation::NotifyOfConnections(Machine* machine) {
  for (server::Input& input : connections_->TakeInputs(*machine)) {
    machine->inbox.push_back(std::move(input));
    PlanInbox(machine, now_us_);
  }
}

void Simulation::Watch(Machine* machine, const server::Output& out) {
  if (machine->is_second_cluster) return;
  if (machine->was_judged) {
    for (const protocol::Reply& reply : out.replies) CheckQuarantine(*machine, reply);
  }
  if (!rewound_) {
    coverage_observer_.AfterStep(*machine, out);
    Observe(machine, out);
  }
  if (recorder_ != nullptr) RecordStep(*machine);
  if (interruption_ != nullptr) WatchInterruption(*machine, out);
  if (programs_ == nullptr) return;
  TraceStep(machine, out);
  for (const protocol::Reply& reply : out.replies) {
    const auto* status = std::get_if<protocol::StatusOk>(&reply.body);
    if (status != nullptr) CheckStatus(*machine, out, *status);
  }
}

void Simulation::Submit(Machine* machine, server::Output* out) {
  machine->disk.Write(out->sequence, std::move(out->records), out->log_first);
  if (machine->disk.NoteCommitted(out->committed)) PlanHint(machine);
  if (!machine->disk.idle() && !machine->disk.syncing()) BeginSync(machine);
  // Sometimes make the loading of a snapshot fail. A failed load restarts the node, so this fault
  // is injected only if crash faults are enabled.
  const bool may_fail = phase_ == Phase::kFaults && (settings_.faults & kCrash) != 0;
  if (std::ranges::any_of(out->load_decisions, &server::LoadDecision::load) && may_fail &&
      ChancePercent(&chance_, 20)) {
    machine->disk.LoseStoredSnapshot();
  }
  if (!machine->disk.BeginWork(*out)) return;
  // Delay a snapshot load by up to 1.5 s, so that elections and faults can happen during it.
  if (!out->load_decisions.empty() && phase_ == Phase::kFaults) {
    machine->work_done_us =
        std::max(machine->work_done_us, now_us_) + chance_.Between(0, 1'500'000);
  }
  PlanWork(machine);
}

// What is written during a sync goes into the next one.
void Simulation::BeginSync(Machine* machine) {
  machine->disk.BeginSync();
  int64_t latency = Draw(&chance_, plan_.disk.sync_min.us, plan_.disk.sync_max.us);
  if (machine->lasting_sync_us > 0) {
    latency += Draw(&chance_, machine->lasting_sync_us * 3 / 5, machine->lasting_sync_us);
  }
  const bool slow = now_us_ < machine->slow_disk_until_us ||
                    (phase_ == Phase::kFaults && Roll(&chance_, plan_.disk.slow_permille));
  if (slow && machine->max_sync_us > 0 && now_us_ < machine->slow_disk_until_us) {
    latency += chance_.Between(machine->min_sync_us, machine->max_sync_us);
  } else if (slow) {
    latency += chance_.Between(0, std::max<int64_t>(plan_.disk.slow_max.us, 100'000));
  }
  events_.Push(now_us_ + latency, EventKind::kPersisted, machine->number, machine->boot_id);
}

void Simulation::PlanHint(Machine* machine) {
  events_.Push(now_us_ + kHintSettlesUs, EventKind::kHint, machine->number, machine->boot_id);
}

// Does what node/disk_workers does if nothing else is written.
void Simulation::WriteHint(Machine* machine, uint32_t boot_id) {
  if (!machine->up() || machine->boot_id != boot_id) return;
  if (!machine->disk.idle() || now_us_ < machine->hung_until_us) return PlanHint(machine);
  machine->disk.WriteHint();
}

// The snapshot thread does one thing after another.
void Simulation::PlanWork(Machine* machine) {
  const int64_t latency =
      Draw(&chance_, plan_.disk.sync_min.us, plan_.disk.sync_max.us + machine->lasting_sync_us);
  machine->work_done_us = std::max(machine->work_done_us, now_us_) + latency;
  events_.Push(machine->work_done_us, EventKind::kWorked, machine->number, machine->boot_id);
}

bool Simulation::Launched(const Machine& machine) const {
  const auto number = static_cast<size_t>(machine.number);
  return plan_.launch_us.empty() || plan_.launch_us[number] <= now_us_;
}

void Simulation::Send(Machine* from, server::PeerMessage&& message) {
  ++result_.messages;
  const std::optional<int> route = connections_ != nullptr ? connections_->Route(*from, message)
                                                           : MachineNumber(message.header.to.id);
  if (!route) {
    if (recorder_ != nullptr) recorder_->Lost(now_us_, message);
    return;
  }
  const int to = *route;
  if (const Machine& receiver = machines_[static_cast<size_t>(to)]; !Launched(receiver)) {
    safety_checker_.Fail("launch",
                         absl::StrCat(from->id, " sends a message to ", receiver.id,
                                      ", which has not been launched yet. Maelstrom would ignore ",
                                      from->id, " from then on"));
    return;
  }
  if (plan_.codec && !ThroughCodec(&message)) return;
  if (active_fault_ != nullptr && !active_fault_->holds.Pass(from->number, to, &message)) return;
  const Load load = network_.slow() ? LoadOf(message) : Load();
  const Network::Arrivals arrivals = network_.Send(from->number, to, now_us_, load);
  if (arrivals.empty() && recorder_ != nullptr) recorder_->Lost(now_us_, message);
  if (arrivals.empty()) return;
  for (size_t i = 1; i < arrivals.size(); ++i) Post(arrivals[i], to, server::PeerMessage(message));
  Post(arrivals[0], to, std::move(message));
}

void Simulation::Post(int64_t arrives_us, int to, server::PeerMessage&& message) {
  const uint32_t place = post_.Put(std::move(message));
  if (recorder_ != nullptr) recorder_->Sent(now_us_, place);
  events_.Push(arrives_us, EventKind::kMessage, to, place);
}

bool Simulation::ThroughCodec(server::PeerMessage* message) {
  std::string line;
  wire::AppendPeerMessage(*message, &line);
  wire::Incoming incoming = wire::Decode(line, /*truncated=*/false, {.max_line_bytes = 64u << 20});
  auto* decoded = std::get_if<server::PeerMessage>(&incoming.message);
  if (decoded == nullptr) {
    safety_checker_.Fail("what is sent can be read", absl::StrCat("the gateway refuses ", line));
    return false;
  }
  *message = std::move(*decoded);
  return true;
}

void Simulation::Reply(Machine* machine, protocol::Reply&& reply) {
  if (IsGreedyReader(reply.to)) return TakeGreedyAnswer(machine);
  if (IsMemoryGuard(reply.to)) return CheckGuardsAnswer(*machine, reply);
  if (IsFromReplica(reply.to)) return replicas_->Replied(std::move(reply), {now_us_});
  if (recorder_ != nullptr) recorder_->Replied(now_us_, machine->number, reply);
  if (IsProgram(reply.to)) {
    // The codec may assert on a reply that was found wrong, and would hide what is wrong with it.
    if (!Over()) programs_->Replied(machine->number, machine->id, reply);
    return;
  }
  const uint32_t ordinal = static_cast<uint32_t>(reply.to.request);
  clients_.attempt(ordinal).answered = true;
  Mix(reply.body.index());
  if (reply.session) Mix(reply.session->index);
  if (machine->is_second_cluster) {
    return JudgeSecond(*machine, clients_.attempt(ordinal), reply);
  }
  PostAnswer(std::move(reply), now_us_);
}

void Simulation::PostAnswer(protocol::Reply&& reply, int64_t sent_us) {
  const uint32_t ordinal = static_cast<uint32_t>(reply.to.request);
  Random random = Chance(settings_.seed, 7, ordinal);
  if (phase_ == Phase::kFaults && network_.LosesClients(&random)) return;
  const uint32_t place = answers_.Put({ordinal, sent_us, std::move(reply)});
  events_.Push(now_us_ + network_.ClientDelay(&random).us, EventKind::kReply, 0, place);
}

// Plans only one wake-up at a time, the earliest. If the deadline has moved by then, the next one
// is planned. A follower's deadline moves with each heartbeat, so few of them are reached.
void Simulation::PlanWake(Machine* machine) {
  if (!machine->up() || machine->deadline == Time::Never()) return;
  const int64_t at_us = std::max(now_us_, machine->clock.WhenItShows(machine->deadline));
  if (machine->wake_planned_us >= 0 && machine->wake_planned_us <= at_us) return;
  machine->wake_planned_us = at_us;
  events_.Push(at_us, EventKind::kWake, machine->number, 0);
}

}  // namespace tidemark::simulation
