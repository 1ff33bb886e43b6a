// Replays many transcripts, several at the same time.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_JOBS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_JOBS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "harness/transcript/replay.h"

namespace tidemark::transcript {

struct FinishedJob {
  size_t file_index = 0;  // index into ReplayAll's `files`
  ReplayResult result;
  double elapsed_ms = 0;
};

// Replays all `files`, at most `jobs` at a time, in forked workers. If a worker dies, only its
// current file fails, its nodes are terminated, and a new worker takes over. `options.play.dir` is
// ignored: each file gets its own directory. `on_finished` is called in the order of the files.
// Errors: Cancelled on SIGINT, SIGTERM or SIGHUP (after all started processes have ended), or the
// error of a failed system call.
absl::Status ReplayAll(const std::vector<std::string>& files, const ReplayOptions& options,
                       int jobs, const std::function<void(const FinishedJob&)>& on_finished);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_JOBS_H_
