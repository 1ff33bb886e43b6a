// Writes a value that a cluster can store, but that does not fit into an ordinary request: one that
// came over HTTP, where only key and value count, or a list that has grown by appends.
//
// The requests are compact (client::Call::compact), and a list that is still too long is written in
// parts. There is no room for a write's id, so no request is ever sent twice. There is none for the
// session either, so a read before has the session judged, and a read afterwards advances it.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_LARGE_WRITE_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_LARGE_WRITE_H_

#include <string>

#include "client/client.h"
#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/caller.h"

namespace tidemark::cli {

struct LargeWriteResult {
  bool ok = false;
  bool uncertain = false;                // after a failure: the key may have changed
  client::AttemptsResult attempts = {};  // of the last request
  std::string remark = {};               // after a failure: what the key has now; may be empty
  bool too_large = false;                // for any cluster, so nothing was sent
  bool exists = false;                   // the write's condition has kept the key as it was
};

// Whether the node has refused a request for its length or depth, without an effect.
bool NeedsLargeWrite(const client::AttemptsResult& attempts);

// Each request may take `plan.attempt_timeout`. REQUIRES: an if_index is 0.
LargeWriteResult WriteLarge(const client::Write& write, const client::AttemptsPlan& plan,
                            Caller* caller, client::SessionState* session);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_LARGE_WRITE_H_
