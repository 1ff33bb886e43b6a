// Turns a run of one transcript into a verdict and a text for the user.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_REPLAY_EVALUATOR_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_REPLAY_EVALUATOR_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "harness/transcript/player.h"
#include "harness/transcript/replay.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {

// Returns `lines` preceded by a blank line, or "" if `lines` is empty.
inline std::string AsParagraph(const std::string& lines) {
  return lines.empty() ? "" : "\n" + lines;
}

class ReplayEvaluator {
 public:
  // Both arguments must outlive this object.
  ReplayEvaluator(const std::string& path, const ReplayOptions& options)
      : path_(path), options_(options) {}

  ReplayResult Evaluate(const Script& script, const PlaybackResult& playback_result) const;
  // Returns the result for a transcript that ParseScript rejected with `status`.
  ReplayResult UnreadableResult(const absl::Status& status) const;
  // Returns the most likely hint for a failed replay (BestHint), after a blank line.
  std::string FormatHint(const Script& script, const PlaybackResult& playback_result,
                         const std::string& fallback = "") const;
  // Returns whether the warning fails a replay, or stops an update.
  bool IsFailure(const Warning& warning) const;
  // Adds the warnings to the text, and fails the replay if one of them is a failure.
  void AddWarnings(std::vector<Warning> warnings, ReplayResult* result) const;

 private:
  ReplayResult PassedResult(const PlaybackResult& playback_result) const;
  ReplayResult FailIfNothingExpected(const Script& script) const;
  std::string FormatError(const absl::Status& status) const;
  std::string FormatStderrTails(const Script& script) const;

  const std::string& path_;
  const ReplayOptions& options_;
};

// Returns whether the history checker has found a wrong reply.
inline bool HasViolation(const PlaybackResult& playback_result) {
  return playback_result.mismatch && playback_result.mismatch->kind == Mismatch::Kind::kViolation;
}

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REPLAY_EVALUATOR_H_
