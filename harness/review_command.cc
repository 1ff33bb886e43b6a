#include "harness/review_command.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "common/base/concat.h"
#include "common/posix/terminal.h"
#include "common/process/names.h"
#include "common/process/workspace_path.h"
#include "common/text/one_line.h"
#include "harness/transcript/files.h"
#include "harness/transcript/terminal.h"
#include "harness/transcript/update/pending_update.h"
#include "harness/transcript/update/review.h"

namespace tidemark {
namespace {

using transcript::Decision;
using transcript::PendingUpdate;

enum ReviewExit : int { kExitDone = 0, kExitNotApplied = 1, kExitUsageError = 2 };

struct ReviewArguments {
  std::string name;
  std::string decided_name;  // the name after --accept or --refuse
  bool accept_weaker = false;
};

void PrintToStdout(const std::string& text) { std::fputs(text.c_str(), stdout); }

int FailReview(const std::string& message) {
  std::fprintf(stderr, "%s: %s\n", NameOf(Program::kHarness), ManyLines(message).c_str());
  return kExitUsageError;
}

transcript::DisplayOptions TerminalDisplayOptions() {
  return {ShowsColours(STDOUT_FILENO), std::max<size_t>(transcript::TerminalSize().columns, 40)};
}

std::vector<PendingUpdate> FindUpdatesNamed(const std::string& name) {
  const char* const workspace = std::getenv("BUILD_WORKSPACE_DIRECTORY");
  return transcript::FindPendingUpdatesByName(name, workspace != nullptr ? workspace : ".");
}

// Reports that no pending change matches `name`, and lists the transcripts with pending changes.
int ReportNoMatch(const std::string& name) {
  const std::vector<PendingUpdate> all_updates = FindUpdatesNamed("");
  if (all_updates.empty()) {
    std::printf("no changes are pending\n");
    return name.empty() ? kExitDone : kExitUsageError;
  }
  const bool is_part_of_path =
      std::ranges::any_of(all_updates, [&](const PendingUpdate& pending_update) {
        return pending_update.transcript_path.contains(name);
      });
  std::error_code error;
  const std::string path = transcript::ResolveTranscriptPath(name);
  const bool is_path = std::filesystem::exists(path, error);
  std::string message =
      is_path || is_part_of_path
          ? Concat("no changes are pending in ", is_path ? path : name)
          : Concat("no pending changes are in a transcript with \"", name, "\" in its path");
  message += "; there are some in:";
  for (const PendingUpdate& pending_update : all_updates) {
    ConcatTo(&message, "\n  ", OneLine(pending_update.transcript_path));
  }
  return FailReview(message);
}

int PrintReviewSummary(const transcript::ReviewSummary& summary) {
  std::printf("%zu accepted, %zu refused, %zu still pending\n", summary.accepted_count,
              summary.refused_count, summary.pending_count);
  return summary.has_failed ? kExitNotApplied : kExitDone;
}

int RunDiffCommand(const ReviewArguments& arguments) {
  const std::vector<PendingUpdate> updates = FindUpdatesNamed(arguments.name);
  if (updates.empty()) return ReportNoMatch(arguments.name);
  for (const PendingUpdate& pending_update : updates) {
    PrintToStdout(transcript::DescribePendingUpdate(pending_update, TerminalDisplayOptions()) +
                  "\n");
  }
  return kExitDone;
}

int RunReviewCommand(const ReviewArguments& arguments, bool should_accept, bool should_refuse) {
  const std::string& name =
      arguments.decided_name.empty() ? arguments.name : arguments.decided_name;
  if ((should_accept || should_refuse) && name.empty()) {
    return FailReview(Concat(should_accept ? "--accept" : "--refuse",
                             " needs the name of a transcript, or a part of its path"));
  }
  if (!arguments.name.empty() && arguments.name != name) {
    return FailReview("a review takes one name, of a transcript or a folder; nothing was changed");
  }
  const std::vector<PendingUpdate> updates = FindUpdatesNamed(name);
  if (updates.empty()) return ReportNoMatch(name);
  if (should_accept || should_refuse) {
    const Decision decision = should_accept ? Decision::kAccept : Decision::kRefuse;
    return PrintReviewSummary(
        transcript::DecideAll(updates, decision, PrintToStdout, arguments.accept_weaker));
  }
  if (!transcript::HasTerminal()) {
    const std::string harness = HarnessCommand();
    return FailReview(Concat("a review asks questions, but this is not a terminal. `", harness,
                             " diff NAME` shows the changes; `", harness,
                             " review --accept NAME` and `", harness,
                             " review --refuse NAME` decide about them"));
  }
  const auto print_and_flush = [](const std::string& text) {
    PrintToStdout(text);
    std::fflush(stdout);
  };
  return PrintReviewSummary(transcript::ReviewInteractively(updates, TerminalDisplayOptions(),
                                                            transcript::ReadKey, print_and_flush));
}

}  // namespace

void AddReviewCommands(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<ReviewArguments>();
  CLI::App* diff = app->add_subcommand(
      "diff", "Show the differences that replays have found, without changing anything");
  diff->add_option("name", arguments->name,
                   "A transcript or a folder, or else a part of a path [all]");
  diff->callback([arguments, exit_status] { *exit_status = RunDiffCommand(*arguments); });

  CLI::App* review = app->add_subcommand(
      "review", "Accept or refuse, one by one, the changes that replays have proposed");
  review->add_option("name", arguments->name,
                     "A transcript or a folder, or else a part of a path [all]");
  CLI::Option* accept = review
                            ->add_option("--accept", arguments->decided_name,
                                         "Accept all changes of this transcript or folder")
                            ->expected(0, 1);
  CLI::Option* refuse = review
                            ->add_option("--refuse", arguments->decided_name,
                                         "Refuse all changes of this transcript or folder")
                            ->expected(0, 1)
                            ->excludes(accept);
  review
      ->add_flag("--accept-weaker", arguments->accept_weaker,
                 "Accept all changes, even if the transcript then demands less")
      ->excludes(refuse);
  review->callback([arguments, exit_status, accept, refuse] {
    *exit_status = RunReviewCommand(*arguments, accept->count() > 0 || arguments->accept_weaker,
                                    refuse->count() > 0);
  });
}

}  // namespace tidemark
