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
  // Each transcript is replayed `runs_per_transcript` times in a row.
  explicit ReplaySummary(int runs_per_transcript) : runs_per_transcript_(runs_per_transcript) {}

  // Adds one run. After the last run of a transcript, prints its result: the first failure, if any.
  void AddRun(const std::string& path, const transcript::ReplayResult& replay_result,
              double elapsed_ms);
  // Reports a file that is not replayed. It counts as a failure.
  void AddSkippedFile(const transcript::SkippedFile& file);
  // Prints how many transcripts passed. Returns the worst verdict.
  transcript::ReplayVerdict PrintTotals() const;
  // Returns one result per transcript.
  const std::vector<transcript::TestCaseResult>& results() const { return results_; }
  // Returns results(), plus one result for each file passed to AddSkippedFile.
  std::vector<transcript::TestCaseResult> AllResults() const;

 private:
  void PrintLastResult();

  const int runs_per_transcript_;
  int completed_run_count_ = 0;  // of the current transcript
  int failed_run_count_ = 0;     // of the current transcript
  std::vector<transcript::TestCaseResult> results_;
  std::vector<transcript::TestCaseResult> skipped_files_;
  std::string first_failed_path_;     // the path of the first failed transcript
  std::string output_since_failure_;  // the output since the first failure
};

}  // namespace tidemark

#endif  // TIDEMARK_HARNESS_REPLAY_SUMMARY_H_
