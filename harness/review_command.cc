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
using transcript::Pending;

enum ReviewExit : int { kDone = 0, kNotDone = 1, kWrongUse = 2 };

struct ReviewArguments {
  std::string name;
  std::string decided;  // the name after --accept or --refuse
  bool accept_weaker = false;
};

void Print(const std::string& text) { std::fputs(text.c_str(), stdout); }

int FailReview(const std::string& what) {
  std::fprintf(stderr, "%s: %s\n", NameOf(Program::kHarness), ManyLines(what).c_str());
  return kWrongUse;
}

transcript::View TheView() {
  return {ShowsColours(STDOUT_FILENO), std::max<size_t>(transcript::TerminalScreen().columns, 40)};
}

std::vector<Pending> ChangesOf(const std::string& name) {
  const char* const workspace = std::getenv("BUILD_WORKSPACE_DIRECTORY");
  return transcript::PendingNamed(name, workspace != nullptr ? workspace : ".");
}

// Reports that no pending change matches `name`, and lists the transcripts with pending changes.
int NothingNamed(const std::string& name) {
  const std::vector<Pending> all = ChangesOf("");
  if (all.empty()) {
    std::printf("no changes are pending\n");
    return name.empty() ? kDone : kWrongUse;
  }
  const bool is_part = std::ranges::any_of(all, [&](const Pending& pending) {
    return pending.transcript.find(name) != std::string::npos;
  });
  std::error_code error;
  const std::string path = transcript::PathNamed(name);
  const bool is_path = std::filesystem::exists(path, error);
  std::string known =
      is_path || is_part
          ? Concat("no changes are pending in ", is_path ? path : name)
          : Concat("no pending changes are in a transcript with \"", name, "\" in its path");
  known += "; there are some in:";
  for (const Pending& pending : all) ConcatTo(&known, "\n  ", OneLine(pending.transcript));
  return FailReview(known);
}

int Report(const transcript::Reviewed& reviewed) {
  std::printf("%zu accepted, %zu refused, %zu still pending\n", reviewed.accepted, reviewed.refused,
              reviewed.left);
  return reviewed.failed ? kNotDone : kDone;
}

int Diff(const ReviewArguments& arguments) {
  const std::vector<Pending> named = ChangesOf(arguments.name);
  if (named.empty()) return NothingNamed(arguments.name);
  for (const Pending& pending : named)
    Print(transcript::DescribePending(pending, TheView()) + "\n");
  return kDone;
}

int Review(const ReviewArguments& arguments, bool accepts, bool refuses) {
  const std::string& name = arguments.decided.empty() ? arguments.name : arguments.decided;
  if ((accepts || refuses) && name.empty()) {
    return FailReview(Concat(accepts ? "--accept" : "--refuse",
                             " needs the name of a transcript, or a part of its path"));
  }
  if (!arguments.name.empty() && arguments.name != name)
    return FailReview("a review takes one name, of a transcript or a folder; nothing was changed");
  const std::vector<Pending> named = ChangesOf(name);
  if (named.empty()) return NothingNamed(name);
  if (accepts || refuses) {
    const Decision decision = accepts ? Decision::kAccept : Decision::kRefuse;
    return Report(transcript::DecideAll(named, decision, Print, arguments.accept_weaker));
  }
  if (!transcript::HasTerminal()) {
    const std::string harness = HarnessCommand();
    return FailReview(Concat("a review asks questions, but this is not a terminal. `", harness,
                             " diff NAME` shows the changes; `", harness,
                             " review --accept NAME` and `", harness,
                             " review --refuse NAME` decide about them"));
  }
  const auto print = [](const std::string& text) {
    Print(text);
    std::fflush(stdout);
  };
  return Report(transcript::Review(named, TheView(), transcript::ReadKey, print));
}

}  // namespace

void AddReviewCommands(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<ReviewArguments>();
  CLI::App* diff = app->add_subcommand(
      "diff", "Show the differences that replays have found, without changing anything");
  diff->add_option("name", arguments->name,
                   "A transcript or a folder, or else a part of a path [all]");
  diff->callback([arguments, exit_status] { *exit_status = Diff(*arguments); });

  CLI::App* review = app->add_subcommand(
      "review", "Accept or refuse, one by one, the changes that replays have proposed");
  review->add_option("name", arguments->name,
                     "A transcript or a folder, or else a part of a path [all]");
  CLI::Option* accept = review
                            ->add_option("--accept", arguments->decided,
                                         "Accept all changes of this transcript or folder")
                            ->expected(0, 1);
  CLI::Option* refuse = review
                            ->add_option("--refuse", arguments->decided,
                                         "Refuse all changes of this transcript or folder")
                            ->expected(0, 1)
                            ->excludes(accept);
  review
      ->add_flag("--accept-weaker", arguments->accept_weaker,
                 "Accept all changes, even if the transcript then demands less")
      ->excludes(refuse);
  review->callback([arguments, exit_status, accept, refuse] {
    *exit_status =
        Review(*arguments, accept->count() > 0 || arguments->accept_weaker, refuse->count() > 0);
  });
}

}  // namespace tidemark
