#include "harness/transcript/replay.h"

#include <utility>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "common/text/whole_file.h"
#include "harness/transcript/advice.h"
#include "harness/transcript/more_mismatches.h"
#include "harness/transcript/replay_evaluator.h"
#include "harness/transcript/report.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/update/pending_update.h"
#include "harness/transcript/update/update.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

// Returns true if the lines after the mismatch can still be compared.
bool CanCompareRest(const Mismatch& mismatch) {
  return mismatch.kind != Mismatch::Kind::kCannot && mismatch.kind != Mismatch::Kind::kForbidden &&
         mismatch.kind != Mismatch::Kind::kViolation;
}

Replayed PlayText(const std::string& path, const ReplayOptions& options, const std::string& text) {
  const Judge judge(path, options);
  absl::StatusOr<Script> script = ParseScript(text);
  if (!script.ok()) return judge.Unreadable(script.status());
  if (const absl::Status kind = RefuseMergedRun(*script); !kind.ok()) return judge.Unreadable(kind);
  const PlaybackResult played = PlayWithRetry(*script, options.play);
  Replayed replayed = judge.Run(*script, played);
  std::vector<Warning> warnings = Appended(script->warnings, played.warnings);
  if (played.run.ok() && options.keep_pending) ForgetPending(path);
  std::string advice;
  const bool only_checked = script->check && !script->expects;
  if (!played.run.ok() || only_checked || (played.mismatch && !CanCompareRest(*played.mismatch))) {
    replayed.text += NotCompared(*script, played.stopped_at);
  } else if (played.mismatch) {
    Outlook outlook = PlayOn(path, options, *script, played);
    replayed.text += outlook.report;
    if (outlook.warnings) warnings = *std::move(outlook.warnings);
    advice = std::move(outlook.advice);
  }
  judge.AddWarnings(std::move(warnings), &replayed);
  replayed.text += judge.Hint(*script, played, advice);
  replayed.text.insert(0, TraceText(played.trace));
  return replayed;
}

}  // namespace

Replayed ReplayFile(const std::string& path, const ReplayOptions& options) {
  const absl::StatusOr<std::string> text = ReadWholeFile(path);
  if (!text.ok()) return {Verdict::kUnreadable, Concat(OneLine(MessageOf(text.status())), "\n")};
  return options.update ? UpdateFile(path, options, *text) : PlayText(path, options, *text);
}

}  // namespace tidemark::transcript
