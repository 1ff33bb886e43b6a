#include "verification/explore/searches.h"

#include <cstdint>
#include <initializer_list>
#include <string>
#include <utility>

#include "verification/explore/commands.h"

namespace tidemark::explore {
namespace {

using BudgetList = std::initializer_list<std::pair<Budget, uint8_t>>;

// Keeps executions short: disks take no step, and a message carries everything that its receiver
// lacks.
WorldOptions ShortWorld(std::string start, BudgetList budgets) {
  WorldOptions world;
  world.start_name = std::move(start);
  world.instant_disks = true;
  world.entries_per_message = 8;
  for (const auto& [budget, times] : budgets) world.budgets.Set(budget, times);
  return world;
}

WorldOptions HalfBootstrappedWorld() {
  WorldOptions world =
      ShortWorld("unbootstrapped", {{Budget::kRequests, 2}, {Budget::kCrashes, 1}});
  // The founder must be able to crash before its disk has what it has sent.
  world.instant_disks = false;
  world.must_recover = true;
  return world;
}

// The rounds under way belong to the second heartbeat, so a later term needs one more heartbeat to
// reach the same number. If the fault is planted, a match may fall before a read is confirmed,
// because a node that answers late seems to have forgotten something. That is not checked here.
WorldOptions HeldHeartbeatsWorld(std::string start) {
  WorldOptions world = ShortWorld(
      std::move(start), {{Budget::kReads, 1}, {Budget::kElections, 2}, {Budget::kHeartbeats, 1}});
  world.unchecked_rules = {"Match index"};
  return world;
}

WorldOptions RolledBackLeaderWorld() {
  WorldOptions world = ShortWorld("put_back", {{Budget::kReads, 1}, {Budget::kElections, 2}});
  world.unchecked_rules = {"Match index"};
  return world;
}

WorldOptions StrangerWorld() {
  return ShortWorld("bootstrapped", {{Budget::kWipes, 1},
                                     {Budget::kRequests, 3},
                                     {Budget::kCrashes, 2},
                                     {Budget::kElections, 1},
                                     {Budget::kHeartbeats, 1}});
}

// n1, n2 and n3 found the cluster, and n4 is a learner if there are four nodes.
WorldOptions MemberChangeWorld(std::string start, size_t node_count,
                               std::initializer_list<const char*> changes, BudgetList budgets) {
  WorldOptions world = ShortWorld(std::move(start), budgets);
  world.node_count = node_count;
  world.founder_count = 3;
  world.has_member_changes = true;
  for (const char* const change : changes) {
    world.member_changes.push_back(ParseChange(change).value());
  }
  return world;
}

WorldOptions LeavingLeaderWorld() {
  WorldOptions world = MemberChangeWorld("asked", 4, {"remove:n1", "promote:n4"},
                                         {{Budget::kHeartbeats, 2}, {Budget::kElections, 1}});
  world.must_recover = true;
  return world;
}

// With the fault planted, the peer would first seem to have lost entries.
WorldOptions ReadmissionWorld() {
  WorldOptions world = MemberChangeWorld(
      "members", 3, {}, {{Budget::kWipes, 1}, {Budget::kHeartbeats, 2}, {Budget::kWrites, 1}});
  world.unchecked_rules = {"Match index"};
  return world;
}

WorldOptions WithFastRead(WorldOptions world) {
  world.fast_reads = true;
  world.budgets.Set(Budget::kReads, 1);
  return world;
}

}  // namespace

std::vector<Search> AllSearches() {
  return {
      {"stale_read", HeldHeartbeatsWorld("reelected"), 10, {"Read index"}},
      {"restarted_leader", HeldHeartbeatsWorld("restarted_and_reelected"), 10, {"Read index"}},
      {"put_back", RolledBackLeaderWorld(), 10, {"Read index"}},
      {"follower_read",
       WithFastRead(ShortWorld("bootstrapped", {{Budget::kWrites, 1}, {Budget::kElections, 1}})),
       9,
       {"Read index"}},
      {"learner_read",
       WithFastRead(MemberChangeWorld("asked", 4, {"promote:n4", "demote:n3"},
                                      {{Budget::kHeartbeats, 1}, {Budget::kElections, 1}})),
       7,
       {"Read index"}},
      {"late_answer",
       ShortWorld("heartbeats", {{Budget::kLateAnswers, 1}, {Budget::kElections, 1}}),
       8,
       {"CheckQuorum"}},
      {"half_bootstrapped", HalfBootstrappedWorld(), 9, {"Recovery"}},
      {"stranger", StrangerWorld(), 11, {"Named raise terms"}},
      {"handed_over",
       ShortWorld("bootstrapped", {{Budget::kTransfers, 1}, {Budget::kElections, 1}}),
       8,
       {"Transfers end with their term"}},
      {"joint",
       MemberChangeWorld("asked", 4, {"promote:n4", "demote:n3"},
                         {{Budget::kHeartbeats, 2}, {Budget::kElections, 1}}),
       9,
       {"Durable votes", "Committed is durable", "Leader Completeness"}},
      {"leaving", LeavingLeaderWorld(), 6, {"Recovery"}},
      {"readmitted", ReadmissionWorld(), 12, {"Committed is durable"}},
      {"asked_again",
       MemberChangeWorld("members", 4, {"promote:n4", "demote:n4"}, {{Budget::kChanges, 3}}),
       9,
       {"Wanted members"}},
  };
}

std::optional<Search> FindSearch(std::string_view name) {
  for (const Search& search : AllSearches()) {
    if (search.name == name) return search;
  }
  return std::nullopt;
}

}  // namespace tidemark::explore
