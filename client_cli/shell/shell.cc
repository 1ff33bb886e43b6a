#include "client_cli/shell/shell.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <numeric>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/strings/str_join.h"
#include "client/request_text.h"
#include "client/routing/routing.h"
#include "client_cli/local/harness_program.h"
#include "client_cli/parse/help.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/base/status_text.h"
#include "common/process/names.h"
#include "common/text/one_line.h"
#include "common/text/streams.h"

namespace tidemark::cli {
namespace {

using json::Json;

template <typename T, typename... Types>
constexpr bool kIsAmong = (std::is_same_v<T, Types> || ...);

// Whether its result may depend on what the session has seen.
bool NeedsSession(const Command& command) {
  return std::visit(
      []<typename T>(const T&) {
        return kIsAmong<T, client::ReadRequest, client::BatchRead, ListKeys, CountKeys, WatchKeys,
                        Export, TakeBackup, RotateBackups, Pasted, ShowSession>;
      },
      command);
}

// For these commands the client first asks for `status` or a client id, which may end a plain node.
bool NeedsOwnNodes(const Command& command, client::SessionState* session) {
  if (const auto* const read = std::get_if<client::ReadRequest>(&command)) {
    return client::CallOf(*read, session).level > 0;
  }
  return std::visit(
      []<typename T>(const T&) {
        return kIsAmong<T, client::BatchRead, ListKeys, CountKeys, WatchKeys, DeleteKeys, Export,
                        Import>;
      },
      command);
}

bool BoundsStaleness(const Command& command) {
  if (const auto* const list = std::get_if<ListKeys>(&command))
    return list->scan.max_staleness.has_value();
  if (const auto* const count = std::get_if<CountKeys>(&command))
    return count->scan.max_staleness.has_value();
  if (const auto* const batch = std::get_if<client::BatchRead>(&command))
    return batch->max_staleness.has_value();
  const auto* const read = std::get_if<RywRead>(std::get_if<client::ReadRequest>(&command));
  return read != nullptr && read->max_staleness;
}

bool HasIfBehind(const Command& command) {
  const auto* const read = std::get_if<RywRead>(std::get_if<client::ReadRequest>(&command));
  return read != nullptr && read->if_behind;
}

std::string WithoutEnvelope(std::string_view line) {
  const absl::StatusOr<Json> message = json::ParseJson(line);
  const Json* const body = message.ok() ? message->Find("body") : nullptr;
  return body == nullptr ? std::string(line) : body->Spaced();
}

// The reason is often about the previous node: "using n2 (failed)" would blame the wrong one.
std::string_view WhyRouted(client::Router::Reason reason) {
  using Reason = client::Router::Reason;
  switch (reason) {
    case Reason::kFailed:
      return "the previous node failed";
    case Reason::kUnready:
      return "the previous node was not ready";
    case Reason::kForwards:
      return "the previous node forwarded its reads";
    case Reason::kCongested:
      return "the previous node was congested";
    case Reason::kFirst:
    case Reason::kNearest:
    case Reason::kReturned:
    case Reason::kFaster:
    case Reason::kSpread:
      break;
  }
  return client::NameOf(reason);
}

}  // namespace

Shell::Shell(ShellOptions options, client::SessionState* session, ClusterControl* cluster,
             WaitingCaller* caller)
    : options_(std::move(options)),
      out_(options_.format, options_.terminal),
      session_(session),
      cluster_(cluster),
      caller_(caller),
      delivery_(caller, session, this, &cluster->words(), options_.timeout),
      ahead_(caller, session) {
  in_use_ = cluster->first();
  caller_->set_on_slow([this](const std::vector<size_t>& endpoints) { ReportSlow(endpoints); });
}

bool Shell::Execute(std::string_view line, const LineSource* input) {
  input_ = input;
  PrintNodeEvents();
  line_ = line;
  out_.NextLine();
  cluster_->Type(line_);
  return Execute(ParseLine(line, mode()));
}

bool Shell::Execute(std::vector<Word> words) {
  line_ = absl::StrJoin(words, " ", [](std::string* out, const Word& word) { *out += word.text; });
  return Execute(ParseLine(std::move(words), mode()));
}

bool Shell::Execute(const Line& line) {
  out_.set_format(options_.format, options_.raw);
  if (line.raw) out_.set_format(OutputFormat::kBare, /*raw=*/true);
  if (line.json) out_.set_format(OutputFormat::kJson);
  fails_on_missing_ = options_.fail_on_missing || line.fail_on_missing;
  with_semicolon_ = line.with_semicolon;
  was_stale_ = false;
  bounds_staleness_ = line.command.ok() && BoundsStaleness(*line.command);
  has_if_behind_ = line.command.ok() && HasIfBehind(*line.command);
  SetTracing(options_.trace || line.trace);
  if (!line.warning.empty()) out_.Hint(Concat(out_.Where(), "warning: ", line.warning));
  const size_t printed = out_.printed();
  if (!line.command.ok()) {
    Refuse(line);
  } else if (delivery_.has_plain_nodes() && NeedsOwnNodes(*line.command, session_)) {
    out_.Fail("not_possible", "this command needs Tidemark's own nodes");
  } else if (const absl::Status ready = NeedsSession(*line.command) ? CatchUp() : absl::OkStatus();
             !ready.ok()) {
    out_.Fail("not_caught_up", ready);
  } else {
    std::visit([this](const auto& one) { Do(one); }, *line.command);
    PrintNodeEvents();
  }
  SetTracing(false);
  // A program can then count on a line for each read.
  const bool reads_one = line.name == "get" || line.name == "read" || line.name == "count" ||
                         line.name == "increment" || line.name == "take";
  if (reads_one && out_.printed() == printed && out_.is_raw() && !options_.one_command &&
      !options_.terminal) {
    out_.PrintLine("");
  }
  // Whoever reads the answers may wait for them, so they stay only while more follow at once.
  if (!ahead_.has_next()) out_.set_buffers(false);
  return !exit_;
}

void Shell::SetTracing(bool traces) {
  traces_ = traces;
  if (!traces) return caller_->set_tracer(nullptr);
  caller_->set_tracer([this](size_t endpoint, bool is_request, std::string_view json) {
    out_.Hint(Concat(is_request ? "to   " : "from ", nodes()[endpoint], ": ",
                     OneLineOfJson(is_request ? std::string(json) : WithoutEnvelope(json))));
  });
}

void Shell::Refuse(const Line& line) {
  // Correct arguments would not help here.
  if (line.name == "lock" && !options_.one_command) return Do(LockAndRun{});
  std::string text = MessageOf(line.command.status());
  // A guess is for people, and no part of what a program reads.
  const bool is_read_by_user = options_.terminal || out_.format() == OutputFormat::kBare;
  if (is_read_by_user && !line.suggestion.empty()) ConcatTo(&text, "; ", line.suggestion);
  out_.Fail("syntax", text);
  if (!is_read_by_user && !line.suggestion.empty()) out_.PrintNote(out_.Where() + line.suggestion);
  if (options_.one_command) out_.RaiseExitStatus(kUsage);
}

void Shell::HintAtSemicolon() const {
  if (!options_.has_prompt || with_semicolon_.empty()) return;
  out_.Hint(Concat("the ; is part of \"", with_semicolon_, "\": a command needs none at its end"));
}

std::string Shell::Prompt() const { return Concat(in_use(), " @", session_->index(), "> "); }

// A plain node rarely follows the virtual clock.
bool Shell::SuggestsRecording() const {
  return options_.mode == Mode::kLocal && !delivery_.has_plain_nodes() && CanGetHarness();
}

void Shell::SuggestFirstSteps() const {
  if (SuggestsRecording()) std::puts(kHowToRecord);
  const std::string other =
      nodes().size() == 1
          ? ""
          : Concat(", `use ", delivery_.has_plain_nodes() ? nodes()[1] : "follower", "`");
  std::printf("Try `write x new`%s. `help` lists the commands.\n",
              lacks_reads_ ? "" : Concat(other, " and `get x`").c_str());
  std::fflush(stdout);
}

void Shell::Do(const Help& help) {
  const bool is_shown = out_.format() != OutputFormat::kJson && isatty(STDOUT_FILENO) != 0;
  std::string text = (is_shown ? HelpForTerminal : HelpText)(help.topic, options_.mode);
  if (is_shown && help.topic.empty() && delivery_.has_plain_nodes()) text = HelpForPlainNodes();
  const bool lists_commands = help.topic.empty() || help.topic == kAllTopics;
  if (lists_commands && SuggestsRecording()) ConcatTo(&text, kHowToRecord, "\n");
  text.pop_back();
  out_.Print(text, {TypeMember("help_ok"), TextMember("text", text)});
}

void Shell::Do(const Clear&) {
  if (!options_.has_prompt) return;
  std::fputs("\033[H\033[2J", stdout);
  std::fflush(stdout);
}

void Shell::Do(const LockAndRun&) {
  out_.Fail("not_possible", Concat("lock works only as a single command: ",
                                   NameOf(Program::kClient), " lock NAME -- COMMAND"));
}

void Shell::Do(const Exit&) { exit_ = true; }

// --- Files ---

bool Shell::IsStdin(const std::string& file) {
  return file.empty() || DescriptorNamed(file, STDIN_FILENO) == STDIN_FILENO;
}

bool Shell::ClaimOutput(const std::string& path, bool is_backup) {
  if (!SharesStdout(path) || (!IsStdoutReserved() && isatty(STDOUT_FILENO) != 0)) return true;
  const bool has_lines = out_.printed() > 0 && !IsStdoutReserved();
  if (has_lines || stdout_has_ == Streamed::kBackup ||
      (is_backup && stdout_has_ != Streamed::kNothing)) {
    RefuseStdout();
    return false;
  }
  ReserveStdoutFor(path);
  stdout_has_ = is_backup ? Streamed::kBackup : Streamed::kText;
  return true;
}

void Shell::RefuseStdout() {
  out_.Fail("cannot_write",
            "stdout has the output of an earlier command, and the two would spoil each other: name "
            "a file, or run this command alone");
}

// --- The session ---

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

void Shell::PrintSession(std::string_view first, Printer::Members more) {
  const std::optional<client::Seen> seen = session_->seen();
  const uint64_t index = session_->last_write_index();
  const std::string token = seen ? client::ToText(*seen) : "";
  if (out_.format() == OutputFormat::kBare) return out_.PrintLine(token);
  std::string text =
      Concat(first, RenderSession(seen, index), "\nlast_write_index ", index, ", using ", in_use());
  const client::Router::Reason reason =
      IsRouted() ? caller_->routing()->router().reason() : client::Router::Reason::kFirst;
  if (reason != client::Router::Reason::kFirst) {
    ConcatTo(&text, " (", WhyRouted(reason), ")");
    more.push_back(TextMember("reason", std::string(client::NameOf(reason))));
  }
  const std::string partition = cluster_->partition();
  if (!partition.empty()) ConcatTo(&text, ", partition ", partition);
  Printer::Members own = {TypeMember("session_ok"),
                          {"token", seen ? Json::String(token) : Json()},
                          {"last_write_index", Json::Number(index)},
                          TextMember("node", in_use())};
  own.insert(own.end(), more.begin(), more.end());
  out_.Print(text, std::move(own));
}

// --- Nodes ---

std::vector<size_t> Shell::EndpointsFrom(size_t endpoint) const {
  std::vector<size_t> endpoints(nodes().size());
  std::iota(endpoints.begin(), endpoints.end(), size_t{0});
  std::rotate(endpoints.begin(), endpoints.begin() + static_cast<ptrdiff_t>(endpoint),
              endpoints.end());
  return endpoints;
}

// A prompt stays at its node, so that a user can examine that one, unless the user wants the
// nearest.
bool Shell::IsRouted() const {
  const client::Routing* const routing = caller_->routing();
  return routing != nullptr && !chosen_ && (!options_.has_prompt || routing->wants_nearest());
}

size_t Shell::InUse() const { return IsRouted() ? caller_->routing()->router().home() : in_use_; }

void Shell::ChooseCluster() {
  if (!IsRouted() || !caller_->routing()->Holds(/*awaits_cluster=*/true)) return;
  client::Call call = CallFor(R"({"type": "status"})", Endpoints(), options_.timeout);
  call.awaits_cluster = true;
  caller_->Run(std::move(call));
}

std::string Shell::FollowRouter() {
  const client::Routing* const routing = caller_->routing();
  if (!IsRouted() || !routing->wants_nearest()) return "";
  for (size_t i = 0; i < nodes().size(); ++i) {
    if (!routing->NodeAt(i).empty()) cluster_->SetName(i, routing->NodeAt(i));
  }
  const client::Router::Reason reason = routing->router().reason();
  const bool has_moved = std::exchange(told_home_, InUse()) != InUse();
  if (!has_moved || reason == client::Router::Reason::kNearest) return "";
  return Concat("now using ", in_use(), " (", WhyRouted(reason), ")");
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
  const std::optional<size_t> other = AnotherThatRuns(InUse());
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

// --- News ---

std::vector<std::string> Shell::TakeNodeEvents() {
  std::vector<std::string> news;
  for (const client::LateReply& late : caller_->TakeLateReplies()) {
    session_->Observe(late.reply.typed, std::nullopt);
    options_.on_late_answer();
    news.push_back(delivery_.Describe(late));
  }
  for (const std::string& text : cluster_->TakeNodeEvents()) news.push_back(text + MoveOn());
  if (std::string move = FollowRouter(); !move.empty()) news.push_back(std::move(move));
  if (client::Routing* const routing = caller_->routing()) {
    for (const std::string& text : routing->TakeWarnings(cluster_->words())) {
      news.push_back("warning: " + text);
    }
  }
  return news;
}

void Shell::PrintNodeEvents() {
  for (const std::string& line : TakeNodeEvents()) out_.PrintNote(line);
}

}  // namespace tidemark::cli
