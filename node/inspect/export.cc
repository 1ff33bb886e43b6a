#include "node/inspect/export.h"

#include <algorithm>
#include <optional>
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
absl::StatusOr<std::string> ResolveBackupFile(const storage::FileSystem& file_system,
                                              const std::string& path) {
  if (!file_system.List(path).ok()) return path;
  const absl::StatusOr<FoundDirectories> directories = FindNodeDirectories(file_system, path);
  if (directories.ok() && directories->paths.size() == 1) {
    std::string restored_path = Concat(directories->paths.front(), "/", storage::kRestoredFileName);
    if (file_system.Exists(restored_path)) return restored_path;
  }
  return absl::FailedPreconditionError(Concat(
      "--export needs the file of a backup, or the freshly restored directory of one node, and ",
      path, " is neither"));
}

// Returns the lifetime that a key has left `age_ms` after a snapshot whose clock shows `clock_ms`,
// or nullopt if the key does not expire.
std::optional<uint64_t> RemainingTtlMs(const kv::KeyVersion& version, uint64_t clock_ms,
                                       uint64_t age_ms) {
  if (!version.expires()) return std::nullopt;
  const uint64_t deadline_ms =
      version.deadline_ms != 0 ? version.deadline_ms : clock_ms + version.ttl_ms;
  return deadline_ms - std::min(deadline_ms, clock_ms + age_ms);
}

}  // namespace

absl::StatusOr<ExportCounts> ExportBackup(storage::FileSystem* file_system, const std::string& path,
                                          const ExportOptions& options,
                                          const std::function<void(std::string_view)>& print) {
  const absl::StatusOr<std::string> backup_path = ResolveBackupFile(*file_system, path);
  if (!backup_path.ok()) return backup_path.status();
  const auto ignore_part = [](const kv::StatePart&) { return absl::OkStatus(); };
  absl::Status status = storage::ReadSnapshotParts(file_system, *backup_path, ignore_part).status();
  if (!status.ok()) return status;
  const absl::StatusOr<storage::SnapshotTime> backup_time =
      storage::ReadSnapshotTime(file_system, *backup_path);
  if (!backup_time.ok()) return backup_time.status();
  const uint64_t age_ms = backup_time->AgeMs(options.wall_clock()).value_or(0);
  std::string key_prefix;  // the prefix as a JSON string, without the closing quote
  if (!options.prefix.empty()) {
    json::AppendQuoted(options.prefix, &key_prefix);
    key_prefix.pop_back();
  }
  ExportCounts counts;
  uint64_t clock_ms = 0;
  const auto export_part = [&](const kv::StatePart& part) {
    const auto* const header = std::get_if<kv::StateHeader>(&part);
    if (header != nullptr && header->versioning) clock_ms = header->versioning->clock_ms;
    const auto* const key = std::get_if<kv::KeyPart>(&part);
    if (key == nullptr || !key->key.starts_with(key_prefix)) return absl::OkStatus();
    const std::optional<uint64_t> ttl_ms = RemainingTtlMs(key->version, clock_ms, age_ms);
    if (options.skip_expiring && ttl_ms) {
      ++counts.skipped_keys;
    } else if (ttl_ms == 0) {
      ++counts.expired_keys;
    } else {
      ++counts.printed_keys;
      print(KeyLine({key->key, key->value, {.ttl_ms = ttl_ms.value_or(0)}},
                    /*versions_start_index=*/0));
    }
    return absl::OkStatus();
  };
  status = storage::ReadSnapshotParts(file_system, *backup_path, export_part).status();
  if (!status.ok()) return status;
  return counts;
}

}  // namespace tidemark::inspect
