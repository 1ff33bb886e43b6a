// Substitutes the values of $captures into a line that is sent to a node.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_FILL_IN_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_FILL_IN_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "harness/transcript/script/pattern.h"

namespace tidemark::transcript {

// Returns whether `text` may contain a $capture for FillInCaptures to replace.
bool MayHaveCaptures(std::string_view text);

// Replaces each "$name" that is a value in the JSON text `text` by the value of that capture, and
// "$$name" by "$name". All other bytes stay as they are. Errors: NotFound if a capture has no
// value.
absl::StatusOr<std::string> FillInCaptures(std::string_view text, const Captures& captures);

// Escapes `text` so that FillInCaptures returns the original text, whatever the $captures' values
// are.
std::string EscapeCaptures(std::string_view text);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_FILL_IN_H_
