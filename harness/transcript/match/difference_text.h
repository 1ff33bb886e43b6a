// Writes the difference between an expected and an actual line for the user.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_DIFFERENCE_TEXT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_DIFFERENCE_TEXT_H_

#include <string>
#include <string_view>

#include "harness/transcript/match/diff.h"

namespace tidemark::transcript {

// Returns `text` in a colour of the terminal ("31" is red, "32" green) if `is_enabled` is true.
std::string Colourize(bool is_enabled, std::string_view colour_code, std::string_view text);
// Returns `report` without its colour escape sequences.
std::string WithoutColours(std::string_view report);

// Returns `text` for one line of a report: safe to print, and cut if it is very long.
std::string Shortened(std::string_view text);

// Returns the lines "expected …" and "actual …", with the differing parts highlighted by colour or
// by a line of "^" below, and then "differs …" for up to 12 fields. Each line has its newline.
std::string FormatDifference(const Difference& difference, bool uses_colour,
                             std::string_view actual_label = "  actual    ");

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_DIFFERENCE_TEXT_H_
