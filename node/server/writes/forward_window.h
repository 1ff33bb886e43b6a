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

// Small and large writes have separate limits, so that small writes never wait for large ones.
class ForwardWindow {
 public:
  explicit ForwardWindow(const NodeView* node) : node_(*node) {}

  // Returns whether write `request_number` of size `bytes` may be forwarded now, and if so counts
  // it. Otherwise the write is queued until NextAdmissible returns it.
  bool AdmitOrQueue(uint64_t request_number, size_t bytes);
  // Removes a write that has ended. `admitted_bytes` must be zero if the write was not admitted.
  void Remove(uint64_t request_number, size_t admitted_bytes);
  // The next write that AdmitOrQueue would admit now; nullopt if there is none.
  std::optional<uint64_t> NextAdmissible() const;
  // Returns when to retry a forwarded write of size `bytes`. The delay grows with the bytes in
  // flight, because replies then take longer, and a retry would delay the other writes.
  Time NextRetryTime(size_t bytes) const;

 private:
  struct SizeClass {
    size_t inflight_bytes = 0;  // the total size of the admitted writes
    std::set<uint64_t> queued_requests;
  };

  static bool IsSmallWrite(size_t bytes);
  SizeClass& SizeClassFor(size_t bytes) {
    return IsSmallWrite(bytes) ? small_writes_ : large_writes_;
  }
  bool HasCapacity(const SizeClass& size_class) const;

  const NodeView& node_;
  SizeClass small_writes_;
  SizeClass large_writes_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_FORWARD_WINDOW_H_
