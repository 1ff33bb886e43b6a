#include "client_cli/shell/shell.h"

#include <cstddef>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_join.h"
#include "client/core.h"
#include "client/routing/routing.h"
#include "client_cli/commands/backup.h"
#include "client_cli/commands/export.h"
#include "client_cli/commands/faults.h"
#include "client_cli/commands/file_value.h"
#include "client_cli/commands/health.h"
#include "client_cli/commands/keys.h"
#include "client_cli/commands/limit.h"
#include "client_cli/commands/members.h"
#include "client_cli/commands/pasted_request.h"
#include "client_cli/commands/read_write.h"
#include "client_cli/commands/recording.h"
#include "client_cli/commands/screen.h"
#include "client_cli/commands/session.h"
#include "client_cli/commands/status.h"
#include "client_cli/commands/watch.h"
#include "client_cli/shell/pages.h"
#include "client_cli/shell/read_sender.h"
#include "client_cli/shell/reply_printer.h"
#include "client_cli/shell/write_delivery.h"
#include "client_cli/shell/write_sender.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/base/status_text.h"
#include "common/process/names.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

using json::Json;

template <typename T, typename... Types>
constexpr bool kIsAmong = (std::is_same_v<T, Types> || ...);

// Whether the command's result may depend on what the session has seen.
bool NeedsSession(const Command& command) {
  return std::visit(
      []<typename T>(const T&) {
        return kIsAmong<T, client::ReadRequest, client::BatchRead, ListKeys, CountKeys, WatchKeys,
                        Export, TakeBackup, RotateBackups, Pasted, ShowSession>;
      },
      command);
}

// Whether to refuse the command if the nodes are not Tidemark's. Another program would ignore a
// read's options, and may crash on a request that it does not know.
bool NeedsOwnNodes(const Command& command) {
  if (const auto* const request = std::get_if<client::ReadRequest>(&command)) {
    return std::visit(Overloaded{[](const Read& read) { return read.meta; },
                                 [](const RywRead& read) {
                                   return read.meta || read.max_staleness || read.if_behind;
                                 }},
                      *request);
  }
  return std::visit(
      []<typename T>(const T&) {
        return kIsAmong<T, client::BatchRead, ListKeys, CountKeys, WatchKeys, DeleteKeys, Export,
                        Import>;
      },
      command);
}

std::string WithoutEnvelope(std::string_view line) {
  const absl::StatusOr<Json> message = json::ParseJson(line);
  const Json* const body = message.ok() ? message->Find("body") : nullptr;
  return body == nullptr ? std::string(line) : body->Spaced();
}

void RefuseLock(Printer* out) {
  out->Fail("not_possible", Concat("lock works only as a single command: ",
                                   NameOf(Program::kClient), " lock NAME -- COMMAND"));
}

void ReportSyntaxError(const Line& line, const ShellOptions& options, Printer* out) {
  // Skip the syntax error for `lock`, which would not work here even with correct arguments.
  if (line.name == "lock" && !options.one_command) return RefuseLock(out);
  std::string text = MessageOf(line.command.status());
  // Keep the "did you mean" suggestion out of output that a program parses.
  const bool is_read_by_user = options.terminal || out->format() == OutputFormat::kBare;
  if (is_read_by_user && !line.suggestion.empty()) ConcatTo(&text, "; ", line.suggestion);
  out->Fail("syntax", text);
  if (!is_read_by_user && !line.suggestion.empty()) out->PrintNote(out->Where() + line.suggestion);
  if (options.one_command) out->RaiseExitStatus(kUsage);
}

}  // namespace

Shell::Shell(ShellOptions options, client::SessionState* session, ClusterControl* cluster,
             WaitingCaller* caller)
    : options_(std::move(options)),
      session_(session),
      cluster_(cluster),
      caller_(caller),
      out_(options_.format, options_.terminal),
      kind_(session),
      sender_(options_, cluster, caller),
      finder_(options_, kind_, sender_, cluster, &out_),
      slow_calls_(options_, kind_, caller, cluster, out_),
      startup_(options_, slow_calls_, &kind_, &sender_, session, cluster, out_),
      ahead_(caller, session) {
  out_.set_format(options_.format, options_.raw);
  caller_->set_on_slow([this](const std::vector<size_t>& endpoints) {
    slow_calls_.Explain(endpoints, kind_.is_plain());
  });
}

