// First transcripts, to be changed into one's own. They pass with every node that answers an echo.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_TEMPLATES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_TEMPLATES_H_

#include <span>
#include <string_view>

namespace tidemark::transcript {

struct Template {
  std::string_view name;
  std::string_view about;
  std::string_view text;
};

// The first one is the default.
std::span<const Template> Templates();

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_TEMPLATES_H_
