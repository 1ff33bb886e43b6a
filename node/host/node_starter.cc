#include "node/host/node_starter.h"

#include <algorithm>
#include <random>
#include <string_view>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "node/backup/first_snapshot.h"
#include "node/host/exit_status.h"
#include "node/storage/force_new_cluster.h"
#include "node/storage/largest_entry.h"
#include "node/storage/node_directory.h"
#include "node/storage/rolled_back.h"
#include "node/storage/wal/identity.h"

namespace tidemark::host {
namespace {

// Nodes that are started with the same seed must still differ, so their names are mixed in.
uint64_t Mix(uint64_t seed, std::string_view name) {
  uint64_t mixed = Random(seed).Next();
  for (const char c : name) mixed = Random(mixed ^ static_cast<unsigned char>(c)).Next();
  return mixed;
}

bool IsOnlyVoter(const NodeId& node_id, const raft::Configuration& configuration) {
  return std::none_of(configuration.members.begin(), configuration.members.end(),
                      [&](const raft::ConfiguredMember& member) {
                        return member.votes() && member.node.id != node_id;
                      });
}

// Returns whether a disk error or resource limit prevented reading a directory, as opposed to the
// errors expected for entries such as lost+found.
bool IsSystemFailure(const absl::Status& status) {
  return absl::IsUnknown(status) || absl::IsInternal(status) || absl::IsUnavailable(status);
}

// Returns a message if `directory` cannot be listed, or if another node there has a restored backup
// and `node` has none; otherwise an empty string. Such a backup was probably restored under the
// wrong name, and `node` would create an empty cluster.
absl::StatusOr<std::string> SignOfARestore(const storage::FileSystem& files,
                                           const std::string& directory, const NodeId& node) {
  absl::Status failure;
  const auto has_backup = [&](const std::string& name) {
    // Use List(): Exists() would also be true in an unreadable directory, such as lost+found.
    const absl::StatusOr<std::vector<std::string>> names = files.List(Concat(directory, "/", name));
    if (IsSystemFailure(names.status())) failure = names.status();
    return names.ok() && std::ranges::count(*names, storage::kRestoredName) > 0 &&
           !files.List(Concat(directory, "/", name, "/", storage::kRestoredName)).ok();
  };
  const absl::StatusOr<std::vector<std::string>> names = files.List(directory);
  if (IsSystemFailure(names.status())) return names.status();
  if (!names.ok())
    return absl::IsNotFound(names.status()) ? "" : std::string(names.status().message());
  if (has_backup(storage::DirectoryName(node))) return "";
  const auto found = std::ranges::find_if(*names, has_backup);
  if (!failure.ok()) return failure;
  if (found == names->end()) return "";
  return Concat(directory, "/", *found, " has a backup that was restored for another --id");
}

StartOptions WithWallClock(StartOptions options, Entropy entropy) {
  if (entropy != nullptr) options.storage.wall_clock = storage::SystemWallClock;
  return options;
}

}  // namespace

uint64_t SystemEntropy() {
  std::random_device device;
  return (uint64_t{device()} << 32) ^ device();
}

std::string ProblemWithLearners(const std::vector<NodeId>& learners,
                                const std::vector<NodeId>& nodes) {
  for (const NodeId& learner : learners) {
    if (std::binary_search(nodes.begin(), nodes.end(), learner)) continue;
    return Concat("--learners names ", learner, ", which is none of the cluster's nodes");
  }
  if (std::includes(learners.begin(), learners.end(), nodes.begin(), nodes.end())) {
    return "--learners leaves no node that votes: a cluster needs at least one";
  }
  return "";
}

absl::StatusOr<std::string> SignOfACluster(storage::FileSystem* files, const std::string& directory,
                                           const storage::Owner& owner) {
  if (directory.empty()) return "";
  absl::Status failure;
  const auto cluster_in = [&](const std::string& node_dir) {
    const absl::StatusOr<std::optional<storage::Identity>> identity =
        storage::ReadIdentity(files, node_dir);
    if (IsSystemFailure(identity.status())) failure = identity.status();
    return identity.ok() && identity->has_value() ? (*identity)->cluster : ClusterId();
  };
  std::string sign;
  for (const NodeId& id : owner.node_ids) {
    const std::string node_dir = Concat(directory, "/", storage::DirectoryName(id));
    const ClusterId cluster = cluster_in(node_dir);
    if (!cluster) continue;
    if (id == owner.node_id) return "";
    sign = Concat(node_dir, " has data of cluster ");
    AppendHex(cluster.value(), 8, &sign);
  }
  if (!failure.ok()) return failure;
  if (!sign.empty()) return sign;
  return SignOfARestore(*files, directory, owner.node_id);
}

NodeStart::NodeStart(storage::FileSystem* files, StartOptions options, storage::Owner owner,
                     Entropy entropy)
    : files_(files),
      options_(WithWallClock(std::move(options), entropy)),
      owner_(std::move(owner)),
      entropy_(entropy),
      identities_(entropy != nullptr ? entropy() : Mix(options_.seed.value_or(1), owner_.node_id)) {
  TM_ASSERT(files_ != nullptr);
  TM_ASSERT(std::is_sorted(owner_.node_ids.begin(), owner_.node_ids.end()));
}

absl::StatusOr<storage::NodeStorage> NodeStart::Open() {
  absl::StatusOr<storage::NodeStorage> opened =
      OpenDirectory(options_.force_new_cluster.has_value());
  if (!opened.ok()) return opened;
  const std::string refusal_reason = RefusalReason(opened->recovered);
  const server::RolledBack mark = opened->recovered.rolled_back;
  if (refusal_reason.empty() && mark.lost.index) {
    *opened = {};  // releases the directory's lock
    return OpenAnew(mark);
  }
  if (refusal_reason.empty()) return opened;
  // Do not move the only voter's data aside: a leftover --join flag could discard the cluster's
  // only copy.
  if (IsOnlyVoter(owner_.node_id, *storage::LatestConfiguration(opened->recovered))) {
    return CannotStart(absl::FailedPreconditionError(
        Concat(refusal_reason,
               ", of which it is the only voter: perhaps nobody else has this data. Start "
               "it without --join, or move the directory away yourself")));
  }
  *opened = {};
  return OpenToJoin(refusal_reason);
}

std::string NodeStart::RefusalReason(const server::Recovered& recovered) const {
  const ClusterId cluster = storage::ClusterOf(recovered);
  if (!options_.join || !cluster) return "";
  std::string name;
  AppendHex(cluster.value(), 8, &name);
  if (cluster != *options_.join) return Concat("its directory belongs to cluster ", name);
  if (recovered.removal.index) return Concat("it was removed from cluster ", name);
  return "";
}

absl::StatusOr<storage::NodeStorage> NodeStart::OpenToJoin(const std::string& refusal_reason) {
  TM_ASSERT(!options_.directory.empty() && !refusal_reason.empty());
  const absl::StatusOr<std::string> moved =
      storage::MoveAside(files_, options_.directory, owner_.node_id, storage::Aside::kFormer);
  if (!moved.ok()) return CannotStart(moved.status());
  absl::StatusOr<storage::NodeStorage> opened = OpenDirectory(/*forces=*/false);
  if (!opened.ok()) return opened;
  opened->notices.insert(opened->notices.begin(),
                         Concat(owner_.node_id, " cannot join with its data: ", refusal_reason,
                                ". The data was moved to ", *moved, ", and ", owner_.node_id,
                                " begins with an empty directory (--join)"));
  return opened;
}

absl::StatusOr<storage::NodeStorage> NodeStart::OpenAnew(const server::RolledBack& mark) {
  TM_ASSERT(mark.lost.index);
  const storage::MarkedDirectory marked{options_.directory, owner_.node_id, mark};
  if (!options_.rejoin_on_rollback || options_.directory.empty()) {
    return EndsWith(kExitRolledBack, absl::FailedPreconditionError(storage::WhatToDo(marked)));
  }
  const absl::StatusOr<std::string> moved = storage::MoveAside(files_, marked);
  if (!moved.ok()) return CannotStart(moved.status());
  absl::StatusOr<storage::NodeStorage> opened = OpenDirectory(/*forces=*/false);
  if (opened.ok()) opened->notices.insert(opened->notices.begin(), *moved);
  return opened;
}

absl::StatusOr<storage::NodeStorage> NodeStart::OpenDirectory(bool forces) {
  TM_ASSERT(!forces || options_.force_new_cluster);
  const Incarnation fresh(identities_.NextIdentity());
  if (options_.directory.empty())
    return storage::NewMemoryStorage(fresh, options_.storage.wall_clock);
  absl::StatusOr<storage::NodeStorage> opened =
      storage::OpenNodeStorage(files_, options_.directory, owner_, fresh, options_.storage);
  if (!opened.ok()) return CannotStart(opened.status());
  if (const raft::Configuration* configuration = storage::LatestConfiguration(opened->recovered)) {
    const absl::Status holds = storage::HoldsEntriesOf(configuration->limits, options_.storage);
    if (!holds.ok()) return CannotStart(holds);
  }
  if (const absl::Status kept = RememberFormerData(&*opened); !kept.ok()) return CannotStart(kept);
  if (const absl::Status found = FindRestored(opened->recovered); !found.ok())
    return CannotStart(found);
  if (forces) {
    if (const absl::Status may = PrepareForce(opened->recovered); !may.ok())
      return CannotStart(may);
    const absl::Status forced = storage::ForceNewCluster(
        owner_.node_id, *options_.force_new_cluster, &identities_, &*opened);
    const bool unnamed = absl::IsInvalidArgument(forced);  // --force-new-cluster has no value
    if (unnamed) return EndsWith(kExitUsage, CannotStart(forced));
    if (!forced.ok()) return CannotStart(forced);
  }
  if (options_.finishes_force && backup::HasUnfinishedForce(opened->recovered)) {
    return FinishForce(&*opened);
  }
  absl::StatusOr<std::vector<ClusterId>> replaced = storage::ReadReplaced(files_, NodeDirectory());
  if (!replaced.ok()) return CannotStart(replaced.status());
  replaced_ = *std::move(replaced);
  if (const Index since = opened->recovered.quarantine.index) {
    opened->notices.push_back(QuarantineNotice(since));
  }
  return opened;
}

// Does nothing if the flag will force nothing. A survivor that keeps its flag must be able to
// restart while old nodes run.
absl::Status NodeStart::PrepareForce(const server::Recovered& recovered) {
  const raft::Configuration* const old = storage::LatestConfiguration(recovered);
  if (old == nullptr || old->cluster != *options_.force_new_cluster) return absl::OkStatus();
  absl::Status may = options_.may_force ? options_.may_force(*old) : absl::OkStatus();
  if (may.ok()) may = backup::CheckRoomToFinishForce(*files_, NodeDirectory(), recovered);
  return may.ok() ? storage::AddReplaced(files_, NodeDirectory(), old->cluster) : may;
}

absl::StatusOr<storage::NodeStorage> NodeStart::FinishForce(storage::NodeStorage* storage) {
  const absl::Status finished = backup::FinishForce(options_.storage.wall_clock(), storage);
  std::vector<std::string> notices = std::move(storage->notices);
  *storage = {};
  if (!finished.ok()) return CannotStart(finished);
  absl::StatusOr<storage::NodeStorage> opened = OpenDirectory(/*forces=*/false);
  if (opened.ok()) opened->notices.insert(opened->notices.begin(), notices.begin(), notices.end());
  return opened;
}

std::string NodeStart::NodeDirectory() const {
  return Concat(options_.directory, "/", storage::DirectoryName(owner_.node_id));
}

absl::Status NodeStart::FindRestored(const server::Recovered& recovered) {
  if (!recovered.log.empty() || recovered.snapshot) return RemoveRestored();
  absl::StatusOr<std::optional<backup::Restored>> found =
      backup::FindRestored(files_, NodeDirectory());
  if (!found.ok()) return found.status();
  restored_ = *std::move(found);
  if (!restored_ || options_.compares_backups || owner_.node_ids.size() == 1)
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      Concat(NodeDirectory(), " has ", restored_->description,
             ", and only over a network can nodes compare their backups: start them with `serve "
             "--bootstrap`"));
}

