// Tests changes of the nodes that the cluster is to consist of.
#include "node/kv/membership.h"

#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/state_machine.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::ChangeMember;
using protocol::Command;
using protocol::CommandResult;
using protocol::Done;
using protocol::LogIndex;
using protocol::MemberRefused;
using protocol::Outcome;
using protocol::RegisterWriter;

namespace {

using MemberChange = ChangeMember::Kind;
using WhyRefused = MemberRefused::Cause;

// A cluster that n1, n2 and n3 have founded, with one writer.
class MembershipTest : public testing::Test {
 protected:
  MembershipTest() {
    machine_.Configure(1, 9, Limits());
    machine_.ConfigureMembers(1, Named({"n1", "n2", "n3"}), true);
    machine_.Apply(2, Command{{}, RegisterWriter{"n1", 7, 1}});
  }

  static std::vector<TargetMember> Named(const std::vector<std::string>& nodes) {
    std::vector<TargetMember> members;
    for (const std::string& node : nodes) members.push_back({node, MemberRole::kVoter, "", "", ""});
    return members;
  }
  static ChangeMember Change(MemberChange kind, std::string node, std::string by = "") {
    ChangeMember change;
    change.kind = kind;
    change.node = std::move(node);
    change.replacement = std::move(by);
    return change;
  }
  static ChangeMember Learner(std::string node) {
    ChangeMember change = Change(MemberChange::kAdd, std::move(node));
    change.role = MemberRole::kLearner;
    return change;
  }
  CommandResult Do(ChangeMember change) {
    ++last_;
    return machine_.Apply(last_, Command{{2, last_, last_}, std::move(change)}).outcome.result;
  }
  CommandResult Do(MemberChange kind, std::string node, std::string by = "") {
    return Do(Change(kind, std::move(node), std::move(by)));
  }
  // The configuration has these members now, all of them voters.
  void Configured(const std::vector<std::string>& nodes) {
    ++last_;
    machine_.Configure(last_, 9, Limits());
    machine_.ConfigureMembers(last_, Named(nodes), false);
  }
  // "n1 (n2) n3>n4": n2 is a learner, and n4 replaces n3.
  std::string Members() const {
    std::string text;
    for (const TargetMember& member : machine_.membership().members) {
      text += text.empty() ? "" : " ";
      text += member.role == MemberRole::kVoter ? member.node : "(" + member.node + ")";
      text += member.replaced_by.empty() ? "" : ">" + member.replaced_by;
    }
    return text;
  }

