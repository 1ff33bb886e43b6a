// Finds the request that each expected line of a transcript answers, as far as the text shows that.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_PAIRING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_PAIRING_H_

#include <cstddef>
#include <map>
#include <set>
#include <vector>

#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Lines are indexes in the script.
struct Pairing {
  std::map<size_t, size_t> requests;  // by expected line
  // The expected lines whose in_reply_to names a request that the script does not send.
  std::set<size_t> orphans;
};

// A request gets at most one line. Lines with an in_reply_to choose first.
Pairing PairReplies(const Script& script);

// A request, and its expected line in two versions of a transcript. Either line may be null.
struct ChangedReply {
  const ScriptLine* request = nullptr;  // in the old version
  const ScriptLine* before = nullptr;
  const ScriptLine* after = nullptr;
  size_t position = 0;  // in RequestLines, of any version
};

// Returns the lines that send a request.
std::vector<size_t> RequestLines(const Script& script);

// The versions may differ only in their expected lines, and must outlive the result.
std::vector<ChangedReply> ChangedReplies(const Script& before, const Script& after);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_PAIRING_H_
