// The exit statuses of a node's process, and helpers that attach one to an error.
#ifndef TIDEMARK_NODE_HOST_EXIT_STATUS_H_
#define TIDEMARK_NODE_HOST_EXIT_STATUS_H_

#include "absl/status/status.h"

namespace tidemark::host {

enum ExitStatus : int {
  kExitOk = 0,
  kExitStdoutFailed = 1,  // stdout cannot be written
  kExitUsage = 2,         // wrong flags
  kExitStorage = 3,       // the data directory is unusable, e.g. in use, damaged, or another node's
  kExitDiskFailed = 4,    // the disk failed while the node was running (a full disk does not count)
  kExitStdinFailed = 6,   // stdin cannot be read (5 is taken by `node check`)
  kExitRolledBack = 7,    // the data directory was rolled back to an older state
  kExitNetwork = 9,       // a port cannot be opened
  // A process can also exit with kNoResources (common/process/program.h) if it runs out of memory,
  // threads or file descriptors.
};

// Returns `error` with `exit_status` attached to it.
absl::Status WithExitStatus(ExitStatus exit_status, absl::Status error);

// Returns the exit status attached to `error`, or kExitStorage if there is none.
ExitStatus ExitStatusOf(const absl::Status& error);

}  // namespace tidemark::host

#endif  // TIDEMARK_NODE_HOST_EXIT_STATUS_H_
