#include "node/raft/voter_set.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "gtest/gtest.h"

namespace tidemark::raft {
namespace {

using Members = std::vector<Member>;
using Set = std::vector<ConfiguredMember>;

Member NodeOf(char name, uint64_t incarnation = 1) {
  return {std::string(1, static_cast<char>(std::tolower(name))), Incarnation(incarnation)};
}

Members Nodes(const std::string& names) {
  Members members;
  for (const char name : names) members.push_back(NodeOf(name));
  return members;
}

// "abC": the voters a and b, and the learner c.
Set SetOf(const std::string& names) {
  Set set;
  for (const char name : names) {
    set.emplace_back(NodeOf(name), std::isupper(name) ? MemberRole::kLearner : MemberRole::kVoter);
  }
  return set;
}

struct WonCase {
  std::string old_members;
  std::string new_members;  // empty: no change of members is under way
  std::string votes;
  bool won;
};

VoterSet VoterSetOf(const Set& old_members, const Set& new_members) {
  return new_members.empty() ? VoterSet(old_members) : VoterSet(old_members, new_members);
}

TEST(VoterSet, IsWonByAMajorityOfEachSet) {
  const WonCase cases[] = {
      {"a", "", "", false},
      {"a", "", "a", true},
      {"ab", "", "a", false},
      {"ab", "", "ab", true},
      {"abc", "", "a", false},
      {"abc", "", "ac", true},
      {"abc", "", "axyz", false},  // who has no vote does not count
      {"abcd", "", "ab", false},   // half of them is no majority
      {"abcd", "", "abd", true},
      // One is added.
      {"abc", "abcd", "ab", false},
      {"abc", "abcd", "abd", true},
      {"abc", "abcd", "ad", false},
      // One is removed: it still has its vote in the old set.
      {"abc", "ab", "ac", false},
      {"abc", "ab", "ab", true},
      // All are replaced: neither set decides alone.
      {"abc", "xyz", "abc", false},
      {"abc", "xyz", "xyz", false},
      {"abc", "xyz", "abxy", true},
      // Learners neither vote nor make a majority larger.
      {"aBC", "", "bc", false},
      {"aBC", "", "a", true},
      {"abcDE", "", "ade", false},
      {"abcDE", "", "ab", true},
      // A learner is promoted: it has a vote in the new set only.
      {"abC", "abc", "ac", false},
      {"abC", "abc", "ab", true},
  };
  for (const auto& [old_names, new_names, votes, won] : cases) {
    const Set old_members = SetOf(old_names);
    const Set new_members = SetOf(new_names);
    EXPECT_EQ(VoterSetOf(old_members, new_members).IsMajority(Nodes(votes)), won)
        << old_names << " " << new_names << ": " << votes;
  }
}

TEST(VoterSet, KnowsWhetherItCanDoWithoutAMember) {
  const auto can = [](const std::string& old_names, const std::string& new_names, char without) {
    const Set old_members = SetOf(old_names);
    const Set new_members = SetOf(new_names);
    return VoterSetOf(old_members, new_members).HasMajorityWithout(NodeOf(without));
  };
  EXPECT_FALSE(can("a", "", 'a'));
  EXPECT_FALSE(can("ab", "", 'a'));
  EXPECT_TRUE(can("abc", "", 'a'));
  EXPECT_TRUE(can("ab", "", 'x'));
  EXPECT_FALSE(can("abc", "ab", 'a'));
  EXPECT_TRUE(can("abc", "ab", 'c'));
  EXPECT_FALSE(can("abC", "", 'a'));
  EXPECT_TRUE(can("abC", "", 'c'));
}

TEST(VoterSet, IdentifiesVotersByIncarnation) {
  const Set members = SetOf("abc");
  const VoterSet voter_set(members);
  EXPECT_TRUE(voter_set.Contains(NodeOf('b')));
  EXPECT_FALSE(voter_set.Contains(NodeOf('b', 2)));
  EXPECT_FALSE(voter_set.IsMajority(std::array{NodeOf('a'), NodeOf('b', 2)}));
  EXPECT_TRUE(voter_set.IsMajority(std::array{NodeOf('a'), NodeOf('b', 2), NodeOf('c')}));
}

TEST(VoterSet, JointCommitNeedsBothMajorities) {
  const Set old_members = SetOf("abc");
  const Set new_members = SetOf("cde");
  std::map<std::string, uint64_t> match = {{"a", 9}, {"b", 7}, {"c", 8}, {"d", 3}, {"e", 5}};
  const auto of = [&](const Member& member) { return Index(match.at(member.id)); };
  EXPECT_EQ(VoterSet(old_members).QuorumIndex(of), Index(8));
  EXPECT_EQ(VoterSet(new_members).QuorumIndex(of), Index(5));
  EXPECT_EQ(VoterSet(old_members, new_members).QuorumIndex(of), Index(5));
  match["e"] = 9;
  EXPECT_EQ(VoterSet(old_members, new_members).QuorumIndex(of), Index(8));
}

// It receives entries and answers for itself only.
TEST(VoterSet, DoesNotWaitForALearnerAndIsNotConfirmedByOne) {
  const Set members = SetOf("abcD");
  const VoterSet voter_set(members);
  EXPECT_FALSE(voter_set.Contains(NodeOf('d')));
  std::map<std::string, uint64_t> match = {{"a", 9}, {"b", 7}, {"c", 3}, {"d", 9}};
  const auto of = [&](const Member& member) { return Index(match.at(member.id)); };
  EXPECT_EQ(voter_set.QuorumIndex(of), Index(7));
  match["d"] = 0;
  EXPECT_EQ(voter_set.QuorumIndex(of), Index(7));
}

TEST(Tally, ReportsWhetherAVoteAdvancesTheQuorum) {
  const Set old_members = SetOf("abcF");
  const Set new_members = SetOf("cde");
  QuorumCounter tally(VoterSet(old_members, new_members));
  EXPECT_FALSE(tally.AddMember(NodeOf('f')));
  EXPECT_TRUE(tally.AddMember(NodeOf('a')));
  EXPECT_TRUE(tally.AddMember(NodeOf('b')));
  EXPECT_FALSE(tally.AddMember(NodeOf('x')));
  EXPECT_FALSE(tally.is_majority());
  EXPECT_TRUE(tally.AddMember(NodeOf('c'))) << "the new set lacks it";
  EXPECT_TRUE(tally.AddMember(NodeOf('e')));
  EXPECT_TRUE(tally.is_majority());
  EXPECT_FALSE(tally.AddMember(NodeOf('d')));
}

// --- Compared with a simple implementation, for random configurations ----------------------------

class Reference {
 public:
  explicit Reference(std::vector<Set> sets) : sets_(std::move(sets)) {}

