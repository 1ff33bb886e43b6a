// Starts child processes.
#ifndef TIDEMARK_CLUSTER_SPAWN_H_
#define TIDEMARK_CLUSTER_SPAWN_H_

#include <sys/types.h>

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::cluster {

struct SpawnOptions {
  // The program (looked up in PATH if it has no '/') and its arguments.
  std::vector<std::string> command;
  // The file to which the child's stderr is appended. If empty, the child shares our stderr.
  std::string stderr_file;
  std::string working_dir = {};  // the child's working directory; if empty, the same as ours
  std::string tmpdir = {};       // the child's TMPDIR; if empty, the same as ours
};

// A running child. The descriptors belong to the caller, and are non-blocking and closed on exec.
struct Child {
  pid_t pid = -1;
  int stdin_fd = -1;
  int stdout_fd = -1;
};

// Starts a child in a process group of its own, so that a Ctrl-C in our terminal does not reach it.
// The kernel kills it when the calling thread ends. Errors follow errno, such as NotFound or
// PermissionDenied for a program that cannot be executed.
absl::StatusOr<Child> SpawnChild(const SpawnOptions& options);

// To be called in a forked child: lets the kernel kill it when `parent` ends. Exits at once if
// `parent` has already ended.
void DieWithParent(pid_t parent);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_SPAWN_H_
