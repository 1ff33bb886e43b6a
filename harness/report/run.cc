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

int64_t LastOf(const Operation& operation) {
  return std::max(operation.invoked_us, operation.returned_us);
}

bool Touches(int64_t begin, int64_t end, int64_t from_us, int64_t to_us) {
  return begin <= to_us && (end == kNone || end >= from_us);
}

// Returns the nodes' states in the time window. Includes each node's last state before the window,
// which still holds at the window's start.
std::vector<State> StatesWithin(const Run& run, int64_t from_us, int64_t to_us) {
  std::vector<State> before(run.lanes.size());
  std::vector<State> within;
  for (const State& state : run.states) {
    if (state.at_us < from_us) {
      before[static_cast<size_t>(state.lane)] = state;
    } else if (state.at_us <= to_us) {
      within.push_back(state);
    }
  }
  std::vector<State> kept;
  for (State& state : before) {
    if (state.lane == kNone) continue;
    state.at_us = from_us;
    kept.push_back(state);
  }
  kept.insert(kept.end(), within.begin(), within.end());
  return kept;
}

}  // namespace

int64_t Run::end_us() const {
  int64_t end = 0;
  if (!events.empty()) end = events.back().at_us;
  if (!states.empty()) end = std::max(end, states.back().at_us);
  for (const Operation& operation : operations) end = std::max(end, LastOf(operation));
  for (const Band& band : bands) end = std::max(end, band.from_us);
  return end;
}

void PutNodesFirst(Run* run) {
  for (Lane& lane : run->lanes) {
    if (!lane.is_node && cluster::IsServiceName(lane.name)) lane.is_node = lane.is_service = true;
  }
  std::vector<size_t> order(run->lanes.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::stable_sort(order.begin(), order.end(), [run](size_t a, size_t b) {
    const Lane& left = run->lanes[a];
    const Lane& right = run->lanes[b];
    if (left.is_node != right.is_node) return left.is_node;
    if (left.is_service != right.is_service) return right.is_service;
    return left.is_node && left.name < right.name;
  });
  std::vector<int64_t> places(order.size());
  std::vector<Lane> lanes;
  for (size_t old : order) {
    places[old] = static_cast<int64_t>(lanes.size());
    lanes.push_back(run->lanes[old]);
  }
  run->lanes = std::move(lanes);
  const auto move = [&places](int64_t* lane) {
    if (*lane != kNone) *lane = places[static_cast<size_t>(*lane)];
  };
  for (Event& event : run->events) {
    move(&event.from);
    move(&event.to);
  }
  for (Operation& operation : run->operations) {
    move(&operation.lane);
    move(&operation.node);
  }
  for (State& state : run->states) move(&state.lane);
  for (Band& band : run->bands) move(&band.lane);
}

std::vector<int64_t> RowsOf(const Run& run) {
  struct Rows {
    std::multimap<int64_t, int64_t> taken;  // by the time from which they are free
    std::set<int64_t> free;
  };
  std::vector<Rows> lanes(run.lanes.size());
  std::vector<int64_t> rows;
  rows.reserve(run.operations.size());
  for (const Operation& operation : run.operations) {
    auto& [taken, free] = lanes[static_cast<size_t>(operation.lane)];
    for (; !taken.empty() && taken.begin()->first <= operation.invoked_us;
         taken.erase(taken.begin())) {
      free.insert(taken.begin()->second);
    }
    rows.push_back(free.empty() ? std::ssize(taken) : free.extract(free.begin()).value());
    taken.emplace(std::max(operation.returned_us, operation.invoked_us + 1), rows.back());
  }
  return rows;
}

Run Window(const Run& run, int64_t from_us, int64_t to_us) {
  Run part;
  part.title = run.title;
  part.source = run.source;
  part.has_times = run.has_times;
  part.has_replies = run.has_replies;
  part.lanes = run.lanes;
  part.left_out = run.left_out;
  for (const Event& event : run.events) {
    if (Touches(event.sent_us, event.at_us, from_us, to_us)) part.events.push_back(event);
  }
  std::unordered_map<size_t, size_t> places;
  for (size_t i = 0; i < run.operations.size(); ++i) {
    const Operation& operation = run.operations[i];
    if (!Touches(operation.invoked_us, LastOf(operation), from_us, to_us)) continue;
    places.emplace(i, part.operations.size());
    part.operations.push_back(operation);
  }
  part.states = StatesWithin(run, from_us, to_us);
  for (const Band& band : run.bands) {
    if (Touches(band.from_us, band.to_us, from_us, to_us)) part.bands.push_back(band);
  }
  for (Problem problem : run.problems) {
    std::vector<size_t> kept;
    for (size_t operation : problem.operations) {
      if (auto place = places.find(operation); place != places.end()) kept.push_back(place->second);
    }
    problem.operations = std::move(kept);
    part.problems.push_back(std::move(problem));
  }
  return part;
}

int64_t MostInteresting(const Run& run) {
  for (const Problem& problem : run.problems) {
    if (problem.at_us != kNone) return problem.at_us;
  }
  return run.end_us();
}

Run Around(const Run& run, double share) {
  const int64_t end = run.end_us();
  const int64_t focus = std::min(MostInteresting(run), end);
  const auto span = static_cast<int64_t>(static_cast<double>(end) * share);
  const int64_t to = std::min(end, focus + span / 10);
  const int64_t from = std::max<int64_t>(0, to - span);
  Run part = Window(run, from, to);
  part.left_out = Concat("Only a part of the run is shown, from ", from / 1000, " to ", to / 1000,
                         " ms: ", part.events.size(), " of ", run.events.size(), " events and ",
                         part.operations.size(), " of ", run.operations.size(), " operations.");
  return part;
}

Run Excerpt(const Run& run, size_t max) {
  const auto size = [](const Run& part) { return part.events.size() + part.operations.size(); };
  if (size(run) <= max) return run;
  double share = 1;
  Run part;
  do {
    share /= 1.3;
    part = Around(run, share);
  } while (size(part) > max && share > 1e-9);
  return part;
}

std::string TooOld(const Operation& operation) {
  const bool judged = operation.outcome == Operation::Outcome::kOk && operation.index != 0;
  if (!judged || operation.writes || operation.index >= operation.need) return "";
  return Concat("needed ≥ ", operation.need, ", got ", operation.index);
}

}  // namespace tidemark::report
