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

constexpr int kNoRunToDraw = 2;
constexpr int kCannotWrite = 3;
constexpr size_t kDefaultEvents = 400;

struct Arguments {
  std::string path;
  std::string out;        // the output path; empty: run.html, run.svg, or stdout for text
  std::string time_unit;  // the unit of a history's times; empty: guess it
  bool svg = false;
  bool text = false;
  int64_t from_ms = 0;
  int64_t to_ms = 0;               // the end of the time range to draw; 0: the end of the run
  size_t events = kDefaultEvents;  // the most events to draw with --svg or --text
};

bool IsSvgPath(const std::string& path) { return absl::EndsWithIgnoreCase(path, ".svg"); }

int Fail(int status, const absl::Status& why) {
  transcript::ReportError("report", MessageOf(why));
  return status;
}

std::string PicturePath(const Arguments& arguments) {
  if (!arguments.out.empty() || arguments.text) return arguments.out;
  return arguments.svg ? "run.svg" : "run.html";
}

absl::Status Draw(const Arguments& arguments, const report::Run& run) {
  const bool svg = arguments.svg || (!arguments.text && IsSvgPath(arguments.out));
  if (!svg && !arguments.text) return WritePage(run, PicturePath(arguments));
  const report::Run part = report::Excerpt(run, arguments.events);
  const std::string picture = svg ? report::Svg(part) : report::Text(part);
  if (arguments.text && arguments.out.empty()) {
    Progress::Hide();
    std::fwrite(picture.data(), 1, picture.size(), stdout);
    return absl::OkStatus();
  }
  return transcript::WriteFileAtomically(PicturePath(arguments), picture);
}

report::TimeUnit TimeUnitNamed(const std::string& name) {
  if (name == "ns") return report::TimeUnit::kNanos;
  if (name == "us") return report::TimeUnit::kMicros;
  return name == "ms" ? report::TimeUnit::kMillis : report::TimeUnit::kGuessed;
}

int Report(const Arguments& arguments) {
  if (arguments.to_ms > 0 && arguments.to_ms < arguments.from_ms) {
    return Fail(kNoRunToDraw, absl::InvalidArgumentError("--to-ms is before --from-ms"));
  }
  const std::string path = transcript::PathNamed(arguments.path);
  const absl::Status spared = transcript::CheckReportPath(PicturePath(arguments), {path});
  if (!spared.ok()) return Fail(kNoRunToDraw, spared);
  absl::StatusOr<report::Run> run = report::ReadRun(path, TimeUnitNamed(arguments.time_unit));
  if (!run.ok()) return Fail(kNoRunToDraw, run.status());
  if (report::UsOfMs(arguments.from_ms) > run->end_us()) {
    return Fail(kNoRunToDraw, absl::InvalidArgumentError(
                                  Concat("--from-ms is after the end of the run, which is at ",
                                         report::MillisText(run->end_us()))));
  }
  if (arguments.from_ms > 0 || arguments.to_ms > 0) {
    const int64_t to = arguments.to_ms > 0 ? report::UsOfMs(arguments.to_ms) : run->end_us();
    *run = report::Window(*run, report::UsOfMs(arguments.from_ms), to);
  }
  const absl::Status status = Draw(arguments, *run);
  return status.ok() ? 0 : Fail(kCannotWrite, status);
}

}  // namespace

absl::Status WritePage(const report::Run& run, const std::string& path) {
  absl::Status status = transcript::WriteFileAtomically(
      path,
      IsSvgPath(path) ? report::Svg(report::Excerpt(run, kDefaultEvents)) : report::Page(run));
  Progress::Hide();
  if (status.ok() && !SharesStdout(path))
    std::printf("a picture of this run, for a browser: %s\n", OneLine(path).c_str());
  return status;
}

void AddReportCommand(CLI::App* app, int* exit_status) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = app->add_subcommand(
      "report", "Draw a run as a page for a browser, which shows nodes, messages and faults");
  command
      ->add_option("path", arguments->path, "A transcript, for example of `simulate`, or a history")
      ->required()
      ->type_name("FILE");
  command
      ->add_option("-o,--out", arguments->out,
                   "Where to write the picture [run.html; run.svg; text goes to stdout]")
      ->type_name("FILE");
  CLI::Option* const svg =
      command->add_flag("--svg", arguments->svg, "Write an SVG image, as with --out FILE.svg");
  command->add_flag("--text", arguments->text, "Draw with characters instead")->excludes(svg);
  command
      ->add_option("--events", arguments->events,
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
  command->callback([arguments, exit_status] { *exit_status = Report(*arguments); });
}

}  // namespace tidemark
