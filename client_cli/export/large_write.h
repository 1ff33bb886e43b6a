// Writes a value that a cluster can store, but that is too large for an ordinary request. Such a
// value was written over HTTP, which has less overhead, or is a list grown by appends.
//
// The requests are compact (client::Call::is_compact), and a list that is still too long is written
// in parts. The requests have no space for a write id, so they are never retried. They have no
// session token either, so a read beforehand validates the session, and a read afterwards advances
// it.
#ifndef TIDEMARK_CLIENT_CLI_EXPORT_LARGE_WRITE_H_
#define TIDEMARK_CLIENT_CLI_EXPORT_LARGE_WRITE_H_

#include <string>

#include "client/core.h"
#include "client/session_state.h"
#include "client_cli/calls/caller.h"
#include "client_cli/export/key_line.h"

namespace tidemark::cli {

struct LargeWriteResult {
  bool ok = false;
  bool may_have_changed_key = false;     // after a failure: the key may have changed
  client::AttemptsResult attempts = {};  // the result of the last request
  std::string key_state_note = {};       // after a failure: describes the key's state; may be empty
  bool is_too_large = false;             // too large for any cluster, so nothing was sent
  bool key_existed = false;  // the key already existed, so the conditional write left it unchanged
};

// Whether the node rejected the request, with no effect, as too long or as malformed (which may
// mean nested too deeply).
bool NeedsLargeWrite(const client::AttemptsResult& attempts);

// Performs the oversized write. Each request may take up to `plan.attempt_timeout`.
LargeWriteResult WriteLargeValue(const ImportedKey& imported, const client::AttemptsPlan& plan,
                                 Caller* caller, client::SessionState* session);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_EXPORT_LARGE_WRITE_H_
