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

constexpr size_t kShownBytes = 300;

// Maelstrom counts from n0, and transcripts from n1.
std::vector<std::string> NodeNames(const Options& options) {
  std::vector<std::string> names;
  names.reserve(static_cast<size_t>(options.nodes));
  for (int i = 0; i < options.nodes; ++i) {
    names.push_back(Concat("n", options.like_maelstrom ? i : i + 1));
  }
  return names;
}

cluster::WorldOptions WorldFor(const Options& options, const Place& place) {
  cluster::WorldOptions world;
  world.names = NodeNames(options);
  world.command = options.command;
  world.delay = options.exponential_latency ? Duration() : options.latency;
  world.stderr_dir = place.scratch;
  world.timeout = Duration::Millis(1000);  // how long a node may take to exit after closing stdout
  world.numbers_messages = true;
  world.ignores_blank_lines = world.holds_until_init = !options.like_maelstrom;
  if (place.own_folder) world.scratch = place.scratch;
  return world;
}

// Returns why Maelstrom would reject `line` as a message; empty if it is valid.
std::string SchemaViolation(const std::string& line) {
  const absl::StatusOr<Json> message = json::ParseJson(line, json::kNestedLimits);
  if (!message.ok()) return cluster::WhyNoMessage(line);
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

std::string BadLineTrouble(const std::string& node, std::string_view line) {
  const std::string why = cluster::WhyNoMessage(line);
  if (why.empty()) return "";
  return Concat(node, " printed a line that is not a message: ", OneLine(line, kShownBytes), "\n",
                "What is wrong: ", why, ".");
}

Testbed::Testbed(const Options& options, Place place)
    : options_(options),
      place_(std::move(place)),
      names_(NodeNames(options)),
      last_client_(place_.shares_files ? FirstKey() / 10 : 0),
      world_(WorldFor(options, place_)),
      random_(options.seed) {
  for (const std::string& name : names_) {
    if (place_.logs.empty()) break;
    std::error_code error;
    std::filesystem::create_symlink(Concat(place_.logs, name, ".log"),
                                    Concat(place_.scratch, "/", name, ".stderr"), error);
  }
  if (!options.like_maelstrom) clients_.insert("c0");
  world_.AddAllServices();
  world_.network().set_observer(this);
  world_.set_show_peers(true);
  world_.set_filter([this](cluster::Network::Delivery* delivery) {
    Arrive({last_sent_, std::move(*delivery)});
    return false;
  });
}

Testbed::~Testbed() = default;

bool Testbed::Stopped() const { return !trouble_.empty() || CaughtSignal() != 0; }

void Testbed::Fail(std::string why) {
  if (trouble_.empty()) trouble_ = std::move(why);
}

// --- Nodes and clients ---

void Testbed::Launch(const std::string& name) {
  if (const absl::Status started = world_.Start(name); !started.ok()) {
    return Fail(OneLine(MessageOf(started)));
  }
  Node& node = nodes_[name];
  node.init_client = options_.like_maelstrom ? NewClient() : "c0";
  node.init_due = Now() + options_.init_limit;
  std::vector<Json> ids;
  ids.reserve(names_.size());
  for (const std::string& id : names_) ids.push_back(Json::String(id));
  Send(node.init_client, name,
       Json::Object({{"type", Json::String("init")},
                     {"msg_id", Json::Number(int64_t{1})},
                     {"node_id", Json::String(name)},
                     {"node_ids", Json::Array(std::move(ids))}}));
}

bool Testbed::AwaitsInit() const {
  return std::ranges::any_of(nodes_, [this](const auto& node) {
    return !node.second.init_client.empty() && Running(node.first);
  });
}

std::string Testbed::NewClient() {
  while (clients_.contains(Concat("c", last_client_))) ++last_client_;
  return *clients_.insert(Concat("c", last_client_)).first;
}

std::string Testbed::NewStranger() {
  if (place_.shares_files) return NewClient();
  // The number fits into 16 bits, because a node may use it as an index.
  static std::atomic<uint64_t> strangers = std::random_device()();
  return *clients_.insert(Concat("c", 1'000 + strangers++ % 64'000)).first;
}

Time Testbed::Send(const std::string& client, const std::string& node, const Json& body) {
  const std::string line =
      Concat(R"({"src": ")", client, R"(", "dest": ")", node, R"(", "body": )", body.Spaced(), "}");
  const Time now = Now();
  trace_.Add(now, Running(node) ? now : Time::Never(), line);
  Write(node, line);
  return now;
}

void Testbed::Write(const std::string& name, std::string_view line) {
  // Maelstrom keeps a few messages for a dead node.
  constexpr size_t kMaxMissed = 10;
  std::vector<std::string>& missed = nodes_[name].missed;
  if (world_.Send(name, line).ok() || !options_.like_maelstrom) return;
  if (missed.size() < kMaxMissed) missed.emplace_back(line);
}

void Testbed::Pass(Time until) {
  // Poll in short intervals, because neither a signal nor a message in `delayed_` interrupts Poll.
  until = std::min(until, Now() + Duration::Millis(options_.exponential_latency ? 1 : 20));
  world_.Poll(until - Now()).IgnoreError();  // Poll cannot fail on the real clock
  for (const cluster::Seen& seen : world_.TakeSeen()) {
    if (const auto* line = std::get_if<cluster::Line>(&seen)) {
      Hear(*line);
    } else {
      NoteExit(std::get<cluster::Exit>(seen));
    }
  }
  while (!delayed_.empty() && delayed_.begin()->first <= Now()) {
    Deliver(delayed_.extract(delayed_.begin()).mapped());
  }
  CheckInits();
}

// --- What nodes print ---

void Testbed::Hear(const cluster::Line& line) {
  Node& node = nodes_[line.node];
  if (node.ignored) return;
  if (const std::string violation = Violation(line); !violation.empty()) {
    node.ignored = true;
    if (options_.like_maelstrom) {
      return complain(line.node, Concat(line.node, " is ignored from now on, because it printed: ",
                                        OneLine(line.text, kShownBytes), " (", violation, ")"));
    }
    if (line.to.empty()) return Fail(BadLineTrouble(line.node, line.text));
    return Fail(Concat(
        line.node, " printed a line that cannot be delivered: ", OneLine(line.text, kShownBytes),
        " (", violation, ")\n", names_.size() == 1 ? "The only node is " : "The nodes are n1 to ",
        names_.back(), ", as node_ids in init says."));
  }
  if (cluster::IsServiceName(line.to)) services_used_.insert(line.to);
  if (nodes_.contains(line.to)) ++between_;
  if (!clients_.contains(line.to)) return;
  trace_.Add(line.at, line.at, line.text);
  const absl::StatusOr<Json> message = json::ParseJson(line.text, json::kNestedLimits);
  const Json* const body = message.ok() ? message->Find("body") : nullptr;
  if (body == nullptr) return Fail(BadLineTrouble(line.node, line.text));
  if (line.to == node.init_client) return HandleInitReply(line.node, *body);
  const Json* const request = body->Find("in_reply_to");
  if (!options_.like_maelstrom && (request == nullptr || !request->is_number())) {
    return Fail(Concat(line.node, " sent ", line.to, " ", OneLine(body->Spaced(), kShownBytes),
                       "\nA reply needs the msg_id of its request as in_reply_to."));
  }
  if (const std::string advice = cluster::AdviceOnInReplyTo(*body); !advice.empty()) {
    return Fail(Concat(line.node, " sent ", line.to, " ", OneLine(body->Spaced(), kShownBytes),
                       "\n", advice));
  }
  on_reply({line.to, line.node, *body, line.at});
}

// Returns why the line cannot be delivered; empty if it can.
std::string Testbed::Violation(const cluster::Line& line) const {
  if (options_.like_maelstrom) {
    if (std::string violation = SchemaViolation(line.text); !violation.empty()) return violation;
  }
  if (line.to.empty()) return cluster::WhyNoMessage(line.text);
  if (nodes_.contains(line.to) || clients_.contains(line.to) || cluster::IsServiceName(line.to)) {
    return "";
  }
  const bool is_node = std::find(names_.begin(), names_.end(), line.to) != names_.end();
  return is_node ? Concat(line.to, " is not launched yet")
                 : Concat("there is no ", OneLine(line.to, kShownBytes));
}

void Testbed::HandleInitReply(const std::string& name, const Json& body) {
  const Json* const type = body.Find("type");
  const Json* const request = body.Find("in_reply_to");
  if (type == nullptr || *type != Json::String("init_ok") || request == nullptr ||
      *request != Json::Number(int64_t{1})) {
    return Fail(Concat(name, " answered init with ", OneLine(body.Spaced(), kShownBytes),
                       R"(, and not with {"type": "init_ok", "in_reply_to": 1})"));
  }
  Node& node = nodes_[name];
  node.init_client.clear();
  for (const std::string& line : std::exchange(node.missed, {})) Write(name, line);
}

void Testbed::NoteExit(const cluster::Exit& exit) {
  some_node_ended_ = true;
  const cluster::ExitStatus status = exit.status;
  const std::string how = status.signal == SIGKILL
                              ? "closed its stdout, or was killed by another program"
                              : status.ToString();
  Fail(Concat(exit.node, " ", how, ".", FatalMessage(exit.node)));
}

void Testbed::CheckInits() {
  for (auto& [name, node] : nodes_) {
    if (node.init_client.empty() || !Running(name)) continue;
    if (world_.Paused(name)) node.init_due = Now() + options_.init_limit;
    if (Now() <= node.init_due) continue;
    const std::string_view unfinished = world_.UnfinishedLine(name);
    Fail(Concat(name, " has not answered init within ", workload::Seconds(options_.init_limit),
                " (--init-seconds). ",
                unfinished.empty() ? "Does it flush its output after each line?"
                                   : Concat("It printed this without a newline: ",
                                            OneLine(unfinished, kShownBytes)),
                FatalMessage(name)));
  }
}

std::string Testbed::FatalMessage(const std::string& name) const {
  return EndOfStderr(name, place_.scratch);
}

// --- Messages between nodes ---

void Testbed::Sent(uint64_t number, Time now) { sent_[number] = now; }

void Testbed::Arrived(uint64_t number, const cluster::Network::Delivery& /*delivery*/,
                      Time /*now*/) {
  last_sent_ = sent_[number];
  sent_.erase(number);
}

void Testbed::Lost(uint64_t number, const cluster::Network::Delivery& delivery, Time /*now*/) {
  trace_.Add(sent_[number], Time::Never(), delivery.line);
  sent_.erase(number);
}

// Applies random latency here, because it must be able to reorder messages, and Network keeps each
// link in order.
void Testbed::Arrive(DelayedMessage delayed) {
  const auto sender = nodes_.find(delayed.delivery.from);
  if (sender != nodes_.end() && sender->second.ignored) return;
  if (!options_.exponential_latency) return Deliver(delayed);
  const double uniform = std::ldexp(static_cast<double>((random_.Next() >> 11) + 1), -53);
  const Duration latency{
      std::llround(-std::log(uniform) * static_cast<double>(options_.latency.us))};
  delayed_.emplace(Now() + latency, std::move(delayed));
}

void Testbed::Deliver(const DelayedMessage& delayed) {
  const cluster::Network::Delivery& message = delayed.delivery;
  trace_.Add(delayed.sent, Running(message.to) ? Now() : Time::Never(), message.line);
  Write(message.to, message.line);
}

}  // namespace tidemark::run
