// ClientCore: gives routed calls their endpoints, and tells the router how they fare.
#include <algorithm>
#include <memory>

#include "client/core.h"
#include "client/routing.h"
#include "common/base/assert.h"

namespace tidemark::client {

void ClientCore::UseRouting(Client::Route route, uint64_t seed) {
  routing_ = std::make_unique<Routing>(endpoints_.size(), route, seed);
}

void ClientCore::Route(Running* call, Time now) {
  TM_ASSERT(routing_ != nullptr);
  if (endpoints_.front().state == LinkState::kConnected) routing_->OnLookedUp(now);
  routing_->OnCall(call->call.plan.deadline - call->call.wait - now, now, &output_);
  if (!routing_->holds_calls()) return Launch(call, now);
  if (routing_->awaits_lookup()) Connect(0);
  call->stage = Stage::kAwaitsRoute;
  await_route_.insert(call->number);
}

void ClientCore::ContinueRouted(Time now) {
  while (!await_route_.empty() && !routing_->holds_calls()) {
    Launch(&calls_.at(await_route_.extract(await_route_.begin()).value()), now);
  }
}

void ClientCore::NoteFailure(Running* call, size_t endpoint, Time now) {
  if (!call->call.plan.is_routed) return;
  call->has_failure = true;
  routing_->router().Failed(endpoint, now);
}

// An attempt that is still open has failed if a later one has ended the call, or if it was overdue
// at the timeout. The newest goes first, so that the home stays where it is if all have failed.
void ClientCore::NoteEnd(Running* call, const AttemptsResult& result, Time now) {
  const AttemptsPlan& plan = call->call.plan;
  if (!plan.is_routed || result.cancelled) return;
  const Duration timeout = plan.deadline - call->call.wait - call->begun_at;
  const Duration patience = std::min(plan.attempt_timeout, Duration{timeout.us / 5});
  for (size_t i = call->requests.size(); i-- > 0;) {
    const auto open = requests_.find(call->requests[i]);
    if (open == requests_.end()) continue;
    const bool is_overdue = now >= std::max(open->second.asked_at, plan.quiet_until) + patience;
    if (result.decided ? open->first < call->answered : is_overdue) {
      NoteFailure(call, open->second.endpoint, now);
    }
  }
  if (result.decided && call->has_failure) routing_->router().Rescued(result.reply->endpoint, now);
  if (call->call.is_write) routing_->router().Wrote(now);
}

}  // namespace tidemark::client
