#include "client_cli/local/harness_program.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <utility>

#include "client_cli/local/node_log.h"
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

bool CanGetHarness() { return !IsBareSystem() || FindHarness().ok(); }

absl::StatusOr<std::string> SessionQuoter::Quote(std::string_view lines) {
  if (harness_ == nullptr) {
    auto started = StartHarness({{"quote-session"}, ""});
    if (!started.ok()) return started.status();
    harness_ = *std::move(started);
  }
  harness_->Write(lines);
  std::string quoted;
  for (auto left = std::count(lines.begin(), lines.end(), '\n'); left > 0;) {
    if (const std::optional<std::string_view> line = harness_->NextLine()) {
      ConcatTo(&quoted, *line, "\n");
      --left;
    } else if (harness_->output_ended() || !harness_->Await(kHarnessTimeout)) {
      const cluster::ExitStatus exit =
          std::exchange(harness_, nullptr)->Reap(Duration::Millis(500));
      return absl::UnavailableError(Concat("the harness ", exit.ToString()));
    }
  }
  return quoted;
}

std::string DropIdleFaults(std::string transcript, const std::string& node) {
  if (const auto started = StartHarness({{"drop-idle-faults", "--", node}, ""}); started.ok()) {
    cluster::Process& harness = **started;
    harness.Write(transcript);
    harness.CloseStdin();
    std::string kept;
    while (true) {
      while (const std::optional<std::string_view> line = harness.NextLine())
        ConcatTo(&kept, *line, "\n");
      if (harness.output_ended()) break;
      harness.Await(kHarnessTimeout);
    }
    if (harness.Reap(kHarnessTimeout) == cluster::ExitStatus()) {
      if (kept != transcript)
        std::fputs("note: the recording leaves out faults that did nothing\n", stderr);
      return kept;
    }
  }
  std::fputs("note: the harness could not check the recording for faults that did nothing\n",
             stderr);
  return transcript;
}

absl::Status DrawSession(std::string_view session, const std::string& node,
                         const std::string& path) {
  const absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  // Use a temporary file, because a `path` such as /dev/stdout means something else in the child
  // process.
  const std::string drawn = Concat(dir->path(), "/page");
  const auto started =
      StartHarness({{"draw-session", "--", node, drawn}, Concat(dir->path(), "/harness.stderr")});
  if (!started.ok()) return started.status();
  cluster::Process& harness = **started;
  harness.Write(session);
  harness.CloseStdin();
  while (!harness.output_ended()) {
    if (!harness.NextLine()) harness.Await(kHarnessTimeout);
  }
  if (const cluster::ExitStatus exit = harness.Reap(kHarnessTimeout);
      exit != cluster::ExitStatus()) {
    const std::string words = FatalMessage(dir->path(), "harness");
    return absl::UnavailableError(
        Concat("the harness ", exit.ToString(), words.empty() ? "" : ": ", words));
  }
  const absl::StatusOr<std::string> page = ReadWholeFile(drawn);
  if (!page.ok()) return page.status();
  AtomicFile file(path, 0644);
  if (absl::Status written = WriteInterruptibly(&file, *page); !written.ok()) return written;
  file.Complete();
  return file.status();
}

}  // namespace tidemark::cli
