// Renumbers and formats warnings.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

std::vector<Warning> Appended(std::vector<Warning> all, const std::vector<Warning>& more);

// Translates the warnings' line numbers from transcript version `from` to version `to`.
std::vector<Warning> Renumbered(std::vector<Warning> warnings, std::string_view from,
                                std::string_view to);

// Returns Severity::kAdvice if there are no warnings.
Severity GravestOf(const std::vector<Warning>& warnings);
// Moves graver warnings to the front.
void SortBySeverity(std::vector<Warning>* warnings);

// Returns the warning's text with "$0" replaced by `cited_line`.
std::string FullText(const Warning& warning);
// Returns "LINE: warning: TEXT".
std::string Formatted(const Warning& warning);

// Formats the 20 gravest warnings in line order, followed by a count of the rest.
std::string WarningsText(std::string_view path, std::vector<Warning> warnings);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_
