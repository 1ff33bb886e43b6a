#include "harness/report/run.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <set>
#include <unordered_map>
#include <utility>

#include "cluster/service.h"
#include "common/base/concat.h"

namespace tidemark::report {
namespace {

int64_t LastTimeOf(const Operation& operation) {
  return std::max(operation.invoked_us, operation.returned_us);
}

bool Overlaps(int64_t begin_us, int64_t end_us, int64_t from_us, int64_t to_us) {
  return begin_us <= to_us && (end_us == kNone || end_us >= from_us);
}

// Returns the nodes' states in the time window. Includes each node's last state before the window,
// which still holds at the window's start.
std::vector<NodeState> StatesWithin(const Run& run, int64_t from_us, int64_t to_us) {
  std::vector<NodeState> states_before(run.lanes.size());
  std::vector<NodeState> states_within;
  for (const NodeState& state : run.node_states) {
    if (state.time_us < from_us) {
      states_before[static_cast<size_t>(state.lane)] = state;
    } else if (state.time_us <= to_us) {
      states_within.push_back(state);
    }
  }
  std::vector<NodeState> states;
  for (NodeState& state : states_before) {
    if (state.lane == kNone) continue;
    state.time_us = from_us;
    states.push_back(state);
  }
  states.append_range(states_within);
  return states;
}

}  // namespace

int64_t Run::end_us() const {
  int64_t end = 0;
  if (!events.empty()) end = events.back().time_us;
  if (!node_states.empty()) end = std::max(end, node_states.back().time_us);
  for (const Operation& operation : operations) end = std::max(end, LastTimeOf(operation));
  for (const FaultBand& band : fault_bands) end = std::max(end, band.from_us);
  return end;
}

void PutNodesFirst(Run* run) {
  for (Lane& lane : run->lanes) {
    if (!lane.is_node && cluster::IsServiceName(lane.name)) lane.is_node = lane.is_service = true;
  }
  std::vector<size_t> order(run->lanes.size());
  std::ranges::iota(order, size_t{0});
  std::ranges::stable_sort(order, [run](size_t a, size_t b) {
    const Lane& left = run->lanes[a];
    const Lane& right = run->lanes[b];
    if (left.is_node != right.is_node) return left.is_node;
    if (left.is_service != right.is_service) return right.is_service;
    return left.is_node && left.name < right.name;
  });
  std::vector<int64_t> new_indexes(order.size());
  std::vector<Lane> lanes;
  for (size_t old_index : order) {
    new_indexes[old_index] = static_cast<int64_t>(lanes.size());
    lanes.push_back(run->lanes[old_index]);
  }
  run->lanes = std::move(lanes);
  const auto remap = [&new_indexes](int64_t* lane) {
    if (*lane != kNone) *lane = new_indexes[static_cast<size_t>(*lane)];
  };
  for (Event& event : run->events) {
    remap(&event.from);
    remap(&event.to);
  }
  for (Operation& operation : run->operations) {
    remap(&operation.lane);
    remap(&operation.node);
  }
  for (NodeState& state : run->node_states) remap(&state.lane);
  for (FaultBand& band : run->fault_bands) remap(&band.lane);
}

std::vector<int64_t> AssignOperationRows(const Run& run) {
  struct LaneRows {
    std::multimap<int64_t, int64_t> taken;  // by the time from which they are free
    std::set<int64_t> free;
  };
  std::vector<LaneRows> rows_by_lane(run.lanes.size());
  std::vector<int64_t> rows;
  rows.reserve(run.operations.size());
  for (const Operation& operation : run.operations) {
    auto& [taken, free] = rows_by_lane[static_cast<size_t>(operation.lane)];
    for (; !taken.empty() && taken.begin()->first <= operation.invoked_us;
         taken.erase(taken.begin())) {
      free.insert(taken.begin()->second);
    }
    rows.push_back(free.empty() ? std::ssize(taken) : free.extract(free.begin()).value());
    taken.emplace(std::max(operation.returned_us, operation.invoked_us + 1), rows.back());
  }
  return rows;
}

Run SliceByTime(const Run& run, int64_t from_us, int64_t to_us) {
  Run slice;
  slice.title = run.title;
  slice.source = run.source;
  slice.has_times = run.has_times;
  slice.has_replies = run.has_replies;
  slice.lanes = run.lanes;
  slice.notice = run.notice;
  for (const Event& event : run.events) {
    if (Overlaps(event.sent_us, event.time_us, from_us, to_us)) slice.events.push_back(event);
  }
  std::unordered_map<size_t, size_t> new_indexes;
  for (size_t i = 0; i < run.operations.size(); ++i) {
    const Operation& operation = run.operations[i];
    if (!Overlaps(operation.invoked_us, LastTimeOf(operation), from_us, to_us)) continue;
    new_indexes.emplace(i, slice.operations.size());
    slice.operations.push_back(operation);
  }
  slice.node_states = StatesWithin(run, from_us, to_us);
  for (const FaultBand& band : run.fault_bands) {
    if (Overlaps(band.from_us, band.to_us, from_us, to_us)) slice.fault_bands.push_back(band);
  }
  for (Problem problem : run.problems) {
    std::vector<size_t> kept_operations;
    for (size_t operation : problem.operations) {
      if (auto entry = new_indexes.find(operation); entry != new_indexes.end()) {
        kept_operations.push_back(entry->second);
      }
    }
    problem.operations = std::move(kept_operations);
    slice.problems.push_back(std::move(problem));
  }
  return slice;
}

int64_t FocusTimeUs(const Run& run) {
  for (const Problem& problem : run.problems) {
    if (problem.time_us != kNone) return problem.time_us;
  }
  return run.end_us();
}

Run SliceAroundFocus(const Run& run, double fraction) {
  const int64_t run_end_us = run.end_us();
  const int64_t focus_us = std::min(FocusTimeUs(run), run_end_us);
  const auto span_us = static_cast<int64_t>(static_cast<double>(run_end_us) * fraction);
  const int64_t to_us = std::min(run_end_us, focus_us + span_us / 10);
  const int64_t from_us = std::max<int64_t>(0, to_us - span_us);
  Run slice = SliceByTime(run, from_us, to_us);
  slice.notice =
      Concat("Only a part of the run is shown, from ", from_us / 1000, " to ", to_us / 1000,
             " ms: ", slice.events.size(), " of ", run.events.size(), " events and ",
             slice.operations.size(), " of ", run.operations.size(), " operations.");
  return slice;
}

Run Excerpt(const Run& run, size_t max_items) {
  const auto item_count = [](const Run& slice) {
    return slice.events.size() + slice.operations.size();
  };
  if (item_count(run) <= max_items) return run;
  double fraction = 1;
  Run slice;
  do {
    fraction /= 1.3;
    slice = SliceAroundFocus(run, fraction);
  } while (item_count(slice) > max_items && fraction > 1e-9);
  return slice;
}

std::string DescribeStaleIndex(const Operation& operation) {
  const bool has_index = operation.outcome == Operation::Outcome::kOk && operation.reply_index != 0;
  if (!has_index || operation.is_write || operation.reply_index >= operation.min_index) return "";
  return Concat("needed ≥ ", operation.min_index, ", got ", operation.reply_index);
}

}  // namespace tidemark::report
