// The arithmetic of staleness bounds, for nodes and read replicas.
#ifndef TIDEMARK_NODE_SERVER_READS_STALENESS_H_
#define TIDEMARK_NODE_SERVER_READS_STALENESS_H_

#include <optional>

#include "common/base/time.h"
#include "protocol/requests.h"

namespace tidemark::server {

// Returns what may pass on this node's clock within `bound`. The clock may be a tenth too slow.
constexpr Duration OnOwnClock(Duration bound) { return Duration{bound.us - bound.us / 10}; }

// For a read with these `bounds` during an outage. Returns the bounds of its reply, or nullopt if
// it may not be answered from a state that was last fresh at `fresh_as_of`.
inline std::optional<protocol::ReadBounds> StaleBounds(protocol::ReadBounds bounds,
                                                       std::optional<Time> fresh_as_of, Time now) {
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
