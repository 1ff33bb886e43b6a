// Reads files that a program reads again while it runs, such as keys and access tokens. Such a file
// may be a pipe, which yields its contents only once, and blocks whoever opens it again.
#ifndef TIDEMARK_COMMON_TLS_PIPED_FILES_H_
#define TIDEMARK_COMMON_TLS_PIPED_FILES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace tidemark::net {

// Any thread may call these functions. They follow symbolic links. Stdin, and any file that is not
// a regular one, counts as a pipe.

// Returns a text that changes whenever the regular file at `path` does. Returns an empty string for
// a pipe or a missing file.
std::string VersionOfFile(const std::string& path);

// If `path` is a pipe, waits for its contents, and keeps them for the whole process, because
// several flags may name one pipe. Call this before the program serves.
void KeepIfPiped(const std::string& path);

// Returns the paths that KeepIfPiped has read, unless a regular file has taken their place.
std::vector<std::string> KeptPipePaths();

// Like ReadWholeFile and ReadTextFile, but never open a pipe. They return what KeepIfPiped has
// read, even if the pipe has been removed since.
absl::StatusOr<std::string> ReadFileOrKept(const std::string& path);
absl::StatusOr<std::string> ReadTextOrKept(const std::string& path);

}  // namespace tidemark::net

#endif  // TIDEMARK_COMMON_TLS_PIPED_FILES_H_
