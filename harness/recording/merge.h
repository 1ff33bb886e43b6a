// Writes what several nodes were recorded to do as one file, which `harness report` draws.
#ifndef TIDEMARK_HARNESS_RECORDING_MERGE_H_
#define TIDEMARK_HARNESS_RECORDING_MERGE_H_

#include <string>
#include <vector>

#include "harness/recording/timeline.h"

namespace tidemark::recording {

// The notation is described in harness/report/read_transcript.h.
std::string Merge(const std::vector<Timeline>& tests);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_MERGE_H_
