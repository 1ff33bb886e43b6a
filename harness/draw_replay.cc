#include "harness/draw_replay.h"

#include <algorithm>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/text/text_file.h"
#include "harness/report/read_replay.h"
#include "harness/report_command.h"
#include "harness/transcript/match/difference_text.h"

namespace tidemark {
namespace {

using transcript::Result;
using transcript::Verdict;

// Returns the first line of a report, and what differs.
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
  absl::StatusOr<report::Run> run = report::ReadReplay(*text, options);
  if (!run.ok()) return run.status();
  run->source = result.path;
  if (result.verdict != Verdict::kPassed) {
    run->problems.push_back(
        {"mismatch", Summary(transcript::WithoutColours(result.text)), run->end_us(), {}});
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