  StateMachine machine_;
  LogIndex last_ = 2;
};

TEST_F(MembershipTest, BeginsWithTheFounders) {
  EXPECT_EQ(Members(), "n1 n2 n3");
  EXPECT_EQ(machine_.membership().changed_at, 1u);
  EXPECT_EQ(StateMachine().membership(), Membership());
}

TEST_F(MembershipTest, AppliesAddPromoteDemoteAndRemove) {
  EXPECT_EQ(Do(MemberChange::kAdd, "n5"), CommandResult(Done{}));
  EXPECT_EQ(Do(Learner("n4")), CommandResult(Done{}));
  EXPECT_EQ(Members(), "n1 n2 n3 (n4) n5");
  EXPECT_EQ(Do(MemberChange::kPromote, "n4"), CommandResult(Done{}));
  EXPECT_EQ(Do(MemberChange::kDemote, "n5"), CommandResult(Done{}));
  EXPECT_EQ(Do(MemberChange::kRemove, "n1"), CommandResult(Done{}));
  EXPECT_EQ(Members(), "n2 n3 n4 (n5)");
  EXPECT_EQ(machine_.membership().changed_at, last_);
}

TEST_F(MembershipTest, KeepsTheAddressesOfANewMember) {
  ChangeMember change = Change(MemberChange::kReplace, "n3", "n4");
  change.peer_address = "four:1";
  change.client_address = "four:2";
  Do(change);
  const TargetMember* added = machine_.membership().Find("n4");
  ASSERT_NE(added, nullptr);
  EXPECT_EQ(*added, (TargetMember{"n4", MemberRole::kVoter, "four:1", "four:2", ""}));
}

TEST_F(MembershipTest, RejectsInvalidChanges) {
  const uint64_t hash = machine_.membership_hash();
  EXPECT_EQ(Do(MemberChange::kAdd, "n1"), CommandResult(MemberRefused{WhyRefused::kAlreadyMember}));
  EXPECT_EQ(Do(MemberChange::kReplace, "n1", "n2"),
            CommandResult(MemberRefused{WhyRefused::kAlreadyMember}));
  for (const MemberChange kind : {MemberChange::kRemove, MemberChange::kReplace,
                                  MemberChange::kPromote, MemberChange::kDemote}) {
    EXPECT_EQ(Do(kind, "n9", "n4"), CommandResult(MemberRefused{WhyRefused::kNotMember}));
  }
  EXPECT_EQ(machine_.membership_hash(), hash);
  EXPECT_EQ(machine_.membership().changed_at, 1u);
}

TEST_F(MembershipTest, HasALimit) {
  for (size_t i = 3; i < kMaxMembers; ++i) {
    EXPECT_EQ(Do(Learner("x" + std::to_string(i))), CommandResult(Done{}));
  }
  EXPECT_EQ(Do(MemberChange::kAdd, "n4"),
            CommandResult(MemberRefused{WhyRefused::kTooManyMembers}));
}

// Somebody else has changed the members since the operator looked at them.
TEST_F(MembershipTest, CanBeNamedByAChange) {
  ChangeMember change = Change(MemberChange::kRemove, "n3");
  change.if_changed_at = 1;
  EXPECT_EQ(Do(MemberChange::kRemove, "n2"), CommandResult(Done{}));
  EXPECT_EQ(Do(change), CommandResult(MemberRefused{WhyRefused::kChangedSince}));
  EXPECT_EQ(Members(), "n1 n3");
  change.if_changed_at = machine_.membership().changed_at;
  EXPECT_EQ(Do(change), CommandResult(Done{}));
}

TEST_F(MembershipTest, KeepsAVoter) {
  Do(MemberChange::kRemove, "n2");
  Do(MemberChange::kDemote, "n3");
  EXPECT_EQ(Do(MemberChange::kRemove, "n1"), CommandResult(MemberRefused{WhyRefused::kLastVoter}));
  EXPECT_EQ(Do(MemberChange::kDemote, "n1"), CommandResult(MemberRefused{WhyRefused::kLastVoter}));
  EXPECT_EQ(Do(MemberChange::kRemove, "n3"), CommandResult(Done{}));
  EXPECT_EQ(Members(), "n1");
}

// n1 leaves as soon as n4 has caught up.
TEST_F(MembershipTest, KeepsAVoterThatStays) {
  Do(MemberChange::kRemove, "n2");
  Do(MemberChange::kRemove, "n3");
  Do(MemberChange::kReplace, "n1", "n4");
  EXPECT_EQ(Members(), "n1>n4 n4");
  EXPECT_EQ(Do(MemberChange::kDemote, "n4"), CommandResult(MemberRefused{WhyRefused::kLastVoter}));
  EXPECT_EQ(Do(MemberChange::kRemove, "n4"), CommandResult(Done{}));
  EXPECT_EQ(Members(), "n1");
}

TEST_F(MembershipTest, ForgetsAReplacedNodeOnceItHasLeft) {
  Do(MemberChange::kDemote, "n3");
  Do(MemberChange::kReplace, "n3", "n4");
  EXPECT_EQ(Members(), "n1 n2 (n3)>n4 (n4)");
  const LogIndex changed_at = machine_.membership().changed_at;
  Configured({"n1", "n2", "n3", "n4"});
  EXPECT_EQ(Members(), "n1 n2 (n3)>n4 (n4)");
  Configured({"n1", "n2", "n4"});
  EXPECT_EQ(Members(), "n1 n2 (n4)");
  EXPECT_EQ(machine_.membership().changed_at, changed_at) << "nobody has asked for another change";
}

// n4 was to replace n3 and never came.
TEST_F(MembershipTest, TracksChainedReplacements) {
  Do(MemberChange::kReplace, "n3", "n4");
  Do(MemberChange::kReplace, "n4", "n5");
  EXPECT_EQ(Members(), "n1 n2 n3>n5 n4>n5 n5");
  Configured({"n1", "n2", "n3", "n5"});
  EXPECT_EQ(Members(), "n1 n2 n3>n5 n5");
  Configured({"n1", "n2", "n5"});
  EXPECT_EQ(Members(), "n1 n2 n5");
}

TEST_F(MembershipTest, ResetsToTheFounderInAForcedCluster) {
  Do(MemberChange::kAdd, "n4");
  ++last_;
  machine_.Configure(last_, 10, Limits());
  machine_.ConfigureMembers(last_, Named({"n2"}), true);
  EXPECT_EQ(Members(), "n2");
  EXPECT_EQ(machine_.membership().changed_at, last_);
}

// The request arrived twice. In the meantime somebody has removed n4 again.
TEST_F(MembershipTest, IsChangedOnceByOneCommand) {
  const Command add{{2, 3, 3}, Change(MemberChange::kAdd, "n4")};
  machine_.Apply(3, add);
  machine_.Apply(4, Command{{2, 4, 3}, Change(MemberChange::kRemove, "n4")});
  EXPECT_EQ(machine_.Apply(5, add).outcome, (Outcome{3, Done{}}));
  EXPECT_EQ(Members(), "n1 n2 n3");
}

TEST_F(MembershipTest, IsPartOfTheStateAndOfItsForks) {
  const uint64_t hash = machine_.Hash();
  StateMachine fork(&machine_);
  EXPECT_EQ(fork.membership(), machine_.membership());
  EXPECT_EQ(fork.Hash(), hash);
  fork.Apply(3, Command{{2, 3, 3}, Change(MemberChange::kAdd, "n4")});
  EXPECT_EQ(Members(), "n1 n2 n3");
  EXPECT_EQ(machine_.Hash(), hash);
  const uint64_t changed = fork.Hash();
  machine_.Apply(3, Command{{2, 3, 3}, Change(MemberChange::kAdd, "n4")});
  EXPECT_EQ(machine_.Hash(), changed);
}

}  // namespace
}  // namespace tidemark::kv
