// The phases of a run other than scenarios: discovering what the node supports, and random requests
// and faults.
#ifndef TIDEMARK_HARNESS_RUN_CLUSTER_TESTER_H_
#define TIDEMARK_HARNESS_RUN_CLUSTER_TESTER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "harness/run/client_pool.h"
#include "harness/run/outcome.h"
#include "harness/run/status_line.h"
#include "harness/run/testbed.h"
#include "harness/workload/probes.h"

namespace tidemark::run {

// How far the initial check of the node's features got. If it fell short of kNumbersUnsupported
// without a wrong answer or a signal, ClusterOutcome::setup_error says why.
enum class FeatureCheckResult : uint8_t {
  kNotStarted,      // a node did not answer init
  kNoWrite,         // the first writes were not acknowledged, or a node failed
  kStalled,         // the nodes served a write or a read, but not the next one
  kBadToken,        // a node failed during the request with a session token
  kFeatureMissing,  // the node writes, but lacks something else that the workload needs
  // A number as a value was not returned, and may have done harm to the cluster.
  kNumbersUnsupported,
  kSupported,
};

// Runs the feature checks and the random phase on a cluster of its own.
class ClusterTester {
 public:
  ClusterTester(const RunOptions& options, Workload workload, const ClusterFolders& folders,
                NodeFeatures* features, StatusLine* status_line);
  ~ClusterTester();

  // Starts the nodes, and finds out which requests they support, without faults.
  FeatureCheckResult CheckFeatures();
  // Looks for requests that get no reply. Call it after CheckFeatures and before any fault.
  void CheckForDroppedRequests();
  // Sends random requests with faults, then reads all keys back. With `must_recover`, the nodes
  // must serve again afterwards. Call it after CheckFeatures.
  void RunRandomFaults(bool must_recover);
  // Sends more random requests until `count` have been served in total, or time runs out. This
  // gives slow nodes enough requests for a verdict.
  void SendUntilServed(size_t count);
  // The result of LookUpEarlierKey: whether a key written in an earlier cluster is visible in this
  // one. Call LookUpEarlierKey instead of CheckFeatures.
  enum class KeyLookup : uint8_t { kAbsent, kPresent, kNoAnswer, kNotStarted };
  KeyLookup LookUpEarlierKey(const json::Json& key);
  // Kills the nodes, and returns the outcome.
  ClusterOutcome Finish();

  bool node_crashed() const { return testbed_.some_node_exited(); }
  Duration init_time() const { return init_time_; }

 private:
  bool TryBeginStep(const std::string& step);
  bool LaunchNodes();
  bool AwaitInits();
  FeatureCheckResult CheckWrites();
  FeatureCheckResult CheckRywReads();
  FeatureCheckResult CheckLinKv();
  void ReadMissingKey();
  bool ProbeTokenSupport(Duration time_limit);
  size_t AddDefaultClient();
  bool ProbeNumberSupport();
  void TestFalsyValue(const json::Json& falsy);
  bool IsRyw() const { return trial_.workload() == Workload::kRyw; }

  const RunOptions& options_;
  const std::string scratch_dir_;
  NodeFeatures& features_;
  StatusLine& status_line_;
  Testbed testbed_;
  Trial trial_;
  ClientPool pool_;
  workload::Probes probes_;
  Duration init_time_;
  // A line appended to the testbed's error to say what led to it; may be empty.
  std::string error_context_;
  // The error about an unanswered read; reported if `testbed_` has no error.
  std::string dropped_read_error_;
  std::vector<Warning> warnings_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_CLUSTER_TESTER_H_
