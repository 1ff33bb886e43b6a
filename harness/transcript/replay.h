// Replays one transcript: reads its file, plays it and reports the result.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_REPLAY_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_REPLAY_H_

#include <functional>
#include <string>
#include <vector>

#include "harness/transcript/match/match.h"
#include "harness/transcript/player.h"

namespace tidemark::transcript {

// From best to worst; the numbers are the program's exit status.
enum class Verdict : int { kPassed = 0, kMismatch = 1, kUnreadable = 2, kCannotRun = 3 };

struct ReplayOptions {
  PlayOptions play;
  bool update = false;
  int confirmations = 1;  // of an update: how many runs in a row must pass
  // Returns the command that updates the transcript at `path`.
  std::function<std::string(const std::string& path)> update_command = [](const std::string& path) {
    return "harness replay --update " + path;
  };
  std::string review_command;  // the command that shows pending changes, without the path
  // If there is a mismatch, keep what came as pending changes (pending.h).
  bool keep_pending = false;
  bool colour = false;
  // A transcript with a warning does not pass, and is not updated.
  bool fail_on_warning = false;
};

struct Replayed {
  Verdict verdict = Verdict::kPassed;
  // For the user: what is wrong, what was updated, or the conversation (PlayOptions::trace). May be
  // empty.
  std::string text;
  size_t warnings = 0;  // how many `text` reports
};

// Replays the transcript at `path`, and rewrites it if options.update is set.
Replayed ReplayFile(const std::string& path, const ReplayOptions& options);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REPLAY_H_
