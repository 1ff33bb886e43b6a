#include "harness/transcript/replay_evaluator.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "harness/transcript/files.h"
#include "harness/transcript/hints.h"
#include "harness/transcript/report.h"
#include "harness/transcript/warning_list.h"
#include "harness/workload/explanation.h"

namespace tidemark::transcript {
namespace {

std::string Explained(const PlaybackResult& played) {
  if (!played.checked || !Violates(played)) return "";
  const workload::Explanation explanation = Explain(*played.checked);
  return Concat("  ", OneLine(explanation.headline), "\n", ManyLines(explanation.details));
}

}  // namespace

Replayed Judge::Run(const Script& script, const PlaybackResult& played) const {
  if (!played.run.ok()) {
    return {Verdict::kCannotRun, Concat(About(played.run), Stderrs(script))};
  }
  if (!played.mismatch) return played.checked ? Passed(played) : AssertsSomething(script);
  const Mismatch& mismatch = *played.mismatch;
  const std::string log = EndOfFile(StderrFile(options_.play, mismatch.node));
  return {Verdict::kMismatch,
          Concat(Report(script, mismatch, log, {path_, options_.colour}), Explained(played))};
}

std::string Judge::Hint(const Script& script, const PlaybackResult& played,
                        const std::string& otherwise) const {
  return Paragraph(BestHint(script, played, options_.play, otherwise));
}

bool Judge::IsFailure(const Warning& warning) const {
  return Fails(warning.kind, options_.fail_on_warning) &&
         !(options_.accept_weaker && CanBeAccepted(warning.kind));
}

void Judge::AddWarnings(std::vector<Warning> warnings, Replayed* replayed) const {
  if (warnings.empty()) return;
  replayed->warnings = warnings.size();
  const auto is_failure = [this](const Warning& warning) { return IsFailure(warning); };
  const bool fails =
      replayed->verdict == Verdict::kPassed && std::ranges::any_of(warnings, is_failure);
  const bool is_advice = GravestOf(warnings) == Severity::kAdvice;
  const std::string text = WarningsText(path_, std::move(warnings));
  if (fails) {
    replayed->verdict = Verdict::kMismatch;
    replayed->text = Concat(
        text, is_advice ? "With --fail-on-warning, a warning is a failure.\n" : "", replayed->text);
  } else {
    replayed->text += text;
  }
}

Replayed Judge::Passed(const PlaybackResult& played) const {
  Replayed replayed;
  for (const Warning& step : played.not_carried_out) {
    ConcatTo(&replayed.text, OneLine(Concat(path_, ":", step.line, ": ", step.text)),
             ", so this step was not carried out\n");
  }
  // Tell users who forgot --node that this run tested Tidemark's node instead of their own.
  if (options_.play.node_is_default) {
    replayed.text +=
        "This tested Tidemark's own node. To test yours, add: --clock real --node PROGRAM\n";
  }
  return replayed;
}

Replayed Judge::AssertsSomething(const Script& script) const {
  if (script.expects) return {};
  return {
      Verdict::kMismatch,
      Concat(OneLine(path_), ": the transcript expects no message, so it tests nothing. Write the ",
             "messages to the nodes; `", options_.update_command(path_),
             "` adds their answers.\n")};
}

Replayed Judge::Unreadable(const absl::Status& status) const {
  return {Verdict::kUnreadable, About(status)};
}

std::string Judge::About(const absl::Status& status) const {
  return OneLine(Concat(path_, ":", MessageOf(status))) + "\n";
}

std::string Judge::Stderrs(const Script& script) const {
  std::string all;
  for (const std::string& node : script.run) {
    std::string tail = TailOf(StderrFile(options_.play, node), kStderrLines);
    if (!tail.empty())
      ConcatTo(&all, "The end of ", OneLine(node), "'s stderr:\n", ManyLines(tail), "\n");
  }
  return all;
}

}  // namespace tidemark::transcript
