// First transcripts, to be changed into one's own.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_TEMPLATES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_TEMPLATES_H_

#include <span>
#include <string>
#include <string_view>

namespace tidemark::transcript {

struct Template {
  enum class Replies {
    kOfAnyNode,   // every node that answers an echo passes
    kOfTidemark,  // with Tidemark's own fields and timing
    kChecked,     // the checker judges them
  };

  std::string_view name;
  std::string_view about;
  std::string_view text;
  Replies replies = Replies::kOfAnyNode;
};

// The first one is the default.
std::span<const Template> Templates();

// Returns a sentence for somebody who has pasted the protocol's examples into a transcript.
std::string TemplateHint();

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_TEMPLATES_H_
