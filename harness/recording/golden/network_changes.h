// Infers network faults from lost messages, since no node records a partition directly.
#ifndef TIDEMARK_HARNESS_RECORDING_GOLDEN_NETWORK_CHANGES_H_
#define TIDEMARK_HARNESS_RECORDING_GOLDEN_NETWORK_CHANGES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "harness/recording/timeline.h"

namespace tidemark::recording {

struct NetworkChange {
  int64_t time_us = 0;
  std::vector<std::string> fault_lines;  // `partition`, `drop` and `heal` directives
};

// Returns the fewest network changes that explain the lost messages, in order. A paused node counts
// as cut off.
std::vector<NetworkChange> InferNetworkChanges(const Timeline& timeline);

// Returns the median of the times that messages between nodes took; -1 if there were none.
int64_t MedianDelayUs(const Timeline& timeline);

}  // namespace tidemark::recording

#endif  // TIDEMARK_HARNESS_RECORDING_GOLDEN_NETWORK_CHANGES_H_
