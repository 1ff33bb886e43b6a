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
  int64_t MsUntilPing(Lane lane) {
    return MsUntil([&] { return upstream_.IsDead(lane, 1) || !out_.requests.empty(); });
  }
  int64_t MsUntilDead(Lane lane, int64_t timeout_multiplier = 1) {
    return MsUntil([&] { return upstream_.IsDead(lane, timeout_multiplier); });
  }
  int64_t MsUntilQuiet() {
    return MsUntil([&] { return upstream_.IsDead(Lane::kControl, 1) || upstream_.IsQuiet(); });
  }
  // Answers the request of this step.
  bool AnswerAfter(int64_t ms, Lane lane = Lane::kControl,
                   std::optional<protocol::Session> session = {}) {
    const protocol::Reply reply{out_.requests.at(0).request.from, protocol::StatusOk(), session};
    Pass(ms);
    return upstream_.Take(lane, reply);
  }
  void Check() { upstream_.CheckLeader(Duration::Millis(100)); }
  void PassCheckAfter(int64_t ms) {
    Check();
    EXPECT_TRUE(AnswerAfter(ms, Lane::kControl, protocol::Session{7}));
  }
  bool Reaches() const { return upstream_.ReachesLeaderOf(ClusterId(7)); }

  Output out_;
  OutputPort port_{&out_};
  Upstream upstream_{0, "", &port_};
};

TEST_F(OneUpstream, IsPingedSoonerIfARequestWaits) {
  for (const auto& [lane, ms] : {std::pair{Lane::kReads, 1'000}, {Lane::kControl, 100}}) {
    EXPECT_EQ(MsUntilPing(lane), -1);
    upstream_.Send(lane, {});
    EXPECT_EQ(out_.deadline, port_.now() + Duration::Millis(ms));
    Pass(10);
    upstream_.Send(lane, {});
    EXPECT_EQ(MsUntilPing(lane), ms - 10);
    EXPECT_TRUE(AnswerAfter(30, lane));
    EXPECT_EQ(upstream_.round_trip().ToMillis(), lane == Lane::kControl ? 30 : 0);
    upstream_.Send(lane, {});
    EXPECT_FALSE(AnswerAfter(50, lane));
    EXPECT_LE(upstream_.round_trip().ToMillis(), 30);
    upstream_.ForgiveSilence();
    EXPECT_EQ(MsUntilPing(lane), 2'000);
    EXPECT_FALSE(upstream_.status());
  }
}

TEST_F(OneUpstream, HasMoreTimeForALargeRequestAndWhileBytesArrive) {
  upstream_.Send(Lane::kReads, {});
  EXPECT_EQ(MsUntilDead(Lane::kReads), 3'200);
  upstream_.Heard(Lane::kReads);
  EXPECT_EQ(MsUntilDead(Lane::kReads, /*timeout_multiplier=*/2), 6'400);
  upstream_.Close(Lane::kReads);
  upstream_.Send(Lane::kReads, {.body = protocol::ReadRequest{std::string(100'000, '1')}});
  EXPECT_EQ(MsUntilDead(Lane::kReads), 4'800);
}

TEST_F(OneUpstream, IsQuietAndThenHangsOnlyIfNoConnectionBringsAnything) {
  PassCheckAfter(0);
  EXPECT_FALSE(upstream_.Hangs());
  upstream_.AskStatus();
  EXPECT_EQ(MsUntilQuiet(), 200);
  EXPECT_TRUE(upstream_.suspect() && !Reaches());
  upstream_.Heard(Lane::kFeed);
  EXPECT_TRUE(!upstream_.suspect() && Reaches());
  EXPECT_EQ(MsUntil([&] { return upstream_.Hangs(); }), 800);
}

TEST_F(OneUpstream, HasMoreTimeOnALongLinkButNotAfterAPauseOfTheReplica) {
  upstream_.AskStatus();
  const protocol::Reply late{out_.requests.at(0).request.from, protocol::StatusOk()};
  Pass(1'000);
  upstream_.ForgiveSilence();
  upstream_.Take(Lane::kControl, late);
  EXPECT_EQ(upstream_.round_trip(), Duration());
  upstream_.AskStatus();
  AnswerAfter(500);
  upstream_.AskStatus();
  EXPECT_EQ(MsUntilQuiet(), 700);
  EXPECT_GT(MsUntil([&] { return upstream_.Hangs(); }), 500);
}

TEST_F(OneUpstream, ReachesALeaderUntilTheNextCheckIsOverdue) {
  for (const auto& [took, holds] : {std::pair{30, 410}, {1'500, 2'350}}) {
    PassCheckAfter(took);
    EXPECT_TRUE(Reaches() && !upstream_.ReachesLeaderOf(ClusterId(8)));
    size_t checks = 0;
    const auto is_suspect = [&] {
      Check();
      checks += out_.requests.size();
      return upstream_.suspect();
    };
    EXPECT_EQ(MsUntil(is_suspect), holds);
    EXPECT_EQ(checks, 1);
    EXPECT_FALSE(Reaches());
    upstream_.ForgetChecks();
    EXPECT_FALSE(upstream_.suspect());
  }
}

TEST_F(OneUpstream, StaysSuspectAfterARefusedCheckUntilOneSucceeds) {
  Check();
  EXPECT_FALSE(upstream_.suspect());
  AnswerAfter(1);
  EXPECT_TRUE(upstream_.suspect() && !upstream_.ReachesLeaderOf(ClusterId()));
  Pass(250);
  Check();
  EXPECT_TRUE(upstream_.suspect());
  PassCheckAfter(1);
  EXPECT_FALSE(upstream_.suspect());
}

TEST_F(OneUpstream, IsUnknownAgainWhenItsControlConnectionCloses) {
  upstream_.AskStatus();
  upstream_.AskStatus();
  EXPECT_EQ(out_.requests.size(), 1);
  AnswerAfter(0);
  PassCheckAfter(0);
  upstream_.AskStatus();
  upstream_.Send(Lane::kReads, {});
  upstream_.NoteRefused();
  EXPECT_EQ(upstream_.Usable(Lane::kReads), Lane::kReads);
  EXPECT_EQ(upstream_.Usable(Lane::kLargeReads), Lane::kReads);
  EXPECT_EQ(upstream_.Usable(Lane::kLargeWrites), Lane::kControl);
  upstream_.Close(Lane::kReads);
  EXPECT_TRUE(upstream_.status() && Reaches() && upstream_.Usable(Lane::kReads) == Lane::kControl);
  upstream_.Close(Lane::kControl);
  EXPECT_FALSE(upstream_.status() || upstream_.awaits_status() || Reaches());
  EXPECT_EQ(upstream_.Usable(Lane::kReads), Lane::kReads);
  Pass(250);
  EXPECT_EQ(MsUntil([&] { return Check(), upstream_.suspect(); }), 100);
}

}  // namespace
}  // namespace tidemark::replica
