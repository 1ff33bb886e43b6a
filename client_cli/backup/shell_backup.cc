// The shell: takes a backup, and checks one.
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "client/request_text.h"
#include "client_cli/backup/check.h"
#include "client_cli/backup/further_pieces.h"
#include "client_cli/backup/rotation.h"
#include "client_cli/output/progress_bar.h"
#include "client_cli/shell/shell.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/atomic_file.h"
#include "common/text/one_line.h"
#include "common/text/streams.h"
#include "protocol/backup_pieces.h"
#include "protocol/request_codec.h"
#include "protocol/session_text.h"

namespace tidemark::cli {
namespace {

// For the first piece, which comes when the node has written its snapshot.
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
  // Each retry would push one more old backup out.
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

}  // namespace

std::optional<protocol::BackupOk> Shell::DownloadBackup(const std::string& path,
                                                        absl::Status* out_of_space) {
  // The request `backup` takes no session, so a read has it judged. Otherwise the backup of another
  // cluster, or of one that has lost data, would replace a good one.
  std::optional<uint32_t> cluster;
  const auto note_cluster = [&cluster](const Page& page, client::Scan*) {
    cluster = page.ok.since.cluster;
    return false;
  };
  if (session_->index() > 0 &&
      !ForEachPage({.limit = 1, .keys_only = true}, /*counts=*/false, note_cluster)) {
    out_.PrintNote(kNoBackup);
    return std::nullopt;
  }
  AtomicFile file(path, 0600);  // values may be secrets
  if (file.status().ok() && isatty(file.fd()) != 0) {
    out_.Fail(
        "cannot_write",
        "a backup is binary, so it is not written to a terminal: name a file, or redirect stdout");
    return std::nullopt;
  }
  protocol::BackupPieces pieces;
  const auto fetch_first = [&] {
    client::Call call = PlannedRead({.body = protocol::RequestText(pieces.request())},
                                    options_.change_timeout.value_or(kSnapshotTimeout));
    call.plan.attempt_timeout = options_.timeout;
    call.level = 2;  // passes over nodes of earlier releases
    return RunAtMember(std::move(call));
  };
  std::optional<FurtherPieces> further;
  std::optional<ProgressBar> bar;
  protocol::BackupOk last;
  while (file.status().ok() && !pieces.complete()) {
    // If the file is slower than the link, no piece has to be waited for.
    if (further && !caller_->PauseUntil(caller_->Now())) {
      bar.reset();
      ReportFailure("interrupted", Concat("interrupted; ", kNoBackup), std::nullopt);
      out_.RaiseExitStatus(kFailed);
      return std::nullopt;
    }
    const client::AttemptsResult attempts =
        further ? further->Fetch(pieces.request()) : fetch_first();
    const auto* const piece = ReplyAs<protocol::BackupOk>(attempts);
    if (piece == nullptr) {
      bar.reset();
      if (!attempts.reply) {
        ReportNoReply(attempts, kNoBackup);
        return std::nullopt;
      }
      Report(attempts, 0);
      out_.PrintNote(kNoBackup);
      return std::nullopt;
    }
    if (cluster && piece->covers.cluster != *cluster) {
      bar.reset();
      out_.Fail("token_other_cluster",
                Concat(nodes()[attempts.reply->endpoint],
                       " belongs to another cluster than the session; ", kNoBackup));
      return std::nullopt;
    }
    const absl::StatusOr<std::string> bytes = pieces.Take(*piece);
    if (!bytes.ok()) {
      bar.reset();
      out_.Fail("bad_backup", bytes.status());
      return std::nullopt;
    }
    file.Write(*bytes);
    if (!further) {
      bar.emplace(options_.watched, piece->bytes);
      further.emplace(caller_, attempts.reply->endpoint, piece->bytes, bytes->size(),
                      options_.timeout);
    }
    bar->Show(pieces.request().offset, Concat(pieces.request().offset >> 20, " MiB"),
              caller_->Now());
    last = {piece->covers, piece->bytes};
  }
  bar.reset();
  file.Complete();
  if (out_of_space != nullptr && file.is_out_of_space()) {
    *out_of_space = file.status();
    return std::nullopt;
  }
  if (!file.status().ok()) {
    out_.Fail("cannot_write", file.status());
    return std::nullopt;
  }
  return last;
}

bool Shell::ClusterContains(const protocol::Session& history) {
  client::SessionState session;
  session.TakeOver(history);
  const client::Scan scan{
      .limit = 1, .keys_only = true, .max_staleness = std::chrono::milliseconds(0)};
  const client::AttemptsResult attempts =
      caller_->Run(PlannedRead(client::CallOf(scan, &session), options_.timeout)).attempts;
  return ReplyAs<protocol::ScanOk>(attempts) != nullptr;
}

std::optional<protocol::BackupOk> Shell::DownloadDraft(BackupRotation* rotation) {
  absl::Status out_of_space;
  std::optional<protocol::BackupOk> backup = DownloadBackup(rotation->draft(), &out_of_space);
  if (out_of_space.ok()) return backup;
  const absl::Status pruned = rotation->PruneEarly(
      [this](const protocol::Session& history) { return ClusterContains(history); });
  if (!pruned.ok()) out_.Hint(Concat("warning: ", MessageOf(pruned)));
  if (rotation->pruned() > 0) {
    out_.Hint(Concat("warning: the volume is full; pruned ", rotation->pruned(), " to make room"));
    out_of_space = absl::OkStatus();
    backup = DownloadBackup(rotation->draft(), &out_of_space);
    if (out_of_space.ok()) return backup;
  }
  out_.Fail("cannot_write",
            Concat(MessageOf(out_of_space), "; ", kNoBackup,
                   ". The volume needs room for one more backup than it keeps: lower --keep, "
                   "enlarge the volume, or move foreign and damaged backups away"));
  return std::nullopt;
}

void Shell::Do(const TakeBackup& command) {
  if (!ClaimOutput(command.file, /*is_backup=*/true)) return;
  if (std::error_code error;
      command.file != "-" && std::filesystem::is_directory(command.file, error)) {
    return out_.Fail("cannot_write", Concat("cannot write ", command.file,
                                            ": Is a directory. Name a file, or add --keep N"));
  }
  const std::optional<protocol::BackupOk> backup = DownloadBackup(command.file);
  if (!backup || SharesStderr(command.file)) return;
  const std::string text = BackupSummary(command.file, *backup);
  if (out_.format() == OutputFormat::kBare) return out_.PrintNote(text);
  out_.Print(text, BackupMembers(*backup));
}

void Shell::Do(const RotateBackups& command) {
  BackupRotation rotation(command.directory, command.keep, options_.node_program);
  if (const absl::Status opened = rotation.Open(); !opened.ok())
    return out_.Fail("cannot_write", opened);
  const Time deadline = caller_->Now() + options_.change_timeout.value_or(kSnapshotTimeout);
  for (bool first = true; !rotation.TryLock(); first = false) {
    if (first) out_.PrintNote(Concat("waiting for another backup to ", command.directory));
    if (caller_->Now() >= deadline || !caller_->PauseUntil(caller_->Now() + Duration::Millis(50))) {
      return out_.Fail("cannot_write",
                       Concat("another backup still uses ", command.directory, "; ", kNoBackup));
    }
  }
  const std::optional<protocol::BackupOk> backup = DownloadDraft(&rotation);
  if (backup) FinishRotation(command, *backup, &rotation, &out_);
}

void Shell::Do(const CheckBackup& command) {
  if (IsStdin(command.file) && options_.commands_from_stdin) {
    return out_.Fail("syntax", "the commands come from stdin, so backup check needs a file");
  }
  RunBackupCheck(command, options_.node_program, &out_);
}

}  // namespace tidemark::cli
