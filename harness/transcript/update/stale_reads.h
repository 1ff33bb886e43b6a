// Finds stale reads in a transcript without a `check` directive. Such a transcript may send
// arbitrary requests, so a read is reported only if its reply has no other explanation.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_STALE_READS_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_STALE_READS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/json/json.h"
#include "harness/transcript/requests.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns the log index that a read must see: the larger of its last_write_index and its session
// token's index.
std::optional<int64_t> MinIndexOf(const json::Json& request);

// Maps the script line index of each stale read to an explanation.
std::map<size_t, std::string> FindStaleReads(const Script& script,
                                             const std::vector<RoundTrip>& trips);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_STALE_READS_H_
