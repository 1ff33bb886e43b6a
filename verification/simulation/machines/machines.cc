// What a machine does: it takes what arrives, steps its node, and carries out the output in the
// order that node/server/io.h demands.
#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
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
constexpr int64_t kCommitHintDelayUs = 100'000;

bool AddsCommands(const server::Output& out) {
  const auto is_command = [](const server::Record& record) {
    const auto* const entry = std::get_if<raft::EntryRef>(&record);
    return entry != nullptr && std::holds_alternative<raft::Payload>((*entry)->body);
  };
  return !out.snapshot_chunks.empty() || std::ranges::any_of(out.records, is_command);
}

}  // namespace

// The ports on which a machine's node runs. Its disk works in parallel, so nothing is finished
// within a step.
class Simulation::MachinePorts final : public host::Ports {
 public:
  MachinePorts(Simulation* simulation, Machine* machine)
      : simulation_(simulation), machine_(machine) {}

  void BeforeStep(std::span<const server::Input> inputs) override {
    blame_check_.BeforeStep(inputs);
    outage_check_.BeforeStep(*machine_->server, inputs);
    if (machine_->is_in_second_cluster) return;
    if (simulation_->programs_ != nullptr) {
      machine_->progress_before_step = LogProgressOf(*machine_);
    }
    if (simulation_->was_rewound_) return;
    simulation_->coverage_observer_.BeforeStep(*machine_, inputs);
    machine_->was_quarantined_before_step =
        simulation_->has_diverged_states_ && machine_->server->raft().is_quarantined();
  }
  void AfterStep(const server::Output& out) override {
    const Time now = machine_->clock.Read(simulation_->now_us_);
    const Duration timeout = simulation_->plan_.options.raft.election_timeout_max;
    if (const auto violation = outage_check_.AfterStep(*machine_->server, out, now, timeout)) {
      simulation_->safety_checker_.RecordViolation(violation->check, violation->text);
    }
    simulation_->InspectOutput(machine_, out);
  }
  void Emit(const server::Event& event) override {
    Recorder* const recorder = simulation_->recorder_;
    if (recorder == nullptr || machine_->node_host->is_rolled_back()) return;
    recorder->OnNodeEvent(simulation_->now_us_, machine_->number, event);
  }
  void Submit(server::Output* out) override { simulation_->SubmitToDisk(machine_, out); }
  std::vector<server::Input> CollectInlineResults() override { return {}; }
  void Send(server::PeerMessage message) override {
    blame_check_.OnSentToPeer(message);
    simulation_->SendMessage(machine_, std::move(message));
  }
  void SendReply(protocol::Reply&& reply) override {
    if (const auto violation = blame_check_.CheckReply(machine_->id, reply)) {
      simulation_->safety_checker_.RecordViolation(violation->check, violation->text);
    }
    simulation_->RouteReply(machine_, std::move(reply));
  }

 private:
  Simulation* const simulation_;
  Machine* const machine_;
  BlameCheck blame_check_;
  OutageCheck outage_check_;
};

storage::DirectoryOwner Simulation::OwnerOf(const Machine& machine) const {
  storage::DirectoryOwner owner{machine.id, {machine.id}};
  if (machine.joins_existing_cluster) return owner;
  owner.node_ids.clear();
  for (int i = 0; i < plan_.founder_count; ++i) {
    owner.node_ids.push_back(machines_[static_cast<size_t>(i)].id);
  }
  return owner;
}

