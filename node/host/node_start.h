// Opens a node's storage and draws the identities of a start, in the same way for every front end.
#ifndef TIDEMARK_NODE_HOST_NODE_START_H_
#define TIDEMARK_NODE_HOST_NODE_START_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/random.h"
#include "node/backup/restore.h"
#include "node/raft/types.h"
#include "node/recorder/options.h"
#include "node/server/io.h"
#include "node/server/options.h"
#include "node/storage/files/file_system.h"
#include "node/storage/node_storage.h"

namespace tidemark::host {

struct StartOptions {
  std::string directory;  // contains the node's own; empty: the node keeps its data in memory
  storage::Options storage;
  // Replaces the cluster that the directory belongs to by a new one. The value is the id of the
  // cluster to replace; zero if the flag did not name it.
  std::optional<ClusterId> force_new_cluster;
  // What to do if the directory was rolled back. True: move it aside and begin with an empty one.
  // False: do not start.
  bool rejoin_on_rollback = false;
  // The cluster that the node is to join. A directory that belongs to another one, or to a node
  // that was removed from this one, is moved aside, and the node begins with an empty one.
  std::optional<ClusterId> join;
  // Of the server's random numbers. Default: drawn like the identities.
  std::optional<uint64_t> seed;
  recorder::Options recording;
  // The front end lets only nodes with the same NodeStart::restored() bootstrap a cluster together.
  bool compares_backups = false;
};

// A source of 64 random bits. nullptr stands for a replay: everything that is drawn then depends on
// the seed (default 1) and the node's name only.
using Entropy = uint64_t (*)();
uint64_t SystemEntropy();

// Returns what is wrong with the learners of a new cluster of `nodes`, and what to do, or an empty
// string. Both are sorted.
std::string ProblemWithLearners(const std::vector<NodeId>& learners,
                                const std::vector<NodeId>& nodes);

// Returns which data shows that the owner's cluster exists already, or an empty string. Several
// nodes may share a directory. So if the owner has none of its own there and another one has,
// perhaps a volume is not mounted, or is attached to the wrong machine.
absl::StatusOr<std::string> SignOfACluster(storage::FileSystem* files, const std::string& directory,
                                           const storage::Owner& owner);

class NodeStart {
 public:
  // `files` must outlive this object.
  NodeStart(storage::FileSystem* files, StartOptions options, storage::Owner owner,
            Entropy entropy);

  // Locks the node's directory, creating it if necessary, and recovers the node's data from it.
  // Forces a new cluster if the options say so, and handles a directory that is marked as rolled
  // back or that the node cannot join its cluster with. The result's notices are for the operator.
  //
  // Returns the errors of storage::OpenNodeStorage, storage::HoldsEntriesOf and
  // storage::ForceNewCluster, and FailedPrecondition for a marked directory. The message says what
  // to do, and ExitStatusOf(error) is the status that the process should end with. If
  // storage::IsOtherCluster(error), only the owner's node_ids are wrong: a start with others may
  // succeed.
  absl::StatusOr<storage::NodeStorage> Open();
  // Opens the directory again after the node has closed it. Unlike Open, does not act on startup
  // flags such as --force-new-cluster, which have already taken effect.
  absl::StatusOr<storage::NodeStorage> Reopen() { return OpenDirectory(/*forces=*/false); }
  // Continues after a running node has found that its storage was rolled back, with an empty
  // directory or with an error, as Open does. `mark` must be on disk, and the storage that Open
  // returned must be closed.
  absl::StatusOr<storage::NodeStorage> OpenAnew(const server::RolledBack& mark);

  // Continues after a node with restored() has won a bootstrap whose entry would have been `first`:
  // installs the new cluster's first snapshot in `storage`, closes that, and opens it again.
  // Nothing else may use `storage` any more.
  absl::StatusOr<storage::NodeStorage> OpenAsFounder(const raft::Entry& first,
                                                     storage::NodeStorage* storage);
  // The backup from which the node's cluster is to begin, as long as the node has no other data.
  const std::optional<backup::Restored>& restored() const { return restored_; }
  // Removes that backup from the directory: the node has got a cluster's data.
  absl::Status RemoveRestored();

  // Draws the boot id, the seed and the secret for a new server of this node.
  server::StartParameters DrawParameters(Incarnation incarnation);

  // Whether the storage that was opened last is not the node's first: it has moved a directory
  // aside, or has become another incarnation. Then a cluster exists, and it must not bootstrap one.
  bool had_data() const { return had_data_; }
  // Whether nothing that the node does or logs may depend on where and when it runs.
  bool is_replay() const { return entropy_ == nullptr; }
  const StartOptions& options() const { return options_; }
  const NodeId& node_id() const { return owner_.node_id; }

 private:
  absl::StatusOr<storage::NodeStorage> OpenDirectory(bool forces);
  // Returns why the node cannot join its cluster with this data, or an empty string.
  std::string Obstacle(const server::Recovered& recovered) const;
  absl::StatusOr<storage::NodeStorage> OpenToJoin(const std::string& obstacle);
  // Sets had_data(), and keeps that in the directory if it is a new one.
  absl::Status RememberFormerData(storage::NodeStorage* opened);
  absl::Status FindRestored(const server::Recovered& recovered);
  std::string NodeDirectory() const;
  std::string QuarantineNotice(Index since) const;
  absl::Status CannotStart(const absl::Status& why) const;

  storage::FileSystem* const files_;
  const StartOptions options_;
  const storage::Owner owner_;
  const Entropy entropy_;
  Random identities_;
  bool had_data_ = false;
  std::optional<backup::Restored> restored_;
};

}  // namespace tidemark::host

#endif  // TIDEMARK_NODE_HOST_NODE_START_H_
