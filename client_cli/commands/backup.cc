#include "client_cli/commands/backup.h"

#include <unistd.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/core.h"
#include "client/reply.h"
#include "client/request_text.h"
#include "client_cli/backup/check.h"
#include "client_cli/backup/chunk_prefetcher.h"
#include "client_cli/backup/rotation.h"
#include "client_cli/output/progress_bar.h"
#include "client_cli/shell/pages.h"
#include "client_cli/terminal/input.h"
#include "client_cli/terminal/output_watchdog.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/base/time.h"
#include "common/text/atomic_file.h"
#include "common/text/one_line.h"
#include "common/text/streams.h"
#include "protocol/backup_download.h"
#include "protocol/request_codec.h"
#include "protocol/session_text.h"

namespace tidemark::cli {
namespace {

// The timeout for a backup's first chunk, which arrives only after the node has written a snapshot.
constexpr Duration kSnapshotTimeout = Duration::Millis(600'000);

constexpr char kNoBackup[] = "no backup was made";

std::string BackupSummary(const std::string& path, const protocol::BackupOk& backup) {
  std::string text = Concat("backed up to ", path == "-" ? "stdout" : path, ": ", backup.bytes,
                            " bytes, with all writes of cluster ");
  AppendHex(backup.covers.cluster, 8, &text);
  return Concat(text, " up to index ", backup.covers.index);
}

Printer::Members BackupMembers(const protocol::BackupOk& backup) {
  std::string covers;
  protocol::AppendSessionText(backup.covers, &covers);
  return {TypeMember("backup_ok"),
          TextMember("covers", covers),
          {"bytes", json::Json::Number(backup.bytes)}};
}

void WarnOfKeptBackups(const OtherBackups& others, const Printer& out) {
  for (const std::string& name : others.foreign) {
    out.Hint(Concat("warning: the foreign backup ", name,
                    " is kept: it is of another cluster, or has writes that this one lacks"));
  }
  for (const std::string& name : others.damaged) {
    out.Hint(Concat("warning: ", name,
                    " is damaged or unreadable, and is kept: `backup check` says why"));
  }
}

void FinishRotation(const RotateBackups& command, const protocol::BackupOk& backup,
                    BackupRotation* rotation, Printer* out) {
  const absl::StatusOr<std::string> path = rotation->Publish(backup.covers);
  if (!path.ok()) return out->Fail("bad_backup", path.status());
  // Use a distinct exit status, so that scripts do not retry: each retry would prune another old
  // backup.
  const auto fail_after_backup = [out](const absl::Status& status) {
    out->RaiseExitStatus(kFailedAfterBackup);
    out->Fail("cannot_write", status);
  };
  if (const absl::Status pruned = rotation->Prune(); !pruned.ok()) return fail_after_backup(pruned);
  const OtherBackups& others = rotation->others();
  const std::string text = Concat(BackupSummary(*path, backup), "; pruned ", rotation->pruned());
  Printer::Members members = BackupMembers(backup);
  members.push_back(TextMember("file", OneLine(*path)));
  members.emplace_back("pruned", json::Json::Number(rotation->pruned()));
  members.emplace_back("foreign", json::Json::Number(uint64_t{others.foreign.size()}));
  members.emplace_back("damaged", json::Json::Number(uint64_t{others.damaged.size()}));
  const bool is_bare = out->format() == OutputFormat::kBare;
  if (is_bare) out->PrintNote(text);
  out->Print(is_bare ? *path : text, std::move(members));
  if (!StdoutHasReader()) out->RaiseExitStatus(kFailedAfterBackup);
  WarnOfKeptBackups(others, *out);
  if (!command.metrics_file.empty()) {
    const absl::Status written =
        WriteFileAtomically(command.metrics_file, rotation->Metrics(backup.bytes));
    if (!written.ok()) return fail_after_backup(written);
  }
  if (command.fails_on_foreign && others.foreign.size() + others.damaged.size() > 0) {
    out->RaiseExitStatus(kForeignBackups);
  }
}

// Downloads a backup to `path`. On failure, prints the error and returns nullopt. If `out_of_space`
// is given, a disk-full error is stored there instead of printed. If `cluster` is set, the backup
// must be of that cluster.
std::optional<protocol::BackupOk> DownloadBackup(const std::string& path,
                                                 std::optional<uint32_t> cluster,
                                                 const ShellOptions& options, const Sender& sender,
                                                 client::SessionState* session,
                                                 ReplyPrinter* replies,
                                                 absl::Status* out_of_space = nullptr) {
  Printer* const out = replies->out();
  // A `backup` request carries no session token, so validate the session with a read first.
  // Otherwise a backup of the wrong cluster, or of one that lost data, could replace a good backup.
  const auto note_cluster = [&cluster](const ScanPage& page, client::Scan*) {
    cluster = cluster.value_or(page.ok.since.cluster);
    return false;
  };
  if (session->index() > 0 && !ForEachPage({.limit = 1, .keys_only = true}, /*counts=*/false,
                                           note_cluster, sender, session, replies)) {
    out->PrintNote(kNoBackup);
    return std::nullopt;
  }
  AtomicFile file(path, 0600);  // values may be secrets
  if (file.status().ok() && isatty(file.fd()) != 0) {
    out->Fail(
        "cannot_write",
        "a backup is binary, so it is not written to a terminal: name a file, or redirect stdout");
    return std::nullopt;
  }
  protocol::BackupPieces pieces;
  const auto fetch_first = [&] {
    client::Call call = sender.PlannedRead({.body = protocol::RequestText(pieces.request())},
                                           options.change_timeout.value_or(kSnapshotTimeout));
    call.plan.attempt_timeout = options.timeout;
    return sender.RunAtMember(std::move(call));
  };
  std::optional<FurtherPieces> further;
  std::optional<ProgressBar> bar;
  protocol::BackupOk last;
  bool interrupted = false;
  while (file.status().ok() && (interrupted || !pieces.complete())) {
    // Check for Ctrl-C here. Fetch notices it only while waiting, and never waits if writing the
    // file is slower than the network.
    if (interrupted || (further && !sender.caller()->PauseUntil(sender.Now()))) {
      bar.reset();
      replies->ReportFailure("interrupted", Concat("interrupted; ", kNoBackup), std::nullopt);
      out->RaiseExitStatus(kFailed);
      return std::nullopt;
    }
    const client::AttemptsResult attempts =
        further ? further->Fetch(pieces.request()) : fetch_first();
    const auto* const piece = ReplyAs<protocol::BackupOk>(attempts);
    if (piece == nullptr) {
      bar.reset();
      if (!attempts.reply) {
        replies->ReportNoReply(attempts, kNoBackup);
        return std::nullopt;
      }
      replies->Report(attempts);
      out->PrintNote(kNoBackup);
      return std::nullopt;
    }
    if (cluster && piece->covers.cluster != *cluster) {
      bar.reset();
      out->Fail(
          "token_other_cluster",
          Concat(sender.nodes()[attempts.reply->endpoint],
                 " belongs to another cluster than the session or the old backup; ", kNoBackup));
      return std::nullopt;
    }
    const absl::StatusOr<std::string> bytes = pieces.Take(*piece);
    if (!bytes.ok()) {
      bar.reset();
      out->Fail("bad_backup", bytes.status());
      return std::nullopt;
    }
    interrupted = absl::IsCancelled(WriteInterruptibly(&file, *bytes));
    if (!further) {
      bar.emplace(options.watched, piece->bytes);
      further.emplace(sender.caller(), attempts.reply->endpoint, piece->bytes, bytes->size(),
                      options.timeout);
    }
    bar->Show(pieces.request().offset, Concat(pieces.request().offset >> 20, " MiB"), sender.Now());
    last = {piece->covers, piece->bytes};
  }
  bar.reset();
  file.Complete();
  if (out_of_space != nullptr && file.is_out_of_space()) {
    *out_of_space = file.status();
    return std::nullopt;
  }
  if (!file.status().ok()) {
    out->Fail("cannot_write", file.status());
    return std::nullopt;
  }
  return last;
}

// Sends a linearizable read that succeeds only if the cluster contains `history`.
client::AttemptsResult AskForHistory(const protocol::Session& history, const Sender& sender) {
  client::SessionState session;
  session.TakeOver(history);
  const client::Scan scan{
      .limit = 1, .keys_only = true, .max_staleness = std::chrono::milliseconds(0)};
  return sender.Run(sender.PlannedRead(client::CallOf(scan, &session)));
}

bool ClusterContains(const protocol::Session& history, const Sender& sender) {
  const client::AttemptsResult attempts = AskForHistory(history, sender);
  return ReplyAs<protocol::ScanOk>(attempts) != nullptr;
}

// Returns the id of the cluster if it contains the backup in `file`, which covers `history`.
// Otherwise prints why not, and returns nullopt.
std::optional<uint32_t> ClusterThatMayReplace(const std::string& file,
                                              const protocol::Session& history,
                                              const Sender& sender, ReplyPrinter* replies) {
  const client::AttemptsResult attempts = AskForHistory(history, sender);
  if (const auto* const page = ReplyAs<protocol::ScanOk>(attempts)) return page->since.cluster;
  if (!attempts.reply) {
    replies->ReportNoReply(attempts, kNoBackup);
    return std::nullopt;
  }
  const protocol::Error* const error = client::ErrorIn(attempts.reply->typed);
  const std::optional<protocol::Reason> reason = error != nullptr ? error->reason : std::nullopt;
  const bool is_foreign = reason == protocol::Reason::kTokenOtherCluster;
  if (is_foreign || reason == protocol::Reason::kTokenLostHistory ||
      reason == protocol::Reason::kTokenFromFuture) {
    replies->out()->Fail("cannot_write", Concat(file,
                                                is_foreign ? " is a backup of another cluster"
                                                           : " has writes that this cluster lacks",
                                                ", so it is not replaced; ", kNoBackup,
                                                ". Move the file away, or name another one"));
  } else {
    replies->Report(attempts);
    replies->out()->PrintNote(kNoBackup);
  }
  return std::nullopt;
}

// Like DownloadBackup, but prunes old backups and tries again if the volume is full.
std::optional<protocol::BackupOk> DownloadDraft(BackupRotation* rotation,
                                                const ShellOptions& options, const Sender& sender,
                                                client::SessionState* session,
                                                ReplyPrinter* replies) {
  Printer* const out = replies->out();
  absl::Status out_of_space;
  std::optional<protocol::BackupOk> backup = DownloadBackup(
      rotation->draft(), std::nullopt, options, sender, session, replies, &out_of_space);
  if (out_of_space.ok()) return backup;
  const absl::Status pruned = rotation->PruneEarly(
      [&sender](const protocol::Session& history) { return ClusterContains(history, sender); });
  if (!pruned.ok()) out->Hint(Concat("warning: ", MessageOf(pruned)));
  if (rotation->pruned() > 0) {
    out->Hint(Concat("warning: the volume is full; pruned ", rotation->pruned(), " to make room"));
    out_of_space = absl::OkStatus();
    backup = DownloadBackup(rotation->draft(), std::nullopt, options, sender, session, replies,
                            &out_of_space);
    if (out_of_space.ok()) return backup;
  }
  out->Fail("cannot_write",
            Concat(MessageOf(out_of_space), "; ", kNoBackup,
                   ". The volume needs room for one more backup than it keeps: lower --keep, "
                   "enlarge the volume, or move foreign and damaged backups away"));
  return std::nullopt;
}

}  // namespace

void RunTakeBackup(const TakeBackup& command, const ShellOptions& options, const Sender& sender,
                   client::SessionState* session, ReplyPrinter* replies) {
  Printer* const out = replies->out();
  if (!out->ClaimOutput(command.file, /*is_backup=*/true)) return;
  if (std::error_code error;
      command.file != "-" && std::filesystem::is_directory(command.file, error)) {
    return out->Fail("cannot_write", Concat("cannot write ", command.file,
                                            ": Is a directory. Name a file, or add --keep N"));
  }
  const absl::StatusOr<std::optional<protocol::Session>> old =
      command.file == "-" ? std::optional<protocol::Session>()
                          : FindIntactBackup(command.file, options.node_program);
  if (!old.ok()) {
    return out->Fail(
        "cannot_check",
        Concat(command.file,
               " is not replaced, because it cannot be checked: ", MessageOf(old.status()), "; ",
               kNoBackup, ". To go on without the check, move the file away, or name another one"));
  }
  std::optional<uint32_t> cluster;
  if (old->has_value()) {
    cluster = ClusterThatMayReplace(command.file, **old, sender, replies);
    if (!cluster) return;
  }
  const std::optional<protocol::BackupOk> backup =
      DownloadBackup(command.file, cluster, options, sender, session, replies);
  if (!backup || SharesStderr(command.file)) return;
  const std::string text = BackupSummary(command.file, *backup);
  if (out->format() == OutputFormat::kBare) return out->PrintNote(text);
  out->Print(text, BackupMembers(*backup));
}

void RunRotateBackups(const RotateBackups& command, const ShellOptions& options,
                      const Sender& sender, client::SessionState* session, ReplyPrinter* replies) {
  Printer* const out = replies->out();
  BackupRotation rotation(command.directory, command.keep, options.node_program);
  if (const absl::Status opened = rotation.Open(); !opened.ok())
    return out->Fail("cannot_write", opened);
  const Time deadline = sender.Now() + options.change_timeout.value_or(kSnapshotTimeout);
  for (bool first = true; !rotation.TryLock(); first = false) {
    if (first) out->PrintNote(Concat("waiting for another backup to ", command.directory));
    if (sender.Now() >= deadline ||
        !sender.caller()->PauseUntil(sender.Now() + Duration::Millis(50))) {
      return out->Fail("cannot_write",
                       Concat("another backup still uses ", command.directory, "; ", kNoBackup));
    }
  }
  const std::optional<protocol::BackupOk> backup =
      DownloadDraft(&rotation, options, sender, session, replies);
  if (backup) FinishRotation(command, *backup, &rotation, out);
}

void RunCheckBackup(const CheckBackup& command, const ShellOptions& options, Printer* out) {
  if (IsStdin(command.file) && options.commands_from_stdin) {
    return out->Fail("syntax", "the commands come from stdin, so backup check needs a file");
  }
  RunBackupCheck(command, options.node_program, out);
}

}  // namespace tidemark::cli
