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
bool CanGoOn(const PlaybackResult& played) {
  return played.run.ok() &&
         (!played.mismatch || played.mismatch->kind == Mismatch::Kind::kNothing ||
          played.mismatch->kind == Mismatch::Kind::kUnanswered);
}

// Returns true if all received output can be written as expected lines.
bool CanBeWritten(const PlaybackResult& played) {
  return CanGoOn(played) || !played.mismatch || played.mismatch->kind == Mismatch::Kind::kCannot;
}

// The limit on rewrite rounds with the real clock. It is low because each replay takes seconds, and
// one round finds all missing messages.
constexpr int kRoundsInRealTime = 6;

// A block with this many more messages than the script has lines counts as a flood. Comparing all
// those messages would take minutes.
constexpr size_t kFlood = 1000;

// Each replay normally stops at the first expected line that times out. After this many such
// replays, the remaining lines that time out are removed together.
constexpr int kSingleRemovals = 10;

// Returns the limit on rewrite rounds. In the worst case, each round removes just one line.
int MaxRounds(const std::string& text, const PlayOptions& options) {
  const int lines = static_cast<int>(SplitLines(text).size());
  return options.real_clock ? std::min(lines + 3, kRoundsInRealTime) : lines + 3;
}

// Returns `rewritten` with patterns for the values that may vary under the real clock. If `seen` is
// true, the expected lines of `played` were recorded in an earlier run, so values that differ
// between the two runs become patterns too.
std::string Tolerant(const Script& played, std::string rewritten, bool seen) {
  absl::StatusOr<Script> script = ParseScript(rewritten);
  if (seen) script = ParseScript(InCommon(played, *script));
  if (script.ok()) script = ParseScript(LeaveNumbersOpen(played, *script));
  if (script.ok()) script = ParseScript(LeaveOrderOpen(played, *script));
  return script.ok() ? script->bytes : rewritten;
}

// Returns 0 if `*after` is a valid transcript. Otherwise undoes the change from `before` that makes
// `*after` invalid, and all later changes, and returns that change's line number in the result.
int KeepValid(const std::string& before, std::string* after) {
  if (ParseScript(*after).ok()) return 0;
  const std::vector<Change> changes = FindChanges(before, *after);
  const auto harmful = std::ranges::partition_point(changes, [&](const Change& change) {
    return ParseScript(ApplyChanges(before, {changes.data(), &change + 1})).ok();
  });
  *after = ApplyChanges(before, {changes.begin(), harmful});
  return LineMap(before, *after)(static_cast<int>(harmful->line));
}

// Returns the first line that is only in `after`, or the words "one answer less" if there is none.
std::string NewLine(std::string_view before, std::string_view after) {
  const Lines lines = SplitLines(before);
  const std::set<std::string_view> old(lines.begin(), lines.end());
  for (const std::string_view line : SplitLines(after)) {
    if (!old.contains(line)) return std::string(line);
  }
  return "one answer less";
}

absl::Status Unsettled(std::string_view before, std::string_view after, bool real_clock) {
  constexpr std::string_view kPatterns =
      "write \"<any>\" or a capture for a value that varies, and {\"any_order\": true} above "
      "messages whose order does";
  constexpr std::string_view kTime =
      "no transcript fits all runs. Write each answer below its request, so that they do not race. "
      "{\"retry_ms\": 10000} above a request repeats it until the nodes are ready. For a "
      "recorded run, `harness merge --golden` does both";
  return absl::UnavailableError(
      Concat("the nodes gave different answers in each run, the last time ", NewLine(before, after),
             "; ", real_clock ? kTime : kPatterns));
}

// Returns the number of the line that triggered a flood of unexpected messages, or nullopt.
std::optional<size_t> Flooded(const Script& script, const std::vector<Block>& blocks) {
  for (const Block& block : blocks) {
    if (block.actual.size() <= script.lines.size() + kFlood) continue;
    return script.lines[std::min(block.anchor, script.lines.size() - 1)].number;
  }
  return std::nullopt;
}

