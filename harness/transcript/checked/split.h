// Checks from the timing of the messages that a split vote really happened: that a voter had to
// choose between two candidates of the same term.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_SPLIT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_SPLIT_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "harness/workload/trace.h"

namespace tidemark::transcript {

// The state of a split vote at the time `at`, when both candidates have sent their vote requests
// and the network is holding them.
struct Split {
  std::string one;
  std::string other;
  Time at;
  Duration reaction;  // the estimated time that a node needs to act on a message
  // False if one candidate has won, or has started an election, without the other doing the same.
  bool even = false;

  // Returns DeadlineExceeded unless both candidates stayed in the same term until the voters
  // decided.
  absl::Status Check(const workload::Trace& trace, const std::vector<std::string>& nodes) const;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_SPLIT_H_
