// Shows the user which lines an update has changed.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_LINE_DIFF_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_LINE_DIFF_H_

#include <string>
#include <string_view>

namespace tidemark::transcript {

// Returns the lines of `before` that are missing in `after` ("-", with their numbers in `before`)
// and the lines that are new in `after` ("+", with their numbers there), in order, each with its
// newline. Long lines are cut. Empty if there is no difference.
std::string DiffLines(std::string_view before, std::string_view after, bool colour);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_LINE_DIFF_H_
