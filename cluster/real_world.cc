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
int PollMs(Duration span) {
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
std::string RealWorld::Numbered(std::string_view line) {
  const std::optional<Envelope> message = ParseEnvelope(line);
  if (!message) return std::string(line);
  return Concat(R"({"id": )", next_id_++, R"(, "src": )", json::Json::String(message->src).Spaced(),
                R"(, "dest": )", json::Json::String(message->dest).Spaced(), R"(, "body": )",
                message->body, "}");
}

absl::Status RealWorld::Send(const std::string& name, std::string_view line) {
  std::string bytes = options_.numbers_messages ? Numbered(line) : std::string(line);
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  bytes.push_back('\n');
  (*node)->process->Write(bytes);
  network_.entry_holds().Asked(name, line, Now(), /*in_real_time=*/true);
  return absl::OkStatus();
}

absl::Status RealWorld::CloseStdin(const std::string& name) {
  absl::StatusOr<Node*> node = FindRunning(name);
  if (!node.ok()) return node.status();
  (*node)->process->CloseStdin();
  return absl::OkStatus();
}

absl::Status RealWorld::ApplyPause(Node& node) {
  Paused(node.name) ? node.process->Pause() : node.process->Resume();
  return absl::OkStatus();
}

void RealWorld::AddTo(std::vector<pollfd>* fds) const {
  for (const auto& [name, node] : nodes_) {
    if (node.process != nullptr) node.process->AddTo(fds);
  }
}

absl::StatusOr<bool> RealWorld::Step(Time limit) {
  DeliverDue();
  WaitForIo(std::min(limit, network_.NextDelivery()));
  for (auto& [name, node] : nodes_) {
    if (node.process != nullptr) Collect(node);
  }
  return Now() < limit;
}

void RealWorld::DeliverDue() {
  const Time now = Now();
  while (std::optional<Network::Delivery> delivery = network_.TakeDue(now)) {
    if (Serve(*delivery)) continue;
    if (filter_ && !filter_(&*delivery)) continue;
    Send(delivery->to, delivery->line).IgnoreError();  // the message is lost if the node is down
  }
}

void RealWorld::WaitForIo(Time limit) {
  std::vector<pollfd> fds;
  AddTo(&fds);
  poll(fds.data(), fds.size(), PollMs(limit - Now()));
}

void RealWorld::Collect(Node& node) {
  node.process->DoIo();
  while (std::optional<std::string_view> line = node.process->NextLine()) {
    std::optional<Envelope> envelope = ParseEnvelope(*line);
    if (envelope && !Owns(envelope->dest)) ++next_id_;  // replies to clients use up an id too
    Route(node, envelope ? envelope->dest : "", *line);
  }
  if (node.process->output_ended()) NoteExit(node);
}

}  // namespace tidemark::cluster
