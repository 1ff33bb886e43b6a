// Renumbers and prints warnings.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

std::vector<Warning> Appended(std::vector<Warning> all, const std::vector<Warning>& more);

// Gives warnings about one version of a transcript the line numbers of another version.
std::vector<Warning> Renumbered(std::vector<Warning> warnings, std::string_view from,
                                std::string_view to);

// Returns the text with the number of its cited line.
std::string FullText(const Warning& warning);
// Returns "LINE: warning: TEXT".
std::string Formatted(const Warning& warning);

// Returns the first warnings in the order of their lines, and how many more there are.
std::string WarningsText(std::string_view path, std::vector<Warning> warnings);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_
