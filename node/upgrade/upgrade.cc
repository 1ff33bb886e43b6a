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

absl::Status Refusal(const std::string& text) { return absl::FailedPreconditionError(text); }

absl::Status InTheWay(const std::string& path) {
  return Refusal(Concat(path, " is in the way: move it out of this directory, and try again"));
}

// Detects symbolic links and mount points. They cannot be moved aside, and their contents may be on
// another disk for a reason.
bool IsLinkOrMount(const std::string& path) {
  struct stat own {};
  struct stat above {};
  if (lstat(path.c_str(), &own) != 0 || stat((path + "/..").c_str(), &above) != 0) return false;
  return S_ISLNK(own.st_mode) || own.st_dev != above.st_dev;
}

// Appends advice to a DataLoss error.
absl::Status Advised(const absl::Status& status) {
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(Concat(std::string(status.message()),
                                    ". Nothing was converted. If the other nodes' directories are "
                                    "intact, move this one away and try again"));
}

class Run {
 public:
  Run(storage::FileSystem* files, const std::string& dir, Report* report)
      : files_(files), dir_(dir), report_(report) {}

  absl::Status Do(const Options& options, Random* random) {
    if (absl::Status seen = Survey(); !seen.ok()) return Advised(seen);
    if (!in_place_.empty()) return Convert(options, random);
    if (!drafts_.empty() && !aside_.empty()) {
      report_->done.push_back("an earlier upgrade was interrupted, and is finished now");
      return PlaceDrafts();
    }
    if (!current_.empty()) {
      report_->done.push_back(Concat("nothing to do: the directories in ", dir_, " have format ",
                                     storage::kOldestFormat, " or later"));
      return absl::OkStatus();
    }
    if (!aside_.empty()) {
      return Refusal(Concat(dir_, " has only directories that an upgrade has kept. To convert ",
                            "them again, remove ", kUpgradedSuffix, " from their names"));
    }
    return absl::NotFoundError(
        Concat(dir_, " contains no node's directory: give the value of the nodes' --data-dir"));
  }

 private:
  struct Found {
    std::string path;
    old::Identity identity;
  };

  std::string PlaceOf(const NodeId& id) const {
    return Concat(dir_, "/", storage::DirectoryName(id));
  }

  // Locks the directory against nodes and other upgrades. Does not create the lock file, which a
  // copied directory may lack.
  absl::Status Hold(const std::string& path) {
    const std::string file = path + "/lock";
    absl::StatusOr<std::unique_ptr<storage::Lock>> lock =
        files_->Exists(file) ? files_->TakeLock(file) : files_->ShareLock(file);
    if (!lock.ok()) return lock.status();
    locks_.push_back(*std::move(lock));
    return absl::OkStatus();
  }

  absl::Status Survey() {
    const absl::StatusOr<std::vector<std::string>> names = files_->List(dir_);
    if (!names.ok()) return names.status();
    const absl::StatusOr<bool> has_identity = files_->Lookup(storage::IdentityPath(dir_));
    if (!has_identity.ok()) return has_identity.status();
    if (*has_identity && !files_->List(dir_ + "/identity").ok()) {
      return Refusal(Concat(dir_, " is the directory of one node. Give the one above it, which is ",
                            "the value of --data-dir"));
    }
    for (const std::string& name : *names) {
      if (absl::Status seen = Look(Concat(dir_, "/", name)); !seen.ok()) return seen;
    }
    return absl::OkStatus();
  }

  absl::Status Look(const std::string& path) {
    if (path.ends_with(kUpgradingSuffix)) {
      const absl::StatusOr<std::optional<old::Identity>> owner = old::ReadIdentity(files_, path);
      if (IsLinkOrMount(path) || (owner.ok() && owner->has_value())) return InTheWay(path);
      drafts_.push_back(path);
      return absl::OkStatus();
    }
    const bool is_aside = path.ends_with(kUpgradedSuffix);
    // Skip names with a dot or a plus, such as lost+found: node directories have neither.
    if (!is_aside && path.find_first_of(".+", dir_.size()) != std::string::npos) {
      return absl::OkStatus();
    }
    if (!files_->Exists(storage::IdentityPath(path))) return absl::OkStatus();
    absl::StatusOr<std::optional<old::Identity>> identity = old::ReadIdentity(files_, path);
    if (!identity.ok()) return identity.status();
    if (!identity->has_value()) {
      current_.push_back(path);
      return storage::ReadIdentity(files_, path).status();
    }
    // `place` is where the node's directory belongs. If that is a shortened name, accept another
    // `path`: the old release did not shorten long names.
    const std::string place = PlaceOf((*identity)->owner.id);
    const bool is_shortened = place.find('~', dir_.size()) != std::string::npos;
    if (!is_aside && path != place && !is_shortened) {
      report_->warnings.push_back(
          Concat(path, " was ignored: node ", (*identity)->owner.id, " keeps its data in ", place));
      return absl::OkStatus();
    }
    (is_aside ? aside_ : in_place_).push_back({path, **std::move(identity)});
    return absl::OkStatus();
  }

