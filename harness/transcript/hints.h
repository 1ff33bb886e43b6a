// Guesses which mistake in a transcript has made its replay fail. Each function returns whole lines
// for the user, or an empty text if it has no hint.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_HINTS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_HINTS_H_

#include <cstddef>
#include <string>

#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns the most likely hint. `otherwise` is the advice if nothing points to a mistake. If that
// is empty too, an unanswered request is taken to be intended.
std::string BestHint(const Script& script, const Played& played, const PlayOptions& options,
                     const std::string& otherwise = "");

// For an error or a silence at the line with this index. The prompt's `hold` is a transcript's
// `hold_entries`, so the two are easily mixed up.
std::string HoldHint(const Script& script, size_t line);

// For an update that has written down the replies to racing requests.
std::string RaceHint(const Played& played);

// Returns whether an error or nothing came in the place of an expected line that is no error.
bool WasNotServed(const Script& script, const Mismatch& mismatch);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_HINTS_H_
