// Collects the nodes' Raft states over time: from a recording's notes if it has any, or else
// inferred from messages.
#ifndef TIDEMARK_HARNESS_REPORT_NODE_STATE_TRACKER_H_
#define TIDEMARK_HARNESS_REPORT_NODE_STATE_TRACKER_H_

#include <cstdint>
#include <map>
#include <vector>

#include "common/json/json.h"
#include "harness/report/run.h"

namespace tidemark::report {

class States {
 public:
  // Adds a state that a recording reports explicitly. After the first call, no states are inferred
  // from messages.
  void Know(const State& state);

  // Infers what a message between nodes shows about its sender and its receiver.
  void Infer(const Event& message, const json::Json& body);

  // Call when a node stops: clears its leadership and its commit and applied indexes.
  void Restart(int64_t now_us, int64_t lane);
  // Resets the lane's state, because a new node takes over the lane.
  void Forget(int64_t now_us, int64_t lane);

  // Returns the states in the order of time.
  std::vector<State> Take() &&;

 private:
  void Add(State state);
  void TakeTerm(int64_t at_us, int64_t lane, uint64_t term);
  void TakeCommit(int64_t at_us, int64_t lane, uint64_t index);

  std::vector<State> known_;
  std::vector<State> inferred_;
  std::map<int64_t, State> last_;        // the latest state of each lane
  std::map<int64_t, uint64_t> matched_;  // each node's Raft match index, by lane
};

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_NODE_STATE_TRACKER_H_
