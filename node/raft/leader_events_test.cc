// Events about leaders: each change is reported once.
#include <cstdint>
#include <optional>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

AppendEntries Heartbeat(uint64_t term, uint64_t round = 1) {
  return {Term(term), At(1, 1), {}, Index(1), round, BootId(0x2fe)};
}

TEST(LeaderEvents, NewLeaderIsReportedOnce) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Receive(kN2, Heartbeat(2));
  EXPECT_EQ(n1.events(), (Events{StartedFollowing{"n2", Term(2)}}));
  n1.Receive(kN2, Heartbeat(2, 2));
  EXPECT_EQ(n1.events(), Events{});
}

TEST(LeaderEvents, LossAndReturnOfTheLeaderAreReported) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Receive(kN2, Heartbeat(2));
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.events(), (Events{LostLeader{"n2", std::nullopt}}));
  n1.AdvanceTime(1'000);
  EXPECT_EQ(n1.events(), Events{}) << "the second pre-vote is no news";
  n1.Receive(kN2, Heartbeat(2, 9));
  EXPECT_EQ(n1.events(), (Events{StartedFollowing{"n2", Term(2)}}));
}

TEST(LeaderEvents, NewerTermIsReportedAsALostLeader) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Receive(kN2, Heartbeat(2));
  n1.AdvanceTime(260);  // no recent leader contact, whether or not it stands yet
  n1.Receive(kN2, Heartbeat(2, 2));
  n1.Receive(kN2, NewerTerm{Term(3)});
  EXPECT_EQ(n1.events(), (Events{LostLeader{"n2", Term(3)}}));
  n1.Receive(kN3, Heartbeat(3));
  EXPECT_EQ(n1.events(), (Events{StartedFollowing{"n3", Term(3)}}));
}

TEST(LeaderEvents, SameLeaderInANewTermIsReportedAsReelected) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Receive(kN2, Heartbeat(2));
  n1.Receive(kN2, Heartbeat(4));
  EXPECT_EQ(n1.events(), (Events{LeaderReelected{"n2", Term(4)}}));
}

TEST(LeaderEvents, OwnLeadershipIsNotReportedAsALostLeader) {
  NodeUnderTest n1(1, {BootstrapEntry()});
  n1.Elect();
  EXPECT_EQ(n1.events(), (Events{BecameLeader{Term(2), Index(2)}}));
  n1.Receive(kN3, NewerTerm{Term(3)});
  EXPECT_EQ(n1.events(), (Events{SteppedDown{Term(2), SteppedDown::Reason::kNewerTerm}}));
  n1.Receive(kN3, Heartbeat(3));
  EXPECT_EQ(n1.events(), (Events{StartedFollowing{"n3", Term(3)}}));
}

}  // namespace
}  // namespace tidemark::raft
