#include "node/server/invariants.h"

#include <variant>

#include "common/base/assert.h"
#include "node/server/server.h"

namespace tidemark::server {

using protocol::Error;
using protocol::Reason;
using protocol::Reply;

namespace {

void CheckState(const Server& server, const PendingRequestCounts& pending) {
  TM_ASSERT(server.applied_index() <= server.raft().commit_index());
  TM_ASSERT(server.machine().last_applied() <= server.applied_index().value());
  TM_ASSERT(server.raft().log().base().index <= server.applied_index());
  TM_ASSERT((pending.limited_total() == 0) == (server.pending_bytes() == 0));
  TM_ASSERT(server.has_keys() || !server.raft().is_leader());
  // A node that does not trust its state has no pending requests, because it refuses them.
  TM_ASSERT(server.is_state_trusted() || pending.total() == 0);
  TM_ASSERT(server.fence_reason().empty() || pending.total() == 0);
}

// Returns whether an error with this reason depends on the contents of the state machine.
bool DependsOnState(Reason reason) {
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
  TM_ASSERT(reply.to.has_session);
  const Error* const error = std::get_if<Error>(&reply.body);
  TM_ASSERT(error == nullptr || !error->reason || DependsOnState(*error->reason));
}

void CheckStep(const Server& server, Time now, const Output& out,
               const InvariantBaseline& previous) {
  TM_ASSERT(server.applied_index() >= previous.applied_index);
  TM_ASSERT(out.batch_number == previous.batch_number + (out.records.empty() ? 0 : 1));
  TM_ASSERT(out.deadline > now);
  TM_ASSERT(!out.is_rolled_back ||
            (out.immediate_messages.empty() && out.durable_messages.empty()));
  for (const Reply& reply : out.replies) CheckReply(reply);
}

}  // namespace

InvariantBaseline CheckInvariants(const Server& server, Time now, const Output& out,
                                  uint64_t received_count, const InvariantBaseline& previous) {
  const PendingRequestCounts pending = server.pending_requests();
  CheckState(server, pending);
  CheckStep(server, now, out, previous);
  const uint64_t reply_count = previous.reply_count + out.replies.size();
  // Each request is pending or has been answered, and none has been answered twice.
  TM_ASSERT(received_count == reply_count + pending.total());
  return InvariantBaseline{server.applied_index(), out.batch_number, reply_count};
}

}  // namespace tidemark::server
