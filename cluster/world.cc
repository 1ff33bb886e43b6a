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
      .Spaced();
}

std::string TempFolder(const std::string& scratch) { return scratch + "/tmp"; }

absl::Status NotRunning(std::string_view name) {
  return absl::FailedPreconditionError(Concat(name, " is not running"));
}

// Returns the error for a node that did not answer `init`. The usual causes are unflushed output
// and a missing newline.
absl::Status NoInitReply(const std::string& name, const Process& process) {
  const std::string_view unfinished = process.UnfinishedLine();
  return absl::UnavailableError(
      unfinished.empty()
          ? Concat(name,
                   " did not answer init. If it printed init_ok, it must also flush its output")
          : Concat(name, " did not answer init, but printed this without a newline: ",
                   json::Shortened(unfinished, 200)));
}

absl::Status JudgeInitReply(const std::string& name, const std::string& text) {
  std::optional<Envelope> reply = ParseEnvelope(text);
  if (reply && reply->type() == "init_ok" && reply->Integer("in_reply_to") == kInitMsgId) {
    return absl::OkStatus();
  }
  std::string why = WhyNoMessage(text);
  if (reply && why.empty()) {
    why = AdviceOnInReplyTo(json::ParseJson(reply->body).value_or(json::Json()));
  }
  return absl::UnavailableError(Concat(name, " did not answer init with init_ok but: ", text,
                                       why.empty() ? "" : Concat(" (", why, ")")));
}

}  // namespace

absl::Status CheckNodeName(const std::string& name) {
  const bool is_path = name == "." || name == ".." || name.find('/') != std::string::npos;
  if (!name.empty() && !is_path && name.find('\0') == std::string::npos) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Concat(json::Json::String(name).Canonical(),
             " is not a valid name for a node: its folder has the same name"));
}

World::World(WorldOptions options, Duration init_timeout)
    : options_(std::move(options)), network_(options_.delay), init_timeout_(init_timeout) {
  if (options_.scratch.empty()) return;
  for (const std::string& folder : {WorkFolder(options_.scratch), TempFolder(options_.scratch)}) {
    std::error_code error;  // ignored; the first Start reports a missing folder
    std::filesystem::remove_all(folder, error);
    std::filesystem::create_directory(folder, error);
  }
}

absl::Status World::Start(const std::string& name, const std::vector<std::string>& args) {
  if (absl::Status valid = CheckNodeName(name); !valid.ok()) return valid;
  const std::vector<std::string> names = NamesFor(name);
  if (std::find(names.begin(), names.end(), name) == names.end()) {
    return absl::InvalidArgumentError(
        Concat(name, " is not one of the cluster's nodes: ", absl::StrJoin(options_.names, ", ")));
  }
  if (Running(name)) return absl::FailedPreconditionError(Concat(name, " runs already"));
  Node& node = nodes_[name];
  node.name = name;
  node.args = args;
  ++node.starts;

  const SpawnOptions spawn = HowToSpawn(node);
  absl::StatusOr<std::unique_ptr<Process>> process = Process::Spawn(spawn);
  if (!process.ok()) return process.status();
  network_.EndStart(name);  // in case the node's previous process never became ready
  // Do not delay peers' messages with --maelstrom, because Tidemark's node then needs them before
  // it answers init.
  if (options_.holds_until_init && std::ranges::count(spawn.command, "--maelstrom") == 0)
    network_.BeginStart(name);
  node.process = *std::move(process);
  node.started_at = Now();
  node.now_ms = 0;
  node.next_ms = -1;
  node.unread.clear();
  if (faults().state().nodes().contains(name)) {
    network_.Apply(cluster::Restart{name}, Now());
  } else {
    network_.faults().AddNode(name, Now());
  }
  return absl::OkStatus();
}

std::vector<std::string> World::NamesFor(const std::string& name) const {
  std::vector<std::string> names = options_.names;
  if (joining_.contains(name)) names.push_back(name);
  return names;
}

SpawnOptions World::HowToSpawn(const Node& node) const {
  SpawnOptions spawn;
  spawn.command = options_.command;
  for (std::string& arg : ClockArguments(node)) spawn.command.push_back(std::move(arg));
  if (!options_.data_dir.empty()) {
    spawn.command.insert(spawn.command.end(), {"--data-dir", options_.data_dir});
  }
  spawn.command.insert(spawn.command.end(), node.args.begin(), node.args.end());
  spawn.stderr_file = options_.stderr_dir.empty()
                          ? "/dev/null"
                          : Concat(options_.stderr_dir, "/", node.name, ".stderr");
  if (!options_.scratch.empty()) {
    spawn.folder = WorkFolder(options_.scratch);
    spawn.tmpdir = TempFolder(options_.scratch);
  }
  return spawn;
}

