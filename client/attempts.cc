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

// Whether `reply` should replace `earlier` as the reply of an undecided call. A reply that reports
// an unknown outcome or missing data says more than one that only says that an attempt had no
// effect.
bool IsAtLeastAsInformative(const protocol::Reply& reply, const protocol::Reply& earlier) {
  if (CertaintyOf(reply) == WriteCertainty::kUnknown) return true;
  return CertaintyOf(earlier) != WriteCertainty::kUnknown && !IsDataMissingOnNode(earlier);
}

Duration RetryAfterOf(const protocol::Reply& reply) {
  const protocol::Error* const error = FindError(reply);
  return Duration::Millis(error == nullptr ? 0 : error->retry_after_ms.value_or(0));
}

}  // namespace

Attempts::Attempts(AttemptsPlan&& plan, Time now, Router* router, CallKind kind)
    : plan_(std::move(plan)),
      started_at_(now),
      router_(router),
      call_kind_(kind),
      paused_until_(now) {
  TM_ASSERT(plan_.is_routed == (router_ != nullptr));
  TM_ASSERT(!plan_.endpoints.empty());
  for (const size_t endpoint : plan_.endpoints) {
    TM_ASSERT(!std::ranges::contains(candidates_, endpoint, &Candidate::endpoint));
    candidates_.push_back({endpoint, now});
  }
}

bool Attempts::IsFinished(Time now) const {
  if (result_.has_final_reply || now >= plan_.deadline) return true;
  return pending_attempts_.empty() && candidates_.empty();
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
  if (newest_attempt.was_sent) return next_attempt_at_;
  return std::min(next_attempt_at_, newest_attempt.started_at + kConnectTimeout);
}

bool Attempts::MayStartAttempt(Time now) const {
  if (IsFinished(now) || deferred_refusal_) return false;
  if (now < paused_until_) return false;
  return pending_attempts_.empty() || now >= NextAttemptTime();
}

std::optional<size_t> Attempts::TakeNextEndpoint(Time now) {
  // An endpoint is not retried while an attempt to it is pending.
  TM_ASSERT(pending_attempts_.size() + candidates_.size() <= plan_.endpoints.size());
  if (router_ != nullptr) UpdateCandidatesFromRouter(now);
  if (!MayStartAttempt(now)) return std::nullopt;

  const auto next_candidate = std::ranges::find_if(
      candidates_, [now](const Candidate& candidate) { return candidate.not_before <= now; });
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
  if (uses_router_candidates_ && IsOnlyAwaitingConfirmation()) {
    // UpdateCandidatesFromRouter has stored the end of that wait in `next_attempt_at_`.
    return std::min(next_attempt_at_, plan_.deadline);
  }
  if (deferred_refusal_) return plan_.deadline;

  Time wakeup_at = std::max(NextCandidateTime(), paused_until_);
  if (!pending_attempts_.empty()) wakeup_at = std::max(wakeup_at, NextAttemptTime());
  return std::min(wakeup_at, plan_.deadline);
}

Time Attempts::NextCandidateTime() const {
  const bool has_yet_to_ask_router = router_ != nullptr && !uses_router_candidates_;
  if (has_yet_to_ask_router && router_->endpoint_count() > 1) return started_at_;

  Time earliest = Time::Never();
  for (const Candidate& candidate : candidates_)
    earliest = std::min(earliest, candidate.not_before);
  return earliest;
}

std::vector<size_t> Attempts::PendingEndpoints() const {
  std::vector<size_t> endpoints;
  for (const PendingAttempt& attempt : pending_attempts_) {
    endpoints.push_back(attempt.candidate.endpoint);
  }
  return endpoints;
}

