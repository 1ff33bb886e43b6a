#include "verification/explore/searches.h"

#include <cstdint>
#include <initializer_list>
#include <string>
#include <utility>

#include "verification/explore/commands.h"

namespace tidemark::explore {
namespace {

using Spent = std::initializer_list<std::pair<Budget, uint8_t>>;

// Keeps executions short: disks take no step, and a message carries everything that its receiver
// lacks.
WorldOptions Short(std::string start, Spent spent) {
  WorldOptions world;
  world.start = std::move(start);
  world.instant_disks = true;
  world.entries_per_message = 8;
  for (const auto& [budget, times] : spent) world.budgets.Set(budget, times);
  return world;
}

WorldOptions HalfBootstrapped() {
  WorldOptions world = Short("unbootstrapped", {{Budget::kRequests, 2}, {Budget::kCrashes, 1}});
  // The founder must be able to crash before its disk has what it has sent.
  world.instant_disks = false;
  world.must_recover = true;
  return world;
}

// The rounds under way belong to the second heartbeat, so a later term needs one more heartbeat to
// reach the same number. If the fault is planted, a match may fall before a read is confirmed,
// because a node that answers late seems to have forgotten something. That is not checked here.
WorldOptions Held(std::string start) {
  WorldOptions world = Short(
      std::move(start), {{Budget::kReads, 1}, {Budget::kElections, 2}, {Budget::kHeartbeats, 1}});
  world.unchecked = {"Match index"};
  return world;
}

WorldOptions PutBack() {
  WorldOptions world = Short("put_back", {{Budget::kReads, 1}, {Budget::kElections, 2}});
  world.unchecked = {"Match index"};
  return world;
}

WorldOptions Stranger() {
  return Short("bootstrapped", {{Budget::kWipes, 1},
                                {Budget::kRequests, 3},
                                {Budget::kCrashes, 2},
                                {Budget::kElections, 1},
                                {Budget::kHeartbeats, 1}});
}

// n1, n2 and n3 found the cluster, and n4 is a learner if there are four nodes.
WorldOptions Changing(std::string start, size_t nodes, std::initializer_list<const char*> changes,
                      Spent spent) {
  WorldOptions world = Short(std::move(start), spent);
  world.nodes = nodes;
  world.founders = 3;
  world.members_change = true;
  for (const char* const change : changes) world.changes.push_back(ParseChange(change).value());
  return world;
}

WorldOptions Leaving() {
  WorldOptions world = Changing("asked", 4, {"remove:n1", "promote:n4"},
                                {{Budget::kHeartbeats, 2}, {Budget::kElections, 1}});
  world.must_recover = true;
  return world;
}

// With the fault planted, the peer would first seem to have lost entries.
WorldOptions Readmitted() {
  WorldOptions world = Changing(
      "members", 3, {}, {{Budget::kWipes, 1}, {Budget::kHeartbeats, 2}, {Budget::kWrites, 1}});
  world.unchecked = {"Match index"};
  return world;
}

WorldOptions WithFastRead(WorldOptions world) {
  world.fast_reads = true;
  world.budgets.Set(Budget::kReads, 1);
  return world;
}

}  // namespace

std::vector<Search> Searches() {
  return {
      {"stale_read", Held("reelected"), 10, {"Read index"}},
      {"restarted_leader", Held("restarted_and_reelected"), 10, {"Read index"}},
      {"put_back", PutBack(), 10, {"Read index"}},
      {"follower_read",
       WithFastRead(Short("bootstrapped", {{Budget::kWrites, 1}, {Budget::kElections, 1}})),
       9,
       {"Read index"}},
      {"learner_read",
       WithFastRead(Changing("asked", 4, {"promote:n4", "demote:n3"},
                             {{Budget::kHeartbeats, 1}, {Budget::kElections, 1}})),
       7,
       {"Read index"}},
      {"late_answer",
       Short("heartbeats", {{Budget::kLateAnswers, 1}, {Budget::kElections, 1}}),
       8,
       {"CheckQuorum"}},
      {"half_bootstrapped", HalfBootstrapped(), 9, {"Recovery"}},
      {"stranger", Stranger(), 11, {"Named raise terms"}},
      {"handed_over",
       Short("bootstrapped", {{Budget::kTransfers, 1}, {Budget::kElections, 1}}),
       8,
       {"Transfers end with their term"}},
      {"joint",
       Changing("asked", 4, {"promote:n4", "demote:n3"},
                {{Budget::kHeartbeats, 2}, {Budget::kElections, 1}}),
       9,
       {"Durable votes", "Committed is durable", "Leader Completeness"}},
      {"leaving", Leaving(), 6, {"Recovery"}},
      {"readmitted", Readmitted(), 12, {"Committed is durable"}},
      {"asked_again",
       Changing("members", 4, {"promote:n4", "demote:n4"}, {{Budget::kChanges, 3}}),
       9,
       {"Wanted members"}},
  };
}

std::optional<Search> SearchNamed(std::string_view name) {
  for (const Search& search : Searches()) {
    if (search.name == name) return search;
  }
  return std::nullopt;
}

}  // namespace tidemark::explore
