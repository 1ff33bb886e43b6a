// Reads a whole file into memory.
#ifndef TIDEMARK_COMMON_TEXT_WHOLE_FILE_H_
#define TIDEMARK_COMMON_TEXT_WHOLE_FILE_H_

#include <string>

#include "absl/status/statusor.h"

namespace tidemark {

// Returns the contents of the file at `path`, or the system's error, which names the file. Never
// throws for a file that cannot be read, unlike std::istreambuf_iterator.
absl::StatusOr<std::string> ReadWholeFile(const std::string& path);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_WHOLE_FILE_H_
