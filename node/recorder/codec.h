// The binary form of what a recording contains, except outputs (output_codec.h): how a node was
// started, and the inputs of each step. Messages, records, commands and configurations have the
// form that they have on disks and between nodes.
#ifndef TIDEMARK_NODE_RECORDER_CODEC_H_
#define TIDEMARK_NODE_RECORDER_CODEC_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "common/base/time.h"
#include "node/raft/snapshot.h"
#include "node/raft/types.h"
#include "node/server/io.h"
#include "node/server/options.h"
#include "node/server/records.h"

namespace tidemark::recorder {

// Increase this number whenever a description changes that this folder uses, except by a new
// alternative or by DescribeAdded (protocol/client_fields.h).
inline constexpr uint32_t kFormatVersion = 5;
// Recordings from this format on can be read. A `format` below is that of the file.
inline constexpr uint32_t kOldestFormat = 3;

// The kind of a part of a recording, which is its first byte.
enum class Part : uint8_t {
  kStart = 1,      // a server is created: its options and identities
  kRecovered = 2,  // one of the records that describe what storage gave back
  kSnapshot = 3,   // a piece of the snapshot that storage gave back
  kInputs = 4,     // the time and the inputs of a step
  kOutput = 5,     // the output of the last inputs
  kEnd = 6,        // the file is complete: the node has ended, or goes on in the next file
};

struct Start {
  server::Options options;
  server::StartParameters parameters;
  Time now;
};

struct StepInputs {
  Time now;
  std::vector<server::Input> inputs;
};

void AppendStart(const Start& start, std::string* out);
void AppendRecovered(const server::Record& record, std::string* out);
void AppendSnapshotPiece(const raft::SnapshotPiece& piece, std::string* out);
void AppendInputs(Time now, absl::Span<const server::Input> inputs, std::string* out);

// These read what the functions above have written, without the first byte. wire::DecodeRecord
// reads the rest of a kRecovered. Errors are DataLoss and name the field.
absl::StatusOr<Start> ReadStart(std::string_view bytes, uint32_t format = kFormatVersion);
absl::StatusOr<raft::SnapshotPiece> ReadSnapshotPiece(std::string_view bytes);
// An installed snapshot has no state: see input_fields.h.
absl::StatusOr<StepInputs> ReadInputs(std::string_view bytes, uint32_t format = kFormatVersion);

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_CODEC_H_
