// bazel run --config=opt //verification/fuzz_peers -- --steps=1000000
#include <signal.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "verification/fuzz_peers/fuzzer.h"

namespace tidemark::fuzz_peers {
namespace {

// What the signal handler prints.
uint64_t running_seed = 0;
uint64_t running_step = 0;

constexpr unsigned kWatchdogSeconds = 60;  // for a thousand steps
// After this many steps everything must have been reached.
constexpr uint64_t kLongRunSteps = 1'000'000;

// A sanitizer keeps freed memory for a while, and notes of its own.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr uint64_t kMaxMebibytes = 1'024;
#else
constexpr uint64_t kMaxMebibytes = 256;
#endif

void OnFatalSignal(int signal) {
  char text[256];
  const int size = std::snprintf(
      text, sizeof text,
      "%s step %llu of seed %llu. To repeat it:\n  bazel run //verification/fuzz_peers -- "
      "--seed=%llu "
      "--steps=%llu\n",
      signal == SIGALRM ? "the node does not finish" : "the node crashed in",
      static_cast<unsigned long long>(running_step), static_cast<unsigned long long>(running_seed),
      static_cast<unsigned long long>(running_seed), static_cast<unsigned long long>(running_step));
  if (write(STDERR_FILENO, text, static_cast<size_t>(size)) < 0) _exit(3);
  _exit(1);
}

uint64_t PeakKilobytes() {
  std::ifstream status("/proc/self/status");
  std::string word;
  uint64_t peak_kilobytes = 0;
  while (status >> word) {
    if (word == "VmHWM:") status >> peak_kilobytes;
  }
  return peak_kilobytes;
}

// Prints the counts. Returns false if a long run has not reached everything that it must.
bool PrintCounts(const CoverageCounts& counts, bool is_long_run) {
  bool has_full_coverage = true;
  const auto print = [&](const char* name, uint64_t count, bool is_required) {
    const bool is_missing = is_long_run && is_required && count == 0;
    std::printf("%-24s %llu%s\n", name, static_cast<unsigned long long>(count),
                is_missing ? "   MISSING" : "");
    has_full_coverage = has_full_coverage && !is_missing;
  };
  print("steps", counts.steps, true);
  print("clusters", counts.clusters_started, true);
  print("bootstrapped by the node", counts.times_bootstrapped, true);
  print("led", counts.times_elected, true);
  print("deposed", counts.times_deposed, true);
  print("committed while leading", counts.committed_as_leader, true);
  print("snapshots taken", counts.snapshots_taken, true);
  print("snapshots installed", counts.snapshots_installed, true);
  print("snapshots sent", counts.snapshots_sent, true);
  print("starts as unlisted", counts.unlisted_starts, true);
  print("doubted its state", counts.times_state_distrusted, true);
  print("quarantined", counts.times_quarantined, true);
  print("disk rolled back", counts.times_rolled_back, false);
  print("restarts", counts.restarts, true);
  print("false messages", counts.false_messages, true);
  print("malformed, not sent", counts.malformed_messages, false);
  print("answered without error", counts.ok_replies, true);
  print("answered with an error", counts.error_replies, true);
  print("messages of the node", counts.messages_sent, true);
  print("longest output", counts.max_step_output, true);
  return has_full_coverage;
}

int Run(uint64_t seed, uint64_t steps) {
  running_seed = seed;
  signal(SIGABRT, OnFatalSignal);
  signal(SIGSEGV, OnFatalSignal);
  signal(SIGALRM, OnFatalSignal);
  Fuzzer fuzzer(seed);
  for (uint64_t i = 0; i < steps; ++i) {
    if (i % 1'000 == 0) alarm(kWatchdogSeconds);
    running_step = i + 1;
    fuzzer.Step();
  }
  alarm(0);
  const bool has_full_coverage = PrintCounts(fuzzer.counts(), steps >= kLongRunSteps);
  const uint64_t peak_kilobytes = PeakKilobytes();
  std::printf("%-24s %llu KiB\nseed %llu\n", "memory, at most",
              static_cast<unsigned long long>(peak_kilobytes),
              static_cast<unsigned long long>(seed));
  const bool is_within_memory_limit = peak_kilobytes <= kMaxMebibytes << 10;
  if (!is_within_memory_limit) {
    std::printf("The memory exceeds the limit of %llu MiB.\n",
                static_cast<unsigned long long>(kMaxMebibytes));
  }
  return has_full_coverage && is_within_memory_limit ? 0 : 1;
}

}  // namespace
}  // namespace tidemark::fuzz_peers

int main(int argc, char** argv) {
  uint64_t seed = 1;
  uint64_t steps = 1'000'000;
  for (int i = 1; i < argc; ++i) {
    absl::string_view argument = argv[i];
    const bool is_valid =
        absl::ConsumePrefix(&argument, "--seed=")
            ? absl::SimpleAtoi(argument, &seed) && seed > 0
            : absl::ConsumePrefix(&argument, "--steps=") && absl::SimpleAtoi(argument, &steps);
    if (is_valid) continue;
    const bool wants_help = absl::string_view(argv[i]) == "--help";
    std::fprintf(wants_help ? stdout : stderr,
                 "usage: fuzz_peers [--seed=N] [--steps=N], N from 1 on\n");
    return wants_help ? 0 : 2;
  }
  return tidemark::fuzz_peers::Run(seed, steps);
}
