#include "cluster/world.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "cluster/bad_line.h"
#include "cluster/envelope.h"
#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "common/json/excerpt.h"
#include "common/json/json.h"
#include "common/text/file_name.h"

namespace tidemark::cluster {
namespace {

using json::Json;

constexpr std::string_view kInitClient = "c0";
constexpr int64_t kInitMsgId = 1;

std::string InitLine(const std::string& name, const std::vector<std::string>& names) {
  std::vector<Json> ids;
  ids.reserve(names.size());
  for (const std::string& id : names) ids.push_back(Json::String(id));
  return Json::Object({{"src", Json::String(std::string(kInitClient))},
                       {"dest", Json::String(name)},
                       {"body", Json::Object({{"type", Json::String("init")},
                                              {"msg_id", Json::Number(kInitMsgId)},
                                              {"node_id", Json::String(name)},
                                              {"node_ids", Json::Array(std::move(ids))}})}})
      .ToMessageText();
}

std::string TempFolder(const std::string& scratch_dir) { return scratch_dir + "/tmp"; }

absl::Status NotRunningError(std::string_view name) {
  return absl::FailedPreconditionError(Concat(name, " is not running"));
}

// Returns the error for a node that did not answer `init`. The usual causes are unflushed output
// and a missing newline.
absl::Status NoInitReplyError(const std::string& name, const Process& process) {
  const std::string_view unfinished_line = process.UnfinishedLine();
  return absl::UnavailableError(
      unfinished_line.empty()
          ? Concat(name,
                   " did not answer init. If it printed init_ok, it must also flush its output")
          : Concat(name, " did not answer init, but printed this without a newline: ",
                   json::Shortened(unfinished_line, 200)));
}

absl::Status ValidateInitReply(const std::string& name, const std::string& text) {
  std::optional<Envelope> reply = ParseEnvelope(text);
  if (reply && reply->type() == "init_ok" && reply->IntegerField("in_reply_to") == kInitMsgId) {
    return absl::OkStatus();
  }
  std::string reason = InvalidMessageReason(text);
  if (reply && reason.empty()) {
    reason = AdviceOnInReplyTo(json::ParseJson(reply->body).value_or(json::Json()));
  }
  return absl::UnavailableError(Concat(name, " did not answer init with init_ok but: ", text,
                                       reason.empty() ? "" : Concat(" (", reason, ")")));
}

}  // namespace

absl::Status CheckNodeName(const std::string& name) {
  const bool is_path = name == "." || name == ".." || name.contains('/');
  if (!name.empty() && !is_path && !name.contains('\0')) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Concat(json::Json::String(name).Canonical(),
             " is not a valid name for a node: its folder has the same name"));
}

World::World(WorldOptions options, Duration init_timeout)
    : options_(std::move(options)), network_(options_.message_delay), init_timeout_(init_timeout) {
  if (options_.scratch_dir.empty()) return;
  for (const std::string& folder :
       {WorkFolder(options_.scratch_dir), TempFolder(options_.scratch_dir)}) {
    std::error_code error;  // ignored; the first Start reports a missing folder
    std::filesystem::remove_all(folder, error);
    std::filesystem::create_directory(folder, error);
  }
}

absl::Status World::Start(const std::string& name, const std::vector<std::string>& args) {
  if (absl::Status name_status = CheckNodeName(name); !name_status.ok()) return name_status;
  const std::vector<std::string> names = InitNodeIds(name);
  if (!std::ranges::contains(names, name)) {
    return absl::InvalidArgumentError(Concat(
        name, " is not one of the cluster's nodes: ", absl::StrJoin(options_.node_names, ", ")));
  }
  if (IsRunning(name)) return absl::FailedPreconditionError(Concat(name, " runs already"));
  Node& node = nodes_[name];
  node.name = name;
  node.args = args;
  ++node.start_count;

  const SpawnOptions spawn_options = MakeSpawnOptions(node);
  absl::StatusOr<std::unique_ptr<Process>> process = Process::Spawn(spawn_options);
  if (!process.ok()) return process.status();
  network_.EndNodeStart(name);  // in case the node's previous process never became ready
  // Do not delay peers' messages with --maelstrom, because Tidemark's node then needs them before
  // it answers init.
  if (options_.holds_messages_until_init &&
      std::ranges::count(spawn_options.command, "--maelstrom") == 0) {
    network_.BeginNodeStart(name);
  }
  node.process = *std::move(process);
  node.started_at = Now();
  node.now_ms = 0;
  node.next_timer_ms = -1;
  node.queued_input.clear();
  if (faults().state().nodes().contains(name)) {
    network_.Apply(cluster::Restart{name}, Now());
  } else {
    network_.faults().AddNode(name, Now());
  }
  return absl::OkStatus();
}

