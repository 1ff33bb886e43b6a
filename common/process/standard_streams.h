// What all our programs do with stdin, stdout and stderr at their beginning and at their end.
#ifndef TIDEMARK_COMMON_PROCESS_STANDARD_STREAMS_H_
#define TIDEMARK_COMMON_PROCESS_STANDARD_STREAMS_H_

#include <string_view>

namespace tidemark {

// To be called first in main. If descriptor 0, 1 or 2 is closed, opens something in its place that
// cannot be read (0) or written (1, 2). Otherwise the next file that is opened would get that
// number: a segment of the log could become descriptor 2, and messages on stderr would overwrite
// it. If opening fails, ends the process with status 1.
void OccupyStandardDescriptors();

// To be called last in main. Writes what is still in stdout's buffer. Returns `status`, the
// program's exit status so far. If anything could not be written to stdout since the beginning,
// says so on stderr in the name of `program`, and returns `status` if that is a failure already,
// otherwise 1.
int FinishStdout(std::string_view program, int status);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_STANDARD_STREAMS_H_
