// Why a read replica has passed a read on to its upstream, for metrics.
#ifndef TIDEMARK_NODE_REPLICA_FORWARD_REASON_H_
#define TIDEMARK_NODE_REPLICA_FORWARD_REASON_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace tidemark::replica {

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

}  // namespace tidemark::replica

#endif  // TIDEMARK_NODE_REPLICA_FORWARD_REASON_H_
