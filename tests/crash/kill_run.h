// Puts real node processes under load, kills them without warning and restarts them, again and
// again.
#ifndef TIDEMARK_TESTS_CRASH_KILL_RUN_H_
#define TIDEMARK_TESTS_CRASH_KILL_RUN_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cluster/real_world.h"
#include "common/base/random.h"
#include "common/base/time.h"
#include "tests/crash/durable_terms.h"
#include "tests/crash/session_client.h"

namespace tidemark::crash {

struct KillOptions {
  std::string node_program;
  std::string dir;  // for the nodes' data (in dir/data) and their stderr
  int node_count = 3;
  int client_count = 8;
  int64_t cycle_count = 50;
  uint64_t seed = 1;
  // If no answer comes for this long, the cluster counts as stuck.
  Duration timeout = Duration::Millis(120'000);
};

struct KillReport {
  int64_t completed_cycles = 0;
  int64_t kill_count = 0;
  uint64_t acked_writes = 0;
  Duration duration;
};

// In each cycle clients send requests until a random number of answers has come; then one, two or
// all nodes are killed and restarted with what their disks have. At the end all lists are read. The
// run looks for acknowledged writes that are missing, sessions that are refused or go back, terms
// that go back, and nodes that do not start or that end by themselves.
class KillRun {
 public:
  explicit KillRun(const KillOptions& options);

  // Errors: DataLoss if a guarantee was broken, Unavailable if the cluster is stuck.
  absl::Status Run();
  const KillReport& report() const { return report_; }

 private:
  absl::Status RunCycle();
  absl::Status ServeUntil(int64_t target_reply_count);
  absl::Status ReadAllLists();
  // Runs `node check` on the nodes' directories after the run.
  absl::Status CheckDisks();
  void SendIdleClientRequests();
  absl::Status HandleOutput();
  absl::Status HandleLine(const cluster::OutputLine& line);
  absl::Status KillAndRestartSome();
  // One that runs, if any does.
  const std::string& RandomRunningNode();

  const KillOptions options_;
  Random random_;
  std::vector<std::string> node_names_;
  cluster::RealWorld world_;
  std::vector<SessionClient> clients_;
  DurableTerms durable_terms_;
  int64_t reply_count_ = 0;
  KillReport report_;
};

}  // namespace tidemark::crash

#endif  // TIDEMARK_TESTS_CRASH_KILL_RUN_H_
