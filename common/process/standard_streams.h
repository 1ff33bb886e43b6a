// How Tidemark's main programs set up stdin, stdout and stderr at start-up, and check stdout at
// exit.
#ifndef TIDEMARK_COMMON_PROCESS_STANDARD_STREAMS_H_
#define TIDEMARK_COMMON_PROCESS_STANDARD_STREAMS_H_

#include <string_view>

namespace tidemark {

// To be called first in main. If descriptor 0, 1 or 2 is closed, opens something in its place that
// cannot be read (0) or written (1, 2). Otherwise the next file that is opened would get that
// number: a segment of the log could become descriptor 2, and messages on stderr would overwrite
// it. If opening fails, ends the process with status 1.
void OccupyStandardDescriptors();

// Call this last in main. Flushes stdout, and returns `status`, the program's exit status so far.
// If any write to stdout has failed, prints an error prefixed with `program`, and returns 1 instead
// of a `status` of 0.
int FinishStdout(std::string_view program, int status);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_STANDARD_STREAMS_H_
