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

constexpr Duration kDenialConfirmationTimeout = Duration::Millis(5'000);

bool IsDenial(const protocol::Reply& reply) {
  return CertaintyOf(reply) == WriteCertainty::kRefused &&
         FindError(reply)->reason == protocol::Reason::kAccessDenied;
}

}  // namespace

Duration Attempts::OneFifthOfTimeout() const {
  return {(plan_.deadline - std::max(started_at_, plan_.long_poll_until)).us / 5};
}

Time Attempts::OverdueAt(const PendingAttempt& attempt) const {
  return std::max(attempt.started_at, plan_.long_poll_until) +
         std::min(plan_.attempt_timeout, OneFifthOfTimeout());
}

// Once the call needs a second attempt, asks the router which endpoints to try. The answer can
// change during a call: DNS names may gain or lose addresses, and an endpoint may turn out to
// belong to another cluster.
void Attempts::UpdateCandidatesFromRouter(Time now) {
  if (result_.has_final_reply) return;
  const bool has_started_attempt = candidates_.empty() || candidates_.front().failure_count > 0;
  uses_router_candidates_ |=
      has_started_attempt && (pending_attempts_.empty() || now >= NextAttemptTime());
  if (!uses_router_candidates_) return;
  // When an endpoint denies access, the call asks other endpoints in case they allow it. If these
  // confirming endpoints do not answer in time, a read stops waiting and reports the denial.
  const auto limit_wait_for_confirmation = [&] {
    if (!denial_reply_ || plan_.is_write || pending_attempts_.empty() ||
        pending_attempts_.front().started_at < denied_at_) {
      return;
    }
    if (!deferred_refusal_ && !candidates_.empty()) return;
    next_attempt_at_ = denied_at_;
    for (const PendingAttempt& pending : pending_attempts_) {
      const bool is_awaited = router_->HasGrantedAccess(pending.candidate.endpoint, call_kind_);
      if (is_awaited) {
        next_attempt_at_ = std::max(next_attempt_at_, denied_at_ + kDenialConfirmationTimeout);
      }
      next_attempt_at_ = std::max(next_attempt_at_, OverdueAt(pending));
    }
    if (now >= next_attempt_at_) plan_.deadline = std::min(plan_.deadline, now);
  };
  if (is_access_revoked_) {
    candidates_.clear();
    return limit_wait_for_confirmation();
  }
  const std::vector<size_t> ranked_endpoints = IsConfirmingDenial()
                                                   ? router_->ConfirmingEndpoints(call_kind_, now)
                                                   : router_->RankEndpoints(now);
  std::vector<Candidate> retries;
  for (const Candidate& candidate : std::exchange(candidates_, {})) {
    if (candidate.failure_count > 0 &&
        std::ranges::count(ranked_endpoints, candidate.endpoint) > 0) {
      retries.push_back(candidate);
    } else {
      std::erase(plan_.endpoints, candidate.endpoint);
    }
  }
  for (const size_t endpoint : ranked_endpoints) {
    if (std::ranges::count(plan_.endpoints, endpoint) > 0) continue;
    plan_.endpoints.push_back(endpoint);
    candidates_.push_back({endpoint, now});
  }
  candidates_.insert(candidates_.end(), retries.begin(), retries.end());
  limit_wait_for_confirmation();
}

// Decides whether the next attempt may start. Parallel attempts (hedges) are limited while nodes
// are overloaded, because each extra attempt makes their queues longer.
bool Attempts::TryStartRoutedAttempt(Time now) {
  // A hedge is an extra attempt that starts while an earlier attempt is still unanswered. The
  // router limits only the first hedge of each call. If it limited later hedges too, a call whose
  // first two endpoints hang would time out before trying a third.
  const auto is_earlier = [this](const auto& suspect) {
    return suspect.second <= pending_attempts_.front().started_at;
  };
  const bool is_first_hedge = pending_attempts_.size() == 1 && !has_reported_failure_ &&
                              std::ranges::all_of(suspect_endpoints_, is_earlier);
  if (!plan_.is_urgent && is_first_hedge && pending_attempts_.back().was_sent &&
      !router_->TryStartHedge(pending_attempts_.back().candidate.endpoint, now)) {
    next_attempt_at_ = now + std::max(OneFifthOfTimeout() / 4, Duration::Millis(1));
    return false;
  }
  next_attempt_at_ =
      EndOfTimeShare(uses_router_candidates_ ? candidates_.size() : router_->endpoint_count(), now);
  if (!plan_.is_urgent && !uses_router_candidates_ && router_->IsOverloaded(now)) {
    next_attempt_at_ = std::max(now, plan_.long_poll_until) + OneFifthOfTimeout() * 5 / 2;
  }
  return true;
}

