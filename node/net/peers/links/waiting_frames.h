// Holds outgoing messages while the connection to a peer is congested. Raft messages have one
// queue. Forwarded requests and their replies go into four more queues, by size. The queues share
// the bandwidth by weighted fair queueing.
#ifndef TIDEMARK_NODE_NET_PEERS_LINKS_WAITING_FRAMES_H_
#define TIDEMARK_NODE_NET_PEERS_LINKS_WAITING_FRAMES_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <variant>

#include "absl/container/flat_hash_set.h"
#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/server/peer_messages.h"

namespace tidemark::net {

// The size limits for a connection's write buffer and for the kernel's socket buffer. They are
// small because a more urgent message cannot overtake bytes that are already in these buffers.
inline constexpr size_t kMaxWriteBufferBytes = size_t{64} << 10;
inline constexpr size_t kMaxSocketBufferBytes = size_t{128} << 10;

// Identifies a forwarded request (server::PeerRequest), or the reply to one.
struct ForwardId {
  bool is_reply = false;
  uint64_t boot_id = 0;  // the requesting node's boot id
  uint64_t request_id = 0;
  auto operator<=>(const ForwardId&) const = default;
  template <typename H>
  friend H AbslHashValue(H state, const ForwardId& id) {
    return H::combine(std::move(state), id.is_reply, id.boot_id, id.request_id);
  }
};

// Returns the id of a forwarded request or its reply, or nullopt for a message that goes into the
// Raft queue.
inline std::optional<ForwardId> ForwardIdOf(const server::PeerBody& body) {
  using Id = std::optional<ForwardId>;
  return std::visit(Overloaded{[](const raft::Body&) { return Id(); },
                               [](const server::PeerRequest& peer_request) {
                                 return Id({false, peer_request.boot_id, peer_request.number});
                               },
                               [](const server::PeerReply& peer_reply) {
                                 return Id({true, peer_reply.boot_id, peer_reply.number});
                               },
                               [](const server::StateHash&) { return Id(); }},
                    body);
}

template <typename Frame>
class WaitingFrames {
 public:
  // The Raft queue may hold about `max_bytes`, and each other queue half as much. An empty queue
  // takes a frame of any size.
  explicit WaitingFrames(size_t max_bytes) : max_bytes_(max_bytes) {}

  bool empty() const { return frame_count_ == 0; }
  size_t bytes() const {
    size_t sum = 0;
    for (const Queue& queue : queues_) sum += queue.bytes;
    return sum;
  }
  bool Contains(const ForwardId& id) const { return queued_ids_.contains(id); }

  // Queues the frame. Returns false if its queue is full. REQUIRES: !Contains(*id).
  [[nodiscard]] bool Add(const std::optional<ForwardId>& id, size_t bytes, Frame frame) {
    const auto size_class =
        std::ranges::lower_bound(kSizeClassBytes, bytes) - kSizeClassBytes.begin();
    Queue& queue = id ? queues_[1 + static_cast<size_t>(size_class)] : queues_.front();
    const bool is_full = id ? queue.bytes + bytes > max_bytes_ / 2 : queue.bytes > max_bytes_;
    if (is_full && !queue.frames.empty()) return false;
    const bool is_new = !id || queued_ids_.insert(*id).second;
    TM_ASSERT(is_new);
    // Fair queueing: the queue with the lowest `virtual_time` sends next. Raise this queue's to
    // `virtual_time_`, so that an idle queue earns no credit. If all queues are empty, no queue is
    // waiting, so also forgive this queue's past usage.
    queue.virtual_time = empty() ? virtual_time_ : std::max(queue.virtual_time, virtual_time_);
    queue.bytes += bytes;
    queue.frames.push_back({id, bytes, std::move(frame)});
    ++frame_count_;
    return true;
  }

  // REQUIRES: !empty().
  Frame TakeNext() {
    TM_ASSERT(!empty());
    Queue& queue = *std::ranges::min_element(queues_, {}, [](const Queue& candidate) {
      return candidate.frames.empty() ? UINT64_MAX : candidate.virtual_time;
    });
    QueuedFrame next = std::move(queue.frames.front());
    queue.frames.pop_front();
    queue.bytes -= next.bytes;
    --frame_count_;
    if (next.id) queued_ids_.erase(*next.id);
    virtual_time_ = queue.virtual_time;
    queue.virtual_time += next.id ? next.bytes * kRaftQueueWeight : next.bytes;
    return std::move(next.frame);
  }

 private:
  // The size limits of the queues for forwarded requests and replies; one more queue takes all
  // larger frames. The first limit lets replies without a value go quickly, because writes and
  // linearizable reads wait for them.
  static constexpr std::array<size_t, 3> kSizeClassBytes = {512, 4 << 10, 64 << 10};
  // Raft messages get two thirds of the bandwidth when they compete with one other busy queue.
  static constexpr uint64_t kRaftQueueWeight = 2;

  struct QueuedFrame {
    std::optional<ForwardId> id;
    size_t bytes = 0;
    Frame frame;
  };
  struct Queue {
    std::deque<QueuedFrame> frames;
    size_t bytes = 0;
    // The non-empty queue with the lowest `virtual_time` sends next. Sending a frame raises
    // `virtual_time` in proportion to the frame's size.
    uint64_t virtual_time = 0;
  };

  const size_t max_bytes_;
  std::array<Queue, kSizeClassBytes.size() + 2> queues_;  // the Raft queue is first
  size_t frame_count_ = 0;
  uint64_t virtual_time_ = 0;  // the `virtual_time` of the last frame taken
  absl::flat_hash_set<ForwardId> queued_ids_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_LINKS_WAITING_FRAMES_H_
