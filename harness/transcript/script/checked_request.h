// Parses the requests of a transcript whose replies the history checker judges.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_CHECKED_REQUEST_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_CHECKED_REQUEST_H_

#include <vector>

#include "absl/status/statusor.h"
#include "common/json/json.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns whether the message reads or changes keys, so that the checker must know of it.
bool IsAboutKeys(const json::Json& message);

// Refuses what the checker would not understand, because it would call correct replies wrong.
absl::StatusOr<Step> ParseCheckedRequest(const json::Json& message, workload::Workload workload);

// Sets CheckedRequest::has_expected_line.
void FindExpectedLines(std::vector<ScriptLine>* lines);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_SCRIPT_CHECKED_REQUEST_H_
