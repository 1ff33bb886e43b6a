// Whether the nodes are Tidemark's or plain ones, as far as the session has found out. Plain nodes
// are another program's, and may know only `write` and `ryw_read`. They have no `open`, so they
// cannot recognise a write that is sent twice.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_NODE_KIND_H_
#define TIDEMARK_CLIENT_CLI_SHELL_NODE_KIND_H_

#include "client/session_state.h"

namespace tidemark::cli {

class NodeKind {
 public:
  explicit NodeKind(const client::SessionState* session) : session_(session) {}

  bool is_plain() const { return is_confirmed_ || (is_suspected_ && !session_->seen()); }
  bool may_be_plain() const { return is_allowed_; }

  // From now on, nodes that refuse `open` as unknown are taken for plain ones.
  void AllowPlain() { is_allowed_ = true; }
  // Holds until a reply has a session token, because Tidemark's nodes may just have been slow.
  void SuspectPlain() { is_suspected_ = true; }
  void ConfirmPlain() { is_confirmed_ = true; }

 private:
  const client::SessionState* const session_;
  bool is_allowed_ = false;
  bool is_suspected_ = false;
  bool is_confirmed_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_NODE_KIND_H_
