#include "client_cli/calls/membership_waiter.h"

#include <algorithm>
#include <utility>

#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/calls/write_delivery.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

// The minimum time before the first progress message, and between two messages.
constexpr Duration kMinReportInterval = Duration::Millis(1'000);

// Returns the polling interval, which grows with the time already waited.
Duration PollIntervalAfter(Duration waited) {
  return std::clamp(waited / 8, Duration::Millis(50), Duration::Millis(1'000));
}

// Returns whether the node that is to leave has reported its removal. A removed node knows only of
// its own removal, and names itself only in the text.
bool HasReportedRemoval(const AwaitedChange& awaited_change,
                        const client::AttemptsResult& attempts) {
  using Kind = client::ChangeMember::Kind;
  return awaited_change.change &&
         (awaited_change.change->kind == Kind::kRemove ||
          awaited_change.change->kind == Kind::kReplace) &&
         std::ranges::any_of(attempts.errors, [&](const client::AttemptError& error) {
           return error.text.starts_with(Concat(awaited_change.change->node, " was removed"));
         });
}

// Returns the role that `replacement` has given to its new node, as a promotion or demotion. The
// member list shows that role only until the next change. After that, an old node that votes is
// evidence.
client::ChangeMember RoleOfNewNode(const client::ChangeMember& replacement, uint64_t accepted_index,
                                   const protocol::MembersOk& members) {
  using Kind = client::ChangeMember::Kind;
  const bool has_later_change = members.changed_at.value() > accepted_index;
  const bool is_voter =
      std::ranges::any_of(members.members, [&](const protocol::MemberState& member) {
        if (member.node == replacement.by) return member.target_role == MemberRole::kVoter;
        return has_later_change && member.node == replacement.node &&
               member.role == MemberRole::kVoter;
      });
  return {is_voter ? Kind::kPromote : Kind::kDemote, replacement.by};
}

}  // namespace

MembershipWaiter::WaitResult MembershipWaiter::Await(const AwaitedChange& awaited_change,
                                                     std::vector<size_t> endpoints) {
  endpoints_ = std::move(endpoints);
  accepted_index_ = awaited_change.accepted_index;
  completion_call_ = awaited_change.completion_call;
  role_of_new_node_.reset();
  has_any_node_replied_ = accepted_index_.has_value();
  is_changing_ = is_replacement_pending_ = false;
  started_at_ = reported_at_ = caller_->Now();
  while (true) {
    if (std::optional<WaitResult> result = PollMembers(awaited_change)) return *std::move(result);
    ReportProgress();
    if (!WaitBeforeNextPoll(awaited_change.deadline)) {
      return UnfinishedResult(Outcome::kInterrupted);
    }
    if (caller_->Now() >= awaited_change.deadline) {
      return UnfinishedResult(Outcome::kDeadlinePassed);
    }
  }
}

bool MembershipWaiter::WaitBeforeNextPoll(Time deadline) {
  const Time now = caller_->Now();
  const Duration waited = now - started_at_;
  if (completion_call_ && is_changing_ && now < deadline) {
    // Limit the blocking request's duration, so that progress is still reported periodically.
    const Duration timeout = std::clamp(waited, kMinReportInterval, Duration::Millis(8'000));
    completion_call_->plan = {{endpoints_.front()}, std::min(now + timeout, deadline), timeout};
    const client::AttemptsResult attempts = caller_->Run(*completion_call_).attempts;
    if (attempts.was_cancelled) return false;
    const auto* ok = ReplyAs<protocol::ChangeMemberOk>(attempts);
    is_replacement_pending_ =
        ok != nullptr && ok->is_changing && ok->change == protocol::ChangeMember::Kind::kReplace;
    if (attempts.has_final_reply && (ok == nullptr || !ok->is_changing)) {
      completion_call_.reset();  // resending would return the same reply at once
      return true;
    }
  }
  return caller_->PauseUntil(std::min(now + PollIntervalAfter(waited), deadline));
}

std::optional<MembershipWaiter::WaitResult> MembershipWaiter::PollMembers(
    const AwaitedChange& awaited_change) {
  if (!accepted_index_) return FindLastChange(awaited_change);
  const client::AttemptsResult attempts =
      RunRequest(client::SerializeRequest(client::ListMembers{}), std::nullopt);
  return ReplyAs<protocol::MembersOk>(attempts)
             ? EvaluateMemberList(awaited_change, *attempts.reply)
             : OnPollFailed(awaited_change, attempts);
}

// Finds the latest accepted change. Does a linearizable read first, because a partitioned or just
// started node may have an outdated member list.
std::optional<MembershipWaiter::WaitResult> MembershipWaiter::FindLastChange(
    const AwaitedChange& awaited_change) {
  const client::AttemptsResult read_attempts =
      RunRequest(R"({"type": "read", "key": ""})", std::nullopt, awaited_change.read_timeout);
  if (!read_attempts.reply || !client::WasEvaluated(read_attempts.reply->decoded)) {
    return OnPollFailed(awaited_change, read_attempts);
  }
  const client::AttemptsResult attempts =
      RunRequest(client::SerializeRequest(client::ListMembers{}), read_attempts.reply->endpoint);
  const auto* members = ReplyAs<protocol::MembersOk>(attempts);
  // If the member list did not arrive, start over.
  if (members == nullptr) {
    return attempts.was_cancelled ? OnPollFailed(awaited_change, attempts) : std::nullopt;
  }
  accepted_index_ = members->changed_at.value();
  return EvaluateMemberList(awaited_change, *attempts.reply);
}

client::AttemptsResult MembershipWaiter::RunRequest(std::string body,
                                                    std::optional<size_t> only_endpoint,
                                                    Duration timeout) {
  constexpr Duration kHedgeDelay = Duration::Millis(500);
  client::Call call;
  call.body = std::move(body);
  call.plan = caller_->MakePlan(only_endpoint ? std::vector{*only_endpoint} : endpoints_, timeout);
  call.plan.attempt_timeout = kHedgeDelay;
  call.plan.then_try_all_endpoints = !only_endpoint;
  client::AttemptsResult attempts = caller_->Run(std::move(call)).attempts;
  has_any_node_replied_ |= attempts.reply.has_value();
  return attempts;
}

std::optional<MembershipWaiter::WaitResult> MembershipWaiter::OnPollFailed(
    const AwaitedChange& awaited_change, const client::AttemptsResult& attempts) {
  if (attempts.was_cancelled) return UnfinishedResult(Outcome::kInterrupted);
  if (!attempts.reply) {
    remaining_work_ = client::DescribeProblems(attempts, endpoint_names_);
    if (has_any_node_replied_) return std::nullopt;
    // Give up if no node has ever replied and the addresses or token seem wrong, since waiting
    // cannot help.
    const std::string_view reason = NoReplyReason(attempts);
    if (reason == "unreachable") return UnfinishedResult(Outcome::kUnreachable);
    if (reason == "denied") return UnfinishedResult(Outcome::kFailed);
    return std::nullopt;
  }
  const protocol::Error* error = client::FindError(attempts.reply->decoded);
  remaining_work_ = error == nullptr ? "an unexpected answer" : error->text;
  const bool have_all_left =
      error != nullptr && error->reason == protocol::Reason::kRemoved && attempts.problems.empty();
  if (have_all_left && !is_replacement_pending_ && HasReportedRemoval(awaited_change, attempts)) {
    return WaitResult{Outcome::kComplete, "", {}};
  }
  if (have_all_left || attempts.has_final_reply) {
    return WaitResult{Outcome::kFailed, remaining_work_, {}};
  }
  return std::nullopt;
}

std::optional<MembershipWaiter::WaitResult> MembershipWaiter::EvaluateMemberList(
    const AwaitedChange& awaited_change, const client::Reply& reply) {
  const auto& members = std::get<protocol::MembersOk>(reply.decoded.body);
  const bool knows_change = members.changed_at.value() >= *accepted_index_;
  // Switch nodes if this one is behind or has no leader, since it may be partitioned.
  ChooseNextEndpoint(reply.endpoint, knows_change && !members.leader.empty());
  if (!knows_change) return std::nullopt;
  is_replacement_pending_ = false;
  MemberProgress progress = ProgressOf(awaited_change.change, members);
  if (awaited_change.change &&
      awaited_change.change->kind == client::ChangeMember::Kind::kReplace) {
    if (!role_of_new_node_) {
      role_of_new_node_ = RoleOfNewNode(*awaited_change.change, *accepted_index_, members);
    }
    MemberProgress new_node_progress = ProgressOf(role_of_new_node_, members);
    if (new_node_progress.state == MemberProgress::State::kUndone) {
      progress = std::move(new_node_progress);
    }
  }
  remaining_work_ = std::move(progress.description);
  switch (progress.state) {
    case MemberProgress::State::kInProgress:
      is_changing_ = true;
      return std::nullopt;
    case MemberProgress::State::kComplete:
      return WaitResult{Outcome::kComplete, "", reply};
    case MemberProgress::State::kUndone:
      return WaitResult{.outcome = Outcome::kFailed,
                        .error_or_remaining_work =
                            Concat("another change has undone this one: ", remaining_work_),
                        .members_reply = {},
                        .was_undone = true};
  }
  return std::nullopt;
}

void MembershipWaiter::ChooseNextEndpoint(size_t last_endpoint, bool should_stay) {
  // A host name may have resolved to further addresses since the wait began.
  if (std::ranges::count(endpoints_, last_endpoint) == 0) endpoints_.push_back(last_endpoint);
  const auto last_position = std::ranges::find(endpoints_, last_endpoint);
  std::ranges::rotate(endpoints_, should_stay ? last_position : last_position + 1);
}

// Reports progress. Repeats an unchanged message whenever the elapsed time has doubled.
void MembershipWaiter::ReportProgress() {
  const Time now = caller_->Now();
  if (remaining_work_.empty() || now < reported_at_ + kMinReportInterval) return;
  if (remaining_work_ == last_reported_work_ &&
      now - started_at_ < (reported_at_ - started_at_) * 2) {
    return;
  }
  last_reported_work_ = remaining_work_;
  reported_at_ = now;
  on_progress_(now - started_at_, remaining_work_);
}

}  // namespace tidemark::cli
