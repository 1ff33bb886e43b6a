// Rewrites a transcript: replaces what differed and leaves everything else byte for byte as it is.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REWRITE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REWRITE_H_

#include <string>
#include <vector>

#include "harness/transcript/match/match.h"
#include "harness/transcript/player.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

struct Rewritten {
  std::string text;
  int added = 0;
  int removed = 0;
};

// Within each block, as many expected lines as possible that match what came, in order, stay as
// they are. Of the others, a line is replaced by another answer to the same request (see
// SameExchange) if there is one, and removed otherwise. Whatever else came is inserted after the
// line that caused it. A line that is replaced or moved keeps its patterns where they fit the new
// values, but a reply of another type inherits no wildcards. New lines have the file's redactions
// and roles. `captures` are those with which the lines were compared.
Rewritten Rewrite(const Script& script, const std::vector<Block>& blocks, MatchMode mode,
                  const KnownCaptures& captures = {});

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_REWRITE_H_
