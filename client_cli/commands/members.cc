#include "client_cli/commands/members.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "client/core.h"
#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/calls/membership_waiter.h"
#include "client_cli/calls/waiting_caller.h"
#include "common/base/concat.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

// In a local cluster, starts the node that `change` adds. On failure, prints the error and returns
// false.
bool StartNodeForChange(const client::ChangeMember& change, WaitingCaller* caller,
                        ClusterControl* cluster, Printer* out) {
  using Kind = client::ChangeMember::Kind;
  if (change.kind != Kind::kAdd && change.kind != Kind::kReplace) return true;
  const size_t old_node_count = cluster->node_names().size();
  const absl::Status start_status =
      cluster->StartNewNode(change.kind == Kind::kAdd ? change.node : change.by);
  for (size_t i = old_node_count; i < cluster->node_names().size(); ++i) caller->AddNode();
  if (!start_status.ok()) out->Fail("cannot_start", start_status);
  return start_status.ok();
}

// Returns whether the cluster has accepted the change.
bool SendMemberChange(const client::ChangeMember& change, const Sender& sender,
                      const NodeFinder& finder, ClusterControl* cluster, WriteSender* write_sender,
                      Printer* out) {
  // Require a node name: a role can move to another node at any time, and these changes are hard to
  // undo.
  if (change.kind != client::ChangeMember::Kind::kAdd && finder.IsRole(change.node)) {
    out->Fail("unknown_node", Concat("a change of the members needs a node's name, not \"",
                                     change.node, "\": `members` shows the names"));
    return false;
  }
  if (!StartNodeForChange(change, sender.caller(), cluster, out) || !write_sender->Send(change)) {
    return false;
  }
  cluster->OnMembershipChangeAccepted(change);
  return true;
}

// Returns the members, after a linearizable read has brought the node up to date. On failure,
// prints the error and returns nullopt.
std::optional<protocol::MembersOk> FetchCurrentMembers(const Sender& sender,
                                                       ReplyPrinter* reply_printer) {
  client::Call read = sender.MakePlannedCall(kLinearizableRead);
  read.plan.should_retry = true;
  client::AttemptsResult attempts = sender.Run(std::move(read));
  if (attempts.reply && client::WasEvaluated(attempts.reply->decoded)) {
    client::Call list_call = sender.MakePlannedCall(client::SerializeRequest(client::ListMembers{}),
                                                    {attempts.reply->endpoint}, sender.timeout());
    list_call.plan.then_try_all_endpoints = list_call.plan.is_routed = false;
    attempts = sender.Run(std::move(list_call));
  }
  if (const auto* const members = ReplyAs<protocol::MembersOk>(attempts)) return *members;
  reply_printer->ReportResult(attempts);
  return std::nullopt;
}

void ReportUnfinishedChange(std::string_view reason, const MembershipWaiter::WaitResult& result,
                            ReplyPrinter* reply_printer) {
  reply_printer->out()->RaiseExitStatus(kOutcomeUnknown);
  reply_printer->ReportFailure(
      reason,
      Concat(result.error_or_remaining_work, result.error_or_remaining_work.empty() ? "" : "; ",
             result.is_changing ? "the members still change"
                                : "it is not known whether the members still change",
             ", and `members --wait` waits for the end"),
      std::nullopt);
}

void AwaitMembershipChange(AwaitedChange awaited_change, const ShellOptions& options,
                           const Sender& sender, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  awaited_change.read_timeout = std::max(awaited_change.read_timeout, options.timeout);
  if (options.explicit_timeout) awaited_change.deadline = sender.Now() + *options.explicit_timeout;
  MembershipWaiter waiter(
      sender.caller(), &sender.endpoint_names(),
      [&](Duration waited, const std::string& remaining_work) {
        // A script may wait for a node that it would start next, so its log must show a long wait.
        constexpr Duration kQuietInScripts = Duration::Millis(4'000);
        const bool is_watched = options.is_interactive || options.is_stderr_terminal;
        if (!is_watched && waited < kQuietInScripts) return;
        out->PrintNote(Concat("waiting for ", waited.ToMillis() / 1000, " s: ", remaining_work,
                              awaited_change.change ? " (--no-wait skips this wait)" : ""));
      });
  const MembershipWaiter::WaitResult result =
      waiter.Await(awaited_change, sender.EndpointsInOrder());
  // In bare output, a change prints only its session token, so omit the member list.
  const bool omits_member_list = awaited_change.change && out->format() == OutputFormat::kBare;
  switch (result.outcome) {
    case MembershipWaiter::Outcome::kComplete:
      if (!result.members_reply || omits_member_list) return;
      return reply_printer->ReportReply({sender.node_names()[result.members_reply->endpoint]},
                                        *result.members_reply);
    case MembershipWaiter::Outcome::kFailed:
      // Report the membership change as unfinished, not as failed. The cluster has accepted it and
      // continues with it, although the client could not follow its progress.
      if (awaited_change.change && !result.was_undone) {
        return ReportUnfinishedChange("change_failed", result, reply_printer);
      }
      return out->Fail("change_failed", result.error_or_remaining_work);
    case MembershipWaiter::Outcome::kUnreachable:
      out->RaiseExitStatus(kUnreachable);
      return reply_printer->ReportFailure("unreachable", result.error_or_remaining_work,
                                          std::nullopt);
    case MembershipWaiter::Outcome::kDeadlinePassed:
      return ReportUnfinishedChange("still_changing", result, reply_printer);
    case MembershipWaiter::Outcome::kInterrupted:
      return ReportUnfinishedChange("interrupted", result, reply_printer);
  }
}

}  // namespace

