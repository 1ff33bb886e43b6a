// Renumbers and prints warnings, which have the form "LINE: warning: what".
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_

#include <string>
#include <string_view>
#include <vector>

namespace tidemark::transcript {

int LineOfWarning(const std::string& warning);

// Gives warnings about one version of a transcript the line numbers of another version. A line that
// has no counterpart counts as the line above it.
std::vector<std::string> Renumbered(std::vector<std::string> warnings, std::string_view from,
                                    std::string_view to);

// Returns the first warnings in the order of their lines, and how many more there are.
std::string WarningsText(std::string_view path, std::vector<std::string> warnings);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_WARNING_LIST_H_