// Tells the router what a reply shows about the endpoints. An endpoint's error is not reported at
// once, but only if a different endpoint later serves the call.
void Attempts::ReportReplyToRouter(const PendingAttempt& attempt, const protocol::Reply& reply,
                                   Time now) {
  const size_t endpoint = attempt.candidate.endpoint;
  if (IsNodeFailure(reply) || IsDenial(reply)) {
    suspect_endpoints_.emplace(endpoint, attempt.started_at);
  }
  if (CertaintyOf(reply) != WriteCertainty::kDecided || IsDataMissingOnNode(reply)) return;
  router_->OnAccessGranted(endpoint, call_kind_);
  if (call_kind_ == CallKind::kRead && now > OverdueAt(attempt)) router_->RecordOverload(now);
  for (const PendingAttempt& pending : pending_attempts_) {
    if (pending.started_at >= attempt.started_at) continue;
    ReportFailure(pending.candidate.endpoint, pending.started_at, Router::FailureKind::kSlow, now);
  }
  // If the endpoint that served the call had also returned an error earlier, the whole cluster
  // probably had a problem. In that case, do not report any of the errors to the router.
  if (suspect_endpoints_.contains(endpoint)) suspect_endpoints_.clear();
  for (const auto& [suspect, started_at] : suspect_endpoints_) {
    ReportFailure(suspect, started_at, Router::FailureKind::kError, now);
  }
  if (has_reported_failure_) router_->OnCallRescued(endpoint, now);
}

// Reports a failed connection to the router.
//
// If the node rejected the access token, the call still tries the remaining endpoints, because
// several nodes may have an outdated tokens file. It stops if the router considers the rejection
// final, unless its write may have taken effect.
void Attempts::ReportConnectionFailure(const PendingAttempt& attempt, EndpointProblem::Kind kind,
                                       Time now) {
  const size_t endpoint = attempt.candidate.endpoint;
  if (kind != EndpointProblem::Kind::kDenied) {
    return ReportFailure(endpoint, attempt.started_at, Router::FailureKind::kBroken, now);
  }
  const bool is_second_denial =
      candidates_.empty() && std::ranges::count(result_.problems, kind, &EndpointProblem::kind) > 0;
  suspect_endpoints_.emplace(endpoint, attempt.started_at);
  is_access_revoked_ |=
      router_->OnAccessDenied(endpoint, call_kind_, is_second_denial, now) && !WriteMayTakeEffect();
}

bool Attempts::TryConfirmDenial(const Reply& reply, Time now) {
  if (!IsDenial(reply.decoded) || (plan_.is_write && result_.is_outcome_uncertain)) return false;
  const bool is_second_denial = denial_reply_.has_value();
  // A replica uses its own access token for its upstream, and that token may cover fewer key
  // prefixes than the client's token. So a key that one endpoint rejects as outside the allowed
  // prefixes may still be served by another endpoint.
  const bool is_outside_prefixes =
      FindError(reply.decoded)->text.find(protocol::phrases::kOutsidePrefixes) != std::string::npos;
  const bool needs_confirmation = is_outside_prefixes && !is_second_denial &&
                                  router_->HasGrantedAccess(reply.endpoint, call_kind_);
  if (router_->OnAccessDenied(reply.endpoint, call_kind_, is_second_denial, now) &&
      !needs_confirmation) {
    return false;
  }
  if (!denial_reply_) denied_at_ = now;
  denial_reply_ = reply;
  return true;
}

// Returns whether the call was denied access, and now only asks other endpoints to confirm the
// denial. False for a write with an unknown outcome, which keeps retrying to learn its result.
bool Attempts::IsConfirmingDenial() const {
  return denial_reply_ && !(plan_.is_write && result_.is_outcome_uncertain);
}

// After one endpoint has denied access, the call asks other endpoints to confirm the denial.
// Returns whether to stop asking an endpoint that cannot be reached. If that endpoint has served
// this kind of call before, it may just be restarting, so it is retried for up to
// kDenialConfirmationTimeout.
bool Attempts::ShouldGiveUpOn(size_t endpoint, Time now) const {
  return IsConfirmingDenial() && (!router_->HasGrantedAccess(endpoint, call_kind_) ||
                                  now >= denied_at_ + kDenialConfirmationTimeout);
}

// Reports the overdue attempts of an unanswered call to the router, newest first. Reporting the
// oldest usually makes the router switch endpoints, and by then it must know which others to avoid.
void Attempts::ReportOverdueAttempts(Time now) {
  if (result_.has_final_reply) return;
  for (auto pending = pending_attempts_.rbegin(); pending != pending_attempts_.rend(); ++pending) {
    if (now < OverdueAt(*pending)) continue;
    ReportFailure(pending->candidate.endpoint, pending->started_at, Router::FailureKind::kSlow,
                  now);
  }
}

void Attempts::ReportFailure(size_t endpoint, Time started_at, Router::FailureKind failure,
                             Time now) {
  has_reported_failure_ = true;
  if (failure != Router::FailureKind::kBroken) endpoints_to_reconnect_.push_back(endpoint);
  router_->OnAttemptFailed(endpoint, started_at, failure, now);
}

}  // namespace tidemark::client