void Simulation::StartNode(Machine* machine) {
  ++machine->boot_id;
  std::string problem;
  if (plan_.options.snapshot_state_percent) {
    machine->disk.set_resident_log_bytes(plan_.options.snapshot_log_bytes);
  }
  if (plan_.is_short_of_memory) machine->disk.set_loads_in_place();
  auto [parameters, recovered] = machine->disk.Open(OwnerOf(*machine), random_.Next(), &problem);
  if (!problem.empty()) {
    safety_checker_.RecordViolation("Durability", Concat(machine->id, ": ", problem));
  }
  if (!machine->disk.is_open()) return;  // the node refuses to start, so the machine stays down
  // Storage adds three seconds to the log's time, of which a power loss can take away two.
  const uint64_t margin_us = (1 + machine->boot_id % 3) * 1'000'000;
  parameters.log_written_by_us = machine->disk.log_modified_at_us() + margin_us;
  parameters.time_of_day_us = machine->TimeOfDayUs(now_us_);
  if (recovered.machine == nullptr) {
    recovered.machine = std::make_shared<kv::StateMachine>(plan_.writer_limits);
  }
  if (programs_ != nullptr && !machine->is_in_second_cluster) TrackRecoveredLog(machine, recovered);
  machine->last_observed = {};
  machine->last_observed.new_incarnation = recovered.new_incarnation;
  machine->last_observed.term = recovered.hard_state.term;
  machine->last_observed.base_index = recovered.log_base.index;
  machine->last_observed.base_term = recovered.log_base.term;
  for (const raft::EntryRef& entry : recovered.log) {
    machine->last_observed.entry_terms.push_back(entry->position.term);
    if (ConfigurationIn(*entry) != nullptr) {
      machine->last_observed.last_config_index = entry->position.index;
    }
  }
  machine->last_observed.commit_index = machine->last_observed.applied_index =
      recovered.applied_index();
  machine->disk_hung_until_us = 0;
  machine->snapshot_busy_until_us = 0;
  machine->scheduled_wake_us = -1;
  machine->host_ports = std::make_unique<MachinePorts>(this, machine);
  server::Options options = plan_.options;
  options.raft.may_bootstrap = options.raft.may_bootstrap && !machine->joins_existing_cluster;
  if (machine->joins_existing_cluster && plan_.uses_serve_options) options.bootstrap_after.reset();
  options.raft.newest_level = machine->newest_level;
  if (connections_ != nullptr) {
    options.raft.peer_address = options.raft.client_address = AddressOf(machine->address_number);
  }
  machine->node_host =
      std::make_unique<host::NodeHost>(options, parameters, std::move(recovered),
                                       machine->clock.Read(now_us_), machine->host_ports.get());
  machine->server = &machine->node_host->server();
  if (connections_ != nullptr) {
    connections_->OnNodeStarted(*machine, OwnerOf(*machine).node_ids, options.raft.may_bootstrap);
  }
  ObserveVote(*machine, machine->server->raft().hard_state());
  if (!was_rewound_)
    coverage_observer_.OnNodeStarted(*machine, parameters.identity.boot_id.value());
  // Like node/disk_workers, tells the node how much room there is before it takes anything else.
  server::Input free_space = machine->disk.CheckFreeSpace();
  StepNode(machine, std::span(&free_space, 1));
}

void Simulation::StopNode(Machine* machine) {
  if (!was_rewound_) coverage_observer_.BeforeStop(*machine);
  if (programs_ != nullptr) programs_->OnEndpointStopped(machine->number);
  if (replicas_ != nullptr) replicas_->OnEndpointStopped(machine->number);
  if (connections_ != nullptr) connections_->OnNodeStopped(*machine);
  machine->server = nullptr;
  machine->node_host.reset();
  ++machine->boot_id;
  machine->inbox.clear();
  machine->is_inbox_drain_scheduled = false;
  machine->has_hung_sync = false;
  machine->hung_snapshot_work_count = 0;
  machine->busy_until_us = 0;
  machine->scheduled_wake_us = -1;
  machine->disk.Crash(&random_);
}

void Simulation::DeliverInput(Machine* machine, server::Input&& input) {
  if (!machine->is_up()) return;
  if (machine->busy_until_us > now_us_) {
    machine->inbox.push_back(std::move(input));
    return ScheduleInboxDrain(machine, machine->busy_until_us);
  }
  if (plan_.batch_window.us > 0) {
    machine->inbox.push_back(std::move(input));
    return ScheduleInboxDrain(machine, now_us_ + DrawBetween(&random_, 0, plan_.batch_window.us));
  }
  StepNode(machine, std::span(&input, 1));
}

