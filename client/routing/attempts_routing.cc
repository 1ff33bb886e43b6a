// The part of Attempts that uses the router: it gets the endpoints to try from the router, and
// reports failed endpoints back.
#include <algorithm>
#include <ranges>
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
  if (NeedsSecondAttempt(now)) uses_router_candidates_ = true;
  if (!uses_router_candidates_) return;

  if (is_access_revoked_) {
    candidates_.clear();
  } else if (IsConfirmingDenial()) {
    ReplaceCandidates(router_->ConfirmingEndpoints(call_kind_, now), now);
  } else {
    ReplaceCandidates(router_->RankEndpoints(now), now);
  }

  // If the confirming endpoints do not answer in time, the call ends and reports the denial.
  if (IsOnlyAwaitingConfirmation()) {
    next_attempt_at_ = ConfirmationDeadline();
    if (now >= next_attempt_at_) plan_.deadline = std::min(plan_.deadline, now);
  }
}

// Whether the first attempt has failed or is slow.
bool Attempts::NeedsSecondAttempt(Time now) const {
  const bool has_untried_candidate = !candidates_.empty() && candidates_.front().failure_count == 0;
  if (has_untried_candidate) return false;
  return pending_attempts_.empty() || now >= NextAttemptTime();
}

// Makes `ranked_endpoints` the candidates: first those that the call has not tried, and then those
// that wait for a retry.
void Attempts::ReplaceCandidates(const std::vector<size_t>& ranked_endpoints, Time now) {
  std::vector<Candidate> retries;
  for (const Candidate& candidate : std::exchange(candidates_, {})) {
    if (candidate.failure_count > 0 &&
        std::ranges::contains(ranked_endpoints, candidate.endpoint)) {
      retries.push_back(candidate);
    } else {
      plan_.endpoints.Remove(candidate.endpoint);
    }
  }
  for (const size_t endpoint : ranked_endpoints) {
    if (std::ranges::contains(plan_.endpoints, endpoint)) continue;
    plan_.endpoints.push_back(endpoint);
    candidates_.push_back({endpoint, now});
  }
  candidates_.insert(candidates_.end(), retries.begin(), retries.end());
}

// Decides whether the next attempt may start. Parallel attempts (hedges) are limited while nodes
// are overloaded, because each extra attempt makes their queues longer.
bool Attempts::TryStartRoutedAttempt(Time now) {
  if (IsFirstHedge() && !plan_.is_urgent) {
    const bool may_hedge = router_->TryStartHedge(pending_attempts_.back().candidate.endpoint, now);
    if (!may_hedge) {
      next_attempt_at_ = now + std::max(OneFifthOfTimeout() / 4, Duration::Millis(1));
      return false;
    }
  }
  if (uses_router_candidates_) {
    next_attempt_at_ = EndOfTimeShare(candidates_.size(), now);
  } else if (router_->IsOverloaded(now) && !plan_.is_urgent) {
    // A slow first attempt is probably just queued, so it gets half of the timeout.
    next_attempt_at_ = std::max(now, plan_.long_poll_until) + OneFifthOfTimeout() * 5 / 2;
  } else {
    next_attempt_at_ = EndOfTimeShare(router_->endpoint_count(), now);
  }
  return true;
}

// Whether the next attempt would be the call's first hedge: a second attempt beside one that was
// sent and is still unanswered. The router limits only those. If it limited later hedges too, a
// call whose first two endpoints hang would time out before trying a third.
bool Attempts::IsFirstHedge() const {
  if (pending_attempts_.size() != 1 || has_reported_failure_) return false;
  const PendingAttempt& slow_attempt = pending_attempts_.front();
  if (!slow_attempt.was_sent) return false;
  return std::ranges::all_of(suspect_endpoints_ | std::views::values, [&](Time started_at) {
    return started_at <= slow_attempt.started_at;
  });
}

// Tells the router what a reply shows about the endpoints. An endpoint's error is not reported at
// once, but only if a different endpoint later serves the call.
void Attempts::ReportReplyToRouter(const PendingAttempt& attempt, const protocol::Reply& reply,
                                   Time now) {
  if (IsNodeFailure(reply) || IsDenial(reply)) {
    suspect_endpoints_.emplace(attempt.candidate.endpoint, attempt.started_at);
  }
  if (CertaintyOf(reply) == WriteCertainty::kDecided && !IsDataMissingOnNode(reply)) {
    OnServed(attempt, now);
  }
}

