#include "harness/transcript/update/until_stable.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/rewrite.h"
#include "harness/transcript/update/suspicious_replies.h"
#include "harness/transcript/update/varying.h"

namespace tidemark::transcript {
namespace {

// Returns true if the update can continue: the nodes ran, and at worst a message or reply is
// missing.
bool CanContinueUpdate(const PlaybackResult& playback_result) {
  return playback_result.run_status.ok() &&
         (!playback_result.mismatch || playback_result.mismatch->kind == Mismatch::Kind::kMissing ||
          playback_result.mismatch->kind == Mismatch::Kind::kUnanswered);
}

// Returns true if all received output can be written as expected lines.
bool CanRecordOutput(const PlaybackResult& playback_result) {
  return CanContinueUpdate(playback_result) || !playback_result.mismatch ||
         playback_result.mismatch->kind == Mismatch::Kind::kStepFailed;
}

// The limit on rewrite rounds with the real clock. It is low because each replay takes seconds, and
// one round finds all missing messages.
constexpr int kMaxRealClockRounds = 6;

// A block with this many more messages than the script has lines counts as a flood. Comparing all
// those messages would take minutes.
constexpr size_t kFloodMessageThreshold = 1000;

// Each replay normally stops at the first expected line that times out. After this many such
// replays, the remaining lines that time out are removed together.
constexpr int kMaxSingleLineRemovals = 10;

// Returns the limit on rewrite rounds. In the worst case, each round removes just one line.
int MaxRounds(const std::string& text, const PlayOptions& options) {
  const int line_count = static_cast<int>(SplitLines(text).size());
  return options.uses_real_clock ? std::min(line_count + 3, kMaxRealClockRounds) : line_count + 3;
}

// Returns `rewritten` with patterns for the values that may vary under the real clock. If
// `has_earlier_run` is true, the expected lines of `previous` were recorded in an earlier run, so
// values that differ between the two runs become patterns too.
std::string MaskVaryingValues(const Script& previous, std::string rewritten, bool has_earlier_run) {
  absl::StatusOr<Script> script = ParseScript(rewritten);
  if (has_earlier_run) script = ParseScript(MergeRuns(previous, *script));
  if (script.ok()) script = ParseScript(MaskTimingDependentNumbers(previous, *script));
  if (script.ok()) script = ParseScript(AllowAnyOrderInNewGroups(previous, *script));
  return script.ok() ? script->source : rewritten;
}

// Returns 0 if `*after` is a valid transcript. Otherwise undoes the change from `before` that makes
// `*after` invalid, and all later changes, and returns that change's line number in the result.
int RevertInvalidChanges(const std::string& before, std::string* after) {
  if (ParseScript(*after).ok()) return 0;
  const std::vector<LineChange> changes = FindChanges(before, *after);
  const auto first_invalid = std::ranges::partition_point(changes, [&](const LineChange& change) {
    return ParseScript(ApplyChanges(before, {changes.data(), &change + 1})).ok();
  });
  *after = ApplyChanges(before, {changes.begin(), first_invalid});
  return LineNumberMap(before, *after)(static_cast<int>(first_invalid->old_line));
}

// Returns the first line that is only in `after`, or the words "one answer less" if there is none.
std::string FirstAddedLine(std::string_view before, std::string_view after) {
  const Lines lines = SplitLines(before);
  const std::set<std::string_view> old_lines(lines.begin(), lines.end());
  for (const std::string_view line : SplitLines(after)) {
    if (!old_lines.contains(line)) return std::string(line);
  }
  return "one answer less";
}

absl::Status UnstableRepliesError(std::string_view before, std::string_view after,
                                  bool uses_real_clock) {
  constexpr std::string_view kVirtualClockAdvice =
      "write \"<any>\" or a capture for a value that varies, and {\"any_order\": true} above "
      "messages whose order does";
  constexpr std::string_view kRealClockAdvice =
      "no transcript fits all runs. Write each answer below its request, so that they do not race. "
      "{\"retry_ms\": 10000} above a request repeats it until the nodes are ready. For a "
      "recorded run, `harness merge --golden` does both";
  return absl::UnavailableError(Concat(
      "the nodes gave different answers in each run, the last time ", FirstAddedLine(before, after),
      "; ", uses_real_clock ? kRealClockAdvice : kVirtualClockAdvice));
}

// Returns the number of the line that triggered a flood of unexpected messages, or nullopt.
std::optional<size_t> FindFloodLine(const Script& script, const std::vector<OutputBlock>& blocks) {
  for (const OutputBlock& block : blocks) {
    if (block.actual_lines.size() <= script.lines.size() + kFloodMessageThreshold) continue;
    return script.lines[std::min(block.trigger_line, script.lines.size() - 1)].number;
  }
  return std::nullopt;
}

std::vector<std::string> ReceivedMessages(const PlaybackResult& playback_result) {
  std::vector<std::string> messages;
  for (const OutputBlock& block : playback_result.blocks) {
    for (const ActualLine& actual : block.actual_lines) messages.push_back(actual.text);
  }
  return messages;
}

}  // namespace

absl::StatusOr<UpdatedTranscript> UpdateUntilStable(std::string text, PlayOptions options,
                                                    int required_passes) {
  const PlayOptions replay_options = options;
  options.continues_after_mismatch = options.skips_orphan_replies = true;
  const std::string original_text = text;
  bool has_earlier_run = false;
  std::string previous_text;
  std::vector<std::string> received_messages;
  VaryingReadDetector varying_reads;
  int removal_count = 0;
  for (int rounds_left = MaxRounds(text, options), consecutive_passes = 0; rounds_left >= 0;) {
    absl::StatusOr<Script> script = ParseScript(text);
    if (!script.ok()) return script.status();
    PlaybackResult playback_result = PlayWithRetry(*script, options);
    if (const std::optional<size_t> line = FindFloodLine(*script, playback_result.blocks)) {
      return absl::UnavailableError(Concat(
          "more than ", kFloodMessageThreshold, " messages that no line expects came after line ",
          LineNumberMap(text, original_text)(static_cast<int>(*line)),
          ". They are too many for a transcript: let the nodes send fewer"));
    }
    const bool can_continue = CanContinueUpdate(playback_result);
    const bool was_compared = has_earlier_run;
    bool has_changed = false, adds_lines = false;
    if (CanRecordOutput(playback_result)) {
      RewriteResult rewritten = RewriteExpectedLines(
          *script, playback_result.blocks, options.match_mode, playback_result.captures_by_line);
      has_changed = rewritten.lines_added + rewritten.lines_removed > 0;
      adds_lines = rewritten.lines_added > 0;
      received_messages = ReceivedMessages(playback_result);
      if (options.uses_real_clock) varying_reads.AddRun(*script, playback_result, has_changed);
      previous_text = std::exchange(text, std::move(rewritten.text));
      const int unchangeable_line = RevertInvalidChanges(previous_text, &text);
      const bool is_stuck = unchangeable_line != 0 || (has_changed && text == previous_text);
      if (has_changed && options.uses_real_clock) {
        text = MaskVaryingValues(*script, std::move(text), has_earlier_run);
      }
      // If a line cannot be changed, run a normal replay, which stops there and shows the cause.
      if (is_stuck) {
        UpdatedTranscript stuck{.text = text,
                                .script = *ParseScript(text),
                                .received_messages = received_messages,
                                .unchangeable_line = unchangeable_line};
        stuck.playback_result = Play(stuck.script, replay_options);
        if (stuck.playback_result.mismatch) return stuck;
      }
      // Removing a line that timed out shifts later events, so such a run cannot be compared with
      // the next.
      has_earlier_run = rewritten.lines_removed <= rewritten.lines_added;
    }
    removal_count +=
        playback_result.mismatch && playback_result.mismatch->kind == Mismatch::Kind::kMissing ? 1
                                                                                               : 0;
    // After the first round, all expected lines come from real messages. So wait even for replies
    // that have no request in the transcript.
    options.skips_orphan_replies = false;
    options.skips_missing_lines = removal_count >= kMaxSingleLineRemovals;
    consecutive_passes = has_changed ? 0 : consecutive_passes + 1;
    rounds_left -= has_changed ? 1 : 0;
    const bool is_stable =
        required_passes > 0 ? consecutive_passes >= required_passes : !adds_lines || was_compared;
    if (is_stable || !can_continue) {
      std::vector<Warning> warnings = varying_reads.Warnings(*script);
      return UpdatedTranscript{
          std::move(text), *std::move(script),           std::move(playback_result),
          can_continue,    std::move(received_messages), std::move(warnings)};
    }
  }
  const std::vector<Warning> warnings = varying_reads.Warnings(*ParseScript(original_text));
  if (warnings.empty()) return UnstableRepliesError(previous_text, text, options.uses_real_clock);
  return absl::UnavailableError(Concat("the nodes gave different answers in each run. In line ",
                                       warnings[0].line_number, ", ", warnings[0].text));
}

void RenumberToMatch(const std::string& text, UpdatedTranscript* updated) {
  const LineNumberMap to_user_line(updated->script.source, text);
  for (ScriptLine& line : updated->script.lines) line.number = to_user_line(line.number);
  for (Warning& skipped_step : updated->playback_result.skipped_steps) {
    skipped_step.line_number = to_user_line(skipped_step.line_number);
  }
}

}  // namespace tidemark::transcript
