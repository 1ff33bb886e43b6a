// Splits texts into lines, shows them, and finds the lines that two texts have in common.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_LINES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_LINES_H_

#include <string>
#include <string_view>
#include <vector>

#include "harness/transcript/match/common.h"

namespace tidemark::transcript {

using Lines = std::vector<std::string_view>;

// Returns the lines of `text` without their newlines.
Lines SplitLines(std::string_view text);

// Returns a line of at most `most_bytes` for the user: safe to print (OneLine), and with its length
// if it was cut.
std::string Shortened(std::string_view line, size_t most_bytes);

// Returns the positions of equal lines, in order: as many as possible, or only those at the
// beginnings and ends if the texts between them are too long to compare.
Pairs CommonLines(const Lines& before, const Lines& after);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_LINES_H_