absl::Status NodeStart::RemoveRestored() {
  restored_.reset();
  return backup::RemoveRestored(files_, NodeDirectory());
}

absl::StatusOr<storage::NodeStorage> NodeStart::OpenAsFounder(const raft::Entry& first,
                                                              storage::NodeStorage* storage) {
  TM_ASSERT(restored_);
  const absl::StatusOr<std::string> notice = backup::FoundFromRestored(
      files_, NodeDirectory(), first, options_.storage.wall_clock(), storage->snapshots.get());
  *storage = {};
  if (!notice.ok()) return CannotStart(notice.status());
  absl::StatusOr<storage::NodeStorage> opened = OpenDirectory(/*forces=*/false);
  if (opened.ok() && !notice->empty()) opened->notices.push_back(*notice);
  return opened;
}

// Records in the log that the node once had other data. The old directory that was moved aside
// shows this too, but the operator may delete it.
absl::Status NodeStart::RememberFormerData(storage::NodeStorage* opened) {
  server::Recovered& recovered = opened->recovered;
  had_data_ = static_cast<bool>(recovered.new_incarnation.incarnation);
  if (had_data_ || !recovered.log.empty() || recovered.snapshot) return absl::OkStatus();
  const absl::StatusOr<std::vector<std::string>> names = files_->List(options_.directory);
  if (!names.ok() && !absl::IsNotFound(names.status())) return names.status();
  had_data_ =
      names.ok() && std::any_of(names->begin(), names->end(), [this](const std::string& name) {
        return storage::IsMovedAside(name, owner_.node_id);
      });
  // Skip the NewIncarnation record if there is a term or vote, which the record would erase.
  if (!had_data_ || recovered.hard_state != raft::HardState()) return absl::OkStatus();
  recovered.new_incarnation = {opened->incarnation};
  opened->log->Append({recovered.new_incarnation});
  return opened->log->Sync();
}

