// Starter transcripts that users copy and adapt.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_TEMPLATES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_TEMPLATES_H_

#include <span>
#include <string>
#include <string_view>

namespace tidemark::transcript {

struct Template {
  enum class Replies {
    kAnyNode,       // any node that supports echo passes
    kTidemarkOnly,  // replies have Tidemark's own fields and timing
    kChecked,       // the history checker judges the replies
  };

  std::string_view name;
  std::string_view description;
  std::string_view text;
  Replies replies = Replies::kAnyNode;
};

// Returns all templates. The first is the default.
std::span<const Template> Templates();

// Returns a sentence that suggests a template, for users who pasted protocol examples into a
// transcript.
std::string TemplateHint();

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_TEMPLATES_H_
