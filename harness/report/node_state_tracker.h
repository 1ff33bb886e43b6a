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

class NodeStateTracker {
 public:
  // Adds a state that a recording reports explicitly. After the first call, no states are inferred
  // from messages.
  void AddRecordedState(const NodeState& state);

  // Infers what a message between nodes shows about its sender and its receiver.
  void InferFromMessage(const Event& message, const json::Json& body);

  // Call when a node stops: clears its leadership and its commit and applied indexes.
  void OnNodeStopped(int64_t now_us, int64_t lane);
  // Resets the lane's state, because a new node takes over the lane.
  void ResetLane(int64_t now_us, int64_t lane);

  // Returns the states in the order of time.
  std::vector<NodeState> TakeStates() &&;

 private:
  void AddInferredState(NodeState state);
  void ObserveTerm(int64_t time_us, int64_t lane, uint64_t term);
  void ObserveCommit(int64_t time_us, int64_t lane, uint64_t index);

  std::vector<NodeState> recorded_states_;
  std::vector<NodeState> inferred_states_;
  std::map<int64_t, NodeState> latest_by_lane_;
  std::map<int64_t, uint64_t> match_index_by_lane_;
};

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_NODE_STATE_TRACKER_H_
