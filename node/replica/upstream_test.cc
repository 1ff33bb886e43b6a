// When one upstream counts as quiet, dead or suspect.
#include "node/replica/upstream.h"

#include <functional>
#include <string>

#include "gtest/gtest.h"

namespace tidemark::replica {
namespace {

class OneUpstream : public ::testing::Test {
 protected:
  OneUpstream() { port_.BeginStep(Time() + Duration::Millis(100'000)); }

  void Pass(int64_t ms) { port_.BeginStep(port_.now() + Duration::Millis(ms)); }
  // Goes from one wake-up to the next. Returns -1 if they end.
  int64_t MsUntil(const std::function<bool()>& done) {
    const Time start = port_.now();
    for (Pass(0); !done(); port_.BeginStep(out_.deadline)) {
      if (out_.deadline == Time::Never()) return -1;
    }
    return (port_.now() - start).ToMillis();
  }
  int64_t MsUntilPing(Channel channel) {
    return MsUntil([&] { return upstream_.IsDead(channel, 1) || !out_.requests.empty(); });
  }
  int64_t MsUntilDead(Channel channel, int64_t timeout_multiplier = 1) {
    return MsUntil([&] { return upstream_.IsDead(channel, timeout_multiplier); });
  }
  int64_t MsUntilQuiet() {
    return MsUntil([&] { return upstream_.IsDead(Channel::kControl, 1) || upstream_.IsQuiet(); });
  }
  // Answers the request of this step.
  bool AnswerAfter(int64_t ms, Channel channel = Channel::kControl,
                   std::optional<protocol::Session> session = {}) {
    const protocol::Reply reply{out_.requests.at(0).request.from, protocol::StatusOk(), session};
    Pass(ms);
    return upstream_.HandleReply(channel, reply);
  }
  void Check() { upstream_.CheckLeader(Duration::Millis(100)); }
  void PassCheckAfter(int64_t ms) {
    Check();
    EXPECT_TRUE(AnswerAfter(ms, Channel::kControl, protocol::Session{7}));
  }
  bool Reaches() const { return upstream_.ReachesLeaderOf(ClusterId(7)); }

  Output out_;
  OutputPort port_{&out_};
  Upstream upstream_{0, "", &port_};
};

TEST_F(OneUpstream, IsPingedSoonerIfARequestWaits) {
  for (const auto& [channel, ms] : {std::pair{Channel::kReads, 1'000}, {Channel::kControl, 100}}) {
    EXPECT_EQ(MsUntilPing(channel), -1);
    upstream_.Send(channel, {});
    EXPECT_EQ(out_.deadline, port_.now() + Duration::Millis(ms));
    Pass(10);
    upstream_.Send(channel, {});
    EXPECT_EQ(MsUntilPing(channel), ms - 10);
    EXPECT_TRUE(AnswerAfter(30, channel));
    EXPECT_EQ(upstream_.round_trip().ToMillis(), channel == Channel::kControl ? 30 : 0);
    upstream_.Send(channel, {});
    EXPECT_FALSE(AnswerAfter(50, channel));
    EXPECT_LE(upstream_.round_trip().ToMillis(), 30);
    upstream_.RestartTimeouts();
    EXPECT_EQ(MsUntilPing(channel), 2'000);
    EXPECT_FALSE(upstream_.status());
  }
}

TEST_F(OneUpstream, HasMoreTimeForALargeRequestAndWhileBytesArrive) {
  upstream_.Send(Channel::kReads, {});
  EXPECT_EQ(MsUntilDead(Channel::kReads), 3'200);
  upstream_.OnBytesReceived(Channel::kReads);
  EXPECT_EQ(MsUntilDead(Channel::kReads, /*timeout_multiplier=*/2), 6'400);
  upstream_.Close(Channel::kReads);
  upstream_.Send(Channel::kReads, {.body = protocol::ReadRequest{std::string(100'000, '1')}});
  EXPECT_EQ(MsUntilDead(Channel::kReads), 4'800);
}

TEST_F(OneUpstream, IsQuietAndThenHangsOnlyIfNoConnectionBringsAnything) {
  PassCheckAfter(0);
  EXPECT_FALSE(upstream_.IsHung());
  upstream_.RequestStatus();
  EXPECT_EQ(MsUntilQuiet(), 200);
  EXPECT_TRUE(upstream_.is_suspect() && !Reaches());
  upstream_.OnBytesReceived(Channel::kFeed);
  EXPECT_TRUE(!upstream_.is_suspect() && Reaches());
  EXPECT_EQ(MsUntil([&] { return upstream_.IsHung(); }), 800);
}

TEST_F(OneUpstream, HasMoreTimeOnALongLinkButNotAfterAPauseOfTheReplica) {
  upstream_.RequestStatus();
  const protocol::Reply late{out_.requests.at(0).request.from, protocol::StatusOk()};
  Pass(1'000);
  upstream_.RestartTimeouts();
  upstream_.HandleReply(Channel::kControl, late);
  EXPECT_EQ(upstream_.round_trip(), Duration());
  upstream_.RequestStatus();
  AnswerAfter(500);
  upstream_.RequestStatus();
  EXPECT_EQ(MsUntilQuiet(), 700);
  EXPECT_GT(MsUntil([&] { return upstream_.IsHung(); }), 500);
}

TEST_F(OneUpstream, ReachesALeaderUntilTheNextCheckIsOverdue) {
  for (const auto& [took, holds] : {std::pair{30, 410}, {1'500, 2'350}}) {
    PassCheckAfter(took);
    EXPECT_TRUE(Reaches() && !upstream_.ReachesLeaderOf(ClusterId(8)));
    size_t checks = 0;
    const auto is_suspect = [&] {
      Check();
      checks += out_.requests.size();
      return upstream_.is_suspect();
    };
    EXPECT_EQ(MsUntil(is_suspect), holds);
    EXPECT_EQ(checks, 1);
    EXPECT_FALSE(Reaches());
    upstream_.ResetLeaderCheck();
    EXPECT_FALSE(upstream_.is_suspect());
  }
}

TEST_F(OneUpstream, StaysSuspectAfterARefusedCheckUntilOneSucceeds) {
  Check();
  EXPECT_FALSE(upstream_.is_suspect());
  AnswerAfter(1);
  EXPECT_TRUE(upstream_.is_suspect() && !upstream_.ReachesLeaderOf(ClusterId()));
  Pass(250);
  Check();
  EXPECT_TRUE(upstream_.is_suspect());
  PassCheckAfter(1);
  EXPECT_FALSE(upstream_.is_suspect());
}

TEST_F(OneUpstream, IsUnknownAgainWhenItsControlConnectionCloses) {
  upstream_.RequestStatus();
  upstream_.RequestStatus();
  EXPECT_EQ(out_.requests.size(), 1);
  AnswerAfter(0);
  PassCheckAfter(0);
  upstream_.RequestStatus();
  upstream_.Send(Channel::kReads, {});
  upstream_.OnConnectionRefused();
  EXPECT_EQ(upstream_.UsableChannel(Channel::kReads), Channel::kReads);
  EXPECT_EQ(upstream_.UsableChannel(Channel::kLargeReads), Channel::kReads);
  EXPECT_EQ(upstream_.UsableChannel(Channel::kLargeWrites), Channel::kControl);
  upstream_.Close(Channel::kReads);
  EXPECT_TRUE(upstream_.status() && Reaches() &&
              upstream_.UsableChannel(Channel::kReads) == Channel::kControl);
  upstream_.Close(Channel::kControl);
  EXPECT_FALSE(upstream_.status() || upstream_.is_awaiting_status() || Reaches());
  EXPECT_EQ(upstream_.UsableChannel(Channel::kReads), Channel::kReads);
  Pass(250);
  EXPECT_EQ(MsUntil([&] { return Check(), upstream_.is_suspect(); }), 100);
}

}  // namespace
}  // namespace tidemark::replica
