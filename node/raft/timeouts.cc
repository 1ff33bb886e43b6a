#include "node/raft/timeouts.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace tidemark::raft {
namespace {

constexpr Duration kHalfLife = Duration::Millis(5'000);
// Measurements are capped, because a longer delay is an outage rather than slowness, and must not
// delay failover indefinitely.
constexpr Duration kMaxLatencySample = Duration::Millis(1'500);
constexpr Duration kMaxRequiredReplyTime = Duration::Millis(5'000);

Duration RequiredReplyTime(Duration round_trip, Duration sync_time) {
  return Duration{round_trip.us * 3 / 2 + sync_time.us * 5 / 2};
}

}  // namespace

void DecayingMax::AddSample(Time now, Duration sample) {
  if (sample < ValueAt(now)) return;
  peak_ = sample;
  peak_time_ = now;
}

Duration DecayingMax::ValueAt(Time now) const {
  const int64_t age_us = std::max<int64_t>((now - peak_time_).us, 0);
  const int64_t halved_peak_us = peak_.us >> std::min<int64_t>(age_us / kHalfLife.us, 62);
  return Duration{halved_peak_us - halved_peak_us * (age_us % kHalfLife.us) / (2 * kHalfLife.us)};
}

void Timeouts::RecordSample(Time now, Duration duration, DecayingMax* peak) {
  peak->AddSample(now, std::min(duration, kMaxLatencySample));
}

TimeoutRange Timeouts::RangeCovering(Duration required_time) const {
  if (required_time <= configured_range_.min && required_time * 2 <= configured_range_.max) {
    return configured_range_;
  }
  return {std::max(configured_range_.min, required_time),
          std::max(configured_range_.max, required_time * 2)};
}

TimeoutRange Timeouts::ContactTimeout(Time now) const {
  return RangeCovering(Duration{round_trip(now).us * 3 / 2});
}

TimeoutRange Timeouts::DurableReplyTimeout(Time now) const {
  return RangeCovering(RequiredDurableReplyTime(now));
}

Duration Timeouts::MaxDurableReplyTimeout(Duration round_trip, Duration sync_time) const {
  const Duration required_time = RequiredReplyTime(std::min(round_trip, kMaxLatencySample),
                                                   std::min(sync_time, kMaxLatencySample));
  return RangeCovering(std::min(required_time, kMaxRequiredReplyTime)).max;
}

Duration Timeouts::MaxSyncLatency(Time now) const {
  return std::max(sync_latency(now), peer_sync_latency_.ValueAt(now));
}

// One election may fail by chance, through a split vote. Each further failure doubles the timeout,
// up to kMaxRequiredReplyTime.
Duration Timeouts::RequiredDurableReplyTime(Time now) const {
  Duration required_time = RequiredReplyTime(round_trip(now), MaxSyncLatency(now));
  for (uint32_t failure_count = 1;
       failure_count < failed_elections_ && required_time < kMaxRequiredReplyTime;
       ++failure_count) {
    required_time = std::max({required_time, configured_range_.min, Duration::Millis(1)}) * 2;
  }
  return std::min(required_time, kMaxRequiredReplyTime);
}

// Returns an event when the timeouts become longer or normal again. To avoid flapping, they count
// as normal only once the configured timeouts would suffice for twice the required time.
std::optional<Event> Timeouts::TakeEvent(Time now) {
  const Duration required_time = RequiredDurableReplyTime(now);
  const TimeoutRange range = RangeCovering(required_time);
  if (!has_reported_raise_ && range != configured_range_) {
    has_reported_raise_ = true;
    return TimeoutsLengthened{round_trip(now), MaxSyncLatency(now), failed_elections_, range.min,
                              range.max};
  }
  if (!has_reported_raise_ || RangeCovering(required_time * 2) != configured_range_) {
    return std::nullopt;
  }
  has_reported_raise_ = false;
  return TimeoutsRestored{};
}

}  // namespace tidemark::raft
