#include "common/text/seekable_input.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/str_replace.h"
#include "common/base/concat.h"
#include "common/text/atomic_file.h"
#include "common/text/streams.h"
#include "common/text/whole_file.h"

namespace tidemark {

SeekableInput::SeekableInput(const std::string& name)
    : name_(name == "-" ? "stdin" : name), path_(name) {
  const std::optional<int> stream = DescriptorNamed(name, STDIN_FILENO);
  if (!stream) return;
  if (isatty(*stream) != 0) {
    status_ = absl::FailedPreconditionError(
        Concat(name_, " is a terminal: name a file, or pipe one into the command"));
    return;
  }
  const absl::StatusOr<std::string> bytes = ReadWholeFile(name);
  status_ = bytes.status();
  if (!status_.ok()) return;
  copy_ = memfd_create("input", 0);
  if (copy_ < 0) {
    status_ = absl::ErrnoToStatus(errno, Concat("cannot read ", name_));
    return;
  }
  path_ = Concat(FollowLinks("/proc/self"), "/fd/", copy_);
  status_ = WriteFileAtomically(path_, *bytes);
}

SeekableInput::~SeekableInput() {
  if (copy_ >= 0) close(copy_);
}

std::string SeekableInput::WithName(std::string_view message) const {
  return absl::StrReplaceAll(std::string(message), {{path_, name_}});
}

}  // namespace tidemark