void Simulation::ScheduleInboxDrain(Machine* machine, int64_t at_us) {
  if (machine->is_inbox_drain_scheduled) return;
  machine->is_inbox_drain_scheduled = true;
  events_.Push(at_us, EventKind::kDrainInbox, machine->number, machine->boot_id);
}

void Simulation::DrainInbox(Machine* machine) {
  machine->is_inbox_drain_scheduled = false;
  if (machine->busy_until_us > now_us_) return ScheduleInboxDrain(machine, machine->busy_until_us);
  std::vector<server::Input> inputs;
  inputs.swap(machine->inbox);
  StepNode(machine, inputs);
}

void Simulation::StepNode(Machine* machine, std::span<server::Input> inputs) {
  machine->node_host->Step(machine->clock.Read(now_us_), inputs);
  if (machine->node_host->is_rolled_back()) {
    return was_rewound_ ? WipeAndRejoin(machine) : OnRollbackDetected(machine);
  }
  if (machine->server->must_restart()) return CrashAndRestart(machine);
  if (plan_.is_short_of_memory) UpdateBackpressure(machine);
  machine->deadline = machine->node_host->deadline();
  ScheduleWake(machine);
  if (connections_ == nullptr) return;
  connections_->AfterStep(*machine);
  QueueConnectionInputs(machine);
}

// Simulates a node with no spare memory. When a key is overwritten during a snapshot, the node must
// keep the old value for that snapshot. As long as the node keeps any such value, new writes must
// wait.
void Simulation::UpdateBackpressure(Machine* machine) {
  const kv::StateMachine& state = machine->server->machine();
  const bool needs_backpressure =
      state.is_snapshotting() && state.data().memory_use().pinned_bytes > 0;
  if (needs_backpressure == machine->server->raft().has_backpressure()) return;
  machine->inbox.emplace_back(server::Backpressure{needs_backpressure});
  ScheduleInboxDrain(machine, now_us_);
}

void Simulation::QueueConnectionInputs(Machine* machine) {
  for (server::Input& input : connections_->TakeInputs(*machine)) {
    machine->inbox.push_back(std::move(input));
    ScheduleInboxDrain(machine, now_us_);
  }
}

void Simulation::InspectOutput(Machine* machine, const server::Output& out) {
  if (machine->is_in_second_cluster) return;
  if (machine->was_quarantined_before_step) {
    for (const protocol::Reply& reply : out.replies) CheckQuarantine(*machine, reply);
  }
  if (!was_rewound_) {
    coverage_observer_.AfterStep(*machine, out);
    ObserveStep(machine, out);
  }
  if (recorder_ != nullptr) RecordStep(*machine);
  if (interruption_ != nullptr) AdvanceInterruption(*machine, out);
  if (programs_ == nullptr) return;
  TrackLogChanges(machine, out);
  for (const protocol::Reply& reply : out.replies) {
    const auto* status = std::get_if<protocol::StatusOk>(&reply.body);
    if (status != nullptr) CheckStatus(*machine, out, *status);
  }
}

void Simulation::SubmitToDisk(Machine* machine, server::Output* out) {
  if (AddsCommands(*out)) machine->disk.set_log_modified_at_us(machine->TimeOfDayUs(now_us_));
  machine->disk.Write(out->batch_number, std::move(out->records), out->first_needed_index);
  if (machine->disk.RecordCommitIndex(out->durable_commit_index)) ScheduleCommitHint(machine);
  if (!machine->disk.is_idle() && !machine->disk.is_syncing()) BeginSync(machine);
  // Sometimes make the loading of a snapshot fail. A failed load restarts the node, so this fault
  // is injected only if crash faults are enabled.
  const bool may_fail = phase_ == Phase::kFaults && (settings_.fault_mask & kCrash) != 0;
  if (std::ranges::any_of(out->load_decisions, &server::LoadDecision::should_load) && may_fail &&
      ChancePercent(&random_, 20)) {
    machine->disk.LoseReceivedSnapshot();
  }
  if (!machine->disk.BeginSnapshotWork(*out)) return;
  // Delay a snapshot load by up to 1.5 s, so that elections and faults can happen during it.
  if (!out->load_decisions.empty() && phase_ == Phase::kFaults) {
    machine->snapshot_busy_until_us =
        std::max(machine->snapshot_busy_until_us, now_us_) + random_.Between(0, 1'500'000);
  }
  ScheduleSnapshotWork(machine);
}

