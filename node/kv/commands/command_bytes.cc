#include "node/kv/commands/command_bytes.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/byte_fields.h"
#include "common/base/concat.h"
#include "common/base/described.h"
#include "node/kv/commands/command_rules.h"
#include "protocol/command_fields.h"

namespace tidemark::kv {

using protocol::ChangeMember;
using protocol::Command;
using protocol::kOperations;
using protocol::Operation;
using protocol::RegisterWriter;
using protocol::RequiredLevel;
using protocol::Tick;
using protocol::TxnOp;
using protocol::WriteId;

namespace {

enum Flags : uint8_t { kHasClientWriteId = 1, kHasSession = 2 };

constexpr size_t kFlagsOffset = 1;
constexpr size_t kIdOffset = 2;
constexpr size_t kIdBytes = 32;

// Computes the encoded size of fields, and asserts every condition that the decoder checks.
class FieldSizer : public ByteFieldWriter<ByteCount> {
 public:
  using Base = ByteFieldWriter<ByteCount>;
  using Base::Base;

  template <typename Number>
  void Count(std::string_view name, const Number& number, uint64_t low = 0,
             uint64_t high = kMaxCount) {
    TM_ASSERT(PlainNumber(number) >= low && PlainNumber(number) <= high);
    Base::Count(name, number);
  }
  template <typename Number>
  void Identity(std::string_view name, const Number& identity) {
    TM_ASSERT(PlainNumber(identity) != 0);
    Base::Identity(name, identity);
  }
  void Name(std::string_view name, std::string_view node) {
    TM_ASSERT(!node.empty());
    Base::Name(name, node);
  }
  template <typename Part>
  void Object(std::string_view /*name*/, const Part& part) {
    Describe(*this, part);
  }
  void Refuse(std::string_view /*name*/, std::string_view /*expected*/, uint64_t /*got*/ = 0) {
    TM_ASSERT(!"a command that no node would accept");
  }
};

template <typename Fields, typename Sink>
void AppendCommand(const Command& command, Sink* sink) {
  BasicByteWriter<Sink> out(sink);
  Fields fields(&out);
  fields.Choice("kind", command.operation.index(), kOperations.words());
  out.Tag((command.has_client_write_id ? kHasClientWriteId : 0) |
          (command.session ? kHasSession : 0));
  Describe(fields, command.id);
  if (command.session) Describe(fields, *command.session);
  std::visit([&](const auto& operation) { Describe(fields, operation); }, command.operation);
}

// Reads a command's fields. Has() returns early at the end of the input, because most commands omit
// their optional fields.
class FieldReader : public ByteFieldReader {
 public:
  using ByteFieldReader::ByteFieldReader;

  bool Has(std::string_view name, bool present) {
    return in()->left() > 0 && ByteFieldReader::Has(name, present);
  }
};

// Validates all fields, but stores only those that need no allocation.
class FieldValidator : public FieldReader {
 public:
  using FieldReader::FieldReader;

