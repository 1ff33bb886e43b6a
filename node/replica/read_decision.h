// The decision table for reads at a read replica. Like server::DecideRyw, it depends on its
// argument only, so tests can try every case.
#ifndef TIDEMARK_NODE_REPLICA_READ_DECISION_H_
#define TIDEMARK_NODE_REPLICA_READ_DECISION_H_

#include <array>
#include <optional>
#include <string_view>

#include "node/server/reads/read_requirements.h"
#include "node/server/reads/staleness.h"

namespace tidemark::replica {

struct ReadSituation {
  // Properties of the read:
  bool prefer_follower = true;
  std::optional<protocol::IfBehind> if_behind;
  bool accepts_stale = false;  // has a nonzero staleness bound and allows stale_if_error
  // The state of the replica's copy:
  bool is_behind = false;                 // the copy lacks an index that the client has seen
  bool is_fresh = true;                   // the copy meets the read's staleness bound
  bool is_within_stale_if_error = false;  // the copy is stale, but within stale_if_error
  bool is_fresh_as_of_arrival = false;
  // Set only for a linearizable read: the state of its read index.
  std::optional<server::ConfirmationStatus> confirmation;
  // The state of the upstreams:
  bool can_forward = true;  // some upstream is known to reach a leader
  bool in_outage = false;   // no upstream has confirmed freshness for too long
  server::WaitLimits<bool> expired_waits;
};

// Why a read is passed on to the upstream, for metrics.
enum class ForwardReason {
  kNoToken,  // a linearizable read for which no read index came in time
  kBehind,   // the read's session token is ahead of the copy
  kOtherPrefix,
  kStale,         // the copy is not known to meet the read's staleness bound
  kNoCopy,        // no usable copy, or the cluster's feature level is too low
  kOtherHistory,  // the read's session token does not match the copy's log history
  kLeaderPreferred,
  kCompacted,  // the poll asks for changes that the replica does not have
};
// Indexed by ForwardReason.
using ForwardCounts = std::array<uint64_t, static_cast<size_t>(ForwardReason::kCompacted) + 1>;

constexpr std::string_view NameOf(ForwardReason reason) {
  switch (reason) {
    case ForwardReason::kNoToken:
      return "no_token";
    case ForwardReason::kBehind:
      return "behind";
    case ForwardReason::kOtherPrefix:
      return "other_prefix";
    case ForwardReason::kStale:
      return "stale";
    case ForwardReason::kNoCopy:
      return "no_copy";
    case ForwardReason::kOtherHistory:
      return "other_history";
    case ForwardReason::kLeaderPreferred:
      return "leader_preferred";
    case ForwardReason::kCompacted:
      return "compacted";
  }
  return "";
}

struct ReadDecision {
  enum class Action {
    kServe,
    kServeStale,
    kWaitForEntries,
    kWaitForFreshness,
    kWaitForConfirmation,
    kForward,
    kRefuseBehind,
    kRefuseStale,
  };
  Action action = Action::kServe;
  ForwardReason reason = ForwardReason::kBehind;  // only for Action::kForward
};

// Decides whether to serve, delay, forward or refuse a read. REQUIRES: a copy is loaded, it covers
// the read's key range, and the read's session token does not contradict its history.
ReadDecision DecideRead(const ReadSituation& situation);

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_READ_DECISION_H_
