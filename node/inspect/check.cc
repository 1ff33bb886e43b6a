#include "node/inspect/check.h"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_format.h"
#include "common/base/concat.h"
#include "node/inspect/node_directories.h"
#include "node/inspect/node_reader.h"
#include "node/kv/state_machine.h"
#include "node/raft/types.h"
#include "node/storage/node_directory.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/storage/snapshot/snapshot_load.h"
#include "node/storage/wal/format.h"
#include "node/storage/wal/record_replay.h"

namespace tidemark::inspect {
namespace {

std::string Describe(const storage::LoadedSnapshot& loaded_snapshot) {
  if (!loaded_snapshot.snapshot) return "no snapshot";
  const size_t expiring_count = loaded_snapshot.machine->expiring_count();
  return Concat("snapshot up to entry ", loaded_snapshot.snapshot->last_included.index.value(),
                " (", loaded_snapshot.machine->size(), " keys, ",
                expiring_count == 0 ? "" : Concat(expiring_count, " of which expire, "),
                loaded_snapshot.snapshot->file_bytes, " bytes)");
}

std::string Describe(const storage::RecoveredLog& log) {
  const server::RecoveredState& recovered = log.replay.recovered;
  std::string text = "log ";
  if (recovered.log.empty()) {
    ConcatTo(&text, "empty behind entry ", recovered.log_base.index.value());
  } else {
    ConcatTo(&text, "of entries ", recovered.log.front()->position.index.value(), " to ",
             recovered.log.back()->position.index.value());
  }
  if (log.recorded_commit_index) {
    ConcatTo(&text, " (committed at least up to ", log.recorded_commit_index.value(), ")");
  }
  ConcatTo(&text, " in ", log.segments.size(), log.segments.size() == 1 ? " segment" : " segments");
  if (log.torn_tail_end > log.records_end) {
    ConcatTo(&text, ", ", log.torn_tail_end - log.records_end,
             " half-written bytes at its end, which the next start removes");
  }
  return text;
}

// Describes the last log entry. Its term and index show which node is most up to date, as in an
// election.
std::string DescribeLastEntry(const server::RecoveredState& recovered) {
  const raft::LogPosition last = storage::LastLogPosition(recovered);
  if (!last.index) return "no entry";
  return Concat("last entry ", last.index.value(), " of term ", last.term.value());
}

std::string Describe(const server::QuarantineRecord& quarantine) {
  if (!quarantine.index) return "";
  return Concat(
      "; it is under quarantine, because other nodes had another state or another committed entry "
      "at index ",
      quarantine.index.value(), ": prefer their data");
}

std::string Describe(const server::RollbackRecord& rolled_back) {
  if (!rolled_back.lost_entry.index) return "";
  return Concat("; it was rolled back and lacks entry ", rolled_back.lost_entry.index.value(),
                " of term ", rolled_back.lost_entry.term.value(),
                ", which it had acknowledged: a node starts with it only with --force-new-cluster");
}

std::string Describe(const server::RemovalRecord& removal) {
  if (!removal.index) return "";
  return Concat("; the node was removed from its cluster, as entry ", removal.index.value(),
                " says, and joins again only without this data");
}

// Returns the one-line summary of a node's data, prefixed with `name`.
std::string FormatSummary(const std::string& name, const storage::Identity& identity,
                          const storage::LoadedSnapshot& loaded_snapshot,
                          const storage::RecoveredLog& log) {
  const server::RecoveredState& recovered = log.replay.recovered;
  const ClusterId cluster = log.replay.cluster;
  const Incarnation new_incarnation = recovered.new_incarnation.incarnation;
  const Incarnation incarnation = new_incarnation ? new_incarnation : identity.owner.incarnation;
  return Concat(name, ": incarnation ", absl::StrFormat("%016x", incarnation.value()), ", ",
                cluster ? absl::StrFormat("cluster %08x", cluster.value()) : "no cluster yet", ", ",
                DescribeLastEntry(recovered), ", current term ", recovered.hard_state.term.value(),
                ", ", Describe(loaded_snapshot), ", ", Describe(log),
                Describe(recovered.quarantine), Describe(recovered.rolled_back),
                Describe(recovered.removal));
}

// Returns whether `status` is OK, and records it as a problem if it is not.
bool RecordProblemUnlessOk(const absl::Status& status, CheckResult* result) {
  if (status.ok()) return true;
  result->problems.emplace_back(status.message());
  result->status = DirectoryStatus::kDamaged;
  return false;
}

void CheckContents(storage::FileSystem* file_system, const std::string& directory,
                   const storage::Identity& identity, const NodeReader& reader,
                   CheckResult* result) {
  absl::StatusOr<storage::LoadedSnapshot> loaded_snapshot =
      storage::ReadNewestSnapshot(file_system, directory);
  const bool is_snapshot_intact = RecordProblemUnlessOk(loaded_snapshot.status(), result);
  absl::StatusOr<storage::RecoveredLog> log =
      reader.ReadLog(identity, is_snapshot_intact ? loaded_snapshot->snapshot : std::nullopt);
  if (!RecordProblemUnlessOk(log.status(), result)) return;
  for (const std::string& warning : storage::DescribeBitFlips(directory, *log)) {
    result->warnings.push_back(warning);
  }
  const absl::Status consistency = storage::CheckFilesConsistent(
      directory, identity, is_snapshot_intact ? *loaded_snapshot : storage::LoadedSnapshot(), *log);
  if (RecordProblemUnlessOk(consistency, result) && is_snapshot_intact) {
    const NodeId& id = identity.owner.id;
    const bool is_misnamed =
        MisnamedDirectoryWarning(*file_system, directory, identity).has_value();
    result->summary = FormatSummary(is_misnamed ? Concat(directory, ", of ", id) : id, identity,
                                    *loaded_snapshot, *log);
  }
}

void WarnAboutStrayFiles(const storage::FileSystem& file_system, const std::string& directory,
                         CheckResult* result) {
  absl::StatusOr<std::vector<std::string>> stray_files =
      storage::ListStrayFiles(file_system, directory);
  if (!RecordProblemUnlessOk(stray_files.status(), result)) return;
  for (const std::string& name : *stray_files) {
    result->warnings.push_back(StrayFileWarning(file_system, directory, name));
  }
}

// Runs the checks that a start makes before it opens the node's directory. For the new directory of
// an upgrade, checks the node that it is for, whose own directory may be missing.
absl::Status RunStartupPrechecks(storage::FileSystem* file_system, std::string_view directory,
                                 const NodeReader& reader) {
  while (directory.size() > 1 && directory.ends_with('/')) directory.remove_suffix(1);
  if (directory.ends_with(storage::kUpgradingSuffix)) {
    directory.remove_suffix(storage::kUpgradingSuffix.size());
  }
  absl::Status interruption_status =
      storage::CheckNotInterrupted(*file_system, std::string(directory));
  const std::optional<storage::Identity> identity = reader.ReadIdentity().value_or(std::nullopt);
  if (!interruption_status.ok() || !identity) return interruption_status;
  const std::string suffix = Concat("/", storage::DirectoryName(identity->owner.id));
  if (!directory.ends_with(suffix) || directory == suffix) return absl::OkStatus();
  directory.remove_suffix(suffix.size());
  return storage::CheckDataDirDepth(file_system, std::string(directory), identity->owner.id)
      .status();
}

}  // namespace

CheckResult CheckNode(storage::FileSystem* file_system, const std::string& directory) {
  CheckResult result;
  absl::StatusOr<NodeReader> reader = NodeReader::Open(file_system, directory);
  if (!RecordProblemUnlessOk(reader.status(), &result)) {
    if (storage::IsInUseError(reader.status())) result.status = DirectoryStatus::kInUse;
    return result;
  }
  if (!RecordProblemUnlessOk(RunStartupPrechecks(file_system, directory, *reader), &result)) {
    return result;
  }
  WarnAboutStrayFiles(*file_system, directory, &result);
  RecordProblemUnlessOk(storage::CheckScratchFiles(file_system, directory), &result);
  const std::string restored_path = Concat(directory, "/", storage::kRestoredFileName);
  const bool has_backup = file_system->Exists(restored_path);
  if (has_backup &&
      !RecordProblemUnlessOk(storage::LoadSnapshot(file_system, restored_path).status(), &result)) {
    return result;
  }
  absl::StatusOr<std::optional<storage::Identity>> identity = reader->ReadIdentity();
  if (!RecordProblemUnlessOk(identity.status(), &result)) return result;
  if (identity->has_value()) {
    if (std::optional<std::string> warning =
            MisnamedDirectoryWarning(*file_system, directory, **identity)) {
      result.warnings.push_back(*std::move(warning));
    }
    CheckContents(file_system, directory, **identity, *reader, &result);
  } else if (RecordProblemUnlessOk(storage::CheckNoOrphanedData(file_system, directory), &result)) {
    result.summary = Concat(
        directory, has_backup ? ": a restored backup, from which no cluster has begun yet"
                              : ": no data, because no node has finished its first start here");
  }
  return result;
}

}  // namespace tidemark::inspect