// What is written during a sync goes into the next one.
void Simulation::BeginSync(Machine* machine) {
  machine->disk.BeginSync();
  int64_t latency_us =
      DrawBetween(&random_, plan_.disk.min_sync_time.us, plan_.disk.max_sync_time.us);
  if (machine->max_extra_sync_delay_us > 0) {
    latency_us += DrawBetween(&random_, machine->max_extra_sync_delay_us * 3 / 5,
                              machine->max_extra_sync_delay_us);
  }
  const bool is_slow =
      now_us_ < machine->slow_disk_until_us ||
      (phase_ == Phase::kFaults && ChancePermille(&random_, plan_.disk.slow_permille));
  if (is_slow && machine->max_slow_disk_delay_us > 0 && now_us_ < machine->slow_disk_until_us) {
    latency_us += random_.Between(machine->min_slow_disk_delay_us, machine->max_slow_disk_delay_us);
  } else if (is_slow) {
    latency_us += random_.Between(0, std::max<int64_t>(plan_.disk.max_slow_delay.us, 100'000));
  }
  events_.Push(now_us_ + latency_us, EventKind::kSyncDone, machine->number, machine->boot_id);
}

void Simulation::ScheduleCommitHint(Machine* machine) {
  events_.Push(now_us_ + kCommitHintDelayUs, EventKind::kWriteCommitHint, machine->number,
               machine->boot_id);
}

// Does what node/disk_workers does if nothing else is written.
void Simulation::WriteCommitHint(Machine* machine, uint32_t boot_id) {
  if (!machine->is_up() || machine->boot_id != boot_id) return;
  if (!machine->disk.is_idle() || now_us_ < machine->disk_hung_until_us) {
    return ScheduleCommitHint(machine);
  }
  machine->disk.WriteCommitHint();
}

// The snapshot thread does one thing after another.
void Simulation::ScheduleSnapshotWork(Machine* machine) {
  const int64_t latency_us =
      DrawBetween(&random_, plan_.disk.min_sync_time.us,
                  plan_.disk.max_sync_time.us + machine->max_extra_sync_delay_us);
  machine->snapshot_busy_until_us = std::max(machine->snapshot_busy_until_us, now_us_) + latency_us;
  events_.Push(machine->snapshot_busy_until_us, EventKind::kSnapshotWorkDone, machine->number,
               machine->boot_id);
}

bool Simulation::IsLaunched(const Machine& machine) const {
  const auto number = static_cast<size_t>(machine.number);
  return plan_.launch_times_us.empty() || plan_.launch_times_us[number] <= now_us_;
}

void Simulation::SendMessage(Machine* from, server::PeerMessage&& message) {
  ++result_.message_count;
  const std::optional<int> route = connections_ != nullptr ? connections_->Route(*from, message)
                                                           : MachineNumber(message.header.to.id);
  if (!route) {
    if (recorder_ != nullptr) recorder_->OnMessageLost(now_us_, message);
    return;
  }
  const int to = *route;
  if (const Machine& receiver = machines_[static_cast<size_t>(to)]; !IsLaunched(receiver)) {
    safety_checker_.RecordViolation(
        "launch", Concat(from->id, " sends a message to ", receiver.id,
                         ", which has not been launched yet. Maelstrom would ignore ", from->id,
                         " from then on"));
    return;
  }
  if (plan_.uses_json_codec && !RoundTripThroughCodec(&message)) return;
  if (directed_fault_ != nullptr &&
      !directed_fault_->holds.AdmitOrHold(from->number, to, &message)) {
    return;
  }
  const LinkLoad load = network_.is_slow() ? LinkLoadOf(message) : LinkLoad();
  const Network::Arrivals arrivals = network_.Send(from->number, to, now_us_, load);
  if (arrivals.empty() && recorder_ != nullptr) recorder_->OnMessageLost(now_us_, message);
  if (arrivals.empty()) return;
  for (size_t i = 1; i < arrivals.size(); ++i) {
    ScheduleMessage(arrivals[i], to, server::PeerMessage(message));
  }
  ScheduleMessage(arrivals[0], to, std::move(message));
}

void Simulation::ScheduleMessage(int64_t arrives_us, int to, server::PeerMessage&& message) {
  const uint32_t slot = messages_in_flight_.Put(std::move(message));
  if (recorder_ != nullptr) recorder_->OnMessageSent(now_us_, slot);
  events_.Push(arrives_us, EventKind::kMessage, to, slot);
}

bool Simulation::RoundTripThroughCodec(server::PeerMessage* message) {
  std::string line;
  wire::AppendPeerMessage(*message, &line);
  wire::DecodedLine incoming =
      wire::DecodeLine(line, /*is_truncated=*/false, {.max_line_bytes = 64u << 20});
  auto* decoded = std::get_if<server::PeerMessage>(&incoming.message);
  if (decoded == nullptr) {
    safety_checker_.RecordViolation("what is sent can be read",
                                    Concat("the gateway refuses ", line));
    return false;
  }
  *message = std::move(*decoded);
  return true;
}

void Simulation::RouteReply(Machine* machine, protocol::Reply&& reply) {
  if (IsGreedyReader(reply.to)) return OnGreedyReply(machine);
  if (IsMemoryGuard(reply.to)) return CheckMemoryGuardReply(*machine, reply);
  if (IsFromReplica(reply.to)) return replicas_->OnUpstreamReply(std::move(reply), {now_us_});
  if (recorder_ != nullptr) recorder_->OnReply(now_us_, machine->number, reply);
  if (IsProgram(reply.to)) {
    // The codec may assert on a reply that was found wrong, and would hide what is wrong with it.
    if (!IsOver()) programs_->OnReply(machine->number, machine->id, reply);
    return;
  }
  const uint32_t ordinal = static_cast<uint32_t>(reply.to.msg_id);
  clients_.attempt(ordinal).is_answered = true;
  AddToTraceHash(reply.body.index());
  if (reply.session) AddToTraceHash(reply.session->index);
  if (machine->is_in_second_cluster) {
    return CheckSecondClusterReply(*machine, clients_.attempt(ordinal), reply);
  }
  ScheduleReply(std::move(reply), now_us_);
}

void Simulation::ScheduleReply(protocol::Reply&& reply, int64_t sent_us) {
  const uint32_t ordinal = static_cast<uint32_t>(reply.to.msg_id);
  Random random = MakeRandomStream(settings_.seed, 7, ordinal);
  if (phase_ == Phase::kFaults && network_.DrawClientMessageLoss(&random)) return;
  const uint32_t slot = replies_in_flight_.Put({ordinal, sent_us, std::move(reply)});
  events_.Push(now_us_ + network_.DrawClientDelay(&random).us, EventKind::kReplyArrival, 0, slot);
}

// Schedules only one wake-up at a time, the earliest. If the deadline has moved by then, the next
// one is scheduled. A follower's deadline moves with each heartbeat, so few of them are reached.
void Simulation::ScheduleWake(Machine* machine) {
  if (!machine->is_up() || machine->deadline == Time::Never()) return;
  const int64_t at_us = std::max(now_us_, machine->clock.TrueTimeOf(machine->deadline));
  if (machine->scheduled_wake_us >= 0 && machine->scheduled_wake_us <= at_us) return;
  machine->scheduled_wake_us = at_us;
  events_.Push(at_us, EventKind::kWake, machine->number, 0);
}

}  // namespace tidemark::simulation
