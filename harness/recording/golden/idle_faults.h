// A fault of a recorded run may touch nothing in the new run, and a replay would warn of it.
#ifndef TIDEMARK_HARNESS_RECORDING_GOLDEN_IDLE_FAULTS_H_
#define TIDEMARK_HARNESS_RECORDING_GOLDEN_IDLE_FAULTS_H_

#include <vector>

#include "harness/recording/golden/golden.h"

namespace tidemark::recording {

// Removes the faults that the `warnings` of the golden's replay name. The nodes cannot tell the
// difference, so the golden still passes.
Golden WithoutIdleFaults(Golden golden, const std::vector<transcript::Warning>& warnings);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_IDLE_FAULTS_H_
