// Removes recorded faults that have no effect in the generated transcript, since a replay would
// warn about them.
#ifndef TIDEMARK_HARNESS_RECORDING_GOLDEN_IDLE_FAULTS_H_
#define TIDEMARK_HARNESS_RECORDING_GOLDEN_IDLE_FAULTS_H_

#include <vector>

#include "harness/recording/golden/golden.h"

namespace tidemark::recording {

// Removes the faults that a replay's `warnings` refer to. They had no effect, so the transcript
// still passes.
GoldenTranscript WithoutIdleFaults(GoldenTranscript golden,
                                   const std::vector<transcript::Warning>& warnings);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_IDLE_FAULTS_H_
