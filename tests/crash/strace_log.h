// Searches strace's output for messages that a node sent after a sync of its log had failed.
#ifndef TIDEMARK_TESTS_CRASH_STRACE_LOG_H_
#define TIDEMARK_TESTS_CRASH_STRACE_LOG_H_

#include <string>

namespace tidemark::crash {

// `log` is the output of strace -f -y with fdatasync and write traced. Returns the first line in
// which the node wrote to stdout after a sync of one of its log's segments had failed; empty if
// there is none.
std::string OutputAfterFailedSync(const std::string& log);

}  // namespace tidemark::crash

#endif  // TIDEMARK_TESTS_CRASH_STRACE_LOG_H_
