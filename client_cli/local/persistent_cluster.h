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
std::vector<std::string> NodeNames(int count);

class KeptCluster {
 public:
  // Opens the cluster in `dir`, or creates one. `founders` is the value of --nodes. Errors:
  // FailedPrecondition if the folder has a different cluster or other data, and I/O errors.
  static absl::StatusOr<KeptCluster> Open(const std::string& dir, std::optional<int> founders);

  bool is_new() const { return is_new_; }
  // The number of initial nodes, which must be the same at every start.
  int founders() const { return founders_; }
  const std::vector<std::string>& joined() const { return joined_; }
  // Records a node added after bootstrap. Call this before starting the node. Errors: as for Open.
  absl::Status Join(const std::string& node);
  // See ClusterControl::KeptIndex. Errors: I/O errors.
  uint64_t index() const { return index_; }
  absl::Status KeepIndex(uint64_t index) {
    return std::exchange(index_, index) == index ? absl::OkStatus() : Save();
  }

 private:
  explicit KeptCluster(std::string dir) : dir_(std::move(dir)) {}

  std::string file() const { return dir_ + "/cluster.json"; }
  absl::StatusOr<bool> Has(const std::string& name) const;
  absl::Status CheckUnused(const std::string& name) const;
  absl::Status Load();
  absl::Status Save() const;

  std::string dir_;
  bool is_new_ = true;
  int founders_ = 0;
  std::vector<std::string> joined_;
  uint64_t index_ = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_PERSISTENT_CLUSTER_H_