void Attempts::OnServed(const PendingAttempt& winner, Time now) {
  const size_t endpoint = winner.candidate.endpoint;
  router_->OnAccessGranted(endpoint, call_kind_);
  if (call_kind_ == CallKind::kRead && now > OverdueAt(winner)) router_->RecordOverload(now);
  for (const PendingAttempt& other : pending_attempts_) {
    const bool was_overtaken = other.started_at < winner.started_at;
    if (was_overtaken) {
      ReportFailure(other.candidate.endpoint, other.started_at, Router::FailureKind::kSlow, now);
    }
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
  suspect_endpoints_.emplace(endpoint, attempt.started_at);
  const bool was_denied_before =
      std::ranges::contains(result_.problems, kind, &EndpointProblem::kind);
  const bool is_second_denial = was_denied_before && candidates_.empty();
  const bool is_final = router_->OnAccessDenied(endpoint, call_kind_, is_second_denial, now);
  if (is_final && !WriteMayTakeEffect()) is_access_revoked_ = true;
}

bool Attempts::TryConfirmDenial(const Reply& reply, Time now) {
  if (!IsDenial(reply.decoded) || HasUncertainWrite()) return false;
  const bool is_second_denial = denial_reply_.has_value();
  // A replica uses its own access token for its upstream, and that token may cover fewer key
  // prefixes than the client's token. So a key that one endpoint rejects as outside the allowed
  // prefixes may still be served by another endpoint.
  const bool is_outside_prefixes =
      FindError(reply.decoded)->text.contains(protocol::phrases::kOutsidePrefixes);
  const bool needs_confirmation = is_outside_prefixes && !is_second_denial &&
                                  router_->HasGrantedAccess(reply.endpoint, call_kind_);
  const bool is_final = router_->OnAccessDenied(reply.endpoint, call_kind_, is_second_denial, now);
  if (is_final && !needs_confirmation) return false;

  if (!is_second_denial) denied_at_ = now;
  denial_reply_ = reply;
  return true;
}

// Returns whether the call was denied access, and now only asks other endpoints to confirm the
// denial. False for a write with an unknown outcome, which keeps retrying to learn its result.
bool Attempts::IsConfirmingDenial() const { return denial_reply_ && !HasUncertainWrite(); }

// Whether a read was denied access, will start no further attempt, and waits only for the attempts
// that should confirm the denial.
bool Attempts::IsOnlyAwaitingConfirmation() const {
  if (!denial_reply_ || plan_.is_write) return false;
  if (pending_attempts_.empty()) return false;
  const bool has_attempt_from_before_denial = pending_attempts_.front().started_at < denied_at_;
  if (has_attempt_from_before_denial) return false;
  return deferred_refusal_ || candidates_.empty();
}

// Returns when to stop waiting for the pending attempts to confirm a denial. An endpoint that has
// served this kind of call before gets more time, because it may just be restarting.
Time Attempts::ConfirmationDeadline() const {
  Time deadline = denied_at_;
  for (const PendingAttempt& attempt : pending_attempts_) {
    deadline = std::max(deadline, OverdueAt(attempt));
    if (router_->HasGrantedAccess(attempt.candidate.endpoint, call_kind_)) {
      deadline = std::max(deadline, denied_at_ + kDenialConfirmationTimeout);
    }
  }
  return deadline;
}

// After one endpoint has denied access, the call asks other endpoints to confirm the denial.
// Returns whether to stop asking an endpoint that cannot be reached. If that endpoint has served
// this kind of call before, it may just be restarting, so it is retried for up to
// kDenialConfirmationTimeout.
bool Attempts::ShouldGiveUpOn(size_t endpoint, Time now) const {
  if (!IsConfirmingDenial()) return false;
  if (!router_->HasGrantedAccess(endpoint, call_kind_)) return true;
  return now >= denied_at_ + kDenialConfirmationTimeout;
}

// Reports the overdue attempts of an unanswered call to the router, newest first. Reporting the
// oldest usually makes the router switch endpoints, and by then it must know which others to avoid.
void Attempts::ReportOverdueAttempts(Time now) {
  if (result_.has_final_reply) return;
  for (const PendingAttempt& attempt : pending_attempts_ | std::views::reverse) {
    if (now < OverdueAt(attempt)) continue;
    ReportFailure(attempt.candidate.endpoint, attempt.started_at, Router::FailureKind::kSlow, now);
  }
}

void Attempts::ReportFailure(size_t endpoint, Time started_at, Router::FailureKind failure,
                             Time now) {
  has_reported_failure_ = true;
  if (failure != Router::FailureKind::kBroken) endpoints_to_reconnect_.push_back(endpoint);
  router_->OnAttemptFailed(endpoint, started_at, failure, now);
}

}  // namespace tidemark::client
