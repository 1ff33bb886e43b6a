// Shows the user which lines an update changes.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_LINE_DIFF_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_LINE_DIFF_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/update/changes.h"

namespace tidemark::transcript {

// Lists the changes of the transcript at `path`. A replaced line is shown with its changed fields,
// as in the report of a failed replay. A removed line has a "-" and its old number, and a new line
// a "+" and its new number. Replaced lines have their new numbers if the file `is_written`.
std::string FormatChanges(std::string_view path, std::vector<LineChange> changes, bool is_written,
                          bool uses_colour);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_LINE_DIFF_H_
