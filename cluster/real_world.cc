#include "cluster/real_world.h"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "cluster/envelope.h"
#include "common/base/concat.h"
#include "common/json/json.h"

namespace tidemark::cluster {
namespace {

// Converts a duration to a poll() timeout in milliseconds. Rounds up, so that the caller does not
// spin during the last millisecond.
int PollTimeoutMs(Duration span) {
  return static_cast<int>(std::clamp<int64_t>((span.us + 999) / 1000, 0, 60'000));
}

}  // namespace

Time SteadyNow() {
  auto now = std::chrono::steady_clock::now().time_since_epoch();
  return Time{std::chrono::duration_cast<std::chrono::microseconds>(now).count()};
}

RealWorld::RealWorld(WorldOptions options) : World(options, options.timeout), epoch_(SteadyNow()) {}

Time RealWorld::Now() const { return Time{(SteadyNow() - epoch_).us}; }

std::vector<std::string> RealWorld::ClockArguments(const Node& /*node*/) const { return {}; }

// Adds a sequential `id` to a message. `harness merge` uses these ids to distinguish a node's
// restart from a new test.
std::string RealWorld::AddMessageId(std::string_view line) {
  const std::optional<Envelope> message = ParseEnvelope(line);
  if (!message) return std::string(line);
  return Concat(R"({"id": )", next_message_id_++, R"(, "src": )",
                json::Json::String(message->src).ToMessageText(), R"(, "dest": )",
                json::Json::String(message->dest).ToMessageText(), R"(, "body": )", message->body,
                "}");
}

absl::Status RealWorld::Send(const std::string& name, std::string_view line) {
  std::string bytes = options_.adds_message_ids ? AddMessageId(line) : std::string(line);
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  bytes.push_back('\n');
  (*node)->process->Write(bytes);
  network_.entry_holds().OnClientRequest(name, line, Now(), /*in_real_time=*/true);
  return absl::OkStatus();
}

absl::Status RealWorld::CloseStdin(const std::string& name) {
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  (*node)->process->CloseStdin();
  return absl::OkStatus();
}

absl::Status RealWorld::ApplyPause(Node& node) {
  IsPaused(node.name) ? node.process->Pause() : node.process->Resume();
  return absl::OkStatus();
}

void RealWorld::AddPollFds(std::vector<pollfd>* fds) const {
  for (const auto& [name, node] : nodes_) {
    if (node.process != nullptr) node.process->AddPollFds(fds);
  }
}

absl::StatusOr<bool> RealWorld::Step(Time limit) {
  DeliverDueMessages();
  WaitForIo(std::min(limit, network_.NextDeliveryTime()));
  for (auto& [name, node] : nodes_) {
    if (node.process != nullptr) CollectOutput(node);
  }
  return Now() < limit;
}

void RealWorld::DeliverDueMessages() {
  const Time now = Now();
  while (std::optional<Network::Delivery> delivery = network_.TakeDue(now)) {
    if (DeliverToService(*delivery)) continue;
    if (filter_ && !filter_(&*delivery)) continue;
    Send(delivery->to, delivery->line).IgnoreError();  // the message is lost if the node is down
  }
}

void RealWorld::WaitForIo(Time limit) {
  std::vector<pollfd> fds;
  AddPollFds(&fds);
  poll(fds.data(), fds.size(), PollTimeoutMs(limit - Now()));
}

void RealWorld::CollectOutput(Node& node) {
  node.process->DoIo();
  while (std::optional<std::string_view> line = node.process->NextLine()) {
    std::optional<Envelope> envelope = ParseEnvelope(*line);
    if (envelope && !HasStarted(envelope->dest)) {
      ++next_message_id_;  // replies to clients use up an id too
    }
    RouteLine(node, envelope ? envelope->dest : "", *line);
  }
  if (node.process->output_ended()) RecordExit(node);
}

}  // namespace tidemark::cluster
