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

// Returns the lifetime that a key has left `age_ms` after a snapshot whose clock shows `clock_ms`,
// or nullopt if the key does not expire.
std::optional<uint64_t> RemainingMs(const kv::KeyVersion& version, uint64_t clock_ms,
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
  const absl::StatusOr<std::string> file = BackupAt(*file_system, path);
  if (!file.ok()) return file.status();
  const auto ignore = [](const kv::StatePart&) { return absl::OkStatus(); };
  absl::Status status = storage::ReadSnapshotParts(file_system, *file, ignore).status();
  if (!status.ok()) return status;
  const absl::StatusOr<storage::SnapshotTime> taken = storage::ReadSnapshotTime(file_system, *file);
  if (!taken.ok()) return taken.status();
  const uint64_t age_ms = taken->AgeMs(options.wall_clock()).value_or(0);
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
    const std::optional<uint64_t> ttl_ms = RemainingMs(key->version, clock_ms, age_ms);
    if (options.skip_expiring && ttl_ms) {
      ++counts.skipped;
    } else if (ttl_ms == 0) {
      ++counts.expired;
    } else {
      ++counts.printed;
      print(KeyLine({key->key, key->value, {.ttl_ms = ttl_ms.value_or(0)}}, /*versions_from=*/0));
    }
    return absl::OkStatus();
  };
  status = storage::ReadSnapshotParts(file_system, *file, take).status();
  if (!status.ok()) return status;
  return counts;
}

}  // namespace tidemark::inspect
