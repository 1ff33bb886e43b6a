// The questions and answers that wait because a peer has not read yet what was sent before them.
// Messages of consensus never wait here, so they overtake these.
#ifndef TIDEMARK_NODE_NET_PEERS_WAITING_FRAMES_H_
#define TIDEMARK_NODE_NET_PEERS_WAITING_FRAMES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <tuple>
#include <utility>

#include "absl/container/flat_hash_set.h"

namespace tidemark::net {

// Identifies a question, or the answer to one.
struct ExchangeId {
  bool is_answer = false;
  uint64_t boot_id = 0;  // of the node that asks
  uint64_t number = 0;
  auto operator<=>(const ExchangeId&) const = default;
  template <typename H>
  friend H AbslHashValue(H state, const ExchangeId& id) {
    return H::combine(std::move(state), id.is_answer, id.boot_id, id.number);
  }
};

class WaitingFrames {
 public:
  // Short and long frames may each take `max_bytes`.
  explicit WaitingFrames(size_t max_bytes) : max_bytes_(max_bytes) {}

  bool empty() const { return short_.frames.empty() && long_.frames.empty(); }
  size_t bytes() const { return short_.bytes + long_.bytes; }
  bool Contains(const ExchangeId& id) const { return ids_.contains(id); }
  // Returns false if there is no room for the frame. REQUIRES: !Contains(id).
  [[nodiscard]] bool Add(const ExchangeId& id, std::string frame);
  // Removes the frame that is to be sent next, and appends it to `out`. REQUIRES: !empty().
  void MoveNext(std::string* out);

 private:
  struct Lane {
    std::deque<std::pair<ExchangeId, std::string>> frames;
    size_t bytes = 0;
  };

  Lane* NextLane();

  const size_t max_bytes_;
  Lane short_;
  Lane long_;
  size_t overtaken_by_ = 0;  // the bytes of short frames since the last long one
  absl::flat_hash_set<ExchangeId> ids_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_PEERS_WAITING_FRAMES_H_
