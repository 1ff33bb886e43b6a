#include "cluster/virtual_world.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <utility>

#include "cluster/envelope.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "common/json/json.h"

namespace tidemark::cluster {
namespace {

constexpr std::string_view kHarness = "harness";
constexpr Duration kInitTimeout = Duration::Millis(10'000);

// Derives a separate seed for each start of each node, so that they draw different random numbers.
uint64_t NodeSeed(uint64_t world_seed, const std::string& name, int start_count) {
  Random random(world_seed);
  for (char c : name) random = Random(random.Next() ^ static_cast<unsigned char>(c));
  random = Random(random.Next() ^ static_cast<uint64_t>(start_count));
  return random.Next() >> 1;  // 63 bits, so that the seed fits a signed integer
}

// Converts the simulation time `time` to the node's own clock, in whole milliseconds since the node
// started. Rounds up, so that no event reaches the node early.
int64_t NodeClockMs(Time started_at, Time time) { return ((time - started_at).us + 999) / 1000; }

void AppendAdvance(const std::string& name, int64_t msg_id, int64_t ms, std::string* out) {
  ConcatTo(out, R"({"src": "harness", "dest": )", json::Json::String(name).ToMessageText(),
           R"(, "body": {"type": "advance", "msg_id": )", msg_id, R"(, "ms": )", ms, "}}\n");
}

absl::Status BrokenClockError(const std::string& name, std::string_view problem,
                              std::string_view line) {
  return absl::UnavailableError(Concat(name, " ", problem, ": ", line));
}

// Returns the `next_ms` of an advance_ok, rounded up, or -1 if the node has no timer. Some nodes
// say that with null, and others with the largest number that they have.
int64_t ParseNextMs(const Envelope& reply) {
  constexpr double kNeverMs = 1e15;  // still fits into a Duration
  auto ms = static_cast<double>(reply.IntegerField("next_ms").value_or(-1));
  if (ms < 0 && reply.body.contains("next_ms")) {
    const json::Json body = json::ParseJson(reply.body).value_or(json::Json());
    const json::Json* const next = body.Find("next_ms");
    if (next != nullptr && next->is_number()) {
      ms = std::strtod(next->number_text().c_str(), nullptr);
    }
  }
  return ms >= 0 && ms < kNeverMs ? static_cast<int64_t>(std::ceil(ms)) : -1;
}

}  // namespace

// kInitTimeout matters only if a node delays its init_ok, as Tidemark's node does with --maelstrom.
VirtualWorld::VirtualWorld(WorldOptions options) : World(std::move(options), kInitTimeout) {}

std::vector<std::string> VirtualWorld::ClockArguments(const Node& node) const {
  return {"--clock=virtual",
          Concat("--seed=", NodeSeed(options_.seed, node.name, node.start_count))};
}

absl::Status VirtualWorld::Send(const std::string& name, std::string_view line) {
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  network_.entry_holds().OnClientRequest(name, line, Now(), /*in_real_time=*/false);
  return Deliver(**node, &line);
}

absl::Status VirtualWorld::CloseStdin(const std::string& name) {
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  (*node)->process->CloseStdin();
  while ((*node)->process != nullptr) {
    if (absl::Status status = CollectUntilBarrier(**node); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status VirtualWorld::ApplyPause(Node& node) {
  for (const std::string_view line : std::exchange(node.queued_input, {})) {
    if (node.process == nullptr) break;
    if (absl::Status status = Deliver(node, &line); !status.ok()) return status;
  }
  return absl::OkStatus();
}

Time VirtualWorld::DeadlineOf(const Node& node) const {
  if (node.process == nullptr || IsPaused(node.name) || node.next_timer_ms < 0) {
    return Time::Never();
  }
  return node.started_at + Duration::Millis(node.next_timer_ms);
}

Time VirtualWorld::NextEventTime() const {
  Time next = network_.NextDeliveryTime();
  for (const auto& [name, node] : nodes_) next = std::min(next, DeadlineOf(node));
  return next;
}

absl::StatusOr<bool> VirtualWorld::Step(Time limit) {
  const Time next_event_at = NextEventTime();
  if (next_event_at > limit) {
    now_ = limit;
    return false;
  }
  now_ = std::max(now_, next_event_at);
  if (network_.NextDeliveryTime() > now_) {
    if (absl::Status status = AdvanceDueNode(); !status.ok()) return status;
    return true;
  }
  std::optional<Network::Delivery> delivery = network_.TakeDue(now_);
  if (!delivery || DeliverToService(*delivery)) return true;
  if (!IsRunning(delivery->to)) return true;  // the receiver is down, so the message is lost
  const std::string_view line = delivery->line;
  if (absl::Status status = Deliver(nodes_.at(delivery->to), &line); !status.ok()) return status;
  return true;
}

absl::Status VirtualWorld::AdvanceDueNode() {
  for (auto& [name, node] : nodes_) {
    if (DeadlineOf(node) > now_) continue;
    const std::pair clock_before(node.now_ms, node.next_timer_ms);
    absl::Status status = Deliver(node, nullptr);
    // A node that is still due is advanced again. Without progress, that would never end.
    if (!status.ok() || DeadlineOf(node) > now_ ||
        std::pair(node.now_ms, node.next_timer_ms) > clock_before) {
      return status;
    }
    return HandleClockViolation(
        node, BrokenClockError(name, "does not add the `ms` of `advance` to its clock",
                               Concat("its now_ms is ", node.now_ms, ", and should be ",
                                      NodeClockMs(node.started_at, now_))));
  }
  TM_ASSERT(!"somebody is due");
  return absl::OkStatus();
}

absl::Status VirtualWorld::Deliver(Node& node, const std::string_view* line) {
  if (IsPaused(node.name)) {
    if (line != nullptr) node.queued_input.emplace_back(*line);
    return absl::OkStatus();
  }
  write_buffer_.clear();
  const int64_t behind_ms = NodeClockMs(node.started_at, now_) - node.now_ms;
  if (behind_ms > 0) AppendAdvance(node.name, ++node.last_msg_id, behind_ms, &write_buffer_);
  if (line != nullptr) {
    ConcatTo(&write_buffer_, *line, "\n");
    AppendAdvance(node.name, ++node.last_msg_id, 0, &write_buffer_);
  }
  node.process->Write(write_buffer_);
  return CollectUntilBarrier(node);
}

absl::Status VirtualWorld::CollectUntilBarrier(Node& node) {
  const auto real_deadline =
      std::chrono::steady_clock::now() + std::chrono::microseconds(options_.timeout.us);
  while (true) {
    while (std::optional<std::string_view> line = node.process->NextLine()) {
      absl::StatusOr<bool> is_barrier_reply = HandleOutputLine(node, *line);
      if (!is_barrier_reply.ok()) return HandleClockViolation(node, is_barrier_reply.status());
      if (*is_barrier_reply) return absl::OkStatus();
    }
    if (node.process->output_ended()) {
      RecordExit(node);
      return absl::OkStatus();
    }
    if (!node.process->AwaitOutput(options_.timeout)) {
      return HandleClockViolation(
          node, absl::UnavailableError(Concat(node.name, " has said nothing for ",
                                              options_.timeout.ToMillis(),
                                              " ms of real time; it was asked to advance")));
    }
    // Until some node has answered `advance`, also limit the total time, because a node with
    // real-time timers keeps printing and never hits the timeout above.
    if (!follows_clock_ && std::chrono::steady_clock::now() > real_deadline) {
      return HandleClockViolation(
          node, absl::UnavailableError(Concat(node.name, " has not answered `advance` within ",
                                              options_.timeout.ToMillis(), " ms of real time")));
    }
  }
}

absl::Status VirtualWorld::HandleClockViolation(Node& node, absl::Status error) {
  if (!kill_on_clock_violation_) return error;
  RecordExit(node, node.process->Kill());
  return absl::OkStatus();
}

// Returns true if the line is the answer to the last `advance`.
absl::StatusOr<bool> VirtualWorld::HandleOutputLine(Node& node, std::string_view line) {
  std::optional<Envelope> envelope = ParseEnvelope(line);
  if (!envelope || envelope->dest != kHarness) {
    RouteLine(node, envelope ? envelope->dest : "", line);
    return false;
  }
  std::optional<int64_t> now_ms = envelope->IntegerField("now_ms");
  if (envelope->type() != "advance_ok" || !now_ms) {
    return BrokenClockError(node.name, "does not follow the virtual clock", line);
  }
  follows_clock_ = true;
  node.now_ms = *now_ms;
  node.next_timer_ms = ParseNextMs(*envelope);
  if (node.next_timer_ms >= 0 && node.next_timer_ms <= node.now_ms) {
    return BrokenClockError(node.name, "names a deadline that is not in the future", line);
  }
  return envelope->IntegerField("in_reply_to") == node.last_msg_id;
}

}  // namespace tidemark::cluster
