#include "node/backup/backup_file.h"

#include <utility>

#include "absl/status/status.h"
#include "common/base/concat.h"
#include "node/backup/first_snapshot.h"
#include "node/kv/term_history.h"
#include "node/raft/terms.h"
#include "node/storage/snapshot/snapshot_load.h"

namespace tidemark::backup {
namespace {

// Returns why the backup cannot be restored, or null.
const char* RefusalReason(const Backup& backup) {
  const kv::TermHistory& history = backup.state->history();
  const Term term = backup.snapshot.last_included.term;
  if (history.empty() || history.cluster() == 0 || history.terms().back().term > term.value()) {
    return "its state is not that of a cluster";
  }
  if (backup.last_index() > kMaxRestorableIndex) return "its index is too high";
  // The other nodes of the restored cluster start in term 0, and would reject messages whose term
  // is too far ahead.
  return term.value() >= raft::kMaxTermJump / 2 ? "its term is too high" : nullptr;
}

}  // namespace

protocol::Verdict Backup::ValidateToken(const protocol::Session& token,
                                        protocol::LogIndex last_write_index) const {
  const kv::TermHistory& history = state->history();
  const protocol::Verdict verdict =
      history.ValidateToken(history.TranslateParentToken(token), last_index());
  if (verdict == protocol::Verdict::kOtherCluster) return verdict;
  const bool has_seen_lost_writes =
      last_write_index > last_index() || history.WasSkipped(last_write_index);
  return verdict == protocol::Verdict::kValid && !has_seen_lost_writes
             ? verdict
             : protocol::Verdict::kLostHistory;
}

absl::StatusOr<Backup> ReadBackup(storage::FileSystem* files, const std::string& path) {
  absl::StatusOr<storage::LoadedSnapshot> loaded = storage::LoadSnapshot(files, path);
  if (!loaded.ok()) return loaded.status();
  Backup backup{*std::move(loaded->snapshot), std::move(loaded->machine)};
  if (const char* refusal_reason = RefusalReason(backup)) {
    return absl::FailedPreconditionError(Concat(path, " cannot be restored: ", refusal_reason));
  }
  return backup;
}

std::string Describe(const Backup& backup) {
  std::string text = "the backup of cluster ";
  AppendHex(backup.state->history().cluster(), 8, &text);
  const size_t key_count = backup.state->size();
  ConcatTo(&text, " up to index ", backup.last_index(), ", with ", key_count,
           key_count == 1 ? " key" : " keys");
  return text;
}

}  // namespace tidemark::backup
