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
constexpr Duration kFirstPause = Duration::Millis(20);
constexpr Duration kMaxPause = Duration::Millis(1'000);
// If a DNS look-up or connection takes longer than this, the next endpoint is also tried.
constexpr Duration kConnectTimeout = Duration::Millis(1'000);
// If there are many endpoints, a routed call pauses after every kErrorsBeforePause errors.
// Otherwise it would try all endpoints in quick succession, and multiply the load on a struggling
// cluster.
constexpr int kErrorsBeforePause = 5;

Duration PauseAfter(int failures) {
  constexpr int kDoublings = 6;
  return std::min(kMaxPause, kFirstPause * (int64_t{1} << std::min(failures, kDoublings)));
}

}  // namespace

Attempts::Attempts(AttemptsPlan plan, Time now, Router* router, CallKind kind)
    : plan_(std::move(plan)), begun_at_(now), router_(router), kind_(kind), paused_until_(now) {
  TM_ASSERT(plan_.is_routed == (router_ != nullptr));
  TM_ASSERT(!plan_.endpoints.empty());
  for (const size_t endpoint : plan_.endpoints) {
    TM_ASSERT(std::none_of(candidates_.begin(), candidates_.end(),
                           [endpoint](const Candidate& one) { return one.endpoint == endpoint; }));
    candidates_.push_back({endpoint, now});
  }
}

bool Attempts::IsOver(Time now) const {
  return result_.decided || now >= plan_.deadline || (asked_.empty() && candidates_.empty());
}

void Attempts::Add(size_t endpoint, Time now) {
  if (router_ != nullptr) {
    next_turn_ = std::min(next_turn_, EndOfShare(router_->size(), now));
    return;
  }
  plan_.endpoints.push_back(endpoint);
  candidates_.push_back({endpoint, now});
  next_turn_ = std::min(next_turn_, EndOfShare(candidates_.size() + 1, now));
}

Time Attempts::EndOfShare(size_t sharers, Time now) const {
  const Time from = std::max(now, plan_.quiet_until);
  Duration share{(plan_.deadline - from).us / static_cast<int64_t>(sharers)};
  // Raise an endpoint's share of the timeout to at least a fifth in a routed call. The next
  // endpoint is tried when the share is used up, so with tiny shares a small delay would send the
  // request to all endpoints.
  if (router_ != nullptr) share = std::max(share, FifthOfTimeout());
  return from + std::min(plan_.attempt_timeout, share);
}

Time Attempts::NextTurn() const {
  const Asked& last = asked_.back();
  return last.sent ? next_turn_ : std::min(next_turn_, last.at + kConnectTimeout);
}

std::optional<size_t> Attempts::Next(Time now) {
  // An endpoint is not retried while an attempt to it is pending.
  TM_ASSERT(asked_.size() + candidates_.size() <= plan_.endpoints.size());
  if (router_ != nullptr) FollowRouter(now);
  if (IsOver(now) || held_refusal_ || now < paused_until_) return std::nullopt;
  if (!asked_.empty() && now < NextTurn()) return std::nullopt;
  const auto next = std::find_if(candidates_.begin(), candidates_.end(),
                                 [now](const Candidate& one) { return one.not_before <= now; });
  if (next == candidates_.end()) return std::nullopt;
  if (router_ == nullptr) {
    next_turn_ = EndOfShare(candidates_.size(), now);
  } else if (!TakeRoutedTurn(now)) {
    return std::nullopt;
  }
  const size_t endpoint = next->endpoint;
  asked_.push_back({*next, now});
  candidates_.erase(next);
  return endpoint;
}

Time Attempts::NextTime() const {
  const bool awaits_witnesses = follows_router_ && denial_ && !plan_.is_write && !asked_.empty() &&
                                asked_.front().at >= denied_at_;
  if (awaits_witnesses && (held_refusal_ || candidates_.empty())) {
    // One endpoint denied access, and the read is waiting for other endpoints to confirm the
    // denial. FollowRouter has stored the end of that wait in `next_turn_`.
    return std::min(next_turn_, plan_.deadline);
  }
  if (held_refusal_) return plan_.deadline;
  Time next = Time::Never();
  for (const Candidate& candidate : candidates_) next = std::min(next, candidate.not_before);
  if (router_ != nullptr && !follows_router_ && router_->size() > 1) next = begun_at_;
  if (!asked_.empty()) next = std::max(next, NextTurn());
  return std::min(std::max(next, paused_until_), plan_.deadline);
}

std::vector<size_t> Attempts::Awaited() const {
  std::vector<size_t> endpoints;
  for (const Asked& asked : asked_) endpoints.push_back(asked.candidate.endpoint);
  return endpoints;
}

std::vector<Attempts::Asked>::iterator Attempts::Find(size_t endpoint) {
  const auto found = std::find_if(asked_.begin(), asked_.end(), [endpoint](const Asked& one) {
    return one.candidate.endpoint == endpoint;
  });
  TM_ASSERT(found != asked_.end());
  return found;
}

Attempts::Asked Attempts::TakeAsked(size_t endpoint, Time now) {
  const auto found = Find(endpoint);
  const bool asked_last = found + 1 == asked_.end();
  if (asked_last) next_turn_ = now;
  const Asked asked = *found;
  asked_.erase(found);
  return asked;
}

void Attempts::OnSent(size_t endpoint) {
  Asked& asked = *Find(endpoint);
  TM_ASSERT(!asked.sent);
  asked.sent = true;
  ++result_.sent;
}

void Attempts::OnWithdrawn(size_t endpoint) {
  Find(endpoint)->sent = false;
  result_.uncertain |= plan_.is_write;
}

bool Attempts::MayHaveEffect() const {
  const auto sent = [](const Asked& one) { return one.sent; };
  return plan_.is_write && (result_.uncertain || std::any_of(asked_.begin(), asked_.end(), sent));
}

void Attempts::OnReply(Reply reply, Time now) {
  const bool overtakes = Find(reply.endpoint) != asked_.begin();
  const Asked asked = TakeAsked(reply.endpoint, now);
  std::erase_if(result_.problems,
                [&reply](const Problem& one) { return one.endpoint == reply.endpoint; });
  NoteError(reply);
  if (router_ != nullptr) {
    NoteReply(asked, reply.typed, now);
    if (IsFailureOfNode(reply.typed) && ++errors_ % kErrorsBeforePause == 0 &&
        router_->size() > kErrorsBeforePause) {
      paused_until_ = now + PauseAfter(errors_ / kErrorsBeforePause - 1);
    }
    if (DoubtDenial(reply, now)) return TakeHeldRefusal();
  }
  if (IsLackOfOneNode(reply.typed)) {
    TakeLack(std::move(reply), now);
    return TakeHeldRefusal();
  }
  const Certainty certainty = CertaintyOf(reply.typed);
  const bool refused = certainty == Certainty::kRefused;
  if (refused && overtakes && plan_.is_routed && !MayHaveEffect()) {
    held_refusal_ = std::move(reply);
    return;
  }
  if (refused && plan_.is_routed && MayHaveEffect()) refusal_ = reply;
  result_.decided = certainty == Certainty::kDecided || (refused && !MayHaveEffect());
  result_.uncertain |= certainty == Certainty::kUnknown;
  const auto pause = IsError(reply.typed) ? ErrorIn(reply.typed)->retry_after_ms.value_or(0) : 0;
  // Keep an earlier reply that reports an unknown outcome or missing data. It is more informative
  // than a reply that only says that this attempt had no effect.
  const bool says_less = !result_.decided && certainty != Certainty::kUnknown && result_.reply &&
                         (CertaintyOf(result_.reply->typed) == Certainty::kUnknown ||
                          IsLackOfOneNode(result_.reply->typed));
  if (!result_.decided && !refused) Repeat(asked.candidate, Duration::Millis(pause), now);
  if (!says_less) result_.reply = std::move(reply);
  TakeHeldRefusal();
}

void Attempts::TakeLack(Reply reply, Time now) {
  const bool waits =
      plan_.history_timeout.us > 0 && ErrorIn(reply.typed)->reason == protocol::Reason::kCompacted;
  const bool is_first = !result_.reply || !IsLackOfOneNode(result_.reply->typed);
  result_.reply = std::move(reply);
  plan_.repeat = waits;  // retry failed endpoints only if the call waits for missing history
  if (!waits || !is_first) return;
  plan_.deadline = std::max(plan_.deadline, now + plan_.history_timeout);
  for (const Candidate& again : std::exchange(given_up_, {})) candidates_.push_back(again);
}

void Attempts::TakeHeldRefusal() {
  if (refusal_ && asked_.empty() && !MayHaveEffect()) held_refusal_ = std::exchange(refusal_, {});
  if (!held_refusal_ || result_.decided || !asked_.empty()) return;
  // Check again whether the write may take effect: an earlier attempt that was still connecting may
  // have been sent after the refusal arrived.
  result_.decided = !MayHaveEffect();
  if (result_.decided) result_.reply = std::move(held_refusal_);
  held_refusal_.reset();
}

void Attempts::OnFailure(Problem problem, Time now) {
  const Asked asked = TakeAsked(problem.endpoint, now);
  TM_ASSERT(problem.kind != Problem::Kind::kSilent);
  TM_ASSERT(asked.sent == (problem.kind == Problem::Kind::kDisconnected));
  result_.uncertain |= asked.sent;
  if (router_ != nullptr) NoteFailure(asked, problem.kind, now);
  if (problem.kind != Problem::Kind::kDenied && !GivesUpOn(problem.endpoint, now)) {
    Repeat(asked.candidate, Duration{0}, now);
  }
  AddProblem(std::move(problem));
  TakeHeldRefusal();
}

void Attempts::Repeat(Candidate candidate, Duration pause, Time now) {
  if (!plan_.repeat) return given_up_.push_back(candidate);
  candidate.not_before = now + std::max(pause, PauseAfter(candidate.failures));
  ++candidate.failures;
  candidates_.push_back(candidate);
}

void Attempts::AddProblem(Problem problem) {
  for (Problem& one : result_.problems) {
    if (one.endpoint == problem.endpoint) return void(one = std::move(problem));
  }
  result_.problems.push_back(std::move(problem));
}

void Attempts::NoteError(const Reply& reply) {
  const protocol::Error* const error = ErrorIn(reply.typed);
  if (error == nullptr || CertaintyOf(reply.typed) == Certainty::kDecided) return;
  std::erase_if(result_.errors, [&](const AttemptError& one) {
    return one.endpoint == reply.endpoint && one.reason == error->reason;
  });
  result_.errors.push_back({reply.endpoint, error->reason, error->text});
}

AttemptsResult Attempts::Finish(Time now, bool cancelled) {
  if (router_ != nullptr && !cancelled) NoteEnd(now);
  for (const Asked& asked : std::exchange(asked_, {})) {
    // An attempt that was still connecting has sent nothing, so it counts as unreachable.
    const auto kind = asked.sent ? Problem::Kind::kSilent : Problem::Kind::kUnreachable;
    AddProblem({asked.candidate.endpoint, kind, asked.sent ? "" : "no answer"});
    result_.uncertain |= asked.sent;
  }
  if (!held_refusal_) held_refusal_ = std::move(denial_);
  if (!cancelled) TakeHeldRefusal();
  result_.cancelled = cancelled;
  result_.took = now - begun_at_;
  return std::move(result_);
}

}  // namespace tidemark::client