absl::Status World::Init(const std::vector<std::string>& names) {
  const size_t seen_before = seen_.size();
  for (const std::string& name : names) {
    if (absl::Status sent = Send(name, InitLine(name, NamesFor(name))); !sent.ok()) return sent;
  }
  const Time limit = Now() + init_timeout_;
  for (const std::string& name : names) {
    if (absl::Status status = AwaitInitOk(name, seen_before, limit); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status World::AwaitInitOk(const std::string& name, size_t from, Time limit) {
  absl::Status status;
  absl::StatusOr<bool> more = true;
  while (!TakeInitOk(name, from, &status)) {
    if (!*more) return NoInitReply(name, *nodes_.at(name).process);
    more = Step(limit);
    if (!more.ok()) return more.status();
  }
  return status;
}

// Removes the node's reply to `init` from `seen_`, and validates it into `*status`. Skips the first
// `from` elements, which may come from an earlier start of the node. Returns false if the node has
// neither replied nor exited yet.
bool World::TakeInitOk(const std::string& name, size_t from, absl::Status* status) {
  for (auto seen = seen_.begin() + static_cast<ptrdiff_t>(from); seen != seen_.end(); ++seen) {
    if (const Line* line = std::get_if<Line>(&*seen)) {
      if (line->node != name || (!line->to.empty() && line->to != kInitClient)) continue;
      *status = JudgeInitReply(name, line->text);
      seen_.erase(seen);
      return true;
    }
    const Exit& exit = std::get<Exit>(*seen);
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
    return Restart(restart->node, restart->wipe ? Data::kWipe : Data::kKeep);
  }
  network_.Apply(fault, Now());
  return absl::OkStatus();
}

void World::CutOnly(const std::set<Link>& links) {
  network_.Apply(Heal{}, Now());
  network_.faults().CutOnly(links, Now());
}

void World::End() {
  for (auto& [name, node] : nodes_) node.process.reset();
  network_.LoseHeld(Now());
}

absl::Status World::Kill(const std::string& name) {
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  (*node)->process->Kill();
  (*node)->process.reset();
  network_.Apply(cluster::Kill{name}, Now());
  return absl::OkStatus();
}

absl::Status World::Restart(const std::string& name, Data data) {
  if (!Owns(name)) {
    return absl::FailedPreconditionError(Concat(name, " was never started"));
  }
  Kill(name).IgnoreError();  // the node may already be down
  if (data == Data::kWipe && !options_.data_dir.empty()) {
    std::error_code error;
    const std::string directory = Concat(options_.data_dir, "/", FileNameFor(name));
    std::filesystem::remove_all(directory, error);
    if (error)
      return absl::InternalError(Concat("cannot remove ", directory, ": ", error.message()));
  }
  return Start(name, std::vector<std::string>(nodes_.at(name).args));
}

absl::Status World::SetPaused(const std::string& name, bool paused) {
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  network_.Apply(paused ? Fault(cluster::Pause{name}) : Fault(cluster::Resume{name}), Now());
  return ApplyPause(**node);
}

bool World::Running(const std::string& name) const {
  auto node = nodes_.find(name);
  return node != nodes_.end() && node->second.process != nullptr;
}

std::string_view World::UnfinishedLine(const std::string& name) const {
  return Running(name) ? nodes_.at(name).process->UnfinishedLine() : std::string_view();
}

bool World::AnyRuns() const {
  return std::any_of(nodes_.begin(), nodes_.end(),
                     [](const auto& node) { return node.second.process != nullptr; });
}

bool World::Owns(std::string_view name) const { return nodes_.contains(std::string(name)); }

absl::Status World::Poll(Duration span) {
  const Time limit = Now() + span;
  absl::StatusOr<bool> more = true;
  while (seen_.empty() && more.ok() && *more) more = Step(limit);
  return more.status();
}

absl::Status World::Pass(Duration span) {
  const Time limit = Now() + span;
  absl::StatusOr<bool> more = true;
  while (more.ok() && *more) more = Step(limit);
  return more.status();
}

std::vector<Seen> World::TakeSeen() {
  std::vector<Seen> taken(std::make_move_iterator(seen_.begin()),
                          std::make_move_iterator(seen_.end()));
  seen_.clear();
  return taken;
}

absl::StatusOr<World::Node*> World::FindRunning(const std::string& name) {
  auto node = nodes_.find(name);
  if (node == nodes_.end() || node->second.process == nullptr) return NotRunning(name);
  return &node->second;
}

void World::AddService(const std::string& name) {
  services_.try_emplace(name);
  network_.faults().AddService(name);
}

void World::AddAllServices() {
  for (const char* name : {"lin-kv", "seq-kv", "lww-kv", "lin-tso"}) AddService(name);
}

bool World::Serve(const Network::Delivery& delivery) {
  const auto service = services_.find(delivery.to);
  if (service == services_.end()) return false;
  const std::optional<std::string> answer = service->second.Answer(delivery.line);
  if (answer) network_.Send(delivery.to, delivery.from, *answer, Now());
  return true;
}

void World::Route(const Node& node, std::string_view to, std::string_view line) {
  if (options_.ignores_blank_lines && line.find_first_not_of(" \t\r") == line.npos) return;
  const bool to_peer = Owns(to) || services_.contains(std::string(to));
  if (!services_.contains(std::string(to))) network_.EndStart(node.name);
  const auto& names = options_.names;
  const bool early = !to_peer && std::find(names.begin(), names.end(), to) != names.end();
  if (early && options_.mutes_early_words) muted_.insert(node.name);
  if (Muted(node.name)) return;
  if (to_peer) {
    network_.Send(node.name, to, line, Now());
  } else {
    network_.entry_holds().Answered(node.name, Now());
    network_.entry_holds().bypasses().OnReply(node.name, line);
  }
  if (!to_peer || show_peers_) {
    seen_.push_back(Line{Now(), node.name, std::string(to), std::string(line)});
  } else if (on_unseen) {
    on_unseen(line);
  }
}

void World::NoteExit(Node& node, ExitStatus status) {
  seen_.push_back(Exit{Now(), node.name, status});
  node.process.reset();
  network_.faults().NoteExit(node.name, Now());
}

}  // namespace tidemark::cluster
