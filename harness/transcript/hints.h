// Guesses which mistake in a transcript has made its replay fail. Each hint consists of whole lines
// for the user; "" means no hint.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_HINTS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_HINTS_H_

#include <cstddef>
#include <string>

#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns the most likely hint for a failed replay, or `fallback` if no mistake is apparent. If
// requests got no reply and `fallback` is empty, the fallback hint suggests an `unanswered`
// directive.
std::string BestHint(const Script& script, const PlaybackResult& playback_result,
                     const PlayOptions& options, const std::string& fallback = "");

// Returns a hint if a `hold` directive above `line` has cut off a node, with no `release` since.
// That may explain an error or a missing reply. Users often mean `hold_entries`, because the
// interactive prompt calls that fault `hold`.
std::string HoldHint(const Script& script, size_t line);

// Returns a hint if a client sent a request while still awaiting a reply that may affect it.
std::string RaceHint(const PlaybackResult& playback_result);

// Returns whether the transcript expected a message that is not an error, but got an error or
// nothing.
bool WasNotServed(const Script& script, const Mismatch& mismatch);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_HINTS_H_
