#include "node/upgrade/upgrade.h"

#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "node/storage/node_directory.h"
#include "node/storage/wal/format.h"
#include "node/storage/wal/identity.h"
#include "node/upgrade/new_cluster.h"
#include "node/upgrade/old_directory.h"

namespace tidemark::upgrade {
namespace {

using storage::kUpgradedSuffix;
using storage::kUpgradingSuffix;

absl::Status RefusalError(const std::string& text) { return absl::FailedPreconditionError(text); }

absl::Status PathInTheWayError(const std::string& path) {
  return RefusalError(Concat(path, " is in the way: move it out of this directory, and try again"));
}

// Detects symbolic links and mount points. They cannot be moved aside, and their contents may be on
// another disk for a reason.
bool IsLinkOrMount(const std::string& path) {
  struct stat info{};
  struct stat parent_info{};
  if (lstat(path.c_str(), &info) != 0 || stat((path + "/..").c_str(), &parent_info) != 0) {
    return false;
  }
  return S_ISLNK(info.st_mode) || info.st_dev != parent_info.st_dev;
}

// Appends advice to a DataLoss error.
absl::Status WithDamageAdvice(const absl::Status& status) {
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(Concat(std::string(status.message()),
                                    ". Nothing was converted. If the other nodes' directories are "
                                    "intact, move this one away and try again"));
}

class Upgrader {
 public:
  Upgrader(storage::FileSystem* files, const std::string& data_dir, Report* report)
      : files_(files), data_dir_(data_dir), report_(report) {}

  absl::Status Execute(const Options& options, Random* random) {
    if (absl::Status status = ScanDataDir(); !status.ok()) return WithDamageAdvice(status);
    if (!old_dirs_in_place_.empty()) return Convert(options, random);
    if (!draft_dirs_.empty() && !old_dirs_moved_aside_.empty()) {
      report_->progress.push_back("an earlier upgrade was interrupted, and is finished now");
      return InstallDrafts();
    }
    if (!upgraded_dirs_.empty()) {
      report_->progress.push_back(Concat("nothing to do: the directories in ", data_dir_,
                                         " have format ", storage::kOldestReadableFormat,
                                         " or later"));
      return absl::OkStatus();
    }
    if (!old_dirs_moved_aside_.empty()) {
      return RefusalError(Concat(data_dir_,
                                 " has only directories that an upgrade has kept. To convert ",
                                 "them again, remove ", kUpgradedSuffix, " from their names"));
    }
    return absl::NotFoundError(Concat(
        data_dir_, " contains no node's directory: give the value of the nodes' --data-dir"));
  }

 private:
  struct OldDirectory {
    std::string path;
    old::Identity identity;
  };

  std::string NodePath(const NodeId& id) const {
    return Concat(data_dir_, "/", storage::DirectoryName(id));
  }

  // Locks the directory against nodes and other upgrades. Does not create the lock file, which a
  // copied directory may lack.
  absl::Status LockDirectory(const std::string& path) {
    const std::string lock_path = path + "/lock";
    absl::StatusOr<std::unique_ptr<storage::DirectoryLock>> lock =
        files_->Exists(lock_path) ? files_->LockExclusive(lock_path)
                                  : files_->LockShared(lock_path);
    if (!lock.ok()) return lock.status();
    locks_.push_back(*std::move(lock));
    return absl::OkStatus();
  }

  absl::Status ScanDataDir() {
    const absl::StatusOr<std::vector<std::string>> names = files_->List(data_dir_);
    if (!names.ok()) return names.status();
    const absl::StatusOr<bool> has_identity =
        files_->CheckedExists(storage::IdentityPath(data_dir_));
    if (!has_identity.ok()) return has_identity.status();
    if (*has_identity && !files_->List(data_dir_ + "/identity").ok()) {
      return RefusalError(Concat(data_dir_,
                                 " is the directory of one node. Give the one above it, which is ",
                                 "the value of --data-dir"));
    }
    for (const std::string& name : *names) {
      if (absl::Status status = ClassifyDirectory(Concat(data_dir_, "/", name)); !status.ok()) {
        return status;
      }
    }
    return absl::OkStatus();
  }

