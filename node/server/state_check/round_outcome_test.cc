// Tests VerdictOfRound with a table.
#include "node/server/state_check/round_outcome.h"

#include <optional>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::server {
namespace {

constexpr uint64_t kOwn = 0xa;
constexpr uint64_t kOther = 0xb;
constexpr uint64_t kThird = 0xc;

MemberHash Says(uint64_t hash) { return {{}, hash, false}; }
MemberHash Silent() { return {{}, std::nullopt, false}; }
MemberHash Odd(std::optional<uint64_t> hash) { return {{}, hash, true}; }

// Each hash comes from another voter.
RoundVerdict Of(std::vector<MemberHash> words) {
  std::vector<raft::ConfiguredMember> voters;
  for (MemberHash& word : words) {
    word.member = {Concat("n", voters.size() + 1), Incarnation(voters.size() + 1)};
    voters.push_back(word.member);
  }
  return VerdictOfRound(kOwn, words, raft::VoterSet(voters));
}

TEST(RoundVerdict, FollowsTheMajorityOfThree) {
  EXPECT_EQ(Of({Says(kOwn), Silent(), Silent()}), RoundVerdict::kNoDifference);
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Silent()}), RoundVerdict::kAgreed);
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Says(kOther)}), RoundVerdict::kAgreed);
  EXPECT_EQ(Of({Says(kOwn), Silent(), Says(kOther)}), RoundVerdict::kOpen);
  EXPECT_EQ(Of({Says(kOwn), Says(kThird), Says(kOther)}), RoundVerdict::kHopeless);
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Says(kOther)}), RoundVerdict::kOutvoted);
}

TEST(RoundVerdict, FollowsTheMajorityOfFive) {
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Says(kOther), Silent(), Silent()}), RoundVerdict::kOpen);
  // A majority is still possible for the other state, but not for this node's.
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Says(kOther), Says(kThird), Silent()}),
            RoundVerdict::kHopeless);
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Says(kOther), Says(kThird), Silent()}),
            RoundVerdict::kOpen);
}

TEST(RoundVerdict, StaysOpenWhileSilentNodesCouldDecide) {
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Says(kOther), Silent(), Silent()}), RoundVerdict::kOpen);
}

TEST(RoundVerdict, IgnoresNodesKnownToHaveDiverged) {
  EXPECT_EQ(Of({Says(kOwn), Silent(), Odd(kOther)}), RoundVerdict::kNoDifference);
  // It does not make a majority either: the two that count differ.
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Odd(kOwn)}), RoundVerdict::kHopeless);
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Odd(std::nullopt)}), RoundVerdict::kHopeless);
}

// Even if it is right, a node does not serve what a majority contradicts.
TEST(RoundVerdict, AMajorityAgainstThisNodeCountsWhoeverIsInIt) {
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Odd(kOther)}), RoundVerdict::kOutvoted);
}

TEST(RoundVerdict, NonVoterIsJudgedByTheVoters) {
  EXPECT_EQ(Of({Says(kOther), Silent(), Silent()}), RoundVerdict::kOpen);
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Silent()}), RoundVerdict::kAgreed);
  EXPECT_EQ(Of({Says(kOther), Says(kOther), Silent()}), RoundVerdict::kOutvoted);
}

}  // namespace
}  // namespace tidemark::server
