// Returns a validator for a count from `min` to one billion. CLI11's own PositiveNumber prints the
// largest double, with its 309 digits, when it rejects a value.
#ifndef TIDEMARK_COMMON_PROCESS_COUNTS_H_
#define TIDEMARK_COMMON_PROCESS_COUNTS_H_

#include <CLI/CLI.hpp>
#include <cstdint>

namespace tidemark {

inline CLI::Range AtLeast(int64_t min) {
  constexpr int64_t kMax = 1'000'000'000;
  return CLI::Range(min, kMax);
}

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_COUNTS_H_
