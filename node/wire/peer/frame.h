// The binary form of messages between nodes. A connection carries frames without gaps.
//
//   bytes    what                                                        numbers: little-endian
//   4        length of the frame, these four included
//   1        kind of the message (peer/messages.h)
//   1        version of what follows
//   8        checksum: XXH3 (64 bits) of the body, seeded with the six bytes above as a number
//   …        body: the header of the message, then the fields of its kind
//
// A node supports the versions from kOldestPeerVersion to kNewestPeerVersion. The two ends of a
// connection must agree on one before the first frame. Keys and values are not parsed: the sender's
// gateway has made them canonical.
#ifndef TIDEMARK_NODE_WIRE_PEER_FRAME_H_
#define TIDEMARK_NODE_WIRE_PEER_FRAME_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "node/server/peer_messages.h"

namespace tidemark::wire {

inline constexpr uint8_t kOldestPeerVersion = 1;
inline constexpr uint8_t kNewestPeerVersion = 4;

// Returns the version from which on there is this kind of message, with the fields that it cannot
// do without. Where a connection has an older one, the message is not sent.
uint8_t FirstVersionOf(const server::PeerBody& body);

// Appends one frame, without the fields that `version` lacks. REQUIRES: a supported version that
// has this kind of message; a frame of less than 4 GiB.
void AppendFrame(const server::PeerMessage& message, uint8_t version, std::string* out);

// Returns the length of the frame that `bytes` begins with, or zero if more bytes are needed.
// InvalidArgument if no frame has this length, or if it is above `max_bytes`. Then the rest of the
// connection cannot be read.
absl::StatusOr<size_t> FrameLength(std::string_view bytes, size_t max_bytes);

// Decodes one whole frame. DataLoss if the checksum is wrong, InvalidArgument if the message is
// invalid, or if its kind or version is unknown. Errors name the field, what is expected and what
// is there.
absl::StatusOr<server::PeerMessage> DecodeFrame(std::string_view frame);

// A note is a frame from one front end to another, which the cores do not see (node/monitoring).
// Its kind is 255, and its body is any text.
inline constexpr uint8_t kFirstVersionWithNotes = 3;
void AppendNote(std::string_view text, uint8_t version, std::string* out);
// Returns nullopt unless `frame` is an intact note. DecodeFrame refuses all notes.
std::optional<std::string_view> NoteIn(std::string_view frame);

// A compressed frame has kind 254. Its body is another whole frame, compressed with zstd.
inline constexpr uint8_t kFirstVersionWithCompression = 4;
// Replaces the frame from `begin` to the end of `out`. Returns false, and changes nothing, if that
// would save little.
bool CompressFrame(size_t begin, std::string* out);
bool IsCompressed(std::string_view frame);
// Returns the inner frame, or an error if that has more than `max_bytes`. REQUIRES:
// IsCompressed(frame).
absl::StatusOr<std::string> DecompressFrame(std::string_view frame, size_t max_bytes);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_PEER_FRAME_H_
