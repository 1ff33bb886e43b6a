// Start-up code for the node, the command-line client and the harness, and how they exit when they
// run out of memory, threads or file descriptors.
#ifndef TIDEMARK_COMMON_PROCESS_PROGRAM_H_
#define TIDEMARK_COMMON_PROCESS_PROGRAM_H_

#include <cstddef>
#include <string>

namespace tidemark {

// The exit status of a program that runs out of memory, threads or file descriptors. The program
// can be restarted once those are available.
inline constexpr int kNoResources = 8;

// Call this first in main. Messages on stderr begin with `program`, which must stay valid.
//
// Makes sure that descriptors 0 to 2 are open (standard_streams.h). Ignores SIGXFSZ, so that a
// write beyond `ulimit -f` fails instead of killing the process. If memory runs out (even before
// main) or a std::system_error is not caught, the process prints a message and exits at once with
// kNoResources. The stack is not unwound, so no work in progress is acknowledged. Any other
// uncaught exception is a bug: the process prints a message and aborts.
void BeginProgram(const char* program);

// Prints a warning, prefixed with the program name that was passed to BeginProgram.
void WarnOnStderr(const std::string& text);

// Exits with the out-of-memory error if the system cannot map `bytes` more bytes. Allocates
// nothing, so it may be called before main.
void RequireAddressSpace(size_t bytes);

// Reports a null pointer access right after ENOMEM as out of memory, not as a crash. Meant for a
// program whose allocator does not check its own allocations. May be called before main.
void ReportAllocatorCrashes();

// Returns an error if an argument before `--` has an empty value, as in `--name="$UNSET"`.
// Otherwise returns an empty string. Without this check, CLI11 would take the next argument as the
// value, or treat a boolean flag as set.
std::string MissingValue(int argc, const char* const* argv);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_PROGRAM_H_
