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

// How far the initial check of the node's features got. If it fell short of kNoNumbers without a
// wrong answer or a signal, Outcome::trouble says why.
enum class ProbeStage : uint8_t {
  kNotStarted,  // a node did not answer init
  kNoWrite,     // the first writes were not acknowledged, or a node failed
  kStalled,     // the nodes served a write or a read, but not the next one
  kBadToken,    // a node failed during the request with a session token
  kNotOffered,  // the node writes, but lacks something else that the workload needs
  kNoNumbers,   // a number as a value was not returned, and may have done harm to the cluster
  kTested,
};

// Runs the feature checks and the random phase on a cluster of its own.
class Schedule {
 public:
  Schedule(const Options& options, Workload workload, const Place& place, Dialect* dialect,
           StatusLine* status);
  ~Schedule();

  // Starts the nodes, and finds out which requests they support, without faults.
  ProbeStage Survey();
  // Looks for requests that get no reply. Call it after Survey and before any fault.
  void CheckSilence();
  // Sends random requests with faults, then reads all keys back. With `must_recover`, the nodes
  // must serve again afterwards. Call it after Survey.
  void RandomFaults(bool must_recover);
  // Sends more random requests until `count` have been served in total, or time runs out. This
  // gives slow nodes enough requests for a verdict.
  void GoOnUntilServed(size_t count);
  // The result of LookFor: whether a key written in an earlier cluster is visible in this one. Call
  // LookFor instead of Survey.
  enum class Found : uint8_t { kNo, kYes, kNoAnswer, kNotStarted };
  Found LookFor(const json::Json& key);
  // Kills the nodes, and returns the outcome.
  Outcome Finish();

  bool crashed() const { return bed_.some_node_ended(); }
  Duration init_time() const { return init_time_; }

 private:
  bool Begin(const std::string& step);
  bool Launch();
  bool AwaitInits();
  ProbeStage SurveyWrites();
  ProbeStage SurveyRywReads();
  ProbeStage SurveyLinKv();
  void ReadMissingKey();
  bool HasTokens(Duration limit);
  size_t AddPlainClient();
  bool StoresNumbers();
  void WriteAndRead(const json::Json& falsy);
  bool IsRyw() const { return trial_.workload() == Workload::kRyw; }

  const Options& options_;
  const std::string scratch_;
  Dialect& dialect_;
  StatusLine& status_;
  Testbed bed_;
  Trial trial_;
  ClientPool pool_;
  workload::Probes probes_;
  Duration init_time_;
  // A line appended to the testbed's error to say what led to it; may be empty.
  std::string occasion_;
  std::string dropped_read_;  // the error about an unanswered read; reported if `bed_` has no error
  std::vector<Warning> warnings_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_CLUSTER_TESTER_H_
