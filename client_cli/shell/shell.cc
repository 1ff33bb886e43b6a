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
#include "client_cli/calls/write_delivery.h"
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
#include "client_cli/session/pages.h"
#include "client_cli/session/read_sender.h"
#include "client_cli/session/reply_printer.h"
#include "client_cli/session/write_sender.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/base/status_text.h"
#include "common/process/names.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

using json::Json;

template <typename T, typename... Types>
constexpr bool kIsOneOf = (std::is_same_v<T, Types> || ...);

// Whether the command's result may depend on what the session has seen.
bool NeedsSession(const Command& command) {
  return std::visit(
      []<typename T>(const T&) {
        return kIsOneOf<T, client::ReadRequest, client::BatchRead, ListKeys, CountKeys, WatchKeys,
                        Export, TakeBackup, RotateBackups, PastedRequest, ShowSession>;
      },
      command);
}

// Whether to refuse the command if the nodes are not Tidemark's. Another program would ignore a
// read's options, and may crash on a request that it does not know.
bool NeedsTidemarkNodes(const Command& command) {
  if (const auto* const request = std::get_if<client::ReadRequest>(&command)) {
    return std::visit(Overloaded{[](const Read& read) { return read.meta; },
                                 [](const RywRead& read) {
                                   return read.meta || read.max_staleness || read.if_behind;
                                 }},
                      *request);
  }
  return std::visit(
      []<typename T>(const T&) {
        return kIsOneOf<T, client::BatchRead, ListKeys, CountKeys, WatchKeys, DeleteByPrefix,
                        Export, Import>;
      },
      command);
}

std::string WithoutEnvelope(std::string_view line) {
  const absl::StatusOr<Json> message = json::ParseJson(line);
  const Json* const body = message.ok() ? message->Find("body") : nullptr;
  return body == nullptr ? std::string(line) : body->ToMessageText();
}

void RefuseLock(Printer* out) {
  out->Fail("not_possible", Concat("lock works only as a single command: ",
                                   NameOf(Program::kClient), " lock NAME -- COMMAND"));
}

void ReportSyntaxError(const ParsedLine& line, const ShellOptions& options, Printer* out) {
  // Skip the syntax error for `lock`, which would not work here even with correct arguments.
  if (line.command_name == "lock" && !options.is_single_command) return RefuseLock(out);
  std::string message = MessageOf(line.command.status());
  // Keep the "did you mean" suggestion out of output that a program parses.
  const bool is_read_by_user = options.is_interactive || out->format() == OutputFormat::kBare;
  if (is_read_by_user && !line.suggestion.empty()) ConcatTo(&message, "; ", line.suggestion);
  out->Fail("syntax", message);
  if (!is_read_by_user && !line.suggestion.empty()) {
    out->PrintNote(out->LinePrefix() + line.suggestion);
  }
  if (options.is_single_command) out->RaiseExitStatus(kUsageError);
}

}  // namespace

Shell::Shell(ShellOptions options, client::SessionState* session, ClusterControl* cluster,
             WaitingCaller* caller)
    : options_(std::move(options)),
      session_(session),
      cluster_(cluster),
      caller_(caller),
      out_(options_.format, options_.is_interactive),
      node_implementation_(session),
      sender_(options_, node_implementation_, cluster, caller),
      node_finder_(options_, node_implementation_, sender_, cluster, &out_),
      slow_call_reporter_(options_, node_implementation_, caller, cluster, out_),
      startup_(options_, slow_call_reporter_, &node_implementation_, &sender_, session, cluster,
               out_),
      read_ahead_(caller, session) {
  out_.set_format(options_.format, options_.prints_raw_strings);
  // A new local cluster has no earlier writes that a read could miss.
  if (mode() != ClusterMode::kRemote && !options_.is_cluster_resumed) session_->SetCaughtUp();
  caller_->set_slow_call_callback([this](const std::vector<size_t>& endpoints) {
    slow_call_reporter_.ExplainDelay(endpoints, node_implementation_.is_third_party());
  });
}

bool Shell::Execute(std::string_view line, const LineSource* input, bool is_truncated) {
  PrintNodeEvents();
  out_.AdvanceLineNumber();
  cluster_->OnCommandTyped(line);
  ParsedLine parsed = read_ahead_.TakeParsedLine(line, mode());
  if (is_truncated) {
    parsed = {.command = absl::OutOfRangeError(
                  Concat("nothing was done, because ", kLineTruncatedMessage)),
              .command_name = parsed.command_name};
  }
  return Execute(parsed, line, input);
}

bool Shell::Execute(std::vector<Word> words) {
  const std::string typed_text =
      absl::StrJoin(words, " ", [](std::string* out, const Word& word) { *out += word.text; });
  return Execute(ParseLine(std::move(words), mode()), typed_text, /*input=*/nullptr);
}

