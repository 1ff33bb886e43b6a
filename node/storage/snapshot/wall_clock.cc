#include "node/storage/snapshot/wall_clock.h"

#include <algorithm>

#include "absl/time/clock.h"
#include "absl/time/time.h"

namespace tidemark::storage {

uint64_t SystemWallClock() {
  return static_cast<uint64_t>(std::max<int64_t>(absl::ToUnixMicros(absl::Now()), 0));
}

SnapshotTime SnapshotTime::FromUnixMicros(uint64_t unix_us) {
  const uint64_t seconds = (unix_us + 999'999) / 1'000'000;
  return {seconds <= UINT32_MAX ? static_cast<uint32_t>(seconds) : 0};
}

std::optional<uint64_t> SnapshotTime::AgeMs(uint64_t now_us) const {
  if (unix_seconds == 0 || now_us == 0) return std::nullopt;
  const uint64_t written_ms = uint64_t{unix_seconds} * 1'000;
  return std::max(now_us / 1'000, written_ms) - written_ms;
}

}  // namespace tidemark::storage
