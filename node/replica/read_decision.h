// The decision table for reads at a read replica. Like server::DecideRyw, it depends on its
// argument only, so tests can try every case.
#ifndef TIDEMARK_NODE_REPLICA_READ_DECISION_H_
#define TIDEMARK_NODE_REPLICA_READ_DECISION_H_

#include <array>
#include <optional>
#include <string_view>

#include "node/server/reads/demand.h"
#include "node/server/reads/staleness.h"

namespace tidemark::replica {

struct ReadSituation {
  // Of the read:
  bool prefer_follower = true;
  std::optional<protocol::IfBehind> if_behind;
  bool accepts_stale = false;  // it has a bound above zero, and stale_if_error
  // Of the copy:
  bool behind = false;         // it lacks an index that the client has seen
  bool fresh = true;           // it is as fresh as the read's bound demands
  bool stale_will_do = false;  // its age is within stale_if_error
  bool has_all_before_arrival = false;
  std::optional<server::Confirmation> confirmation;  // if the read is linearizable
  // Of the upstreams:
  bool can_forward = true;  // one is known to reach a leader
  bool in_outage = false;   // the freshness has not been renewed for long
  server::Waits<bool> ended;
};

// Why a read is passed on to the upstream, for metrics.
enum class ForwardReason {
  kNoToken,  // it is linearizable, and no upstream has confirmed the copy in time
  kBehind,   // its session is ahead of the copy
  kOtherPrefix,
  kStale,         // the copy is not known to be within its staleness bound
  kNoCopy,        // there is none yet, or the cluster's level is too low for the read
  kOtherHistory,  // the copy cannot place its session
  kLeaderPreferred,
  kCompacted,  // it asks for changes that the replica does not have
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
  ForwardReason reason = ForwardReason::kBehind;  // of kForward
};

// REQUIRES: there is a copy, it has the read's keys, and the read's session may lie in its history.
ReadDecision DecideRead(const ReadSituation& situation);

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_READ_DECISION_H_
