#include "node/inspect/dump.h"

#include <cstdint>
#include <optional>
#include <set>
#include <variant>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "node/inspect/check.h"
#include "node/inspect/dump_lines.h"
#include "node/inspect/node_directories.h"
#include "node/inspect/node_reader.h"
#include "node/kv/snapshot/state_part.h"
#include "node/server/records.h"
#include "node/storage/node_directory.h"
#include "node/storage/snapshot/open_snapshots.h"
#include "node/storage/snapshot/snapshot_load.h"
#include "node/storage/wal/read_log.h"
#include "node/storage/wal/segment.h"

namespace tidemark::inspect {
namespace {

class Dumper {
 public:
  Dumper(storage::FileSystem* file_system, const std::string& path, const DumpOptions& options,
         const std::function<void(std::string_view)>& print)
      : file_system_(file_system), path_(path), options_(options), print_(print) {}

  DirectoryStatus DumpDirectory() {
    absl::StatusOr<NodeReader> reader = NodeReader::Open(file_system_, path_);
    ReportIfError(reader.status());
    if (storage::IsInUseError(reader.status())) return DirectoryStatus::kInUse;
    if (!reader.ok()) return status_;
    DumpAll(*reader);
    for (const std::string& problem : CheckNode(file_system_, path_).problems) {
      ReportProblem(problem);
    }
    return status_;
  }

  DirectoryStatus DumpBackupFile() {
    ReportIfError(DumpSnapshot(path_));
    return status_;
  }

 private:
  void ReportIfError(const absl::Status& status) {
    if (!status.ok()) ReportProblem(std::string(status.message()));
  }

  void ReportProblem(const std::string& problem) {
    status_ = DirectoryStatus::kDamaged;
    if (reported_problems_.insert(problem).second) print_(ProblemLine(problem));
  }

  void DumpAll(const NodeReader& reader) {
    absl::StatusOr<std::optional<storage::Identity>> identity = reader.ReadIdentity();
    ReportIfError(identity.status());
    if (identity.ok() && identity->has_value()) {
      print_(IdentityLine(path_, **identity));
      if (const auto warning = MisnamedDirectoryWarning(*file_system_, path_, **identity)) {
        print_(NoteLine(*warning));
      }
    }
    const std::string restored_path = Concat(path_, "/", storage::kRestoredFileName);
    if (file_system_->Exists(restored_path)) ReportIfError(DumpSnapshot(restored_path));
    absl::StatusOr<std::optional<std::string>> snapshot_path = reader.SnapshotPath();
    ReportIfError(snapshot_path.status());
    if (snapshot_path.ok() && snapshot_path->has_value()) {
      const absl::Status dump_status = DumpSnapshot(**snapshot_path);
      ReportIfError(absl::IsDataLoss(dump_status) ? storage::WithStartupAdvice(dump_status)
                                                  : dump_status);
    }
    const auto position = reader.SnapshotPosition();
    const bool has_snapshot = position.ok() && position->has_value();
    DumpLog(has_snapshot ? (*position)->index : Index());
  }

  // Verifies the whole snapshot, then reads it again to print it. For a damaged snapshot, prints
  // the keys before the damage, which may be the last copy of the data. That is safe because each
  // block has its own checksum.
  absl::Status DumpSnapshot(const std::string& path) {
    absl::StatusOr<storage::LoadedSnapshot> loaded_snapshot =
        storage::LoadSnapshot(file_system_, path);
    if (loaded_snapshot.ok()) loaded_snapshot->machine.reset();
    const raft::Snapshot* const intact_snapshot =
        loaded_snapshot.ok() ? &*loaded_snapshot->snapshot : nullptr;
    const absl::Status read_status =
        storage::ReadSnapshotParts(file_system_, path, [&](const kv::StatePart& part) {
          PrintPart(path, intact_snapshot, part);
          return absl::OkStatus();
        }).status();
    return loaded_snapshot.ok() ? read_status : loaded_snapshot.status();
  }

  // Prints one part of a snapshot. `intact_snapshot` describes the snapshot, and is null if that is
  // damaged.
  void PrintPart(const std::string& path, const raft::Snapshot* intact_snapshot,
                 const kv::StatePart& part) {
    const auto* header = std::get_if<kv::StateHeader>(&part);
    if (header != nullptr && intact_snapshot != nullptr) {
      print_(SnapshotLine(path, *intact_snapshot, *header));
    }
    if (header != nullptr && header->versioning) {
      versions_start_index_ = header->versioning->enabled_at_index;
    }
    const auto* key = std::get_if<kv::KeyPart>(&part);
    if (key != nullptr && options_.include_keys) print_(KeyLine(*key, versions_start_index_));
  }

  // Prints the log's records. `snapshot_last_index` is the last index that the snapshot contains.
  void DumpLog(Index snapshot_last_index) {
    storage::SalvageLog(
        file_system_, path_,
        [&](const std::string& path, uint64_t offset, const server::Record& record) {
          const auto* entry = std::get_if<raft::EntryRef>(&record);
          const bool in_snapshot =
              entry != nullptr && (*entry)->position.index <= snapshot_last_index;
          print_(RecordLine(path, offset, in_snapshot, record));
        },
        [this](const absl::Status& problem) { ReportIfError(problem); });
  }

  storage::FileSystem* file_system_;
  const std::string& path_;  // the node's directory, or the backup file
  const DumpOptions& options_;
  const std::function<void(std::string_view)>& print_;
  DirectoryStatus status_ = DirectoryStatus::kHealthy;
  // The log index from which the snapshot tracks key versions.
  protocol::LogIndex versions_start_index_ = 0;
  std::set<std::string> reported_problems_;
};

}  // namespace

DirectoryStatus DumpNode(storage::FileSystem* file_system, const std::string& directory,
                         const DumpOptions& options,
                         const std::function<void(std::string_view)>& print) {
  return Dumper(file_system, directory, options, print).DumpDirectory();
}

DirectoryStatus DumpBackup(storage::FileSystem* file_system, const std::string& path,
                           const DumpOptions& options,
                           const std::function<void(std::string_view)>& print) {
  return Dumper(file_system, path, options, print).DumpBackupFile();
}

}  // namespace tidemark::inspect
