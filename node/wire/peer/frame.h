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

inline constexpr uint8_t kOldestPeerVersion = 4;
inline constexpr uint8_t kNewestPeerVersion = 4;

// Appends one frame, without the fields that `version` lacks. REQUIRES: a supported version; a
// frame of less than 4 GiB.
void AppendFrame(const server::PeerMessage& message, uint8_t version, std::string* out);

// Returns the length of the frame at the front of `bytes`, which may be incomplete, or zero if
// `bytes` ends within the length field. Returns InvalidArgument if the length is too small or above
// `max_bytes`; the connection is then unusable.
absl::StatusOr<size_t> FrameLength(std::string_view bytes, size_t max_bytes);

// Decodes one whole frame. DataLoss if the checksum is wrong, InvalidArgument if the message is
// invalid, or if its kind or version is unknown. Errors name the field, what is expected and what
// is there.
absl::StatusOr<server::PeerMessage> DecodeFrame(std::string_view frame);

// A note is a frame that carries a monitoring message (node/monitoring), which Raft and the server
// do not see. Its kind is 255, and its body is arbitrary text.
void AppendNote(std::string_view text, uint8_t version, std::string* out);
// Returns the text of `frame` if it is an intact note frame, and otherwise nullopt. DecodeFrame
// refuses notes.
std::optional<std::string_view> DecodeNote(std::string_view frame);

// A compressed frame has kind 254. Its body is another whole frame, compressed with zstd.
//
// Compresses the frame between `frame_offset` and the end of `out`, in place. Returns false, and
// changes nothing, if that would save little.
bool CompressFrame(size_t frame_offset, std::string* out);
bool IsCompressed(std::string_view frame);
// Returns the inner frame, or an error if that is damaged or has more than `max_bytes`. REQUIRES:
// IsCompressed(frame).
absl::StatusOr<std::string> DecompressFrame(std::string_view frame, size_t max_bytes);

}  // namespace tidemark::wire

#endif  // TIDEMARK_NODE_WIRE_PEER_FRAME_H_
