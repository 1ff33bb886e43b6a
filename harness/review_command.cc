#include "harness/review_command.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "common/base/concat.h"
#include "common/process/names.h"
#include "common/process/workspace_path.h"
#include "common/text/one_line.h"
#include "harness/transcript/terminal.h"
#include "harness/transcript/update/pending.h"
#include "harness/transcript/update/review.h"

namespace tidemark {
namespace {

using transcript::Decision;
using transcript::Pending;

enum ReviewExit : int { kDone = 0, kNotDone = 1, kWrongUse = 2 };

struct ReviewArguments {
  std::string name;
  std::string decided;  // the name after --accept or --refuse
};

void Print(const std::string& text) { std::fputs(text.c_str(), stdout); }

int FailReview(const std::string& what) {
  std::fprintf(stderr, "%s: %s\n", NameOf(Program::kHarness), ManyLines(what).c_str());
  return kWrongUse;
}

transcript::View TheView() {
  return {transcript::ShowsColours(), std::max<size_t>(transcript::TerminalColumns(), 40)};
}

std::vector<Pending> AllPending() {
  std::vector<std::string> folders = {"."};
  if (const char* workspace = std::getenv("BUILD_WORKSPACE_DIRECTORY")) folders = {workspace};
  return transcript::FindPending(folders);
}

// Returns whether the user named a transcript as reports do, and not by a part of its path.
bool IsTranscript(const std::string& name) {
  std::error_code error;
  return std::filesystem::is_regular_file(WorkspacePath(name), error);
}

std::vector<Pending> ChangesOf(const std::vector<Pending>& all, const std::string& name) {
  if (!IsTranscript(name)) return transcript::Named(all, name);
  std::optional<Pending> pending = transcript::PendingOf(WorkspacePath(name));
  return pending ? std::vector<Pending>{*std::move(pending)} : std::vector<Pending>();
}

// Says which changes there are instead of those that the user named.
int NothingNamed(const std::vector<Pending>& all, const std::string& name) {
  if (all.empty()) {
    std::printf("no changes are pending\n");
    return name.empty() ? kDone : kWrongUse;
  }
  std::string known = IsTranscript(name) ? Concat("no changes are pending in ", name)
                                         : Concat("no pending changes are in a transcript with \"",
                                                  name, "\" in its path");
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
  const std::vector<Pending> all = AllPending();
  const std::vector<Pending> named = ChangesOf(all, arguments.name);
  if (named.empty()) return NothingNamed(all, arguments.name);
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
  const std::vector<Pending> all = AllPending();
  const std::vector<Pending> named = ChangesOf(all, name);
  if (named.empty()) return NothingNamed(all, name);
  if (accepts || refuses) {
    const Decision decision = accepts ? Decision::kAccept : Decision::kRefuse;
    return Report(transcript::DecideAll(named, decision, Print));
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
  CLI::App* diff =
      app->add_subcommand("diff", "Show what replays found different, without changing anything");
  diff->add_option("name", arguments->name, "Part of the transcript's path [all transcripts]");
  diff->callback([arguments, exit_status] { *exit_status = Diff(*arguments); });

  CLI::App* review = app->add_subcommand(
      "review", "Accept or refuse, one by one, the changes that replays have left");
  review->add_option("name", arguments->name, "Part of the transcript's path [all transcripts]");
  CLI::Option* accept =
      review
          ->add_option("--accept", arguments->decided,
                       "Accept all changes of the transcripts with this in their path")
          ->expected(0, 1);
  CLI::Option* refuse =
      review
          ->add_option("--refuse", arguments->decided,
                       "Refuse all changes of the transcripts with this in their path")
          ->expected(0, 1)
          ->excludes(accept);
  review->callback([arguments, exit_status, accept, refuse] {
    *exit_status = Review(*arguments, accept->count() > 0, refuse->count() > 0);
  });
}

}  // namespace tidemark
