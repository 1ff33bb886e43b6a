#include "client_cli/shell/membership_waiter.h"

#include <algorithm>
#include <utility>

#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/shell/write_delivery.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

// The minimum time before the first progress message, and between two messages.
constexpr Duration kBetweenWords = Duration::Millis(1'000);

// Returns the polling interval, which grows with the time already waited.
Duration PauseAfter(Duration waited) {
  return std::clamp(waited / 8, Duration::Millis(50), Duration::Millis(1'000));
}

// Returns whether the node that is to leave has reported its removal. A removed node knows only of
// its own removal, and names itself only in the text.
bool HasLeft(const AwaitedMembers& awaited, const client::AttemptsResult& attempts) {
  using Kind = client::ChangeMember::Kind;
  return awaited.change &&
         (awaited.change->kind == Kind::kRemove || awaited.change->kind == Kind::kReplace) &&
         std::ranges::any_of(attempts.errors, [&](const client::AttemptError& error) {
           return error.text.starts_with(Concat(awaited.change->node, " was removed"));
         });
}

// Returns the role that `replace` has given to its new node, as a promotion or demotion. The member
// list shows that role only until the next change. After that, an old node that votes is evidence.
client::ChangeMember RoleOfNewNode(const client::ChangeMember& replace, uint64_t accepted_at,
                                   const protocol::MembersOk& members) {
  using Kind = client::ChangeMember::Kind;
  const bool has_changed = members.changed_at.value() > accepted_at;
  const bool votes = std::ranges::any_of(members.members, [&](const protocol::MemberState& one) {
    if (one.node == replace.by) return one.wanted == MemberRole::kVoter;
    return has_changed && one.node == replace.node && one.role == MemberRole::kVoter;
  });
  return {votes ? Kind::kPromote : Kind::kDemote, replace.by};
}

}  // namespace

MembersWait::Result MembersWait::Await(const AwaitedMembers& awaited,
                                       std::vector<size_t> endpoints) {
  endpoints_ = std::move(endpoints);
  accepted_at_ = awaited.accepted_at;
  repetition_ = awaited.repetition;
  role_of_new_node_.reset();
  answered_ = accepted_at_.has_value();
  changing_ = lacks_replacement_ = false;
  begun_at_ = reported_at_ = caller_->Now();
  while (true) {
    if (std::optional<Result> result = Ask(awaited)) return *std::move(result);
    ReportNodeEvents();
    if (!Pause(awaited.deadline)) return Unfinished(End::kInterrupted);
    if (caller_->Now() >= awaited.deadline) return Unfinished(End::kTooLate);
  }
}

bool MembersWait::Pause(Time deadline) {
  const Time now = caller_->Now();
  const Duration waited = now - begun_at_;
  if (repetition_ && changing_ && now < deadline) {
    // Limit the blocking request's duration, so that progress is still reported periodically.
    const Duration longest = std::clamp(waited, kBetweenWords, Duration::Millis(8'000));
    repetition_->plan = {{endpoints_.front()}, std::min(now + longest, deadline), longest};
    const client::AttemptsResult attempts = caller_->Run(*repetition_).attempts;
    if (attempts.cancelled) return false;
    const auto* ok = ReplyAs<protocol::ChangeMemberOk>(attempts);
    lacks_replacement_ =
        ok != nullptr && ok->changing && ok->change == protocol::ChangeMember::Kind::kReplace;
    if (attempts.decided && (ok == nullptr || !ok->changing)) {
      repetition_.reset();  // resending would return the same reply at once
      return true;
    }
  }
  return caller_->PauseUntil(std::min(now + PauseAfter(waited), deadline));
}

std::optional<MembersWait::Result> MembersWait::Ask(const AwaitedMembers& awaited) {
  if (!accepted_at_) return FindLastChange(awaited);
  const client::AttemptsResult attempts = Run(client::TextOf(client::ListMembers{}), std::nullopt);
  return ReplyAs<protocol::MembersOk>(attempts) ? Judge(awaited, *attempts.reply)
                                                : Fail(awaited, attempts);
}

// Finds the latest accepted change. Does a linearizable read first, because a partitioned or just
// started node may have an outdated member list.
std::optional<MembersWait::Result> MembersWait::FindLastChange(const AwaitedMembers& awaited) {
  const client::AttemptsResult read =
      Run(R"({"type": "read", "key": ""})", std::nullopt, awaited.longest_read);
  if (!read.reply || !client::HasSeenTheState(read.reply->typed)) return Fail(awaited, read);
  const client::AttemptsResult attempts =
      Run(client::TextOf(client::ListMembers{}), read.reply->endpoint);
  const auto* members = ReplyAs<protocol::MembersOk>(attempts);
  // If the member list did not arrive, start over.
  if (members == nullptr) return attempts.cancelled ? Fail(awaited, attempts) : std::nullopt;
  accepted_at_ = members->changed_at.value();
  return Judge(awaited, *attempts.reply);
}

client::AttemptsResult MembersWait::Run(std::string body, std::optional<size_t> only,
                                        Duration longest) {
  constexpr Duration kTimeout = Duration::Millis(500);
  client::Call call;
  call.body = std::move(body);
  call.plan = caller_->PlanFor(only ? std::vector{*only} : endpoints_, longest);
  call.plan.attempt_timeout = kTimeout;
  call.plan.then_all = !only;
  client::AttemptsResult attempts = caller_->Run(std::move(call)).attempts;
  answered_ |= attempts.reply.has_value();
  return attempts;
}

std::optional<MembersWait::Result> MembersWait::Fail(const AwaitedMembers& awaited,
                                                     const client::AttemptsResult& attempts) {
  if (attempts.cancelled) return Unfinished(End::kInterrupted);
  if (!attempts.reply) {
    to_do_ = client::DescribeProblems(attempts, words_);
    if (answered_) return std::nullopt;
    // Give up if no node has ever replied and the addresses or token seem wrong, since waiting
    // cannot help.
    const std::string_view reason = ReasonOf(attempts);
    if (reason == "unreachable") return Unfinished(End::kUnreachable);
    if (reason == "denied") return Unfinished(End::kFailed);
    return std::nullopt;
  }
  const protocol::Error* error = client::ErrorIn(attempts.reply->typed);
  to_do_ = error == nullptr ? "an unexpected answer" : error->text;
  const bool all_left =
      error != nullptr && error->reason == protocol::Reason::kRemoved && attempts.problems.empty();
  if (all_left && !lacks_replacement_ && HasLeft(awaited, attempts))
    return Result{End::kComplete, "", {}};
  if (all_left || attempts.decided) return Result{End::kFailed, to_do_, {}};
  return std::nullopt;
}

std::optional<MembersWait::Result> MembersWait::Judge(const AwaitedMembers& awaited,
                                                      const client::Reply& reply) {
  const auto& members = std::get<protocol::MembersOk>(reply.typed.body);
  const bool knows = members.changed_at.value() >= *accepted_at_;
  // Switch nodes if this one is behind or has no leader, since it may be partitioned.
  ChooseNext(reply.endpoint, knows && !members.leader.empty());
  if (!knows) return std::nullopt;
  lacks_replacement_ = false;
  MemberProgress progress = ProgressOf(awaited.change, members);
  if (awaited.change && awaited.change->kind == client::ChangeMember::Kind::kReplace) {
    if (!role_of_new_node_)
      role_of_new_node_ = RoleOfNewNode(*awaited.change, *accepted_at_, members);
    MemberProgress of_new_node = ProgressOf(role_of_new_node_, members);
    if (of_new_node.state == MemberProgress::State::kUndone) progress = std::move(of_new_node);
  }
  to_do_ = std::move(progress.text);
  switch (progress.state) {
    case MemberProgress::State::kGoesOn:
      changing_ = true;
      return std::nullopt;
    case MemberProgress::State::kComplete:
      return Result{End::kComplete, "", reply};
    case MemberProgress::State::kUndone:
      return Result{.end = End::kFailed,
                    .text = Concat("another change has undone this one: ", to_do_),
                    .members = {},
                    .undone = true};
  }
  return std::nullopt;
}

void MembersWait::ChooseNext(size_t answered, bool same) {
  // A host name may have resolved to further addresses since the wait began.
  if (std::ranges::count(endpoints_, answered) == 0) endpoints_.push_back(answered);
  const auto at = std::find(endpoints_.begin(), endpoints_.end(), answered);
  std::rotate(endpoints_.begin(), same ? at : at + 1, endpoints_.end());
}

// Reports progress. Repeats an unchanged message whenever the elapsed time has doubled.
void MembersWait::ReportNodeEvents() {
  const Time now = caller_->Now();
  if (to_do_.empty() || now < reported_at_ + kBetweenWords) return;
  if (to_do_ == reported_ && now - begun_at_ < (reported_at_ - begun_at_) * 2) return;
  reported_ = to_do_;
  reported_at_ = now;
  tell_(now - begun_at_, to_do_);
}

}  // namespace tidemark::cli
