// Finds the wrong replies of a transcript without a `check` directive, by turning its requests and
// replies into a history for the checker.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WRONG_REPLIES_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WRONG_REPLIES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/json/json.h"
#include "harness/transcript/requests.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns the log index that a read must see: the larger of its last_write_index and its session
// token's index.
std::optional<int64_t> MinIndexOf(const json::Json& request);

// Returns whether this field of a reply tells the outcome or the data, and not how it was served.
bool IsResultField(std::string_view name);
// Returns a text that is equal for two replies if their result fields are.
std::string ResultOf(const json::Json& message);

struct WrongReply {
  WarningKind kind = WarningKind::kStaleRead;
  std::string text;              // such as "a stale read: ..."
  bool has_right_value = false;  // only the index that it reports is wrong
  // The script line index of the request that keeps this reply from being judged: "$0" in `text`.
  std::optional<size_t> cited_line = {};
};

struct WrongReplies {
  std::map<size_t, WrongReply> by_line;  // the gravest fault, by the request's script line index
  bool is_complete = false;              // the checker did not give up
};

// The requests in `new_lines` have results that the transcript did not expect. If replies
// contradict each other, blames those to the requests in `suspect_lines` if possible.
WrongReplies FindWrongReplies(const Script& script, const std::vector<RoundTrip>& trips,
                              const std::set<size_t>& new_lines,
                              const std::set<size_t>& suspect_lines);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_WRONG_REPLIES_H_
