#include "client_cli/calls/membership_waiter.h"

#include <optional>
#include <string>
#include <vector>

#include "client_cli/calls/testing/fake_caller.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

using client::DisconnectReaction;
using client::Reaction;
using client::ReplyReaction;
using End = MembershipWaiter::Outcome;
using Texts = std::vector<std::string>;

constexpr char kRemoved[] =
    R"({"type": "error", "code": 11, "reason": "removed", "text": "n3 was removed"})";

// n3 leaves, and then it has left.
ReplyReaction Leaving(int changed_at = 8, const std::string& leader = "n1") {
  return {0, Concat(R"({"type": "members_ok", "changed_at": )", changed_at,
                    R"(, "changing": true, "leader": ")", leader,
                    R"(", "members": [{"node": "n3", "role": "voter", "wanted": "none"}]})")};
}
ReplyReaction Left() {
  return {0, R"({"type": "members_ok", "changed_at": 8, "changing": false, "leader": "n1",
                 "members": [{"node": "n1", "role": "voter"}]})"};
}

// Waits for the removal of n3, which was accepted at index 8, and asks n1 first.
class MembersWaitTest : public ::testing::Test {
 protected:
  MembershipWaiter::WaitResult Wait(Time deadline = Time::Never()) {
    const client::ChangeMember remove = {client::ChangeMember::Kind::kRemove, "n3"};
    return wait_.Await({remove, 8, deadline}, {0, 1, 2});
  }

  MembershipWaiter::WaitResult WaitAtTheNode(Time deadline = Time::Never()) {
    return wait_.Await({.change = client::ChangeMember{client::ChangeMember::Kind::kRemove, "n3"},
                        .accepted_index = 8,
                        .deadline = deadline,
                        .completion_call = client::Call{R"({"wait": true})"}},
                       {0, 1, 2});
  }

  FakeCaller caller_;
  client::FakeEndpoints& nodes_ = caller_.fake_endpoints;
  const client::EndpointNames words_ = {{"n1", "n2", "n3"}};
  Texts reported_;
  MembershipWaiter wait_{&caller_, &words_, [this](Duration waited, const std::string& to_do) {
                           reported_.push_back(Concat(waited.ToMillis() / 1000, " s: ", to_do));
                         }};
};

TEST_F(MembersWaitTest, ItAsksUntilTheChangeIsComplete) {
  nodes_.AddReactions("n1", {Leaving(), Leaving(), Left()});
  const MembershipWaiter::WaitResult result = Wait();
  EXPECT_EQ(result.outcome, End::kComplete);
  ASSERT_TRUE(result.members_reply);
  EXPECT_EQ(result.members_reply->endpoint, 0u);
  EXPECT_EQ(nodes_.TakeSentRequests(),
            (Texts{R"(0 n1 <- {"type": "members"})", R"(50 n1 <- {"type": "members"})",
                   R"(100 n1 <- {"type": "members"})"}));
  EXPECT_EQ(reported_, Texts());
}

// A host name may resolve to further addresses after the wait has begun.
TEST_F(MembersWaitTest, AnEndpointThatWasFoundLaterIsAskedFirstOnceItHasAnswered) {
  nodes_.AddReactions("n2", {Leaving(8, /*leader=*/""), Leaving(), Left()});
  const client::ChangeMember remove = {client::ChangeMember::Kind::kRemove, "n3"};
  EXPECT_EQ(wait_.Await({remove, 8}, {0}).outcome, End::kComplete);
  EXPECT_EQ(nodes_.TakeSentRequests().size(), 5u)
      << "the silent n1 gets only the first two requests";
}

TEST_F(MembersWaitTest, TheNodeSaysWhenAChangeIsComplete) {
  nodes_.AddReactions(
      "n1", {Leaving(), client::SilentReaction{}, Leaving(),
             ReplyReaction{700, R"({"type": "remove_member_ok", "commit_index": 8})"}, Left()});
  EXPECT_EQ(WaitAtTheNode().outcome, End::kComplete);
  EXPECT_EQ(nodes_.TakeSentRequests(),
            (Texts{R"(0 n1 <- {"type": "members"})", R"(0 n1 <- {"wait": true})",
                   R"(1000 n1 <- {"type": "members"})", R"(1000 n1 <- {"wait": true})",
                   R"(1700 n1 <- {"type": "members"})"}));
  EXPECT_EQ(reported_, Texts{"1 s: n3 has not left yet"});
}

