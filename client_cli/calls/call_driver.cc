#include "client_cli/calls/call_driver.h"

#include <algorithm>
#include <variant>

namespace tidemark::cli {

uint64_t CallDriver::Start(client::Call call) {
  DoPendingWork();  // a node may have exited since the last call
  const uint64_t call_id = core_.Start(std::move(call), Now());
  ExecuteOutput();
  return call_id;
}

std::vector<uint64_t> CallDriver::StartAll(std::vector<client::Call> calls) {
  DoPendingWork();
  const Time now = Now();
  std::vector<uint64_t> call_ids;
  call_ids.reserve(calls.size());
  for (client::Call& call : calls) call_ids.push_back(core_.Start(std::move(call), now));
  ExecuteOutput();
  return call_ids;
}

void CallDriver::Cancel(uint64_t call_id) {
  core_.Cancel(call_id, Now());
  ExecuteOutput();
}

Time CallDriver::ConnectedAt(size_t endpoint) const {
  const auto found = connect_times_by_endpoint_.find(endpoint);
  return found == connect_times_by_endpoint_.end() ? Time::Never() : found->second;
}

std::optional<client::CallResult> CallDriver::TakeResult(uint64_t call_id) {
  auto result = results_by_call_id_.extract(call_id);
  if (result.empty()) return std::nullopt;
  return std::move(result.mapped());
}

Time CallDriver::NextDeadline() const {
  return std::min(node_links_->NextDeadline(), core_.NextDeadline());
}

bool CallDriver::DoPendingWork() {
  const std::vector<client::Event> events = node_links_->TakeEvents();
  for (const client::Event& event : events) {
    if (const auto* const connected = std::get_if<client::Connected>(&event)) {
      connect_times_by_endpoint_[connected->endpoint] = Now();
    }
    if (const auto* const disconnected = std::get_if<client::Disconnected>(&event)) {
      connect_times_by_endpoint_.erase(disconnected->endpoint);
    }
    if (const auto* const received = std::get_if<client::LineReceived>(&event)) {
      Trace(received->endpoint, /*is_request=*/false, received->line);
    }
    core_.HandleEvent(event, Now());
    ExecuteOutput();
  }
  // Read the clock once. With two readings, a call could time out in ProcessTimeouts although
  // `is_due` is false.
  const Time now = Now();
  const bool is_due = core_.NextDeadline() <= now;
  core_.ProcessTimeouts(now);
  ExecuteOutput();
  return is_due || !events.empty();
}

void CallDriver::Trace(size_t link, bool is_request, std::string_view json) const {
  if (tracer_ != nullptr && !client::IsProbeLink(link)) tracer_(link, is_request, json);
}

void CallDriver::ExecuteOutput() {
  client::ClientCore::Output output = core_.TakeOutput();
  for (const size_t endpoint : output.to_disconnect) node_links_->Disconnect(endpoint);
  for (const size_t endpoint : output.to_connect) {
    connect_times_by_endpoint_.erase(endpoint);
    node_links_->Connect(endpoint);
  }
  for (const client::ClientCore::Message& message : output.messages) {
    Trace(message.endpoint, /*is_request=*/true, message.body);
  }
  if (!output.messages.empty()) node_links_->Send(std::move(output.messages));
  for (client::CallResult& result : output.results) {
    results_by_call_id_.emplace(result.call_id, std::move(result));
  }
  std::ranges::move(output.late_replies, std::back_inserter(late_replies_));
  core_.Recycle(std::move(output));
}

}  // namespace tidemark::cli
