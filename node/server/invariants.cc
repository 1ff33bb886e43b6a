#include "node/server/invariants.h"

#include <variant>

#include "common/base/assert.h"
#include "node/server/server.h"

namespace tidemark::server {

using protocol::Error;
using protocol::Reason;
using protocol::Reply;

namespace {

void CheckState(const Server& server, const OpenRequests& open) {
  TM_ASSERT(server.applied() <= server.raft().commit_index());
  TM_ASSERT(server.machine().last_applied() <= server.applied().value());
  TM_ASSERT(server.raft().log().base().index <= server.applied());
  TM_ASSERT((open.limited() == 0) == (server.held_bytes() == 0));
  TM_ASSERT(server.has_keys() || !server.raft().leads());
  // A node that does not trust its state has no open requests, because it refuses them.
  TM_ASSERT(server.sound() || open.all() == 0);
  TM_ASSERT(server.fence_reason().empty() || open.all() == 0);
}

// Returns whether an error with this reason depends on the contents of the state machine.
bool ComesOfState(Reason reason) {
  switch (reason) {
    case Reason::kNotAList:
    case Reason::kTooLarge:
    case Reason::kMembershipRefused:
    case Reason::kIndexMismatch:
    case Reason::kDataFull:
    case Reason::kNotAnInteger:
    case Reason::kOverflow:
      return true;
    case Reason::kFollowerBehind:
    case Reason::kLeaderPreferred:
    case Reason::kServedByLeader:
    case Reason::kProvedByToken:
    case Reason::kTokenOtherCluster:
    case Reason::kTokenLostHistory:
    case Reason::kTokenFromFuture:
    case Reason::kNoLeader:
    case Reason::kNotBootstrapped:
    case Reason::kTimedOut:
    case Reason::kOverloaded:
    case Reason::kNotInitialized:
    case Reason::kAlreadyInitialized:
    case Reason::kOutcomeForgotten:
    case Reason::kSeqReused:
    case Reason::kCancelled:
    case Reason::kNoRoom:
    case Reason::kStateDiverged:
    case Reason::kNoQuorum:
    case Reason::kRemoved:
    case Reason::kAccessDenied:
    case Reason::kCompacted:
    case Reason::kStale:
    case Reason::kBehind:
    case Reason::kLevelTooLow:
      return false;
  }
  return false;
}

// Asserts that an error with a `reason` carries no session token, unless the stored data caused the
// error. A new token would replace the client's old one, which is its only means to detect that
// data was lost (docs/protocol.md, Verdicts).
void CheckReply(const Reply& reply) {
  if (!reply.session) return;
  TM_ASSERT(reply.to.in_session);
  const Error* const error = std::get_if<Error>(&reply.body);
  TM_ASSERT(error == nullptr || !error->reason || ComesOfState(*error->reason));
}

void CheckStep(const Server& server, Time now, const Output& out, const CheckedValues& before) {
  TM_ASSERT(server.applied() >= before.applied);
  TM_ASSERT(out.sequence == before.sequence + (out.records.empty() ? 0 : 1));
  TM_ASSERT(out.deadline > now);
  TM_ASSERT(!out.rolled_back || (out.send_now.empty() && out.send_durable.empty()));
  for (const Reply& reply : out.replies) CheckReply(reply);
}

}  // namespace

CheckedValues CheckInvariants(const Server& server, Time now, const Output& out, uint64_t taken,
                              const CheckedValues& before) {
  const OpenRequests open = server.open_requests();
  CheckState(server, open);
  CheckStep(server, now, out, before);
  const uint64_t answered = before.answered + out.replies.size();
  // Each request is open or has been answered, and none has been answered twice.
  TM_ASSERT(taken == answered + open.all());
  return CheckedValues{server.applied(), out.sequence, answered};
}

}  // namespace tidemark::server
