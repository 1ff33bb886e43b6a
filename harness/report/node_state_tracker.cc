#include "harness/report/node_state_tracker.h"

#include <algorithm>
#include <string>
#include <utility>

#include "harness/report/message_summary.h"

namespace tidemark::report {
namespace {

// Returns whether only a leader sends messages of this type.
bool IsFromLeader(const std::string& type) {
  return type == "append_entries" || type == "commit_notice" || type == "install_snapshot";
}

}  // namespace

void NodeStateTracker::AddRecordedState(const NodeState& state) {
  recorded_states_.push_back(state);
  latest_by_lane_[state.lane] = state;
}

void NodeStateTracker::InferFromMessage(const Event& message, const json::Json& body) {
  // Ignore pre-votes: they carry a term that the sender has not entered yet.
  if (!recorded_states_.empty() || FieldText(body, "ballot") == "pre_vote") return;
  const uint64_t term = FieldNumber(body, "term");
  ObserveTerm(message.sent_us, message.from, term);
  if (message.kind == "append_reply" && body.Find("match_index") != nullptr) {
    match_index_by_lane_[message.from] = FieldNumber(body, "match_index");
  }
  if (!IsFromLeader(message.kind)) return;
  NodeState& leader = latest_by_lane_[message.from];
  if (!leader.is_leader && leader.term == term) {
    leader.lane = message.from;
    leader.is_leader = true;
    leader.time_us = message.sent_us;
    AddInferredState(leader);
  }
  const uint64_t commit_index =
      std::max(FieldNumber(body, "commit_index"), FieldNumber(body, "committed_index"));
  ObserveCommit(message.sent_us, message.from, commit_index);
  if (message.is_lost) return;
  ObserveTerm(message.time_us, message.to, term);
  const json::Json* const entries = body.Find("entries");
  // Update the follower's match index only if the message has entries. A heartbeat's prev_index may
  // refer to entries that have not arrived.
  if (entries != nullptr && entries->is_array() && !entries->items().empty()) {
    match_index_by_lane_[message.to] = FieldNumber(body, "prev_index") + entries->items().size();
  }
  ObserveCommit(message.time_us, message.to,
                std::min(commit_index, match_index_by_lane_[message.to]));
}

void NodeStateTracker::OnNodeStopped(int64_t now_us, int64_t lane) {
  NodeState state = latest_by_lane_[lane];
  state.time_us = now_us;
  state.lane = lane;
  state.is_leader = false;
  state.commit_index = state.applied_index = 0;
  if (recorded_states_.empty()) {
    AddInferredState(state);
  } else {
    AddRecordedState(state);
  }
}

void NodeStateTracker::ResetLane(int64_t now_us, int64_t lane) {
  latest_by_lane_.erase(lane);
  match_index_by_lane_.erase(lane);
  OnNodeStopped(now_us, lane);
}

std::vector<NodeState> NodeStateTracker::TakeStates() && {
  std::vector<NodeState> states =
      std::move(recorded_states_.empty() ? inferred_states_ : recorded_states_);
  std::ranges::stable_sort(states, {}, &NodeState::time_us);
  return states;
}

void NodeStateTracker::AddInferredState(NodeState state) {
  latest_by_lane_[state.lane] = state;
  inferred_states_.push_back(state);
}

void NodeStateTracker::ObserveTerm(int64_t time_us, int64_t lane, uint64_t term) {
  NodeState state = latest_by_lane_[lane];
  if (term <= state.term) return;
  state.time_us = time_us;
  state.lane = lane;
  state.term = term;
  state.is_leader = false;
  AddInferredState(state);
}

void NodeStateTracker::ObserveCommit(int64_t time_us, int64_t lane, uint64_t index) {
  NodeState state = latest_by_lane_[lane];
  if (index <= state.commit_index) return;
  state.time_us = time_us;
  state.lane = lane;
  state.commit_index = index;
  AddInferredState(state);
}

}  // namespace tidemark::report
