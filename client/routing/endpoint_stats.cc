#include "client/routing/endpoint_stats.h"

#include <utility>

namespace tidemark::client {

void Backoff::Begin(Time now) {
  constexpr Duration kMaxBackoff = Duration::Millis(32'000);
  constexpr Duration kForgiveAfter = Duration::Millis(60'000);
  repeats_ = now < until_ + kForgiveAfter ? repeats_ + 1 : 0;
  until_ = now + ExponentialBackoff(least_, kMaxBackoff, repeats_);
}

void Evidence::Probed(const ProbeAnswer& answer, Time now) {
  using Health = ProbeAnswer::Health;
  const bool is_silent = answer.health == Health::kSilent;
  lags = answer.health == Health::kUnready;
  is_stale = answer.health == Health::kStale;
  const Duration time = is_silent || lags ? kEndless : answer.round_trip;
  older = std::exchange(is_probed, true) ? newer : time;
  newer = time;
  unloaded = std::min(unloaded, answer.round_trip);
  if (now >= handicapped.until()) handicap_of_reads = {};
  silent_at = is_silent ? now : kLongAgo;
  answered_at = is_silent ? kLongAgo : now;
  if (!is_silent) is_replica = answer.is_replica;
}

}  // namespace tidemark::client
