#include "harness/report_command.h"

#include <cstdint>
#include <cstdio>
#include <memory>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/counts.h"
#include "common/process/progress.h"
#include "common/text/one_line.h"
#include "common/text/streams.h"
#include "harness/report/page.h"
#include "harness/report/read_file.h"
#include "harness/report/svg.h"
#include "harness/report/text.h"
#include "harness/report/time_scale.h"
#include "harness/transcript/files.h"
#include "harness/transcript/terminal.h"

namespace tidemark {
namespace {

constexpr int kExitBadInput = 2;
constexpr int kExitCannotWrite = 3;
constexpr size_t kDefaultMaxEvents = 400;

struct ReportArguments {
  std::string path;
  std::string output_path;  // empty: run.html, run.svg, or stdout for text
  std::string time_unit;    // the unit of a history's times; empty: guess it
  bool draws_svg = false;
  bool draws_text = false;
  int64_t from_ms = 0;
  int64_t to_ms = 0;  // the end of the time range to draw; 0: the end of the run
  size_t max_events = kDefaultMaxEvents;  // with --svg or --text
};

bool IsSvgPath(const std::string& path) { return absl::EndsWithIgnoreCase(path, ".svg"); }

int FailReport(int exit_status, const absl::Status& error) {
  transcript::ReportError("report", MessageOf(error));
  return exit_status;
}

std::string PicturePath(const ReportArguments& arguments) {
  if (!arguments.output_path.empty() || arguments.draws_text) return arguments.output_path;
  return arguments.draws_svg ? "run.svg" : "run.html";
}

absl::Status WritePicture(const ReportArguments& arguments, const report::Run& run) {
  const bool is_svg =
      arguments.draws_svg || (!arguments.draws_text && IsSvgPath(arguments.output_path));
  if (!is_svg && !arguments.draws_text) return WritePage(run, PicturePath(arguments));
  const report::Run excerpt = report::Excerpt(run, arguments.max_events);
  const std::string picture = is_svg ? report::RenderSvg(excerpt) : report::RenderText(excerpt);
  if (arguments.draws_text && arguments.output_path.empty()) {
    Progress::Hide();
    std::fwrite(picture.data(), 1, picture.size(), stdout);
    return absl::OkStatus();
  }
  return transcript::WriteFileAtomically(PicturePath(arguments), picture);
}

report::TimeUnit ParseTimeUnit(const std::string& name) {
  if (name == "ns") return report::TimeUnit::kNanos;
  if (name == "us") return report::TimeUnit::kMicros;
  return name == "ms" ? report::TimeUnit::kMillis : report::TimeUnit::kGuessed;
}

int RunReportCommand(const ReportArguments& arguments) {
  if (arguments.to_ms > 0 && arguments.to_ms < arguments.from_ms) {
    return FailReport(kExitBadInput, absl::InvalidArgumentError("--to-ms is before --from-ms"));
  }
  const std::string path = transcript::ResolveTranscriptPath(arguments.path);
  const absl::Status path_status = transcript::CheckReportPath(PicturePath(arguments), {path});
  if (!path_status.ok()) return FailReport(kExitBadInput, path_status);
  absl::StatusOr<report::Run> run = report::ReadRun(path, ParseTimeUnit(arguments.time_unit));
  if (!run.ok()) return FailReport(kExitBadInput, run.status());
  if (report::MillisToMicros(arguments.from_ms) > run->end_us()) {
    return FailReport(kExitBadInput, absl::InvalidArgumentError(Concat(
                                         "--from-ms is after the end of the run, which is at ",
                                         report::FormatMillis(run->end_us()))));
  }
  if (arguments.from_ms > 0 || arguments.to_ms > 0) {
    const int64_t to_us =
        arguments.to_ms > 0 ? report::MillisToMicros(arguments.to_ms) : run->end_us();
    *run = report::SliceByTime(*run, report::MillisToMicros(arguments.from_ms), to_us);
  }
  const absl::Status status = WritePicture(arguments, *run);
  return status.ok() ? 0 : FailReport(kExitCannotWrite, status);
}

}  // namespace

absl::Status WritePage(const report::Run& run, const std::string& path) {
  absl::Status status = transcript::WriteFileAtomically(
      path, IsSvgPath(path) ? report::RenderSvg(report::Excerpt(run, kDefaultMaxEvents))
                            : report::RenderPage(run));
  Progress::Hide();
  if (status.ok() && !SharesStdout(path)) {
    std::printf("a picture of this run, for a browser: %s\n", OneLine(path).c_str());
  }
  return status;
}

void AddReportCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<ReportArguments>();
  CLI::App* command = app->add_subcommand(
      "report", "Draw a run as a page for a browser, which shows nodes, messages and faults");
  command
      ->add_option("path", arguments->path, "A transcript, for example of `simulate`, or a history")
      ->required()
      ->type_name("FILE");
  command
      ->add_option("-o,--out", arguments->output_path,
                   "Where to write the picture [run.html; run.svg; text goes to stdout]")
      ->type_name("FILE");
  CLI::Option* const svg = command->add_flag("--svg", arguments->draws_svg,
                                             "Write an SVG image, as with --out FILE.svg");
  command->add_flag("--text", arguments->draws_text, "Draw with characters instead")->excludes(svg);
  command
      ->add_option("--events", arguments->max_events,
                   "With --svg or --text, draw at most this many events: those around the first "
                   "violation, or else the last ones [400]")
      ->check(AtLeast(1));
  command
      ->add_option("--from-ms", arguments->from_ms, "Leave out what happened before this time [0]")
      ->check(CLI::NonNegativeNumber);
  command
      ->add_option("--to-ms", arguments->to_ms, "Leave out what happened after this time [the end]")
      ->check(AtLeast(1));
  command
      ->add_option("--time-unit", arguments->time_unit,
                   "The unit of a history's times [us, unless that is implausible]")
      ->check(CLI::IsMember({"ns", "us", "ms"}));
  command->callback([arguments, exit_status] { *exit_status = RunReportCommand(*arguments); });
}

}  // namespace tidemark