  absl::Status ClassifyDirectory(const std::string& path) {
    if (path.ends_with(kUpgradingSuffix)) {
      const absl::StatusOr<std::optional<old::Identity>> owner = old::ReadIdentity(files_, path);
      if (IsLinkOrMount(path) || (owner.ok() && owner->has_value())) return PathInTheWayError(path);
      draft_dirs_.push_back(path);
      return absl::OkStatus();
    }
    const bool is_moved_aside = path.ends_with(kUpgradedSuffix);
    // Skip names with a dot or a plus, such as lost+found: node directories have neither.
    if (!is_moved_aside && path.find_first_of(".+", data_dir_.size()) != std::string::npos) {
      return absl::OkStatus();
    }
    if (!files_->Exists(storage::IdentityPath(path))) return absl::OkStatus();
    absl::StatusOr<std::optional<old::Identity>> identity = old::ReadIdentity(files_, path);
    if (!identity.ok()) return identity.status();
    if (!identity->has_value()) {
      upgraded_dirs_.push_back(path);
      return storage::ReadIdentity(files_, path).status();
    }
    // `node_path` is where the node's directory belongs. If that is a shortened name, accept
    // another `path`: the old release did not shorten long names.
    const std::string node_path = NodePath((*identity)->owner.id);
    const bool is_shortened = node_path.find('~', data_dir_.size()) != std::string::npos;
    if (!is_moved_aside && path != node_path && !is_shortened) {
      report_->warnings.push_back(Concat(path, " was ignored: node ", (*identity)->owner.id,
                                         " keeps its data in ", node_path));
      return absl::OkStatus();
    }
    (is_moved_aside ? old_dirs_moved_aside_ : old_dirs_in_place_)
        .push_back({path, **std::move(identity)});
    return absl::OkStatus();
  }

  // Locks and reads the old directories. Those already moved aside are included only if temporary
  // directories (`draft_dirs_`) show that an earlier run was interrupted.
  absl::StatusOr<std::vector<old::NodeData>> ReadNodes() {
    std::vector<OldDirectory> directories = old_dirs_in_place_;
    if (!draft_dirs_.empty()) {
      directories.append_range(old_dirs_moved_aside_);
    }
    for (const OldDirectory& directory : directories) {
      if (absl::Status status = LockDirectory(directory.path); !status.ok()) return status;
    }
    std::vector<old::NodeData> nodes;
    for (const OldDirectory& directory : directories) {
      absl::StatusOr<old::NodeData> node =
          old::ReadNode(files_, directory.path, directory.identity);
      if (!node.ok()) return WithDamageAdvice(node.status());
      nodes.push_back(*std::move(node));
    }
    return nodes;
  }

  // Plans the renames in `planned_moves_`, and checks that all the target names are free.
  absl::Status PlanMoves(const std::vector<NodeId>& node_ids) {
    for (const NodeId& id : node_ids) {
      const std::string node_path = NodePath(id);
      const auto belongs_to_node = [&](const OldDirectory& directory) {
        return directory.identity.owner.id == id;
      };
      const auto directory = std::ranges::find_if(old_dirs_in_place_, belongs_to_node);
      const std::string aside_path = Concat(node_path, kUpgradedSuffix);
      if (directory != old_dirs_in_place_.end()) {
        planned_moves_.emplace_back(directory->path, aside_path);
      } else if (files_->Exists(node_path)) {
        if (absl::Status lock_status = LockEmptyDirectory(node_path); !lock_status.ok()) {
          return lock_status;
        }
        // Move empty directories aside first. If the upgrade is interrupted after the last old
        // directory has moved, the rerun expects nothing else to be in the way.
        planned_moves_.emplace(planned_moves_.begin(), node_path, aside_path);
      } else {
        continue;
      }
      if (absl::Status status = files_->CheckMissing(aside_path, PathInTheWayError(aside_path));
          !status.ok()) {
        return status;
      }
    }
    for (const auto& [from, to] : planned_moves_) {
      if (!IsLinkOrMount(from)) continue;
      return RefusalError(
          Concat(from,
                 " is a symbolic link or a mount point, which cannot be moved aside. Copy the "
                 "nodes' directories into one plain directory, upgrade that, and put the new ones "
                 "in their places"));
    }
    for (const std::string& draft : draft_dirs_) {
      const auto belongs_to_node = [&](const NodeId& id) {
        return draft == Concat(NodePath(id), kUpgradingSuffix);
      };
      if (std::ranges::none_of(node_ids, belongs_to_node)) {
        return PathInTheWayError(draft);
      }
    }
    return absl::OkStatus();
  }

