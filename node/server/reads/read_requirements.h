// How recent a read's data must be, and how long the read may wait for such data.
#ifndef TIDEMARK_NODE_SERVER_READS_READ_REQUIREMENTS_H_
#define TIDEMARK_NODE_SERVER_READS_READ_REQUIREMENTS_H_

#include <algorithm>
#include <optional>

#include "node/server/reads/query.h"

namespace tidemark::server {

struct Demand {
  const protocol::ReadBounds* bounds = nullptr;  // how old the state may be
  Index last_write_index;  // the state must include this entry, and the session token's entry
  bool prefer_follower = true;
  std::optional<Duration> max_wait;  // how long to wait for the state to catch up
  bool explain = false;
};

// A read of any kind, at a node or a read replica. It points into its request.
struct Read {
  Query query;
  Demand demand;
};

inline Read AsRead(const protocol::RywReadRequest& get) {
  return {KeyRead{&get.key, get.meta},
          {&get.bounds, get.last_write_index, get.prefer_follower, get.max_wait, get.explain}};
}
inline Read AsRead(const protocol::ScanRequest& scan) {
  return {QueryIn(scan.scan),
          {&scan.bounds, scan.last_write_index, scan.prefer_follower, scan.max_wait, scan.explain}};
}
inline Read AsRead(const protocol::ReadRequest& get) {
  static constexpr protocol::ReadBounds kLinearizable{.max_staleness = Duration()};
  return {KeyRead{&get.key, get.meta, /*is_plain=*/true}, {&kLinearizable}};
}
// Converts a long poll for changes to a Read. The poll's max_wait normally limits only the wait for
// a change. With `if_behind` set to `wait`, it also limits the wait for missing entries.
inline Read AsRead(const protocol::ChangesRequest& poll) {
  Read read{&poll.watch, {&poll.bounds, poll.last_write_index}};
  if (poll.bounds.if_behind == protocol::IfBehind::kWait && poll.max_wait > Duration())
    read.demand.max_wait = poll.max_wait;
  return read;
}
// Returns nullopt if the request is not a read.
inline std::optional<Read> ReadIn(const protocol::RequestBody& request) {
  const auto of = [](const auto& body) -> std::optional<Read> {
    if constexpr (requires { AsRead(body); }) return AsRead(body);
    return std::nullopt;
  };
  return std::visit(of, request);
}

// Why a read is forwarded upstream (to the leader, or from a read replica to its source). When the
// upstream connection has a backlog, only kLag reads are limited to a share of the bandwidth.
enum class ForwardCause {
  kLag,            // the local data is behind the read's required index
  kClientsChoice,  // the local data lags, and the client set max_wait or asked for a redirect
  kOnlyUpstream,   // the read must go upstream even if the local data is up to date
};

// Returns why a read is being forwarded. Applies only to reads of keys that this node or replica
// also stores.
inline ForwardCause CauseOfForward(const Demand& demand) {
  if (!demand.prefer_follower) return ForwardCause::kOnlyUpstream;
  const bool chose = demand.max_wait || demand.bounds->if_behind == protocol::IfBehind::kRedirect;
  return chose ? ForwardCause::kClientsChoice : ForwardCause::kLag;
}

// The three time limits of a read that cannot be served yet.
template <typename T>
struct Waits {
  T before_redirect{};  // after this the read is forwarded, unless `if_behind` forbids it
  T client_max{};       // the request's own max_wait_ms
  T for_freshness{};    // after this a read that is still too stale fails
};

inline Waits<bool> EndedBy(Time now, const Waits<Time>& ends) {
  return {now >= ends.before_redirect, now >= ends.client_max, now >= ends.for_freshness};
}

// Returns the first of `times` that is later than `after`, or Never.
inline Time FirstAfter(Time after, std::initializer_list<Time> times) {
  Time first = Time::Never();
  for (const Time time : times) first = time > after ? std::min(first, time) : first;
  return first;
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_READ_REQUIREMENTS_H_
