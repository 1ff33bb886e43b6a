// Repeats the difference of a failed replay if the rest of the output has pushed it off the screen.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_RECAP_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_RECAP_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace tidemark::transcript {

struct Screen {
  size_t columns = 80;
  size_t rows = 24;
};

// `printed` is all output from the result of the failed transcript at `path` on. Returns the lines
// to print after that, each with its newline; empty if the difference is still in sight.
std::string Recap(std::string_view path, std::string_view printed, Screen screen);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_RECAP_H_