bool Shell::Execute(const ParsedLine& line, std::string_view typed_text, const LineSource* input) {
  caller_->ClearInterrupt();
  if (line.raw) out_.set_format(OutputFormat::kBare, /*raw=*/true);
  if (line.json) out_.set_format(OutputFormat::kJson);
  const bool is_tracing = options_.traces_requests || line.trace;
  SetTracing(is_tracing);
  if (!line.warning.empty()) out_.PrintHint(Concat(out_.LinePrefix(), "warning: ", line.warning));
  const size_t line_count_before = out_.printed_line_count();
  if (!line.command.ok()) {
    ReportSyntaxError(line, options_, &out_);
  } else if (node_implementation_.is_third_party() && NeedsTidemarkNodes(*line.command)) {
    out_.Fail("not_possible", "this command needs Tidemark's own nodes");
  } else if (const absl::Status sync_status =
                 NeedsSession(*line.command) ? startup_.ObserveEarlierWrites() : absl::OkStatus();
             !sync_status.ok()) {
    out_.Fail("not_caught_up", sync_status);
  } else {
    // Do not pipeline later reads when tracing, since a trace shows one line's requests.
    Dispatch(line, typed_text, is_tracing ? nullptr : input);
    PrintNodeEvents();
  }
  SetTracing(false);
  // In a script with --raw, print an empty line if a read printed nothing, so that each read has
  // one line.
  const bool prints_one_value = line.command_name == "get" || line.command_name == "read" ||
                                line.command_name == "count" || line.command_name == "increment" ||
                                line.command_name == "take";
  if (prints_one_value && out_.printed_line_count() == line_count_before && out_.is_raw() &&
      !options_.is_single_command && !options_.is_interactive) {
    out_.PrintLine("");
  }
  // Stop buffering stdout unless the next read's reply has already arrived. A program may be
  // waiting for the output.
  if (!read_ahead_.is_next_reply_ready()) out_.set_buffered(false);
  out_.set_format(options_.format, options_.prints_raw_strings);
  return !line.command.ok() || !std::holds_alternative<Exit>(*line.command);
}

void Shell::Dispatch(const ParsedLine& line, std::string_view typed_text, const LineSource* input) {
  // These helpers hold the state of one command.
  ReplyPrinter reply_printer(line, options_, node_implementation_, sender_, *session_, &out_);
  WriteDelivery delivery(caller_, session_, &reply_printer, &cluster_->endpoint_names(),
                         options_.timeout, &node_implementation_, &unsettled_writes_);
  WriteSender write_sender(typed_text, sender_, node_finder_, &delivery, &reply_printer);
  ReadSender read_sender(input, options_, sender_, &read_ahead_, &out_);

  const Overloaded run_command{
      [](const EmptyCommand&) {},
      [](const Exit&) {},

      // commands/read_write.h
      [&](const client::ReadRequest& command) {
        RunRead(command, session_, &read_sender, &reply_printer);
      },
      [&](const client::WriteRequest& command) {
        const auto* const change = std::get_if<client::ChangeMember>(&command);
        if (change == nullptr) return RunWrite(command, &write_sender);
        RunChangeMember(*change, sender_, node_finder_, cluster_, &write_sender, &out_);
      },
      [&](const SingleKeyTxn& command) { RunWrite(command.txn, &write_sender); },
      [&](const Fate& command) { RunFate(command, sender_, session_, &reply_printer); },

      // commands/file_value.h and pasted_request.h
      [&](const WriteFromFile& command) {
        RunWriteFromFile(command, options_, caller_, &write_sender, &out_);
      },
      [&](const PastedRequest& command) {
        RunPastedRequest(command, node_implementation_, sender_, node_finder_, session_, &delivery,
                         &reply_printer);
      },

      // commands/keys.h and watch.h
      [&](const ListKeys& command) {
        RunListKeys(command, options_, sender_, session_, &reply_printer);
      },
      [&](const CountKeys& command) { RunCountKeys(command, sender_, session_, &reply_printer); },
      [&](const client::BatchRead& command) {
        RunBatchRead(command, sender_, session_, &reply_printer);
      },
      [&](const DeleteByPrefix& command) {
        RunDeletePrefix(command, sender_, session_, &reply_printer);
      },
      [&](const WatchKeys& command) {
        RunWatch(command, options_, sender_, session_, &reply_printer,
                 [this] { PrintNodeEvents(); });
      },

      // commands/session.h
      [&](const ShowSession&) { RunShowSession(sender_, *session_, &out_); },
      [&](const SetSession& command) {
        RunSetSession(command, options_, sender_, session_, &out_);
      },
      [&](const ResetSession&) { RunResetSession(sender_, session_, &out_); },
      [&](const UseNode& command) { RunUseNode(command, node_finder_, &sender_, &out_); },

      // commands/members.h and limit.h
      [&](const ShowMembers& command) {
        RunShowMembers(command, options_, sender_, &reply_printer);
      },
      [&](const ChangeMemberAndWait& command) {
        RunChangeMemberAndWait(command, options_, sender_, node_finder_, cluster_, &write_sender,
                               &reply_printer);
      },
      [&](const AddMemberIfMissing& command) {
        RunAddMemberIfMissing(command, options_, sender_, node_finder_, cluster_, &write_sender,
                              &reply_printer);
      },
      [&](const TransferLeadership& command) {
        RunTransfer(command, sender_, node_finder_, &reply_printer);
      },
      [&](const ShowOrSetLimit& command) { RunLimit(command, sender_, &reply_printer); },

      // commands/status.h and health.h
      [&](const ShowStatus& command) {
        RunStatus(command, sender_, node_finder_, cluster_, &out_);
      },
      [&](const Ping&) { RunPing(sender_, &reply_printer); },
      [&](const ShowHealth&) { RunHealth(node_finder_, cluster_->endpoint_names(), &out_); },
      [&](const ShowReplicas&) { RunReplicas(node_finder_, cluster_->endpoint_names(), &out_); },

      // commands/faults.h and recording.h
      [&](const Kill& command) {
        RunKill(command, node_implementation_, node_finder_, &sender_, cluster_, &out_);
      },
      [&](const Restart& command) {
        RunRestart(command, node_implementation_, node_finder_, &sender_, cluster_, &out_);
      },
      [&](const Partition& command) { RunPartition(command, node_finder_, cluster_, &out_); },
      [&](const Lag& command) { RunLag(command, node_finder_, cluster_, &out_); },
      [&](const Hold& command) {
        RunHold(command, node_implementation_, node_finder_, cluster_, &out_);
      },
      [&](const Heal&) { RunHeal(cluster_, &out_); },
      [&](const RecordSession& command) { RunRecord(command, cluster_, &out_); },
      [&](const SaveDiagram& command) { RunDiagram(command, cluster_, &out_); },

      // commands/export.h and backup.h
      [&](const Export& command) {
        RunExport(command, options_, sender_, session_, &reply_printer);
      },
      [&](const Import& command) {
        RunImport(command, options_, sender_, session_, &reply_printer);
      },
      [&](const TakeBackup& command) {
        RunTakeBackup(command, options_, sender_, session_, &reply_printer);
      },
      [&](const RotateBackups& command) {
        RunRotateBackups(command, options_, sender_, session_, &reply_printer);
      },
      [&](const CheckBackup& command) { RunCheckBackup(command, options_, &out_); },

      // commands/screen.h
      [&](const Help& command) { RunHelp(command, options_, node_implementation_, &out_); },
      [&](const Clear&) { RunClear(options_); },

      // `lock` works only as the client's single command, which bypasses Shell
      // (lock/lock_command.h).
      [&](const LockAndRun&) { RefuseLock(&out_); },
  };
  std::visit(run_command, *line.command);
}