std::vector<std::string> World::InitNodeIds(const std::string& name) const {
  std::vector<std::string> names = options_.node_names;
  if (joining_nodes_.contains(name)) names.push_back(name);
  return names;
}

SpawnOptions World::MakeSpawnOptions(const Node& node) const {
  SpawnOptions spawn_options;
  spawn_options.command = options_.command;
  for (std::string& arg : ClockArguments(node)) spawn_options.command.push_back(std::move(arg));
  if (!options_.data_dir.empty()) {
    spawn_options.command.insert(spawn_options.command.end(), {"--data-dir", options_.data_dir});
  }
  spawn_options.command.append_range(node.args);
  spawn_options.stderr_file = options_.stderr_dir.empty()
                                  ? "/dev/null"
                                  : Concat(options_.stderr_dir, "/", node.name, ".stderr");
  if (!options_.scratch_dir.empty()) {
    spawn_options.working_dir = WorkFolder(options_.scratch_dir);
    spawn_options.tmpdir = TempFolder(options_.scratch_dir);
  }
  return spawn_options;
}

absl::Status World::Init(const std::vector<std::string>& names) {
  const size_t outputs_before = outputs_.size();
  for (const std::string& name : names) {
    if (absl::Status send_status = Send(name, InitLine(name, InitNodeIds(name)));
        !send_status.ok()) {
      return send_status;
    }
  }
  const Time deadline = Now() + init_timeout_;
  for (const std::string& name : names) {
    if (absl::Status status = AwaitInitOk(name, outputs_before, deadline); !status.ok()) {
      return status;
    }
  }
  return absl::OkStatus();
}

absl::Status World::AwaitInitOk(const std::string& name, size_t first_output_index, Time limit) {
  absl::Status status;
  absl::StatusOr<bool> has_time_left = true;
  while (!TakeInitOk(name, first_output_index, &status)) {
    if (!*has_time_left) return NoInitReplyError(name, *nodes_.at(name).process);
    has_time_left = Step(limit);
    if (!has_time_left.ok()) return has_time_left.status();
  }
  return status;
}

// Removes the node's reply to `init` from `outputs_`, and validates it into `*status`. Skips the
// first `first_output_index` elements, which may come from an earlier start of the node. Returns
// false if the node has neither replied nor exited yet.
bool World::TakeInitOk(const std::string& name, size_t first_output_index, absl::Status* status) {
  for (auto output = outputs_.begin() + static_cast<ptrdiff_t>(first_output_index);
       output != outputs_.end(); ++output) {
    if (const OutputLine* line = std::get_if<OutputLine>(&*output)) {
      if (line->node != name || (!line->to.empty() && line->to != kInitClient)) continue;
      *status = ValidateInitReply(name, line->text);
      outputs_.erase(output);
      return true;
    }
    const NodeExit& exit = std::get<NodeExit>(*output);
    if (exit.node != name) continue;
    *status = absl::UnavailableError(Concat(name, " ", exit.status.ToString(), " at init"));
    return true;
  }
  return false;
}

absl::Status World::StartAndInit(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    if (absl::Status status = Start(name); !status.ok()) return status;
  }
  return Init(names);
}

absl::Status World::Inject(const Fault& fault) {
  if (const auto* const kill = std::get_if<cluster::Kill>(&fault)) return Kill(kill->node);
  if (const auto* const pause = std::get_if<cluster::Pause>(&fault)) return Pause(pause->node);
  if (const auto* const resume = std::get_if<cluster::Resume>(&fault)) return Resume(resume->node);
  if (const auto* const restart = std::get_if<cluster::Restart>(&fault)) {
    return Restart(restart->node, restart->wipe ? RestartData::kWipe : RestartData::kKeep);
  }
  network_.Apply(fault, Now());
  return absl::OkStatus();
}

void World::SetCutLinks(const std::set<Link>& links) {
  network_.Apply(Heal{}, Now());
  network_.faults().SetCutLinks(links, Now());
}

void World::StopAll() {
  for (auto& [name, node] : nodes_) node.process.reset();
  network_.DropHeldMessages(Now());
}

absl::Status World::Kill(const std::string& name) {
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  (*node)->process->Kill();
  (*node)->process.reset();
  network_.Apply(cluster::Kill{name}, Now());
  return absl::OkStatus();
}

