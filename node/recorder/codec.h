// The binary encoding of a node's start parameters and of each step's inputs in a recording.
// Outputs are in output_codec.h. Messages, records, commands and configurations are encoded as on
// disk and between nodes.
#ifndef TIDEMARK_NODE_RECORDER_CODEC_H_
#define TIDEMARK_NODE_RECORDER_CODEC_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/time.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/server/io.h"
#include "node/server/options.h"
#include "node/server/records.h"

namespace tidemark::recorder {

// Increment this whenever a Describe() function used by this folder changes, unless the change is a
// new variant alternative or uses DescribeAdded (protocol/client_fields.h).
inline constexpr uint32_t kFormatVersion = 5;
// The oldest recording format that can be read. The `format` parameters below are the file's
// format.
inline constexpr uint32_t kOldestReadableFormat = 3;

// The type of a part of a recording, stored in the part's first byte.
enum class PartType : uint8_t {
  kStart = 1,      // a server is created: its options and identities
  kRecovered = 2,  // a record of the state recovered from storage
  kSnapshot = 3,   // a chunk of the snapshot recovered from storage
  kInputs = 4,     // the time and the inputs of a step
  kOutput = 5,     // the output of the preceding kInputs
  kEnd = 6,        // end of file: the node has exited, or continues in the next file
};

struct ServerStart {
  server::Options options;
  server::StartParameters parameters;
  Time now;
};

struct StepInputs {
  Time now;
  std::vector<server::Input> inputs;
};

void AppendStart(const ServerStart& start, std::string* out);
void AppendRecovered(const server::Record& record, std::string* out);
void AppendSnapshotChunk(const raft::SnapshotChunk& chunk, std::string* out);
void AppendInputs(Time now, std::span<const server::Input> inputs, std::string* out);

// The Read functions parse what the Append functions wrote, without the first byte. A kRecovered
// part is parsed by wire::DecodeRecord instead. Errors are DataLoss and name the field.
absl::StatusOr<ServerStart> ReadStart(std::string_view bytes, uint32_t format = kFormatVersion);
absl::StatusOr<raft::SnapshotChunk> ReadSnapshotChunk(std::string_view bytes);
// Parses a step's inputs. A SnapshotReceived input lacks its state machine: see input_fields.h.
absl::StatusOr<StepInputs> ReadInputs(std::string_view bytes, uint32_t format = kFormatVersion);

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_CODEC_H_
