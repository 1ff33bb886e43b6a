// Handles file names that refer to an open stream: `-`, /dev/stdout, /dev/fd/3, and links to them.
// Reopening such a name would lose the stream's position and append mode, and fails for a socket.
#ifndef TIDEMARK_COMMON_TEXT_STREAMS_H_
#define TIDEMARK_COMMON_TEXT_STREAMS_H_

#include <sys/types.h>

#include <optional>
#include <string>

namespace tidemark {

// Resolves symbolic links, even to a missing file. Stops at a descriptor's name, such as /dev/fd/3.
std::string FollowLinks(const std::string& path);

// Returns this process's descriptor that `path` refers to, if any. For `-`, returns `standard`.
std::optional<int> DescriptorNamed(const std::string& path, int standard);

// Like open() for writing. If `path` names an open stream, such as /dev/stdout, duplicates its
// descriptor and ignores `flags`.
int OpenOutput(const std::string& path, int flags = 0, mode_t mode = 0);

// These return whether output to `path` would be mixed with the program's stdout or stderr,
// respectively.
bool SharesStdout(const std::string& path);
bool SharesStderr(const std::string& path);

// If `path` refers to stdout (and that is no terminal), redirects the program's own output to
// stderr, so that it cannot corrupt the data written to `path`. Call this before other threads
// print.
void ReserveStdoutFor(const std::string& path);
bool IsStdoutReserved();

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_STREAMS_H_
