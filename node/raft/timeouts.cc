#include "node/raft/timeouts.h"

#include <algorithm>
#include <cstdint>
#include <optional>

namespace tidemark::raft {
namespace {

constexpr Duration kHalfLife = Duration::Millis(5'000);
// What takes longer is rather an outage than slowness, and must not delay a failover without end.
constexpr Duration kLongestMeasured = Duration::Millis(1'500);
constexpr Duration kLongestNeeded = Duration::Millis(5'000);

Duration NeededWith(Duration round_trip, Duration sync) {
  return Duration{round_trip.us * 3 / 2 + sync.us * 5 / 2};
}

}  // namespace

void FadingPeak::Add(Time now, Duration measured) {
  if (measured < At(now)) return;
  peak_ = measured;
  at_ = now;
}

Duration FadingPeak::At(Time now) const {
  const int64_t age = std::max<int64_t>((now - at_).us, 0);
  const int64_t halved = peak_.us >> std::min<int64_t>(age / kHalfLife.us, 62);
  return Duration{halved - halved * (age % kHalfLife.us) / (2 * kHalfLife.us)};
}

void Timeouts::Measure(Time now, Duration took, FadingPeak* peak) const {
  if (adapts_) peak->Add(now, std::min(took, kLongestMeasured));
}

TimeoutRange Timeouts::AtLeast(Duration needed) const {
  if (needed <= least_.min && needed * 2 <= least_.max) return least_;
  return {std::max(least_.min, needed), std::max(least_.max, needed * 2)};
}

TimeoutRange Timeouts::ForSilence(Time now) const {
  return AtLeast(Duration{round_trip(now).us * 3 / 2});
}

TimeoutRange Timeouts::ForPromise(Time now) const { return AtLeast(NeededForPromise(now)); }

Duration Timeouts::ForPromiseOf(Duration round_trip, Duration sync) const {
  const Duration needed =
      NeededWith(std::min(round_trip, kLongestMeasured), std::min(sync, kLongestMeasured));
  return AtLeast(std::min(needed, kLongestNeeded)).max;
}

Duration Timeouts::SlowestSync(Time now) const { return std::max(sync(now), peers_sync_.At(now)); }

// One election may fail by chance, with split votes. Each further one doubles the time.
Duration Timeouts::NeededForPromise(Time now) const {
  Duration needed = NeededWith(round_trip(now), SlowestSync(now));
  for (uint32_t failed = 1; failed < failed_elections_ && needed < kLongestNeeded; ++failed) {
    needed = std::max({needed, least_.min, Duration::Millis(1)}) * 2;
  }
  return std::min(needed, kLongestNeeded);
}

// They count as restored only well below the options, so that figures near these are reported once.
std::optional<Event> Timeouts::TakeEvent(Time now) {
  const Duration needed = NeededForPromise(now);
  const TimeoutRange range = AtLeast(needed);
  if (!reported_ && range != least_) {
    reported_ = true;
    return TimeoutsLengthened{round_trip(now), SlowestSync(now), failed_elections_, range.min,
                              range.max};
  }
  if (!reported_ || AtLeast(needed * 2) != least_) return std::nullopt;
  reported_ = false;
  return TimeoutsRestored{};
}

}  // namespace tidemark::raft
