// Writes a file at once.
#ifndef TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_
#define TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace tidemark {

// Replaces the file by a new one with the same permissions, so that it never has only a part of the
// text. Follows a symbolic link. A device or a pipe, such as /dev/stdout, is not replaced: it gets
// the text.
absl::Status WriteFileAtomically(const std::string& path, std::string_view text);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_ATOMIC_FILE_H_
