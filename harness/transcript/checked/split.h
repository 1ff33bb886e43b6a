// Tells from the times of the messages whether a voter has really chosen between two candidates of
// one term.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_SPLIT_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_SPLIT_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "harness/workload/trace.h"

namespace tidemark::transcript {

// A split vote, at the moment when the requests of both candidates to the voters are held.
struct Split {
  std::string one;
  std::string other;
  Time at;
  Duration reaction;  // the time within which a node acts on a message
  bool even = false;  // neither candidate has won or campaigned without the other

  // Returns DeadlineExceeded unless both candidates stayed in one term until the voters' decision.
  absl::Status Check(const workload::Trace& trace, const std::vector<std::string>& nodes) const;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_SPLIT_H_
