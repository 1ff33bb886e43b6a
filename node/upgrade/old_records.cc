#include "node/upgrade/old_records.h"

#include <cstddef>

// The readers below rely on braced lists being evaluated left to right, in the on-disk field order.
namespace tidemark::upgrade::old {
namespace {

enum class RecordKind : uint8_t { kHardState = 1, kEntry, kWriterNumber, kLogBase, kQuarantine };
enum class EntryKind : uint8_t { kTermStart = 1, kConfiguration, kCommand, kCommandWithFlags };
enum class OperationKind : uint8_t {
  kWrite = 1,
  kCas,
  kDelete,
  kTxn,
  kRegisterWriter,
  kRegisterClient,
  kFate,
};
constexpr uint8_t kHasClientWriteId = 1;
constexpr uint8_t kHasSession = 2;

raft::LogPosition ReadPosition(ByteReader* in) {
  return {Term(in->U64("term")), Index(in->U64("index"))};
}

Member ReadMember(ByteReader* in) {
  return {in->String("member"), Incarnation(in->U64("incarnation"))};
}

Operation ReadOperation(ByteReader* in) {
  const auto kind = in->Tag<OperationKind>("operation");
  switch (kind) {
    case OperationKind::kWrite:
      return Write{in->String("key"), in->String("value")};
    case OperationKind::kCas:
      return Cas{in->String("key"), in->String("from"), in->String("to"), in->Bool("create")};
    case OperationKind::kDelete:
      return Delete{in->String("key")};
    case OperationKind::kTxn:
      return ReadTxn(in);
    case OperationKind::kRegisterWriter:
      return ReadRegisterWriter(in);
    case OperationKind::kRegisterClient:
      return RegisterClient{};
    case OperationKind::kFate:
      return Fate{in->U64("writer"), in->U64("seq")};
  }
  in->RefuseTag("operation", kind);
  return {};
}

Command ReadCommand(uint8_t flags, ByteReader* in) {
  std::optional<Session> session;
  if ((flags & kHasSession) != 0) {
    session = Session{in->U32("cluster"), in->U64("index"), in->U64("term"), in->U32("stamp")};
  }
  return {(flags & kHasClientWriteId) != 0, session,          in->U64("writer"), in->U64("seq"),
          in->U64("first_unanswered"),      ReadOperation(in)};
}

Configuration ReadConfiguration(ByteReader* in) {
  constexpr size_t kMinMemberBytes = 12;
  Configuration configuration{in->U32("stamp"), in->U32("cluster"), {}};
  configuration.voters.resize(in->Count("members", kMinMemberBytes));
  for (Member& voter : configuration.voters) voter = ReadMember(in);
  return configuration;
}

Entry ReadEntry(ByteReader* in) {
  const raft::LogPosition position = ReadPosition(in);
  const auto kind = in->Tag<EntryKind>("entry");
  switch (kind) {
    case EntryKind::kTermStart:
      return {position, TermStart{in->U32("stamp")}};
    case EntryKind::kConfiguration:
      return {position, ReadConfiguration(in)};
    case EntryKind::kCommand:
      return {position, ReadCommand(0, in)};
    case EntryKind::kCommandWithFlags:
      return {position, ReadCommand(in->U8("claims"), in)};
  }
  in->RefuseTag("entry", kind);
  return {};
}

Record ReadRecord(ByteReader* in) {
  const auto kind = in->Tag<RecordKind>("record");
  switch (kind) {
    case RecordKind::kHardState:
      in->U64("term");
      ReadMember(in);
      return IgnoredRecord{};
    case RecordKind::kEntry:
      return ReadEntry(in);
    case RecordKind::kWriterNumber:
      in->U64("number");
      return IgnoredRecord{};
    case RecordKind::kLogBase:
      return LogBase{ReadPosition(in)};
    case RecordKind::kQuarantine:
      return Quarantine{in->U64("index") != 0};
  }
  in->RefuseTag("record", kind);
  return {};
}

}  // namespace

Txn ReadTxn(ByteReader* in) {
  constexpr size_t kMinOpBytes = 9;
  Txn txn{std::vector<TxnOp>(in->Count("txn", kMinOpBytes))};
  for (TxnOp& op : txn.ops) {
    op = {in->Tag<TxnOp::Kind>("txn"), in->String("key"), in->String("value")};
    if (op.kind < TxnOp::Kind::kRead || op.kind > TxnOp::Kind::kAppend) {
      in->RefuseTag("txn", op.kind);
    }
  }
  return txn;
}

RegisterWriter ReadRegisterWriter(ByteReader* in) {
  return {in->String("node"), in->U64("incarnation"), in->U64("number")};
}

absl::StatusOr<Record> DecodeRecord(std::string_view bytes) {
  ByteReader in(bytes);
  Record record = ReadRecord(&in);
  if (absl::Status status = in.Finish(); !status.ok()) return status;
  return record;
}

}  // namespace tidemark::upgrade::old
