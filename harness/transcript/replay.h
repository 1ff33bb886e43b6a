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
enum class ReplayVerdict : int { kPassed = 0, kMismatch = 1, kUnreadable = 2, kCannotRun = 3 };

struct ReplayOptions {
  PlayOptions play_options;
  bool is_update = false;
  int required_passes = 1;  // how many replays in a row must pass to confirm an update
  // Returns the command that updates the transcript at `path`.
  std::function<std::string(const std::string& path)> update_command = [](const std::string& path) {
    return "harness replay --update " + path;
  };
  std::string review_command;  // the command that shows pending changes, without the path
  // On a mismatch, save the actual output as pending changes for later review (pending_update.h).
  bool saves_pending_update = false;
  bool uses_colour = false;
  bool fail_on_warning = false;  // even advice fails a transcript, and stops its update
  bool accept_weaker = false;    // an update may make a transcript demand less
};

struct ReplayResult {
  ReplayVerdict verdict = ReplayVerdict::kPassed;
  // Text for the user, such as the failure report, the updated lines or the trace of all messages.
  // May be empty.
  std::string report_text;
  size_t warning_count = 0;  // number of warnings, including any that `report_text` omits
};

// Replays the transcript at `path`, and rewrites it if options.update is set.
ReplayResult ReplayFile(const std::string& path, const ReplayOptions& options);

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_REPLAY_H_
