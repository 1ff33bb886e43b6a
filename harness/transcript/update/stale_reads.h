// Finds stale reads among the requests of a transcript that has no `check`. Such a transcript may
// send any request and any index, so a read counts only if nothing else explains its reply.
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

// Returns the index that the body of a read asks for, by itself or in its session token.
std::optional<int64_t> NeededIndex(const json::Json& request);

// Returns why each such read is stale, by the index of its line.
std::map<size_t, std::string> FindStaleReads(const Script& script,
                                             const std::vector<RoundTrip>& trips);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_UPDATE_STALE_READS_H_
