#include "node/storage/node_directory.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>

#include "common/base/concat.h"
#include "node/kv/history.h"
#include "node/kv/state_machine.h"
#include "node/storage/snapshot/snapshot_names.h"
#include "node/storage/wal/identity.h"
#include "node/storage/wal/read_log.h"
#include "node/storage/wal/segment.h"
#include "protocol/session.h"

namespace tidemark::storage {
namespace {

constexpr std::string_view kNames[] = {
    "identity", kIdentityDraftName, "lock",         "reserve",
    "spare",    kTakingName,        kReceivingName, kRestoredName};

bool IsOnlyVoter(const Member& self, const raft::Configuration& configuration) {
  const std::vector<raft::ConfiguredMember>& members = configuration.members;
  if (members.empty() || configuration.former) return false;
  return std::all_of(members.begin(), members.end(), [&](const raft::ConfiguredMember& member) {
    return member.votes() == (member.node == self);
  });
}

// The identity may also belong to a cluster that this one has replaced, or to none yet, because an
// entry that names a new cluster reaches the disk before the identity does.
absl::Status CheckCluster(const std::string& node_dir, const Identity& identity,
                          const FoundLog& found) {
  const std::vector<ClusterId>& replaced = found.result.predecessors;
  const bool same = !identity.cluster || identity.cluster == found.result.cluster ||
                    std::find(replaced.begin(), replaced.end(), identity.cluster) != replaced.end();
  if (same) return absl::OkStatus();
  const auto name = [](ClusterId cluster) {
    std::string text;
    AppendHex(cluster.value(), 8, &text);
    return text;
  };
  return Damaged(
      IdentityPath(node_dir), 0,
      Concat("it is of cluster ", name(identity.cluster), ", and the log beside it ",
             found.result.cluster
                 ? Concat("of cluster ", name(found.result.cluster))
                 : std::string("has no entry of any cluster: its entries are lost"),
             found.result.cluster ? ": one of the two was put here from elsewhere" : ""));
}

// A log that ends before the snapshot does, or has other entries there, is what an interrupted
// installation leaves behind: the snapshot came from another node, and the log begins anew after
// it. But what was committed in the log is committed in the snapshot, too.
absl::Status CheckHistory(const std::string& node_dir, const LoadedSnapshot& newest,
                          const FoundLog& found) {
  const RecordReplay::Stamped& known = found.result.shared;
  if (!newest.machine || !known.at.index || Contains(newest, known)) return absl::OkStatus();
  return OfAnotherHistory(
      node_dir, newest.snapshot->last_included,
      Concat("the log beside it, which was committed up to entry ", found.noted_commit.value()));
}

// If this node is the only voter, everything in its snapshot was in its log first.
absl::Status CheckReach(const std::string& node_dir, const Identity& identity,
                        const FoundLog& found) {
  const server::Recovered& recovered = found.result.recovered;
  const Incarnation reborn = recovered.new_incarnation.incarnation;
  const Member self{identity.owner.id, reborn ? reborn : identity.owner.incarnation};
  const bool goes_on = !recovered.snapshot || !found.result.reset;
  // The founder of a restored cluster installs a snapshot before it has had any entry.
  const bool founded = !identity.cluster && !found.last.index;
  if (goes_on || founded || !IsOnlyVoter(self, recovered.snapshot->configuration))
    return absl::OkStatus();
  return Damaged(
      Concat(node_dir, "/", SegmentName(found.segments.back().header.number)), found.end,
      Concat("the log ends with entry ", found.last.index.value(),
             " here, and the snapshot beside it goes up to entry ",
             recovered.snapshot->last_included.index.value(),
             ", which only this node can have committed: a later part of the log is lost"));
}

// The identity names its cluster only some time after the first entry is on disk.
absl::StatusOr<bool> HasEntries(FileSystem* file_system, const std::string& node_dir,
                                const Identity& identity) {
  if (identity.cluster) return true;
  const absl::StatusOr<std::vector<std::string>> names = file_system->List(node_dir);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (ParseSnapshotName(name)) return true;
  }
  const absl::StatusOr<FoundLog> log =
      ReadLog(file_system, node_dir, identity.owner.incarnation, std::nullopt);
  if (!log.ok()) return log.status();
  return static_cast<bool>(log->last.index);
}

}  // namespace

bool Contains(const LoadedSnapshot& snapshot, const RecordReplay::Stamped& entry) {
  const raft::LogPosition& last = snapshot.snapshot->last_included;
  if (entry.at.index == last.index && entry.at.term != last.term) return false;
  const kv::History& history = snapshot.machine->history();
  const protocol::LogIndex index = entry.at.index.value();
  if (history.empty() || history.terms().front().first > index) return true;  // It does not say.
  const protocol::Session there = history.At(index);
  return there.term == entry.at.term.value() &&
         (!entry.stamp || there.stamp == entry.stamp.value());
}

