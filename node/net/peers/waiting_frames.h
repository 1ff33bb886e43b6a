// Holds outgoing messages while the connection to a peer is congested. Raft messages have one
// queue. Forwarded requests and their replies go into four more queues, by size. The queues share
// the bandwidth by weighted fair queueing.
#ifndef TIDEMARK_NODE_NET_PEERS_WAITING_FRAMES_H_
#define TIDEMARK_NODE_NET_PEERS_WAITING_FRAMES_H_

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
inline constexpr size_t kAheadInProcess = size_t{64} << 10;
inline constexpr size_t kAheadInSystem = size_t{128} << 10;

// Identifies a forwarded request (server::PeerRequest), or the reply to one.
struct ExchangeId {
  bool is_answer = false;
  uint64_t boot_id = 0;  // the requesting node's boot id
  uint64_t number = 0;
  auto operator<=>(const ExchangeId&) const = default;
  template <typename H>
  friend H AbslHashValue(H state, const ExchangeId& id) {
    return H::combine(std::move(state), id.is_answer, id.boot_id, id.number);
  }
};

// Returns the id of a forwarded request or its reply, or nullopt for a message that goes into the
// Raft queue.
inline std::optional<ExchangeId> ExchangeOf(const server::PeerBody& body) {
  using Id = std::optional<ExchangeId>;
  return std::visit(Overloaded{[](const raft::Body&) { return Id(); },
                               [](const server::PeerRequest& peer_request) {
                                 return Id({false, peer_request.boot_id, peer_request.number});
                               },
                               [](const server::PeerReply& answer) {
                                 return Id({true, answer.boot_id, answer.number});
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

  bool empty() const { return count_ == 0; }
  size_t bytes() const {
    size_t sum = 0;
    for (const Queue& queue : queues_) sum += queue.bytes;
    return sum;
  }
  bool Contains(const ExchangeId& id) const { return ids_.contains(id); }

  // Queues the frame. Returns false if its queue is full. REQUIRES: !Contains(*id).
  [[nodiscard]] bool Add(const std::optional<ExchangeId>& id, size_t bytes, Frame frame) {
    const auto size_class = std::ranges::lower_bound(kSizeClasses, bytes) - kSizeClasses.begin();
    Queue& queue = id ? queues_[1 + static_cast<size_t>(size_class)] : queues_.front();
    const bool is_full = id ? queue.bytes + bytes > max_bytes_ / 2 : queue.bytes > max_bytes_;
    if (is_full && !queue.frames.empty()) return false;
    const bool is_new = !id || ids_.insert(*id).second;
    TM_ASSERT(is_new);
    // Fair queueing: the queue with the lowest `turn` sends next. Raise `turn` to `now_`, so that
    // an idle queue earns no credit. If all queues are empty, no queue is waiting, so also forgive
    // this queue's past usage.
    queue.turn = empty() ? now_ : std::max(queue.turn, now_);
    queue.bytes += bytes;
    queue.frames.push_back({id, bytes, std::move(frame)});
    ++count_;
    return true;
  }

  // REQUIRES: !empty().
  Frame TakeNext() {
    TM_ASSERT(!empty());
    Queue& queue = *std::ranges::min_element(
        queues_, {}, [](const Queue& one) { return one.frames.empty() ? UINT64_MAX : one.turn; });
    Waiting next = std::move(queue.frames.front());
    queue.frames.pop_front();
    queue.bytes -= next.bytes;
    --count_;
    if (next.id) ids_.erase(*next.id);
    now_ = queue.turn;
    queue.turn += next.id ? next.bytes * kWeightOfConsensus : next.bytes;
    return std::move(next.frame);
  }

 private:
  // The size limits of the queues for forwarded requests and replies; one more queue takes all
  // larger frames. The first limit lets replies without a value go quickly, because writes and
  // linearizable reads wait for them.
  static constexpr std::array<size_t, 3> kSizeClasses = {512, 4 << 10, 64 << 10};
  // Raft messages get two thirds of the bandwidth when they compete with one other busy queue.
  static constexpr uint64_t kWeightOfConsensus = 2;

  struct Waiting {
    std::optional<ExchangeId> id;
    size_t bytes = 0;
    Frame frame;
  };
  struct Queue {
    std::deque<Waiting> frames;
    size_t bytes = 0;
    // The non-empty queue with the lowest `turn` sends next. Sending a frame raises `turn` in
    // proportion to the frame's size.
    uint64_t turn = 0;
  };

  const size_t max_bytes_;
  std::array<Queue, kSizeClasses.size() + 2> queues_;  // the Raft queue is first
  size_t count_ = 0;
  uint64_t now_ = 0;  // the virtual time: the `turn` of the last frame taken
  absl::flat_hash_set<ExchangeId> ids_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_WAITING_FRAMES_H_
