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

// Longer lines are not compressed, so a short line cannot make its reader allocate more.
inline constexpr size_t kMaxCompressedReplyBytes = size_t{4} << 20;

// Replaces the reply that fills `*out` from `begin` on, without a newline, if that is worth
// it.
void CompressReply(int64_t in_reply_to, size_t begin, std::string* out);
// Returns the original line, or nullopt if `line` is no valid compressed reply.
std::optional<std::string> DecompressReply(std::string_view line);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_COMPRESSED_REPLY_H_