  // Locks a node's directory after checking that it has no data, as after a wipe or an interrupted
  // first start.
  absl::Status LockEmptyDirectory(const std::string& path) {
    if (std::ranges::contains(upgraded_dirs_, path)) {
      return RefusalError(
          Concat(path, " has format ", storage::kOldestReadableFormat,
                 " or later already, and other nodes of its cluster have format 2. Find out "
                 "which data is in use, and move the rest out of this directory"));
    }
    absl::Status status =
        files_->CheckMissing(storage::IdentityPath(path), PathInTheWayError(path));
    if (!status.ok()) return status;
    status = storage::CheckNoOrphanedData(files_, path);
    if (absl::IsDataLoss(status) || absl::IsFailedPrecondition(status) ||
        absl::IsNotFound(status)) {
      return PathInTheWayError(path);
    }
    return status.ok() ? LockDirectory(path) : status;
  }

  absl::Status Convert(const Options& options, Random* random) {
    const absl::StatusOr<std::vector<old::NodeData>> nodes = ReadNodes();
    if (!nodes.ok()) return nodes.status();
    const std::vector<NodeId>& node_ids = nodes->front().identity.node_ids;
    if (absl::Status plan_status = PlanMoves(node_ids); !plan_status.ok()) return plan_status;
    const absl::StatusOr<const old::NodeData*> chosen_source =
        ChooseSource(*nodes, options, &report_->warnings);
    if (!chosen_source.ok()) return chosen_source.status();
    const old::NodeData& source = **chosen_source;
    absl::StatusOr<Keys> keys = old::ReadKeys(files_, source);
    if (!keys.ok()) return WithDamageAdvice(keys.status());
    const absl::StatusOr<Limits> limits = ChooseLimits(source, *keys, options);
    if (!limits.ok()) return limits.status();
    const std::string source_summary =
        Concat("took ", keys->size(), " keys from ", source.path,
               ", whose log is the most complete: it ends with entry ",
               source.last_entry.index.value(), " of term ", source.last_entry.term.value(),
               source.has_torn_tail ? ", before some bytes that were half written" : "");
    NewCluster cluster(node_ids, *limits, *std::move(keys), source.last_entry.index, random);
    absl::Status status = WriteDrafts(&cluster);
    if (status.ok()) status = MoveOldDirectoriesAside();
    if (status.ok()) status = InstallDrafts();
    if (!status.ok()) {
      return absl::Status(status.code(),
                          Concat("the upgrade is not finished, and nothing is lost. Run it again "
                                 "when this is mended: ",
                                 std::string(status.message())));
    }
    report_->progress.insert(report_->progress.begin(), source_summary);
    ReportCluster(cluster.configuration());
    return absl::OkStatus();
  }

  // Empties the temporary directory `draft`. Fails if it has files that no upgrade wrote. Removes
  // the identity file first, because that marks the directory as complete.
  absl::Status ClearDraft(const std::string& draft) {
    const absl::StatusOr<std::vector<std::string>> stray_files =
        storage::ListStrayFiles(*files_, draft);
    if (!stray_files.ok()) return stray_files.status();
    if (!stray_files->empty()) return PathInTheWayError(Concat(draft, "/", stray_files->front()));
    const absl::StatusOr<std::vector<std::string>> names = files_->List(draft);
    if (!names.ok()) return names.status();
    for (const std::string& name : *names) {  // sorted, so "identity" comes first
      if (absl::Status status = files_->Remove(Concat(draft, "/", name)); !status.ok()) {
        return status;
      }
    }
    return absl::OkStatus();
  }

