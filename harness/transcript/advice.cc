#include "harness/transcript/advice.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "harness/transcript/hints.h"
#include "harness/transcript/judge.h"
#include "harness/transcript/lines.h"
#include "harness/transcript/more_mismatches.h"
#include "harness/transcript/report.h"
#include "harness/transcript/update/doubts.h"
#include "harness/transcript/update/pending.h"
#include "harness/transcript/update/update_warnings.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

std::string ExitIn(const std::optional<std::string>& line) {
  return line ? HowItEnded(ParseLines({*line})[0]) : "";
}

bool ExpectsExit(const ScriptLine& line) {
  const auto* const expected = std::get_if<Expected>(&line.step);
  return expected != nullptr && expected->json.Find("exit") != nullptr;
}

// Returns how a node has ended where the transcript expects no such exit, or an empty text. An
// exit with the status 0 counts only if the transcript would fail even with it.
std::string UnexpectedExit(const Settled& settled, const std::vector<Change>& changes) {
  for (const Change& change : settled.played.mismatch ? changes : NewCrashes(changes)) {
    if (std::string exit = ExitIn(change.after); !exit.empty()) return exit;
  }
  return "";
}

std::string ExitAdvice(const std::string& exit) {
  return Concat(OneLine(exit), ". Fix the node, or change what the transcript sends to it.\n");
}

class Adviser {
 public:
  Adviser(const std::string& path, const ReplayOptions& options) : path_(path), options_(options) {}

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
    const std::vector<Warning> warnings =
        Renumbered(WarningsOfUpdate(script, changes, *settled, real_clock), settled->script.bytes,
                   script.bytes);
    const bool is_early =
        real_clock && !WritesBeforeElection(settled->script, settled->played, changes).empty();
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

 private:
  static bool AnswersMore(const Settled& settled, const Mismatch& first) {
    const std::optional<Mismatch>& left = settled.played.mismatch;
    return settled.finished && (!left || left->unanswered.size() < first.unanswered.size());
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
    return Paragraph(Concat(reported ? "" : Judge(path_, options_).Run(script, played).text,
                            NotCompared(script, played.stopped_at)));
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

  const std::string& path_;
  const ReplayOptions& options_;
};

}  // namespace

Outlook PlayOn(const std::string& path, const ReplayOptions& options, const Script& script,
               const Played& played) {
  return Adviser(path, options).PlayOn(script, played);
}

std::string AdviceOnExit(const Settled& settled, const std::vector<Change>& changes) {
  const std::string exit = UnexpectedExit(settled, changes);
  return exit.empty() ? "" : ExitAdvice(exit);
}

}  // namespace tidemark::transcript
