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

std::string SliceText(const server::StateSlice& slice) {
  return Concat("takes a snapshot up to entry ", slice.snapshot.last_included.index.value(), ": ",
                slice.parts.size(), " parts", slice.first ? ", the first ones" : "",
                slice.last ? ", the last ones" : "", slice.abandoned ? ", abandoned" : "");
}

// Describes a snapshot chunk by its hash, because the recorded inputs already contain its bytes.
std::string ChunkText(const raft::SnapshotChunk& chunk) {
  std::string text =
      Concat("writes bytes ", chunk.offset, " to ", chunk.end(), " of the snapshot up to entry ",
             chunk.snapshot.last_included.index.value(), ", with hash ");
  AppendHex(XXH3_64bits(chunk.bytes.data(), chunk.bytes.size()), 16, &text);
  return text;
}

std::string ReadText(const raft::SnapshotRead& read) {
  return Concat("reads ", read.bytes, " bytes from ", read.offset,
                " on of the snapshot up to entry ", read.snapshot.last_included.index.value());
}

std::string KeptText(const std::vector<raft::Snapshot>& kept) {
  std::string text = "keeps the snapshots up to the entries:";
  for (const raft::Snapshot& one : kept) ConcatTo(&text, " ", one.last_included.index.value());
  return text;
}

std::vector<std::string> NotesOf(const NodeId& node, const server::Output& output) {
  std::vector<std::string> notes;
  for (const server::Event& event : output.events) {
    notes.push_back(Concat("tells: ", log_messages::NoticeFor(node, event).text));
  }
  for (const server::LoadDecision& decision : output.load_decisions) {
    notes.push_back(Concat(decision.load ? "loads" : "deletes", " the snapshot up to entry ",
                           decision.snapshot.last_included.index.value()));
  }
  for (const raft::SnapshotChunk& chunk : output.snapshot_chunks) {
    notes.push_back(ChunkText(chunk));
  }
  for (const raft::SnapshotRead& read : output.snapshot_reads) notes.push_back(ReadText(read));
  for (const raft::LogRead& read : output.log_reads) {
    notes.push_back(Concat("reads its log after entry ", read.prev.index.value()));
  }
  if (output.slice) notes.push_back(SliceText(*output.slice));
  if (output.kept_snapshots) notes.push_back(KeptText(*output.kept_snapshots));
  return notes;
}

// --- Common outputs, which are recorded in binary ------------------------------------------------

// Appends `record` with a length prefix, because DecodeRecord needs the record's exact bytes.
void AppendSized(const server::Record& record, std::string* out) {
  const size_t at = out->size();
  out->append(sizeof(uint32_t), '\0');
  wire::AppendRecord(record, out);
  ByteFill length{out->data() + at};
  BasicByteWriter<ByteFill>(&length).Size(out->size() - at - sizeof(uint32_t));
}

template <typename One>
void AppendAll(const std::vector<One>& list, FieldWriter* fields) {
  for (const One& one : list) Describe(*fields, one);
}

// Appends the fixed-size header: the part type, the lengths of five lists, and the scalar fields.
// It uses a single append, because most steps output little else.
void AppendHead(const server::Output& output, size_t notes, std::string* out) {
  std::array<char, 1 + 5 * 4 + 4 * 8 + 2> head;
  ByteFill fill{head.data()};
  BasicByteWriter<ByteFill> bytes(&fill);
  bytes.Tag(Part::kOutput);
  bytes.Size(output.records.size());
  bytes.Size(output.send_now.size());
  bytes.Size(output.send_durable.size());
  bytes.Size(output.replies.size());
  bytes.Size(notes);
  bytes.U64(output.sequence);
  bytes.U64(output.log_first.value());
  bytes.U64(output.committed.value());
  bytes.U64(static_cast<uint64_t>(output.deadline.us));
  bytes.Bool(output.rolled_back);
  bytes.Bool(output.unfinished);
  TM_ASSERT(fill.to == head.data() + head.size());
  out->append(head.data(), head.size());
}

class LineReader {
 public:
  LineReader(const NodeId& node, std::string_view bytes, uint32_t format, bool stock)
      : node_(node), stock_(stock), in_(bytes), fields_(&in_, PeerVersionOf(format)) {}

