#include "harness/transcript/checked/heartbeat_observer.h"

#include <initializer_list>

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

class HeartbeatsTest : public testing::Test {
 protected:
  static Time At(int ms) { return Time() + Duration::Millis(ms); }
  void SendTo(const char* peer, std::initializer_list<int> times) {
    for (const int ms : times) heartbeats_.OnMessageSent({"n1", peer}, At(ms));
  }
  void SendToAll(std::initializer_list<int> times) {
    SendTo("n2", times);
    SendTo("n3", times);
  }
  bool Leads() const { return heartbeats_.LooksLikeLeader("n1", Duration::Millis(60)); }

  HeartbeatObserver heartbeats_{{"n1", "n2", "n3"}, Time()};
};

TEST_F(HeartbeatsTest, TheEstimatedIntervalIgnoresShortGapsWithinOneWrite) {
  SendToAll({1, 2, 3});
  EXPECT_EQ(heartbeats_.EstimateInterval("n1", At(500)), std::nullopt);
  SendToAll({1003});
  EXPECT_EQ(heartbeats_.EstimateInterval("n1", At(1003)), std::nullopt);
  SendToAll({2003});
  EXPECT_EQ(heartbeats_.EstimateInterval("n1", At(2003)), Duration::Millis(1000));
}

TEST_F(HeartbeatsTest, OneStallDoesNotLengthenTheEstimatedInterval) {
  SendToAll({10, 70, 220, 280, 340, 400, 460, 520, 580, 640});
  EXPECT_EQ(heartbeats_.EstimateInterval("n1", At(640)), Duration::Millis(60));
}

TEST_F(HeartbeatsTest, ACandidateCountsAsLeaderOnceItSendsAtRegularIntervals) {
  SendToAll({300, 302, 650, 652, 654});
  EXPECT_FALSE(Leads());
  SendToAll({714, 774});
  EXPECT_TRUE(Leads());
}

TEST_F(HeartbeatsTest, CandidateThatBecomesAFollowerDoesNotCountAsLeader) {
  SendToAll({300});
  SendTo("n2", {310, 370, 430, 490});
  EXPECT_FALSE(Leads());
}

}  // namespace
}  // namespace tidemark::transcript
