// File names that stand for an open stream: `-`, /dev/stdout, /dev/fd/3, and links to them. To open
// such a name again would lose the stream's position and append mode, and fails for a socket.
#ifndef TIDEMARK_COMMON_TEXT_STREAMS_H_
#define TIDEMARK_COMMON_TEXT_STREAMS_H_

#include <sys/types.h>

#include <optional>
#include <string>

namespace tidemark {

// Follows symbolic links, also to a file that does not exist. Stops at the name of a descriptor.
std::string FollowLinks(const std::string& path);

// Returns the descriptor of this process that `path` names. `-` names `standard`.
std::optional<int> DescriptorNamed(const std::string& path, int standard);

// Like open() for writing, but a stream is duplicated and `flags` do not apply to it.
int OpenOutput(const std::string& path, int flags = 0, mode_t mode = 0);

// Whether what is written to `path` would mix with what the program prints there.
bool SharesStdout(const std::string& path);
bool SharesStderr(const std::string& path);

// If `path` shares stdout, all that the program prints from now on goes to stderr, so that it
// cannot spoil that output. To be called before other threads print.
void ReserveStdoutFor(const std::string& path);
bool IsStdoutReserved();

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_TEXT_STREAMS_H_
