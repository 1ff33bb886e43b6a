// The arithmetic of staleness bounds, for nodes and read replicas.
#ifndef TIDEMARK_NODE_SERVER_READS_STALENESS_H_
#define TIDEMARK_NODE_SERVER_READS_STALENESS_H_

#include <algorithm>
#include <cstdint>
#include <optional>

#include "common/base/time.h"
#include "protocol/requests.h"

namespace tidemark::server {

// A clock time plus a step number. The number orders steps that have the same clock time, because a
// write may be acknowledged between them. A read index request is sent when its step ends, so it
// comes after all client requests of that step.
struct StepTime {
  Time time;
  uint64_t step_number = 0;
  auto operator<=>(const StepTime&) const = default;
};

// Whether a state is known to include all writes that were acknowledged before a StepTime.
enum class ConfirmationStatus { kConfirmed, kPending, kUnavailable };

// How long the node keeps requesting read indexes after the last read with a staleness bound.
inline constexpr Duration kRenewalPeriod = Duration::Millis(5'000);
// The number of read index requests within one staleness bound. Four leave time for a slow answer,
// or for a lost one.
inline constexpr int64_t kRenewalsPerBound = 4;
inline constexpr Duration kMinRenewalInterval = Duration::Millis(10);

inline constexpr Duration kMaxWaitForChanges = Duration::Millis(60'000);

// Returns how often a long poll with this staleness bound is checked. The check renews the node's
// read index, and tells the client if its node or replica is cut off.
constexpr Duration WatcherCheckInterval(Duration bound) {
  return std::clamp(bound, Duration::Millis(500), Duration::Millis(4'000));
}

// Converts `bound` to a duration on this node's clock, which may run up to a tenth too slow.
constexpr Duration WithClockDriftMargin(Duration bound) {
  return Duration{bound.us - bound.us / 10};
}

// Decides whether a read with these `bounds` may be answered during an outage, from a state that
// was last fresh at `fresh_as_of`. Returns the bounds for its reply, or nullopt if it may not.
inline std::optional<protocol::ReadBounds> BoundsForStaleReply(protocol::ReadBounds bounds,
                                                               std::optional<Time> fresh_as_of,
                                                               Time now) {
  if (!bounds.stale_if_error || bounds.max_staleness <= Duration()) return std::nullopt;
  std::optional<Duration> age;
  if (fresh_as_of) age = Duration::Millis(((now - *fresh_as_of).us + 899) / 900);
  if (age.value_or(protocol::kAnyAge) > *bounds.stale_if_error) return std::nullopt;
  bounds.max_staleness.reset();
  bounds.stale = protocol::Staleness{age};
  return bounds;
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_STALENESS_H_
