// The visitors (common/base/described.h) that write and read the binary form of recordings.
#ifndef TIDEMARK_NODE_RECORDER_BYTES_H_
#define TIDEMARK_NODE_RECORDER_BYTES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/byte_reader.h"
#include "node/recorder/string_appender.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/message_bytes.h"
#include "node/wire/peer/messages.h"

namespace tidemark::recorder {

// Returns the peer protocol version that a recording `format` uses, for messages and other fields.
constexpr uint8_t PeerVersionOf(uint32_t format) { return format <= 3 ? 1 : 4; }

class FieldWriter : public wire::MessageByteWriter<StringAppender> {
 public:
  using MessageByteWriter::MessageByteWriter;
  // Writes a nested object. Hides the base class's method, which would write the object without
  // knowing the protocol version.
  template <typename Part>
  void Object(std::string_view /*name*/, const Part& part) {
    Describe(*this, part);
  }
  void BodyKind(const server::PeerBody& body) { out()->Tag(wire::LabelOfBody(body).number); }
};

class FieldReader : public wire::MessageByteReader {
 public:
  using MessageByteReader::MessageByteReader;
  template <typename Part>
  void Object(std::string_view name, Part& part) {
    Within(name, [&] { Describe(*this, part); });
  }
  // Unlike the base class, takes an empty list. Peers never send one, but a node answers a read
  // replica with an empty `replica_chain`.
  void Names(std::string_view name, std::vector<std::string>& nodes) {
    const size_t size = Size(name, 0, SIZE_MAX);
    for (size_t i = 0; i < size && in()->ok(); ++i) Name(name, nodes.emplace_back());
    if (!std::ranges::is_sorted(nodes)) Refuse(name, "names in order");
  }
  void BodyKind(server::PeerBody& body) {
    const uint8_t number = in()->U8("type");
    const wire::PeerMessageKind* kind = wire::FindPeerMessageKind(number);
    if (kind == nullptr) return in()->RefuseTag("type", number);
    kind->init_body(&body);
  }
};

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_BYTES_H_
