// Prints the results of a replay as they come, and counts them.
#ifndef TIDEMARK_HARNESS_REPLAY_SUMMARY_H_
#define TIDEMARK_HARNESS_REPLAY_SUMMARY_H_

#include <cstddef>
#include <string>
#include <vector>

#include "harness/transcript/files.h"
#include "harness/transcript/junit.h"
#include "harness/transcript/replay.h"

namespace tidemark {

class ReplaySummary {
 public:
  // Each transcript is replayed `runs` times in a row.
  explicit ReplaySummary(int runs) : runs_(runs) {}

  // Adds one run. After the last run of a transcript, prints its result: the first failure, if any.
  void Add(const std::string& path, const transcript::Replayed& replayed, double ms);
  // Reports a file that is not replayed. It counts as a failure.
  void AddLeftOut(const transcript::LeftOut& file);
  // Prints how many transcripts passed. Returns the worst verdict.
  transcript::Verdict Finish() const;
  // Returns one result per transcript.
  const std::vector<transcript::Result>& results() const { return results_; }
  // Returns results(), plus one result for each file passed to AddLeftOut.
  std::vector<transcript::Result> AllResults() const;

 private:
  void Print();

  const int runs_;
  int run_ = 0;          // runs completed for the current transcript
  int failed_runs_ = 0;  // failed runs of the current transcript
  std::vector<transcript::Result> results_;
  std::vector<transcript::Result> left_out_;
  std::string first_failure_;  // the path of the first failed transcript
  std::string since_failure_;  // the output since the first failure
};

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_REPLAY_SUMMARY_H_
