// Finds out what a transcript would have to expect in order to pass.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SETTLE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SETTLE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

struct Settled {
  std::string text;  // the valid transcript with what came in the place of what was expected
  Script script;     // the script that was played last, and how that went
  Played played;
  // False if a line could not be carried out or changed. `text` then has the changes up to there.
  bool finished = false;
  // The messages of the last run as they came, one for each expected line of `text`.
  std::vector<std::string> messages = {};
  std::vector<Warning> warnings = {};  // of VaryingReads, with the line numbers of `script`
  // If not 0, the number of a line that cannot change, because `text` would then be invalid.
  int needed_line = 0;
};

// Plays the transcript until nothing changes any more: if a line waits in vain, everything after it
// happens later than it will once that line is gone. In real time, no two runs are quite the same,
// so the text has patterns where they differ (varying.h), and this many runs must then pass in a
// row. If `confirmations` is 0, which is for the real clock, it ends as soon as the new lines come
// from two runs. Errors: those of ParseScript; Unavailable if the nodes gave different answers each
// time, or flooded their clients.
absl::StatusOr<Settled> Settle(std::string text, PlayOptions options, int confirmations);

// Gives the last run the line numbers of the user's file `text`, for a report.
void NumberAsIn(const std::string& text, Settled* settled);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_SETTLE_H_
