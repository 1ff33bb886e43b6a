// Measures how long a reader waits if it has just learned of a write and asks a follower at once.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_WAITS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_WAITS_H_

#include <cstdint>
#include <vector>

namespace tidemark::simulation {

struct WaitSettings {
  uint64_t seed = 1;
  int read_count = 5'000;
  bool proved_reads = true;
  bool request_catch_up = true;
  bool uses_tokens = true;  // false: the reader only carries the write's index
};

// The waiting times of all reads, and how many were served in each way.
struct WaitStats {
  std::vector<int64_t> waited_ms;  // as clients see it, whether redirected or not; sorted
  int served_from_applied = 0;     // at once, because the follower had applied the write
  int served_by_proof = 0;         // at once, because the follower could prove it from its log
  int served_after_wait = 0;       // by the follower, later
  int served_by_leader = 0;

  // REQUIRES: there was a read. A `permille` of 500 gives the median.
  int64_t Quantile(int permille) const;
};

// Runs five nodes that are a millisecond apart and send heartbeats every 150 ms, without faults or
// other clients. Each round writes at any node and, as soon as the answer is there, sends a
// ryw_read to any follower.
WaitStats MeasureWaits(const WaitSettings& settings);

}  // namespace tidemark::simulation

#endif  // TIDEMARK_VERIFICATION_SIMULATION_WAITS_H_