Attempts::PendingAttempt* Attempts::FindPendingAttempt(size_t endpoint) {
  const auto found = std::ranges::find_if(
      pending_attempts_,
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
  if (!plan_.is_write) return false;
  return result_.is_outcome_uncertain ||
         std::ranges::any_of(pending_attempts_, &PendingAttempt::was_sent);
}

void Attempts::OnReply(Reply&& reply, Time now) {
  const bool has_earlier_pending = FindPendingAttempt(reply.endpoint) != pending_attempts_.begin();
  const PendingAttempt attempt = TakePendingAttempt(reply.endpoint, now);
  std::erase_if(result_.problems, [&reply](const EndpointProblem& problem) {
    return problem.endpoint == reply.endpoint;
  });
  RecordError(reply);
  if (router_ != nullptr) {
    ReportReplyToRouter(attempt, reply.decoded, now);
    if (IsNodeFailure(reply.decoded)) CountNodeError(now);
    const bool awaits_confirmation = TryConfirmDenial(reply, now);
    if (awaits_confirmation) return MaybeAcceptDeferredRefusal();
  }
  if (IsDataMissingOnNode(reply.decoded)) {
    OnDataMissing(std::move(reply), now);
    return MaybeAcceptDeferredRefusal();
  }
  switch (CertaintyOf(reply.decoded)) {
    case WriteCertainty::kDecided:
      AcceptFinalReply(std::move(reply));
      break;
    case WriteCertainty::kRefused:
      OnRefusal(std::move(reply), has_earlier_pending);
      break;
    case WriteCertainty::kUnknown:
      result_.is_outcome_uncertain = true;
      [[fallthrough]];
    case WriteCertainty::kNoEffect:
      ScheduleRetry(attempt.candidate, RetryAfterOf(reply.decoded), now);
      KeepIfInformative(std::move(reply));
      break;
  }
  MaybeAcceptDeferredRefusal();
}

void Attempts::CountNodeError(Time now) {
  ++node_error_count_;
  if (router_->endpoint_count() <= kErrorsBeforePause) return;
  if (node_error_count_ % kErrorsBeforePause != 0) return;
  const int earlier_pauses = node_error_count_ / kErrorsBeforePause - 1;
  paused_until_ = now + RetryDelayAfter(earlier_pauses);
}

void Attempts::AcceptFinalReply(Reply&& reply) {
  result_.reply = std::move(reply);
  result_.has_final_reply = true;
}

void Attempts::KeepIfInformative(Reply&& reply) {
  if (!result_.reply || IsAtLeastAsInformative(reply.decoded, result_.reply->decoded)) {
    result_.reply = std::move(reply);
  }
}

void Attempts::OnRefusal(Reply&& reply, bool has_earlier_pending) {
  if (WriteMayTakeEffect()) {
    // The refusal holds only for this attempt, and another one may still be applied.
    if (plan_.is_routed) inconclusive_refusal_ = reply;
    KeepIfInformative(std::move(reply));
  } else if (plan_.is_routed && has_earlier_pending) {
    // A slow endpoint may be about to serve the call.
    deferred_refusal_ = std::move(reply);
  } else {
    AcceptFinalReply(std::move(reply));
  }
}

void Attempts::OnDataMissing(Reply&& reply, Time now) {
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
  if (!pending_attempts_.empty()) return;
  if (inconclusive_refusal_ && !WriteMayTakeEffect()) {
    deferred_refusal_ = std::exchange(inconclusive_refusal_, {});
  }
  if (!deferred_refusal_ || result_.has_final_reply) return;
  // Check again whether the write may take effect: an earlier attempt that was still connecting may
  // have been sent after the refusal arrived.
  if (!WriteMayTakeEffect()) AcceptFinalReply(std::move(*deferred_refusal_));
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
  const auto known_problem =
      std::ranges::find(result_.problems, problem.endpoint, &EndpointProblem::endpoint);
  if (known_problem == result_.problems.end()) {
    result_.problems.push_back(std::move(problem));
  } else {
    *known_problem = std::move(problem);
  }
}

void Attempts::RecordError(const Reply& reply) {
  const protocol::Error* const error = FindError(reply.decoded);
  if (error == nullptr || CertaintyOf(reply.decoded) == WriteCertainty::kDecided) return;
  std::erase_if(result_.errors, [&](const AttemptError& known_error) {
    return known_error.endpoint == reply.endpoint && known_error.reason == error->reason;
  });
  result_.errors.push_back({reply.endpoint, error->reason, error->text});
}

AttemptsResult&& Attempts::Finish(Time now, bool was_cancelled) {
  if (router_ != nullptr && !was_cancelled) ReportOverdueAttempts(now);
  for (const PendingAttempt& attempt : pending_attempts_) {
    const size_t endpoint = attempt.candidate.endpoint;
    if (attempt.was_sent) {
      AddProblem({endpoint, EndpointProblem::Kind::kSilent, ""});
      result_.is_outcome_uncertain = true;
    } else {  // it was still connecting
      AddProblem({endpoint, EndpointProblem::Kind::kUnreachable, "no answer"});
    }
  }
  pending_attempts_.clear();
  if (!deferred_refusal_) deferred_refusal_ = std::move(denial_reply_);
  if (!was_cancelled) MaybeAcceptDeferredRefusal();
  result_.was_cancelled = was_cancelled;
  result_.duration = now - started_at_;
  return std::move(result_);
}

}  // namespace tidemark::client
