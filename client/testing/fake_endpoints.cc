#include "client/testing/fake_endpoints.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"

namespace tidemark::client {

size_t FakeEndpoints::EndpointIdOf(const std::string& name) {
  return std::stoul(name.substr(1)) - 1;
}

void FakeEndpoints::AddReactions(const std::string& name, const std::vector<Reaction>& reactions) {
  std::deque<Reaction>& script = reactions_by_endpoint_.at(EndpointIdOf(name));
  script.append_range(reactions);
}

void FakeEndpoints::SetReachable(const std::string& name, bool reachable) {
  reachable ? unreachable_endpoints_.erase(EndpointIdOf(name))
            : unreachable_endpoints_.insert(EndpointIdOf(name)).second;
}

uint64_t FakeEndpoints::StartCall(Call call) {
  const uint64_t call_id = core_.Start(std::move(call), now_);
  ExecuteOutput();
  return call_id;
}

CallResult FakeEndpoints::AwaitResult(uint64_t call_id) {
  while (!results_.contains(call_id)) {
    const bool should_cancel = cancel_at_ && now_ >= *cancel_at_;
    if (!should_cancel) {
      AdvanceToNextEvent(cancel_at_.value_or(Time::Never()));
      continue;
    }
    cancel_at_.reset();
    core_.Cancel(call_id, now_);
    ExecuteOutput();
  }
  return results_.extract(call_id).mapped();
}

void FakeEndpoints::AdvanceUntilIdle() {
  while (!events_.empty() || core_.NextDeadline() != Time::Never()) {
    AdvanceToNextEvent(Time::Never());
  }
}

bool FakeEndpoints::AdvanceTimeTo(Time time) {
  const Time until = std::min(time, cancel_at_.value_or(Time::Never()));
  while (now_ < until) AdvanceToNextEvent(until);
  return until == time;
}

// Lets time pass until the next event, but not beyond `limit`.
void FakeEndpoints::AdvanceToNextEvent(Time limit) {
  const Time event_at = events_.empty() ? Time::Never() : events_.begin()->first;
  const Time next_time = std::min({event_at, core_.NextDeadline(), limit});
  TM_ASSERT(next_time != Time::Never());
  now_ = std::max(now_, next_time);
  if (event_at <= now_) {
    const auto event = events_.extract(events_.begin());
    if (const auto* disconnected = std::get_if<Disconnected>(&event.mapped())) {
      unreachable_endpoints_.insert(disconnected->endpoint);
    }
    core_.HandleEvent(event.mapped(), now_);
  } else {
    core_.ProcessTimeouts(now_);
  }
  ExecuteOutput();
}

void FakeEndpoints::ExecuteOutput() {
  for (ClientCore::Output output = core_.TakeOutput(); !output.empty();
       output = core_.TakeOutput()) {
    for (const size_t endpoint : output.to_connect) {
      const bool reachable = !unreachable_endpoints_.contains(endpoint);
      core_.HandleEvent(reachable ? Event(Connected{endpoint}) : Event(Disconnected{endpoint, ""}),
                        now_);
    }
    for (const ClientCore::Message& message : output.messages) ReactToRequest(message);
    for (CallResult& result : output.results) results_[result.call_id] = std::move(result);
    for (LateReply& reply : output.late_replies) late_replies_.push_back(std::move(reply));
    // Disconnecting is asked for after malformed lines only, which these endpoints do not say.
    TM_ASSERT(output.to_disconnect.empty());
  }
}

void FakeEndpoints::ReactToRequest(const ClientCore::Message& message) {
  const std::string prefix = "{\"msg_id\": ";
  TM_ASSERT(message.body.starts_with(prefix));
  const size_t msg_id_end = message.body.find(',');
  const std::string msg_id = message.body.substr(prefix.size(), msg_id_end - prefix.size());
  sent_requests_.push_back(
      Concat(now_ms(), " n", message.endpoint + 1, " <- {", message.body.substr(msg_id_end + 2)));
  std::deque<Reaction>& script = reactions_by_endpoint_.at(message.endpoint);
  if (script.empty()) return;
  const Reaction reaction = std::move(script.front());
  script.pop_front();
  std::visit(Overloaded{[&](const ReplyReaction& reply) {
                          std::string line = Concat(R"({"body": {"in_reply_to": )", msg_id, ", ",
                                                    reply.body.substr(1), "}");
                          events_.insert({TimeAfter(reply.after_ms),
                                          LineReceived{message.endpoint, std::move(line)}});
                        },
                        [&](const DisconnectReaction& disconnect) {
                          events_.insert(
                              {TimeAfter(disconnect.after_ms), Disconnected{message.endpoint, ""}});
                        },
                        [](const SilentReaction&) {}},
             reaction);
}

}  // namespace tidemark::client
