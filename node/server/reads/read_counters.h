// How this node has answered its clients' ryw_reads and scans since its start, for metrics. Reads
// of the key "" are left out.
#ifndef TIDEMARK_NODE_SERVER_READS_READ_COUNTERS_H_
#define TIDEMARK_NODE_SERVER_READS_READ_COUNTERS_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "protocol/requests.h"

namespace tidemark::server {

struct ReadCounters {
  // Each served read is counted in exactly one of these five.
  uint64_t served_at_once = 0;     // served by this follower, in the step in which the read arrived
  uint64_t served_after_wait = 0;  // served by this follower after a wait
  uint64_t served_by_proof = 0;    // served from entries that the token proves to be committed
  uint64_t redirected = 0;         // served by the leader, which is another node
  uint64_t served_as_leader = 0;   // served by this node as the leader

  uint64_t served_stale = 0;  // served reads that relied on stale_if_error_ms

  // Failed reads: with the reason `stale`, with the reason `behind`, or with a refused session.
  uint64_t refused_as_stale = 0;
  uint64_t refused_as_behind = 0;
  uint64_t refused_sessions = 0;

  // The number of reads that would have returned an older value if this node had answered from its
  // applied state when they arrived, instead of waiting, redirecting or relying on the token.
  uint64_t stale_reads_prevented = 0;

  // A histogram of how long the served reads took. wait_histogram[i] counts the reads that took
  // more than the previous bound and at most kWaitBoundsUs[i]. The last element counts the rest.
  static constexpr std::array<int64_t, 10> kWaitBoundsUs = {
      0, 500, 1'000, 2'500, 5'000, 10'000, 25'000, 100'000, 250'000, 1'000'000};
  std::array<uint64_t, kWaitBoundsUs.size() + 1> wait_histogram{};
  uint64_t total_wait_us = 0;  // the total time of all served reads

  void AddRefusal(const protocol::Error& error) {
    refused_as_stale += error.reason == protocol::Reason::kStale ? 1 : 0;
    refused_as_behind += error.reason == protocol::Reason::kBehind ? 1 : 0;
    refused_sessions += error.code == protocol::ErrorCode::kPreconditionFailed ? 1 : 0;
  }
  void AddWait(Duration wait) {
    size_t bucket = 0;
    while (bucket < kWaitBoundsUs.size() && wait.us > kWaitBoundsUs[bucket]) ++bucket;
    ++wait_histogram[bucket];
    total_wait_us += static_cast<uint64_t>(wait.us);
  }
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_READ_COUNTERS_H_