TEST_F(MembersWaitTest, ANodeThatDoesNotWaitIsNotAskedToAgain) {
  nodes_.AddReactions(
      "n1", {Leaving(), ReplyReaction{0, R"({"type": "remove_member_ok", "commit_index": 8})"},
             Leaving(), Left()});
  EXPECT_EQ(WaitAtTheNode().outcome, End::kComplete);
  EXPECT_EQ(nodes_.TakeSentRequests().back(), R"(50 n1 <- {"type": "members"})");
}

TEST_F(MembersWaitTest, TheWaitOfANodeEndsWithTheDeadlineOrTheUser) {
  nodes_.AddReactions("n1",
                      {Leaving(), client::SilentReaction{}, Leaving(), client::SilentReaction{}});
  EXPECT_EQ(WaitAtTheNode(nodes_.TimeAfter(300)).outcome, End::kDeadlinePassed);
  EXPECT_EQ(nodes_.now_ms(), 300);
  nodes_.CancelAt(500);
  EXPECT_EQ(WaitAtTheNode().outcome, End::kInterrupted);
  EXPECT_EQ(nodes_.now_ms(), 500);
}

TEST_F(MembersWaitTest, ALongWaitIsReportedLessAndLessOften) {
  nodes_.AddReactions("n1", std::vector<Reaction>(200, Leaving()));
  const MembershipWaiter::WaitResult result = Wait(nodes_.TimeAfter(60'000));
  EXPECT_EQ(result.outcome, End::kDeadlinePassed);
  EXPECT_EQ(result.error_or_remaining_work, "n3 has not left yet");
  EXPECT_EQ(nodes_.now_ms(), 60'000);
  EXPECT_EQ(reported_.size(), 6u) << "after 1, 2, 4, 8, 16 and 32 s";
  EXPECT_EQ(reported_.front(), "1 s: n3 has not left yet");
}

TEST_F(MembersWaitTest, ANodeThatKnowsLessIsNotAskedAgain) {
  nodes_.AddReactions("n1", {Leaving(7)});
  nodes_.AddReactions("n2", {Leaving(8, "")});
  nodes_.AddReactions("n3", {Left()});
  EXPECT_EQ(Wait().outcome, End::kComplete);
}

TEST_F(MembersWaitTest, NodesThatDoNotAnswerAreAskedAgain) {
  for (const char* node : {"n1", "n2", "n3"}) nodes_.SetReachable(node, false);
  EXPECT_EQ(Wait(nodes_.TimeAfter(2'000)).error_or_remaining_work,
            "n1 cannot be reached, n2 cannot be reached, n3 cannot be reached");
  EXPECT_EQ(reported_.size(), 1u);
  nodes_.SetReachable("n2", true);
  nodes_.AddReactions("n2", {Left()});
  EXPECT_EQ(Wait().outcome, End::kComplete);
}

// The addresses may be wrong.
TEST_F(MembersWaitTest, NodesThatHaveNeverAnsweredAreNotAwaited) {
  for (const char* node : {"n1", "n2", "n3"}) nodes_.SetReachable(node, false);
  const MembershipWaiter::WaitResult result = wait_.Await({}, {0, 1, 2});
  EXPECT_EQ(result.outcome, End::kUnreachable);
  EXPECT_EQ(result.error_or_remaining_work,
            "n1 cannot be reached, n2 cannot be reached, n3 cannot be reached");
}

TEST_F(MembersWaitTest, WhetherTheyChangeIsOnlyToldByNodes) {
  EXPECT_FALSE(Wait(nodes_.TimeAfter(2'000)).is_changing);
  nodes_.AddReactions("n1", {Leaving()});
  EXPECT_TRUE(Wait(nodes_.TimeAfter(40)).is_changing);
}

// n1 has only been started. n2 was cut off when n3 was removed, and has just heard of the leader.
TEST_F(MembersWaitTest, WithoutAChangeTheLastOneIsAwaited) {
  nodes_.AddReactions(
      "n1", {ReplyReaction{0, R"({"type": "error", "code": 11, "text": "n1 is no member yet"})"}});
  nodes_.AddReactions(
      "n2", {ReplyReaction{0, R"({"type": "error", "code": 20, "text": "no such key"})"}, Leaving(),
             Left()});
  EXPECT_EQ(wait_.Await({}, {0, 1, 2}).outcome, End::kComplete);
  EXPECT_EQ(
      nodes_.TakeSentRequests(),
      (Texts{R"(0 n1 <- {"type": "read", "key": ""})", R"(0 n2 <- {"type": "read", "key": ""})",
             R"(0 n2 <- {"type": "members"})", R"(50 n2 <- {"type": "members"})"}));
}

// The node that has answered the read ends before it tells the members. Others may know less.
TEST_F(MembersWaitTest, OnlyANodeThatIsUpToDateIsAsked) {
  const ReplyReaction read{0, R"({"type": "read_ok", "value": 1})"};
  nodes_.AddReactions("n1", {read, DisconnectReaction{0}});
  nodes_.AddReactions("n2", {read, Left()});
  EXPECT_EQ(wait_.Await({}, {0, 1, 2}).outcome, End::kComplete);
  EXPECT_EQ(nodes_.TakeSentRequests().size(), 4u);
}

TEST_F(MembersWaitTest, NodesThatHaveLeftSayNoMore) {
  for (const char* node : {"n1", "n2", "n3"}) {
    nodes_.AddReactions(node, {ReplyReaction{0, kRemoved}});
  }
  const MembershipWaiter::WaitResult result = Wait();
  EXPECT_EQ(result.outcome, End::kComplete);
  EXPECT_FALSE(result.members_reply);

  for (const char* node : {"n1", "n2", "n3"}) {
    nodes_.AddReactions(node, {ReplyReaction{0, kRemoved}});
  }
  const MembershipWaiter::WaitResult all = wait_.Await({}, {0, 1, 2});
  EXPECT_EQ(all.outcome, End::kFailed);
  EXPECT_EQ(all.error_or_remaining_work, "n3 was removed");
}

TEST_F(MembersWaitTest, TheRemovalOfAnotherNodeCompletesNoChange) {
  using Kind = client::ChangeMember::Kind;
  for (const client::ChangeMember& change : {client::ChangeMember{Kind::kRemove, "n"},
                                             client::ChangeMember{Kind::kReplace, "n2", "n4"}}) {
    for (const char* node : {"n1", "n2", "n3"}) {
      nodes_.AddReactions(node, {ReplyReaction{0, kRemoved}});
    }
    EXPECT_EQ(wait_.Await({change, 8, nodes_.TimeAfter(5'000)}, {0, 1, 2}).outcome, End::kFailed)
        << change.node;
  }
}

// When a whole cluster moves, the endpoints are the old nodes.
TEST_F(MembersWaitTest, TheLeavingNodeIsHeardAmongNodesThatLeftEarlier) {
  for (const char* leaving : {"n1", "n2", "n3"}) {
    for (const char* node : {"n1", "n2", "n3"}) {
      nodes_.AddReactions(
          node, {ReplyReaction{0, Concat(R"({"type": "error", "code": 11, "reason": "removed", )",
                                         R"("text": ")", node, R"( was removed"})")}});
    }
    const client::ChangeMember replace = {client::ChangeMember::Kind::kReplace, leaving, "n4"};
    EXPECT_EQ(wait_.Await({replace, 8, nodes_.TimeAfter(5'000)}, {0, 1, 2}).outcome, End::kComplete)
        << leaving;
  }
}

TEST_F(MembersWaitTest, AReplacementIsUndoneIfTheNewNodeGetsAnotherRole) {
  const auto joining = [](int changed_at, const char* old_role, const char* wanted) {
    return ReplyReaction{
        0, Concat(R"({"type": "members_ok", "changed_at": )", changed_at,
                  R"(, "changing": true, "leader": "n1", "members": [)",
                  R"({"node": "n3", "wanted": "none", "role": ")", old_role, R"("}, )",
                  R"({"node": "n4", "role": "none", "wanted": ")", wanted, R"("}]})")};
  };
  const auto joined = [](const char* role) {
    return ReplyReaction{
        0, Concat(R"({"type": "members_ok", "changed_at": 9, "changing": false, )",
                  R"("leader": "n1", "members": [{"node": "n4", "role": ")", role, R"("}]})")};
  };
  // Returns why the replacement of n3 by n4 has failed, or nothing.
  const auto failure = [&](const std::vector<Reaction>& lists) {
    nodes_.AddReactions("n1", lists);
    const client::ChangeMember replace = {client::ChangeMember::Kind::kReplace, "n3", "n4"};
    return wait_.Await({replace, 8, nodes_.TimeAfter(5'000)}, {0}).error_or_remaining_work;
  };
  const std::string undone = "another change has undone this one: n4 is to be a ";
  EXPECT_EQ(failure({joining(8, "voter", "voter"), joined("learner")}), undone + "learner");
  EXPECT_EQ(failure({joining(8, "learner", "learner"), joined("voter")}), undone + "voter");
  EXPECT_EQ(failure({joining(9, "voter", "learner")}), undone + "learner");
  // The later change is of another node. n3 may have been about to gain or lose its vote.
  for (const char* old_role : {"voter", "learner"}) {
    for (const char* role : {"voter", "learner"}) {
      EXPECT_EQ(failure({joining(8, old_role, role), joined(role)}), "") << old_role << role;
    }
    EXPECT_EQ(failure({joining(9, old_role, "voter"), joined("voter")}), "") << old_role;
  }
  EXPECT_EQ(failure({joining(9, "learner", "learner"), joined("learner")}), "");
}

TEST_F(MembersWaitTest, ANodeThatLeavesWithoutItsReplacementCompletesNoChange) {
  for (const bool is_replaced : {true, false}) {
    nodes_.AddReactions(
        "n3", {ReplyReaction{
                   0, R"({"type": "members_ok", "changed_at": 8, "changing": true, "leader": "n1",
                        "members": [{"node": "n3", "role": "voter", "wanted": "none"},
                                    {"node": "n4", "role": "none", "wanted": "voter"}]})"},
               ReplyReaction{0, Concat(R"({"type": "replace_member_ok", "commit_index": 8)",
                                       is_replaced ? "}" : R"(, "changing": true})")},
               ReplyReaction{0, kRemoved}});
    for (const char* node : {"n1", "n2"}) nodes_.AddReactions(node, {ReplyReaction{0, kRemoved}});
    const AwaitedChange awaited{
        .change = client::ChangeMember{client::ChangeMember::Kind::kReplace, "n3", "n4"},
        .accepted_index = 8,
        .deadline = nodes_.TimeAfter(5'000),
        .completion_call = client::Call{R"({"wait": true})"}};
    EXPECT_EQ(wait_.Await(awaited, {2, 0, 1}).outcome, is_replaced ? End::kComplete : End::kFailed);
  }
}

TEST_F(MembersWaitTest, ALaterChangeOrARefusalEndsIt) {
  nodes_.AddReactions("n1",
                      {ReplyReaction{0, R"({"type": "members_ok", "changed_at": 9, "leader": "n1",
                                   "members": [{"node": "n3", "role": "voter"}]})"},
                       ReplyReaction{0, R"({"type": "error", "code": 10, "text": "no access"})"}});
  EXPECT_EQ(Wait().error_or_remaining_work,
            "another change has undone this one: n3 is to be a voter");
  EXPECT_EQ(Wait().error_or_remaining_work, "no access");
}

TEST_F(MembersWaitTest, TheUserCanEndIt) {
  nodes_.AddReactions("n1", std::vector<Reaction>(200, Leaving()));
  nodes_.CancelAt(1'500);
  EXPECT_EQ(Wait().outcome, End::kInterrupted);
  EXPECT_EQ(nodes_.now_ms(), 1'500);
}

}  // namespace
}  // namespace tidemark::cli
