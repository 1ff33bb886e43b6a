// What all our programs do before anything else, and how they end if the system refuses them
// memory, threads or file descriptors.
#ifndef TIDEMARK_COMMON_PROCESS_PROGRAM_H_
#define TIDEMARK_COMMON_PROCESS_PROGRAM_H_

#include <cstddef>
#include <string>

namespace tidemark {

// The exit status of a program that ends for lack of memory, threads or file descriptors. It can be
// started again when there are some.
inline constexpr int kNoResources = 8;

// To be called first in main. Messages on stderr begin with `program`, which must stay valid.
//
// Occupies the standard descriptors (standard_streams.h). If a file exceeds the size limit (ulimit
// -f), the write fails instead of a signal ending the process. If there is no more memory, or if a
// std::system_error is not caught, prints a message and ends the process immediately with
// kNoResources. Nothing is unwound, so nothing that was under way is acknowledged. Any other
// exception that is not caught is a bug: prints a message and aborts. A lack of memory ends the
// process in this way even before main.
void BeginProgram(const char* program);

// The line begins with the name that BeginProgram was given.
void WarnOnStderr(const std::string& text);

// Ends the process as for a lack of memory if the system would not map this many more bytes.
// Allocates nothing, so it may be called before main.
void RequireAddressSpace(size_t bytes);

// Treats the use of a null pointer right after ENOMEM as a lack of memory, not as a crash. For a
// program whose allocator does not check its own allocations. It may be called before main.
void ReportAllocatorCrashes();

// Looks for an argument `--name=` without a value, as `--name="$UNSET"` becomes. CLI11 would take
// the next argument for the value, and a flag for given. Returns what is wrong with the first one
// before `--`, or an empty string.
std::string MissingValue(int argc, const char* const* argv);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_PROGRAM_H_
