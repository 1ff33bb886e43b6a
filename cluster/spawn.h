// Starts child processes.
#ifndef TIDEMARK_CLUSTER_SPAWN_H_
#define TIDEMARK_CLUSTER_SPAWN_H_

#include <sys/types.h>

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::cluster {

struct SpawnOptions {
  std::vector<std::string> command;  // the program, looked up in PATH if it has no '/'; arguments
  std::string stderr_file;           // appended to; empty: our own stderr; "/dev/null": discarded
  std::string folder = {};           // the working directory; empty: ours
  std::string tmpdir = {};           // its TMPDIR; empty: ours
};

// A running child. The descriptors belong to the caller, and are non-blocking and closed on exec.
struct Child {
  pid_t pid = -1;
  int stdin_fd = -1;
  int stdout_fd = -1;
};

// Starts a child in a process group of its own, so that a Ctrl-C in our terminal does not reach it.
// The kernel kills it when the calling thread ends. Errors: NotFound or PermissionDenied, which
// name a program that cannot be executed; Internal if the system refuses something else.
absl::StatusOr<Child> SpawnChild(const SpawnOptions& options);

// To be called in a forked child: lets the kernel kill it when `parent` ends. Exits at once if
// `parent` has already ended.
void DieWithParent(pid_t parent);

}  // namespace tidemark::cluster

#endif  // TIDEMARK_CLUSTER_SPAWN_H_
