// The visitors (common/base/described.h) that write and read the binary form of recordings.
#ifndef TIDEMARK_NODE_RECORDER_BYTES_H_
#define TIDEMARK_NODE_RECORDER_BYTES_H_

#include <cstdint>
#include <string_view>

#include "common/base/byte_reader.h"
#include "node/recorder/byte_end.h"
#include "node/server/peer_messages.h"
#include "node/wire/peer/message_bytes.h"
#include "node/wire/peer/messages.h"

namespace tidemark::recorder {

// Returns the peer protocol version that a recording `format` uses, for messages and other fields.
// Protocol version 3 is never returned, because version 4 can read its messages.
constexpr uint8_t PeerVersionOf(uint32_t format) { return format <= 3 ? 1 : (format == 4 ? 2 : 4); }

class FieldWriter : public wire::MessageByteWriter<ByteEnd> {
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
  void BodyKind(server::PeerBody& body) {
    const uint8_t number = in()->U8("type");
    const wire::PeerKind* kind = wire::FindPeerKind(number);
    if (kind == nullptr) return in()->RefuseTag("type", number);
    kind->begin(&body);
  }
};

}  // namespace tidemark::recorder

#endif  // TIDEMARK_NODE_RECORDER_BYTES_H_
