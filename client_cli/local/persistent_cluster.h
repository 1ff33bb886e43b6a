// The --data-dir folder, which preserves a local cluster between runs of the client. It has one
// subfolder per node, and cluster.json lists the nodes.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_PERSISTENT_CLUSTER_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_PERSISTENT_CLUSTER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace tidemark::cli {

// Returns n1, n2, …
std::vector<std::string> DefaultNodeNames(int count);

class PersistentCluster {
 public:
  // Opens the cluster in `dir`, or creates one. `initial_node_count` is the value of --nodes.
  // Errors: FailedPrecondition if the folder has a different cluster or other data, and I/O errors.
  static absl::StatusOr<PersistentCluster> Open(const std::string& dir,
                                                std::optional<int> initial_node_count);

  bool is_new() const { return is_new_; }
  // The number of initial nodes, which must be the same at every start.
  int initial_node_count() const { return initial_node_count_; }
  const std::vector<std::string>& joined_nodes() const { return joined_nodes_; }
  // Records a node added after bootstrap. Call this before starting the node. Errors: as for Open.
  absl::Status AddJoinedNode(const std::string& node);
  // See ClusterControl::SavedSessionIndex. Errors: I/O errors.
  uint64_t session_index() const { return session_index_; }
  absl::Status SaveSessionIndex(uint64_t index) {
    return std::exchange(session_index_, index) == index ? absl::OkStatus() : Save();
  }

 private:
  explicit PersistentCluster(std::string dir) : dir_(std::move(dir)) {}

  std::string manifest_path() const { return dir_ + "/cluster.json"; }
  absl::StatusOr<bool> PathExists(const std::string& name) const;
  absl::Status CheckNameIsUnused(const std::string& name) const;
  absl::Status Load();
  absl::Status Save() const;

  std::string dir_;
  bool is_new_ = true;
  int initial_node_count_ = 0;
  std::vector<std::string> joined_nodes_;
  uint64_t session_index_ = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_PERSISTENT_CLUSTER_H_
