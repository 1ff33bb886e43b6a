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

void States::Know(const State& state) {
  known_.push_back(state);
  last_[state.lane] = state;
}

void States::Infer(const Event& message, const json::Json& body) {
  // Ignore pre-votes: they carry a term that the sender has not entered yet.
  if (!known_.empty() || TextAt(body, "ballot") == "pre_vote") return;
  const uint64_t term = NumberAt(body, "term");
  TakeTerm(message.sent_us, message.from, term);
  if (message.kind == "append_reply" && body.Find("match_index") != nullptr) {
    matched_[message.from] = NumberAt(body, "match_index");
  }
  if (!IsFromLeader(message.kind)) return;
  State& leader = last_[message.from];
  if (!leader.leads && leader.term == term) {
    leader.lane = message.from;
    leader.leads = true;
    leader.at_us = message.sent_us;
    Add(leader);
  }
  const uint64_t committed =
      std::max(NumberAt(body, "commit_index"), NumberAt(body, "committed_index"));
  TakeCommit(message.sent_us, message.from, committed);
  if (message.lost) return;
  TakeTerm(message.at_us, message.to, term);
  const json::Json* const entries = body.Find("entries");
  // Update the follower's match index only if the message has entries. A heartbeat's prev_index may
  // refer to entries that have not arrived.
  if (entries != nullptr && entries->is_array() && !entries->items().empty()) {
    matched_[message.to] = NumberAt(body, "prev_index") + entries->items().size();
  }
  TakeCommit(message.at_us, message.to, std::min(committed, matched_[message.to]));
}

void States::Restart(int64_t now_us, int64_t lane) {
  State state = last_[lane];
  state.at_us = now_us;
  state.lane = lane;
  state.leads = false;
  state.commit = state.applied = 0;
  if (known_.empty()) {
    Add(state);
  } else {
    Know(state);
  }
}

void States::Forget(int64_t now_us, int64_t lane) {
  last_.erase(lane);
  matched_.erase(lane);
  Restart(now_us, lane);
}

std::vector<State> States::Take() && {
  std::vector<State> states = std::move(known_.empty() ? inferred_ : known_);
  std::stable_sort(states.begin(), states.end(),
                   [](const State& a, const State& b) { return a.at_us < b.at_us; });
  return states;
}

void States::Add(State state) {
  last_[state.lane] = state;
  inferred_.push_back(state);
}

void States::TakeTerm(int64_t at_us, int64_t lane, uint64_t term) {
  State state = last_[lane];
  if (term <= state.term) return;
  state.at_us = at_us;
  state.lane = lane;
  state.term = term;
  state.leads = false;
  Add(state);
}

void States::TakeCommit(int64_t at_us, int64_t lane, uint64_t index) {
  State state = last_[lane];
  if (index <= state.commit) return;
  state.at_us = at_us;
  state.lane = lane;
  state.commit = index;
  Add(state);
}

}  // namespace tidemark::report
