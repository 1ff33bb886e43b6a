// Lets a reader that needs a regular file read a stream (streams.h), such as `-` for stdin.
#ifndef TIDEMARK_COMMON_TEXT_SEEKABLE_INPUT_H_
#define TIDEMARK_COMMON_TEXT_SEEKABLE_INPUT_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace tidemark {

class SeekableInput {
 public:
  // If `name` is a stream, reads all of it into a file in memory.
  explicit SeekableInput(const std::string& name);
  ~SeekableInput();
  SeekableInput(const SeekableInput&) = delete;
  SeekableInput& operator=(const SeekableInput&) = delete;

  const absl::Status& status() const { return status_; }
  // Returns the path to read. It is also valid in a child process.
  const std::string& path() const { return path_; }
  // Returns `message` with path() replaced by the name that the user gave.
  std::string WithName(std::string_view message) const;

 private:
  const std::string name_;
  std::string path_;
  int copy_ = -1;
  absl::Status status_;
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_SEEKABLE_INPUT_H_