absl::Status CheckLeftovers(FileSystem* file_system, const std::string& node_dir) {
  const absl::StatusOr<bool> has_old_log = file_system->Lookup(node_dir + "/log");
  if (!has_old_log.ok()) return has_old_log.status();
  if (*has_old_log) {
    return absl::FailedPreconditionError(
        Concat(node_dir,
               "/log was written by a program that had one file for its log (format 1), "
               "which this one does not read. Start the program that wrote it"));
  }
  const auto lost = [&](const std::string& because_of) {
    return Damaged(IdentityPath(node_dir), 0, Concat("it is missing, and there is ", because_of));
  };
  absl::StatusOr<std::vector<std::string>> names = file_system->List(node_dir);
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (name.rfind("snapshot-", 0) == 0) return lost(name);
    const std::optional<uint64_t> number = SegmentNumber(name);
    if (!number) continue;
    absl::StatusOr<bool> used = HasRecords(file_system, node_dir + "/" + name);
    if (!used.ok()) return used.status();
    if (*number > 1 || *used) return lost(name);
  }
  return absl::OkStatus();
}

absl::Status CheckPrepared(FileSystem* file_system, const std::string& node_dir) {
  constexpr std::string_view kFilled[] = {"reserve", "spare"};
  constexpr std::string_view kRemoved[] = {kTakingName, kReceivingName, kIdentityDraftName};
  std::vector<std::string> paths;
  for (const std::string_view name : kFilled) paths.push_back(Concat(node_dir, "/", name));
  for (const std::string_view name : kRemoved) {
    // Anything but a directory can be removed.
    const std::string path = Concat(node_dir, "/", name);
    if (file_system->List(path).ok()) paths.push_back(path);
  }
  for (const std::string& path : paths) {
    if (!file_system->Exists(path)) continue;
    absl::Status opened = file_system->Open(path, FileSystem::Mode::kRead).status();
    if (!opened.ok()) return opened;
  }
  return absl::OkStatus();
}

absl::Status CheckWritable(FileSystem* file_system, const std::string& node_dir) {
  const std::string path = Concat(node_dir, "/", kIdentityDraftName);
  if (file_system->Exists(path)) {
    if (absl::Status removed = file_system->Remove(path); !removed.ok()) return removed;
  }
  absl::Status made = file_system->Open(path, FileSystem::Mode::kCreateNew).status();
  // A node starts on a full disk, too.
  if (absl::IsResourceExhausted(made)) return absl::OkStatus();
  return made.ok() ? file_system->Remove(path) : made;
}

absl::Status CheckTogether(const std::string& node_dir, const Identity& identity,
                           const LoadedSnapshot& newest, const FoundLog& found) {
  absl::Status together = CheckCluster(node_dir, identity, found);
  if (together.ok()) together = CheckHistory(node_dir, newest, found);
  if (together.ok()) together = CheckReach(node_dir, identity, found);
  return together;
}

absl::StatusOr<std::vector<std::string>> StrayNames(const FileSystem& file_system,
                                                    const std::string& node_dir) {
  absl::StatusOr<std::vector<std::string>> names = file_system.List(node_dir);
  if (!names.ok()) return names.status();
  std::erase_if(*names, [](const std::string& name) {
    const bool named = std::find(std::begin(kNames), std::end(kNames), name) != std::end(kNames);
    return named || SegmentNumber(name).has_value() || ParseSnapshotName(name).has_value();
  });
  return names;
}

absl::StatusOr<std::vector<NodeId>> NodesWithData(FileSystem* file_system,
                                                  const std::string& data_dir) {
  const auto may_hide_data = [](const absl::Status& status) {
    return absl::IsUnknown(status) || absl::IsInternal(status) || absl::IsUnavailable(status);
  };
  const absl::StatusOr<std::vector<std::string>> names = file_system->List(data_dir);
  if (may_hide_data(names.status())) return names.status();
  std::vector<NodeId> nodes;
  if (!names.ok()) return nodes;
  for (const std::string& name : *names) {
    const std::string node_dir = Concat(data_dir, "/", name);
    const auto identity = ReadIdentity(file_system, node_dir);
    if (may_hide_data(identity.status())) return identity.status();
    if (!identity.ok() || !identity->has_value() || DirectoryName((*identity)->owner.id) != name) {
      continue;
    }
    const absl::StatusOr<bool> has_entries = HasEntries(file_system, node_dir, **identity);
    if (may_hide_data(has_entries.status())) return has_entries.status();
    // A damaged log may have had some.
    if (has_entries.value_or(true)) nodes.push_back((*identity)->owner.id);
  }
  return nodes;
}

bool IsRunning(FileSystem* file_system, const std::string& data_dir, const NodeId& node) {
  return IsInUse(
      file_system->ShareLock(Concat(data_dir, "/", DirectoryName(node), "/lock")).status());
}

}  // namespace tidemark::storage
