#include "node/recorder/output_codec.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>

#include "absl/status/status.h"
#include "common/base/assert.h"
#include "common/base/byte_reader.h"
#include "common/base/byte_writer.h"
#include "common/base/concat.h"
#include "common/json/object_writer.h"
#include "node/log_messages/server_notices.h"
#include "node/recorder/bytes.h"
#include "node/recorder/codec.h"
#include "node/recorder/input_fields.h"
#include "node/wire/disk/binary.h"
#include "node/wire/disk/record_text.h"
#include "node/wire/peer/peer_codec.h"
#include "protocol/reply_codec.h"
#include "protocol/reply_fields.h"
#include "xxhash.h"

namespace tidemark::recorder {
namespace {

// --- Notes: rare outputs, which are recorded as text ---------------------------------------------

std::string SliceText(const server::SnapshotSlice& slice) {
  return Concat("takes a snapshot up to entry ", slice.snapshot.last_included.index.value(), ": ",
                slice.parts.size(), " parts", slice.is_first ? ", the first ones" : "",
                slice.is_last ? ", the last ones" : "", slice.is_abandoned ? ", abandoned" : "");
}

// Describes a snapshot chunk by its hash, because the recorded inputs already contain its bytes.
std::string ChunkText(const raft::SnapshotChunk& chunk) {
  std::string text = Concat("writes bytes ", chunk.offset, " to ", chunk.end_offset(),
                            " of the snapshot up to entry ",
                            chunk.snapshot.last_included.index.value(), ", with hash ");
  AppendHex(XXH3_64bits(chunk.bytes.data(), chunk.bytes.size()), 16, &text);
  return text;
}

std::string SnapshotReadText(const raft::SnapshotRead& read) {
  return Concat("reads ", read.bytes, " bytes from ", read.offset,
                " on of the snapshot up to entry ", read.snapshot.last_included.index.value());
}

std::string RetainedSnapshotsText(const std::vector<raft::Snapshot>& retained) {
  std::string text = "keeps the snapshots up to the entries:";
  for (const raft::Snapshot& snapshot : retained) {
    ConcatTo(&text, " ", snapshot.last_included.index.value());
  }
  return text;
}

std::vector<std::string> NotesOf(const NodeId& node, const server::Output& output) {
  std::vector<std::string> notes;
  for (const server::Event& event : output.events) {
    notes.push_back(Concat("tells: ", log_messages::NoticeFor(node, event).text));
  }
  for (const server::LoadDecision& decision : output.load_decisions) {
    notes.push_back(Concat(decision.should_load ? "loads" : "deletes", " the snapshot up to entry ",
                           decision.snapshot.last_included.index.value()));
  }
  for (const raft::SnapshotChunk& chunk : output.snapshot_chunks) {
    notes.push_back(ChunkText(chunk));
  }
  for (const raft::SnapshotRead& read : output.snapshot_reads) {
    notes.push_back(SnapshotReadText(read));
  }
  for (const raft::LogRead& read : output.log_reads) {
    notes.push_back(Concat("reads its log after entry ", read.prev.index.value()));
  }
  if (output.snapshot_slice) notes.push_back(SliceText(*output.snapshot_slice));
  if (output.retained_snapshots) notes.push_back(RetainedSnapshotsText(*output.retained_snapshots));
  return notes;
}

// --- Common outputs, which are recorded in binary ------------------------------------------------

// Appends `record` with a length prefix, because DecodeRecord needs the record's exact bytes.
void AppendLengthPrefixed(const server::Record& record, std::string* out) {
  const size_t length_offset = out->size();
  out->append(sizeof(uint32_t), '\0');
  wire::AppendRecord(record, out);
  ByteFill length{out->data() + length_offset};
  BasicByteWriter<ByteFill>(&length).Size(out->size() - length_offset - sizeof(uint32_t));
}

template <typename Item>
void AppendAll(const std::vector<Item>& list, FieldWriter* fields) {
  for (const Item& item : list) Describe(*fields, item);
}

// Appends the fixed-size header: the part type, the lengths of five lists, and the scalar fields.
// It uses a single append, because most steps output little else.
void AppendOutputHeader(const server::Output& output, size_t note_count, std::string* out) {
  std::array<char, 1 + 5 * 4 + 4 * 8 + 2> header;
  ByteFill fill{header.data()};
  BasicByteWriter<ByteFill> bytes(&fill);
  bytes.Tag(PartType::kOutput);
  bytes.Size(output.records.size());
  bytes.Size(output.immediate_messages.size());
  bytes.Size(output.durable_messages.size());
  bytes.Size(output.replies.size());
  bytes.Size(note_count);
  bytes.U64(output.batch_number);
  bytes.U64(output.first_needed_index.value());
  bytes.U64(output.durable_commit_index.value());
  bytes.U64(static_cast<uint64_t>(output.deadline.us));
  bytes.Bool(output.is_rolled_back);
  bytes.Bool(output.has_more_work);
  TM_ASSERT(fill.to == header.data() + header.size());
  out->append(header.data(), header.size());
}

class OutputReader {
 public:
  OutputReader(const NodeId& node, std::string_view bytes, uint32_t format,
               bool maelstrom_fields_only)
      : node_(node),
        maelstrom_fields_only_(maelstrom_fields_only),
        in_(bytes),
        fields_(&in_, PeerVersionOf(format)) {}

