// Enforces --bootstrap-until outside the Raft code, which has no wall clock. After the deadline, a
// node without data drops the messages that advance a bootstrap, as if the network had lost them.
// That stops the bootstrap, which needs every node's vote.
#ifndef TIDEMARK_NODE_SERVE_BOOTSTRAP_DEADLINE_H_
#define TIDEMARK_NODE_SERVE_BOOTSTRAP_DEADLINE_H_

#include <optional>
#include <vector>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "node/server/io.h"

namespace tidemark::net {

class BootstrapDeadline {
 public:
  explicit BootstrapDeadline(std::optional<absl::Time> deadline) : deadline_(deadline) {}

  // Reads the clock. Once passed, the deadline stays passed, even if the clock is set back.
  void Update() { has_passed_ = has_passed_ || (deadline_ && absl::Now() >= *deadline_); }
  bool has_passed() const { return has_passed_; }

  bool ShouldDrop(const server::PeerMessage& message) const;
  void DropBootstrapMessages(std::vector<server::Input>* inputs) const;

 private:
  const std::optional<absl::Time> deadline_;
  bool has_passed_ = false;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_BOOTSTRAP_DEADLINE_H_
