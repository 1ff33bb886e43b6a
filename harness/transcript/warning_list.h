// Renumbers and formats warnings.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

std::vector<Warning> ConcatWarnings(std::vector<Warning> warnings,
                                    const std::vector<Warning>& extra);

// Translates the warnings' line numbers from transcript version `from_text` to version `to_text`.
std::vector<Warning> RenumberWarnings(std::vector<Warning> warnings, std::string_view from_text,
                                      std::string_view to_text);

// Returns Severity::kAdvice if there are no warnings.
Severity MaxSeverity(const std::vector<Warning>& warnings);
// Moves graver warnings to the front.
void SortBySeverity(std::vector<Warning>* warnings);

// Returns the warning's text with "$0" replaced by `cited_line_number`.
std::string ExpandWarningText(const Warning& warning);
// Returns "LINE: warning: TEXT".
std::string FormatWarning(const Warning& warning);

// Formats the 20 gravest warnings in line order, followed by a count of the rest.
std::string FormatWarnings(std::string_view path, std::vector<Warning> warnings);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_
