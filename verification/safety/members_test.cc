// Tests of what the safety checks say about members and their changes.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/membership.h"
#include "verification/safety/safety_checker.h"
#include "verification/safety/target_membership.h"

namespace tidemark::safety {
namespace {

using Members = std::vector<raft::ConfiguredMember>;

raft::ConfiguredMember Voter(const std::string& id, uint64_t incarnation = 1) {
  return Member{id, Incarnation(incarnation)};
}

raft::Configuration Of(Members members) {
  raft::Configuration configuration;
  configuration.cluster = ClusterId(7);
  configuration.members = std::move(members);
  return configuration;
}

raft::Configuration Joint(Members members, Members former) {
  raft::Configuration configuration = Of(std::move(members));
  configuration.former = raft::FormerMembers{std::move(former)};
  return configuration;
}

auto Among(std::string ids) {
  return [ids = std::move(ids)](const Member& member) { return ids.contains(member.id); };
}

TEST(IsMajority, IsMoreThanHalfOfTheVoters) {
  raft::Configuration three = Of({Voter("a"), Voter("b"), Voter("c")});
  EXPECT_TRUE(IsMajority(three, Among("ab")));
  EXPECT_FALSE(IsMajority(three, Among("a")));
  three.members[1].role = MemberRole::kLearner;
  EXPECT_FALSE(IsMajority(three, Among("ab")));
  EXPECT_TRUE(IsMajority(three, Among("ac")));
}

TEST(IsMajority, IsOneOfEachSetWhileTheVotersChange) {
  const raft::Configuration joint =
      Joint({Voter("a"), Voter("d"), Voter("e")}, {Voter("a"), Voter("b"), Voter("c")});
  EXPECT_FALSE(IsMajority(joint, Among("abc")));
  EXPECT_FALSE(IsMajority(joint, Among("ade")));
  EXPECT_TRUE(IsMajority(joint, Among("abd")));
  EXPECT_EQ(FormatVoterCount(joint, Among("bde")), "2 of 3 voters and 1 of 3 former ones");
}

// Commits the configurations one after the other and returns what is wrong with them.
std::string Judge(const std::vector<raft::Configuration>& configurations) {
  SafetyChecker safety_checker;
  for (size_t i = 0; i < configurations.size(); ++i) {
    const raft::LogPosition at{Term(1), Index(i + 1)};
    safety_checker.OnCommit("a", std::make_shared<const raft::Entry>(raft::Entry{
                                     at, raft::ConfigurationEntry{configurations[i], {}, {}}}));
  }
  return safety_checker.violation() ? safety_checker.violation()->check : "";
}

TEST(JointConsensus, ChangesTheVotersInTwoSteps) {
  const Members two = {Voter("a"), Voter("b")};
  const Members three = {Voter("a"), Voter("b"), Voter("c")};
  EXPECT_EQ(Judge({Of(two), Joint(three, two), Of(three)}), "");
  EXPECT_EQ(Judge({Of(two), Of(three)}), "Joint Consensus");
  EXPECT_EQ(Judge({Of(two), Joint(three, two), Of(two)}), "Joint Consensus");
  EXPECT_EQ(Judge({Of(two), Joint(three, two), Joint(two, three)}), "Joint Consensus");
}

TEST(JointConsensus, WhoHasLeftComesBackAsAnotherIncarnation) {
  const Members one = {Voter("a")};
  const Members two = {Voter("a"), Voter("b")};
  const Members again = {Voter("a"), Voter("b", 2)};
  EXPECT_EQ(Judge({Of(two), Joint(one, two), Of(one), Joint(again, one), Of(again)}), "");
  EXPECT_EQ(Judge({Of(two), Joint(one, two), Of(one), Joint(two, one)}), "Joint Consensus");
}

protocol::ChangeMember AnyChange(Random* random) {
  const auto node = [&] { return std::string("n") + std::to_string(random->Between(1, 5)); };
  protocol::ChangeMember change;
  change.kind = static_cast<protocol::ChangeMember::Kind>(random->Between(0, 4));
  change.node = node();
  if (change.kind == protocol::ChangeMember::Kind::kReplace) change.replacement = node();
  if (random->Between(0, 2) == 0) change.role = MemberRole::kLearner;
  return change;
}

TEST(WantedMembers, AreThoseOfTheStateMachine) {
  Random random(1);
  raft::ConfigurationEntry bootstrap{Of({Voter("n1"), Voter("n2")}), raft::TermStamp(3), {}};
  TargetMembership members;
  members.ApplyConfiguration(1, bootstrap);
  Membership membership{1, {{"n1"}, {"n2"}}};
  for (uint64_t index = 2; index < 20'000; ++index) {
    const protocol::ChangeMember change = AnyChange(&random);
    const bool changed =
        std::holds_alternative<protocol::Done>(kv::ApplyMemberChange(index, change, &membership));
    ASSERT_EQ(members.ApplyChange(index, change), changed) << index;
    ASSERT_EQ(members.changed_at(), membership.changed_at);
    ASSERT_EQ(members.members().size(), membership.members.size());
    for (const TargetMember& member : membership.members) {
      const auto known = members.members().find(member.node);
      ASSERT_NE(known, members.members().end());
      EXPECT_EQ(known->second.is_voter, member.role == MemberRole::kVoter);
      EXPECT_EQ(known->second.replaced_by, member.replaced_by);
    }
  }
}

}  // namespace
}  // namespace tidemark::safety
