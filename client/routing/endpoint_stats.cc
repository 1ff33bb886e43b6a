#include "client/routing/endpoint_stats.h"

#include <utility>

namespace tidemark::client {

void Backoff::StartWait(Time now) {
  constexpr Duration kMaxBackoff = Duration::Millis(32'000);
  constexpr Duration kBackoffResetAfter = Duration::Millis(60'000);
  repeat_count_ = now < ends_at_ + kBackoffResetAfter ? repeat_count_ + 1 : 0;
  ends_at_ = now + ExponentialBackoff(min_delay_, kMaxBackoff, repeat_count_);
}

void EndpointStats::RecordProbe(const ProbeResult& result, Time now) {
  using Health = ProbeResult::Health;
  const bool is_silent = result.health == Health::kSilent;
  is_lagging = result.health == Health::kUnready;
  is_stale = result.health == Health::kStale;
  const Duration rtt = is_silent || is_lagging ? kInfiniteDuration : result.round_trip;
  previous_rtt = std::exchange(was_probed, true) ? latest_rtt : rtt;
  latest_rtt = rtt;
  min_rtt = std::min(min_rtt, result.round_trip);
  if (now >= penalty_backoff.ends_at()) read_penalty = {};
  unanswered_at = is_silent ? now : kDistantPast;
  last_answer_at = is_silent ? kDistantPast : now;
  if (!is_silent) is_replica = result.is_replica;
}

}  // namespace tidemark::client
