#include "client_cli/shell.h"

#include <algorithm>
#include <cstdio>
#include <numeric>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/help.h"
#include "harness/base/status_text.h"
#include "node/base/concat.h"
#include "node/base/overloaded.h"

namespace tidemark::cli {
namespace {

using wire::Json;

constexpr char kStatusBody[] = R"({"type": "status"})";
constexpr uint64_t kNoSuchKey = 20;

Json::Member Type(std::string_view type) { return {"type", Json::String(std::string(type))}; }
Json::Member Text(std::string name, std::string text) {
  return {std::move(name), Json::String(std::move(text))};
}

Json ToJson(const client::WriteId& id) {
  std::string tag;
  AppendHex(id.tag, 16, &tag);
  return Json::Object(
      {{"writer", Json::Number(id.writer)}, {"seq", Json::Number(id.seq)}, Text("tag", tag)});
}

// Returns how long the node may wait before it even starts to ask the leader.
Duration LongestWait(const client::ReadRequest& request) {
  return std::visit(Overloaded{[](const Read&) { return Duration{0}; },
                               [](const RywRead& read) {
                                 const std::chrono::milliseconds none(0);
                                 return Duration::Millis(read.max_wait.value_or(none).count());
                               }},
                    request);
}

}  // namespace

Shell::Shell(ShellOptions options, client::SessionState* session, ClusterControl* cluster,
             WaitingCaller* caller)
    : options_(std::move(options)),
      session_(session),
      cluster_(cluster),
      caller_(caller),
      delivery_(caller, session, this, &cluster->words(), options_.patience) {
  caller_->set_on_slow([this](const std::vector<size_t>& endpoints) { ReportSlow(endpoints); });
}

void Shell::AwaitLeader() {
  const client::AttemptsResult attempts =
      caller_->Run(CallFor(R"({"type": "read", "key": ""})", {in_use_}, options_.patience))
          .attempts;
  if (attempts.decided) return;
  const std::string why = attempts.reply ? client::StringOf(attempts.reply->body, "text")
                                         : client::DescribeProblems(attempts, cluster_->words());
  std::fprintf(options_.terminal ? stdout : stderr, "the cluster has no leader yet: %s\n",
               why.c_str());
}

bool Shell::Execute(std::string_view line) {
  PrintNews();
  line_ = line;
  ++line_number_;
  cluster_->Type(line_);
  return Execute(ParseCommand(line));
}

bool Shell::Execute(std::vector<Word> words) {
  line_ = absl::StrJoin(words, " ", [](std::string* out, const Word& word) { *out += word.text; });
  return Execute(ParseCommand(std::move(words)));
}

bool Shell::Execute(const absl::StatusOr<Command>& command) {
  if (command.ok()) {
    std::visit([this](const auto& one) { Do(one); }, *command);
    PrintNews();
  } else {
    Fail("syntax", command.status());
    if (options_.one_command) Worsen(kUsage);
  }
  return !exit_;
}

std::string Shell::Prompt() const { return Concat(in_use(), " @", session_->index(), "> "); }

// --- Requests ---

client::Call Shell::CallFor(std::string body, std::vector<size_t> endpoints,
                            Duration timeout) const {
  client::Call call;
  call.body = std::move(body);
  return Planned(std::move(call), std::move(endpoints), timeout);
}

client::Call Shell::Planned(client::Call call, std::vector<size_t> endpoints,
                            Duration timeout) const {
  call.plan = {std::move(endpoints), caller_->Now() + timeout, timeout};
  return call;
}

void Shell::Do(const client::WriteRequest& request) { Deliver(request); }

bool Shell::Deliver(const client::WriteRequest& request) {
  if (!StartNewNode(request)) return false;
  const ExitStatus status = delivery_.Deliver(line_, request, EndpointsFrom(in_use_));
  Worsen(status);
  has_changed_ |= status == kOk;
  const auto* change = std::get_if<client::ChangeMember>(&request);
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
  if (!started.ok()) Fail("cannot_start", started);
  return started.ok();
}

void Shell::Do(const ShowMembers& members) {
  if (members.wait) return AwaitMembers({});
  Ask(CallFor(client::TextOf(client::ListMembers{}), EndpointsFrom(in_use_), options_.patience), 0);
}

void Shell::Do(const CompleteChange& command) {
  completes_change_ = true;
  const bool accepted = Deliver(command.change);
  completes_change_ = false;
  if (accepted) AwaitMembers({command.change, committed_at_});
}

void Shell::AwaitMembers(AwaitedMembers awaited) {
  awaited.longest_read = std::max(awaited.longest_read, options_.patience);
  if (options_.change_timeout) awaited.deadline = caller_->Now() + *options_.change_timeout;
  MembersWait wait(caller_, &cluster_->words(), [this](Duration waited, const std::string& to_do) {
    if (!options_.terminal && !options_.watched) return;
    const std::string text = Concat("waiting for ", waited.ToMillis() / 1000, " s: ", to_do, "\n");
    std::fputs(text.c_str(), options_.terminal ? stdout : stderr);
    std::fflush(stdout);
  });
  const MembersWait::Result result = wait.Await(awaited, EndpointsFrom(in_use_));
  // After a write, other programs get its token alone.
  const bool told = awaited.change && options_.format == ShellOptions::Format::kBare;
  switch (result.end) {
    case MembersWait::End::kComplete:
      if (!result.members || told) return;
      return ReportReply({nodes()[result.members->endpoint]}, result.members->body);
    case MembersWait::End::kFailed:
      // A change that was accepted goes on, although nobody tells this client how far it is.
      if (awaited.change && !result.undone) return ReportUnfinished("change_failed", result);
      return Fail("change_failed", result.text);
    case MembersWait::End::kUnreachable:
      Worsen(kUnreachable);
      return ReportFailure("unreachable", result.text, std::nullopt);
    case MembersWait::End::kTooLate:
      return ReportUnfinished("still_changing", result);
    case MembersWait::End::kInterrupted:
      return ReportUnfinished("interrupted", result);
  }
}

void Shell::ReportUnfinished(std::string_view reason, const MembersWait::Result& result) {
  Worsen(kUnknown);
  ReportFailure(reason,
                Concat(result.text, result.text.empty() ? "" : "; ",
                       result.changing ? "the members still change"
                                       : "it is not known whether the members still change",
                       ", and `members --wait` waits for the end"),
                std::nullopt);
}

void Shell::Do(const Transfer& transfer) {
  AskForChange(CallFor(client::TextOf(client::TransferLeader{transfer.to}), EndpointsFrom(in_use_),
                       options_.patience),
               "the leadership may still be handed over");
}

void Shell::Do(const client::ReadRequest& request) {
  const Duration wait = LongestWait(request);
  // A node answers every request within its own timeout, and would cut a longer wait short.
  if (wait > options_.request_timeout.value_or(wait)) {
    return Fail("syntax", Concat("these nodes answer within ", options_.request_timeout->ToMillis(),
                                 " ms (--request-timeout-ms), so --max-wait can be at most that, "
                                 "not ",
                                 wait.ToMillis()));
  }
  Ask(Planned(client::CallOf(request, session_), EndpointsToRead(),
              {options_.patience.us + wait.us}),
      client::NeedOf(request, *session_));
}

// Nodes reveal a fate only to a client that knows the write's tag, so without it the request would
// be useless.
void Shell::Do(const Fate& fate) {
  std::optional<client::WriteId> write = caller_->FindWrite(fate.writer, fate.seq);
  if (fate.tag) write = client::WriteId{fate.writer, fate.seq, *fate.tag};
  if (!write) {
    return Fail(
        "no_tag",
        Concat(
            "writer ", fate.writer,
            " is not this session's: use `fate WRITER SEQ TAG`, with the tag from the write_id"));
  }
  AskForChange(
      Planned(client::CallOf(client::Fate{*write}, session_), EndpointsToRead(), options_.patience),
      "the question may still cancel the write: ask again");
}

void Shell::Ask(client::Call call, uint64_t need) {
  Report(caller_->Run(std::move(call)).attempts, need);
}

void Shell::AskForChange(client::Call call, const std::string& doubt) {
  const client::AttemptsResult attempts = caller_->Run(std::move(call)).attempts;
  const bool succeeded = attempts.reply && !client::IsError(attempts.reply->body);
  has_changed_ |= succeeded;
  if (succeeded || !attempts.uncertain) return Report(attempts, 0);
  Worsen(kUnknown);
  if (!attempts.reply) return ReportNoReply(attempts, doubt);
  Report(attempts, 0);
  // The refusal of one node says nothing about an earlier attempt at another one.
  if (client::CertaintyOf(attempts.reply->body) != client::Certainty::kUnknown) {
    Complain("outcome_not_known", doubt, {});
  }
}

void Shell::Report(const client::AttemptsResult& attempts, uint64_t need) {
  if (!attempts.reply) return ReportNoReply(attempts);
  const Json& body = attempts.reply->body;
  // A read that finds no key has succeeded.
  if (client::IsError(body) && client::CodeOf(body) != kNoSuchKey) Worsen(kFailed);
  ReportReply({nodes()[attempts.reply->endpoint], need, attempts.took.ToMillis(),
               client::SummarizeProblems(attempts, cluster_->words())},
              body);
}

std::vector<size_t> Shell::EndpointsToRead() const {
  return options_.one_command ? EndpointsFrom(in_use_) : std::vector<size_t>{in_use_};
}

void Shell::ReportNoReply(const client::AttemptsResult& attempts, std::string_view doubt) {
  std::string text = client::DescribeProblems(attempts, cluster_->words());
  if (!doubt.empty()) ConcatTo(&text, "; ", doubt);
  const std::string_view reason = ReasonOf(attempts);
  Worsen(reason == "unreachable" ? kUnreachable : kFailed);
  if (reason == "no_answer" && !cluster_->IsLost()) {
    const std::string remedy = cluster_->Remedy();
    ConcatTo(&text, "; ",
             remedy.empty() ? "`status` shows which nodes run and which one leads" : remedy);
  }
  if (reason == "disconnected") text += WhatToDo();
  ReportFailure(reason, text, std::nullopt);
}

void Shell::ReportReply(const Asked& asked, const Json& body) {
  options_.on_answer();
  const bool error = client::IsError(body);
  committed_at_ = client::UintOf(body, "commit_index").value_or(committed_at_);
  const bool failed = error || asked.lacks_result;
  if (options_.format == ShellOptions::Format::kBare && !failed) {
    const std::optional<client::Seen> seen = session_->seen();
    return PrintLine(RenderBare(asked, body, seen ? client::ToText(*seen) : ""));
  }
  Asked told = asked;
  told.completes = completes_change_;
  told.remedy = cluster_->Remedy();
  const std::string text = Concat(error ? Where() : "", RenderReply(told, body));
  if (options_.format == ShellOptions::Format::kText) {
    PrintLine(text);
    // Another client can go on from there.
    const std::optional<client::Seen> seen = session_->seen();
    const bool wrote = client::UintOf(body, "commit_index").has_value();
    if (options_.one_command && wrote && seen) PrintLine("session " + client::ToText(*seen));
    return;
  }
  if (options_.format == ShellOptions::Format::kJson) PrintLine(body.Spaced());
  if (failed && !options_.terminal) std::fprintf(stderr, "client_cli: %s\n", text.c_str());
}

void Shell::ReportFailure(std::string_view reason, const std::string& text,
                          const std::optional<client::WriteId>& unsettled) {
  if (options_.terminal && reason == "interrupted") {
    PrintLine("");  // the cursor stands after the echoed ^C
  }
  Members more;
  if (unsettled) more.emplace_back("write_id", ToJson(*unsettled));
  if (reason == "unreachable") return Complain(reason, text + WhatToDo(), std::move(more));
  Complain(reason, cluster_->IsLost() ? Concat(text, "; ", cluster_->Remedy()) : text,
           std::move(more));
}

// --- The client's own commands ---

void Shell::Do(const Use& use) {
  const std::optional<size_t> endpoint = Find(use.node);
  if (!endpoint) return;
  if (!cluster_->Runs(use.node)) {
    return Fail("not_running",
                Concat(use.node, " is not running: `restart ", use.node, "` brings it back"));
  }
  in_use_ = *endpoint;
  Print(Concat("using ", in_use()), {Type("use_ok"), Text("node", in_use())});
}

void Shell::Do(const ShowStatus& status) {
  std::vector<size_t> endpoints = EndpointsFrom(0);
  if (!status.node.empty()) {
    const std::optional<size_t> endpoint = Find(status.node);
    if (!endpoint) return;
    endpoints = {*endpoint};
  }
  std::vector<uint64_t> calls;  // ask all nodes before waiting for one
  for (const size_t endpoint : endpoints) {
    calls.push_back(caller_->Start(CallFor(kStatusBody, {endpoint}, options_.patience)));
  }
  std::vector<NodeStatus> rows;
  for (size_t i = 0; i < calls.size(); ++i) {
    rows.push_back(ToNodeStatus(endpoints[i], caller_->Await(calls[i]).attempts));
    if (options_.format == ShellOptions::Format::kJson) PrintStatusBody(rows.back());
  }
  if (options_.format == ShellOptions::Format::kJson) return;
  PrintLine(RenderStatus(rows));
  const std::string partition = cluster_->partition();
  if (!partition.empty()) PrintLine(Concat("partition: ", partition));
}

NodeStatus Shell::ToNodeStatus(size_t endpoint, const client::AttemptsResult& attempts) {
  const std::string node = nodes()[endpoint];
  if (attempts.reply) {
    // For example, this program has no access.
    if (client::IsError(attempts.reply->body)) Worsen(kFailed);
    const std::string name = client::StringOf(attempts.reply->body, "node_id");
    if (!name.empty()) cluster_->SetName(endpoint, name);
    return {name.empty() ? node : name, attempts.reply->body, ""};
  }
  if (!cluster_->Runs(node)) return {node, std::nullopt, "not running"};
  Worsen(kFailed);
  return {node, std::nullopt, client::DescribeProblems(attempts, cluster_->words())};
}

void Shell::PrintStatusBody(const NodeStatus& status) {
  if (status.reply) return PrintLine(status.reply->Spaced());
  PrintLine(
      RenderOwn({Type("no_status"), Text("node", status.node), Text("text", status.instead)}));
}

void Shell::Do(const ShowSession&) { PrintSession(); }

void Shell::Do(const SetSession& session) {
  std::visit(Overloaded{[this](const client::Seen& other) { TakeOver(other); },
                        [this](uint64_t index) {
                          session_->SetIndex(index);
                          PrintSession();
                        }},
             session.to);
}

void Shell::Do(const ResetSession&) {
  session_->Reset();
  PrintSession();
}

void Shell::TakeOver(const client::Seen& other) {
  const bool taken = session_->TakeOver(other);
  PrintSession(taken ? ""
                     : "this session has already seen as much or more; use `session reset` first "
                       "to replace it\n",
               {{"taken", Json::Bool(taken)}});
}

void Shell::PrintSession(std::string_view first, Members more) {
  const std::optional<client::Seen> seen = session_->seen();
  const uint64_t index = session_->last_write_index();
  const std::string token = seen ? client::ToText(*seen) : "";
  if (options_.format == ShellOptions::Format::kBare) return PrintLine(token);
  std::string text =
      Concat(first, RenderSession(seen, index), "\nlast_write_index ", index, ", using ", in_use());
  const std::string partition = cluster_->partition();
  if (!partition.empty()) ConcatTo(&text, ", partition ", partition);
  Members own = {Type("session_ok"),
                 {"token", seen ? Json::String(token) : Json()},
                 {"last_write_index", Json::Number(index)},
                 Text("node", in_use())};
  own.insert(own.end(), more.begin(), more.end());
  Print(text, std::move(own));
}

void Shell::Do(const Kill& kill) {
  if (!Find(kill.node)) return;
  UpdateWiped();
  const absl::StatusOr<std::string> killed = cluster_->Kill(kill.node);
  if (!killed.ok()) return Fail("not_running", killed.status());
  const std::string text = Concat("killed ", kill.node, MoveOn(), *killed);
  Print(text, {Type("kill_ok"), Text("node", kill.node), Text("using", in_use())});
}

void Shell::Do(const Restart& restart) {
  if (!Find(restart.node)) return;
  UpdateWiped();
  const absl::StatusOr<std::string> restarted = cluster_->Restart(restart.node, restart.wipe);
  if (!restarted.ok()) {
    const std::string text = Concat(MessageOf(restarted.status()), MoveOn());
    return Fail("cannot_start", absl::Status(restarted.status().code(), text));
  }
  const std::string text = Concat("restarted ", restart.node, *restarted, MoveOn());
  Print(text, {Type("restart_ok"),
               Text("node", restart.node),
               {"wiped", Json::Bool(restart.wipe)},
               Text("using", in_use())});
}

void Shell::UpdateWiped() {
  constexpr Duration kLongest = Duration::Millis(500);
  for (const std::string& node : cluster_->wiped()) {
    if (!cluster_->Runs(node)) continue;
    const client::AttemptsResult attempts =
        caller_->Run(CallFor(kStatusBody, {*Find(node)}, kLongest)).attempts;
    const Json* unlisted = attempts.reply ? attempts.reply->body.Find("unlisted") : nullptr;
    const bool counts = unlisted != nullptr && unlisted->is_bool() && !unlisted->bool_value();
    // Before it has any entry it does not know.
    const uint64_t last =
        attempts.reply ? client::UintOf(attempts.reply->body, "last_index").value_or(0) : 0;
    if (counts && last > 0) cluster_->CountsAgain(node);
  }
}

void Shell::Do(const Partition& partition) {
  for (const auto& group : partition.groups) {
    for (const std::string& node : group) {
      if (!Find(node)) return;
    }
  }
  if (const absl::Status done = cluster_->Partition(partition.groups); !done.ok()) {
    return Fail("not_possible", done);
  }
  Print(Concat("partition: ", cluster_->partition()),
        {Type("partition_ok"), {"groups", ToJson(partition.groups)}});
}

void Shell::Do(const Heal&) {
  if (const absl::Status done = cluster_->Heal(); !done.ok()) return Fail("not_possible", done);
  Print("healed", {Type("heal_ok")});
}

void Shell::Do(const Record& record) {
  if (const absl::Status done = cluster_->Record(record.file); !done.ok()) {
    return Fail("cannot_record", done);
  }
  Print(Concat("this session is recorded from its beginning to its end in ", record.file),
        {Type("record_ok"), Text("file", record.file)});
}

void Shell::Do(const Diagram& diagram) {
  if (const absl::Status done = cluster_->Draw(diagram.file); !done.ok()) {
    return Fail("cannot_draw", done);
  }
  Print(Concat("a picture of this session, for a browser: ", diagram.file),
        {Type("diagram_ok"), Text("file", diagram.file)});
}

void Shell::Do(const Help& help) {
  std::string text = HelpText(help.topic);
  text.pop_back();
  Print(text, {Type("help_ok"), Text("text", text)});
}

void Shell::Do(const Exit&) { exit_ = true; }

// --- Long waits ---

void Shell::ReportSlow(const std::vector<size_t>& endpoints) {
  for (const size_t endpoint : endpoints) {
    const std::string text = Concat(
        Where(), nodes()[endpoint], " has not answered for a second: ", WhatItWaitsFor(endpoint),
        options_.terminal ? "; still waiting (Ctrl-C gives up)" : "; still waiting");
    std::fprintf(options_.terminal ? stdout : stderr, "%s\n", text.c_str());
  }
  std::fflush(stdout);
}

std::string Shell::WhatItWaitsFor(size_t endpoint) {
  constexpr Duration kPatience = Duration::Millis(200);
  const client::AttemptsResult attempts =
      caller_->Run(CallFor(kStatusBody, {endpoint}, kPatience)).attempts;
  if (!attempts.reply) {
    return ReasonOf(attempts) == "no_answer"
               ? "it answers no other request either, so it hangs or is very busy"
               : client::DescribeProblems(attempts, cluster_->words());
  }
  const Json& status = attempts.reply->body;
  const std::string leader = client::StringOf(status, "leader");
  std::string text = Concat("it is waiting for the leader, ", leader);
  if (leader.empty()) text = "it knows no leader";
  if (leader == client::StringOf(status, "node_id")) {
    const bool commits =
        client::UintOf(status, "commit_index") == client::UintOf(status, "last_index");
    text = commits ? "it leads" : "it leads and is waiting for a majority";
  }
  UpdateWiped();
  return text + cluster_->WhatIsWrong();
}

// --- Nodes ---

std::optional<size_t> Shell::Find(const std::string& node) {
  const auto found = std::find(nodes().begin(), nodes().end(), node);
  if (found != nodes().end()) return static_cast<size_t>(found - nodes().begin());
  Fail("unknown_node",
       Concat("there is no node ", node, "; the nodes are ", absl::StrJoin(nodes(), ", ")));
  return std::nullopt;
}

std::vector<size_t> Shell::EndpointsFrom(size_t endpoint) const {
  std::vector<size_t> endpoints(nodes().size());
  std::iota(endpoints.begin(), endpoints.end(), size_t{0});
  std::rotate(endpoints.begin(), endpoints.begin() + static_cast<ptrdiff_t>(endpoint),
              endpoints.end());
  return endpoints;
}

std::optional<size_t> Shell::AnotherThatRuns(size_t endpoint) const {
  for (const size_t other : EndpointsFrom(endpoint)) {
    if (other != endpoint && cluster_->Runs(nodes()[other])) return other;
  }
  return std::nullopt;
}

std::string Shell::WhatToDo() const {
  std::string text;
  if (!cluster_->Runs(in_use())) ConcatTo(&text, "; `restart ", in_use(), "` brings it back");
  const std::optional<size_t> other = AnotherThatRuns(in_use_);
  if (other && !options_.one_command) {
    ConcatTo(&text, text.empty() ? "; " : ", ", "`use ", nodes()[*other],
             "` continues with another node");
  }
  return text;
}

std::string Shell::MoveOn() {
  if (cluster_->Runs(in_use())) return "";
  const std::optional<size_t> other = AnotherThatRuns(in_use_);
  if (!other) return Concat("; no node is running: `restart ", in_use(), "`");
  in_use_ = *other;
  return Concat("; using ", in_use(), " now");
}

// --- Printing ---

std::vector<std::string> Shell::TakeNews() {
  std::vector<std::string> news;
  for (const client::LateReply& late : caller_->TakeLateReplies()) {
    session_->Observe(late.reply.body, std::nullopt);
    options_.on_late_answer();
    news.push_back(delivery_.Describe(late));
  }
  for (const std::string& text : cluster_->TakeNews()) news.push_back(text + MoveOn());
  return news;
}

void Shell::PrintNews() {
  for (const std::string& line : TakeNews()) {
    std::fprintf(options_.terminal ? stdout : stderr, "%s\n", line.c_str());
  }
}

void Shell::Print(std::string_view text, Members own) {
  PrintLine(options_.format == ShellOptions::Format::kJson ? RenderOwn(std::move(own)) : text);
}

void Shell::PrintLine(std::string_view line) {
  std::fwrite(line.data(), 1, line.size(), stdout);
  std::fputc('\n', stdout);
  std::fflush(stdout);
}

void Shell::Fail(std::string_view reason, const std::string& text) {
  Worsen(kFailed);
  Complain(reason, text, {});
}

void Shell::Complain(std::string_view reason, const std::string& text, Members more) {
  Members own = {Type("client_error"), Text("reason", std::string(reason))};
  if (!Where().empty()) own.emplace_back("line", Json::Number(int64_t{line_number_}));
  own.insert(own.end(), more.begin(), more.end());
  own.push_back(Text("text", text));
  if (options_.format == ShellOptions::Format::kBare) {
    std::fprintf(stderr, "client_cli: %s\n", text.c_str());
  } else {
    Print(Where() + text, std::move(own));
  }
}

void Shell::Fail(std::string_view reason, const absl::Status& status) {
  Fail(absl::IsUnimplemented(status) ? "not_possible" : reason, MessageOf(status));
}

std::string Shell::Where() const {
  if (options_.terminal || line_number_ == 0) return "";  // 0: before the first line
  return Concat("line ", line_number_, ": ");
}

}  // namespace tidemark::cli
