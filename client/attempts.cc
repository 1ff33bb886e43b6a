#include "client/attempts.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "client/reply.h"
#include "common/base/assert.h"

namespace tidemark::client {
namespace {

// The pause before an endpoint is asked again doubles with each failure.
constexpr Duration kFirstRetryDelay = Duration::Millis(20);
constexpr Duration kMaxRetryDelay = Duration::Millis(1'000);
// If a DNS look-up or connection takes longer than this, the next endpoint is also tried.
constexpr Duration kConnectTimeout = Duration::Millis(1'000);
// If there are many endpoints, a routed call pauses after every kErrorsBeforePause errors.
// Otherwise it would try all endpoints in quick succession, and multiply the load on a struggling
// cluster.
constexpr int kErrorsBeforePause = 5;

Duration RetryDelayAfter(int failure_count) {
  constexpr int kMaxDoublings = 6;
  return std::min(kMaxRetryDelay,
                  kFirstRetryDelay * (int64_t{1} << std::min(failure_count, kMaxDoublings)));
}

}  // namespace

Attempts::Attempts(AttemptsPlan plan, Time now, Router* router, CallKind kind)
    : plan_(std::move(plan)),
      started_at_(now),
      router_(router),
      call_kind_(kind),
      paused_until_(now) {
  TM_ASSERT(plan_.is_routed == (router_ != nullptr));
  TM_ASSERT(!plan_.endpoints.empty());
  for (const size_t endpoint : plan_.endpoints) {
    TM_ASSERT(std::none_of(
        candidates_.begin(), candidates_.end(),
        [endpoint](const Candidate& candidate) { return candidate.endpoint == endpoint; }));
    candidates_.push_back({endpoint, now});
  }
}

bool Attempts::IsFinished(Time now) const {
  return result_.has_final_reply || now >= plan_.deadline ||
         (pending_attempts_.empty() && candidates_.empty());
}

void Attempts::AddEndpoint(size_t endpoint, Time now) {
  if (router_ != nullptr) {
    next_attempt_at_ = std::min(next_attempt_at_, EndOfTimeShare(router_->endpoint_count(), now));
    return;
  }
  plan_.endpoints.push_back(endpoint);
  candidates_.push_back({endpoint, now});
  next_attempt_at_ = std::min(next_attempt_at_, EndOfTimeShare(candidates_.size() + 1, now));
}

Time Attempts::EndOfTimeShare(size_t endpoint_count, Time now) const {
  const Time start_time = std::max(now, plan_.long_poll_until);
  Duration share{(plan_.deadline - start_time).us / static_cast<int64_t>(endpoint_count)};
  // Raise an endpoint's share of the timeout to at least a fifth in a routed call. The next
  // endpoint is tried when the share is used up, so with tiny shares a small delay would send the
  // request to all endpoints.
  if (router_ != nullptr) share = std::max(share, OneFifthOfTimeout());
  return start_time + std::min(plan_.attempt_timeout, share);
}

Time Attempts::NextAttemptTime() const {
  const PendingAttempt& newest_attempt = pending_attempts_.back();
  return newest_attempt.was_sent
             ? next_attempt_at_
             : std::min(next_attempt_at_, newest_attempt.started_at + kConnectTimeout);
}

std::optional<size_t> Attempts::TakeNextEndpoint(Time now) {
  // An endpoint is not retried while an attempt to it is pending.
  TM_ASSERT(pending_attempts_.size() + candidates_.size() <= plan_.endpoints.size());
  if (router_ != nullptr) UpdateCandidatesFromRouter(now);
  if (IsFinished(now) || deferred_refusal_ || now < paused_until_) return std::nullopt;
  if (!pending_attempts_.empty() && now < NextAttemptTime()) return std::nullopt;
  const auto next_candidate =
      std::find_if(candidates_.begin(), candidates_.end(),
                   [now](const Candidate& candidate) { return candidate.not_before <= now; });
  if (next_candidate == candidates_.end()) return std::nullopt;
  if (router_ == nullptr) {
    next_attempt_at_ = EndOfTimeShare(candidates_.size(), now);
  } else if (!TryStartRoutedAttempt(now)) {
    return std::nullopt;
  }
  const size_t endpoint = next_candidate->endpoint;
  pending_attempts_.push_back({*next_candidate, now});
  candidates_.erase(next_candidate);
  return endpoint;
}

Time Attempts::NextWakeupTime() const {
  const bool awaits_confirmation = uses_router_candidates_ && denial_reply_ && !plan_.is_write &&
                                   !pending_attempts_.empty() &&
                                   pending_attempts_.front().started_at >= denied_at_;
  if (awaits_confirmation && (deferred_refusal_ || candidates_.empty())) {
    // One endpoint denied access, and the read is waiting for other endpoints to confirm the
    // denial. UpdateCandidatesFromRouter has stored the end of that wait in `next_attempt_at_`.
    return std::min(next_attempt_at_, plan_.deadline);
  }
  if (deferred_refusal_) return plan_.deadline;
  Time wakeup_at = Time::Never();
  for (const Candidate& candidate : candidates_) {
    wakeup_at = std::min(wakeup_at, candidate.not_before);
  }
  if (router_ != nullptr && !uses_router_candidates_ && router_->endpoint_count() > 1) {
    wakeup_at = started_at_;
  }
  if (!pending_attempts_.empty()) wakeup_at = std::max(wakeup_at, NextAttemptTime());
  return std::min(std::max(wakeup_at, paused_until_), plan_.deadline);
}

std::vector<size_t> Attempts::PendingEndpoints() const {
  std::vector<size_t> endpoints;
  for (const PendingAttempt& attempt : pending_attempts_) {
    endpoints.push_back(attempt.candidate.endpoint);
  }
  return endpoints;
}

std::vector<Attempts::PendingAttempt>::iterator Attempts::FindPendingAttempt(size_t endpoint) {
  const auto found = std::find_if(
      pending_attempts_.begin(), pending_attempts_.end(),
      [endpoint](const PendingAttempt& attempt) { return attempt.candidate.endpoint == endpoint; });
  TM_ASSERT(found != pending_attempts_.end());
  return found;
}

Attempts::PendingAttempt Attempts::TakePendingAttempt(size_t endpoint, Time now) {
  const auto found = FindPendingAttempt(endpoint);
  const bool is_newest = found + 1 == pending_attempts_.end();
  if (is_newest) next_attempt_at_ = now;
  const PendingAttempt attempt = *found;
  pending_attempts_.erase(found);
  return attempt;
}

void Attempts::OnSent(size_t endpoint) {
  PendingAttempt& attempt = *FindPendingAttempt(endpoint);
  TM_ASSERT(!attempt.was_sent);
  attempt.was_sent = true;
  ++result_.sent_count;
}

void Attempts::OnWithdrawn(size_t endpoint) {
  FindPendingAttempt(endpoint)->was_sent = false;
  result_.is_outcome_uncertain |= plan_.is_write;
}

bool Attempts::WriteMayTakeEffect() const {
  const auto was_sent = [](const PendingAttempt& attempt) { return attempt.was_sent; };
  return plan_.is_write &&
         (result_.is_outcome_uncertain ||
          std::any_of(pending_attempts_.begin(), pending_attempts_.end(), was_sent));
}

void Attempts::OnReply(Reply reply, Time now) {
  const bool has_earlier_pending = FindPendingAttempt(reply.endpoint) != pending_attempts_.begin();
  const PendingAttempt attempt = TakePendingAttempt(reply.endpoint, now);
  std::erase_if(result_.problems, [&reply](const EndpointProblem& problem) {
    return problem.endpoint == reply.endpoint;
  });
  RecordError(reply);
  if (router_ != nullptr) {
    ReportReplyToRouter(attempt, reply.decoded, now);
    if (IsNodeFailure(reply.decoded) && ++node_error_count_ % kErrorsBeforePause == 0 &&
        router_->endpoint_count() > kErrorsBeforePause) {
      paused_until_ = now + RetryDelayAfter(node_error_count_ / kErrorsBeforePause - 1);
    }
    if (TryConfirmDenial(reply, now)) return MaybeAcceptDeferredRefusal();
  }
  if (IsDataMissingOnNode(reply.decoded)) {
    OnDataMissing(std::move(reply), now);
    return MaybeAcceptDeferredRefusal();
  }
  const WriteCertainty certainty = CertaintyOf(reply.decoded);
  const bool is_refused = certainty == WriteCertainty::kRefused;
  if (is_refused && has_earlier_pending && plan_.is_routed && !WriteMayTakeEffect()) {
    deferred_refusal_ = std::move(reply);
    return;
  }
  if (is_refused && plan_.is_routed && WriteMayTakeEffect()) inconclusive_refusal_ = reply;
  result_.has_final_reply =
      certainty == WriteCertainty::kDecided || (is_refused && !WriteMayTakeEffect());
  result_.is_outcome_uncertain |= certainty == WriteCertainty::kUnknown;
  const auto retry_after_ms =
      IsError(reply.decoded) ? FindError(reply.decoded)->retry_after_ms.value_or(0) : 0;
  // Keep an earlier reply that reports an unknown outcome or missing data. It is more informative
  // than a reply that only says that this attempt had no effect.
  const bool is_less_informative =
      !result_.has_final_reply && certainty != WriteCertainty::kUnknown && result_.reply &&
      (CertaintyOf(result_.reply->decoded) == WriteCertainty::kUnknown ||
       IsDataMissingOnNode(result_.reply->decoded));
  if (!result_.has_final_reply && !is_refused) {
    ScheduleRetry(attempt.candidate, Duration::Millis(retry_after_ms), now);
  }
  if (!is_less_informative) result_.reply = std::move(reply);
  MaybeAcceptDeferredRefusal();
}

void Attempts::OnDataMissing(Reply reply, Time now) {
  const bool waits_for_history = plan_.change_history_timeout.us > 0 &&
                                 FindError(reply.decoded)->reason == protocol::Reason::kCompacted;
  const bool is_first_miss = !result_.reply || !IsDataMissingOnNode(result_.reply->decoded);
  result_.reply = std::move(reply);
  // Retry failed endpoints only if the call waits for missing history.
  plan_.should_retry = waits_for_history;
  if (!waits_for_history || !is_first_miss) return;
  plan_.deadline = std::max(plan_.deadline, now + plan_.change_history_timeout);
  for (const Candidate& candidate : std::exchange(abandoned_candidates_, {})) {
    candidates_.push_back(candidate);
  }
}

void Attempts::MaybeAcceptDeferredRefusal() {
  if (inconclusive_refusal_ && pending_attempts_.empty() && !WriteMayTakeEffect()) {
    deferred_refusal_ = std::exchange(inconclusive_refusal_, {});
  }
  if (!deferred_refusal_ || result_.has_final_reply || !pending_attempts_.empty()) return;
  // Check again whether the write may take effect: an earlier attempt that was still connecting may
  // have been sent after the refusal arrived.
  result_.has_final_reply = !WriteMayTakeEffect();
  if (result_.has_final_reply) result_.reply = std::move(deferred_refusal_);
  deferred_refusal_.reset();
}

void Attempts::OnFailure(EndpointProblem problem, Time now) {
  const PendingAttempt attempt = TakePendingAttempt(problem.endpoint, now);
  TM_ASSERT(problem.kind != EndpointProblem::Kind::kSilent);
  TM_ASSERT(attempt.was_sent == (problem.kind == EndpointProblem::Kind::kDisconnected));
  result_.is_outcome_uncertain |= attempt.was_sent;
  if (router_ != nullptr) ReportConnectionFailure(attempt, problem.kind, now);
  if (problem.kind != EndpointProblem::Kind::kDenied && !ShouldGiveUpOn(problem.endpoint, now)) {
    ScheduleRetry(attempt.candidate, Duration{0}, now);
  }
  AddProblem(std::move(problem));
  MaybeAcceptDeferredRefusal();
}

void Attempts::ScheduleRetry(Candidate candidate, Duration min_delay, Time now) {
  if (!plan_.should_retry) return abandoned_candidates_.push_back(candidate);
  candidate.not_before = now + std::max(min_delay, RetryDelayAfter(candidate.failure_count));
  ++candidate.failure_count;
  candidates_.push_back(candidate);
}

void Attempts::AddProblem(EndpointProblem problem) {
  for (EndpointProblem& known_problem : result_.problems) {
    if (known_problem.endpoint == problem.endpoint) return void(known_problem = std::move(problem));
  }
  result_.problems.push_back(std::move(problem));
}

void Attempts::RecordError(const Reply& reply) {
  const protocol::Error* const error = FindError(reply.decoded);
  if (error == nullptr || CertaintyOf(reply.decoded) == WriteCertainty::kDecided) return;
  std::erase_if(result_.errors, [&](const AttemptError& known_error) {
    return known_error.endpoint == reply.endpoint && known_error.reason == error->reason;
  });
  result_.errors.push_back({reply.endpoint, error->reason, error->text});
}

AttemptsResult Attempts::Finish(Time now, bool was_cancelled) {
  if (router_ != nullptr && !was_cancelled) ReportOverdueAttempts(now);
  for (const PendingAttempt& attempt : std::exchange(pending_attempts_, {})) {
    // An attempt that was still connecting has sent nothing, so it counts as unreachable.
    const auto kind =
        attempt.was_sent ? EndpointProblem::Kind::kSilent : EndpointProblem::Kind::kUnreachable;
    AddProblem({attempt.candidate.endpoint, kind, attempt.was_sent ? "" : "no answer"});
    result_.is_outcome_uncertain |= attempt.was_sent;
  }
  if (!deferred_refusal_) deferred_refusal_ = std::move(denial_reply_);
  if (!was_cancelled) MaybeAcceptDeferredRefusal();
  result_.was_cancelled = was_cancelled;
  result_.duration = now - started_at_;
  return std::move(result_);
}

}  // namespace tidemark::client