  // Locks and reads the old directories. Those already moved aside are included only if temporary
  // directories (`drafts_`) show that an earlier run was interrupted.
  absl::StatusOr<std::vector<old::Node>> ReadNodes() {
    std::vector<Found> all = in_place_;
    if (!drafts_.empty()) all.insert(all.end(), aside_.begin(), aside_.end());
    for (const Found& found : all) {
      if (absl::Status held = Hold(found.path); !held.ok()) return held;
    }
    std::vector<old::Node> nodes;
    for (const Found& found : all) {
      absl::StatusOr<old::Node> node = old::ReadNode(files_, found.path, found.identity);
      if (!node.ok()) return Advised(node.status());
      nodes.push_back(*std::move(node));
    }
    return nodes;
  }

  // Plans the renames in `moves_`, and checks that all the target names are free.
  absl::Status PlanMoves(const std::vector<NodeId>& names) {
    for (const NodeId& id : names) {
      const std::string place = PlaceOf(id);
      const auto is_its = [&](const Found& found) { return found.identity.owner.id == id; };
      const auto found = std::find_if(in_place_.begin(), in_place_.end(), is_its);
      const std::string aside = Concat(place, kUpgradedSuffix);
      if (found != in_place_.end()) {
        moves_.emplace_back(found->path, aside);
      } else if (files_->Exists(place)) {
        if (absl::Status empty = HoldEmpty(place); !empty.ok()) return empty;
        // Move empty directories aside first. If the upgrade is interrupted after the last old
        // directory has moved, the rerun expects nothing else to be in the way.
        moves_.emplace(moves_.begin(), place, aside);
      } else {
        continue;
      }
      if (absl::Status free = files_->CheckMissing(aside, InTheWay(aside)); !free.ok()) return free;
    }
    for (const auto& [from, to] : moves_) {
      if (!IsLinkOrMount(from)) continue;
      return Refusal(
          Concat(from,
                 " is a symbolic link or a mount point, which cannot be moved aside. Copy the "
                 "nodes' directories into one plain directory, upgrade that, and put the new ones "
                 "in their places"));
    }
    for (const std::string& draft : drafts_) {
      const auto is_its = [&](const NodeId& id) {
        return draft == Concat(PlaceOf(id), kUpgradingSuffix);
      };
      if (std::none_of(names.begin(), names.end(), is_its)) return InTheWay(draft);
    }
    return absl::OkStatus();
  }

  // Locks a node's directory after checking that it has no data, as after a wipe or an interrupted
  // first start.
  absl::Status HoldEmpty(const std::string& path) {
    if (std::find(current_.begin(), current_.end(), path) != current_.end()) {
      return Refusal(
          Concat(path, " has format ", storage::kOldestFormat,
                 " or later already, and other nodes of its cluster have format 2. Find out "
                 "which data is in use, and move the rest out of this directory"));
    }
    absl::Status empty = files_->CheckMissing(storage::IdentityPath(path), InTheWay(path));
    if (!empty.ok()) return empty;
    empty = storage::CheckLeftovers(files_, path);
    if (absl::IsDataLoss(empty) || absl::IsFailedPrecondition(empty) || absl::IsNotFound(empty))
      return InTheWay(path);
    return empty.ok() ? Hold(path) : empty;
  }

  absl::Status Convert(const Options& options, Random* random) {
    const absl::StatusOr<std::vector<old::Node>> nodes = ReadNodes();
    if (!nodes.ok()) return nodes.status();
    const std::vector<NodeId>& names = nodes->front().identity.node_ids;
    if (absl::Status free = PlanMoves(names); !free.ok()) return free;
    const absl::StatusOr<const old::Node*> chosen =
        ChooseSource(*nodes, options, &report_->warnings);
    if (!chosen.ok()) return chosen.status();
    const old::Node& source = **chosen;
    absl::StatusOr<Keys> keys = old::ReadKeys(files_, source);
    if (!keys.ok()) return Advised(keys.status());
    const absl::StatusOr<Limits> limits = ChooseLimits(source, *keys, options);
    if (!limits.ok()) return limits.status();
    const std::string taken =
        Concat("took ", keys->size(), " keys from ", source.path,
               ", whose log is the most complete: it ends with entry ", source.last.index.value(),
               " of term ", source.last.term.value(),
               source.torn ? ", before some bytes that were half written" : "");
    NewCluster cluster(names, *limits, *std::move(keys), source.last.index, random);
    absl::Status status = WriteDrafts(&cluster);
    if (status.ok()) status = MoveAside();
    if (status.ok()) status = PlaceDrafts();
    if (!status.ok()) {
      return absl::Status(status.code(),
                          Concat("the upgrade is not finished, and nothing is lost. Run it again "
                                 "when this is mended: ",
                                 std::string(status.message())));
    }
    report_->done.insert(report_->done.begin(), taken);
    ReportCluster(cluster.configuration());
    return absl::OkStatus();
  }

