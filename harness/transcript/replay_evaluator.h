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
inline std::string Paragraph(const std::string& lines) { return lines.empty() ? "" : "\n" + lines; }

class Judge {
 public:
  // Both arguments must outlive this object.
  Judge(const std::string& path, const ReplayOptions& options) : path_(path), options_(options) {}

  Replayed Run(const Script& script, const PlaybackResult& played) const;
  // Returns the result for a transcript that ParseScript rejected with `status`.
  Replayed Unreadable(const absl::Status& status) const;
  // Returns the most likely hint for a failed replay (BestHint), after a blank line.
  std::string Hint(const Script& script, const PlaybackResult& played,
                   const std::string& otherwise = "") const;
  // Returns whether the warning fails a replay, or stops an update.
  bool IsFailure(const Warning& warning) const;
  // Adds the warnings to the text, and fails the replay if one of them is a failure.
  void AddWarnings(std::vector<Warning> warnings, Replayed* replayed) const;

 private:
  Replayed Passed(const PlaybackResult& played) const;
  Replayed AssertsSomething(const Script& script) const;
  std::string About(const absl::Status& status) const;
  std::string Stderrs(const Script& script) const;

  const std::string& path_;
  const ReplayOptions& options_;
};

// Returns whether the history checker has found a wrong reply.
inline bool Violates(const PlaybackResult& played) {
  return played.mismatch && played.mismatch->kind == Mismatch::Kind::kViolation;
}

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REPLAY_EVALUATOR_H_
