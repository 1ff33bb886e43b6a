#include "harness/draw_replay.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/text/text_file.h"
#include "harness/report/mismatch.h"
#include "harness/report/read_replay.h"
#include "harness/report_command.h"
#include "harness/transcript/match/difference_text.h"

namespace tidemark {
namespace {

using transcript::Result;
using transcript::Verdict;

// Returns the first line of a mismatch report, followed by its "differs" lines.
std::string Summary(std::string_view report) {
  constexpr std::string_view kDiffers = "  differs   ";
  std::string summary(report.substr(0, report.find('\n')));
  std::string_view separator = ": ";
  for (size_t at = report.find(kDiffers); at != report.npos; at = report.find(kDiffers, at)) {
    at += kDiffers.size();
    ConcatTo(&summary, separator, report.substr(at, report.find('\n', at) - at));
    separator = "; ";
  }
  return summary;
}

absl::Status Draw(const Result& result, const transcript::PlayOptions& options,
                  const std::string& path) {
  const absl::StatusOr<std::string> text = ReadTextFile(result.path);
  if (!text.ok()) return text.status();
  report::Problem mismatch = {"mismatch",
                              Summary(transcript::WithoutColours(result.text)),
                              report::kNone,
                              {},
                              report::DiffIn(result.text)};
  absl::StatusOr<report::Run> run = report::ReadReplay(*text, options, &mismatch);
  if (!run.ok()) return run.status();
  run->source = result.path;
  if (result.verdict != Verdict::kPassed) {
    if (mismatch.at_us == report::kNone) {
      mismatch.at_us = run->end_us();
      run->left_out = "The picture shows a second replay, in which no line differed.";
    } else if (options.real_clock) {
      run->left_out = "The picture shows a second replay, which may have had other replies.";
    }
    for (const size_t operation : mismatch.operations) run->operations[operation].wrong = true;
    // Put the mismatch first, because the page opens at the first problem.
    run->problems.insert(run->problems.begin(), std::move(mismatch));
  }
  return WritePage(*run, path);
}

}  // namespace

absl::Status DrawReplay(const std::vector<Result>& results, transcript::PlayOptions options,
                        const std::string& path) {
  const bool only_one = results.size() == 1;
  const auto drawn = std::find_if(results.begin(), results.end(), [=](const Result& result) {
    if (result.verdict == Verdict::kUnreadable) return false;
    return only_one || result.verdict != Verdict::kPassed;
  });
  options.trace = false;
  return drawn == results.end() ? absl::OkStatus() : Draw(*drawn, options, path);
}

}  // namespace tidemark
