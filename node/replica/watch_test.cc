// Where a poll at a replica begins, and that it does not lose its position.
#include <string>

#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {

namespace {

class ReplicaWatch : public ReplicaFixture {
 protected:
  using Reply = protocol::Reply;

  ReplicaWatch() : ReplicaFixture({.options = {.change_history_bytes = 4'096}}) {
    StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}, .change_history_bytes = 4'096});
  }

  // Another client writes 1. Then a poll and the write of 2, which has no session, arrive at
  // `name`.
  std::string WatchThenWrite(const NodeId& name, int64_t wait_ms, int64_t within_ms = 300) {
    Set("x", "1");
    const int64_t poll = Send(name, ChangesRequestFor("x", {}, wait_ms, StalenessWithin(0)));
    const int64_t write = fleet_.Send(name, {.body = WriteOf("x", "2")});
    std::string listed = FormatItems(AwaitReply(poll, within_ms).body);
    EXPECT_FALSE(AwaitReply(write, 100).session);
    return listed;
  }
  void LetWritesOvertakeReadIndexes() {
    cluster_.delays_for_message = [](const server::PeerMessage& message) {
      return std::vector{Duration::Millis(
          server::testing::IsPeerRequest<server::ReadIndexRequest>(message) ? 20 : 0)};
    };
  }
  // Writes more than the histories hold.
  protocol::Session Flood() {
    for (int i = 0; i < 50; ++i) Set("other", LongText(100));
    const protocol::Session last = Set("other", "0");
    fleet_.Advance(100);
    return last;
  }
  void LoseTheFeedAndNeverFinishALoad() {
    fleet_.on_reply = [](const ConnectionEnds&, Reply* reply) {
      if (auto* const page = std::get_if<protocol::FeedOk>(&reply->body)) {
        page->ends_load = false;
      }
      return true;
    };
    fleet_.frozen_servers = {"r1"};
    fleet_.Disconnect("r1");
    Flood();
    fleet_.frozen_servers.clear();
  }
};

TEST_F(ReplicaWatch, APollHasTheWriteAfterItAndNotTheOneBefore) {
  StartAndAwaitReady({.name = "below", .upstreams = {"r1"}});
  StartAndAwaitReady({.name = "forwards", .upstreams = {"n2"}, .prefix = JsonString("a")});
  LetWritesOvertakeReadIndexes();
  for (const int64_t reply_ms : {0, 60}) {
    Time from;
    fleet_.should_hold_reply = [&](const ConnectionEnds&, const Reply& reply) {
      return Is<protocol::WriteOk>(reply) && fleet_.now() < from;
    };
    for (const char* name : {"r1", "below", "forwards"}) {
      for (const int64_t wait_ms : {0, 5'000}) {
        from = fleet_.now() + Duration::Millis(reply_ms);
        EXPECT_EQ(WatchThenWrite(name, wait_ms), R"("x"=2 )")
            << name << " " << wait_ms << " " << reply_ms;
      }
    }
  }
}

TEST_F(ReplicaWatch, APollWaitsOnlyASecondForTheOutcomeOfAWrite) {
  LetWritesOvertakeReadIndexes();
  fleet_.on_reply = [](const ConnectionEnds&, Reply* reply) {
    return !Is<protocol::WriteOk>(*reply);
  };
  EXPECT_EQ(WatchThenWrite("r1", 5'000, 1'100), R"("x"=1 "x"=2 )");
}

TEST_F(ReplicaWatch, PollsAreAnsweredAtOnceDuringALoad) {
  LoseTheFeedAndNeverFinishALoad();
  fleet_.Start({.name = "new", .upstreams = {"n2"}});
  ASSERT_TRUE(fleet_.AdvanceUntil([&] { return StatisticsOf("r1").is_loading; }));
  LetWritesOvertakeReadIndexes();
  for (const char* name : {"r1", "new"}) {
    EXPECT_EQ(WatchThenWrite(name, 5'000), R"("x"=2 )") << name;
    const int64_t unbounded = Send(name, ChangesRequestFor("x", {}, 5'000));
    Set("x", "3", name);
    EXPECT_EQ(FormatItems(AwaitReply(unbounded, 100).body), R"("x"=3 )") << name;
  }
}

TEST_F(ReplicaWatch, APollThatArrivesJustBeforeAReloadIsNotCompacted) {
  LoseTheFeedAndNeverFinishALoad();
  EXPECT_EQ(WatchThenWrite("r1", 5'000), R"("x"=2 )");
}

TEST_F(ReplicaWatch, WithoutACopyAnOpenOutcomeFailsAPollThatMayHaveMissedIt) {
  fleet_.on_reply = [](const ConnectionEnds&, Reply* reply) {
    if (Is<protocol::WriteOk>(*reply)) {
      *reply = {reply->to, protocol::Error{protocol::ErrorCode::kIndefinite, "open"}};
    }
    return !Is<protocol::FeedOk>(*reply);
  };
  fleet_.Start({.name = "new", .upstreams = {"n2"}});
  fleet_.Advance(50);
  EXPECT_TRUE(HasSubstring(WatchThenWrite("new", 5'000), "new cannot tell where"));
}

TEST_F(ReplicaWatch, AForwardedPollGoesOnFromWhereTheCopyHasSeenNoChange) {
  const int64_t poll =
      Send("r1", ChangesRequestFor("x", CopyOf("r1")->position(), 50'000, StalenessWithin(500)));
  Flood();
  HoldPages();
  Set("x", "1");
  const Reply reply = AwaitReply(poll);
  EXPECT_EQ(FormatItems(reply.body), R"("x"=1 )");
  EXPECT_EQ(ServedBy(reply), "n2");
}

TEST_F(ReplicaWatch, TheCopySuppliesTheChangesThatTheUpstreamLacks) {
  StartAndAwaitReady({.name = "r2", .upstreams = {"n2"}});
  StartAndAwaitReady({.name = "r3", .upstreams = {"n2"}, .prefix = JsonString("a")});
  const Token before = CopyOf("r2")->position();
  const Token after = Set("x", "1");
  Flood();
  HoldPages();
  const Token ahead = Set("x", "2");
  const auto ask = [&](const char* name, const Token& since, const Token& session = {}) {
    return Ask(name,
               ChangesRequestFor("x", since, 0, StalenessWithin(0, protocol::IfBehind::kRedirect)),
               session)
        .body;
  };
  EXPECT_EQ(FormatItems(ask("r2", before)), R"("x"=1 )");
  EXPECT_FALSE(ChangesIn(ask("r2", before)).complete);
  EXPECT_EQ(FormatItems(ask("r2", after)), R"("x"=2 )");
  for (const auto& refused : {ask("r1", before), ask("r3", before), ask("r2", before, ahead)}) {
    EXPECT_EQ(AsError(refused).reason, protocol::Reason::kCompacted) << FormatItems(refused);
  }

  fleet_.on_reply = [](const ConnectionEnds&, Reply* reply) {
    if (Is<protocol::ChangesOk>(*reply)) {
      *reply = {reply->to, protocol::Error{protocol::ErrorCode::kPreconditionFailed,
                                           "lost",
                                           {},
                                           protocol::Reason::kTokenLostHistory}};
    }
    return true;
  };
  EXPECT_EQ(AsError(ask("r2", after)).reason, protocol::Reason::kCompacted)
      << "the verdict is on the copy";
}

TEST_F(ReplicaWatch, AWatcherGetsItsProgressInsteadOfAnErrorOnlyIfItsPositionIsAtRisk) {
  StartAndAwaitReady({.name = "keeps", .upstreams = {"n2"}});
  StartAndAwaitReady({.name = "stops", .upstreams = {"n2"}});
  StartAndAwaitReady({.name = "forwards", .upstreams = {"n2"}, .prefix = JsonString("a")});
  const protocol::ChangesRequest poll =
      ChangesRequestFor("x", CopyOf("r1")->position(), 50'000, StalenessWithin(500));
  const int64_t safe = Send("keeps", poll);
  const int64_t at_risk[] = {Send("r1", poll), Send("stops", poll), Send("forwards", poll)};
  const protocol::Session quiet = Flood();
  fleet_.Advance(5'000);
  KillNodes();
  fleet_.Advance(600);
  fleet_.Deliver("stops", Stopping{});
  EXPECT_EQ(AsError(AwaitReply(safe).body).reason, protocol::Reason::kStale);
  for (const int64_t one : at_risk) {
    EXPECT_EQ(ChangesIn(AwaitReply(one, 60'000).body),
              (protocol::ChangePage{.since = quiet, .complete = false}));
  }
  EXPECT_EQ(AsError(Ask("forwards", ChangesRequestFor("x", quiet)).body).code,
            protocol::ErrorCode::kUnavailable);
}

using ReplicaLimit = ReplicaWatch;

TEST_F(ReplicaLimit, StatusShowsTheLimitOfTheCluster) {
  const auto limit_at = [&](const char* name) {
    return std::get<protocol::StatusOk>(AskNow(name, protocol::StatusRequest{}).body)
        .max_data_bytes;
  };
  Ask("n1", protocol::WriteRequest{protocol::SetLimit{5'000}});
  fleet_.Advance(150);
  EXPECT_EQ(limit_at("r1"), 5'000u);
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}, .prefix = JsonString("a")});
  EXPECT_EQ(limit_at("r2"), 5'000u);
  Ask("n1", protocol::WriteRequest{protocol::SetLimit{0}});
  fleet_.Advance(1'100);
  EXPECT_EQ(limit_at("r2"), 0u);
}

}  // namespace

}  // namespace tidemark::replica::testing
