// Merges the recordings of several nodes into one file for `harness report` to draw.
#ifndef TIDEMARK_HARNESS_RECORDING_MERGE_H_
#define TIDEMARK_HARNESS_RECORDING_MERGE_H_

#include <string>
#include <vector>

#include "harness/recording/timeline.h"

namespace tidemark::recording {

// Returns the tests as one transcript, in the notation of harness/report/read_transcript.h.
std::string MergeToTranscript(const std::vector<Timeline>& tests);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_MERGE_H_
