// Works out, from a transcript's text alone, which request each expected line answers.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_MATCH_PAIRING_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_MATCH_PAIRING_H_

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "cluster/envelope.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns the line's message, with an empty body in place of `"body": "<any>"`.
std::optional<cluster::Envelope> EnvelopeOfLine(const ScriptLine& line);

// Links expected replies to their requests. All numbers are indexes into the script's lines.
struct ReplyPairing {
  std::map<size_t, size_t> request_by_reply;
  // The expected lines whose in_reply_to names a request that the script does not send.
  std::set<size_t> orphan_replies;
};

// Pairs each request with at most one expected line. Lines with an in_reply_to are paired first.
ReplyPairing PairReplies(const Script& script);

// A request, and its expected line in two versions of a transcript. Either line may be null.
struct ChangedReply {
  const ScriptLine* request = nullptr;  // points into the old transcript version
  const ScriptLine* old_reply = nullptr;
  const ScriptLine* new_reply = nullptr;
  size_t request_index = 0;  // the request's index in RequestLines, equal in both versions
};

// Returns the lines that send a request.
std::vector<size_t> RequestLines(const Script& script);

// Returns the requests whose expected reply differs between two transcript versions. The versions
// may differ only in expected lines, and must outlive the result.
std::vector<ChangedReply> ChangedReplies(const Script& before, const Script& after);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_MATCH_PAIRING_H_