std::vector<std::string> MessagesOf(const PlaybackResult& played) {
  std::vector<std::string> messages;
  for (const Block& block : played.blocks) {
    for (const Actual& actual : block.actual) messages.push_back(actual.text);
  }
  return messages;
}

}  // namespace

absl::StatusOr<UpdatedTranscript> Settle(std::string text, PlayOptions options, int confirmations) {
  const PlayOptions as_replay = options;
  options.tolerant = options.skips_orphans = true;
  const std::string original = text;
  bool seen = false;
  std::string last;
  std::vector<std::string> messages;
  VaryingReads reads;
  int removals = 0;
  for (int rounds = MaxRounds(text, options), passed = 0; rounds >= 0;) {
    absl::StatusOr<Script> script = ParseScript(text);
    if (!script.ok()) return script.status();
    PlaybackResult played = PlayWithRetry(*script, options);
    if (const std::optional<size_t> line = Flooded(*script, played.blocks)) {
      return absl::UnavailableError(
          Concat("more than ", kFlood, " messages that no line expects came after line ",
                 LineMap(text, original)(static_cast<int>(*line)),
                 ". They are too many for a transcript: let the nodes send fewer"));
    }
    const bool finished = CanGoOn(played);
    const bool compared = seen;
    bool changed = false, adds = false;
    if (CanBeWritten(played)) {
      Rewritten rewritten = Rewrite(*script, played.blocks, options.match, played.captures);
      changed = rewritten.added + rewritten.removed > 0;
      adds = rewritten.added > 0;
      messages = MessagesOf(played);
      if (options.real_clock) reads.Add(*script, played, changed);
      last = std::exchange(text, std::move(rewritten.text));
      const int needed_line = KeepValid(last, &text);
      const bool is_stuck = needed_line != 0 || (changed && text == last);
      if (changed && options.real_clock) text = Tolerant(*script, std::move(text), seen);
      // If a line cannot be changed, run a normal replay, which stops there and shows the cause.
      if (is_stuck) {
        UpdatedTranscript stuck{.text = text,
                                .script = *ParseScript(text),
                                .messages = messages,
                                .needed_line = needed_line};
        stuck.played = Play(stuck.script, as_replay);
        if (stuck.played.mismatch) return stuck;
      }
      // Removing a line that timed out shifts later events, so such a run cannot be compared with
      // the next.
      seen = rewritten.removed <= rewritten.added;
    }
    removals += played.mismatch && played.mismatch->kind == Mismatch::Kind::kNothing ? 1 : 0;
    // After the first round, all expected lines come from real messages. So wait even for replies
    // that have no request in the transcript.
    options.skips_orphans = false;
    options.skips_missing_lines = removals >= kSingleRemovals;
    passed = changed ? 0 : passed + 1;
    rounds -= changed ? 1 : 0;
    const bool enough = confirmations > 0 ? passed >= confirmations : !adds || compared;
    if (enough || !finished) {
      std::vector<Warning> warnings = reads.Warnings(*script);
      return UpdatedTranscript{std::move(text), *std::move(script),  std::move(played),
                               finished,        std::move(messages), std::move(warnings)};
    }
  }
  const std::vector<Warning> warnings = reads.Warnings(*ParseScript(original));
  if (warnings.empty()) return Unsettled(last, text, options.real_clock);
  return absl::UnavailableError(Concat("the nodes gave different answers in each run. In line ",
                                       warnings[0].line, ", ", warnings[0].text));
}

void NumberAsIn(const std::string& text, UpdatedTranscript* settled) {
  const LineMap number_of(settled->script.bytes, text);
  for (ScriptLine& line : settled->script.lines) line.number = number_of(line.number);
  for (Warning& step : settled->played.not_carried_out) step.line = number_of(step.line);
}

}  // namespace tidemark::transcript