bool Shell::Execute(std::string_view line, const LineSource* input, bool is_cut) {
  PrintNodeEvents();
  out_.NextLine();
  cluster_->Type(line);
  Line parsed = ParseLine(line, mode());
  if (is_cut) {
    parsed = {.command = absl::OutOfRangeError(Concat("nothing was done, because ", kLineIsCut)),
              .name = parsed.name};
  }
  return Execute(parsed, line, input);
}

bool Shell::Execute(std::vector<Word> words) {
  const std::string typed =
      absl::StrJoin(words, " ", [](std::string* out, const Word& word) { *out += word.text; });
  return Execute(ParseLine(std::move(words), mode()), typed, /*input=*/nullptr);
}

bool Shell::Execute(const Line& line, std::string_view typed, const LineSource* input) {
  caller_->ClearInterrupt();
  if (line.raw) out_.set_format(OutputFormat::kBare, /*raw=*/true);
  if (line.json) out_.set_format(OutputFormat::kJson);
  const bool traces = options_.trace || line.trace;
  SetTracing(traces);
  if (!line.warning.empty()) out_.Hint(Concat(out_.Where(), "warning: ", line.warning));
  const size_t printed = out_.printed();
  if (!line.command.ok()) {
    ReportSyntaxError(line, options_, &out_);
  } else if (kind_.is_plain() && NeedsOwnNodes(*line.command)) {
    out_.Fail("not_possible", "this command needs Tidemark's own nodes");
  } else if (const absl::Status ready =
                 NeedsSession(*line.command) ? startup_.CatchUp() : absl::OkStatus();
             !ready.ok()) {
    out_.Fail("not_caught_up", ready);
  } else {
    // Do not pipeline later reads when tracing, since a trace shows one line's requests.
    Dispatch(line, typed, traces ? nullptr : input);
    PrintNodeEvents();
  }
  SetTracing(false);
  // In a script with --raw, print an empty line if a read printed nothing, so that each read has
  // one line.
  const bool reads_one = line.name == "get" || line.name == "read" || line.name == "count" ||
                         line.name == "increment" || line.name == "take";
  if (reads_one && out_.printed() == printed && out_.is_raw() && !options_.one_command &&
      !options_.terminal) {
    out_.PrintLine("");
  }
  // Stop buffering stdout unless the next read's reply has already arrived. A program may be
  // waiting for the output.
  if (!ahead_.has_next()) out_.set_buffers(false);
  out_.set_format(options_.format, options_.raw);
  return !line.command.ok() || !std::holds_alternative<Exit>(*line.command);
}