  // Empties the temporary directory `draft`. Fails if it has files that no upgrade wrote. Removes
  // the identity file first, because that marks the directory as complete.
  absl::Status Empty(const std::string& draft) {
    const absl::StatusOr<std::vector<std::string>> strays = storage::StrayNames(*files_, draft);
    if (!strays.ok()) return strays.status();
    if (!strays->empty()) return InTheWay(Concat(draft, "/", strays->front()));
    const absl::StatusOr<std::vector<std::string>> names = files_->List(draft);
    if (!names.ok()) return names.status();
    for (const std::string& name : *names) {  // sorted, so "identity" comes first
      if (absl::Status gone = files_->Remove(Concat(draft, "/", name)); !gone.ok()) return gone;
    }
    return absl::OkStatus();
  }

  absl::Status WriteDrafts(NewCluster* cluster) {
    drafts_.clear();
    for (const raft::ConfiguredMember& member : cluster->configuration().members) {
      const std::string& draft =
          drafts_.emplace_back(Concat(PlaceOf(member.node.id), kUpgradingSuffix));
      absl::Status status = files_->MakeDirectories(draft);
      if (status.ok()) status = Empty(draft);
      if (status.ok()) status = cluster->WriteDirectory(files_, draft, member.node);
      if (!status.ok()) return status;
    }
    return files_->SyncDirectory(dir_);
  }

  // Renames and syncs. The order of the renames must survive a crash, because a rerun relies on it.
  absl::Status Move(const std::string& from, const std::string& to) {
    const absl::Status moved = files_->Rename(from, to);
    return moved.ok() ? files_->SyncDirectory(dir_) : moved;
  }

  absl::Status MoveAside() {
    for (const auto& [from, to] : moves_) {
      if (absl::Status moved = Move(from, to); !moved.ok()) return moved;
    }
    return absl::OkStatus();
  }

  absl::Status PlaceDrafts() {
    const auto place_of = [](const std::string& draft) {
      return draft.substr(0, draft.size() - kUpgradingSuffix.size());
    };
    for (const std::string& draft : drafts_) {
      const absl::StatusOr<bool> complete = files_->Lookup(storage::IdentityPath(draft));
      if (!complete.ok()) return complete.status();
      if (!*complete) return InTheWay(draft);
      const std::string place = place_of(draft);
      if (absl::Status free = files_->CheckMissing(place, InTheWay(place)); !free.ok()) return free;
    }
    for (const std::string& draft : drafts_) {
      const std::string place = place_of(draft);
      if (absl::Status moved = Move(draft, place); !moved.ok()) return moved;
      const std::string aside = Concat(place, kUpgradedSuffix);
      report_->done.push_back(
          Concat("wrote ", place, files_->Exists(aside) ? Concat("; the old one is ", aside) : ""));
    }
    return absl::OkStatus();
  }

  void ReportCluster(const raft::Configuration& configuration) {
    std::string line = "the new cluster is ";
    AppendHex(configuration.cluster.value(), 8, &line);
    report_->done.push_back(line + ": clients must begin new sessions");
    const Limits& limits = configuration.limits;
    if (limits == Limits()) return;
    report_->done.push_back(
        Concat("it has limits of its own: start its nodes with --max-line-bytes ", limits.line,
               " --max-key-bytes ", limits.key, " --max-value-bytes ", limits.value,
               " --max-answer-bytes ", limits.answer));
  }

  storage::FileSystem* const files_;
  const std::string dir_;
  Report* const report_;
  std::vector<Found> in_place_;       // format 2 directories, not yet moved
  std::vector<Found> aside_;          // format 2 directories, moved aside
  std::vector<std::string> current_;  // directories in the current format
  std::vector<std::string> drafts_;
  std::vector<std::pair<std::string, std::string>> moves_;
  std::vector<std::unique_ptr<storage::Lock>> locks_;
};

}  // namespace

absl::Status Upgrade(storage::FileSystem* files, const std::string& dir, const Options& options,
                     Random* random, Report* report) {
  std::string_view trimmed = dir;
  while (trimmed.size() > 1 && trimmed.back() == '/') trimmed.remove_suffix(1);
  return Run(files, std::string(trimmed), report).Do(options, random);
}

}  // namespace tidemark::upgrade
