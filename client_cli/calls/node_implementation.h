// Tracks whether the nodes are Tidemark's or third-party ones. Third-party nodes run another
// program, and may support only `write` and `ryw_read`. They issue no client ids, so they cannot
// deduplicate a retried write.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_NODE_IMPLEMENTATION_H_
#define TIDEMARK_CLIENT_CLI_CALLS_NODE_IMPLEMENTATION_H_

#include "client/session_state.h"

namespace tidemark::cli {

class NodeImplementation {
 public:
  explicit NodeImplementation(const client::SessionState* session) : session_(session) {}

  bool is_third_party() const {
    return is_third_party_confirmed_ || (is_third_party_suspected_ && !session_->position());
  }
  bool may_be_third_party() const { return is_third_party_allowed_; }

  // From now on, treats nodes that cannot issue client ids as third-party nodes.
  void AllowThirdParty() { is_third_party_allowed_ = true; }
  // Assumes non-Tidemark nodes until a reply has a session token, since the nodes may just have
  // been slow.
  void SuspectThirdParty() { is_third_party_suspected_ = true; }
  void ConfirmThirdParty() { is_third_party_confirmed_ = true; }

 private:
  const client::SessionState* const session_;
  bool is_third_party_allowed_ = false;
  bool is_third_party_suspected_ = false;
  bool is_third_party_confirmed_ = false;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_NODE_IMPLEMENTATION_H_
