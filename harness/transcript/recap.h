// Prints a failed replay's first mismatch again if later output has scrolled it off the screen.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_RECAP_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_RECAP_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace tidemark::transcript {

struct ScreenSize {
  size_t columns = 80;
  size_t rows = 24;
};

// Returns a short repeat of the failure of the transcript at `path`, or "" if the failure is still
// on the screen. `printed_output` is all output since that transcript's result began.
std::string RepeatFirstFailure(std::string_view path, std::string_view printed_output,
                               ScreenSize screen);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_RECAP_H_