void RunShowMembers(const ShowMembers& members, const ShellOptions& options, const Sender& sender,
                    ReplyPrinter* reply_printer) {
  if (members.wait) return AwaitMembershipChange({}, options, sender, reply_printer);
  reply_printer->ReportResult(
      sender.Run(sender.MakePlannedCall(client::SerializeRequest(client::ListMembers{}))));
}

void RunChangeMember(const client::ChangeMember& change, const Sender& sender,
                     const NodeFinder& finder, ClusterControl* cluster, WriteSender* write_sender,
                     Printer* out) {
  SendMemberChange(change, sender, finder, cluster, write_sender, out);
}

void RunChangeMemberAndWait(const ChangeMemberAndWait& command, const ShellOptions& options,
                            const Sender& sender, const NodeFinder& finder, ClusterControl* cluster,
                            WriteSender* write_sender, ReplyPrinter* reply_printer) {
  if (!SendMemberChange(command.change, sender, finder, cluster, write_sender,
                        reply_printer->out())) {
    return;
  }
  const SlowCallScope no_slow_reports = sender.caller()->SuppressSlowCallReports();
  AwaitMembershipChange(
      {.change = command.change,
       .accepted_index = write_sender->delivery().commit_index(),
       .completion_call = write_sender->delivery().MakeCompletionWaitCall(command.change)},
      options, sender, reply_printer);
}

void RunAddMemberIfMissing(const AddMemberIfMissing& command, const ShellOptions& options,
                           const Sender& sender, const NodeFinder& finder, ClusterControl* cluster,
                           WriteSender* write_sender, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  const std::optional<protocol::MembersOk> current_members =
      FetchCurrentMembers(sender, reply_printer);
  if (!current_members) return;
  client::ChangeMember change = command.change;
  const auto member =
      std::ranges::find(current_members->members, change.node, &protocol::MemberState::node);
  if (member == current_members->members.end() || !member->target_role) {
    return command.wait ? RunChangeMemberAndWait({change}, options, sender, finder, cluster,
                                                 write_sender, reply_printer)
                        : RunChangeMember(change, sender, finder, cluster, write_sender, out);
  }
  const bool is_voter = member->target_role == MemberRole::kVoter;
  const std::string text = Concat(
      change.node, " was already added as a ", is_voter ? "voter" : "learner",
      member->peer_address.empty() ? "" : " at ", member->peer_address, "; nothing was changed");
  if (out->format() == OutputFormat::kBare) {
    out->PrintNote(text);
  } else {
    out->PrintResult(text, {TypeField("already_member"), TextField("node", change.node)});
  }
  change.role = is_voter ? client::Role::kVoter : client::Role::kLearner;
  if (!command.wait) return;
  AwaitMembershipChange({.change = change, .accepted_index = current_members->changed_at.value()},
                        options, sender, reply_printer);
}

void RunTransfer(const TransferLeadership& transfer, const Sender& sender, const NodeFinder& finder,
                 ReplyPrinter* reply_printer) {
  std::string target_node = transfer.target_node;
  if (target_node == "follower" && finder.IsRole(target_node)) {
    target_node.clear();  // let the leader pick the follower
  } else if (finder.IsRole(target_node)) {
    const std::optional<size_t> leader = finder.FindByRole(target_node);
    if (!leader) return;
    target_node = sender.node_names()[*leader];
  }
  client::Call call =
      sender.MakePlannedCall(client::SerializeRequest(client::TransferLeader{target_node}));
  reply_printer->ReportAdminChange(sender.RunAtMember(std::move(call)),
                                   "the leadership may still be handed over");
}

}  // namespace tidemark::cli
