#include "node/storage/snapshot/snapshot_names.h"

#include <algorithm>
#include <cstdint>
#include <system_error>

#include "common/base/concat.h"
#include "common/base/parse_number.h"

namespace tidemark::storage {
namespace {

constexpr std::string_view kSnapshotPrefix = "snapshot-";
constexpr int kHexDigits = 16;

bool IsOlder(const raft::LogPosition& a, const raft::LogPosition& b) {
  return a.index != b.index ? a.index < b.index : a.term < b.term;
}

}  // namespace

std::string SnapshotName(raft::LogPosition last_included) {
  std::string name(kSnapshotPrefix);
  AppendHex(last_included.index.value(), kHexDigits, &name);
  name.push_back('-');
  AppendHex(last_included.term.value(), kHexDigits, &name);
  return name;
}

std::optional<raft::LogPosition> ParseSnapshotName(std::string_view name) {
  if (name.size() != kSnapshotPrefix.size() + 2 * kHexDigits + 1) return std::nullopt;
  const raft::LogPosition position{
      Term(ParseHex(name.substr(kSnapshotPrefix.size() + kHexDigits + 1), kHexDigits).value_or(0)),
      Index(ParseHex(name.substr(kSnapshotPrefix.size(), kHexDigits), kHexDigits).value_or(0))};
  if (SnapshotName(position) != name) return std::nullopt;
  return position;
}

absl::StatusOr<SnapshotNames> ListSnapshots(const FileSystem& file_system,
                                            const std::string& directory) {
  absl::StatusOr<std::vector<std::string>> names = file_system.List(directory);
  if (!names.ok()) return names.status();
  SnapshotNames snapshots;
  for (const std::string& name : *names) {
    if (name == kTakingFileName || name == kReceivingFileName) snapshots.drafts.push_back(name);
    if (auto position = ParseSnapshotName(name)) snapshots.installed.push_back(*position);
  }
  std::ranges::sort(snapshots.installed, IsOlder);
  return snapshots;
}

absl::Status RemoveSnapshotsExcept(raft::LogPosition retained, FileSystem* file_system,
                                   const std::string& directory) {
  absl::StatusOr<SnapshotNames> names = ListSnapshots(*file_system, directory);
  if (!names.ok()) return names.status();
  bool removed_any = false;
  for (const raft::LogPosition& position : names->installed) {
    if (position == retained) continue;
    absl::Status status = file_system->Remove(directory + "/" + SnapshotName(position));
    if (!status.ok()) return status;
    removed_any = true;
  }
  return removed_any ? file_system->SyncDirectory(directory) : absl::OkStatus();
}

}  // namespace tidemark::storage
