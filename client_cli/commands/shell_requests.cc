// The shell: sends requests to the nodes and reports their answers.
#include <algorithm>
#include <utility>
#include <variant>

#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/output/keys.h"
#include "client_cli/shell/shell.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/base/status_text.h"

namespace tidemark::cli {
namespace {

using json::Json;

constexpr char kReadOfNoKey[] = R"({"type": "read", "key": ""})";

Json ToJson(const client::WriteId& id) {
  std::string tag;
  AppendHex(id.tag, 16, &tag);
  return Json::Object(
      {{"writer", Json::Number(id.writer)}, {"seq", Json::Number(id.seq)}, TextMember("tag", tag)});
}

// Returns how long the node may wait before it even starts to ask the leader.
Duration MaxWait(const client::ReadRequest& request) {
  return std::visit(Overloaded{[](const Read&) { return Duration{0}; },
                               [](const RywRead& read) {
                                 const std::chrono::milliseconds none(0);
                                 return Duration::Millis(read.max_wait.value_or(none).count());
                               }},
                    request);
}

std::string WhyItFailed(const client::AttemptsResult& attempts,
                        const client::EndpointWords& words) {
  if (!attempts.reply) return client::DescribeProblems(attempts, words);
  const std::string others = client::SummarizeProblems(attempts, words);
  return Concat(others, others.empty() ? "" : "; ", client::ErrorTextIn(attempts.reply->typed));
}

// The user may not have typed that request.
std::string WhatIsUnanswered(const ClusterControl& cluster) {
  const std::string requests = cluster.UnansweredRequests();
  return requests.empty() ? "" : Concat("; no answer came to ", requests);
}

// Tidemark's nodes serve a read, or say that they cannot do so yet.
bool ShowsAnotherProgram(const client::AttemptsResult& attempts) {
  if (!attempts.reply) return true;
  const protocol::Reply& reply = attempts.reply->typed;
  return !client::HasSeenTheState(reply) && !client::IsFailureOfNode(reply);
}

}  // namespace

absl::Status Shell::CatchUp() {
  if (caught_up_) return absl::OkStatus();
  client::Call call = CallFor(kReadOfNoKey, Endpoints(), options_.timeout);
  call.session = session_;
  call.plan.repeat = true;
  const client::AttemptsResult attempts = caller_->Run(std::move(call)).attempts;
  caught_up_ = attempts.reply && client::HasSeenTheState(attempts.reply->typed);
  if (caught_up_) {
    if (!chosen_) in_use_ = attempts.reply->endpoint;  // the first may be a member no more
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      Concat("nothing can be read until a leader confirms what was written before this start: ",
             WhyItFailed(attempts, cluster_->words()), WhatIsUnanswered(*cluster_)));
}

client::AttemptsResult Shell::ProbeNodes() {
  // At Tidemark's nodes it is linearizable, and its reply has a session token.
  constexpr char kProbe[] = R"({"type": "ryw_read", "key": "", "last_write_index": 0, )"
                            R"("prefer_follower": false, "max_staleness_ms": 0, "session": {}})";
  // Other nodes may drop or refuse a request unless they lead.
  constexpr Duration kPause = Duration::Millis(50);
  constexpr size_t kSilentTurns = 3;  // after which the nodes seem to ignore the request
  const Duration patience =
      std::min(options_.timeout, std::max(Duration::Millis(2'000), options_.timeout / 6));
  const Time deadline = caller_->Now() + options_.timeout;
  client::AttemptsResult attempts;
  size_t turn = 0;
  probing_ = true;
  do {
    const size_t endpoint = (in_use_ + turn++) % nodes().size();
    client::AttemptsResult next = caller_->Run(CallFor(kProbe, {endpoint}, patience)).attempts;
    expects_silence_ = true;  // the user is told only once
    const bool is_silent = !next.reply && ReasonOf(next) == "no_answer";
    if (!is_silent || !attempts.reply) attempts = std::move(next);
    if (attempts.decided || (!attempts.reply && (!is_silent || turn == kSilentTurns))) break;
  } while (caller_->Now() + kPause < deadline && caller_->PauseUntil(caller_->Now() + kPause));
  probing_ = expects_silence_ = false;
  lacks_reads_ = ShowsAnotherProgram(attempts) && !attempts.cancelled;
  if (attempts.decided && client::HasSeenTheState(attempts.reply->typed) &&
      !attempts.reply->typed.session) {
    delivery_.ExpectPlainNodes();
  }
  return attempts;
}

void Shell::AwaitLeader() {
  if (options_.any_program) delivery_.AllowPlainNodes();
  if (options_.resumed) {
    if (const absl::Status done = CatchUp(); !done.ok()) out_.PrintNote(MessageOf(done));
    return;
  }
  client::Call call = CallFor(kReadOfNoKey, {in_use_}, options_.timeout);
  if (options_.mode == Mode::kReplayable) {
    // In a transcript, the missing key would look like a failure.
    call.body = R"({"type": "scan", "limit": 1, "max_staleness_ms": 0})";
    cluster_->Type("The client's own first read, which makes the nodes elect a leader");
  }
  const bool probes = options_.any_program && options_.mode != Mode::kReplayable;
  client::AttemptsResult attempts = probes ? ProbeNodes() : caller_->Run(call).attempts;
  const protocol::Error* const error =
      attempts.reply ? client::ErrorIn(attempts.reply->typed) : nullptr;
  if (!probes && error != nullptr &&
      error->code == protocol::ErrorCode::kNotSupported) {  // an earlier release
    attempts = caller_->Run(CallFor(kReadOfNoKey, {in_use_}, options_.timeout)).attempts;
  }
  if (options_.any_program && ShowsAnotherProgram(attempts)) {
    delivery_.SuspectPlainNodes();
    if (!attempts.reply && !attempts.cancelled) return ReportUnansweredStart(attempts);
  }
  if (attempts.decided) return;
  out_.PrintNote(
      Concat("the cluster has no leader yet: ", WhyItFailed(attempts, cluster_->words())));
}

void Shell::ReportUnansweredStart(const client::AttemptsResult& attempts) {
  const std::string requests = cluster_->UnansweredRequests();
  const std::string ends = cluster_->ReviveNodes();
  out_.PrintNote(
      requests.empty()
          ? Concat("the cluster has no leader yet: ", WhyItFailed(attempts, cluster_->words()))
          : Concat("no answer came to ", requests,
                   ", which the client sends at its start to wait for a leader",
                   lacks_reads_ ? "; `get` needs that request, but `write` may work" : ""));
  if (!ends.empty()) out_.PrintNote(ends);
}

client::Call Shell::CallFor(std::string body, std::vector<size_t> endpoints,
                            Duration timeout) const {
  client::Call call;
  call.body = std::move(body);
  return Planned(std::move(call), std::move(endpoints), timeout);
}

client::Call Shell::Planned(client::Call call, std::vector<size_t> endpoints,
                            Duration timeout) const {
  const bool is_routed = IsRouted() && endpoints == Endpoints();
  call.plan = caller_->PlanFor(std::move(endpoints), timeout);
  call.plan.is_routed = is_routed;
  call.plan.then_all = call.plan.endpoints.size() == nodes().size();
  return call;
}

void Shell::Do(const client::WriteRequest& request) { Deliver(request); }

void Shell::Do(const Exchange& exchange) {
  exchanges_ = true;
  Deliver(exchange.txn);
  exchanges_ = false;
}

void Shell::ReportExchange(const Asked& asked, const protocol::TxnOk& ok, const json::Json& body) {
  const protocol::TxnOp& result = ok.ops.front();
  const bool missing = result.value.empty();
  if (missing && fails_on_missing_) out_.RaiseExitStatus(kFailed);
  if (out_.format() == OutputFormat::kJson) return out_.PrintLine(body.Spaced());
  const std::string text = missing
                               ? Concat(out_.Where(), "key ", Shown(result.key), " does not exist")
                               : Shown(result.value);
  if (out_.format() == OutputFormat::kBare)
    return missing ? PrintError(text) : out_.PrintLine(text);
  out_.PrintLine(RenderCommitted(text, asked, ok.commit_index),
                 missing ? Tone::kError : Tone::kAnswer);
}

bool Shell::Deliver(const client::WriteRequest& request) {
  const auto* change = std::get_if<client::ChangeMember>(&request);
  // The role may pass to another node at any moment, and these changes are hard to undo.
  if (change != nullptr && change->kind != client::ChangeMember::Kind::kAdd &&
      IsRole(change->node)) {
    out_.Fail("unknown_node", Concat("a change of the members needs a node's name, not \"",
                                     change->node, "\": `members` shows the names"));
    return false;
  }
  if (!StartNewNode(request)) return false;
  const ExitStatus status =
      delivery_.Deliver(line_, request, Endpoints(), IsRouted(), WhereToOpen(InUse()));
  out_.RaiseExitStatus(status);
  has_changed_ |= status == kOk;
  if (status == kOk) HintAtSemicolon();
  if (change != nullptr && status == kOk) cluster_->MembersChange(*change);
  return status == kOk;
}

bool Shell::StartNewNode(const client::WriteRequest& request) {
  using Kind = client::ChangeMember::Kind;
  const auto* change = std::get_if<client::ChangeMember>(&request);
  if (change == nullptr || (change->kind != Kind::kAdd && change->kind != Kind::kReplace)) {
    return true;
  }
  const size_t known = nodes().size();
  const absl::Status started =
      cluster_->StartNew(change->kind == Kind::kAdd ? change->node : change->by);
  for (size_t i = known; i < nodes().size(); ++i) caller_->AddNode();
  if (!started.ok()) out_.Fail("cannot_start", started);
  return started.ok();
}

void Shell::Do(const ShowMembers& members) {
  if (members.wait) return AwaitMembers({});
  Ask(CallFor(client::TextOf(client::ListMembers{}), Endpoints(), options_.timeout), 0);
}

void Shell::Do(const CompleteChange& command) {
  completes_change_ = true;
  const bool accepted = Deliver(command.change);
  completes_change_ = false;
  if (!accepted) return;
  expects_silence_ = true;
  AwaitMembers({.change = command.change,
                .accepted_at = committed_at_,
                .repetition = delivery_.Repetition(command.change)});
  expects_silence_ = false;
}

// After a linearizable read, a node knows every change that was accepted before.
std::optional<protocol::MembersOk> Shell::CurrentMembers() {
  client::Call read = CallFor(kReadOfNoKey, Endpoints(), options_.timeout);
  read.plan.repeat = true;
  client::AttemptsResult attempts = caller_->Run(std::move(read)).attempts;
  if (attempts.reply && client::HasSeenTheState(attempts.reply->typed)) {
    client::Call list = CallFor(client::TextOf(client::ListMembers{}), {attempts.reply->endpoint},
                                options_.timeout);
    list.plan.then_all = list.plan.is_routed = false;
    attempts = caller_->Run(std::move(list)).attempts;
  }
  if (const auto* const members = ReplyAs<protocol::MembersOk>(attempts)) return *members;
  Report(attempts, 0);
  return std::nullopt;
}

void Shell::Do(const AddIfMissing& command) {
  const std::optional<protocol::MembersOk> current = CurrentMembers();
  if (!current) return;
  client::ChangeMember change = command.change;
  const auto member =
      std::ranges::find(current->members, change.node, &protocol::MemberState::node);
  if (member == current->members.end() || !member->wanted) {
    return command.wait ? Do(CompleteChange{change}) : Do(client::WriteRequest(change));
  }
  const bool votes = member->wanted == MemberRole::kVoter;
  const std::string text = Concat(
      change.node, " was already added as a ", votes ? "voter" : "learner",
      member->peer_address.empty() ? "" : " at ", member->peer_address, "; nothing was changed");
  if (out_.format() == OutputFormat::kBare) {
    out_.PrintNote(text);
  } else {
    out_.Print(text, {TypeMember("already_member"), TextMember("node", change.node)});
  }
  change.role = votes ? client::Role::kVoter : client::Role::kLearner;
  if (command.wait) AwaitMembers({.change = change, .accepted_at = current->changed_at.value()});
}

void Shell::AwaitMembers(AwaitedMembers awaited) {
  awaited.longest_read = std::max(awaited.longest_read, options_.timeout);
  if (options_.change_timeout) awaited.deadline = caller_->Now() + *options_.change_timeout;
  MembersWait wait(caller_, &cluster_->words(), [this](Duration waited, const std::string& to_do) {
    if (!options_.terminal && !options_.watched) return;
    out_.PrintNote(Concat("waiting for ", waited.ToMillis() / 1000, " s: ", to_do));
  });
  const MembersWait::Result result = wait.Await(awaited, Endpoints());
  // After a write, other programs get its token alone.
  const bool reported = awaited.change && out_.format() == OutputFormat::kBare;
  switch (result.end) {
    case MembersWait::End::kComplete:
      if (!result.members || reported) return;
      return ReportReply({nodes()[result.members->endpoint]}, *result.members);
    case MembersWait::End::kFailed:
      // A change that was accepted goes on, although nobody tells this client how far it is.
      if (awaited.change && !result.undone) return ReportUnfinished("change_failed", result);
      return out_.Fail("change_failed", result.text);
    case MembersWait::End::kUnreachable:
      out_.RaiseExitStatus(kUnreachable);
      return ReportFailure("unreachable", result.text, std::nullopt);
    case MembersWait::End::kTooLate:
      return ReportUnfinished("still_changing", result);
    case MembersWait::End::kInterrupted:
      return ReportUnfinished("interrupted", result);
  }
}

void Shell::ReportUnfinished(std::string_view reason, const MembersWait::Result& result) {
  out_.RaiseExitStatus(kUnknown);
  ReportFailure(reason,
                Concat(result.text, result.text.empty() ? "" : "; ",
                       result.changing ? "the members still change"
                                       : "it is not known whether the members still change",
                       ", and `members --wait` waits for the end"),
                std::nullopt);
}

void Shell::Do(const Transfer& transfer) {
  std::string to = transfer.to;
  if (to == "follower" && IsRole(to)) {
    to.clear();  // the leader knows best which follower can take over
  } else if (IsRole(to)) {
    const std::optional<size_t> leader = FindByRole(to);
    if (!leader) return;
    to = nodes()[*leader];
  }
  AskForChange(CallFor(client::TextOf(client::TransferLeader{to}), Endpoints(), options_.timeout),
               "the leadership may still be handed over");
}

void Shell::Do(const DataLimit& limit) {
  const auto call = [this](std::string body) {
    return CallFor(std::move(body), Endpoints(), options_.timeout);
  };
  constexpr char kStatus[] = R"({"type": "status", "meta": true})";
  if (!limit.bytes) {
    const client::AttemptsResult asked = caller_->Run(call(kStatus)).attempts;
    const auto* const status = ReplyAs<protocol::StatusOk>(asked);
    if (status == nullptr || !status->data_bytes || status->applied_index) return Report(asked, 0);
    return out_.Fail("behind", Concat(status->node.id,
                                      " has no data of the cluster yet, and does not know the "
                                      "limit: try again, or ask another node"));
  }
  const client::AttemptsResult set =
      RunAtMember(call(Concat(R"({"type": "set_limit", "max_data_bytes": )", *limit.bytes, "}")));
  ReportChange(set, "the limit may still be set");
  if (*limit.bytes == 0 || ReplyAs<protocol::SetLimitOk>(set) == nullptr) return;
  const client::AttemptsResult asked =
      caller_->Run(CallFor(kStatus, {set.reply->endpoint}, options_.timeout)).attempts;
  const auto* const status = ReplyAs<protocol::StatusOk>(asked);
  if (status == nullptr || status->data_bytes.value_or(0) <= *limit.bytes) return;
  out_.Hint(Concat(out_.Where(), "warning: the data already has ", *status->data_bytes,
                   " bytes, and the limit is ", *limit.bytes,
                   " bytes. Writes that add data fail until you delete keys or raise the limit, as "
                   "in `limit 2GiB`"));
}

void Shell::Do(const client::ReadRequest& request) {
  if (WaitsTooLong(request)) {
    return out_.Fail("syntax",
                     Concat("these nodes answer within ", options_.request_timeout->ToMillis(),
                            " ms (--request-timeout-ms), so --max-wait can be at most that, "
                            "not ",
                            MaxWait(request).ToMillis()));
  }
  const uint64_t need = client::NeedOf(request, *session_);
  std::optional<client::AttemptsResult> attempts = ahead_.TakeNext();
  if (!attempts) {
    out_.set_buffers(false);
    attempts = ahead_.Run(CallsFrom(request));
  }
  if (ahead_.has_next()) out_.set_buffers(true);
  Report(*attempts, need);
}

bool Shell::WaitsTooLong(const client::ReadRequest& request) const {
  return options_.request_timeout && MaxWait(request) > *options_.request_timeout;
}

std::vector<client::Call> Shell::CallsFrom(const client::ReadRequest& request) const {
  std::vector<client::Call> calls;
  const auto add = [&](const client::ReadRequest& read) {
    calls.push_back(
        PlannedRead(client::CallOf(read, session_), {options_.timeout.us + MaxWait(read).us}));
  };
  add(request);
  // A trace, a transcript and a fault are there to show how each single request fares.
  const bool is_watched =
      traces_ || options_.mode == Mode::kReplayable || !cluster_->HoldsAndLags().empty();
  const size_t room = is_watched ? 0 : ahead_.room();
  for (size_t i = 0; input_ != nullptr && calls.size() <= room && input_->Peek(i) != nullptr; ++i) {
    const Line line = ParseLine(*input_->Peek(i));
    if (!line.command.ok() || line.trace) break;
    if (std::holds_alternative<Nothing>(*line.command)) continue;
    const auto* const read = std::get_if<client::ReadRequest>(&*line.command);
    if (read == nullptr || WaitsTooLong(*read)) break;
    add(*read);
  }
  return calls;
}

void Shell::Do(const Ping&) {
  const client::AttemptsResult attempts =
      caller_->Run(PlannedRead({R"({"type": "echo", "echo": "ping"})"}, options_.timeout)).attempts;
  if (ReplyAs<protocol::EchoOk>(attempts) == nullptr) return Report(attempts, 0);
  const std::string& node = nodes()[attempts.reply->endpoint];
  const int64_t ms = attempts.took.ToMillis();
  if (out_.format() == OutputFormat::kBare) return out_.PrintLine("PONG");
  out_.Print(Concat("PONG (", node, ", ", ms, " ms)"),
             {TypeMember("ping_ok"), TextMember("node", node), {"ms", Json::Number(ms)}});
}

// Nodes reveal a fate only to a client that knows the write's tag, so without it the request would
// be useless.
void Shell::Do(const Fate& fate) {
  std::optional<client::WriteId> write = caller_->FindWrite(fate.writer, fate.seq);
  if (fate.tag) write = client::WriteId{fate.writer, fate.seq, *fate.tag};
  if (!write) {
    return out_.Fail(
        "no_tag",
        Concat(
            "writer ", fate.writer,
            " is not this session's: use `fate WRITER SEQ TAG`, with the tag from the write_id"));
  }
  AskForChange(PlannedRead(client::CallOf(client::Fate{*write}, session_), options_.timeout),
               "the question may still cancel the write: ask again");
}

void Shell::Ask(client::Call call, uint64_t need) {
  Report(caller_->Run(std::move(call)).attempts, need);
}

void Shell::AskForChange(client::Call call, const std::string& doubt) {
  ReportChange(RunAtMember(std::move(call)), doubt);
}

client::AttemptsResult Shell::RunAtMember(client::Call call) {
  std::vector<size_t> replicas;
  bool uncertain = false;
  while (true) {
    client::AttemptsResult attempts = caller_->Run(call).attempts;
    attempts.uncertain = uncertain |= attempts.uncertain;
    const auto* const error = ReplyAs<protocol::Error>(attempts);
    if (chosen_ || error == nullptr || error->code != protocol::ErrorCode::kNotSupported ||
        !IsReadReplica(attempts.reply->endpoint)) {
      return attempts;
    }
    replicas.push_back(attempts.reply->endpoint);
    call.plan.then_all = call.plan.is_routed = false;
    call.plan.endpoints = Endpoints();
    for (const size_t replica : replicas) std::erase(call.plan.endpoints, replica);
    if (call.plan.endpoints.empty() || caller_->Now() >= call.plan.deadline) return attempts;
  }
}

void Shell::ReportChange(const client::AttemptsResult& attempts, const std::string& doubt) {
  const bool succeeded = attempts.reply && !client::IsError(attempts.reply->typed);
  has_changed_ |= succeeded;
  if (!succeeded) out_.RaiseExitStatus(kFailed);
  if (succeeded || !attempts.uncertain) return Report(attempts, 0);
  out_.RaiseExitStatus(kUnknown);
  if (!attempts.reply) return ReportNoReply(attempts, doubt);
  Report(attempts, 0);
  // The refusal of one node says nothing about an earlier attempt at another one.
  if (client::CertaintyOf(attempts.reply->typed) != client::Certainty::kUnknown) {
    out_.ReportError("outcome_not_known", doubt, {});
  }
}

void Shell::Report(const client::AttemptsResult& attempts, uint64_t need) {
  if (!attempts.reply) return ReportNoReply(attempts);
  const protocol::Error* error = client::ErrorIn(attempts.reply->typed);
  // A read that finds no key has succeeded, unless the user says otherwise.
  const bool missing = error != nullptr && error->code == protocol::ErrorCode::kKeyMissing;
  if (error != nullptr && (!missing || fails_on_missing_)) out_.RaiseExitStatus(kFailed);
  ReportReply({nodes()[attempts.reply->endpoint], need, attempts.took.ToMillis(),
               client::SummarizeProblems(attempts, cluster_->words())},
              *attempts.reply);
  if (missing) HintAtSemicolon();
}

client::Call Shell::PlannedRead(client::Call call, Duration timeout) const {
  const bool stays = !IsRouted() && (options_.has_prompt || chosen_);
  call = Planned(std::move(call), stays ? std::vector{in_use_} : Endpoints(), timeout);
  if (chosen_) call.plan.then_all = false;
  call.stale_if_error = options_.stale_if_error;
  return call;
}

void Shell::NoteStaleness(const protocol::Reply& reply) {
  const std::optional<protocol::Staleness> mark = client::StalenessIn(reply);
  if (!mark || std::exchange(was_stale_, true)) return;
  out_.Hint(
      Concat(out_.Where(),
             "warning: this answer is stale, because the node has no contact with a majority; ",
             mark->age ? Concat("it is at most ", mark->age->ToMillis(), " ms old")
                       : "its age is unknown"));
}

void Shell::ReportNoReply(const client::AttemptsResult& attempts, std::string_view doubt) {
  std::string text = client::DescribeProblems(attempts, cluster_->words());
  if (!doubt.empty()) ConcatTo(&text, "; ", doubt);
  const std::string_view reason = ReasonOf(attempts);
  out_.RaiseExitStatus(reason == "unreachable" ? kUnreachable : kFailed);
  if (reason == "no_answer" && !cluster_->IsLost()) {
    const std::string recovery_hint = cluster_->RecoveryHint();
    if (!recovery_hint.empty()) {
      ConcatTo(&text, "; ", recovery_hint);
    } else if (cluster_->UnansweredRequests().empty()) {  // other programs may have no `status`
      text += "; `status` shows which nodes run and which one leads";
    }
  }
  if (reason == "disconnected") text += WhatToDo();
  ReportFailure(reason, text, std::nullopt);
}

void Shell::ReportReply(const Asked& asked, const client::Reply& reply) {
  options_.on_answer();
  const bool error = client::IsError(reply.typed);
  const uint64_t commit_index = client::CommitIndexIn(reply.typed);
  if (commit_index > 0) committed_at_ = commit_index;
  NoteStaleness(reply.typed);
  const std::optional<uint64_t> stale_at =
      client::HasSeenTheState(reply.typed) ? IndexOfStaleRead(asked, reply.body) : std::nullopt;
  if (stale_at && out_.format() != OutputFormat::kText) {
    out_.Hint(Concat(out_.Where(), "warning: this answer is stale: it was served at index ",
                     *stale_at, ", but the read asked for index ", asked.need));
  }
  const auto* const txn = std::get_if<protocol::TxnOk>(&reply.typed.body);
  if (exchanges_ && txn != nullptr && !txn->ops.empty())
    return ReportExchange(asked, *txn, reply.body);
  const bool failed = error || asked.lacks_result;
  if (out_.format() == OutputFormat::kBare && !failed) {
    const std::optional<client::Seen> seen = session_->seen();
    const std::string index = delivery_.has_plain_nodes() ? Concat(commit_index) : "";
    return out_.PrintLine(RenderBare(asked, reply.typed, seen ? client::ToText(*seen) : index));
  }
  Asked reported = asked;
  reported.role_is_unknown = delivery_.has_plain_nodes() && reply.body.Find("reason") == nullptr;
  reported.is_stale = stale_at.has_value();
  reported.plain_nodes = delivery_.has_plain_nodes();
  reported.bounds_staleness = bounds_staleness_;
  reported.has_if_behind = has_if_behind_;
  reported.session_index = session_->index();
  reported.completes = completes_change_;
  reported.recovery_hint = cluster_->RecoveryHint();
  reported.own_cluster = options_.mode != Mode::kRemote;
  reported.one_command = options_.one_command;
  reported.explained_by_replica = reply.typed.explanation && IsReadReplica(reply.endpoint);
  const std::string text = Concat(error ? out_.Where() : "", RenderReply(reported, reply.typed));
  if (out_.format() == OutputFormat::kText) {
    const bool is_table = std::holds_alternative<protocol::MembersOk>(reply.typed.body);
    out_.PrintLine(text, error || stale_at ? Tone::kError
                         : is_table        ? Tone::kPlain
                                           : Tone::kAnswer);
    // Another client can go on from there.
    const std::optional<client::Seen> seen = session_->seen();
    const bool wrote = commit_index > 0;
    if (options_.one_command && wrote && seen) out_.PrintLine("session " + client::ToText(*seen));
    return;
  }
  if (out_.format() == OutputFormat::kJson) out_.PrintLine(reply.as_sent().Spaced());
  if (failed && (!options_.terminal || out_.format() == OutputFormat::kBare)) PrintError(text);
}

void Shell::ReportFailure(std::string_view reason, const std::string& text,
                          const std::optional<client::WriteId>& unsettled) {
  if (options_.terminal && reason == "interrupted") {
    out_.PrintLine("");  // the cursor stands after the echoed ^C
  }
  Printer::Members more;
  if (unsettled) more.emplace_back("write_id", ToJson(*unsettled));
  if (reason == "unreachable") return out_.ReportError(reason, text + WhatToDo(), std::move(more));
  out_.ReportError(reason,
                   Concat(text, reason == "no_answer" ? WhatIsUnanswered(*cluster_) : "",
                          cluster_->IsLost() ? "; " + cluster_->RecoveryHint() : ""),
                   std::move(more));
}

}  // namespace tidemark::cli
