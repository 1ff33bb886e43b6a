// Rewrites a transcript: replaces what differed and leaves everything else byte for byte as it is.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REWRITE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REWRITE_H_

#include <string>
#include <vector>

#include "harness/transcript/match/match.h"
#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

struct RewriteResult {
  std::string text;
  int lines_added = 0;
  int lines_removed = 0;
};

// Rewrites the script to expect the output in `blocks`. Expected lines that match in order are
// kept. Any other expected line is replaced by another reply to the same request (HasSameEnvelope),
// or else removed. Remaining output is inserted after the line that caused it.
//
// A replaced or moved line keeps the patterns that still match, but a reply of another type
// inherits no wildcards. New lines use the file's redactions and role captures. `captures` holds
// the capture values used in the comparison.
RewriteResult RewriteExpectedLines(const Script& script, const std::vector<OutputBlock>& blocks,
                                   MatchMode mode, const CapturesByLine& captures = {});

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REWRITE_H_
