// --data-dir auto: chooses a data directory for all nodes that one process starts (Maelstrom, a
// script). A node that is killed and restarted by that process finds its data again; the next run
// begins with an empty directory.
#ifndef TIDEMARK_NODE_STDIO_AUTO_DIRECTORY_H_
#define TIDEMARK_NODE_STDIO_AUTO_DIRECTORY_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::stdio {

// Identifies a run by the parent process that starts the nodes. It includes that process's start
// time because pids are reused, and the kernel's boot id because both repeat after a reboot.
struct ParentRun {
  std::string boot_id;
  int64_t parent_pid = 0;
  uint64_t parent_start_ticks = 0;  // in ticks since the boot
};

// Returns the run of this process's parent, or FailedPrecondition if /proc lacks the information.
absl::StatusOr<ParentRun> CurrentRun();

// The process's start time from the contents of /proc/<pid>/stat (the 22nd field).
// FailedPrecondition if it is not there.
absl::StatusOr<uint64_t> ParseStartTime(std::string_view stat);

struct AutoDirectory {
  std::string path;
  std::vector<std::string> notices;  // for the operator: which old directories were removed
};

// Creates `TEMP/tidemark-<user id>/<run>` if it is missing, accessible only to this user. Also
// removes the directories that it made for finished runs, once they are unused and a day old.
// Errors: FailedPrecondition (the path is not a directory that only this user can write to), or a
// file system error.
absl::StatusOr<AutoDirectory> MakeAutoDirectory(const std::string& temp_dir, const ParentRun& run);

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_AUTO_DIRECTORY_H_