  void All() {
    const uint32_t records = in_.U32("records");
    const uint32_t sent_now = in_.U32("messages");
    const uint32_t sent_durable = in_.U32("promises");
    const uint32_t replies = in_.U32("replies");
    const uint32_t notes = in_.U32("notes");
    Rest();
    for (uint32_t i = 0; i < records && in_.ok(); ++i) Record();
    for (uint32_t i = 0; i < sent_now && in_.ok(); ++i) Message("sends ", &said_.messages);
    for (uint32_t i = 0; i < sent_durable && in_.ok(); ++i) {
      Message("sends when its records are on disk ", &said_.durable_messages);
    }
    for (uint32_t i = 0; i < replies && in_.ok(); ++i) Reply();
    for (uint32_t i = 0; i < notes && in_.ok(); ++i) lines_.push_back(in_.String("note"));
  }

  absl::StatusOr<std::vector<std::string>> Finish() {
    absl::Status status = in_.Finish();
    if (!status.ok()) return status;
    return std::move(lines_);
  }

  StepOutput TakeStepOutput() { return std::move(said_); }

 private:
  uint64_t Number(const char* name) {
    const uint64_t number = in_.U64(name);
    lines_.push_back(Concat(name, " ", number));
    return number;
  }
  void Rest() {
    said_.sequence = Number("number of the last step with records:");
    Number("the log begins with entry");
    Number("committed and on disk up to entry");
    said_.deadline = Time{static_cast<int64_t>(Number("next deadline at (µs)"))};
    for (const char* const name :
         {"its disk was rolled back: it says nothing more", "it has more to answer"}) {
      if (in_.Bool(name)) lines_.emplace_back(name);
    }
  }
  void Record() {
    const absl::StatusOr<server::Record> record = wire::DecodeRecord(in_.View("record"));
    if (!record.ok()) return in_.Refuse("record", std::string(record.status().message()));
    json::ObjectWriter object(Begin("writes to disk "));
    wire::AppendRecordText(*record, &object);
    object.Close();
  }
  void Message(std::string_view how, std::vector<std::string>* list) {
    server::PeerMessage message;
    Describe(fields_, message);
    if (!in_.ok()) return;
    wire::AppendPeerMessage(message, &list->emplace_back());
    *Begin(how) += list->back();
  }
  void Reply() {
    protocol::Reply reply;
    Describe(fields_, reply);
    if (!in_.ok()) return;
    reply.to.client = ClientText(reply.to.client);
    protocol::AppendReply(node_, 0, reply, stock_, &said_.replies.emplace_back());
    *Begin("answers ") += said_.replies.back();
  }
  std::string* Begin(std::string_view how) { return &lines_.emplace_back(how); }

  const NodeId node_;
  const bool stock_;
  ByteReader in_;
  FieldReader fields_;
  std::vector<std::string> lines_;
  StepOutput said_;
};

}  // namespace

void AppendOutput(const NodeId& node, const server::Output& output, std::string* out,
                  uint32_t format) {
  const std::vector<std::string> notes = NotesOf(node, output);
  AppendHead(output, notes.size(), out);
  for (const server::Record& record : output.records) AppendSized(record, out);
  ByteEnd end(out);
  BasicByteWriter bytes(&end);
  FieldWriter fields(&bytes, PeerVersionOf(format));
  AppendAll(output.send_now, &fields);
  AppendAll(output.send_durable, &fields);
  AppendAll(output.replies, &fields);
  for (const std::string& note : notes) bytes.String(note);
}

std::string ClientText(const std::string& client) {
  uint64_t connection = 0;
  if (client.size() != sizeof connection || client.find('\0') == std::string::npos) return client;
  std::memcpy(&connection, client.data(), sizeof connection);
  return Concat(kConnectionPrefix, connection);
}

absl::StatusOr<std::vector<std::string>> OutputLines(const NodeId& node, std::string_view bytes,
                                                     uint32_t format) {
  LineReader lines(node, bytes, format, /*stock=*/false);
  lines.All();
  return lines.Finish();
}

absl::StatusOr<StepOutput> ReadStepOutput(const NodeId& node, std::string_view bytes,
                                          uint32_t format, bool stock) {
  LineReader lines(node, bytes, format, stock);
  lines.All();
  if (const auto read = lines.Finish(); !read.ok()) return read.status();
  return lines.TakeStepOutput();
}

}  // namespace tidemark::recorder
