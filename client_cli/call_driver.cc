#include "client_cli/call_driver.h"

#include <algorithm>
#include <variant>

namespace tidemark::cli {

uint64_t Calls::Start(client::Call call) {
  Work();  // a node may have exited since the last call
  const uint64_t number = core_.Start(std::move(call), Now());
  CarryOut();
  return number;
}

std::vector<uint64_t> Calls::StartAll(std::vector<client::Call> calls) {
  Work();
  const Time now = Now();
  std::vector<uint64_t> numbers;
  numbers.reserve(calls.size());
  for (client::Call& call : calls) numbers.push_back(core_.Start(std::move(call), now));
  CarryOut();
  return numbers;
}

void Calls::Cancel(uint64_t call) {
  core_.Cancel(call, Now());
  CarryOut();
}

Time Calls::ConnectedAt(size_t endpoint) const {
  const auto found = connected_at_.find(endpoint);
  return found == connected_at_.end() ? Time::Never() : found->second;
}

std::optional<client::CallResult> Calls::TakeResult(uint64_t call) {
  auto result = results_.extract(call);
  if (result.empty()) return std::nullopt;
  return std::move(result.mapped());
}

Time Calls::NextDue() const { return std::min(nodes_->NextDue(), core_.NextTime()); }

bool Calls::Work() {
  const std::vector<client::Event> events = nodes_->TakeEvents();
  for (const client::Event& event : events) {
    if (const auto* const made = std::get_if<client::Connected>(&event)) {
      connected_at_[made->endpoint] = Now();
    }
    if (const auto* const ended = std::get_if<client::Disconnected>(&event)) {
      connected_at_.erase(ended->endpoint);
    }
    if (const auto* const received = std::get_if<client::LineReceived>(&event)) {
      Trace(received->endpoint, /*is_request=*/false, received->line);
    }
    core_.Handle(event, Now());
    CarryOut();
  }
  // Read the clock once. With two readings, a call could time out in OnTime although `due` is
  // false.
  const Time now = Now();
  const bool due = core_.NextTime() <= now;
  core_.OnTime(now);
  CarryOut();
  return due || !events.empty();
}

void Calls::Trace(size_t link, bool is_request, std::string_view json) const {
  if (tracer_ != nullptr && !client::IsProbeLink(link)) tracer_(link, is_request, json);
}

void Calls::CarryOut() {
  client::ClientCore::Output output = core_.TakeOutput();
  for (const size_t endpoint : output.to_disconnect) nodes_->Disconnect(endpoint);
  for (const size_t endpoint : output.to_connect) {
    connected_at_.erase(endpoint);
    nodes_->Connect(endpoint);
  }
  for (const auto& [link, body] : output.messages) Trace(link, /*is_request=*/true, body);
  if (!output.messages.empty()) nodes_->Send(std::move(output.messages));
  for (client::CallResult& result : output.results) {
    results_.emplace(result.call, std::move(result));
  }
  std::move(output.late_replies.begin(), output.late_replies.end(),
            std::back_inserter(late_replies_));
}

}  // namespace tidemark::cli
