// Runs one real node whose disk fails at the first sync, then one whose disk fails at the second,
// and so on. Each must stop with the exit status for that, and must not have acknowledged a write
// that is missing after the next start.
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster/node_program.h"
#include "cluster/real_world.h"
#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/process/flags.h"
#include "tests/crash/strace_log.h"
#include "tests/crash/test_client.h"

namespace tidemark::crash {
namespace {

constexpr int kOperations = 500;
constexpr int kKeys = 200;           // the state outgrows the log that stays in memory
constexpr size_t kValueBytes = 400;  // enough to fill segments and to cause snapshots
constexpr Duration kTimeout = Duration::Millis(60'000);
constexpr int kCannotOpen = 3;
constexpr int kDiskFailed = 4;

std::string KeyOf(int operation) { return Concat("k", operation % kKeys); }
std::string ValueOf(int operation) { return Concat(operation, ":", std::string(kValueBytes, 'v')); }
int OperationOf(const std::string& value) { return std::atoi(value.c_str()); }

std::string StraceLog(const std::string& dir) { return dir + "/strace"; }

cluster::WorldOptions HowToRun(const std::string& program, const std::string& dir, int failing) {
  cluster::WorldOptions options;
  options.node_names = {"n1"};
  if (failing > 0) {
    options.command = {"strace", "-f",
                       "-y",     "--seccomp-bpf",
                       "-o",     StraceLog(dir),
                       "-E",     "LSAN_OPTIONS=detect_leaks=0",  // it cannot run under strace
                       "-e",     "trace=fdatasync,fsync,write",
                       "-e",     Concat("inject=fdatasync,fsync:error=EIO:when=", failing)};
  }
  for (const char* word : {program.c_str(), "--segment-bytes=65536", "--max-line-bytes=16384",
                           "--min-snapshot-log-bytes=65536"}) {
    options.command.emplace_back(word);
  }
  options.data_dir = dir;
  options.stderr_dir = dir;
  options.timeout = kTimeout;
  return options;
}

std::string Contents(const std::string& path) {
  std::ifstream file(path);
  return std::string(std::istreambuf_iterator<char>(file), {});
}

struct Outcome {
  bool started = false;
  cluster::ExitStatus end;
  std::map<int, bool> acknowledged;  // the operations that were acknowledged
};

// Keeps `window` requests under way at a time.
absl::StatusOr<Outcome> RunFailing(cluster::RealWorld* world, int window) {
  Outcome outcome;
  if (absl::Status started = world->Start("n1"); !started.ok()) return started;
  TestClient dialogue(world, kTimeout);
  outcome.started = world->Init("n1").ok();
  std::map<int64_t, int> in_flight;  // operations by msg_id
  int next = 1;
  while (outcome.started && world->IsRunning("n1") && (next <= kOperations || !in_flight.empty())) {
    while (next <= kOperations && in_flight.size() < static_cast<size_t>(window)) {
      in_flight[dialogue.Send("n1", WriteBody(KeyOf(next), ValueOf(next)))] = next;
      ++next;
    }
    dialogue.PollFor(kTimeout);
    for (auto it = in_flight.begin(); it != in_flight.end();) {
      const auto answer = dialogue.TakeReply(it->first);
      if (answer && TypeOf(*answer) == "write_ok") outcome.acknowledged[it->second] = true;
      it = answer ? in_flight.erase(it) : std::next(it);
    }
  }
  if (world->IsRunning("n1")) {
    if (absl::Status closed = world->CloseStdin("n1"); !closed.ok()) return closed;
  }
  absl::StatusOr<cluster::ExitStatus> end = dialogue.AwaitExit("n1");
  if (!end.ok()) return end.status();
  outcome.end = *end;
  for (const auto& [msg_id, operation] : in_flight) {
    const auto answer = dialogue.TakeReply(msg_id);
    if (answer && TypeOf(*answer) == "write_ok") outcome.acknowledged[operation] = true;
  }
  return outcome;
}

// Checks that each key has the last value that was acknowledged for it, or one that was written
// later.
absl::Status CheckWhatIsThere(cluster::RealWorld* world, const Outcome& outcome) {
  if (absl::Status started = world->StartAndInit({"n1"}); !started.ok()) return started;
  TestClient dialogue(world, kTimeout);
  std::map<std::string, int> last;
  for (const auto& [operation, yes] : outcome.acknowledged) last[KeyOf(operation)] = operation;
  for (const auto& [key, operation] : last) {
    absl::StatusOr<json::Json> body = dialogue.Ask("n1", ReadBody(key));
    if (!body.ok()) return body.status();
    const int found = OperationOf(StringMember(*body, "value"));
    if (found < operation || KeyOf(found) != key) {
      return absl::DataLossError(Concat("write ", operation, " of ", key,
                                        " was acknowledged, and there is ", found, " now"));
    }
  }
  return absl::OkStatus();
}

absl::Status JudgeEnd(const Outcome& outcome, const std::string& dir, int window) {
  const int expected = outcome.started ? kDiskFailed : kCannotOpen;
  const std::string output = Contents(Concat(dir, "/n1.stderr"));
  if (outcome.end != cluster::ExitStatus{expected, 0} || !output.contains(dir) ||
      !output.contains("Input/output error")) {
    return absl::InternalError(
        Concat(outcome.end.ToString(), ", expected status ", expected, "; it said: ", output));
  }
  if (window > 1) return absl::OkStatus();  // answers to earlier requests may still be on their way
  const std::string spoken = OutputAfterFailedSync(Contents(StraceLog(dir)));
  if (spoken.empty()) return absl::OkStatus();
  return absl::DataLossError(Concat("it spoke after its disk had failed: ", spoken));
}

// Returns true if the failure happened, and false if the run has fewer syncs than `failing`.
absl::StatusOr<bool> FailAt(const std::string& program, int failing, int window) {
  absl::StatusOr<cluster::TempDir> dir = cluster::TempDir::Create();
  if (!dir.ok()) return dir.status();
  cluster::RealWorld failing_world(HowToRun(program, dir->path(), failing));
  absl::StatusOr<Outcome> outcome = RunFailing(&failing_world, window);
  if (!outcome.ok()) return outcome.status();
  const bool failed = outcome->end != cluster::ExitStatus{};
  if (!failed && outcome->acknowledged.size() != kOperations) {
    return absl::InternalError("it ended well, and not all was acknowledged");
  }
  if (absl::Status end = failed ? JudgeEnd(*outcome, dir->path(), window) : absl::OkStatus();
      !end.ok()) {
    return end;
  }
  cluster::RealWorld world(HowToRun(program, dir->path(), 0));
  if (absl::Status there = CheckWhatIsThere(&world, *outcome); !there.ok()) return there;
  return failed;
}

int Main(int argc, char** argv) {
  int window = 8;
  int step = 1;
  std::string given;
  ReadPlainFlags("fails each sync of a run of 500 operations in turn",
                 {{"--window", &window, "how many writes are under way at once"},
                  {"--step", &step, "fail only every Nth sync"},
                  {"--node", &given, "the node's program"}},
                 argc, argv);
  const absl::StatusOr<std::string> program = FindNodeProgram(given);
  if (!program.ok()) {
    std::printf("%s\n", std::string(program.status().message()).c_str());
    return 1;
  }
  int failing = 1;
  absl::StatusOr<bool> failed = true;
  for (; failed.ok() && *failed; failing += step) failed = FailAt(*program, failing, window);
  if (!failed.ok()) {
    std::printf("at sync %d: %s\n", failing - step, std::string(failed.status().message()).c_str());
    return 1;
  }
  std::printf("syncs up to %d failed once each\n", failing - 2 * step);
  if (failing > 50) return 0;
  std::printf("a run of %d operations has more: is this strace's injection?\n", kOperations);
  return 1;
}

}  // namespace
}  // namespace tidemark::crash

int main(int argc, char** argv) { return tidemark::crash::Main(argc, argv); }
