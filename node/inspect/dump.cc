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

  Verdict Run() {
    absl::StatusOr<NodeReader> reader = NodeReader::Open(file_system_, path_);
    Note(reader.status());
    if (storage::IsInUse(reader.status())) return Verdict::kInUse;
    if (!reader.ok()) return verdict_;
    DumpAll(*reader);
    for (const std::string& problem : CheckNode(file_system_, path_).problems) Say(problem);
    return verdict_;
  }

  Verdict RunOnBackup() {
    Note(DumpSnapshot(path_));
    return verdict_;
  }

 private:
  void Note(const absl::Status& status) {
    if (!status.ok()) Say(std::string(status.message()));
  }

  void Say(const std::string& problem) {
    verdict_ = Verdict::kDamaged;
    if (said_.insert(problem).second) print_(ProblemLine(problem));
  }

  void DumpAll(const NodeReader& reader) {
    absl::StatusOr<std::optional<storage::Identity>> identity = reader.Identity();
    Note(identity.status());
    if (identity.ok() && identity->has_value()) {
      print_(IdentityLine(path_, **identity));
      if (const auto note = NameNote(*file_system_, path_, **identity)) print_(NoteLine(*note));
    }
    const std::string restored = Concat(path_, "/", storage::kRestoredName);
    if (file_system_->Exists(restored)) Note(DumpSnapshot(restored));
    absl::StatusOr<std::optional<std::string>> snapshot = reader.SnapshotPath();
    Note(snapshot.status());
    if (snapshot.ok() && snapshot->has_value()) {
      const absl::Status damage = DumpSnapshot(**snapshot);
      Note(absl::IsDataLoss(damage) ? storage::PreventsStart(damage) : damage);
    }
    const auto position = reader.SnapshotPosition();
    const bool known = position.ok() && position->has_value();
    DumpLog(known ? (*position)->index : Index());
  }

  // Verifies the whole snapshot, then reads it again to print it. For a damaged snapshot, prints
  // the keys before the damage, which may be the last copy of the data. That is safe because each
  // block has its own checksum.
  absl::Status DumpSnapshot(const std::string& path) {
    absl::StatusOr<storage::LoadedSnapshot> loaded = storage::LoadSnapshot(file_system_, path);
    if (loaded.ok()) loaded->machine.reset();
    const raft::Snapshot* const whole = loaded.ok() ? &*loaded->snapshot : nullptr;
    const absl::Status read =
        storage::ReadSnapshotParts(file_system_, path, [&](const kv::StatePart& part) {
          Show(path, whole, part);
          return absl::OkStatus();
        }).status();
    return loaded.ok() ? read : loaded.status();
  }

  // Prints one part of a snapshot. `whole` describes the snapshot, and is null if that is damaged.
  void Show(const std::string& path, const raft::Snapshot* whole, const kv::StatePart& part) {
    const auto* head = std::get_if<kv::StateHead>(&part);
    if (head != nullptr && whole != nullptr) print_(SnapshotLine(path, *whole, *head));
    if (head != nullptr && head->versions) versions_from_ = head->versions->from;
    const auto* key = std::get_if<kv::KeyPart>(&part);
    if (key != nullptr && options_.keys) print_(KeyLine(*key, versions_from_));
  }

  // Prints the log's records. `contained` is the last index that the snapshot contains.
  void DumpLog(Index contained) {
    storage::SalvageLog(
        file_system_, path_,
        [&](const std::string& path, uint64_t offset, const server::Record& record) {
          const auto* entry = std::get_if<raft::EntryRef>(&record);
          const bool in_snapshot = entry != nullptr && (*entry)->at.index <= contained;
          print_(RecordLine(path, offset, in_snapshot, record));
        },
        [this](const absl::Status& problem) { Note(problem); });
  }

  storage::FileSystem* file_system_;
  const std::string& path_;  // the node's directory, or the backup file
  const DumpOptions& options_;
  const std::function<void(std::string_view)>& print_;
  Verdict verdict_ = Verdict::kWell;
  // The log index from which the snapshot tracks key versions.
  protocol::LogIndex versions_from_ = 0;
  std::set<std::string> said_;  // problems already printed
};

}  // namespace

Verdict DumpNode(storage::FileSystem* file_system, const std::string& directory,
                 const DumpOptions& options, const std::function<void(std::string_view)>& print) {
  return Dumper(file_system, directory, options, print).Run();
}

Verdict DumpBackup(storage::FileSystem* file_system, const std::string& path,
                   const DumpOptions& options, const std::function<void(std::string_view)>& print) {
  return Dumper(file_system, path, options, print).RunOnBackup();
}

}  // namespace tidemark::inspect
