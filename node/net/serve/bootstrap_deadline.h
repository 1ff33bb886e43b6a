// Enforces --bootstrap-until outside the Raft code, which has no wall clock. After the deadline, a
// node without data drops the messages that advance a bootstrap, as if the network had lost them.
// That stops the bootstrap, which needs every node's vote.
#ifndef TIDEMARK_NODE_NET_SERVE_BOOTSTRAP_DEADLINE_H_
#define TIDEMARK_NODE_NET_SERVE_BOOTSTRAP_DEADLINE_H_

#include <optional>
#include <vector>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "node/server/io.h"

namespace tidemark::net {

class BootstrapDeadline {
 public:
  explicit BootstrapDeadline(std::optional<absl::Time> until) : until_(until) {}

  // Reads the clock. Once passed, the deadline stays passed, even if the clock is set back.
  void Update() { passed_ = passed_ || (until_ && absl::Now() >= *until_); }
  bool passed() const { return passed_; }

  bool Blocks(const server::PeerMessage& message) const;
  void RemoveBlocked(std::vector<server::Input>* inputs) const;

 private:
  const std::optional<absl::Time> until_;
  bool passed_ = false;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_SERVE_BOOTSTRAP_DEADLINE_H_
