// A group of files that are read together, and reread when one of them changes.
#ifndef TIDEMARK_COMMON_TLS_WATCHED_FILES_H_
#define TIDEMARK_COMMON_TLS_WATCHED_FILES_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace tidemark::net {

struct Reloaded {
  bool taken = false;                  // whether any new contents are now in use
  std::vector<absl::Status> problems;  // errors for the files whose old contents stay in use
};

class WatchedFiles {
 public:
  explicit WatchedFiles(std::vector<std::string> paths) : paths_(std::move(paths)) {}

  // Calls `read` if a file has changed since `read` last succeeded, or if `always`. Records the
  // result in `*reloaded`.
  void Reload(bool always, absl::FunctionRef<absl::Status()> read, Reloaded* reloaded);

 private:
  std::vector<std::string> paths_;
  std::string read_versions_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_WATCHED_FILES_H_
