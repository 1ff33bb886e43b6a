#include "harness/report/read_file.h"

#include <string_view>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/json/json.h"
#include "common/text/whole_file.h"
#include "harness/check/formats/files.h"
#include "harness/check/report.h"
#include "harness/report/read_history.h"
#include "harness/report/read_transcript.h"

namespace tidemark::report {
namespace {

bool IsHistory(std::string_view text) {
  const size_t begin = text.find_first_not_of(" \t\r\n");
  if (begin == text.npos) return false;
  const std::string_view line = text.substr(begin, text.find('\n', begin) - begin);
  const absl::StatusOr<wire::Json> json = wire::ParseJson(line);
  return json.ok() && json->Find("f") != nullptr;
}

absl::StatusOr<Run> ReadHistoryFile(const std::string& path, bool has_times) {
  const absl::StatusOr<check::History> history = check::ReadHistory(path);
  if (!history.ok()) return history.status();
  return FromHistory(*history, CheckHistory(*history, check::CheckOptions()), has_times);
}

absl::StatusOr<Run> ReadTranscriptFile(const std::string& path, std::string_view text) {
  absl::StatusOr<Run> run = ReadTranscript(text);
  if (run.ok()) return run;
  return absl::Status(run.status().code(), Concat(path, ":", MessageOf(run.status())));
}

}  // namespace

absl::StatusOr<Run> ReadRun(const std::string& path) {
  const bool edn = path.ends_with(".edn");
  const absl::StatusOr<std::string> text = ReadWholeFile(path);
  if (!text.ok()) return text.status();
  absl::StatusOr<Run> run =
      edn || IsHistory(*text) ? ReadHistoryFile(path, !edn) : ReadTranscriptFile(path, *text);
  if (!run.ok()) return run;
  if (run->lanes.empty()) {
    return absl::InvalidArgumentError(Concat(path, ": there is nothing to draw in this file"));
  }
  run->source = path.substr(path.rfind('/') + 1);
  return run;
}

}  // namespace tidemark::report
