#include "harness/run/testbed.h"

#include <algorithm>
#include <atomic>
#include <cmath>
#include <csignal>
#include <filesystem>
#include <random>
#include <system_error>
#include <variant>

#include "cluster/bad_line.h"
#include "cluster/third_party_reply.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/nested_limits.h"
#include "common/text/one_line.h"
#include "harness/run/client_pool.h"
#include "harness/run/node_stderr.h"
#include "harness/run/signals.h"
#include "harness/workload/trial.h"

namespace tidemark::run {
namespace {

using json::Json;

constexpr size_t kMaxShownBytes = 300;

// Maelstrom counts from n0, and transcripts from n1.
std::vector<std::string> NodeNames(const RunOptions& options) {
  std::vector<std::string> names;
  names.reserve(static_cast<size_t>(options.node_count));
  for (int i = 0; i < options.node_count; ++i) {
    names.push_back(Concat("n", options.like_maelstrom ? i : i + 1));
  }
  return names;
}

cluster::WorldOptions MakeWorldOptions(const RunOptions& options, const ClusterFolders& folders) {
  cluster::WorldOptions world_options;
  world_options.node_names = NodeNames(options);
  world_options.command = options.node_command;
  world_options.message_delay = options.has_exponential_latency ? Duration() : options.latency;
  world_options.stderr_dir = folders.scratch_dir;
  // How long a node may take to exit after closing stdout.
  world_options.timeout = Duration::Millis(1000);
  world_options.adds_message_ids = true;
  world_options.ignores_blank_lines = world_options.holds_messages_until_init =
      !options.like_maelstrom;
  if (folders.uses_empty_folder) world_options.scratch_dir = folders.scratch_dir;
  return world_options;
}

// Returns why Maelstrom would reject `line` as a message; empty if it is valid.
std::string SchemaViolation(const std::string& line) {
  const absl::StatusOr<Json> message = json::ParseJson(line, json::kNestedLimits);
  if (!message.ok()) return cluster::InvalidMessageReason(line);
  const Json* const src = message->Find("src");
  const Json* const dest = message->Find("dest");
  const Json* const body = message->Find("body");
  if (src == nullptr || dest == nullptr || body == nullptr ||
      message->members().size() != (message->Find("id") == nullptr ? 3 : 4)) {
    return "a message consists of src, dest and body";
  }
  if (src->is_string() && dest->is_string() && body->is_object()) return "";
  return "src and dest are strings, and body is an object";
}

}  // namespace

std::string DescribeBadLine(const std::string& node, std::string_view line) {
  const std::string reason = cluster::InvalidMessageReason(line);
  if (reason.empty()) return "";
  return Concat(node, " printed a line that is not a message: ", OneLine(line, kMaxShownBytes),
                "\n", "What is wrong: ", reason, ".");
}

Testbed::Testbed(const RunOptions& options, ClusterFolders folders)
    : options_(options),
      folders_(std::move(folders)),
      node_names_(NodeNames(options)),
      last_client_number_(folders_.shares_files ? NextKeyBase() / 10 : 0),
      world_(MakeWorldOptions(options, folders_)),
      random_(options.seed) {
  for (const std::string& name : node_names_) {
    if (folders_.log_prefix.empty()) break;
    std::error_code error;
    std::filesystem::create_symlink(Concat(folders_.log_prefix, name, ".log"),
                                    Concat(folders_.scratch_dir, "/", name, ".stderr"), error);
  }
  if (!options.like_maelstrom) client_names_.insert("c0");
  world_.AddAllServices();
  world_.network().set_observer(this);
  world_.set_shows_peer_messages(true);
  world_.set_filter([this](cluster::Network::Delivery* delivery) {
    DeliverWithLatency({last_send_time_, std::move(*delivery)});
    return false;
  });
}

Testbed::~Testbed() = default;

bool Testbed::IsStopped() const { return !setup_error_.empty() || CaughtSignal() != 0; }

void Testbed::SetSetupError(std::string reason) {
  if (setup_error_.empty()) setup_error_ = std::move(reason);
}

// --- Nodes and clients ---

void Testbed::LaunchNode(const std::string& name) {
  if (const absl::Status start_status = world_.Start(name); !start_status.ok()) {
    return SetSetupError(OneLine(MessageOf(start_status)));
  }
  NodeState& node = nodes_[name];
  node.init_client = options_.like_maelstrom ? NewClientName() : "c0";
  node.init_deadline = Now() + options_.init_timeout;
  std::vector<Json> node_ids;
  node_ids.reserve(node_names_.size());
  for (const std::string& id : node_names_) node_ids.push_back(Json::String(id));
  Send(node.init_client, name,
       Json::Object({{"type", Json::String("init")},
                     {"msg_id", Json::Number(int64_t{1})},
                     {"node_id", Json::String(name)},
                     {"node_ids", Json::Array(std::move(node_ids))}}));
}

bool Testbed::AwaitsInit() const {
  return std::ranges::any_of(nodes_, [this](const auto& node) {
    return !node.second.init_client.empty() && IsRunning(node.first);
  });
}

std::string Testbed::NewClientName() {
  while (client_names_.contains(Concat("c", last_client_number_))) ++last_client_number_;
  return *client_names_.insert(Concat("c", last_client_number_)).first;
}

std::string Testbed::NewRandomClientName() {
  if (folders_.shares_files) return NewClientName();
  // The number fits into 16 bits, because a node may use it as an index.
  static std::atomic<uint64_t> random_client_counter = std::random_device()();
  return *client_names_.insert(Concat("c", 1'000 + random_client_counter++ % 64'000)).first;
}

Time Testbed::Send(const std::string& client, const std::string& node, const Json& body) {
  const std::string line = Concat(R"({"src": ")", client, R"(", "dest": ")", node, R"(", "body": )",
                                  body.ToMessageText(), "}");
  const Time now = Now();
  trace_.Add(now, IsRunning(node) ? now : Time::Never(), line);
  WriteToNode(node, line);
  return now;
}

void Testbed::WriteToNode(const std::string& name, std::string_view line) {
  // Maelstrom keeps a few messages for a dead node.
  constexpr size_t kMaxMissedMessages = 10;
  std::vector<std::string>& missed = nodes_[name].missed_messages;
  if (world_.Send(name, line).ok() || !options_.like_maelstrom) return;
  if (missed.size() < kMaxMissedMessages) missed.emplace_back(line);
}

void Testbed::AdvanceTime(Time until) {
  // Poll in short intervals, because neither a signal nor a message in `delayed_messages_`
  // interrupts AwaitOutput.
  until = std::min(until, Now() + Duration::Millis(options_.has_exponential_latency ? 1 : 20));
  world_.AwaitOutput(until - Now()).IgnoreError();  // Poll cannot fail on the real clock
  for (const cluster::NodeOutput& output : world_.TakeOutputs()) {
    if (const auto* line = std::get_if<cluster::OutputLine>(&output)) {
      OnNodeOutput(*line);
    } else {
      OnNodeExited(std::get<cluster::NodeExit>(output));
    }
  }
  while (!delayed_messages_.empty() && delayed_messages_.begin()->first <= Now()) {
    Deliver(delayed_messages_.extract(delayed_messages_.begin()).mapped());
  }
  CheckInitTimeouts();
}

// --- What nodes print ---

void Testbed::OnNodeOutput(const cluster::OutputLine& line) {
  NodeState& node = nodes_[line.node];
  if (node.is_ignored) return;
  if (const std::string reason = UndeliverableReason(line); !reason.empty()) {
    node.is_ignored = true;
    if (options_.like_maelstrom) {
      return on_maelstrom_violation(
          line.node, Concat(line.node, " is ignored from now on, because it printed: ",
                            OneLine(line.text, kMaxShownBytes), " (", reason, ")"));
    }
    if (line.to.empty()) return SetSetupError(DescribeBadLine(line.node, line.text));
    return SetSetupError(Concat(
        line.node, " printed a line that cannot be delivered: ", OneLine(line.text, kMaxShownBytes),
        " (", reason, ")\n", node_names_.size() == 1 ? "The only node is " : "The nodes are n1 to ",
        node_names_.back(), ", as node_ids in init says."));
  }
  if (cluster::IsServiceName(line.to)) services_used_.insert(line.to);
  if (nodes_.contains(line.to)) ++peer_message_count_;
  if (!client_names_.contains(line.to)) return;
  trace_.Add(line.time, line.time, line.text);
  const absl::StatusOr<Json> message = json::ParseJson(line.text, json::kNestedLimits);
  const Json* const body = message.ok() ? message->Find("body") : nullptr;
  if (body == nullptr) return SetSetupError(DescribeBadLine(line.node, line.text));
  if (line.to == node.init_client) return HandleInitReply(line.node, *body);
  const Json* const in_reply_to = body->Find("in_reply_to");
  if (!options_.like_maelstrom && (in_reply_to == nullptr || !in_reply_to->is_number())) {
    return SetSetupError(Concat(line.node, " sent ", line.to, " ",
                                OneLine(body->ToMessageText(), kMaxShownBytes),
                                "\nA reply needs the msg_id of its request as in_reply_to."));
  }
  if (const std::string advice = cluster::AdviceOnInReplyTo(*body); !advice.empty()) {
    return SetSetupError(Concat(line.node, " sent ", line.to, " ",
                                OneLine(body->ToMessageText(), kMaxShownBytes), "\n", advice));
  }
  on_reply({line.to, line.node, *body, line.time});
}

// Returns why the line cannot be delivered; empty if it can.
std::string Testbed::UndeliverableReason(const cluster::OutputLine& line) const {
  if (options_.like_maelstrom) {
    if (std::string violation = SchemaViolation(line.text); !violation.empty()) return violation;
  }
  if (line.to.empty()) return cluster::InvalidMessageReason(line.text);
  if (nodes_.contains(line.to) || client_names_.contains(line.to) ||
      cluster::IsServiceName(line.to)) {
    return "";
  }
  const bool is_node =
      std::find(node_names_.begin(), node_names_.end(), line.to) != node_names_.end();
  return is_node ? Concat(line.to, " is not launched yet")
                 : Concat("there is no ", OneLine(line.to, kMaxShownBytes));
}

void Testbed::HandleInitReply(const std::string& name, const Json& body) {
  const Json* const type = body.Find("type");
  const Json* const in_reply_to = body.Find("in_reply_to");
  if (type == nullptr || *type != Json::String("init_ok") || in_reply_to == nullptr ||
      *in_reply_to != Json::Number(int64_t{1})) {
    return SetSetupError(Concat(name, " answered init with ",
                                OneLine(body.ToMessageText(), kMaxShownBytes),
                                R"(, and not with {"type": "init_ok", "in_reply_to": 1})"));
  }
  NodeState& node = nodes_[name];
  node.init_client.clear();
  for (const std::string& line : std::exchange(node.missed_messages, {})) WriteToNode(name, line);
}

void Testbed::OnNodeExited(const cluster::NodeExit& exit) {
  some_node_exited_ = true;
  const cluster::ExitStatus status = exit.status;
  const std::string exit_text = status.signal == SIGKILL
                                    ? "closed its stdout, or was killed by another program"
                                    : status.ToString();
  SetSetupError(Concat(exit.node, " ", exit_text, ".", StderrTailOf(exit.node)));
}

void Testbed::CheckInitTimeouts() {
  for (auto& [name, node] : nodes_) {
    if (node.init_client.empty() || !IsRunning(name)) continue;
    if (world_.IsPaused(name)) node.init_deadline = Now() + options_.init_timeout;
    if (Now() <= node.init_deadline) continue;
    const std::string_view partial_line = world_.UnfinishedLine(name);
    SetSetupError(Concat(name, " has not answered init within ",
                         workload::FormatSeconds(options_.init_timeout), " (--init-seconds). ",
                         partial_line.empty() ? "Does it flush its output after each line?"
                                              : Concat("It printed this without a newline: ",
                                                       OneLine(partial_line, kMaxShownBytes)),
                         StderrTailOf(name)));
  }
}

std::string Testbed::StderrTailOf(const std::string& name) const {
  return FormatStderrTail(name, folders_.scratch_dir);
}

// --- Messages between nodes ---

void Testbed::OnSent(uint64_t message_id, Time now) { send_times_[message_id] = now; }

void Testbed::OnArrived(uint64_t message_id, const cluster::Network::Delivery& /*delivery*/,
                        Time /*now*/) {
  last_send_time_ = send_times_[message_id];
  send_times_.erase(message_id);
}

void Testbed::OnLost(uint64_t message_id, const cluster::Network::Delivery& delivery,
                     Time /*now*/) {
  trace_.Add(send_times_[message_id], Time::Never(), delivery.line);
  send_times_.erase(message_id);
}

// Applies random latency here, because it must be able to reorder messages, and Network keeps each
// link in order.
void Testbed::DeliverWithLatency(DelayedMessage delayed) {
  const auto sender = nodes_.find(delayed.delivery.from);
  if (sender != nodes_.end() && sender->second.is_ignored) return;
  if (!options_.has_exponential_latency) return Deliver(delayed);
  const double uniform = std::ldexp(static_cast<double>((random_.Next() >> 11) + 1), -53);
  const Duration latency{
      std::llround(-std::log(uniform) * static_cast<double>(options_.latency.us))};
  delayed_messages_.emplace(Now() + latency, std::move(delayed));
}

void Testbed::Deliver(const DelayedMessage& delayed) {
  const cluster::Network::Delivery& message = delayed.delivery;
  trace_.Add(delayed.sent_at, IsRunning(message.to) ? Now() : Time::Never(), message.line);
  WriteToNode(message.to, message.line);
}

}  // namespace tidemark::run