absl::Status World::Restart(const std::string& name, RestartData data) {
  if (!HasStarted(name)) {
    return absl::FailedPreconditionError(Concat(name, " was never started"));
  }
  Kill(name).IgnoreError();  // the node may already be down
  if (data == RestartData::kWipe && !options_.data_dir.empty()) {
    std::error_code error;
    const std::string directory = Concat(options_.data_dir, "/", FileNameFor(name));
    std::filesystem::remove_all(directory, error);
    if (error) {
      return absl::InternalError(Concat("cannot remove ", directory, ": ", error.message()));
    }
  }
  return Start(name, std::vector<std::string>(nodes_.at(name).args));
}

absl::Status World::SetPaused(const std::string& name, bool paused) {
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  network_.Apply(paused ? Fault(cluster::Pause{name}) : Fault(cluster::Resume{name}), Now());
  return ApplyPause(**node);
}

bool World::IsRunning(const std::string& name) const {
  auto node = nodes_.find(name);
  return node != nodes_.end() && node->second.process != nullptr;
}

std::string_view World::UnfinishedLine(const std::string& name) const {
  return IsRunning(name) ? nodes_.at(name).process->UnfinishedLine() : std::string_view();
}

bool World::IsAnyRunning() const {
  return std::ranges::any_of(nodes_,
                             [](const auto& node) { return node.second.process != nullptr; });
}

bool World::HasStarted(std::string_view name) const { return nodes_.contains(std::string(name)); }

absl::Status World::AwaitOutput(Duration duration) {
  const Time deadline = Now() + duration;
  absl::StatusOr<bool> has_time_left = true;
  while (outputs_.empty() && has_time_left.ok() && *has_time_left) has_time_left = Step(deadline);
  return has_time_left.status();
}

absl::Status World::AdvanceTime(Duration duration) {
  const Time deadline = Now() + duration;
  absl::StatusOr<bool> has_time_left = true;
  while (has_time_left.ok() && *has_time_left) has_time_left = Step(deadline);
  return has_time_left.status();
}

std::vector<NodeOutput> World::TakeOutputs() {
  std::vector<NodeOutput> taken_outputs(std::make_move_iterator(outputs_.begin()),
                                        std::make_move_iterator(outputs_.end()));
  outputs_.clear();
  return taken_outputs;
}

absl::StatusOr<World::Node*> World::FindRunning(const std::string& name) {
  auto node = nodes_.find(name);
  if (node == nodes_.end() || node->second.process == nullptr) return NotRunningError(name);
  return &node->second;
}

void World::AddService(const std::string& name) {
  services_.try_emplace(name);
  network_.faults().AddService(name);
}

void World::AddAllServices() {
  for (const char* name : {"lin-kv", "seq-kv", "lww-kv", "lin-tso"}) AddService(name);
}

bool World::DeliverToService(const Network::Delivery& delivery) {
  const auto service = services_.find(delivery.to);
  if (service == services_.end()) return false;
  const std::optional<std::string> reply = service->second.HandleLine(delivery.line);
  if (reply) network_.Send(delivery.to, delivery.from, *reply, Now());
  return true;
}

void World::RouteLine(const Node& node, std::string_view to, std::string_view line) {
  if (options_.ignores_blank_lines && line.find_first_not_of(" \t\r") == line.npos) return;
  const bool is_to_peer = HasStarted(to) || services_.contains(std::string(to));
  if (!services_.contains(std::string(to))) network_.EndNodeStart(node.name);
  const auto& names = options_.node_names;
  const bool is_to_unstarted_node = !is_to_peer && std::ranges::contains(names, to);
  if (is_to_unstarted_node && options_.mutes_early_senders) muted_nodes_.insert(node.name);
  if (IsMuted(node.name)) return;
  if (is_to_peer) {
    network_.Send(node.name, to, line, Now());
  } else {
    network_.entry_holds().OnClientReply(node.name, Now());
    network_.entry_holds().bypass_detector().OnClientReply(node.name, line);
  }
  if (!is_to_peer || shows_peer_messages_) {
    outputs_.push_back(OutputLine{Now(), node.name, std::string(to), std::string(line)});
  } else if (on_hidden_message) {
    on_hidden_message(line);
  }
}

void World::RecordExit(Node& node, ExitStatus status) {
  outputs_.push_back(NodeExit{Now(), node.name, status});
  node.process.reset();
  network_.faults().RecordExit(node.name, Now());
}

}  // namespace tidemark::cluster
