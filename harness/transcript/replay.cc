#include "harness/transcript/replay.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <map>
#include <optional>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/envelope.h"
#include "cluster/fault.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "common/text/whole_file.h"
#include "harness/transcript/files.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/more_mismatches.h"
#include "harness/transcript/report.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/doubts.h"
#include "harness/transcript/update/line_diff.h"
#include "harness/transcript/update/pending.h"
#include "harness/transcript/update/settle.h"
#include "harness/workload/explanation.h"

namespace tidemark::transcript {
namespace {

constexpr int kStderrLines = 10;

int LineOfWarning(const std::string& warning) {
  return static_cast<int>(std::strtol(warning.c_str(), nullptr, 10));
}

std::vector<std::string> Appended(std::vector<std::string> all,
                                  const std::vector<std::string>& more) {
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

// Gives warnings about one version of a transcript the line numbers of another version. A line that
// has no counterpart counts as the line above it.
std::vector<std::string> Renumbered(std::vector<std::string> warnings, std::string_view from,
                                    std::string_view to) {
  if (warnings.empty() || from == to) return warnings;
  std::map<size_t, size_t> numbers = {{0, 1}};
  for (const auto& [old, now] : CommonLines(SplitLines(from), SplitLines(to)))
    numbers[old + 1] = now + 1;
  for (std::string& warning : warnings) {
    const size_t number = std::prev(numbers.upper_bound(LineOfWarning(warning)))->second;
    warning.replace(0, warning.find(':'), Concat(number));
  }
  return warnings;
}

// Returns the warnings about what an update of `before` would write, by the lines of
// `settled.script`.
std::vector<std::string> DoubtsAbout(const std::string& before, const Settled& settled) {
  return Appended(settled.warnings, OvertakenRequests(settled.script, settled.played,
                                                      FindChanges(before, settled.text)));
}

// Plays one transcript, and, for an update, rewrites it until it matches.
class Replay {
 public:
  Replay(const std::string& path, const ReplayOptions& options) : path_(path), options_(options) {}

  Replayed Run() {
    absl::StatusOr<std::string> text = ReadWholeFile(path_);
    if (!text.ok()) return {Verdict::kUnreadable, Concat(OneLine(MessageOf(text.status())), "\n")};
    if (!options_.update) return PlayText(*text);
    return Update(*text);
  }

 private:
  Replayed PlayText(const std::string& text) {
    absl::StatusOr<Script> script = ParseScript(text);
    if (!script.ok()) return Unreadable(script.status());
    if (const absl::Status kind = RefuseMergedRun(*script); !kind.ok()) return Unreadable(kind);
    const Played played = Play(*script, options_.play);
    Replayed replayed = Judge(*script, played);
    std::vector<std::string> warnings = Appended(script->warnings, played.warnings);
    if ((replayed.verdict == Verdict::kPassed || Violates(played)) && options_.keep_pending)
      ForgetPending(path_);
    const bool only_checked = script->check && !script->expects;
    if (!played.run.ok() || only_checked || (played.mismatch && !CanGoOn(*played.mismatch))) {
      replayed.text += NotCompared(*script, played.stopped_at);
    } else if (played.mismatch) {
      // This report must be made first, because Settle overwrites the nodes' stderr.
      Replayed with_advice = Judge(*script, played, /*advises_update=*/true);
      absl::StatusOr<Settled> settled =
          Settle(text, options_.play, options_.play.real_clock ? 0 : 1);
      if (settled.ok() && AnswersMore(*settled, *played.mismatch))
        replayed = std::move(with_advice);
      if (settled.ok()) {
        warnings = Appended(std::move(warnings),
                            Renumbered(DoubtsAbout(text, *settled), settled->script.bytes, text));
      }
      replayed.text += Rest(*script, *played.mismatch, std::move(settled));
    }
    if (played.mismatch) replayed.text += HoldHint(*script, played);
    AddWarnings(std::move(warnings), &replayed);
    replayed.text.insert(0, TraceText(played.trace));
    return replayed;
  }

  // Returns true if the lines after the mismatch can still be compared.
  static bool CanGoOn(const Mismatch& mismatch) {
    return mismatch.kind != Mismatch::Kind::kCannot &&
           mismatch.kind != Mismatch::Kind::kForbidden &&
           mismatch.kind != Mismatch::Kind::kViolation;
  }

  static bool Violates(const Played& played) {
    return played.mismatch && played.mismatch->kind == Mismatch::Kind::kViolation;
  }

  static bool AnswersMore(const Settled& settled, const Mismatch& first) {
    const std::optional<Mismatch>& left = settled.played.mismatch;
    return settled.finished && (!left || left->unanswered.size() < first.unanswered.size());
  }

  // Returns how a node has ended where the transcript expects no such exit, or an empty text.
  static std::string UnexpectedExit(const std::vector<Change>& changes) {
    for (const Change& change : changes) {
      const absl::StatusOr<json::Json> json = json::ParseJson(change.after.value_or(""));
      std::string exit = json.ok() ? HowItEnded(*json) : "";
      if (!exit.empty()) return exit;
    }
    return "";
  }

  // Reports all mismatches but the first, and keeps the changes that would resolve them.
  std::string Rest(const Script& script, const Mismatch& first,
                   absl::StatusOr<Settled> settled) const {
    if (!settled.ok()) return Concat("\n", OneLine(MessageOf(settled.status())), "\n");
    const std::string& text = script.bytes;
    const std::vector<Change> changes = FindChanges(text, settled->text);
    std::string rest;
    // Without an answer to a request, everything up to the end was as expected.
    const bool all_shown = first.kind == Mismatch::Kind::kUnanswered;
    if (!all_shown)
      rest += DescribeChanges(path_, script, *settled, OtherThan(first, changes), options_.colour);
    if (!settled->finished) rest += WhereItEnded(text, first, &*settled);
    if (changes.empty() || Violates(settled->played)) return rest;
    if (const std::string exit = UnexpectedExit(changes);
        !exit.empty() && settled->played.mismatch) {
      if (options_.keep_pending) ForgetPending(path_);
      return Concat(rest, "\n", OneLine(exit),
                    ". Fix the node, or change what the transcript sends to it.\n");
    }
    return rest + HowToAccept(text, *settled, GroupChanges(changes).size());
  }

  // Reports the line after which nothing could be compared, under its number in the file, unless
  // the first mismatch was already there.
  std::string WhereItEnded(const std::string& text, const Mismatch& first, Settled* settled) const {
    Script& script = settled->script;
    const Played& played = settled->played;
    const int moved =
        static_cast<int>(SplitLines(text).size()) - static_cast<int>(script.lines.size());
    for (ScriptLine& line : script.lines) line.number += moved;
    const bool reported = played.mismatch && played.mismatch->kind == first.kind &&
                          played.mismatch->actual == first.actual;
    const std::string end =
        Concat(reported ? "" : Judge(script, played).text, NotCompared(script, played.stopped_at));
    return end.empty() ? "" : Concat("\n", end);
  }

  std::string HowToAccept(const std::string& before, const Settled& settled, size_t count) const {
    std::string text = "\n";
    // An update writes nothing unless it reaches the end of the transcript.
    if (settled.finished) {
      ConcatTo(&text, "If what came is right, accept it with: ", options_.update_command(path_),
               "\n");
    }
    if (!options_.keep_pending) return text;
    const absl::StatusOr<std::string> file = KeepPending(path_, before, settled.text);
    if (!file.ok()) return Concat(text, OneLine(MessageOf(file.status())), "\n");
    return Concat(text, "To accept or refuse ", count == 1 ? "it" : "each of them", ": ",
                  options_.review_command, " ", ShellPath(path_), "\nThe changes are kept in ",
                  OneLine(*file), "\n");
  }

  Replayed Update(const std::string& before) {
    const absl::StatusOr<Settled> settled = Settle(before, options_.play, options_.confirmations);
    if (absl::IsUnavailable(settled.status())) {
      return {Verdict::kMismatch, About(": ", settled.status())};
    }
    if (!settled.ok()) return Unreadable(settled.status());
    const Script& script = settled->script;
    const std::vector<std::string> warnings = Appended(
        Appended(script.warnings, settled->played.warnings), DoubtsAbout(before, *settled));
    const bool refuses = options_.fail_on_warning && !warnings.empty() && settled->text != before;
    if (!settled->finished || refuses) {
      Replayed replayed = Judge(script, settled->played);
      AddWarnings(Renumbered(warnings, script.bytes, before), &replayed);
      ConcatTo(&replayed.text, OneLine(path_), " was not updated.\n");
      return replayed;
    }
    if (settled->text != before && WasEdited(before, settled->text)) {
      return {Verdict::kMismatch,
              Concat(OneLine(path_), " has been changed since the update began, so it was not ",
                     "updated. Run the update again.\n")};
    }
    Replayed replayed = Write(before, settled->text, script, settled->played);
    AddWarnings(Renumbered(warnings, script.bytes, settled->text), &replayed);
    return replayed;
  }

  // Returns whether the file has neither text by now. Another job may have written the second.
  bool WasEdited(const std::string& before, const std::string& after) const {
    std::error_code error;
    if (std::filesystem::is_other(path_, error)) return false;  // a pipe can be read only once
    const absl::StatusOr<std::string> now = ReadWholeFile(path_);
    return !now.ok() || (*now != before && *now != after);
  }

  // Writes the updated file, and reports what has changed and what is still wrong.
  Replayed Write(const std::string& before, const std::string& text, const Script& script,
                 const Played& played) const {
    Replayed replayed = Judge(script, played);
    if (played.mismatch || AddsError(FindChanges(before, text)))
      replayed.text += HoldHint(script, played);
    if (options_.keep_pending) ForgetPending(path_);
    if (text == before) return replayed;
    if (absl::Status status = WriteFileAtomically(path_, text); !status.ok()) {
      return {Verdict::kCannotRun, Concat(OneLine(MessageOf(status)), "\n")};
    }
    replayed.text = Concat("updated ", OneLine(path_),
                           ". Check each changed line, because the test now expects it:\n",
                           ChangedLines(before, text), RaceHint(played), replayed.text);
    return replayed;
  }

  std::string ChangedLines(const std::string& before, const std::string& after) const {
    const std::vector<Change> changes = FindChanges(before, after);
    std::vector<Change> renumbered;
    for (const size_t i : Renumberings(changes)) renumbered.push_back(changes[i]);
    if (renumbered.empty()) return DiffLines(before, after, options_.colour);
    return Concat(DiffLines(ApplyChanges(before, renumbered), after, options_.colour), "  ",
                  renumbered.size(), " lines have only a new msg_id, and are not shown.\n");
  }

  static bool AddsError(const std::vector<Change>& changes) {
    return std::ranges::any_of(changes, [](const Change& change) {
      const std::optional<cluster::Envelope> message =
          change.after ? cluster::ParseEnvelope(*change.after) : std::nullopt;
      return message && message->type() == "error";
    });
  }

  // The prompt's `hold` is a transcript's `hold_entries`, so the two are easily mixed up.
  static std::string HoldHint(const Script& script, const Played& played) {
    if (Violates(played) || (script.check && !script.expects)) return "";
    const size_t end = played.mismatch ? played.mismatch->line : script.lines.size();
    for (size_t i = std::min(end, script.lines.size()); i-- > 0;) {
      const auto* const fault = std::get_if<cluster::Fault>(&script.lines[i].step);
      const auto* const hold = std::get_if<cluster::Hold>(fault);
      if (hold == nullptr || hold->link.size() != 1) continue;
      return Concat("\nThe \"hold\" in line ", script.lines[i].number, " cuts ",
                    OneLine(hold->link[0]), " off from the other nodes, until a \"release\".\n",
                    "To delay only its log entries, as `hold` does at the prompt, write ",
                    OneLine(cluster::FaultLine(cluster::HoldEntries{hold->link[0]})), "\n");
    }
    return "";
  }

  static std::string RaceHint(const Played& played) {
    if (played.raced_line == 0) return "";
    return Concat("The request in line ", played.raced_line,
                  " is sent before its client's previous one is answered. ",
                  R"(To make it wait, write {"in_turn": true} above it.)", "\n");
  }

  void AddWarnings(std::vector<std::string> warnings, Replayed* replayed) const {
    constexpr size_t kMaxWarnings = 20;
    if (warnings.empty()) return;
    std::ranges::stable_sort(warnings, {}, LineOfWarning);
    std::string text;
    for (size_t i = 0; i < std::min(warnings.size(), kMaxWarnings); ++i)
      ConcatTo(&text, OneLine(Concat(path_, ":", warnings[i])), "\n");
    if (warnings.size() > kMaxWarnings)
      ConcatTo(&text, "… and ", warnings.size() - kMaxWarnings, " more warnings\n");
    replayed->warnings = warnings.size();
    if (options_.fail_on_warning && replayed->verdict == Verdict::kPassed) {
      replayed->verdict = Verdict::kMismatch;
      replayed->text =
          Concat(text, "With --fail-on-warning, a warning is a failure.\n", replayed->text);
    } else {
      replayed->text += text;
    }
  }

  Replayed Judge(const Script& script, const Played& played, bool advises_update = false) const {
    if (!played.run.ok()) {
      return {Verdict::kCannotRun,
              Concat(About(":", played.run), Stderrs(script), OtherClock(played))};
    }
    if (!played.mismatch) return played.checked ? Passed(played) : AssertsSomething(script);
    const Mismatch& mismatch = *played.mismatch;
    const std::string tail = mismatch.node.empty() ? "" : StderrOf(mismatch.node);
    return {
        Verdict::kMismatch,
        Concat(Report(script, mismatch, tail,
                      {path_, options_.update_command(path_), options_.colour, !advises_update}),
               Explained(played), OtherClock(played))};
  }

  static std::string Explained(const Played& played) {
    if (!played.checked || !Violates(played)) return "";
    const workload::Explanation explanation = Explain(*played.checked);
    return Concat("  ", OneLine(explanation.headline), "\n", ManyLines(explanation.details));
  }

  Replayed Passed(const Played& played) const {
    Replayed replayed;
    for (const std::string& step : played.not_carried_out) {
      ConcatTo(&replayed.text, OneLine(Concat(path_, ":", step)),
               ", so this step was not carried out\n");
    }
    // Such a transcript is mostly meant for another node, and this one passes it anyway.
    if (options_.play.node_is_default) {
      replayed.text +=
          "This tested Tidemark's own node. To test yours, add: --clock real --node PROGRAM\n";
    }
    return replayed;
  }

  Replayed AssertsSomething(const Script& script) const {
    if (script.expects) return {};
    return {Verdict::kMismatch,
            Concat(OneLine(path_),
                   ": the transcript expects no message, so it tests nothing. Write the ",
                   "messages to the nodes; `", options_.update_command(path_),
                   "` adds their answers.\n")};
  }

  // A node of another kind does not know the virtual clock, and may fail in any way because of
  // that.
  std::string OtherClock(const Played& played) const {
    const bool ran = !absl::IsNotFound(played.run);
    if (options_.play.real_clock || played.follows_clock || !ran) return "";
    return "\n"
           "No node has followed the virtual clock (--clock=virtual, --seed=S, and messages of "
           "type advance). For a node\n"
           "without a virtual clock, use --clock real.\n";
  }

  Replayed Unreadable(const absl::Status& status) const {
    return {Verdict::kUnreadable, About(":", status)};
  }

  std::string About(std::string_view colon, const absl::Status& status) const {
    return OneLine(Concat(path_, colon, MessageOf(status))) + "\n";
  }

  std::string StderrOf(const std::string& node) const {
    return TailOf(StderrFile(options_.play, node), kStderrLines);
  }

  std::string Stderrs(const Script& script) const {
    std::string all;
    for (const std::string& node : script.run) {
      std::string tail = StderrOf(node);
      if (!tail.empty())
        ConcatTo(&all, "The end of ", OneLine(node), "'s stderr:\n", ManyLines(tail), "\n");
    }
    return all;
  }

  const std::string& path_;
  const ReplayOptions& options_;
};

}  // namespace

Replayed ReplayFile(const std::string& path, const ReplayOptions& options) {
  return Replay(path, options).Run();
}

}  // namespace tidemark::transcript