  void Name(std::string_view name, const std::string& /*node*/) {
    if (in()->View(name).empty()) Refuse(name, "a name that is not empty");
  }
  void Value(std::string_view name, const std::string& /*canonical*/) { in()->View(name); }
  void Rows(std::string_view name, const std::vector<TxnOp>& /*ops*/) {
    const size_t size = Size(name, 0, SIZE_MAX);
    TxnOp op;
    for (size_t i = 0; i < size && in()->ok(); ++i) {
      Within(name, [&] { Describe(*this, op); });
    }
  }
};

uint8_t ReadFlags(const Operation& operation, ByteReader* in) {
  const uint8_t flags = in->U8("flags");
  if (flags > (kHasClientWriteId | kHasSession)) {
    in->Refuse("flags", Concat("expected 0 to 3, got ", flags));
  } else if ((flags & kHasClientWriteId) != 0 && !MayHaveClientWriteId(operation)) {
    in->Refuse("flags", "only writes have a client's id");
  } else if ((flags & kHasSession) != 0 && !MayHaveSession(operation)) {
    in->Refuse("flags", "no opening of a writer has a session");
  }
  return flags;
}

// Decodes a command into `*result`, which must be freshly constructed.
template <typename Visitor>
void ReadCommand(ByteReader* in, Command* result) {
  Visitor fields(in);
  Command& command = *result;
  size_t kind = 0;
  fields.Choice("kind", kind, kOperations.words());
  kOperations.Emplace(kind, &command.operation);
  const uint8_t flags = ReadFlags(command.operation, in);
  command.has_client_write_id = (flags & kHasClientWriteId) != 0;
  Describe(fields, command.id);
  if (LacksWriteId(command.operation) != (command.id.writer == 0)) {
    in->Refuse("writer", "zero is the writer where a node opens one, and nowhere else");
  }
  if ((flags & kHasSession) != 0) fields.Object("session", command.session.emplace());
  std::visit([&](auto& operation) { Describe(fields, operation); }, command.operation);
}

template <typename Kind>
bool IsOfKind(const SharedBytes& bytes) {
  TM_ASSERT(!bytes.empty());
  const CaseLabel label = LabelOf(static_cast<const Kind*>(nullptr));
  return static_cast<uint8_t>(bytes.view().front()) == label.number;
}

}  // namespace

SharedBytes EncodeCommand(const Command& command) {
  const Operation& operation = command.operation;
  TM_ASSERT(LacksWriteId(operation) == (command.id.writer == 0));
  TM_ASSERT(!command.has_client_write_id || MayHaveClientWriteId(operation));
  TM_ASSERT(!command.session || MayHaveSession(operation));
  ByteCount byte_count;
  AppendCommand<FieldSizer>(command, &byte_count);
  return SharedBytes(byte_count.size, [&](char* to) {
    ByteFill fill{to};
    AppendCommand<ByteFieldWriter<ByteFill>>(command, &fill);
    TM_ASSERT(fill.to == to + byte_count.size);
  });
}

absl::StatusOr<Command> DecodeCommand(std::string_view bytes) {
  ByteReader in(bytes);
  Command command;
  ReadCommand<FieldReader>(&in, &command);
  absl::Status status = in.Finish();
  if (!status.ok()) return status;
  return command;
}

std::string_view ConsumeCommandBytes(ByteReader* in) {
  const size_t begin = in->taken();
  Command command;
  ReadCommand<FieldValidator>(in, &command);
  return in->TakenSince(begin);
}

void DecodeTrustedInto(const SharedBytes& bytes, Command* command) {
  ByteReader in(bytes.view());
  ReadCommand<FieldReader>(&in, command);
  TM_ASSERT(in.ok() && in.taken() == bytes.size());
}

Command DecodeScalarFields(const SharedBytes& bytes) {
  ByteReader in(bytes.view());
  Command command;
  ReadCommand<FieldValidator>(&in, &command);
  TM_ASSERT(in.ok());
  return command;
}

// The key is the first field of a write, cas or delete, so the rest is not decoded.
std::string_view KeyOf(const SharedBytes& bytes) {
  const bool has_key = IsOfKind<protocol::Write>(bytes) || IsOfKind<protocol::Cas>(bytes) ||
                       IsOfKind<protocol::Delete>(bytes);
  if (!has_key) return {};
  ByteReader in(bytes.view().substr(kIdOffset + kIdBytes));
  if ((static_cast<uint8_t>(bytes.view()[kFlagsOffset]) & kHasSession) != 0) {
    protocol::Session session;
    ByteFieldReader(&in).Object("session", session);
  }
  return in.View("key");
}

WriteId WriteIdOf(const SharedBytes& bytes) {
  TM_ASSERT(bytes.size() >= kIdOffset + kIdBytes);
  ByteReader in(bytes.view().substr(kIdOffset, kIdBytes));
  ByteFieldReader fields(&in);
  WriteId id;
  Describe(fields, id);
  return id;
}

uint32_t RequiredLevel(const Operation& operation) {
  return std::visit([](const auto& alternative) { return RequiredLevel(&alternative); }, operation);
}

uint32_t RequiredLevel(const SharedBytes& bytes) {
  const absl::StatusOr<Command> command = DecodeCommand(bytes.view());
  TM_ASSERT(command.ok());
  return RequiredLevel(command->operation);
}

bool IsMemberChange(const SharedBytes& bytes) { return IsOfKind<ChangeMember>(bytes); }
bool IsWriterRegistration(const SharedBytes& bytes) { return IsOfKind<RegisterWriter>(bytes); }
bool IsTick(const SharedBytes& bytes) { return IsOfKind<Tick>(bytes); }

bool HasClientWriteId(const SharedBytes& bytes) {
  TM_ASSERT(bytes.size() > kFlagsOffset);
  return (static_cast<uint8_t>(bytes.view()[kFlagsOffset]) & kHasClientWriteId) != 0;
}

}  // namespace tidemark::kv
