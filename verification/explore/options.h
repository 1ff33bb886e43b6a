// What may happen in an exploration, and how far it goes.
#ifndef TIDEMARK_VERIFICATION_EXPLORE_OPTIONS_H_
#define TIDEMARK_VERIFICATION_EXPLORE_OPTIONS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/command.h"

namespace tidemark::explore {

// Events that may happen only a limited number of times in one execution.
enum class Budget : size_t {
  kWrites,
  kReads,
  kTimeouts,    // an election timeout at a follower or candidate, a silent majority at a leader
  kHeartbeats,  // at a leader
  kCrashes,     // a node crashes and restarts at once with what its disk has
  kDrops,       // adds no behaviour of a node, since a message may also stay under way forever
  kDuplicates,  // a message arrives and stays under way as well
  // A whole election in one step: a node, which may have led until then, stands and is elected by
  // one other. Whatever else the two send for it is lost.
  kElections,
  kRequests,     // a client needs a leader at a node without a log, which makes the node bootstrap
  kLateAnswers,  // one arrives an election timeout after the leader sent what it answers
  kWipes,        // a node loses its disk and comes back as another incarnation
  kTransfers,    // a leader hands its leadership over
  kChanges,      // a leader gets one of the requests of operators, perhaps again
};
constexpr size_t kBudgetCount = 13;
constexpr uint8_t kMaxBudget = 15;

// Uses four bits for each budget, so that all of them fit into one word.
class Budgets {
 public:
  uint8_t operator[](Budget budget) const {
    return static_cast<uint8_t>((word_ >> ShiftOf(budget)) & kMaxBudget);
  }
  void Set(Budget budget, uint8_t remaining) {
    word_ &= ~(uint64_t{kMaxBudget} << ShiftOf(budget));
    word_ |= uint64_t{remaining} << ShiftOf(budget);
  }
  // REQUIRES: some of it is left.
  void Spend(Budget budget) { word_ -= uint64_t{1} << ShiftOf(budget); }
  uint64_t word() const { return word_; }
  static Budgets FromWord(uint64_t word) {
    Budgets budgets;
    budgets.word_ = word;
    return budgets;
  }

 private:
  static_assert(kBudgetCount <= 16);
  static size_t ShiftOf(Budget budget) { return 4 * static_cast<size_t>(budget); }

  uint64_t word_ = 0;
};

// Disks that break their promises, to show that the checks find faults.
enum class DiskKind {
  kHonest,
  kForgetsEntry,   // a crash removes the last entry of the log, even if it was synced
  kForgetsVote,    // a crash removes the vote
  kAnswersTooSoon  // reports records as durable as soon as it gets them
};

constexpr size_t kMaxNodes = 5;

struct WorldOptions {
  size_t node_count = 3;
  // How many of the nodes found the cluster. The others can only join it. 0: all.
  size_t founder_count = 0;
  std::string start_name = "bootstrapped";  // one of StartNames()
  Budgets budgets;
  DiskKind disk_kind = DiskKind::kHonest;
  // The number of entries that one AppendEntries carries. With one there are the most
  // interleavings.
  size_t entries_per_message = 1;
  // Disks finish within the step that gives them work. This misses what the order of syncs can
  // cause, but reaches further within a given depth.
  bool instant_disks = false;
  // Every world must be able to recover: once nothing goes wrong any more, some node must lead and
  // commit.
  bool must_recover = false;
  // Leaders change the members until they are those that operators want, and take members back that
  // have lost their disks. Otherwise the members stay those of the bootstrap.
  bool has_member_changes = false;
  std::vector<protocol::ChangeMember> member_changes = {};  // what operators may ask for
  // The names of rules that are not checked, to see what breaking them leads to.
  std::vector<std::string> unchecked_rules = {};
  // A read may also arrive at a follower, whose question carries its raft::FollowerState.
  bool fast_reads = false;

  size_t FounderCount() const { return founder_count > 0 ? founder_count : node_count; }
  bool IsRuleChecked(std::string_view rule) const {
    return !std::ranges::contains(unchecked_rules, rule);
  }
};

struct SearchLimits {
  int max_depth = 1'000'000;  // steps from the start
  uint64_t max_states = UINT64_MAX;
  double max_seconds = 1e9;
  int jobs = 1;
};

}  // namespace tidemark::explore

#endif  // TIDEMARK_VERIFICATION_EXPLORE_OPTIONS_H_
