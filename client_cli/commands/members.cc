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
#include "client_cli/shell/membership_waiter.h"
#include "client_cli/waiting_caller.h"
#include "common/base/concat.h"
#include "common/base/time.h"

namespace tidemark::cli {
namespace {

// In a local cluster, starts the node that `change` adds. On failure, prints the error and returns
// false.
bool StartNewNode(const client::ChangeMember& change, WaitingCaller* caller,
                  ClusterControl* cluster, Printer* out) {
  using Kind = client::ChangeMember::Kind;
  if (change.kind != Kind::kAdd && change.kind != Kind::kReplace) return true;
  const size_t known = cluster->nodes().size();
  const absl::Status started =
      cluster->StartNew(change.kind == Kind::kAdd ? change.node : change.by);
  for (size_t i = known; i < cluster->nodes().size(); ++i) caller->AddNode();
  if (!started.ok()) out->Fail("cannot_start", started);
  return started.ok();
}

// Returns whether the cluster has accepted the change.
bool SendChange(const client::ChangeMember& change, const Sender& sender, const NodeFinder& finder,
                ClusterControl* cluster, WriteSender* writes, Printer* out) {
  // Require a node name: a role can move to another node at any time, and these changes are hard to
  // undo.
  if (change.kind != client::ChangeMember::Kind::kAdd && finder.IsRole(change.node)) {
    out->Fail("unknown_node", Concat("a change of the members needs a node's name, not \"",
                                     change.node, "\": `members` shows the names"));
    return false;
  }
  if (!StartNewNode(change, sender.caller(), cluster, out) || !writes->Send(change)) return false;
  cluster->MembersChange(change);
  return true;
}

// Returns the members, after a linearizable read has brought the node up to date. On failure,
// prints the error and returns nullopt.
std::optional<protocol::MembersOk> CurrentMembers(const Sender& sender, ReplyPrinter* replies) {
  client::Call read = sender.CallFor(kReadOfNoKey);
  read.plan.repeat = true;
  client::AttemptsResult attempts = sender.Run(std::move(read));
  if (attempts.reply && client::HasSeenTheState(attempts.reply->typed)) {
    client::Call list = sender.CallFor(client::TextOf(client::ListMembers{}),
                                       {attempts.reply->endpoint}, sender.timeout());
    list.plan.then_all = list.plan.is_routed = false;
    attempts = sender.Run(std::move(list));
  }
  if (const auto* const members = ReplyAs<protocol::MembersOk>(attempts)) return *members;
  replies->Report(attempts);
  return std::nullopt;
}

void ReportUnfinished(std::string_view reason, const MembersWait::Result& result,
                      ReplyPrinter* replies) {
  replies->out()->RaiseExitStatus(kUnknown);
  replies->ReportFailure(
      reason,
      Concat(result.text, result.text.empty() ? "" : "; ",
             result.changing ? "the members still change"
                             : "it is not known whether the members still change",
             ", and `members --wait` waits for the end"),
      std::nullopt);
}

void AwaitMembers(AwaitedMembers awaited, const ShellOptions& options, const Sender& sender,
                  ReplyPrinter* replies) {
  Printer* const out = replies->out();
  awaited.longest_read = std::max(awaited.longest_read, options.timeout);
  if (options.change_timeout) awaited.deadline = sender.Now() + *options.change_timeout;
  MembersWait wait(
      sender.caller(), &sender.words(), [&](Duration waited, const std::string& to_do) {
        if (!options.terminal && !options.watched) return;
        out->PrintNote(Concat("waiting for ", waited.ToMillis() / 1000, " s: ", to_do));
      });
  const MembersWait::Result result = wait.Await(awaited, sender.Endpoints());
  // In bare output, a change prints only its session token, so omit the member list.
  const bool reported = awaited.change && out->format() == OutputFormat::kBare;
  switch (result.end) {
    case MembersWait::End::kComplete:
      if (!result.members || reported) return;
      return replies->ReportReply({sender.nodes()[result.members->endpoint]}, *result.members);
    case MembersWait::End::kFailed:
      // Report the membership change as unfinished, not as failed. The cluster has accepted it and
      // continues with it, although the client could not follow its progress.
      if (awaited.change && !result.undone)
        return ReportUnfinished("change_failed", result, replies);
      return out->Fail("change_failed", result.text);
    case MembersWait::End::kUnreachable:
      out->RaiseExitStatus(kUnreachable);
      return replies->ReportFailure("unreachable", result.text, std::nullopt);
    case MembersWait::End::kTooLate:
      return ReportUnfinished("still_changing", result, replies);
    case MembersWait::End::kInterrupted:
      return ReportUnfinished("interrupted", result, replies);
  }
}

}  // namespace

void RunShowMembers(const ShowMembers& members, const ShellOptions& options, const Sender& sender,
                    ReplyPrinter* replies) {
  if (members.wait) return AwaitMembers({}, options, sender, replies);
  replies->Report(sender.Run(sender.CallFor(client::TextOf(client::ListMembers{}))));
}

void RunChangeMember(const client::ChangeMember& change, const Sender& sender,
                     const NodeFinder& finder, ClusterControl* cluster, WriteSender* writes,
                     Printer* out) {
  SendChange(change, sender, finder, cluster, writes, out);
}

void RunCompleteChange(const CompleteChange& command, const ShellOptions& options,
                       const Sender& sender, const NodeFinder& finder, ClusterControl* cluster,
                       WriteSender* writes, ReplyPrinter* replies) {
  if (!SendChange(command.change, sender, finder, cluster, writes, replies->out())) return;
  const SlowCallScope quiet = sender.caller()->ExpectSlowCalls();
  AwaitMembers({.change = command.change,
                .accepted_at = writes->delivery().commit_index(),
                .repetition = writes->delivery().Repetition(command.change)},
               options, sender, replies);
}

void RunAddIfMissing(const AddIfMissing& command, const ShellOptions& options, const Sender& sender,
                     const NodeFinder& finder, ClusterControl* cluster, WriteSender* writes,
                     ReplyPrinter* replies) {
  Printer* const out = replies->out();
  const std::optional<protocol::MembersOk> current = CurrentMembers(sender, replies);
  if (!current) return;
  client::ChangeMember change = command.change;
  const auto member =
      std::ranges::find(current->members, change.node, &protocol::MemberState::node);
  if (member == current->members.end() || !member->wanted) {
    return command.wait
               ? RunCompleteChange({change}, options, sender, finder, cluster, writes, replies)
               : RunChangeMember(change, sender, finder, cluster, writes, out);
  }
  const bool votes = member->wanted == MemberRole::kVoter;
  const std::string text = Concat(
      change.node, " was already added as a ", votes ? "voter" : "learner",
      member->peer_address.empty() ? "" : " at ", member->peer_address, "; nothing was changed");
  if (out->format() == OutputFormat::kBare) {
    out->PrintNote(text);
  } else {
    out->Print(text, {TypeMember("already_member"), TextMember("node", change.node)});
  }
  change.role = votes ? client::Role::kVoter : client::Role::kLearner;
  if (!command.wait) return;
  AwaitMembers({.change = change, .accepted_at = current->changed_at.value()}, options, sender,
               replies);
}

void RunTransfer(const Transfer& transfer, const Sender& sender, const NodeFinder& finder,
                 ReplyPrinter* replies) {
  std::string to = transfer.to;
  if (to == "follower" && finder.IsRole(to)) {
    to.clear();  // let the leader pick the follower
  } else if (finder.IsRole(to)) {
    const std::optional<size_t> leader = finder.FindByRole(to);
    if (!leader) return;
    to = sender.nodes()[*leader];
  }
  client::Call call = sender.CallFor(client::TextOf(client::TransferLeader{to}));
  replies->ReportChange(sender.RunAtMember(std::move(call)),
                        "the leadership may still be handed over");
}

}  // namespace tidemark::cli
