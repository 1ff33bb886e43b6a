// Formats the inputs of a recorded server step for display.
#ifndef TIDEMARK_HARNESS_RECORDING_INPUT_TEXT_H_
#define TIDEMARK_HARNESS_RECORDING_INPUT_TEXT_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "node/raft/types.h"
#include "node/server/io.h"

namespace tidemark::recording {

// Returns the message or request as a line of a transcript, and everything else as a sentence.
std::string DescribeInput(const NodeId& node, const server::Input& input);

// Returns `error` prefixed with the recording's path and the step number.
absl::Status AnnotateWithStep(const std::string& path, uint64_t step, const absl::Status& error);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_INPUT_TEXT_H_