  void ReadAllFields() {
    const uint32_t record_count = in_.U32("records");
    const uint32_t immediate_count = in_.U32("messages");
    const uint32_t durable_count = in_.U32("promises");
    const uint32_t reply_count = in_.U32("replies");
    const uint32_t note_count = in_.U32("notes");
    ReadScalarFields();
    for (uint32_t i = 0; i < record_count && in_.ok(); ++i) ReadRecord();
    for (uint32_t i = 0; i < immediate_count && in_.ok(); ++i) {
      ReadMessage("sends ", &step_output_.messages);
    }
    for (uint32_t i = 0; i < durable_count && in_.ok(); ++i) {
      ReadMessage("sends when its records are on disk ", &step_output_.durable_messages);
    }
    for (uint32_t i = 0; i < reply_count && in_.ok(); ++i) ReadReply();
    for (uint32_t i = 0; i < note_count && in_.ok(); ++i) lines_.push_back(in_.String("note"));
  }

  absl::StatusOr<std::vector<std::string>> Finish() {
    absl::Status status = in_.Finish();
    if (!status.ok()) return status;
    return std::move(lines_);
  }

  StepOutput TakeStepOutput() { return std::move(step_output_); }

 private:
  uint64_t ReadNumber(const char* name) {
    const uint64_t number = in_.U64(name);
    lines_.push_back(Concat(name, " ", number));
    return number;
  }
  void ReadScalarFields() {
    step_output_.batch_number = ReadNumber("number of the last step with records:");
    ReadNumber("the log begins with entry");
    ReadNumber("committed and on disk up to entry");
    step_output_.deadline = Time{static_cast<int64_t>(ReadNumber("next deadline at (µs)"))};
    for (const char* const name :
         {"its disk was rolled back: it says nothing more", "it has more to answer"}) {
      if (in_.Bool(name)) lines_.emplace_back(name);
    }
  }
  void ReadRecord() {
    const absl::StatusOr<server::Record> record = wire::DecodeRecord(in_.View("record"));
    if (!record.ok()) return in_.Refuse("record", std::string(record.status().message()));
    json::ObjectWriter object(BeginLine("writes to disk "));
    wire::AppendRecordText(*record, &object);
    object.Close();
  }
  void ReadMessage(std::string_view prefix, std::vector<std::string>* messages) {
    server::PeerMessage message;
    Describe(fields_, message);
    if (!in_.ok()) return;
    wire::AppendPeerMessage(message, &messages->emplace_back());
    *BeginLine(prefix) += messages->back();
  }
  void ReadReply() {
    protocol::Reply reply;
    Describe(fields_, reply);
    if (!in_.ok()) return;
    reply.to.client = FormatClientName(reply.to.client);
    protocol::AppendReply(node_, 0, reply, maelstrom_fields_only_,
                          &step_output_.replies.emplace_back());
    *BeginLine("answers ") += step_output_.replies.back();
  }
  std::string* BeginLine(std::string_view prefix) { return &lines_.emplace_back(prefix); }

  const NodeId node_;
  const bool maelstrom_fields_only_;
  ByteReader in_;
  FieldReader fields_;
  std::vector<std::string> lines_;
  StepOutput step_output_;
};

}  // namespace

void AppendOutput(const NodeId& node, const server::Output& output, std::string* out) {
  const std::vector<std::string> notes = NotesOf(node, output);
  AppendOutputHeader(output, notes.size(), out);
  for (const server::Record& record : output.records) AppendLengthPrefixed(record, out);
  StringAppender appender(out);
  BasicByteWriter bytes(&appender);
  FieldWriter fields(&bytes, PeerVersionOf(kFormatVersion));
  AppendAll(output.immediate_messages, &fields);
  AppendAll(output.durable_messages, &fields);
  AppendAll(output.replies, &fields);
  for (const std::string& note : notes) bytes.String(note);
}

std::string FormatClientName(const std::string& client) {
  uint64_t connection = 0;
  if (client.size() != sizeof connection || !client.contains('\0')) return client;
  std::memcpy(&connection, client.data(), sizeof connection);
  return Concat(kConnectionPrefix, connection);
}

absl::StatusOr<std::vector<std::string>> FormatOutputLines(const NodeId& node,
                                                           std::string_view bytes,
                                                           uint32_t format) {
  OutputReader reader(node, bytes, format, /*maelstrom_fields_only=*/false);
  reader.ReadAllFields();
  return reader.Finish();
}

absl::StatusOr<StepOutput> ReadStepOutput(const NodeId& node, std::string_view bytes,
                                          uint32_t format, bool maelstrom_fields_only) {
  OutputReader reader(node, bytes, format, maelstrom_fields_only);
  reader.ReadAllFields();
  if (const auto lines = reader.Finish(); !lines.ok()) return lines.status();
  return reader.TakeStepOutput();
}

}  // namespace tidemark::recorder
