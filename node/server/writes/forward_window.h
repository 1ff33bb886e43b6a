// How many bytes of its clients' writes a node has handed to the leader without knowing their
// outcomes. Beyond a limit, further writes wait for these. A leader refuses more than it may have
// uncommitted, and each write would have been sent in vain.
#ifndef TIDEMARK_NODE_SERVER_WRITES_FORWARD_WINDOW_H_
#define TIDEMARK_NODE_SERVER_WRITES_FORWARD_WINDOW_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

#include "common/base/time.h"
#include "node/server/node_view.h"

namespace tidemark::server {

// Short and long writes have a limit each, so that short ones never wait for long ones.
class ForwardWindow {
 public:
  explicit ForwardWindow(const NodeView* node) : node_(*node) {}

  // Returns whether write `number` of `bytes` may be forwarded now, and counts it from then on.
  // Otherwise Next returns it when its turn has come.
  bool Admit(uint64_t number, size_t bytes);
  // The write is not waited for any more. `bytes` is zero if it was not admitted.
  void Remove(uint64_t number, size_t bytes);
  // The next write that Admit would admit now; nullopt if there is none.
  std::optional<uint64_t> Next() const;
  // When a write of `bytes` is to be forwarded again. The more is on its way, the longer an answer
  // takes, and the more a repetition would delay the rest.
  Time NextRetry(size_t bytes) const;

 private:
  struct Lane {
    size_t bytes = 0;  // of the writes that were admitted
    std::set<uint64_t> waiting;
  };

  static bool IsShort(size_t bytes);
  Lane& LaneOf(size_t bytes) { return IsShort(bytes) ? short_ : long_; }
  bool HasRoom(const Lane& lane) const;

  const NodeView& node_;
  Lane short_;
  Lane long_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_WRITES_FORWARD_WINDOW_H_
