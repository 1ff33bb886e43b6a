// Uses the timing of messages to confirm that a split vote really happened. In a split vote, a
// voter has to choose between two candidates of the same term.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_SPLIT_VOTE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_SPLIT_VOTE_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/base/time.h"
#include "harness/workload/trace.h"

namespace tidemark::transcript {

// Describes a split vote between two candidates. At `requests_held_at`, both have sent their vote
// requests, and the network is holding those requests back.
struct StagedSplitVote {
  std::string first_candidate;
  std::string second_candidate;
  Time requests_held_at;
  Duration reaction_time;  // the estimated time that a node needs to act on a message
  // True if the two candidates are still in the same state. False if only one of them has won or
  // has started another election.
  bool is_tied = false;

  // Returns DeadlineExceeded unless both candidates stayed in the same term until the voters
  // decided.
  absl::Status CheckHappened(const workload::Trace& trace,
                             const std::vector<std::string>& nodes) const;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_CHECKED_SPLIT_VOTE_H_
