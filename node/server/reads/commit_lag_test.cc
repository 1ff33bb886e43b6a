// When a follower of `serve` redirects a read: after a reply of the leader has shown that it lags.
#include "gtest/gtest.h"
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
  // The value is sized so that 64 forwarded reads of it reach the limit on bytes in flight.
  cluster_.Write("n1", "x", std::string(3'896, '1'));
  cluster_.Advance(200);
  Delay<ReadServed>(600);
  for (int round = 0; round < 2; ++round) {
    StarveN2();
    const protocol::RywReadRequest read = GetWith({.if_behind = protocol::IfBehind::kRedirect},
                                                  IndexOf(cluster_.Write("n1", "y", "1")));
    int64_t last = 0;
    for (int i = 0; i < 64; ++i) last = cluster_.Send("n2", read);
    cluster_.lose = nullptr;
    EXPECT_NE(Follower(Await(last)), nullptr);
  }
  EXPECT_EQ(forwarded_, 64);
}

TEST_F(WaitFromReply, ForwardedReadsAreLimitedWhileTheLeadersRepliesAreDelayed) {
  const uint64_t written = IndexOf(cluster_.Write("n1", "x", std::string(10'000, '1')));
  cluster_.Ask("n2", GetWith(Within(0), written));  // measures the idle link
  StarveN2();
  const protocol::RequestBody read = GetOwn(IndexOf(cluster_.Write("n1", "y", "1")));
  Delay<CatchUpReply>(300);
  for (int i = 0; i < 50; ++i) cluster_.Send("n2", read);
  cluster_.Advance(600);
  EXPECT_GE(forwarded_, 13);
  EXPECT_LT(forwarded_, 40);
  cluster_.Ask("n2", GetWith(Within(0)));  // its question is answered promptly
  cluster_.Advance(3'000);
  EXPECT_EQ(forwarded_, 51);
}

TEST_F(WaitFromReply, SlowRedirectedReadsDoNotDelayReadsThatPreferTheLeader) {
  Delay<ReadServed>(600);
  StarveN2();
  const protocol::RywReadRequest read =
      GetWith({.if_behind = protocol::IfBehind::kRedirect}, WriteAtN1());
  for (int i = 0; i < 5'000; ++i) cluster_.Send("n2", read);
  const int64_t began = cluster_.now_ms();
  EXPECT_EQ(ValueOf(Await(cluster_.Send("n2", GetOwn(0, /*prefer_follower=*/false)))), "1");
  EXPECT_LE(cluster_.now_ms() - began, 700);
}

TEST_F(WaitFromReply, ABoundedStalenessReadWaitsForASlowAnswerFromTheLeader) {
  StarveN2();
  WriteAtN1();
  cluster_.Advance(1'500);
  Delay<ReadServed>(4'000);
  EXPECT_EQ(ValueOf(Await(cluster_.Send("n2", GetWith(Within(1'000))), 5'000)), "1");
}

TEST_F(WaitFromReply, ABoundedStalenessReadWaitsLongerIfTheLeaderIsReachable) {
  WriteAtN1();
  Delay<ReadIndexReply>(4'000);
  EXPECT_EQ(ValueOf(Await(cluster_.Send("n2", GetWith(Within(1'000))), 4'100)), "1");
  Delay<ReadIndexReply>(60'000);
  cluster_.Advance(10'000);
  EXPECT_EQ(AsError(Await(cluster_.Send("n2", GetWith(Within(1'000))), 6'000)).reason,
            protocol::Reason::kStale);
  CutOffN2();
  EXPECT_EQ(AsError(Await(cluster_.Send("n2", GetWith(Within(1'000))), 2'100)).reason,
            protocol::Reason::kStale);
}

TEST_F(WaitFromReply, AForwardedWatchWithoutAStartPositionFetchesOneChange) {
  StarveN2();
  for (int i = 0; i < 20; ++i) WriteAtN1();
  // This read makes the leader confirm that its data is fresh. The leader can then answer the watch
  // below at once, with the changes after n2's index.
  cluster_.Ask("n1", GetWith(Within(1'000)));
  const protocol::ReplyBody reply =
      cluster_.Ask("n2", protocol::ChangesRequest{.bounds = Within(1'000)});
  const protocol::ChangePage& page = std::get<protocol::ChangesOk>(reply).page;
  EXPECT_EQ(page.changes.size(), 1);
  EXPECT_FALSE(page.complete);
}

TEST_F(WaitFromReply, AForwardedWatchFetchesALimitedNumberOfChanges) {
  const protocol::Session since =
      std::get<protocol::ChangesOk>(cluster_.Ask("n1", protocol::ChangesRequest())).page.since;
  StarveN2();
  uint64_t last = 0;
  for (int i = 0; i < 20; ++i) last = WriteAtN1();
  const protocol::ReplyBody reply =
      cluster_.Ask("n2", protocol::ChangesRequest{{.since = since}, Index(last)});
  const protocol::ChangePage& page = std::get<protocol::ChangesOk>(reply).page;
  EXPECT_EQ(page.changes.size(), 8);
  EXPECT_FALSE(page.complete);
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

}  // namespace
}  // namespace tidemark::server::testing
