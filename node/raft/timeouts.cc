#include "node/raft/timeouts.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace tidemark::raft {
namespace {

constexpr Duration kHalfLife = Duration::Millis(5'000);
// Measurements are capped, because a longer delay is an outage rather than slowness, and must not
// delay failover indefinitely.
constexpr Duration kMaxMeasured = Duration::Millis(1'500);
constexpr Duration kMaxNeeded = Duration::Millis(5'000);

Duration NeededWith(Duration round_trip, Duration sync) {
  return Duration{round_trip.us * 3 / 2 + sync.us * 5 / 2};
}

}  // namespace

void DecayingMax::Add(Time now, Duration measured) {
  if (measured < At(now)) return;
  peak_ = measured;
  at_ = now;
}

Duration DecayingMax::At(Time now) const {
  const int64_t age = std::max<int64_t>((now - at_).us, 0);
  const int64_t halved = peak_.us >> std::min<int64_t>(age / kHalfLife.us, 62);
  return Duration{halved - halved * (age % kHalfLife.us) / (2 * kHalfLife.us)};
}

void Timeouts::Measure(Time now, Duration took, DecayingMax* peak) {
  peak->Add(now, std::min(took, kMaxMeasured));
}

TimeoutRange Timeouts::AtLeast(Duration needed) const {
  if (needed <= min_.min && needed * 2 <= min_.max) return min_;
  return {std::max(min_.min, needed), std::max(min_.max, needed * 2)};
}

TimeoutRange Timeouts::ForSilence(Time now) const {
  return AtLeast(Duration{round_trip(now).us * 3 / 2});
}

TimeoutRange Timeouts::ForDurableReply(Time now) const {
  return AtLeast(NeededForDurableReply(now));
}

Duration Timeouts::ForDurableReplyOf(Duration round_trip, Duration sync) const {
  const Duration needed =
      NeededWith(std::min(round_trip, kMaxMeasured), std::min(sync, kMaxMeasured));
  return AtLeast(std::min(needed, kMaxNeeded)).max;
}

Duration Timeouts::SlowestSync(Time now) const { return std::max(sync(now), peers_sync_.At(now)); }

// One election may fail by chance, through a split vote. Each further failure doubles the timeout,
// up to kMaxNeeded.
Duration Timeouts::NeededForDurableReply(Time now) const {
  Duration needed = NeededWith(round_trip(now), SlowestSync(now));
  for (uint32_t failed = 1; failed < failed_elections_ && needed < kMaxNeeded; ++failed) {
    needed = std::max({needed, min_.min, Duration::Millis(1)}) * 2;
  }
  return std::min(needed, kMaxNeeded);
}

// Returns an event when the timeouts become longer or normal again. To avoid flapping, they count
// as normal only once the configured timeouts would suffice for twice the needed time.
std::optional<Event> Timeouts::TakeEvent(Time now) {
  const Duration needed = NeededForDurableReply(now);
  const TimeoutRange range = AtLeast(needed);
  if (!reported_ && range != min_) {
    reported_ = true;
    return TimeoutsLengthened{round_trip(now), SlowestSync(now), failed_elections_, range.min,
                              range.max};
  }
  if (!reported_ || AtLeast(needed * 2) != min_) return std::nullopt;
  reported_ = false;
  return TimeoutsRestored{};
}

}  // namespace tidemark::raft
