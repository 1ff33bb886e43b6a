#include "node/recorder/codec.h"

#include <cstddef>
#include <utility>

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "common/base/byte_reader.h"
#include "common/base/byte_writer.h"
#include "node/recorder/bytes.h"
#include "node/recorder/input_fields.h"
#include "node/recorder/option_fields.h"
#include "node/wire/disk/binary.h"

namespace tidemark::recorder {
namespace {

// Parses `bytes` with the callback `read`, and checks that no bytes are left over.
template <typename Value, typename Read>
absl::StatusOr<Value> ParseExactly(std::string_view bytes, uint32_t format, const Read& read) {
  ByteReader in(bytes);
  FieldReader fields(&in, PeerVersionOf(format));
  Value value;
  read(in, fields, &value);
  absl::Status status = in.Finish();
  if (!status.ok()) return status;
  return value;
}

Time ReadTime(ByteReader* in) { return Time{static_cast<int64_t>(in->U64("time"))}; }

}  // namespace

void AppendStart(const ServerStart& start, std::string* out) {
  StringAppender appender(out);
  BasicByteWriter bytes(&appender);
  bytes.Tag(PartType::kStart);
  FieldWriter fields(&bytes);
  Describe(fields, start.options);
  Describe(fields, start.parameters);
  bytes.U64(static_cast<uint64_t>(start.now.us));
}

absl::StatusOr<ServerStart> ReadStart(std::string_view bytes, uint32_t format) {
  return ParseExactly<ServerStart>(bytes, format,
                                   [](ByteReader& in, FieldReader& fields, ServerStart* start) {
                                     Describe(fields, start->options);
                                     Describe(fields, start->parameters);
                                     start->now = ReadTime(&in);
                                   });
}

void AppendRecovered(const server::Record& record, std::string* out) {
  out->push_back(static_cast<char>(PartType::kRecovered));
  wire::AppendRecord(record, out);
}

void AppendSnapshotChunk(const raft::SnapshotChunk& chunk, std::string* out) {
  StringAppender appender(out);
  BasicByteWriter bytes(&appender);
  bytes.Tag(PartType::kSnapshot);
  FieldWriter fields(&bytes);
  Describe(fields, chunk);
}

absl::StatusOr<raft::SnapshotChunk> ReadSnapshotChunk(std::string_view bytes) {
  return ParseExactly<raft::SnapshotChunk>(
      bytes, kFormatVersion, [](ByteReader&, FieldReader& fields, raft::SnapshotChunk* chunk) {
        Describe(fields, *chunk);
      });
}

void AppendInputs(Time now, std::span<const server::Input> inputs, std::string* out) {
  StringAppender appender(out);
  BasicByteWriter bytes(&appender);
  bytes.Tag(PartType::kInputs);
  bytes.U64(static_cast<uint64_t>(now.us));
  bytes.Size(inputs.size());
  FieldWriter fields(&bytes);
  for (const server::Input& input : inputs) {
    DescribeAlternative(fields, "input", input, server::kInputs);
  }
}

absl::StatusOr<StepInputs> ReadInputs(std::string_view bytes, uint32_t format) {
  return ParseExactly<StepInputs>(bytes, format,
                                  [](ByteReader& in, FieldReader& fields, StepInputs* step) {
                                    step->now = ReadTime(&in);
                                    step->inputs.resize(in.Count("inputs", 1));
                                    for (server::Input& input : step->inputs) {
                                      DescribeAlternative(fields, "input", input, server::kInputs);
                                    }
                                  });
}

}  // namespace tidemark::recorder