  absl::Status WriteDrafts(NewCluster* cluster) {
    draft_dirs_.clear();
    for (const raft::ConfiguredMember& member : cluster->configuration().members) {
      const std::string& draft =
          draft_dirs_.emplace_back(Concat(NodePath(member.node.id), kUpgradingSuffix));
      absl::Status status = files_->MakeDirectories(draft);
      if (status.ok()) status = ClearDraft(draft);
      if (status.ok()) status = cluster->WriteDirectory(files_, draft, member.node);
      if (!status.ok()) return status;
    }
    return files_->SyncDirectory(data_dir_);
  }

  // Renames and syncs. The order of the renames must survive a crash, because a rerun relies on it.
  absl::Status RenameAndSync(const std::string& from, const std::string& to) {
    const absl::Status rename_status = files_->Rename(from, to);
    return rename_status.ok() ? files_->SyncDirectory(data_dir_) : rename_status;
  }

  absl::Status MoveOldDirectoriesAside() {
    for (const auto& [from, to] : planned_moves_) {
      if (absl::Status rename_status = RenameAndSync(from, to); !rename_status.ok()) {
        return rename_status;
      }
    }
    return absl::OkStatus();
  }

  absl::Status InstallDrafts() {
    const auto final_path_of = [](const std::string& draft) {
      return draft.substr(0, draft.size() - kUpgradingSuffix.size());
    };
    for (const std::string& draft : draft_dirs_) {
      const absl::StatusOr<bool> is_complete = files_->CheckedExists(storage::IdentityPath(draft));
      if (!is_complete.ok()) return is_complete.status();
      if (!*is_complete) return PathInTheWayError(draft);
      const std::string node_path = final_path_of(draft);
      if (absl::Status status = files_->CheckMissing(node_path, PathInTheWayError(node_path));
          !status.ok()) {
        return status;
      }
    }
    for (const std::string& draft : draft_dirs_) {
      const std::string node_path = final_path_of(draft);
      if (absl::Status rename_status = RenameAndSync(draft, node_path); !rename_status.ok()) {
        return rename_status;
      }
      const std::string aside_path = Concat(node_path, kUpgradedSuffix);
      report_->progress.push_back(
          Concat("wrote ", node_path,
                 files_->Exists(aside_path) ? Concat("; the old one is ", aside_path) : ""));
    }
    return absl::OkStatus();
  }

  void ReportCluster(const raft::Configuration& configuration) {
    std::string line = "the new cluster is ";
    AppendHex(configuration.cluster.value(), 8, &line);
    report_->progress.push_back(line + ": clients must begin new sessions");
    const Limits& limits = configuration.limits;
    if (limits == Limits()) return;
    report_->progress.push_back(
        Concat("it has limits of its own: start its nodes with --max-line-bytes ",
               limits.line_bytes, " --max-key-bytes ", limits.key_bytes, " --max-value-bytes ",
               limits.value_bytes, " --max-answer-bytes ", limits.answer_bytes));
  }

  storage::FileSystem* const files_;
  const std::string data_dir_;
  Report* const report_;
  std::vector<OldDirectory> old_dirs_in_place_;     // format 2 directories, not yet moved
  std::vector<OldDirectory> old_dirs_moved_aside_;  // format 2 directories, moved aside
  std::vector<std::string> upgraded_dirs_;          // directories in the current format
  std::vector<std::string> draft_dirs_;
  std::vector<std::pair<std::string, std::string>> planned_moves_;
  std::vector<std::unique_ptr<storage::DirectoryLock>> locks_;
};

}  // namespace

absl::Status Upgrade(storage::FileSystem* files, const std::string& data_dir,
                     const Options& options, Random* random, Report* report) {
  std::string_view trimmed = data_dir;
  while (trimmed.size() > 1 && trimmed.back() == '/') trimmed.remove_suffix(1);
  return Upgrader(files, std::string(trimmed), report).Execute(options, random);
}

}  // namespace tidemark::upgrade
