// The binary encoding of a step's output in a recording. Outputs are compared by their bytes.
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

// Appends a PartType::kOutput. `node` is the node's name, which is used in the texts of its events.
void AppendOutput(const NodeId& node, const server::Output& output, std::string* out);

// Begins the text of a client that is a connection of `node serve`. The zero byte keeps that text
// apart from the names that clients have on stdin.
inline constexpr std::string_view kConnectionPrefix("\0connection ", 12);

// Returns a recorded client's name as text. `node serve` names a client by the eight bytes of its
// connection's number, which need not be valid UTF-8.
std::string FormatClientName(const std::string& client);

// Returns a recorded output as text, one line per message, reply, record and so on. `bytes` is what
// AppendOutput wrote, minus the first byte. Returns DataLoss if it is malformed.
absl::StatusOr<std::vector<std::string>> FormatOutputLines(const NodeId& node,
                                                           std::string_view bytes,
                                                           uint32_t format = kFormatVersion);

// The part of a step's output that the front end acts on. Messages are lines of JSON.
struct StepOutput {
  std::vector<std::string> messages;
  std::vector<std::string> replies;           // with `msg_id` 0: the front end numbers them
  std::vector<std::string> durable_messages;  // sent once batch `batch_number` is on disk
  uint64_t batch_number = 0;
  Time deadline;
};

// Parses a recorded output, like FormatOutputLines(). If `maelstrom_fields_only` is true, replies
// omit the fields that Maelstrom does not know (see protocol::AppendReply).
absl::StatusOr<StepOutput> ReadStepOutput(const NodeId& node, std::string_view bytes,
                                          uint32_t format, bool maelstrom_fields_only);

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_OUTPUT_CODEC_H_
