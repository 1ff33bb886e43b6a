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

// Identifies a run by the process that starts the nodes. The system reuses process ids, so the
// process's start time is included; both begin anew after a reboot, so the boot id is, too.
struct ParentRun {
  std::string boot_id;
  int64_t parent = 0;
  uint64_t parent_start = 0;  // in ticks since the boot
};

// The run that this process belongs to. FailedPrecondition if the system does not provide the
// necessary information.
absl::StatusOr<ParentRun> ThisRun();

// The process's start time from the contents of /proc/<pid>/stat (the 22nd field).
// FailedPrecondition if it is not there.
absl::StatusOr<uint64_t> StartTimeIn(std::string_view stat);

struct AutoDirectory {
  std::string path;
  std::vector<std::string> notices;  // for the operator: which old directories were removed
};

// Creates `TEMP/tidemark-<user id>/<run>` if it is missing, accessible for this user only. Removes
// the directories of other runs if they carry its marker, the process that started them has ended,
// no node uses them, and they are older than a day. Errors: FailedPrecondition (the path is
// something else than a directory, or others can write to it), and those of the file system.
absl::StatusOr<AutoDirectory> MakeAutoDirectory(const std::string& temp, const ParentRun& run);

}  // namespace tidemark::stdio

#endif  // TIDEMARK_NODE_STDIO_AUTO_DIRECTORY_H_
