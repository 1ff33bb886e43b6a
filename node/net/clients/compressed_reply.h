// The compressed form of a reply's line, for a subscriber that has asked for compression:
// {"type": "compressed", "in_reply_to": 1, "zstd": "BASE64"}
#ifndef TIDEMARK_NODE_NET_CLIENTS_COMPRESSED_REPLY_H_
#define TIDEMARK_NODE_NET_CLIENTS_COMPRESSED_REPLY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tidemark::net {

// The largest reply that is compressed. The limit also bounds the memory that a small compressed
// reply can make the receiver allocate.
inline constexpr size_t kMaxCompressedReplyBytes = size_t{4} << 20;

// Compresses the reply at the end of `*out`, which starts at `begin` and has no newline yet. Leaves
// the reply as it is if it is very short or too long, or if compression would not shrink it.
void CompressReply(int64_t in_reply_to, size_t begin, std::string* out);
// Returns the original line, or nullopt if `line` is not a valid compressed reply.
std::optional<std::string> DecompressReply(std::string_view line);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_COMPRESSED_REPLY_H_
