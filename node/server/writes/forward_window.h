// Limits the bytes of writes that a node has forwarded to the leader and that have no outcome yet.
// Further writes wait, because the leader would refuse them once it reaches its limit on
// uncommitted entries.
#ifndef TIDEMARK_NODE_SERVER_WRITES_FORWARD_WINDOW_H_
#define TIDEMARK_NODE_SERVER_WRITES_FORWARD_WINDOW_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

#include "common/base/time.h"
#include "node/server/node_view.h"

namespace tidemark::server {

// Short and long writes have separate limits, so that short writes never wait for long ones.
class ForwardWindow {
 public:
  explicit ForwardWindow(const NodeView* node) : node_(*node) {}

  // Returns whether write `number` of size `bytes` may be forwarded now, and if so counts it.
  // Otherwise the write is queued until Next returns it.
  bool Admit(uint64_t number, size_t bytes);
  // Removes a write that has ended. `bytes` must be zero if the write was not admitted.
  void Remove(uint64_t number, size_t bytes);
  // The next write that Admit would admit now; nullopt if there is none.
  std::optional<uint64_t> Next() const;
  // Returns when to retry a forwarded write of size `bytes`. The delay grows with the bytes in
  // flight, because replies then take longer, and a retry would delay the other writes.
  Time NextRetry(size_t bytes) const;

 private:
  struct Lane {
    size_t bytes = 0;  // the total size of the admitted writes
    std::set<uint64_t> waiting;
  };

  static bool IsShort(size_t bytes);
  Lane& LaneOf(size_t bytes) { return IsShort(bytes) ? short_ : long_; }
  bool HasCapacity(const Lane& lane) const;

  const NodeView& node_;
  Lane short_;
  Lane long_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_FORWARD_WINDOW_H_
