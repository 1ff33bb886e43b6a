// Finds the expected lines that demand less in the new version of a transcript. The versions
// differ only in expected lines and `any_order`. Their other inputs and directives are called
// steps.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WEAKER_LINES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WEAKER_LINES_H_

#include <vector>

#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Says of each expected line of `before` whether it is gone in `after`, has become an error, checks
// fewer fields, may come later, or may come in any order. A warning is at the line's request, or
// else at the step above the line, with the line numbers of `numbering_script`.
std::vector<Warning> WarnOfWeakenedLines(const Script& before, const Script& after,
                                         const Script& numbering_script);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WEAKER_LINES_H_
