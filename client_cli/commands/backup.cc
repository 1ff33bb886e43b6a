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
#include "client_cli/session/pages.h"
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

constexpr char kNoBackupMade[] = "no backup was made";

std::string BackupSummary(const std::string& path, const protocol::BackupOk& backup) {
  std::string text = Concat("backed up to ", path == "-" ? "stdout" : path, ": ", backup.file_bytes,
                            " bytes, with all writes of cluster ");
  AppendHex(backup.last_position.cluster, 8, &text);
  return Concat(text, " up to index ", backup.last_position.index);
}

Printer::JsonFields BackupJsonFields(const protocol::BackupOk& backup) {
  std::string last_position;
  protocol::AppendSessionText(backup.last_position, &last_position);
  return {TypeField("backup_ok"),
          TextField("covers", last_position),
          {"bytes", json::Json::Number(backup.file_bytes)}};
}

void WarnOfKeptBackups(const OtherBackups& other_backups, const Printer& out) {
  for (const std::string& name : other_backups.foreign) {
    out.PrintHint(Concat("warning: the foreign backup ", name,
                         " is kept: it is of another cluster, or has writes that this one lacks"));
  }
  for (const std::string& name : other_backups.damaged) {
    out.PrintHint(Concat("warning: ", name,
                         " is damaged or unreadable, and is kept: `backup check` says why"));
  }
}

void FinishRotation(const RotateBackups& command, const protocol::BackupOk& backup,
                    BackupRotation* rotation, Printer* out) {
  const absl::StatusOr<std::string> path = rotation->Publish(backup.last_position);
  if (!path.ok()) return out->Fail("bad_backup", path.status());
  // Use a distinct exit status, so that scripts do not retry: each retry would prune another old
  // backup.
  const auto fail_after_backup = [out](const absl::Status& status) {
    out->RaiseExitStatus(kFailedAfterBackup);
    out->Fail("cannot_write", status);
  };
  if (const absl::Status prune_status = rotation->Prune(); !prune_status.ok()) {
    return fail_after_backup(prune_status);
  }
  const OtherBackups& other_backups = rotation->other_backups();
  const std::string text =
      Concat(BackupSummary(*path, backup), "; pruned ", rotation->pruned_count());
  Printer::JsonFields fields = BackupJsonFields(backup);
  fields.push_back(TextField("file", OneLine(*path)));
  fields.emplace_back("pruned", json::Json::Number(rotation->pruned_count()));
  fields.emplace_back("foreign", json::Json::Number(uint64_t{other_backups.foreign.size()}));
  fields.emplace_back("damaged", json::Json::Number(uint64_t{other_backups.damaged.size()}));
  const bool is_bare = out->format() == OutputFormat::kBare;
  if (is_bare) out->PrintNote(text);
  out->PrintResult(is_bare ? *path : text, std::move(fields));
  if (!IsStdoutWritable()) out->RaiseExitStatus(kFailedAfterBackup);
  WarnOfKeptBackups(other_backups, *out);
  if (!command.metrics_file.empty()) {
    const absl::Status write_status =
        WriteFileAtomically(command.metrics_file, rotation->FormatMetrics(backup.file_bytes));
    if (!write_status.ok()) return fail_after_backup(write_status);
  }
  if (command.fails_on_foreign && other_backups.foreign.size() + other_backups.damaged.size() > 0) {
    out->RaiseExitStatus(kForeignBackups);
  }
}

