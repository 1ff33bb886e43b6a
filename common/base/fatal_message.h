// Messages that a process prints on stderr just before it ends.
#ifndef TIDEMARK_COMMON_BASE_FATAL_MESSAGE_H_
#define TIDEMARK_COMMON_BASE_FATAL_MESSAGE_H_

#include <string_view>

namespace tidemark {

// Writes `text` to stderr. Waits up to a second for the reader to accept more; drops whatever it
// has not accepted by then. Allocates no memory, so it can report that memory has run out.
void PrintFatalMessage(std::string_view text);

// The first PrintFatalMessage calls `hook` before it writes, so that log lines that are still
// buffered come out first. `hook` must return within about a second. Pass nullptr if nothing is
// buffered.
void SetFatalMessageHook(void (*hook)());

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_FATAL_MESSAGE_H_
