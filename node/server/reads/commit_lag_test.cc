// When a follower of `serve` redirects a read: after a reply of the leader has shown that it lags.
#include "gtest/gtest.h"
#include "node/server/reads/link_share.h"
#include "node/server/reads/read_window.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {
namespace {

class WaitFromReply : public Queries {
 protected:
  explicit WaitFromReply(int64_t delay_ms = 40)
      : Queries({.delay = Duration::Millis(delay_ms),
                 .options = {.raft = {.election_timeout_min = Duration::Millis(1'000),
                                      .election_timeout_max = Duration::Millis(2'000),
                                      .fast_reads = true},
                             .applied_bytes_per_step = 1 << 20,
                             .wait_from_reply = true}}) {
    cluster_.on_send = [this](const PeerMessage& one) { forwarded_ += Asks<ForwardRead>(one); };
  }

  // Nothing reaches n2 for this time, and then all that was sent.
  void StallN2(int64_t ms) {
    cluster_.route = [this, until = cluster_.now_ms() + ms](const PeerMessage& message) {
      const int64_t left = std::max<int64_t>(until - cluster_.now_ms(), 0);
      return std::vector{Duration::Millis(message.header.to.id == "n2" ? left : 0)};
    };
  }
  uint64_t WriteAtN1() { return IndexOf(cluster_.Write("n1", "x", "1")); }
  // Such as "n2 after 80".
  std::string ReadAtN2(protocol::RequestBody read) {
    const int64_t began = cluster_.now_ms();
    const protocol::ReplyBody reply = cluster_.Ask("n2", std::move(read));
    EXPECT_EQ(ValueOf(reply), "1");
    return Concat(Follower(reply) != nullptr ? "n2" : "n1", " after ", cluster_.now_ms() - began);
  }

  int forwarded_ = 0;
};

TEST_F(WaitFromReply, AStalledLinkRedirectsNoRead) {
  for (const bool is_linearizable : {false, true}) {
    StallN2(700);
    const uint64_t index = WriteAtN1();
    EXPECT_EQ(ReadAtN2(is_linearizable ? GetWith(Within(0)) : GetOwn(index)), "n2 after 660");
  }
  EXPECT_EQ(forwarded_, 0);
}

TEST_F(WaitFromReply, AFollowerThatLagsRedirectsARoundTripLaterAndThenAsUsual) {
  for (const bool is_linearizable : {false, true}) {
    StarveN2();
    const uint64_t index = WriteAtN1();
    const auto read = is_linearizable ? GetWith(Within(0)) : GetOwn(index);
    EXPECT_EQ(ReadAtN2(read), "n1 after 260");
    EXPECT_EQ(ReadAtN2(read), "n1 after 180");
    cluster_.lose = nullptr;
    cluster_.Advance(2'000);
  }
  StallN2(700);
  EXPECT_EQ(ReadAtN2(GetOwn(WriteAtN1())), "n2 after 660") << "the lag has ended";
}

TEST_F(WaitFromReply, TheClientsOwnChoiceHolds) {
  StarveN2();
  protocol::RywReadRequest read = GetWith({}, WriteAtN1());
  read.max_wait = Duration::Millis(20);
  EXPECT_EQ(ReadAtN2(read), "n1 after 100");
}

TEST_F(WaitFromReply, AReplyThatWasGivenUpStillRefusesAMadeUpIndex) {
  Delay<CatchUpReply>(3'000);
  const protocol::ReplyBody reply = cluster_.Ask("n2", GetOwn(1'000));
  EXPECT_EQ(AsError(reply).reason, protocol::Reason::kTokenFromFuture);
  EXPECT_EQ(forwarded_, 0);
}

TEST_F(WaitFromReply, ReadsThatWereServedHereKeepTheirPlacesInTheWindow) {
  Delay<ReadServed>(600);
  for (int round = 0; round < 2; ++round) {
    StarveN2();
    const protocol::RywReadRequest read =
        GetWith({.if_behind = protocol::IfBehind::kRedirect}, WriteAtN1());
    int64_t last = 0;
    for (int i = 0; i < 128; ++i) last = cluster_.Send("n2", read);
    cluster_.lose = nullptr;
    EXPECT_NE(Follower(Await(last)), nullptr);
  }
  EXPECT_EQ(forwarded_, 128);
}

TEST_F(WaitFromReply, ForwardedReadsGetASmallShareOnlyWhileRepliesWaitInAQueue) {
  const uint64_t written = IndexOf(cluster_.Write("n1", "x", std::string(10'000, '1')));
  cluster_.Ask("n2", GetWith(Within(0), written));  // measures the idle link
  StarveN2();
  const protocol::RequestBody read = GetOwn(IndexOf(cluster_.Write("n1", "y", "1")));
  Delay<CatchUpReply>(300);
  for (int i = 0; i < 50; ++i) cluster_.Send("n2", read);
  cluster_.Advance(600);
  EXPECT_EQ(forwarded_, 1);
  cluster_.Ask("n2", GetWith(Within(0)));  // its question is answered promptly
  cluster_.Advance(3'000);
  EXPECT_EQ(forwarded_, 51);
}

class WaitFromFarReply : public WaitFromReply {
 protected:
  WaitFromFarReply() : WaitFromReply(125) {}
};

TEST_F(WaitFromFarReply, ALinearizableReadIsNotRedirected) {
  WriteAtN1();
  EXPECT_EQ(ReadAtN2(GetWith(Within(0))), "n2 after 250");
  EXPECT_EQ(forwarded_, 0);
}

TEST(ShareOfALink, TakesNoConfirmationForAQueueAndGrowsWithASnapshot) {
  LinkShare share;
  for (const bool confirmed : {false, true}) {
    share.Replied(Time(), Duration::Millis(confirmed ? 240 : 120), confirmed);
    EXPECT_FALSE(share.is_full());
  }
  share.Replied(Time(), Duration::Millis(240), /*confirmed=*/false);
  EXPECT_FALSE(share.Admits(Time(), 100'000));
  share.SnapshotArrived(100'000);
  EXPECT_TRUE(share.Admits(Time(), 100'000));
}

class ShrinkingWindow : public ::testing::Test {
 protected:
  ShrinkingWindow() {
    for (uint64_t read = 1; read <= 30; ++read) window_.Admit(read, 10);
    for (uint64_t read = 1; read <= 10; ++read) window_.Abandon(read, At(500));
  }
  static Time At(int64_t ms) { return Time() + Duration::Millis(ms); }
  std::vector<uint64_t> Admitted() {
    std::vector<uint64_t> reads;
    while (const std::optional<uint64_t> read = window_.TakeNext()) {
      EXPECT_TRUE(window_.Admit(*read, 10));
      reads.push_back(*read);
    }
    return reads;
  }

  ReadWindow window_;
};

TEST_F(ShrinkingWindow, TakesTheNewestReadsAfterLateAnswersAndGrowsWithUsefulOnes) {
  EXPECT_TRUE(Admitted().empty());
  for (uint64_t read = 1; read <= 10; ++read) window_.AnsweredLate(read, 8, At(100));
  EXPECT_EQ(Admitted(), (std::vector<uint64_t>{30, 29, 28, 27}));
  window_.Answered(8);
  window_.Remove(30);
  EXPECT_EQ(Admitted(), (std::vector<uint64_t>{26, 25}));
}

TEST_F(ShrinkingWindow, GivesUpLostAnswersAndRecovers) {
  window_.Expire(At(499));
  EXPECT_TRUE(Admitted().empty());
  window_.Expire(At(500));
  EXPECT_EQ(Admitted().size(), 4);
  window_.Expire(At(1'500));
  EXPECT_EQ(Admitted(), (std::vector<uint64_t>{11, 12, 13, 14, 15, 16}));
}

}  // namespace
}  // namespace tidemark::server::testing