// Downloads a backup to `path`. On failure, prints the error and returns nullopt. If
// `disk_full_error` is given, a disk-full error is stored there instead of printed. If `cluster_id`
// is set, the backup must be of that cluster.
std::optional<protocol::BackupOk> DownloadBackup(const std::string& path,
                                                 std::optional<uint32_t> cluster_id,
                                                 const ShellOptions& options, const Sender& sender,
                                                 client::SessionState* session,
                                                 ReplyPrinter* reply_printer,
                                                 absl::Status* disk_full_error = nullptr) {
  Printer* const out = reply_printer->out();
  // A `backup` request carries no session token, so validate the session with a read first.
  // Otherwise a backup of the wrong cluster, or of one that lost data, could replace a good backup.
  const auto record_cluster = [&cluster_id](const ScanPage& page, client::Scan*) {
    cluster_id = cluster_id.value_or(page.scan_ok.since.cluster);
    return false;
  };
  if (session->min_index() > 0 &&
      !ForEachPage({.limit = 1, .keys_only = true}, /*count_only=*/false, record_cluster, sender,
                   session, reply_printer)) {
    out->PrintNote(kNoBackupMade);
    return std::nullopt;
  }
  AtomicFile file(path, 0600);  // values may be secrets
  if (file.status().ok() && isatty(file.fd()) != 0) {
    out->Fail(
        "cannot_write",
        "a backup is binary, so it is not written to a terminal: name a file, or redirect stdout");
    return std::nullopt;
  }
  protocol::BackupDownload chunks;
  const auto fetch_first_chunk = [&] {
    client::Call call =
        sender.WithReadPlan({.body = protocol::FormatRequestBody(chunks.next_request())},
                            options.explicit_timeout.value_or(kSnapshotTimeout));
    call.plan.attempt_timeout = options.timeout;
    return sender.RunAtMember(std::move(call));
  };
  std::optional<ChunkPrefetcher> prefetcher;
  std::optional<ProgressBar> progress_bar;
  protocol::BackupOk backup;
  bool was_interrupted = false;
  while (file.status().ok() && (was_interrupted || !chunks.is_complete())) {
    // Check for Ctrl-C here. Fetch notices it only while waiting, and never waits if writing the
    // file is slower than the network.
    if (was_interrupted || (prefetcher && !sender.caller()->PauseUntil(sender.Now()))) {
      progress_bar.reset();
      reply_printer->ReportFailure("interrupted", Concat("interrupted; ", kNoBackupMade),
                                   std::nullopt);
      out->RaiseExitStatus(kFailed);
      return std::nullopt;
    }
    const client::AttemptsResult attempts =
        prefetcher ? prefetcher->Fetch(chunks.next_request()) : fetch_first_chunk();
    const auto* const chunk = ReplyAs<protocol::BackupOk>(attempts);
    if (chunk == nullptr) {
      progress_bar.reset();
      if (!attempts.reply) {
        reply_printer->ReportNoReply(attempts, kNoBackupMade);
        return std::nullopt;
      }
      reply_printer->ReportResult(attempts);
      out->PrintNote(kNoBackupMade);
      return std::nullopt;
    }
    if (cluster_id && chunk->last_position.cluster != *cluster_id) {
      progress_bar.reset();
      out->Fail("token_other_cluster",
                Concat(sender.node_names()[attempts.reply->endpoint],
                       " belongs to another cluster than the session or the old backup; ",
                       kNoBackupMade));
      return std::nullopt;
    }
    const absl::StatusOr<std::string> bytes = chunks.AcceptChunk(*chunk);
    if (!bytes.ok()) {
      progress_bar.reset();
      out->Fail("bad_backup", bytes.status());
      return std::nullopt;
    }
    was_interrupted = absl::IsCancelled(WriteInterruptibly(&file, *bytes));
    if (!prefetcher) {
      progress_bar.emplace(options.is_stderr_terminal, chunk->file_bytes);
      prefetcher.emplace(sender.caller(), attempts.reply->endpoint, chunk->file_bytes,
                         bytes->size(), options.timeout);
    }
    progress_bar->Show(chunks.next_request().offset,
                       Concat(chunks.next_request().offset >> 20, " MiB"), sender.Now());
    backup = {chunk->last_position, chunk->file_bytes};
  }
  progress_bar.reset();
  file.Complete();
  if (disk_full_error != nullptr && file.is_out_of_space()) {
    *disk_full_error = file.status();
    return std::nullopt;
  }
  if (!file.status().ok()) {
    out->Fail("cannot_write", file.status());
    return std::nullopt;
  }
  return backup;
}

// Sends a linearizable read that succeeds only if the cluster contains `position`.
client::AttemptsResult ReadRequiringPosition(const protocol::Session& position,
                                             const Sender& sender) {
  client::SessionState session;
  session.ContinueFrom(position);
  const client::Scan scan{
      .limit = 1, .keys_only = true, .max_staleness = std::chrono::milliseconds(0)};
  return sender.Run(sender.WithReadPlan(client::MakeCall(scan, &session)));
}

bool ClusterContains(const protocol::Session& position, const Sender& sender) {
  const client::AttemptsResult attempts = ReadRequiringPosition(position, sender);
  return ReplyAs<protocol::ScanOk>(attempts) != nullptr;
}

// Returns the id of the cluster if it contains the backup in `file`, which ends at `position`.
// Otherwise prints why not, and returns nullopt.
std::optional<uint32_t> CheckClusterContainsBackup(const std::string& file,
                                                   const protocol::Session& position,
                                                   const Sender& sender,
                                                   ReplyPrinter* reply_printer) {
  const client::AttemptsResult attempts = ReadRequiringPosition(position, sender);
  if (const auto* const page = ReplyAs<protocol::ScanOk>(attempts)) return page->since.cluster;
  if (!attempts.reply) {
    reply_printer->ReportNoReply(attempts, kNoBackupMade);
    return std::nullopt;
  }
  const protocol::Error* const error = client::FindError(attempts.reply->decoded);
  const std::optional<protocol::Reason> reason = error != nullptr ? error->reason : std::nullopt;
  const bool is_other_cluster = reason == protocol::Reason::kTokenOtherCluster;
  if (is_other_cluster || reason == protocol::Reason::kTokenLostHistory ||
      reason == protocol::Reason::kTokenFromFuture) {
    reply_printer->out()->Fail("cannot_write",
                               Concat(file,
                                      is_other_cluster ? " is a backup of another cluster"
                                                       : " has writes that this cluster lacks",
                                      ", so it is not replaced; ", kNoBackupMade,
                                      ". Move the file away, or name another one"));
  } else {
    reply_printer->ReportResult(attempts);
    reply_printer->out()->PrintNote(kNoBackupMade);
  }
  return std::nullopt;
}