void Shell::SetTracing(bool is_tracing) {
  if (!is_tracing) return caller_->set_tracer(nullptr);
  caller_->set_tracer([this](size_t endpoint, bool is_request, std::string_view json) {
    out_.PrintHint(Concat(is_request ? "to   " : "from ", sender_.node_names()[endpoint], ": ",
                          OneLineOfJson(is_request ? std::string(json) : WithoutEnvelope(json))));
  });
}

std::string Shell::Prompt() const {
  return Concat(sender_.current_node_name(), " @", session_->min_index(), "> ");
}

std::optional<KeyPage> Shell::FetchKeysWithPrefix(const std::string& prefix) {
  if (!startup_.has_seen_earlier_writes() || node_implementation_.is_third_party()) {
    return std::nullopt;
  }
  caller_->ClearInterrupt();
  return FetchKeysForCompletion(prefix, options_, sender_, session_);
}

std::vector<std::string> Shell::TakeNodeEvents() {
  std::vector<std::string> events;
  for (const client::LateReply& late_reply : caller_->TakeLateReplies()) {
    session_->UpdateFromReply(late_reply.reply.decoded, std::nullopt);
    options_.on_late_reply();
    events.push_back(
        unsettled_writes_.TakeLateReplyMessage(late_reply, cluster_->endpoint_names()));
  }
  for (const std::string& text : cluster_->TakeNodeEvents()) {
    events.push_back(text + sender_.SwitchIfNodeIsDown());
  }
  // A switch is no failure, and cron would mail the note.
  std::string switch_note = sender_.SyncWithRouter();
  const bool prints_notes_at_terminal = options_.is_interactive || options_.is_stderr_terminal;
  if (prints_notes_at_terminal && !switch_note.empty()) events.push_back(std::move(switch_note));
  if (client::Routing* const routing = caller_->routing()) {
    for (const std::string& text : routing->TakeWarnings(cluster_->endpoint_names())) {
      events.push_back("warning: " + text);
    }
  }
  return events;
}

void Shell::PrintNodeEvents() {
  for (const std::string& line : TakeNodeEvents()) out_.PrintNote(line);
}

}  // namespace tidemark::cli
