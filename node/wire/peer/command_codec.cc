#include "node/wire/peer/command_codec.h"

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/described.h"
#include "common/json/checked.h"
#include "common/json/fields.h"
#include "common/json/object_writer.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/commands/command_rules.h"
#include "protocol/command.h"
#include "protocol/command_fields.h"
#include "protocol/session_codec.h"
#include "protocol/txn_codec.h"

namespace tidemark::wire {

using json::Checked;
using json::JsonFieldReader;
using json::JsonFieldWriter;
using json::ObjectWriter;
using protocol::AppendSession;
using protocol::AppendTxnOps;
using protocol::DecodeOptionalSession;
using protocol::DecodeTxnOps;
using protocol::TxnValues;

namespace {

class CommandWriter : public JsonFieldWriter {
 public:
  using JsonFieldWriter::JsonFieldWriter;
  void Rows(std::string_view name, const std::vector<protocol::TxnOp>& ops) {
    AppendTxnOps(ops, object()->Begin(name));
  }
};

class CommandReader : public JsonFieldReader {
 public:
  using JsonFieldReader::JsonFieldReader;
  void Rows(std::string_view name, std::vector<protocol::TxnOp>& ops) {
    ops = DecodeTxnOps(object().Field(name), TxnValues::kWritesOnly);
  }
  void Object(std::string_view name, protocol::TaggedWriteName& write_name) {
    object().Field(name).Object();
    JsonFieldReader::Object(name, write_name);
  }
};

// Decodes the fields `session` and `once` (the client chose the write's id), and refuses them on
// operations that cannot have them.
void DecodeSessionAndIdFlag(const Checked& command, protocol::Command* decoded) {
  Checked once_field = command.Field("once");
  Checked session_field = command.Field("session");
  decoded->has_client_write_id = once_field.BoolOr(false);
  decoded->session = DecodeOptionalSession(session_field, kMaxCount);
  if (decoded->has_client_write_id && !kv::MayHaveClientWriteId(decoded->operation)) {
    once_field.Refuse("it with write, cas, delete and txn only");
  }
  if (decoded->session && !kv::MayHaveSession(decoded->operation)) {
    session_field.Refuse("it with no opening of a writer");
  }
}

}  // namespace

raft::Payload DecodeCommand(const Checked& command) {
  command.Object();
  protocol::Command decoded;
  CommandReader fields(command);
  Describe(fields, decoded.id);
  DescribeAlternative(fields, "op", decoded.operation, protocol::kOperations);
  const bool has_no_writer = kv::LacksWriteId(decoded.operation);
  if (has_no_writer != (decoded.id.writer == 0)) {
    command.Field("writer").Refuse(has_no_writer ? "0" : "the writer's index");
  }
  DecodeSessionAndIdFlag(command, &decoded);
  return command.ok() ? kv::EncodeCommand(decoded) : raft::Payload();
}

void AppendCommand(const raft::Payload& payload, std::string* out) {
  TM_ASSERT(!payload.empty());
  const protocol::Command command = kv::DecodeTrusted(payload);
  ObjectWriter object(out);
  CommandWriter fields(&object);
  Describe(fields, command.id);
  if (command.has_client_write_id) object.Bool("once", true);
  DescribeAlternative(fields, "op", command.operation, protocol::kOperations);
  if (command.session) AppendSession(*command.session, object.Begin("session"));
  object.Close();
}

}  // namespace tidemark::wire
