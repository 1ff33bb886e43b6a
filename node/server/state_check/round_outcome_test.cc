// Tests ComputeRoundOutcome with a table.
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
RoundOutcome Of(std::vector<MemberHash> words) {
  std::vector<raft::ConfiguredMember> voters;
  for (MemberHash& word : words) {
    word.member = {Concat("n", voters.size() + 1), Incarnation(voters.size() + 1)};
    voters.push_back(word.member);
  }
  return ComputeRoundOutcome(kOwn, words, raft::VoterSet(voters));
}

TEST(RoundVerdict, FollowsTheMajorityOfThree) {
  EXPECT_EQ(Of({Says(kOwn), Silent(), Silent()}), RoundOutcome::kNoDifference);
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Silent()}), RoundOutcome::kAgreed);
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Says(kOther)}), RoundOutcome::kAgreed);
  EXPECT_EQ(Of({Says(kOwn), Silent(), Says(kOther)}), RoundOutcome::kUndecided);
  EXPECT_EQ(Of({Says(kOwn), Says(kThird), Says(kOther)}), RoundOutcome::kAgreementImpossible);
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Says(kOther)}), RoundOutcome::kOutvoted);
}

TEST(RoundVerdict, FollowsTheMajorityOfFive) {
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Says(kOther), Silent(), Silent()}),
            RoundOutcome::kUndecided);
  // A majority is still possible for the other state, but not for this node's.
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Says(kOther), Says(kThird), Silent()}),
            RoundOutcome::kAgreementImpossible);
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Says(kOther), Says(kThird), Silent()}),
            RoundOutcome::kUndecided);
}

TEST(RoundVerdict, StaysOpenWhileSilentNodesCouldDecide) {
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Says(kOther), Silent(), Silent()}),
            RoundOutcome::kUndecided);
}

TEST(RoundVerdict, IgnoresNodesKnownToHaveDiverged) {
  EXPECT_EQ(Of({Says(kOwn), Silent(), Odd(kOther)}), RoundOutcome::kNoDifference);
  // It does not make a majority either: the two that count differ.
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Odd(kOwn)}), RoundOutcome::kAgreementImpossible);
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Odd(std::nullopt)}), RoundOutcome::kAgreementImpossible);
}

// Even if it is right, a node does not serve what a majority contradicts.
TEST(RoundVerdict, AMajorityAgainstThisNodeCountsWhoeverIsInIt) {
  EXPECT_EQ(Of({Says(kOwn), Says(kOther), Odd(kOther)}), RoundOutcome::kOutvoted);
}

TEST(RoundVerdict, NonVoterIsJudgedByTheVoters) {
  EXPECT_EQ(Of({Says(kOther), Silent(), Silent()}), RoundOutcome::kUndecided);
  EXPECT_EQ(Of({Says(kOwn), Says(kOwn), Silent()}), RoundOutcome::kAgreed);
  EXPECT_EQ(Of({Says(kOther), Says(kOther), Silent()}), RoundOutcome::kOutvoted);
}

}  // namespace
}  // namespace tidemark::server
