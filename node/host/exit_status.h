// The exit statuses of a node's process, and errors that say which of them the process ends with.
#ifndef TIDEMARK_NODE_HOST_EXIT_STATUS_H_
#define TIDEMARK_NODE_HOST_EXIT_STATUS_H_

#include "absl/status/status.h"

namespace tidemark::host {

enum ExitStatus : int {
  kExitOk = 0,
  kExitOutput = 1,      // stdout cannot be written
  kExitUsage = 2,       // wrong flags
  kExitStorage = 3,     // the data directory cannot be opened: in use, damaged, or another node's
  kExitDiskFailed = 4,  // the disk failed while the node was running (a full disk does not count)
  kExitInput = 6,       // stdin cannot be read (5 is used by node check: a node is running there)
  kExitRolledBack = 7,  // the data directory was rolled back to an older state
  kExitNetwork = 9,     // a port cannot be opened
  // kNoResources (common/process/program.h): the system refuses memory, threads or file descriptors
};

// Returns the error `why` with `exit_status` attached to it.
absl::Status EndsWith(ExitStatus exit_status, absl::Status why);

// Returns the status that was attached to the error `why`, or kExitStorage if there is none.
ExitStatus ExitStatusOf(const absl::Status& why);

}  // namespace tidemark::host

#endif  // TIDEMARK_NODE_HOST_EXIT_STATUS_H_