void Shell::Dispatch(const Line& line, std::string_view typed, const LineSource* input) {
  // These helpers hold the state of one command.
  ReplyPrinter replies(line, options_, kind_, sender_, *session_, &out_);
  Delivery delivery(caller_, session_, &replies, &cluster_->words(), options_.timeout, &kind_,
                    &unsettled_);
  WriteSender writes(typed, sender_, finder_, &delivery, &replies);
  ReadSender reads(input, options_, sender_, &ahead_, &out_);

  const Overloaded run{
      [](const Nothing&) {},
      [](const Exit&) {},

      // commands/read_write.h
      [&](const client::ReadRequest& c) { RunRead(c, session_, &reads, &replies); },
      [&](const client::WriteRequest& c) {
        const auto* const change = std::get_if<client::ChangeMember>(&c);
        if (change == nullptr) return RunWrite(c, &writes);
        RunChangeMember(*change, sender_, finder_, cluster_, &writes, &out_);
      },
      [&](const Exchange& c) { RunWrite(c.txn, &writes); },
      [&](const Fate& c) { RunFate(c, sender_, session_, &replies); },

      // commands/file_value.h and pasted_request.h
      [&](const WriteFromFile& c) { RunWriteFromFile(c, options_, caller_, &writes, &out_); },
      [&](const Pasted& c) {
        RunPasted(c, kind_, sender_, finder_, session_, &delivery, &replies);
      },

      // commands/keys.h and watch.h
      [&](const ListKeys& c) { RunList(c, options_, sender_, session_, &replies); },
      [&](const CountKeys& c) { RunCount(c, sender_, session_, &replies); },
      [&](const client::BatchRead& c) { RunBatchRead(c, sender_, session_, &replies); },
      [&](const DeleteKeys& c) { RunDeletePrefix(c, sender_, session_, &replies); },
      [&](const WatchKeys& c) {
        RunWatch(c, options_, sender_, session_, &replies, [this] { PrintNodeEvents(); });
      },

      // commands/session.h
      [&](const ShowSession&) { RunShowSession(sender_, *session_, &out_); },
      [&](const SetSession& c) { RunSetSession(c, options_, sender_, session_, &out_); },
      [&](const ResetSession&) { RunResetSession(sender_, session_, &out_); },
      [&](const Use& c) { RunUse(c, finder_, &sender_, &out_); },

      // commands/members.h and limit.h
      [&](const ShowMembers& c) { RunShowMembers(c, options_, sender_, &replies); },
      [&](const CompleteChange& c) {
        RunCompleteChange(c, options_, sender_, finder_, cluster_, &writes, &replies);
      },
      [&](const AddIfMissing& c) {
        RunAddIfMissing(c, options_, sender_, finder_, cluster_, &writes, &replies);
      },
      [&](const Transfer& c) { RunTransfer(c, sender_, finder_, &replies); },
      [&](const DataLimit& c) { RunLimit(c, sender_, &replies); },

      // commands/status.h and health.h
      [&](const ShowStatus& c) { RunStatus(c, sender_, finder_, cluster_, &out_); },
      [&](const Ping&) { RunPing(sender_, &replies); },
      [&](const ShowHealth&) { RunHealth(finder_, cluster_->words(), &out_); },
      [&](const ShowReplicas&) { RunReplicas(finder_, cluster_->words(), &out_); },

      // commands/faults.h and recording.h
      [&](const Kill& c) { RunKill(c, kind_, finder_, &sender_, cluster_, &out_); },
      [&](const Restart& c) { RunRestart(c, kind_, finder_, &sender_, cluster_, &out_); },
      [&](const Partition& c) { RunPartition(c, finder_, cluster_, &out_); },
      [&](const Lag& c) { RunLag(c, finder_, cluster_, &out_); },
      [&](const Hold& c) { RunHold(c, kind_, finder_, cluster_, &out_); },
      [&](const Heal&) { RunHeal(cluster_, &out_); },
      [&](const Record& c) { RunRecord(c, cluster_, &out_); },
      [&](const Diagram& c) { RunDiagram(c, cluster_, &out_); },

      // commands/export.h and backup.h
      [&](const Export& c) { RunExport(c, options_, sender_, session_, &replies); },
      [&](const Import& c) { RunImport(c, options_, sender_, session_, &replies); },
      [&](const TakeBackup& c) { RunTakeBackup(c, options_, sender_, session_, &replies); },
      [&](const RotateBackups& c) { RunRotateBackups(c, options_, sender_, session_, &replies); },
      [&](const CheckBackup& c) { RunCheckBackup(c, options_, &out_); },

      // commands/screen.h
      [&](const Help& c) { RunHelp(c, options_, kind_, &out_); },
      [&](const Clear&) { RunClear(options_); },

      // `lock` works only as the client's single command, which bypasses Shell
      // (lock/lock_command.h).
      [&](const LockAndRun&) { RefuseLock(&out_); },
  };
  std::visit(run, *line.command);
}

void Shell::SetTracing(bool traces) {
  if (!traces) return caller_->set_tracer(nullptr);
  caller_->set_tracer([this](size_t endpoint, bool is_request, std::string_view json) {
    out_.Hint(Concat(is_request ? "to   " : "from ", sender_.nodes()[endpoint], ": ",
                     OneLineOfJson(is_request ? std::string(json) : WithoutEnvelope(json))));
  });
}

std::string Shell::Prompt() const {
  return Concat(sender_.in_use(), " @", session_->index(), "> ");
}

std::optional<KeyPage> Shell::KeysWith(const std::string& prefix) {
  if (!startup_.is_caught_up() || kind_.is_plain()) return std::nullopt;
  caller_->ClearInterrupt();
  return KeysToComplete(prefix, options_, sender_, session_);
}

std::vector<std::string> Shell::TakeNodeEvents() {
  std::vector<std::string> news;
  for (const client::LateReply& late : caller_->TakeLateReplies()) {
    session_->Observe(late.reply.typed, std::nullopt);
    options_.on_late_answer();
    news.push_back(unsettled_.Describe(late, cluster_->words()));
  }
  for (const std::string& text : cluster_->TakeNodeEvents())
    news.push_back(text + sender_.MoveOn());
  if (std::string move = sender_.FollowRouter(); !move.empty()) news.push_back(std::move(move));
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
