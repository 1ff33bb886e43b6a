// Finds out what else is wrong with a transcript that has failed, and what the user can do about
// it.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_ADVICE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_ADVICE_H_

#include <optional>
#include <string>
#include <vector>

#include "harness/transcript/player.h"
#include "harness/transcript/replay.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/settle.h"

namespace tidemark::transcript {

// What further runs show about a transcript that has failed.
struct Outlook {
  std::string report;
  std::string advice;
  std::optional<std::vector<Warning>> warnings;  // replace those of the first run
};

// Plays beyond the first mismatch, and keeps the changes for a review if they may be right. This
// overwrites the nodes' stderr.
Outlook PlayOn(const std::string& path, const ReplayOptions& options, const Script& script,
               const Played& played);

// Explains Settled::needed_line, if there is one, with the line numbers of `before`.
std::string AdviceOnNeededLine(const std::string& before, const Settled& settled);

// Returns what to do about a node that has ended where the transcript expects no such exit, or an
// empty text.
std::string AdviceOnExit(const Settled& settled, const std::vector<Change>& changes);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_ADVICE_H_
