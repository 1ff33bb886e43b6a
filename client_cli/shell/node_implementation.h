// Tracks whether the nodes are Tidemark's or "plain". Plain nodes run another program, and may
// support only `write` and `ryw_read`. They issue no client ids, so they cannot deduplicate a
// retried write.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_NODE_IMPLEMENTATION_H_
#define TIDEMARK_CLIENT_CLI_SHELL_NODE_IMPLEMENTATION_H_

#include "client/session_state.h"

namespace tidemark::cli {

class NodeKind {
 public:
  explicit NodeKind(const client::SessionState* session) : session_(session) {}

  bool is_plain() const { return is_confirmed_ || (is_suspected_ && !session_->seen()); }
  bool may_be_plain() const { return is_allowed_; }

  // From now on, treats nodes that cannot issue client ids as non-Tidemark ("plain") nodes.
  void AllowPlain() { is_allowed_ = true; }
  // Assumes non-Tidemark nodes until a reply has a session token, since the nodes may just have
  // been slow.
  void SuspectPlain() { is_suspected_ = true; }
  void ConfirmPlain() { is_confirmed_ = true; }

 private:
  const client::SessionState* const session_;
  bool is_allowed_ = false;
  bool is_suspected_ = false;
  bool is_confirmed_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_NODE_IMPLEMENTATION_H_