// Like DownloadBackup, but prunes old backups and tries again if the volume is full.
std::optional<protocol::BackupOk> DownloadDraft(BackupRotation* rotation,
                                                const ShellOptions& options, const Sender& sender,
                                                client::SessionState* session,
                                                ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  absl::Status disk_full_error;
  std::optional<protocol::BackupOk> backup =
      DownloadBackup(rotation->draft_path(), std::nullopt, options, sender, session, reply_printer,
                     &disk_full_error);
  if (disk_full_error.ok()) return backup;
  const absl::Status prune_status = rotation->PruneToFreeSpace(
      [&sender](const protocol::Session& position) { return ClusterContains(position, sender); });
  if (!prune_status.ok()) out->PrintHint(Concat("warning: ", MessageOf(prune_status)));
  if (rotation->pruned_count() > 0) {
    out->PrintHint(
        Concat("warning: the volume is full; pruned ", rotation->pruned_count(), " to make room"));
    disk_full_error = absl::OkStatus();
    backup = DownloadBackup(rotation->draft_path(), std::nullopt, options, sender, session,
                            reply_printer, &disk_full_error);
    if (disk_full_error.ok()) return backup;
  }
  out->Fail("cannot_write",
            Concat(MessageOf(disk_full_error), "; ", kNoBackupMade,
                   ". The volume needs room for one more backup than it keeps: lower --keep, "
                   "enlarge the volume, or move foreign and damaged backups away"));
  return std::nullopt;
}

}  // namespace

void RunTakeBackup(const TakeBackup& command, const ShellOptions& options, const Sender& sender,
                   client::SessionState* session, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  if (!out->ClaimOutputFile(command.file, /*is_backup=*/true)) return;
  if (std::error_code error;
      command.file != "-" && std::filesystem::is_directory(command.file, error)) {
    return out->Fail("cannot_write", Concat("cannot write ", command.file,
                                            ": Is a directory. Name a file, or add --keep N"));
  }
  const absl::StatusOr<std::optional<protocol::Session>> old_position =
      command.file == "-" ? std::optional<protocol::Session>()
                          : FindIntactBackup(command.file, options.node_program);
  if (!old_position.ok()) {
    return out->Fail(
        "cannot_check",
        Concat(command.file, " is not replaced, because it cannot be checked: ",
               MessageOf(old_position.status()), "; ", kNoBackupMade,
               ". To go on without the check, move the file away, or name another one"));
  }
  std::optional<uint32_t> cluster_id;
  if (old_position->has_value()) {
    cluster_id = CheckClusterContainsBackup(command.file, **old_position, sender, reply_printer);
    if (!cluster_id) return;
  }
  const std::optional<protocol::BackupOk> backup =
      DownloadBackup(command.file, cluster_id, options, sender, session, reply_printer);
  if (!backup || SharesStderr(command.file)) return;
  const std::string text = BackupSummary(command.file, *backup);
  if (out->format() == OutputFormat::kBare) return out->PrintNote(text);
  out->PrintResult(text, BackupJsonFields(*backup));
}

void RunRotateBackups(const RotateBackups& command, const ShellOptions& options,
                      const Sender& sender, client::SessionState* session,
                      ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  BackupRotation rotation(command.directory, command.keep_count, options.node_program);
  if (const absl::Status open_status = rotation.Open(); !open_status.ok()) {
    return out->Fail("cannot_write", open_status);
  }
  const Time deadline = sender.Now() + options.explicit_timeout.value_or(kSnapshotTimeout);
  for (bool is_first_try = true; !rotation.TryLock(); is_first_try = false) {
    if (is_first_try) out->PrintNote(Concat("waiting for another backup to ", command.directory));
    if (sender.Now() >= deadline ||
        !sender.caller()->PauseUntil(sender.Now() + Duration::Millis(50))) {
      return out->Fail("cannot_write", Concat("another backup still uses ", command.directory, "; ",
                                              kNoBackupMade));
    }
  }
  const std::optional<protocol::BackupOk> backup =
      DownloadDraft(&rotation, options, sender, session, reply_printer);
  if (backup) FinishRotation(command, *backup, &rotation, out);
}

void RunCheckBackup(const CheckBackup& command, const ShellOptions& options, Printer* out) {
  if (IsStdin(command.file) && options.has_commands_on_stdin) {
    return out->Fail("syntax", "the commands come from stdin, so backup check needs a file");
  }
  RunBackupCheck(command, options.node_program, out);
}

}  // namespace tidemark::cli
