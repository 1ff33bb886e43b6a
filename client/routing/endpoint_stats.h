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
inline constexpr Duration kEndless{INT64_MAX / 4};
inline constexpr Time kLongAgo{INT64_MIN / 4};
// Two endpoints count as equally near if their round trips differ by at most this much.
inline constexpr Duration kMargin = Duration::Millis(15);
// Added to the round trip of an endpoint that serves stale data, so that any endpoint with fresh
// data is preferred.
inline constexpr Duration kStaleHandicap = Duration::Millis(60'000);

inline Duration Plus(Duration a, Duration b) { return std::min(Duration{a.us + b.us}, kEndless); }
inline Duration WithMargin(Duration time) { return Plus(time, kMargin); }

// The kinds of call are tracked separately, because an endpoint may accept an access token for one
// kind and refuse it for another. kOpen requests a client id.
enum class CallKind { kRead, kWrite, kOpen };

struct ProbeAnswer {
  enum class Health {
    kReady,
    kStale,  // the endpoint serves only stale data, as allowed by stale-if-error
    kUnready,
    kSilent,
  };
  Health health = Health::kSilent;
  Duration round_trip = kEndless;
  ClusterId cluster = {};
  bool has_leader = false;
  bool is_replica = false;
  bool is_successor = false;  // `cluster` was restored or forced from the client's cluster
};

// An exponential backoff timer. Begin starts a wait that lasts `least`. But if the previous wait
// ended less than a minute ago, the duration doubles each time, up to 32 s.
class Backoff {
 public:
  explicit Backoff(Duration least) : least_(least) {}

  Time until() const { return until_; }
  void Begin(Time now);
  void End(Time now) { until_ = std::min(until_, now); }
  void Forget() { until_ = kLongAgo; }

 private:
  Duration least_;
  uint64_t repeats_ = 0;
  Time until_ = kLongAgo;
};

struct Evidence {
  size_t at = 0;
  size_t rank = 0;  // the position of the endpoint's host in the client's list
  double lot = 0;   // a fixed random tie-breaker, so that clients probe different endpoints
  // The round-trip times of the last two probes. A probe that found the endpoint unready, or got no
  // answer, counts as kEndless. Router::Failed sets both to kEndless.
  Duration older = kEndless;
  Duration newer = kEndless;
  bool is_probed = false;
  Duration unloaded = kEndless;  // the shortest round trip of any probe
  bool lags = false;             // the endpoint answered the last probe, but was not ready
  bool is_stale = false;
  bool is_replica = false;
  Time answered_at = kLongAgo;
  // When a probe or an attempt last got no answer. Reset to kLongAgo when a probe is answered.
  Time silent_at = kLongAgo;
  Time forwards_until = kLongAgo;
  Backoff failing{Duration::Millis(2'000)};
  // A delay that real reads see here but probes do not. Comparisons of endpoints add it to the
  // round-trip time, until `handicapped` expires or a sampled read has no long wait.
  Duration handicap_of_reads = {};
  Backoff handicapped{Duration::Millis(16'000)};
  std::set<CallKind> accepted = {};
  Time denied_at = kLongAgo;

  bool is_ready() const { return newer < kEndless; }
  Duration handicap() const { return is_stale ? kStaleHandicap : handicap_of_reads; }
  Duration best() const { return Plus(std::min(older, newer), handicap()); }
  Duration worst() const { return Plus(std::max(older, newer), handicap()); }
  bool IsUsable(Time now) const {
    return is_ready() && now >= std::max(forwards_until, failing.until());
  }
  void Probed(const ProbeAnswer& answer, Time now);
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ROUTING_ENDPOINT_STATS_H_