std::string NodeStart::QuarantineNotice(Index since) const {
  return Concat(owner_.node_id, " is under quarantine: at index ", since.value(),
                " other nodes had another state, or another committed entry. It serves nothing and "
                "never leads. Keep a copy of ",
                options_.directory, "/", storage::DirectoryName(owner_.node_id),
                " to find out why, and let the node join again with an empty directory");
}

absl::Status NodeStart::CannotStart(const absl::Status& why) const {
  absl::Status reported(why.code(),
                        Concat(owner_.node_id, " cannot start: ",
                               std::string_view(why.message().data(), why.message().size())));
  why.ForEachPayload([&reported](absl::string_view type, const absl::Cord& payload) {
    reported.SetPayload(type, payload);
  });
  return reported;
}

server::StartParameters NodeStart::DrawParameters(Incarnation incarnation) {
  TM_ASSERT(incarnation);
  server::StartParameters drawn;
  drawn.identity = {
      {owner_.node_id, incarnation}, owner_.node_ids, raft::BootId(identities_.NextIdentity())};
  drawn.seed = options_.seed ? Mix(*options_.seed, owner_.node_id) : identities_.Next();
  // Draw the secret from `entropy_` if possible. Clients see some outputs of the generator
  // `identities_`, and could predict the next ones.
  drawn.secret = entropy_ == nullptr ? identities_.Next() : entropy_();
  return drawn;
}

}  // namespace tidemark::host
