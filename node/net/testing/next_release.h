// A release that does not exist yet. It speaks our versions of the frames between nodes and the
// next one, which has one more field in each message and one more kind of message.
#ifndef TIDEMARK_NODE_NET_TESTING_NEXT_RELEASE_H_
#define TIDEMARK_NODE_NET_TESTING_NEXT_RELEASE_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "node/net/peers/peer_context.h"
#include "node/wire/peer/frame.h"

namespace tidemark::net {

inline constexpr uint8_t kNextVersion = wire::kNewestPeerVersion + 1;
inline constexpr VersionRange kNextReleaseVersions{wire::kOldestPeerVersion, kNextVersion};

// The kind of message that the next version has for CommitNotice.
inline constexpr uint8_t kNewMessageKind = 127;

FrameCodec NextReleaseCodec();

// How many messages with the new field, and how many of the new kind, have been read so far.
struct NextVersionReadCounts {
  size_t fields = 0;
  size_t kinds = 0;
  bool operator==(const NextVersionReadCounts&) const = default;
};
NextVersionReadCounts NextVersionReadsSoFar();

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_TESTING_NEXT_RELEASE_H_
