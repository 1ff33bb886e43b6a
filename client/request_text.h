// Writes requests as the bodies of messages, without `msg_id`, `once` and `session`.
#ifndef TIDEMARK_CLIENT_REQUEST_TEXT_H_
#define TIDEMARK_CLIENT_REQUEST_TEXT_H_

#include <cstdint>
#include <string>

#include "client/client.h"
#include "client/core.h"
#include "client/session_state.h"

namespace tidemark::client {

// Return calls of `session` that only lack their plan. With `wait`, a ChangeMember is answered when
// it is carried out.
Call CallOf(const WriteRequest& request, SessionState* session, bool wait = false);
Call CallOf(const ReadRequest& request, SessionState* session);
Call CallOf(const Fate& request, SessionState* session);

// Nodes ignore a session in these.
std::string TextOf(const ListMembers& request);
std::string TextOf(const TransferLeader& request);

// Returns the index that a node must have applied to serve a RywRead, as the node computes it; 0
// for a Read, which needs whatever is committed.
uint64_t NeedOf(const ReadRequest& request, const SessionState& session);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_REQUEST_TEXT_H_
