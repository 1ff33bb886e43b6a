#include "harness/report/read_file.h"

#include <string_view>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/text_file.h"
#include "harness/check/formats/files.h"
#include "harness/check/report.h"
#include "harness/report/read_history.h"
#include "harness/report/read_transcript.h"

namespace tidemark::report {
namespace {

absl::StatusOr<Run> ReadHistoryFile(const std::string& path, std::string_view text, TimeUnit unit) {
  bool has_times = false;
  const absl::StatusOr<check::History> history = check::ParseHistory(path, text, &has_times);
  if (!history.ok()) return history.status();
  return FromHistory(*history, check::WithoutRepeats(CheckHistory(*history, check::CheckOptions())),
                     has_times, unit);
}

absl::StatusOr<Run> ReadTranscriptFile(const std::string& path, std::string_view text) {
  absl::StatusOr<Run> run = ReadTranscript(text);
  if (run.ok()) return run;
  return absl::Status(run.status().code(), Concat(path, ":", MessageOf(run.status())));
}

}  // namespace

absl::StatusOr<Run> ReadRun(const std::string& path, TimeUnit of_history) {
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  if (!text.ok()) return text.status();
  absl::StatusOr<Run> run = check::IsHistory(path, *text) ? ReadHistoryFile(path, *text, of_history)
                                                          : ReadTranscriptFile(path, *text);
  if (!run.ok()) return run;
  if (run->lanes.empty()) {
    return absl::InvalidArgumentError(Concat(path, ": there is nothing to draw in this file"));
  }
  run->source = path.substr(path.rfind('/') + 1);
  return run;
}

}  // namespace tidemark::report
