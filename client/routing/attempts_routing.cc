// The part of Attempts that uses the router: it gets the endpoints to try from the router, and
// reports failed endpoints back.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/attempts.h"
#include "client/reply.h"
#include "protocol/error_phrases.h"

namespace tidemark::client {
namespace {

constexpr Duration kAwaitWitness = Duration::Millis(5'000);

bool IsDenial(const protocol::Reply& reply) {
  return CertaintyOf(reply) == Certainty::kRefused &&
         ErrorIn(reply)->reason == protocol::Reason::kAccessDenied;
}

}  // namespace

Duration Attempts::FifthOfTimeout() const {
  return {(plan_.deadline - std::max(begun_at_, plan_.quiet_until)).us / 5};
}

Time Attempts::OverdueAt(const Asked& asked) const {
  return std::max(asked.at, plan_.quiet_until) + std::min(plan_.attempt_timeout, FifthOfTimeout());
}

// Once the call needs a second attempt, asks the router which endpoints to try. The answer can
// change during a call: DNS names may gain or lose addresses, and an endpoint may turn out to
// belong to another cluster.
void Attempts::FollowRouter(Time now) {
  if (result_.decided) return;
  const bool has_asked = candidates_.empty() || candidates_.front().failures > 0;
  follows_router_ |= has_asked && (asked_.empty() || now >= NextTurn());
  if (!follows_router_) return;
  // When an endpoint denies access, the call asks other endpoints ("witnesses") in case they allow
  // it. If the witnesses do not answer in time, a read stops waiting and reports the denial.
  const auto limit_wait_for_witnesses = [&] {
    if (!denial_ || plan_.is_write || asked_.empty() || asked_.front().at < denied_at_) return;
    if (!held_refusal_ && !candidates_.empty()) return;
    next_turn_ = denied_at_;
    for (const Asked& open : asked_) {
      const bool is_awaited = router_->HasAccepted(open.candidate.endpoint, kind_);
      if (is_awaited) next_turn_ = std::max(next_turn_, denied_at_ + kAwaitWitness);
      next_turn_ = std::max(next_turn_, OverdueAt(open));
    }
    if (now >= next_turn_) plan_.deadline = std::min(plan_.deadline, now);
  };
  if (is_revoked_) {
    candidates_.clear();
    return limit_wait_for_witnesses();
  }
  const std::vector<size_t> order =
      AsksWitnesses() ? router_->Witnesses(kind_, now) : router_->Order(now);
  std::vector<Candidate> repeated;
  for (const Candidate& candidate : std::exchange(candidates_, {})) {
    if (candidate.failures > 0 && std::ranges::count(order, candidate.endpoint) > 0) {
      repeated.push_back(candidate);
    } else {
      std::erase(plan_.endpoints, candidate.endpoint);
    }
  }
  for (const size_t endpoint : order) {
    if (std::ranges::count(plan_.endpoints, endpoint) > 0) continue;
    plan_.endpoints.push_back(endpoint);
    candidates_.push_back({endpoint, now});
  }
  candidates_.insert(candidates_.end(), repeated.begin(), repeated.end());
  limit_wait_for_witnesses();
}

// Decides whether the next attempt may start. Parallel attempts (hedges) are limited while nodes
// are overloaded, because each extra attempt makes their queues longer.
bool Attempts::TakeRoutedTurn(Time now) {
  // A hedge is an extra attempt that starts while an earlier attempt is still unanswered. The
  // router limits only the first hedge of each call. If it limited later hedges too, a call whose
  // first two endpoints hang would time out before trying a third.
  const auto is_earlier = [this](const auto& one) { return one.second <= asked_.front().at; };
  const bool is_first_hedge =
      asked_.size() == 1 && !has_blamed_ && std::ranges::all_of(suspects_, is_earlier);
  if (!plan_.is_urgent && is_first_hedge && asked_.back().sent &&
      !router_->AllowHedge(asked_.back().candidate.endpoint, now)) {
    next_turn_ = now + std::max(FifthOfTimeout() / 4, Duration::Millis(1));
    return false;
  }
  next_turn_ = EndOfShare(follows_router_ ? candidates_.size() : router_->size(), now);
  if (!plan_.is_urgent && !follows_router_ && router_->IsOverloaded(now)) {
    next_turn_ = std::max(now, plan_.quiet_until) + FifthOfTimeout() * 5 / 2;
  }
  return true;
}

// Tells the router what a reply shows about the endpoints. An endpoint's error is not reported at
// once, but only if a different endpoint later serves the call.
void Attempts::NoteReply(const Asked& asked, const protocol::Reply& reply, Time now) {
  const size_t endpoint = asked.candidate.endpoint;
  if (IsFailureOfNode(reply) || IsDenial(reply)) suspects_.emplace(endpoint, asked.at);
  if (CertaintyOf(reply) != Certainty::kDecided || IsLackOfOneNode(reply)) return;
  router_->Accepted(endpoint, kind_);
  if (kind_ == CallKind::kRead && now > OverdueAt(asked)) router_->FoundQueue(now);
  for (const Asked& open : asked_) {
    if (open.at >= asked.at) continue;
    Blame(open.candidate.endpoint, open.at, Router::Failure::kSlow, now);
  }
  // If the endpoint that served the call had also returned an error earlier, the whole cluster
  // probably had a problem. In that case, do not report any of the errors to the router.
  if (suspects_.contains(endpoint)) suspects_.clear();
  for (const auto& [suspect, asked_at] : suspects_) {
    Blame(suspect, asked_at, Router::Failure::kError, now);
  }
  if (has_blamed_) router_->Rescued(endpoint, now);
}

// Reports a failed connection to the router.
//
// If the node rejected the access token, the call still tries the remaining endpoints, because
// several nodes may have an outdated tokens file. It stops if the router considers the rejection
// final, unless its write may have taken effect.
void Attempts::NoteFailure(const Asked& asked, Problem::Kind kind, Time now) {
  const size_t endpoint = asked.candidate.endpoint;
  if (kind != Problem::Kind::kDenied) {
    return Blame(endpoint, asked.at, Router::Failure::kBroken, now);
  }
  const bool is_second =
      candidates_.empty() && std::ranges::count(result_.problems, kind, &Problem::kind) > 0;
  suspects_.emplace(endpoint, asked.at);
  is_revoked_ |= router_->Denied(endpoint, kind_, is_second, now) && !MayHaveEffect();
}

bool Attempts::DoubtDenial(const Reply& reply, Time now) {
  if (!IsDenial(reply.typed) || (plan_.is_write && result_.uncertain)) return false;
  const bool is_second = denial_.has_value();
  // A replica uses its own access token for its upstream, and that token may cover fewer key
  // prefixes than the client's token. So a key that one endpoint rejects as outside the allowed
  // prefixes may still be served by another endpoint.
  const bool is_outside =
      ErrorIn(reply.typed)->text.find(protocol::phrases::kOutsidePrefixes) != std::string::npos;
  const bool needs_witness =
      is_outside && !is_second && router_->HasAccepted(reply.endpoint, kind_);
  if (router_->Denied(reply.endpoint, kind_, is_second, now) && !needs_witness) return false;
  if (!denial_) denied_at_ = now;
  denial_ = reply;
  return true;
}

// Returns whether the call was denied access, and now only asks other endpoints to confirm the
// denial. False for a write with an unknown outcome, which keeps retrying to learn its result.
bool Attempts::AsksWitnesses() const { return denial_ && !(plan_.is_write && result_.uncertain); }

// After one endpoint has denied access, the call asks other endpoints to confirm the denial.
// Returns whether to stop asking an endpoint that cannot be reached. If that endpoint has served
// this kind of call before, it may just be restarting, so it is retried for up to kAwaitWitness.
bool Attempts::GivesUpOn(size_t unreachable, Time now) const {
  return AsksWitnesses() &&
         (!router_->HasAccepted(unreachable, kind_) || now >= denied_at_ + kAwaitWitness);
}

// Reports the overdue attempts of an unanswered call to the router, newest first. Reporting the
// oldest usually makes the router switch endpoints, and by then it must know which others to avoid.
void Attempts::NoteEnd(Time now) {
  if (result_.decided) return;
  for (auto open = asked_.rbegin(); open != asked_.rend(); ++open) {
    if (now < OverdueAt(*open)) continue;
    Blame(open->candidate.endpoint, open->at, Router::Failure::kSlow, now);
  }
}

void Attempts::Blame(size_t endpoint, Time asked_at, Router::Failure failure, Time now) {
  has_blamed_ = true;
  if (failure != Router::Failure::kBroken) to_renew_.push_back(endpoint);
  router_->Failed(endpoint, asked_at, failure, now);
}

}  // namespace tidemark::client
