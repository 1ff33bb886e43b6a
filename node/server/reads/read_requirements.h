// How recent a read's data must be, and how long the read may wait for such data.
#ifndef TIDEMARK_NODE_SERVER_READS_READ_REQUIREMENTS_H_
#define TIDEMARK_NODE_SERVER_READS_READ_REQUIREMENTS_H_

#include <algorithm>
#include <optional>

#include "node/server/reads/query.h"

namespace tidemark::server {

struct ReadRequirements {
  const protocol::ReadBounds* bounds = nullptr;  // how old the state may be
  Index last_write_index;  // the state must include this entry, and the session token's entry
  bool prefer_follower = true;
  std::optional<Duration> max_wait;  // how long to wait for the state to catch up
  bool explain = false;
};

// A read of any kind, at a node or a read replica. It points into its request.
struct Read {
  Query query;
  ReadRequirements requirements;
};

inline Read AsRead(const protocol::RywReadRequest& request) {
  return {KeyRead{&request.key, request.meta},
          {&request.bounds, request.last_write_index, request.prefer_follower, request.max_wait,
           request.explain}};
}
inline Read AsRead(const protocol::ScanRequest& scan) {
  return {QueryIn(scan.selection),
          {&scan.bounds, scan.last_write_index, scan.prefer_follower, scan.max_wait, scan.explain}};
}
inline Read AsRead(const protocol::ReadRequest& request) {
  static constexpr protocol::ReadBounds kLinearizable{.max_staleness = Duration()};
  return {KeyRead{&request.key, request.meta, /*is_plain_read=*/true}, {&kLinearizable}};
}
// Converts a long poll for changes to a Read. The poll's max_wait normally limits only the wait for
// a change. With `if_behind` set to `wait`, it also limits the wait for missing entries.
inline Read AsRead(const protocol::ChangesRequest& poll) {
  Read read{&poll.watch, {&poll.bounds, poll.last_write_index}};
  if (poll.bounds.if_behind == protocol::IfBehind::kWait && poll.max_wait > Duration()) {
    read.requirements.max_wait = poll.max_wait;
  }
  return read;
}
// Returns nullopt if the request is not a read.
inline std::optional<Read> ReadIn(const protocol::RequestBody& request) {
  const auto to_read = [](const auto& body) -> std::optional<Read> {
    if constexpr (requires { AsRead(body); }) return AsRead(body);
    return std::nullopt;
  };
  return std::visit(to_read, request);
}

// Why a read is forwarded upstream (to the leader, or from a read replica to its source). When the
// upstream connection has a backlog, only kLocalLag reads are limited to a share of the bandwidth.
enum class ForwardCause {
  kLocalLag,      // the local data is behind the read's `min_index`
  kClientChoice,  // the local data lags, and the client set max_wait or asked for a redirect
  kOnlyUpstream,  // the read must go upstream even if the local data is up to date
};

// Returns why a read is being forwarded. Applies only to reads of keys that this node or replica
// also stores.
inline ForwardCause ForwardCauseFor(const ReadRequirements& requirements) {
  if (!requirements.prefer_follower) return ForwardCause::kOnlyUpstream;
  const bool is_client_choice =
      requirements.max_wait || requirements.bounds->if_behind == protocol::IfBehind::kRedirect;
  return is_client_choice ? ForwardCause::kClientChoice : ForwardCause::kLocalLag;
}

// The three time limits of a read that cannot be served yet.
template <typename T>
struct WaitLimits {
  T redirect_wait{};    // after this the read is forwarded, unless `if_behind` forbids it
  T client_max_wait{};  // the request's own max_wait_ms
  T freshness_wait{};   // after this a read that is still too stale fails
};

inline WaitLimits<bool> ExpiredLimits(Time now, const WaitLimits<Time>& deadlines) {
  return {now >= deadlines.redirect_wait, now >= deadlines.client_max_wait,
          now >= deadlines.freshness_wait};
}

// Returns the first of `times` that is later than `after`, or Never.
inline Time FirstTimeAfter(Time after, std::initializer_list<Time> times) {
  Time earliest = Time::Never();
  for (const Time time : times) earliest = time > after ? std::min(earliest, time) : earliest;
  return earliest;
}

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_READ_REQUIREMENTS_H_
