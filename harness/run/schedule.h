// The steps of a run that are no transcripts: finding out what the node understands, and random
// requests and faults.
#ifndef TIDEMARK_HARNESS_RUN_SCHEDULE_H_
#define TIDEMARK_HARNESS_RUN_SCHEDULE_H_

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

// How far a survey came. If it is not kTested, the outcome's trouble says why.
enum class Reached : uint8_t {
  kNotStarted,  // a node did not answer init
  kNoWrite,     // the first writes brought no acknowledgement, or trouble
  kStalled,     // the nodes served a write or a read, but not the next one
  kBadToken,    // trouble came during the request with a session token
  kNotOffered,  // the node writes, but lacks something else that the workload needs
  kTested,
};

// Has a cluster of its own.
class Schedule {
 public:
  Schedule(const Options& options, Workload workload, const Place& place, Dialect* dialect,
           StatusLine* status);
  ~Schedule();

  // Starts the nodes, and sends requests without faults.
  Reached Survey();
  // After Survey, and before any fault: looks for requests that get no answer.
  void CheckSilence();
  // After Survey. `must_recover`: it is trouble if the nodes do not serve afterwards.
  void RandomFaults(bool must_recover);
  // A slow node needs longer to show enough.
  void GoOnUntilServed(size_t count);
  // In place of Survey: looks for a key of an earlier cluster.
  enum class Found : uint8_t { kNo, kYes, kNoAnswer, kNotStarted };
  Found LookFor(const json::Json& key);
  // Kills the nodes.
  Outcome Finish();

  bool crashed() const { return bed_.some_node_ended(); }
  Duration init_time() const { return init_time_; }

 private:
  bool Begin(const std::string& step);
  bool Launch();
  bool AwaitInits();
  Reached SurveyWrites();
  Reached SurveyRywReads();
  Reached SurveyLinKv();
  void ReadMissingKey();
  bool HasTokens(Duration limit);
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
  std::string occasion_;      // a line that says what led to the testbed's trouble; may be empty
  std::string dropped_read_;  // is the trouble, unless there is other
  std::vector<std::string> warnings_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_SCHEDULE_H_
