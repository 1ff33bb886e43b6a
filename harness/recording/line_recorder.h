// The file in which `harness record` logs one node's input and output lines, with timestamps.
#ifndef TIDEMARK_HARNESS_RECORDING_LINE_RECORDER_H_
#define TIDEMARK_HARNESS_RECORDING_LINE_RECORDER_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/mutex.h"

namespace tidemark::recording {

// Appends a node's lines to its recording. Thread-safe.
//
// Messages are written as they are, with the time at their end, as harness/report reads it:
// {"src": "c1", "dest": "n1", "body": {…}, "us": 1766505600000000}. The time is in microseconds
// since 1970. Lines that are not messages become notes.
class LineRecorder {
 public:
  enum class Direction { kToNode, kFromNode };

  // `path` is a file, or a folder if it ends with a slash. In a folder, the file is named after the
  // node id in `init`, plus a number if that name is taken. `command` is the recorded command line.
  LineRecorder(std::string path, const std::string& command);
  ~LineRecorder();
  LineRecorder(const LineRecorder&) = delete;
  LineRecorder& operator=(const LineRecorder&) = delete;

  // Creates the file, and its folder. Only its owner can read it.
  absl::Status Create();
  void RecordLine(Direction direction, std::string_view line);

 private:
  void Write(std::string_view text) TM_REQUIRES(mutex_);
  void RenameAfterNode(const std::string& node) TM_REQUIRES(mutex_);

  const std::string folder_;  // empty if the caller gave a file name
  const std::string command_;
  Mutex mutex_;
  std::string path_ TM_GUARDED_BY(mutex_);
  int fd_ TM_GUARDED_BY(mutex_) = -1;
  bool has_final_name_ TM_GUARDED_BY(mutex_) = false;
};

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_LINE_RECORDER_H_
