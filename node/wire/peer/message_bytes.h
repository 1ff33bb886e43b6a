// The binary encoding of peer messages: extends ByteFieldWriter and ByteFieldReader with entries,
// commands and sessions. Records on disk encode entries the same way.
#ifndef TIDEMARK_NODE_WIRE_PEER_MESSAGE_BYTES_H_
#define TIDEMARK_NODE_WIRE_PEER_MESSAGE_BYTES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/byte_fields.h"
#include "common/base/overloaded.h"
#include "node/raft/types.h"
#include "node/wire/peer/consensus_fields.h"
#include "protocol/command_fields.h"
#include "protocol/session.h"

namespace tidemark::wire {

using EntryBodies = decltype(raft::Entry::body);

// A pseudo-version that includes the fields of all versions.
inline constexpr uint8_t kAllVersions = UINT8_MAX;

template <typename Sink>
class MessageByteWriter : public ByteFieldWriter<Sink> {
 public:
  // Omits the fields that were added after `version`.
  explicit MessageByteWriter(BasicByteWriter<Sink>* out, uint8_t version = kAllVersions)
      : ByteFieldWriter<Sink>(out), version_(version) {}

  uint8_t version() const { return version_; }
  void Envelope(const NodeId& from, const NodeId& to) {
    this->Name("src", from);
    this->Name("dest", to);
  }
  void OptionalSession(std::string_view name, const std::optional<protocol::Session>& session) {
    this->OptionalObject(name, session);
  }
  void Entries(std::string_view /*name*/, const raft::EntryBatch& entries,
               const raft::EntryContext& /*context*/) {
    this->out()->Size(entries.size());
    for (const raft::EntryRef& entry : entries) DescribeEntry(*this, *entry, nullptr);
  }
  void EntryBody(const EntryBodies& body) {
    this->Choice("kind", body.index(), raft::kEntryBodies.words());
    std::visit(Overloaded{[this](const raft::Payload& command) { Command("command", command); },
                          [this](const auto& part) { Describe(*this, part); }},
               body);
  }
  // No length prefix: an encoded command contains its own length.
  void Command(std::string_view /*name*/, const raft::Payload& command) {
    TM_ASSERT(!command.empty());
    this->out()->Raw(command.view());
  }

 private:
  uint8_t version_;
};

class MessageByteReader : public ByteFieldReader {
 public:
  explicit MessageByteReader(ByteReader* in, uint8_t version = kAllVersions)
      : ByteFieldReader(in), version_(version) {}

  uint8_t version() const { return version_; }
  void Envelope(NodeId& from, NodeId& to) {
    Name("src", from);
    Name("dest", to);
  }
  void OptionalSession(std::string_view name, std::optional<protocol::Session>& session) {
    OptionalObject(name, session);
  }
  void Entries(std::string_view name, raft::EntryBatch& entries, raft::EntryContext context);
  void EntryBody(EntryBodies& body);
  void Command(std::string_view name, raft::Payload& command);

 private:
  uint8_t version_;
};

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_PEER_MESSAGE_BYTES_H_
