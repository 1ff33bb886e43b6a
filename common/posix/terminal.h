// What the environment says that the terminal can do.
#ifndef TIDEMARK_COMMON_POSIX_TERMINAL_H_
#define TIDEMARK_COMMON_POSIX_TERMINAL_H_

#include <unistd.h>

#include <cstdlib>
#include <string_view>

namespace tidemark {

// Whether `fd` is a terminal that understands escape sequences.
inline bool UnderstandsEscapes(int fd) {
  const char* const kind = std::getenv("TERM");
  return isatty(fd) != 0 && kind != nullptr && *kind != '\0' && std::string_view(kind) != "dumb";
}

inline bool ShowsColours(int fd) {
  const char* const no_colour = std::getenv("NO_COLOR");
  return UnderstandsEscapes(fd) && (no_colour == nullptr || *no_colour == '\0');
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_POSIX_TERMINAL_H_
