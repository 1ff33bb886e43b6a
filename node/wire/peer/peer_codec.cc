#include "node/wire/peer/peer_codec.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/described.h"
#include "common/json/checked.h"
#include "common/json/fields.h"
#include "common/json/object_writer.h"
#include "node/raft/types.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/command_codec.h"
#include "node/wire/peer/messages.h"
#include "protocol/command.h"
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

using EntryBodies = decltype(raft::Entry::body);

// Extends JsonFieldWriter with the field types of peer messages. Sender and receiver are written
// outside the body.
class PeerJsonWriter : public JsonFieldWriter {
 public:
  using JsonFieldWriter::JsonFieldWriter;

  void Envelope(const NodeId& /*from*/, const NodeId& /*to*/) {}
  void Entries(std::string_view name, const raft::EntryBatch& entries,
               const raft::EntryContext& /*context*/) {
    std::string* out = object()->Begin(name);
    std::string_view separator = "[";
    for (const raft::EntryRef& entry : entries) {
      out->append(std::exchange(separator, ", "));
      AppendEntry(*entry, out);
    }
    out->append(entries.empty() ? "[]" : "]");
  }
  // Writes the entry's body as a JSON member named after the entry's kind.
  void EntryBody(const EntryBodies& body) {
    std::visit(Overloaded{[this](const raft::Payload& command) { Command("command", command); },
                          [this](const auto& part) { Object(LabelOf(&part).name, part); }},
               body);
  }
  void Command(std::string_view name, const raft::Payload& command) {
    AppendCommand(command, object()->Begin(name));
  }
  void Rows(std::string_view name, const std::vector<protocol::TxnOp>& ops) {
    AppendTxnOps(ops, object()->Begin(name));
  }
  void OptionalSession(std::string_view name, const std::optional<protocol::Session>& session) {
    if (session) AppendSession(*session, object()->Begin(name));
  }
};

class PeerJsonReader : public JsonFieldReader {
 public:
  using JsonFieldReader::JsonFieldReader;

  void Envelope(const NodeId& /*from*/, const NodeId& /*to*/) {}
  void Entries(std::string_view name, raft::EntryBatch& entries, raft::EntryContext context) {
    TM_ASSERT(entries.empty());
    const Checked list = object().Field(name);
    const size_t entry_count = list.Items(0, raft::kMaxEntriesPerMessage);
    entries.reserve(entry_count);
    for (size_t i = 0; i < entry_count && list.ok(); ++i) {
      const Checked item = list.Item(i);
      PeerJsonReader fields(item);
      auto entry = std::make_shared<raft::Entry>();
      DescribeEntry(fields, *entry, &context);
      context.prev = entry->position;
      entries.push_back(std::move(entry));
    }
  }
  void EntryBody(EntryBodies& body) {
    const auto& names = raft::kEntryBodies.words().names;
    size_t present_count = 0;
    for (size_t i = 0; i < names.size(); ++i) {
      if (!object().Field(names[i]).present()) continue;
      ++present_count;
      raft::kEntryBodies.Emplace(i, &body);
    }
    if (present_count != 1) {
      return object().Refuse("exactly one of no_op, configuration and command");
    }
    std::visit(Overloaded{[this](raft::Payload& command) { Command("command", command); },
                          [this](auto& part) { Object(LabelOf(&part).name, part); }},
               body);
  }
  void Command(std::string_view name, raft::Payload& command) {
    command = DecodeCommand(object().Field(name));
  }
  void Rows(std::string_view name, std::vector<protocol::TxnOp>& ops) {
    ops = DecodeTxnOps(object().Field(name), TxnValues::kAll);
  }
  void OptionalSession(std::string_view name, std::optional<protocol::Session>& session) {
    session = DecodeOptionalSession(object().Field(name), kMaxCount);
  }
};

}  // namespace

bool IsPeerMessageType(std::string_view type) { return FindPeerMessageKind(type) != nullptr; }

server::PeerMessage DecodePeerMessage(std::string_view type, const Checked& body, std::string src,
                                      std::string dest) {
  const PeerMessageKind* kind = FindPeerMessageKind(type);
  TM_ASSERT(kind != nullptr);
  server::PeerMessage message;
  message.header.from.id = std::move(src);
  message.header.to.id = std::move(dest);
  PeerJsonReader fields(body);
  Describe(fields, message.header);
  kind->init_body(&message.body);
  DescribeBody(fields, message.body);
  return message;
}

void AppendPeerMessage(const server::PeerMessage& message, std::string* out) {
  TM_ASSERT(!message.header.from.id.empty());
  TM_ASSERT(!message.header.to.id.empty());
  ObjectWriter writer(out);
  writer.String("src", message.header.from.id);
  writer.String("dest", message.header.to.id);
  writer.Open("body");
  writer.CaseLabel("type", LabelOfBody(message.body).name);
  PeerJsonWriter fields(&writer);
  Describe(fields, message.header);
  DescribeBody(fields, message.body);
  writer.Close();
  writer.Close();
}

void AppendEntry(const raft::Entry& entry, std::string* out) {
  ObjectWriter object(out);
  PeerJsonWriter fields(&object);
  DescribeEntry(fields, entry, nullptr);
  object.Close();
}

}  // namespace tidemark::wire