  bool IsMajority(const Members& members) const {
    return std::ranges::all_of(sets_, [&](const Set& set) {
      size_t voters = 0;
      size_t in_it = 0;
      for (const ConfiguredMember& one : set) {
        if (one.role == MemberRole::kLearner) continue;
        ++voters;
        in_it += std::ranges::count(members, one.node);
      }
      return 2 * in_it > voters;
    });
  }
  // The greatest of `values`, one for each of `all`, that a majority has reached.
  uint64_t Reached(const Members& all, const std::vector<uint64_t>& values) const {
    uint64_t highest = 0;
    for (const uint64_t value : values) {
      Members have;
      for (size_t i = 0; i < all.size(); ++i) {
        if (values[i] >= value) have.push_back(all[i]);
      }
      if (IsMajority(have)) highest = std::max(highest, value);
    }
    return highest;
  }

 private:
  std::vector<Set> sets_;
};

Members Some(const Members& all, int64_t percent, Random* random) {
  Members some;
  for (const Member& one : all) {
    if (random->Between(1, 100) <= percent) some.push_back(one);
  }
  return some;
}

Set SomeSet(const Members& all, Random* random) {
  Set set;
  for (const Member& one : Some(all, random->Between(20, 100), random)) {
    const bool learns = random->Between(1, 4) == 1;
    set.emplace_back(one, learns ? MemberRole::kLearner : MemberRole::kVoter);
  }
  const auto votes = [](const ConfiguredMember& member) { return member.is_voter(); };
  return std::ranges::any_of(set, votes) ? set : Set{all[1]};
}

TEST(VoterSet, MatchesTheReferenceModel) {
  const Members all = Nodes("abcdefghi");
  Random random(1);
  for (int round = 0; round < 20'000; ++round) {
    const Set old_members = SomeSet(all, &random);
    const Set new_members = round % 2 == 0 ? Set() : SomeSet(all, &random);
    const VoterSet voter_set = VoterSetOf(old_members, new_members);
    const Reference reference(new_members.empty() ? std::vector<Set>{old_members}
                                                  : std::vector<Set>{old_members, new_members});
    const Members votes = Some(all, random.Between(30, 90), &random);
    EXPECT_EQ(voter_set.IsMajority(votes), reference.IsMajority(votes));
    Members others = all;
    const Member& without = all[static_cast<size_t>(random.Between(0, 8))];
    others.erase(std::ranges::find(others, without));
    EXPECT_EQ(voter_set.HasMajorityWithout(without), reference.IsMajority(others));

    std::vector<uint64_t> values;
    for (size_t i = 0; i < all.size(); ++i) {
      values.push_back(static_cast<uint64_t>(random.Between(1, 6)));
    }
    const uint64_t reached = reference.Reached(all, values);
    const auto of = [&](const Member& member) {
      return values[static_cast<size_t>(member.id[0] - 'a')];
    };
    EXPECT_EQ(voter_set.QuorumRound(of), reached);
    EXPECT_EQ(voter_set.QuorumIndex([&](const Member& m) { return Index(of(m)); }), Index(reached));
    const auto moment = [&](const Member& m) { return Time{static_cast<int64_t>(of(m))}; };
    EXPECT_EQ(voter_set.QuorumTime(moment), Time{static_cast<int64_t>(reached)});
  }
}

// The majority is complete exactly when the last needed member is counted.
TEST(Tally, MatchesTheReferenceModelAfterEachVote) {
  const Members all = Nodes("abcdefghi");
  Random random(2);
  for (int round = 0; round < 5'000; ++round) {
    const Set old_members = SomeSet(all, &random);
    const Set new_members = SomeSet(all, &random);
    const Reference reference({old_members, new_members});
    QuorumCounter tally(VoterSet(old_members, new_members));
    Members counted;
    Members needed;
    for (const Member& one : Some(all, 80, &random)) {
      const bool complete = tally.is_majority();
      counted.push_back(one);
      if (tally.AddMember(one)) needed.push_back(one);
      EXPECT_FALSE(complete && !needed.empty() && needed.back() == one);
      EXPECT_EQ(tally.is_majority(), reference.IsMajority(counted));
    }
    EXPECT_EQ(reference.IsMajority(needed), reference.IsMajority(counted));
  }
}

}  // namespace
}  // namespace tidemark::raft
