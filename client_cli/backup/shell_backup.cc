// The shell: takes a backup, and checks one.
#include <unistd.h>

#include <optional>
#include <string>
#include <utility>

#include "client_cli/backup/check.h"
#include "client_cli/commands/shell.h"
#include "client_cli/output/progress_bar.h"
#include "common/base/concat.h"
#include "common/text/atomic_file.h"
#include "common/text/streams.h"
#include "protocol/backup_pieces.h"
#include "protocol/request_codec.h"
#include "protocol/session_text.h"

namespace tidemark::cli {
namespace {

// For the first piece, which comes when the node has written its snapshot.
constexpr Duration kSnapshotTimeout = Duration::Millis(600'000);

constexpr char kNoBackup[] = "no backup was made";

}  // namespace

void Shell::Do(const TakeBackup& command) {
  if (!ClaimOutput(command.file, /*is_backup=*/true)) return;
  // The request `backup` takes no session, so a read has it judged. Otherwise the backup of another
  // cluster, or of one that has lost data, would replace a good one.
  std::optional<uint32_t> cluster;
  const auto note_cluster = [&cluster](const Page& page, client::Scan*) {
    cluster = page.ok.since.cluster;
    return false;
  };
  if (session_->index() > 0 &&
      !ForEachPage({.limit = 1, .keys_only = true}, /*counts=*/false, note_cluster)) {
    return out_.PrintNote(kNoBackup);
  }
  AtomicFile file(command.file, 0600);  // values may be secrets
  if (file.status().ok() && isatty(file.fd()) != 0) {
    return out_.Fail(
        "cannot_write",
        "a backup is binary, so it is not written to a terminal: name a file, or redirect stdout");
  }
  protocol::BackupPieces pieces;
  std::optional<size_t> source;
  std::optional<ProgressBar> bar;
  protocol::BackupOk last;
  while (file.status().ok() && !pieces.complete()) {
    client::Call call{.body = protocol::RequestText(pieces.request())};
    if (source) {
      // Only that node has the file. A piece can be asked for again if the connection breaks.
      call.plan = {{*source}, caller_->Now() + options_.timeout, options_.timeout, /*repeat=*/true};
    } else {
      call = PlannedRead(std::move(call), options_.change_timeout.value_or(kSnapshotTimeout));
      call.plan.attempt_timeout = options_.timeout;
      call.level = 2;  // passes over nodes of earlier releases
    }
    const client::AttemptsResult attempts = caller_->Run(std::move(call)).attempts;
    const auto* const piece = ReplyAs<protocol::BackupOk>(attempts);
    if (piece == nullptr) {
      bar.reset();
      if (!attempts.reply) return ReportNoReply(attempts, kNoBackup);
      Report(attempts, 0);
      return out_.PrintNote(kNoBackup);
    }
    if (cluster && piece->covers.cluster != *cluster) {
      bar.reset();
      return out_.Fail("token_other_cluster",
                       Concat(nodes()[attempts.reply->endpoint],
                              " belongs to another cluster than the session; ", kNoBackup));
    }
    const absl::StatusOr<std::string> bytes = pieces.Take(*piece);
    if (!bytes.ok()) {
      bar.reset();
      return out_.Fail("bad_backup", bytes.status());
    }
    file.Write(*bytes);
    if (!source) bar.emplace(options_.watched, piece->bytes);
    bar->Show(pieces.request().offset, Concat(pieces.request().offset >> 20, " MiB"),
              caller_->Now());
    source = attempts.reply->endpoint;
    last = {piece->covers, piece->bytes};
  }
  bar.reset();
  file.Complete();
  if (!file.status().ok()) return out_.Fail("cannot_write", file.status());
  if (SharesStderr(command.file)) return;
  std::string covers;
  protocol::AppendSessionText(last.covers, &covers);
  std::string text = Concat("backed up to ", command.file == "-" ? "stdout" : command.file, ": ",
                            last.bytes, " bytes, with all writes of cluster ");
  AppendHex(last.covers.cluster, 8, &text);
  ConcatTo(&text, " up to index ", last.covers.index);
  if (out_.format() == OutputFormat::kBare) return out_.PrintNote(text);
  out_.Print(text, {TypeMember("backup_ok"),
                    TextMember("covers", covers),
                    {"bytes", json::Json::Number(last.bytes)}});
}

void Shell::Do(const CheckBackup& command) {
  if (IsStdin(command.file) && options_.commands_from_stdin) {
    return out_.Fail("syntax", "the commands come from stdin, so backup check needs a file");
  }
  RunBackupCheck(command, "", &out_);
}

}  // namespace tidemark::cli
