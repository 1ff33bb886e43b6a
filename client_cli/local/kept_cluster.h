// The folder in which a cluster on this machine stays from one start of the client to the next.
// Each node has a folder in it, and the file cluster.json says which nodes there are.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_KEPT_CLUSTER_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_KEPT_CLUSTER_H_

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
  // Opens the cluster in `dir`, or begins one. `founders` is the number of nodes that the user has
  // asked for. Errors: FailedPrecondition if the folder has another cluster or other data, and the
  // system's.
  static absl::StatusOr<KeptCluster> Open(const std::string& dir, std::optional<int> founders);

  bool is_new() const { return is_new_; }
  // A node must be told the same founders at each start.
  int founders() const { return founders_; }
  const std::vector<std::string>& joined() const { return joined_; }
  // To be called before a node is started that is no founder. Errors: as Open.
  absl::Status Join(const std::string& node);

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
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_KEPT_CLUSTER_H_
