// The time of day, as far as storage needs it: a snapshot's file says when it was written.
#ifndef TIDEMARK_NODE_STORAGE_SNAPSHOT_WALL_CLOCK_H_
#define TIDEMARK_NODE_STORAGE_SNAPSHOT_WALL_CLOCK_H_

#include <cstdint>
#include <optional>

namespace tidemark::storage {

// Returns the microseconds since 1970, or zero if the time is unknown. Any thread may call it.
using WallClock = uint64_t (*)();
uint64_t SystemWallClock();
// For deterministic runs.
inline uint64_t NoWallClock() { return 0; }

// When a snapshot was written, as its header stores that.
struct SnapshotTime {
  // Rounds up, so that an age is never too high.
  static SnapshotTime FromUnixMicros(uint64_t unix_us);
  // Returns nullopt if either time is unknown, and zero if `now_us` is the earlier one.
  std::optional<uint64_t> AgeMs(uint64_t now_us) const;

  uint32_t unix_seconds = 0;  // zero if unknown, as in the files of releases before 0.16
};

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_SNAPSHOT_WALL_CLOCK_H_
