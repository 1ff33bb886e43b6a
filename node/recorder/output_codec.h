// The binary form of a step's output in a recording. Two outputs are the same if their bytes are.
#ifndef TIDEMARK_NODE_RECORDER_OUTPUT_CODEC_H_
#define TIDEMARK_NODE_RECORDER_OUTPUT_CODEC_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "node/raft/types.h"
#include "node/recorder/codec.h"
#include "node/server/io.h"

namespace tidemark::recorder {

// Appends a Part::kOutput. `node` is the name of the node, with which its events are told.
void AppendOutput(const NodeId& node, const server::Output& output, std::string* out,
                  uint32_t format = kFormatVersion);

// Returns the output as text, with a line for each message, reply, record and so on. `bytes` are
// what AppendOutput has written, without the first byte. DataLoss if they are something else.
absl::StatusOr<std::vector<std::string>> OutputLines(const NodeId& node, std::string_view bytes,
                                                     uint32_t format = kFormatVersion);

// What a step gives to its front end. Messages are lines of JSON.
struct StepOutput {
  std::vector<std::string> messages;
  std::vector<std::string> replies;  // with `msg_id` 0: the front end numbers them
  std::vector<std::string>
      durable_messages;  // they leave when the records up to `sequence` are on disk
  uint64_t sequence = 0;
  Time deadline;
};

// Reads the same bytes as OutputLines. For `stock`, see protocol::AppendReply.
absl::StatusOr<StepOutput> ReadStepOutput(const NodeId& node, std::string_view bytes,
                                          uint32_t format, bool stock);

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_OUTPUT_CODEC_H_
