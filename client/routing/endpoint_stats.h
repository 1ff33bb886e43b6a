// What a client knows about the latency and health of one endpoint. An endpoint is a single address
// of a host in the client's list.
#ifndef TIDEMARK_CLIENT_ROUTING_ENDPOINT_STATS_H_
#define TIDEMARK_CLIENT_ROUTING_ENDPOINT_STATS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>

#include "common/base/time.h"
#include "protocol/ids.h"

namespace tidemark::client {

// Stand-ins for infinity. They are small enough to be added without overflow.
inline constexpr Duration kInfiniteDuration{INT64_MAX / 4};
inline constexpr Time kDistantPast{INT64_MIN / 4};
// Two endpoints count as equally near if their round trips differ by at most this much.
inline constexpr Duration kRttTolerance = Duration::Millis(15);
// Added to the round trip of an endpoint that serves stale data, so that any endpoint with fresh
// data is preferred.
inline constexpr Duration kStalePenalty = Duration::Millis(60'000);

inline Duration SaturatingAdd(Duration a, Duration b) {
  return std::min(Duration{a.us + b.us}, kInfiniteDuration);
}
inline Duration AddRttTolerance(Duration rtt) { return SaturatingAdd(rtt, kRttTolerance); }

// The kinds of call are tracked separately, because an endpoint may accept an access token for one
// kind and refuse it for another. kRegister requests a client id.
enum class CallKind { kRead, kWrite, kRegister };

struct ProbeResult {
  enum class Health {
    kReady,
    kStale,  // the endpoint serves only stale data, as allowed by stale-if-error
    kUnready,
    kSilent,
  };
  Health health = Health::kSilent;
  Duration round_trip = kInfiniteDuration;
  ClusterId cluster = {};
  bool has_leader = false;
  bool is_replica = false;
  bool is_successor = false;  // `cluster` was restored or forced from the client's cluster
};

// An exponential backoff timer. StartWait starts a wait that lasts `min_delay`. But if the previous
// wait ended less than a minute ago, the duration doubles each time, up to 32 s.
class Backoff {
 public:
  explicit Backoff(Duration min_delay) : min_delay_(min_delay) {}

  Time ends_at() const { return ends_at_; }
  void StartWait(Time now);
  void Expire(Time now) { ends_at_ = std::min(ends_at_, now); }
  void Reset() { ends_at_ = kDistantPast; }

 private:
  Duration min_delay_;
  uint64_t repeat_count_ = 0;
  Time ends_at_ = kDistantPast;
};

struct EndpointStats {
  size_t id = 0;
  size_t rank = 0;         // the position of the endpoint's host in the client's list
  double tie_breaker = 0;  // fixed and random, so that clients probe different endpoints
  // The round-trip times of the last two probes. A probe that found the endpoint unready, or got no
  // answer, counts as kInfiniteDuration. Router::OnAttemptFailed sets both to kInfiniteDuration.
  Duration previous_rtt = kInfiniteDuration;
  Duration latest_rtt = kInfiniteDuration;
  bool was_probed = false;
  Duration min_rtt = kInfiniteDuration;  // the shortest round trip of any probe
  bool is_lagging = false;               // the endpoint answered the last probe, but was not ready
  bool is_stale = false;
  bool is_replica = false;
  Time last_answer_at = kDistantPast;
  // When a probe or an attempt last got no answer. Reset to kDistantPast when a probe is answered.
  Time unanswered_at = kDistantPast;
  Time avoid_as_forwarder_until = kDistantPast;
  Backoff failure_backoff{Duration::Millis(2'000)};
  // A delay that real reads see here but probes do not. Comparisons of endpoints add it to the
  // round-trip time, until `penalty_backoff` expires or a sampled read has no long wait.
  Duration read_penalty = {};
  Backoff penalty_backoff{Duration::Millis(16'000)};
  std::set<CallKind> accepted_call_kinds = {};
  Time denied_at = kDistantPast;

  bool is_ready() const { return latest_rtt < kInfiniteDuration; }
  Duration latency_penalty() const { return is_stale ? kStalePenalty : read_penalty; }
  Duration best_latency() const {
    return SaturatingAdd(std::min(previous_rtt, latest_rtt), latency_penalty());
  }
  Duration worst_latency() const {
    return SaturatingAdd(std::max(previous_rtt, latest_rtt), latency_penalty());
  }
  bool IsUsable(Time now) const {
    return is_ready() && now >= std::max(avoid_as_forwarder_until, failure_backoff.ends_at());
  }
  void RecordProbe(const ProbeResult& result, Time now);
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_ENDPOINT_STATS_H_
