// Parses the requests of a transcript whose replies the history checker judges.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_CHECKED_REQUEST_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_CHECKED_REQUEST_H_

#include <vector>

#include "absl/status/statusor.h"
#include "common/json/json.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns whether the message reads or changes keys, so that the checker must know of it.
bool IsKeyValueRequest(const json::Json& message);

// Parses a request for the history checker. Rejects requests that the checker does not understand,
// because it would misjudge correct replies.
absl::StatusOr<Step> ParseCheckedRequest(const json::Json& message, workload::Workload workload);

// Sets `has_expected_line` on each CheckedRequest whose reply the transcript lists.
void FlagRequestsWithExpectedLine(std::vector<ScriptLine>* lines);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_CHECKED_REQUEST_H_
