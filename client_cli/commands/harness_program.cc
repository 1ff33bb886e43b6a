#include "client_cli/commands/harness_program.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <utility>

#include "client_cli/output/node_log.h"
#include "client_cli/terminal/bare_system.h"
#include "client_cli/terminal/output_watchdog.h"
#include "cluster/node_program.h"
#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/text/atomic_file.h"
#include "common/text/whole_file.h"

namespace tidemark::cli {
namespace {

constexpr Duration kHarnessTimeout = Duration::Millis(60'000);

absl::StatusOr<std::unique_ptr<cluster::Process>> StartHarness(cluster::SpawnOptions options) {
  const absl::StatusOr<std::string> program = FindHarness();
  if (!program.ok()) return program.status();
  options.command.insert(options.command.begin(), *program);
  return cluster::Process::Spawn(options);
}

}  // namespace

absl::StatusOr<std::string> FindHarness() {
  if (std::optional<std::string> found = FindOwnProgram("harness")) return *std::move(found);
  if (IsBareSystem()) {
    return absl::NotFoundError(
        "`record` and `diagram` need the harness, which this system does not have");
  }
  return absl::NotFoundError(
      "`record` and `diagram` need the harness: build it with `bazel build //harness`, or copy "
      "tidemark-harness from `tools/release` to the folder of this program");
}

bool IsHarnessObtainable() { return !IsBareSystem() || FindHarness().ok(); }

absl::StatusOr<std::string> TranscriptEscaper::Escape(std::string_view lines) {
  if (harness_ == nullptr) {
    auto harness_process = StartHarness({{"quote-session"}, ""});
    if (!harness_process.ok()) return harness_process.status();
    harness_ = *std::move(harness_process);
  }
  harness_->Write(lines);
  std::string escaped_lines;
  for (auto lines_left = std::ranges::count(lines, '\n'); lines_left > 0;) {
    if (const std::optional<std::string_view> line = harness_->NextLine()) {
      ConcatTo(&escaped_lines, *line, "\n");
      --lines_left;
    } else if (harness_->output_ended() || !harness_->AwaitOutput(kHarnessTimeout)) {
      const cluster::ExitStatus exit =
          std::exchange(harness_, nullptr)->Reap(Duration::Millis(500));
      return absl::UnavailableError(Concat("the harness ", exit.ToString()));
    }
  }
  return escaped_lines;
}

std::string DropIneffectiveFaults(std::string transcript, const std::string& node_program) {
  if (const auto harness_process = StartHarness({{"drop-idle-faults", "--", node_program}, ""});
      harness_process.ok()) {
    cluster::Process& harness = **harness_process;
    harness.Write(transcript);
    harness.CloseStdin();
    std::string filtered_transcript;
    while (true) {
      while (const std::optional<std::string_view> line = harness.NextLine()) {
        ConcatTo(&filtered_transcript, *line, "\n");
      }
      if (harness.output_ended()) break;
      harness.AwaitOutput(kHarnessTimeout);
    }
    if (harness.Reap(kHarnessTimeout) == cluster::ExitStatus()) {
      if (filtered_transcript != transcript) {
        std::fputs("note: the recording leaves out faults that did nothing\n", stderr);
      }
      return filtered_transcript;
    }
  }
  std::fputs("note: the harness could not check the recording for faults that did nothing\n",
             stderr);
  return transcript;
}

absl::Status DrawSession(std::string_view session, const std::string& node_program,
                         const std::string& path) {
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  // Use a temporary file, because a `path` such as /dev/stdout means something else in the child
  // process.
  const std::string page_path = Concat(dir->path(), "/page");
  const auto harness_process = StartHarness(
      {{"draw-session", "--", node_program, page_path}, Concat(dir->path(), "/harness.stderr")});
  if (!harness_process.ok()) return harness_process.status();
  cluster::Process& harness = **harness_process;
  harness.Write(session);
  harness.CloseStdin();
  while (!harness.output_ended()) {
    if (!harness.NextLine()) harness.AwaitOutput(kHarnessTimeout);
  }
  if (const cluster::ExitStatus exit = harness.Reap(kHarnessTimeout);
      exit != cluster::ExitStatus()) {
    const std::string last_log_line = LastLogLine(dir->path(), "harness");
    return absl::UnavailableError(
        Concat("the harness ", exit.ToString(), last_log_line.empty() ? "" : ": ", last_log_line));
  }
  const absl::StatusOr<std::string> page = ReadWholeFile(page_path);
  if (!page.ok()) return page.status();
  AtomicFile file(path, 0644);
  if (absl::Status write_status = WriteInterruptibly(&file, *page); !write_status.ok()) {
    return write_status;
  }
  file.Complete();
  return file.status();
}

}  // namespace tidemark::cli
