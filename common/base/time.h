// Time for code that has no clock: the caller passes the current time in, real or simulated.
#ifndef TIDEMARK_COMMON_BASE_TIME_H_
#define TIDEMARK_COMMON_BASE_TIME_H_

#include <compare>
#include <cstdint>
#include <limits>

namespace tidemark {

// A span of time, in microseconds.
struct Duration {
  int64_t us = 0;

  static constexpr Duration Millis(int64_t ms) { return Duration{ms * 1000}; }
  constexpr int64_t ToMillis() const { return us / 1000; }
  constexpr auto operator<=>(const Duration&) const = default;
  constexpr Duration operator+(Duration other) const { return Duration{us + other.us}; }
  constexpr Duration operator-(Duration other) const { return Duration{us - other.us}; }
  constexpr Duration operator*(int64_t n) const { return Duration{us * n}; }
  constexpr Duration operator/(int64_t n) const { return Duration{us / n}; }
};

// Returns how long to wait after `failures` failures: `first`, multiplied by `factor` for each
// failure, but at most `longest`.
constexpr Duration ExponentialBackoff(Duration first, Duration longest, uint64_t failures,
                                      int64_t factor = 2) {
  for (; failures > 0 && first < longest; --failures) first = first * factor;
  return first < longest ? first : longest;
}

// A moment on one node's own clock, in microseconds since an arbitrary epoch. It never goes
// backwards.
struct Time {
  int64_t us = 0;

  // Later than every other moment: the deadline when there is nothing to wait for.
  static constexpr Time Never() { return Time{std::numeric_limits<int64_t>::max()}; }
  constexpr auto operator<=>(const Time&) const = default;
  constexpr Time operator+(Duration d) const { return Time{us + d.us}; }
  constexpr Time operator-(Duration d) const { return Time{us - d.us}; }
  constexpr Duration operator-(Time other) const { return Duration{us - other.us}; }
};

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_BASE_TIME_H_
