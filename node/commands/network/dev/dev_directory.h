// The data directory of `serve --dev`. A marker file distinguishes it from a real cluster's, so
// that neither kind of node opens the other's data.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_DEV_DEV_DIRECTORY_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_DEV_DEV_DIRECTORY_H_

#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/status.h"

namespace tidemark::net {

inline constexpr size_t kMaxDevNodes = 9;

bool IsDevDirectory(const std::string& path);

class DevDirectory {
 public:
  // `path` is absolute.
  explicit DevDirectory(std::string path) : path_(std::move(path)) {}
  ~DevDirectory();
  DevDirectory(const DevDirectory&) = delete;
  DevDirectory& operator=(const DevDirectory&) = delete;

  // Locks the directory if it has the --dev marker file, and otherwise checks that --dev may use
  // it. Changes no files. Errors include advice.
  absl::Status Open();
  // Returns the number of nodes in the directory's cluster, or zero if it has none yet.
  size_t node_count() const { return node_count_; }
  // Creates and locks the directory if necessary. Fails if its cluster has another size.
  // REQUIRES: Open has succeeded.
  absl::Status PrepareForCluster(size_t num_nodes);

 private:
  absl::Status Lock(int open_flags);
  absl::Status WriteMarker(size_t num_nodes);
  void AwaitPreviousRunExit();

  const std::string path_;
  int marker_fd_ = -1;
  int directory_fd_ = -1;
  size_t node_count_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_DEV_DEV_DIRECTORY_H_
