#include "harness/transcript/replay.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "common/text/whole_file.h"
#include "harness/transcript/files.h"
#include "harness/transcript/hints.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/more_mismatches.h"
#include "harness/transcript/report.h"
#include "harness/transcript/script/script.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/doubts.h"
#include "harness/transcript/update/line_diff.h"
#include "harness/transcript/update/pending.h"
#include "harness/transcript/update/settle.h"
#include "harness/transcript/update/weakening.h"
#include "harness/transcript/warning_list.h"
#include "harness/workload/explanation.h"

namespace tidemark::transcript {
namespace {

std::string Paragraph(const std::string& lines) { return lines.empty() ? "" : "\n" + lines; }

std::vector<Warning> Appended(std::vector<Warning> all, const std::vector<Warning>& more) {
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

std::string ExitIn(const std::optional<std::string>& line) {
  return line ? HowItEnded(ParseLines({*line})[0]) : "";
}

bool ExpectsExit(const ScriptLine& line) {
  const auto* const expected = std::get_if<Expected>(&line.step);
  return expected != nullptr && expected->json.Find("exit") != nullptr;
}

// Gives the last run of an update the line numbers of the user's file, for a report.
void NumberAsIn(const std::string& text, Settled* settled) {
  const LineMap number_of(settled->script.bytes, text);
  for (ScriptLine& line : settled->script.lines) line.number = number_of(line.number);
  for (Warning& step : settled->played.not_carried_out) step.line = number_of(step.line);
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
  // What further runs show about a transcript that has failed.
  struct Outlook {
    std::string report;
    std::string advice;
    std::optional<std::vector<Warning>> warnings;  // replace those of the first run
  };

  Replayed PlayText(const std::string& text) {
    absl::StatusOr<Script> script = ParseScript(text);
    if (!script.ok()) return Unreadable(script.status());
    if (const absl::Status kind = RefuseMergedRun(*script); !kind.ok()) return Unreadable(kind);
    const Played played = Play(*script, options_.play);
    Replayed replayed = Judge(*script, played);
    std::vector<Warning> warnings = Appended(script->warnings, played.warnings);
    if (played.run.ok() && options_.keep_pending) ForgetPending(path_);
    std::string advice;
    const bool only_checked = script->check && !script->expects;
    if (!played.run.ok() || only_checked || (played.mismatch && !CanGoOn(*played.mismatch))) {
      replayed.text += NotCompared(*script, played.stopped_at);
    } else if (played.mismatch) {
      Outlook outlook = PlayOn(*script, played);
      replayed.text += outlook.report;
      if (outlook.warnings) warnings = *std::move(outlook.warnings);
      advice = std::move(outlook.advice);
    }
    replayed.text += Hint(*script, played, advice);
    AddWarnings(std::move(warnings), &replayed);
    replayed.text.insert(0, TraceText(played.trace));
    return replayed;
  }

  // Plays beyond the first mismatch, and keeps the changes for a review if they may be right. This
  // overwrites the nodes' stderr.
  Outlook PlayOn(const Script& script, const Played& played) const {
    const Mismatch& first = *played.mismatch;
    const bool real_clock = options_.play.real_clock;
    absl::StatusOr<Settled> settled = Settle(script.bytes, options_.play, real_clock ? 0 : 1);
    Outlook outlook;
    if (!settled.ok()) {
      outlook.advice = Concat(OneLine(MessageOf(settled.status())), "\n");
      return outlook;
    }
    const std::vector<Change> changes = FindChanges(script.bytes, settled->text);
    const std::vector<Warning> warnings = Renumbered(WarningsOfUpdate(script, changes, *settled),
                                                     settled->script.bytes, script.bytes);
    const bool is_early = !EarlyWrites(changes, *settled).empty();
    const bool failed_early = is_early && IsError(first.actual);  // a warning has the remedy
    // A late election in a further run says nothing about this failure.
    if (!is_early || failed_early) outlook.warnings = warnings;
    outlook.advice = WhyNotAcceptable(script, first, *settled, changes);
    if (!failed_early && outlook.advice.empty() && !changes.empty()) {
      outlook.advice = HowToAccept(script, first, *settled, changes);
      if (!is_early) outlook.report = Paragraph(Keep(script.bytes, *settled, warnings));
    }
    // In real time, each run may go differently, so the report shows no reply of a further run.
    outlook.report.insert(0, real_clock ? Paragraph(NotCompared(script, played.stopped_at))
                                        : Rest(script, first, changes, &*settled));
    return outlook;
  }

  // Returns the warnings that a failed replay, an update and a review show, by the lines of
  // `settled.script`.
  std::vector<Warning> WarningsOfUpdate(const Script& before, const std::vector<Change>& changes,
                                        const Settled& settled) const {
    std::vector<Warning> doubts =
        Appended(Appended(settled.warnings, EarlyWrites(changes, settled)),
                 WeakenedReplies(before, settled));
    std::set<int> requests;  // each keeps only its first warning, which is the most specific
    std::erase_if(doubts,
                  [&](const Warning& doubt) { return !requests.insert(doubt.line).second; });
    return Appended(
        Appended(Appended(WarningsOfText(before, settled.script), settled.played.warnings), doubts),
        Appended(OvertakenRequests(settled.script, settled.played, changes),
                 Renumbered(CrashWarnings(changes), settled.text, settled.script.bytes)));
  }

  // Marks the warnings that do not hold for the user's version.
  static std::vector<Warning> WarningsOfText(const Script& before, const Script& after) {
    std::set<std::string> known;
    for (const Warning& warning : before.warnings) known.insert(warning.text);
    std::vector<Warning> warnings = after.warnings;
    for (Warning& warning : warnings) {
      if (!known.contains(warning.text)) warning.text.insert(0, "with the change, ");
    }
    return warnings;
  }

  static std::vector<Warning> CrashWarnings(const std::vector<Change>& changes) {
    std::vector<Warning> warnings;
    for (const Change& crash : NewCrashes(changes)) {
      warnings.push_back(
          {static_cast<int>(crash.new_line),
           Concat("the change records a crash: ", ExitIn(crash.after),
                  ". A repaired node would then fail. If you do not mean that, fix the node")});
    }
    return warnings;
  }

  std::vector<Warning> EarlyWrites(const std::vector<Change>& changes,
                                   const Settled& settled) const {
    if (!options_.play.real_clock) return {};
    return WritesBeforeElection(settled.script, settled.played, changes);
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

  // Returns how a node has ended where the transcript expects no such exit, or an empty text. An
  // exit with the status 0 counts only if the transcript would fail even with it.
  static std::string UnexpectedExit(const Settled& settled, const std::vector<Change>& changes) {
    for (const Change& change : settled.played.mismatch ? changes : NewCrashes(changes)) {
      if (std::string exit = ExitIn(change.after); !exit.empty()) return exit;
    }
    return "";
  }

  static std::string ExitAdvice(const std::string& exit) {
    return Concat(OneLine(exit), ". Fix the node, or change what the transcript sends to it.\n");
  }

  // Reports all mismatches but the first.
  std::string Rest(const Script& script, const Mismatch& first, const std::vector<Change>& changes,
                   Settled* settled) const {
    std::string rest;
    // Without an answer to a request, everything up to the end was as expected.
    if (first.kind != Mismatch::Kind::kUnanswered)
      rest += DescribeChanges(path_, script, *settled, OtherThan(first, changes), options_.colour);
    if (!settled->finished) rest += WhereItEnded(script.bytes, first, settled);
    return rest;
  }

  // Reports the line after which nothing could be compared, under its number in the file, unless
  // the first mismatch was already there.
  std::string WhereItEnded(const std::string& text, const Mismatch& first, Settled* settled) const {
    NumberAsIn(text, settled);
    const Script& script = settled->script;
    const Played& played = settled->played;
    const bool reported = played.mismatch && played.mismatch->kind == first.kind &&
                          played.mismatch->actual == first.actual;
    return Paragraph(
        Concat(reported ? "" : Judge(script, played).text, NotCompared(script, played.stopped_at)));
  }

  // Returns what to do instead of accepting the changes, or an empty text if they may be right.
  std::string WhyNotAcceptable(const Script& script, const Mismatch& first, const Settled& settled,
                               const std::vector<Change>& changes) const {
    const std::string_view elsewhere = options_.play.real_clock ? " in another run" : "";
    if (Violates(settled.played))
      return Concat("The checker has found a wrong reply", elsewhere, ". Fix the node.\n");
    if (const std::string exit = UnexpectedExit(settled, changes); !exit.empty())
      return ExitAdvice(Concat(exit, exit == ExitIn(first.actual) ? "" : elsewhere));
    // In real time, the further runs may have gone without the crash.
    const std::string crash = HowItCrashed(ParseLines({first.actual})[0]);
    if (!crash.empty() && std::ranges::none_of(script.lines, ExpectsExit)) return ExitAdvice(crash);
    if (!script.check) return "";
    const bool is_shown = WasNotServed(script, first);
    const auto removes = [](const Change& change) { return change.before.has_value(); };
    if (!is_shown && !(AddsError(changes) && std::ranges::any_of(changes, removes))) return "";
    return Concat("A request was not served", is_shown ? "" : elsewhere,
                  ". Fix the node, or delete the expected line if your design allows that.\n");
  }

  std::string HowToAccept(const Script& script, const Mismatch& first, const Settled& settled,
                          const std::vector<Change>& changes) const {
    const std::string update = options_.update_command(path_);
    if (first.kind == Mismatch::Kind::kUnanswered) {
      // A node whose peers do not run can only give up in the end.
      const bool gives_up = AddsError(changes) && !PlayedPeers(script).empty();
      if (gives_up || !AnswersMore(settled, first)) return "";
      return Concat("To let time pass and add the answers: ", update, "\n");
    }
    if (settled.finished) return Concat("If what came is right, accept it with: ", update, "\n");
    // An update writes nothing unless it reaches the end of the transcript.
    if (!options_.keep_pending) return "";
    return Concat("To accept or refuse the changes: ", options_.review_command, " ",
                  ShellPath(path_), "\n");
  }

  // Keeps the changes for a review. Returns why that has failed, or an empty text.
  std::string Keep(const std::string& before, const Settled& settled,
                   const std::vector<Warning>& warnings) const {
    if (!options_.keep_pending) return "";
    const absl::Status status = KeepPending(path_, before, settled.text, warnings).status();
    return status.ok() ? "" : Concat(OneLine(MessageOf(status)), "\n");
  }

  std::string Hint(const Script& script, const Played& played,
                   const std::string& otherwise = "") const {
    return Paragraph(BestHint(script, played, options_.play, otherwise));
  }

  Replayed Update(const std::string& before) {
    const absl::StatusOr<Script> original = ParseScript(before);
    if (!original.ok()) return Unreadable(original.status());
    absl::StatusOr<Settled> settled = Settle(before, options_.play, options_.confirmations);
    if (absl::IsUnavailable(settled.status())) {
      return {Verdict::kMismatch, About(": ", settled.status())};
    }
    if (!settled.ok()) return Unreadable(settled.status());
    const Script& script = settled->script;
    const std::vector<Change> changes = FindChanges(before, settled->text);
    const std::vector<Warning> warnings = WarningsOfUpdate(*original, changes, *settled);
    const bool refuses = options_.fail_on_warning && !warnings.empty() && settled->text != before;
    if (!settled->finished || refuses) return Refuse(*original, changes, warnings, &*settled);
    if (settled->text != before && WasEdited(before, settled->text)) {
      return {Verdict::kMismatch,
              Concat(OneLine(path_), " has been changed since the update began, so it was not ",
                     "updated. Run the update again.\n")};
    }
    Replayed replayed = Write(before, settled->text, script, settled->played);
    AddWarnings(Renumbered(warnings, script.bytes, settled->text), &replayed);
    return replayed;
  }

  // Reports why the update was not written, in terms of the file that the user still has.
  Replayed Refuse(const Script& original, const std::vector<Change>& changes,
                  const std::vector<Warning>& warnings, Settled* settled) const {
    NumberAsIn(original.bytes, settled);
    Script& script = settled->script;
    const Played& played = settled->played;
    script.expects |= original.expects;
    Replayed replayed = Judge(script, played);
    const std::string exit = played.mismatch ? UnexpectedExit(*settled, changes) : "";
    replayed.text += Hint(script, played, exit.empty() ? "" : ExitAdvice(exit));
    AddWarnings(Renumbered(warnings, script.bytes, original.bytes), &replayed);
    ConcatTo(&replayed.text, OneLine(path_), " was not updated.\n");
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
    std::string hint = Hint(script, played);
    if (hint.empty() && AddsError(FindChanges(before, text)))
      hint = Paragraph(HoldHint(script, script.lines.size()));
    replayed.text += hint.empty() && text != before ? RaceHint(played) : hint;
    if (options_.keep_pending) ForgetPending(path_);
    if (text == before) return replayed;
    if (absl::Status status = WriteFileAtomically(path_, text); !status.ok()) {
      return {Verdict::kCannotRun, Concat(OneLine(MessageOf(status)), "\n")};
    }
    replayed.text = Concat("updated ", OneLine(path_),
                           ". Check each changed line, because the test now expects it:\n",
                           ChangedLines(before, text), replayed.text);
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

  void AddWarnings(std::vector<Warning> warnings, Replayed* replayed) const {
    if (warnings.empty()) return;
    replayed->warnings = warnings.size();
    const std::string text = WarningsText(path_, std::move(warnings));
    if (options_.fail_on_warning && replayed->verdict == Verdict::kPassed) {
      replayed->verdict = Verdict::kMismatch;
      replayed->text =
          Concat(text, "With --fail-on-warning, a warning is a failure.\n", replayed->text);
    } else {
      replayed->text += text;
    }
  }

  Replayed Judge(const Script& script, const Played& played) const {
    if (!played.run.ok()) {
      return {Verdict::kCannotRun, Concat(About(":", played.run), Stderrs(script))};
    }
    if (!played.mismatch) return played.checked ? Passed(played) : AssertsSomething(script);
    const Mismatch& mismatch = *played.mismatch;
    const std::string log = ReadWholeFile(StderrFile(options_.play, mismatch.node)).value_or("");
    return {Verdict::kMismatch,
            Concat(Report(script, mismatch, log, {path_, options_.colour}), Explained(played))};
  }

  static std::string Explained(const Played& played) {
    if (!played.checked || !Violates(played)) return "";
    const workload::Explanation explanation = Explain(*played.checked);
    return Concat("  ", OneLine(explanation.headline), "\n", ManyLines(explanation.details));
  }

  Replayed Passed(const Played& played) const {
    Replayed replayed;
    for (const Warning& step : played.not_carried_out) {
      ConcatTo(&replayed.text, OneLine(Concat(path_, ":", step.line, ": ", step.text)),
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

  Replayed Unreadable(const absl::Status& status) const {
    return {Verdict::kUnreadable, About(":", status)};
  }

  std::string About(std::string_view colon, const absl::Status& status) const {
    return OneLine(Concat(path_, colon, MessageOf(status))) + "\n";
  }

  std::string Stderrs(const Script& script) const {
    std::string all;
    for (const std::string& node : script.run) {
      std::string tail = TailOf(StderrFile(options_.play, node), kStderrLines);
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
