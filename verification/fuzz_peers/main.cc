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

constexpr unsigned kMaxSteps = 60;        // seconds for a thousand steps
constexpr uint64_t kLongRun = 1'000'000;  // after this many steps everything must have been reached

// A sanitizer keeps freed memory for a while, and notes of its own.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr uint64_t kMaxMebibytes = 1'024;
#else
constexpr uint64_t kMaxMebibytes = 256;
#endif

void Died(int signal) {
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
  uint64_t kilobytes = 0;
  while (status >> word) {
    if (word == "VmHWM:") status >> kilobytes;
  }
  return kilobytes;
}

// Prints the counts. Returns false if a long run has not reached everything that it must.
bool Print(const Counts& counts, bool complete) {
  bool reached = true;
  const auto print = [&](const char* name, uint64_t count, bool wanted) {
    const bool missing = complete && wanted && count == 0;
    std::printf("%-24s %llu%s\n", name, static_cast<unsigned long long>(count),
                missing ? "   MISSING" : "");
    reached = reached && !missing;
  };
  print("steps", counts.steps, true);
  print("clusters", counts.clusters, true);
  print("bootstrapped by the node", counts.bootstrapped, true);
  print("led", counts.led, true);
  print("deposed", counts.deposed, true);
  print("committed while leading", counts.committed_as_leader, true);
  print("snapshots taken", counts.taken, true);
  print("snapshots installed", counts.installed, true);
  print("snapshots sent", counts.sent, true);
  print("starts as unlisted", counts.learned, true);
  print("doubted its state", counts.doubted, true);
  print("quarantined", counts.quarantined, true);
  print("disk rolled back", counts.rolled_back, false);
  print("restarts", counts.restarts, true);
  print("false messages", counts.lies, true);
  print("malformed, not sent", counts.refused, false);
  print("answered without error", counts.answered_ok, true);
  print("answered with an error", counts.answered_error, true);
  print("messages of the node", counts.messages, true);
  print("longest output", counts.longest_output, true);
  return reached;
}

int Run(uint64_t seed, uint64_t steps) {
  running_seed = seed;
  signal(SIGABRT, Died);
  signal(SIGSEGV, Died);
  signal(SIGALRM, Died);
  Fuzzer fuzzer(seed);
  for (uint64_t i = 0; i < steps; ++i) {
    if (i % 1'000 == 0) alarm(kMaxSteps);
    running_step = i + 1;
    fuzzer.Step();
  }
  alarm(0);
  const bool reached = Print(fuzzer.counts(), steps >= kLongRun);
  const uint64_t kilobytes = PeakKilobytes();
  std::printf("%-24s %llu KiB\nseed %llu\n", "memory, at most",
              static_cast<unsigned long long>(kilobytes), static_cast<unsigned long long>(seed));
  const bool modest = kilobytes <= kMaxMebibytes << 10;
  if (!modest) {
    std::printf("The memory exceeds the limit of %llu MiB.\n",
                static_cast<unsigned long long>(kMaxMebibytes));
  }
  return reached && modest ? 0 : 1;
}

}  // namespace
}  // namespace tidemark::fuzz_peers

int main(int argc, char** argv) {
  uint64_t seed = 1;
  uint64_t steps = 1'000'000;
  for (int i = 1; i < argc; ++i) {
    absl::string_view argument = argv[i];
    const bool good =
        absl::ConsumePrefix(&argument, "--seed=")
            ? absl::SimpleAtoi(argument, &seed) && seed > 0
            : absl::ConsumePrefix(&argument, "--steps=") && absl::SimpleAtoi(argument, &steps);
    if (good) continue;
    const bool asks = absl::string_view(argv[i]) == "--help";
    std::fprintf(asks ? stdout : stderr, "usage: fuzz_peers [--seed=N] [--steps=N], N from 1 on\n");
    return asks ? 0 : 2;
  }
  return tidemark::fuzz_peers::Run(seed, steps);
}
