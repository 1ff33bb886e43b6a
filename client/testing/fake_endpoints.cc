#include "client/testing/fake_endpoints.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"

namespace tidemark::client {

size_t FakeEndpoints::IndexOf(const std::string& name) { return std::stoul(name.substr(1)) - 1; }

void FakeEndpoints::Play(const std::string& name, const std::vector<Reaction>& reactions) {
  std::deque<Reaction>& script = script_.at(IndexOf(name));
  script.insert(script.end(), reactions.begin(), reactions.end());
}

void FakeEndpoints::SetReachable(const std::string& name, bool reachable) {
  reachable ? unreachable_.erase(IndexOf(name)) : unreachable_.insert(IndexOf(name)).second;
}

uint64_t FakeEndpoints::Start(Call call) {
  const uint64_t number = core_.Start(std::move(call), now_);
  CarryOut();
  return number;
}

CallResult FakeEndpoints::Await(uint64_t call) {
  while (!results_.contains(call)) {
    const bool cancel = cancel_at_ && now_ >= *cancel_at_;
    if (!cancel) {
      Step(cancel_at_.value_or(Time::Never()));
      continue;
    }
    cancel_at_.reset();
    core_.Cancel(call, now_);
    CarryOut();
  }
  return results_.extract(call).mapped();
}

void FakeEndpoints::Pass() {
  while (!events_.empty() || core_.NextTime() != Time::Never()) Step(Time::Never());
}

bool FakeEndpoints::PassUntil(Time time) {
  const Time until = std::min(time, cancel_at_.value_or(Time::Never()));
  while (now_ < until) Step(until);
  return until == time;
}

// Lets time pass until the next event, but not beyond `limit`.
void FakeEndpoints::Step(Time limit) {
  const Time event_at = events_.empty() ? Time::Never() : events_.begin()->first;
  const Time next = std::min({event_at, core_.NextTime(), limit});
  TM_ASSERT(next != Time::Never());
  now_ = std::max(now_, next);
  if (event_at <= now_) {
    const auto event = events_.extract(events_.begin());
    if (const auto* gone = std::get_if<Disconnected>(&event.mapped())) {
      unreachable_.insert(gone->endpoint);
    }
    core_.Handle(event.mapped(), now_);
  } else {
    core_.OnTime(now_);
  }
  CarryOut();
}

void FakeEndpoints::CarryOut() {
  for (ClientCore::Output output = core_.TakeOutput(); !output.empty();
       output = core_.TakeOutput()) {
    for (const size_t endpoint : output.to_connect) {
      const bool reachable = !unreachable_.contains(endpoint);
      core_.Handle(reachable ? Event(Connected{endpoint}) : Event(Disconnected{endpoint, ""}),
                   now_);
    }
    for (const ClientCore::Message& message : output.messages) React(message);
    for (CallResult& result : output.results) results_[result.call] = std::move(result);
    for (LateReply& reply : output.late_replies) late_replies_.push_back(std::move(reply));
    // Disconnecting is asked for after malformed lines only, which these endpoints do not say.
    TM_ASSERT(output.to_disconnect.empty());
  }
}

void FakeEndpoints::React(const ClientCore::Message& message) {
  const std::string prefix = "{\"msg_id\": ";
  TM_ASSERT(message.body.starts_with(prefix));
  const size_t after_id = message.body.find(',');
  const std::string id = message.body.substr(prefix.size(), after_id - prefix.size());
  sent_.push_back(
      Concat(now_ms(), " n", message.endpoint + 1, " <- {", message.body.substr(after_id + 2)));
  std::deque<Reaction>& script = script_.at(message.endpoint);
  if (script.empty()) return;
  const Reaction reaction = std::move(script.front());
  script.pop_front();
  std::visit(
      Overloaded{
          [&](const Replies& replies) {
            std::string line =
                Concat(R"({"body": {"in_reply_to": )", id, ", ", replies.body.substr(1), "}");
            events_.insert(
                {After(replies.after_ms), LineReceived{message.endpoint, std::move(line)}});
          },
          [&](const Disconnects& disconnects) {
            events_.insert({After(disconnects.after_ms), Disconnected{message.endpoint, ""}});
          },
          [](const IsSilent&) {}},
      reaction);
}

}  // namespace tidemark::client
