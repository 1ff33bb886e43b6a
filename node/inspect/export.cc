#include "node/inspect/export.h"

#include <variant>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "node/inspect/dump_lines.h"
#include "node/inspect/node_directories.h"
#include "node/storage/node_directory.h"
#include "node/storage/snapshot/snapshot_load.h"

namespace tidemark::inspect {
namespace {

// Returns the backup file that `path` refers to. For a node's directory, that is its restored
// backup. The node's snapshot would not do, because it lacks the writes that are in the log.
absl::StatusOr<std::string> BackupAt(const storage::FileSystem& file_system,
                                     const std::string& path) {
  if (!file_system.List(path).ok()) return path;
  const absl::StatusOr<FoundDirectories> found = NodeDirectories(file_system, path);
  if (found.ok() && found->nodes.size() == 1) {
    std::string restored = Concat(found->nodes.front(), "/", storage::kRestoredName);
    if (file_system.Exists(restored)) return restored;
  }
  return absl::FailedPreconditionError(Concat(
      "--export needs the file of a backup, or the freshly restored directory of one node, and ",
      path, " is neither"));
}

}  // namespace

absl::StatusOr<ExportCounts> ExportBackup(storage::FileSystem* file_system, const std::string& path,
                                          const ExportOptions& options,
                                          const std::function<void(std::string_view)>& print) {
  const absl::StatusOr<std::string> file = BackupAt(*file_system, path);
  if (!file.ok()) return file.status();
  const auto ignore = [](const kv::StatePart&) { return absl::OkStatus(); };
  absl::Status status = storage::ReadSnapshotParts(file_system, *file, ignore).status();
  if (!status.ok()) return status;
  std::string beginning;  // the prefix as a JSON string, without the closing quote
  if (!options.prefix.empty()) {
    json::AppendQuoted(options.prefix, &beginning);
    beginning.pop_back();
  }
  ExportCounts counts;
  uint64_t clock_ms = 0;
  const auto take = [&](const kv::StatePart& part) {
    const auto* const head = std::get_if<kv::StateHead>(&part);
    if (head != nullptr && head->versions) clock_ms = head->versions->clock_ms;
    const auto* const key = std::get_if<kv::KeyPart>(&part);
    if (key == nullptr || !key->key.starts_with(beginning)) return absl::OkStatus();
    if (options.skip_expiring && key->version.expires()) {
      ++counts.skipped;
    } else {
      ++counts.printed;
      print(ExportLine(*key, clock_ms));
    }
    return absl::OkStatus();
  };
  status = storage::ReadSnapshotParts(file_system, *file, take).status();
  if (!status.ok()) return status;
  return counts;
}

}  // namespace tidemark::inspect
