// How a copy is loaded, follows its feed, and is replaced.
#include <set>
#include <string>

#include "node/replica/testing/replica_fixture.h"
#include "node/server/sizes.h"

namespace tidemark::replica::testing {
namespace {

using protocol::FeedOk;
using protocol::Reason;
using protocol::Reply;
using protocol::Session;

class ReplicaFeed : public ReplicaFixture {
 protected:
  using ReplicaFixture::ReplicaFixture;

  // Writes so many keys, from "k1000" on, that a load has three pages.
  void FillForThreePages() {
    for (int first = 1'000; first < 6'000; first += 500) {
      protocol::Txn txn;
      for (int i = first; i < first + 500; ++i) {
        txn.ops.push_back({protocol::TxnOp::Kind::kWrite, JsonString(Concat("k", i)), "0"});
      }
      ASSERT_TRUE(Is<protocol::TxnOk>(Ask("n1", protocol::WriteRequest{txn})));
    }
    fleet_.Advance(200);
  }
  // Starts r1, which gets no more than the first page of its load from n2.
  void BeginLoad() {
    fleet_.should_hold_reply = [](const ConnectionEnds& ends, const Reply& reply) {
      const auto* const page = std::get_if<FeedOk>(&reply.body);
      return ends.upstream == "n2" && page != nullptr && !page->header;
    };
    fleet_.Start({.name = "r1", .upstreams = {"n2", "n3"}});
    ASSERT_TRUE(fleet_.AdvanceUntil([&] { return StatisticsOf("r1").upstream == "n2"; }));
  }
  uint64_t LifetimeAt(const NodeId& name) {
    protocol::RywReadRequest read = ReadOf("lock");
    read.meta = true;
    const Reply reply = AskNow(name, read);
    const auto* const ok = std::get_if<protocol::RywReadOk>(&reply.body);
    return ok != nullptr && ok->meta ? ok->meta->ttl_ms.value_or(0) : 0;
  }
  Session Lock(uint64_t ttl_ms) {
    return *Ask("n1", protocol::WriteRequest{protocol::Write{JsonString("lock"), "1", {}, ttl_ms}})
                .session;
  }
};

TEST_F(ReplicaFeed, AWriteThroughADistantReplicaIsInItsCopyWhenTheReplyComes) {
  fleet_.delay_ms = 25;
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  fleet_.Advance(500);
  for (int i = 1; i <= 40; ++i) {
    Send("n1", WriteOf("other", "1"));
    const Reply read = AwaitReply(Send("r1", ReadOf("x"), Set("x", Concat(i), "r1")), 1);
    EXPECT_EQ(ServedBy(read), "r1");
    EXPECT_EQ(FormatItems(read.body), Concat(i));
  }
}

TEST_F(ReplicaFeed, ThePositionAdvancesPastOtherPrefixesAlongAChain) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}, .prefix = JsonString("a")});
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}, .prefix = JsonString("ab")});
  Set("ab", "1", "r2");
  Set("ac", "2");
  const Session token = Set("b", "3");
  ASSERT_TRUE(AwaitCopyIncludes("r2", token, 10));
  EXPECT_EQ(FormatItems(AskNow("r2", ReadOf("ab"), token).body), "1");
  EXPECT_EQ(CopyOf("r1")->data().size(), 2u);
  EXPECT_EQ(CopyOf("r2")->data().size(), 1u);
}

TEST_F(ReplicaFeed, LifetimesAreThoseOfTheUpstream) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  Lock(5'000);
  fleet_.Advance(2'500);
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  for (int round = 0; round < 2; ++round) {
    fleet_.Advance(1'000);
    ASSERT_TRUE(fleet_.AdvanceUntil([&] {
      return CopyOf("r2")->position()->index == cluster_.node("n1").applied_index().value();
    }));
    EXPECT_GT(LifetimeAt("n1"), 0u);
    EXPECT_LT(LifetimeAt("n1"), 4'000u);
    EXPECT_EQ(LifetimeAt("r1"), LifetimeAt("n1"));
    EXPECT_EQ(LifetimeAt("r2"), LifetimeAt("n1"));
  }
  const Reply expired = Ask("r2", ChangesRequestFor("lock", std::nullopt, 5'000));
  ASSERT_EQ(ChangesIn(expired.body).changes.size(), 1u);
  EXPECT_EQ(ChangesIn(expired.body).changes[0].kind, protocol::Change::Kind::kExpire);
  EXPECT_EQ(CopyOf("r2")->data().Get(JsonString("lock")), std::nullopt);
}

TEST_F(ReplicaFeed, NoKeyExpiresByTheReplicasClock) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  Lock(1'000);
  fleet_.Advance(300);
  KillNodes();
  fleet_.Advance(5'000);
  EXPECT_GT(LifetimeAt("r1"), 0u);
}

TEST_F(ReplicaFeed, ASlowSubscriberGetsLittleAheadAndHoldsUpNobody) {
  fleet_.delay_ms = 20;  // so that it has many credits
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  StartAndAwaitReady({.name = "slow", .upstreams = {"n1"}});
  size_t unread = 0;
  fleet_.on_reply = [&](const ConnectionEnds& ends, Reply* reply) {
    if (ends.replica == "slow") unread += server::ReplyBytes(reply->body);
    return true;
  };
  fleet_.should_hold_reply = [](const ConnectionEnds& ends, const Reply&) {
    return ends.replica == "slow";
  };
  Session last;
  for (int i = 0; i < 40; ++i) last = Set(Concat("k", i), LongText(100'000));
  EXPECT_TRUE(AwaitCopyIncludes("r1", last, 300));
  EXPECT_LT(unread, 1'400'000u);
  fleet_.should_hold_reply = nullptr;
  EXPECT_TRUE(AwaitCopyIncludes("slow", last, 500));
  EXPECT_EQ(CopyOf("slow")->data().size(), 41u);
}

TEST_F(ReplicaFeed, PagesGoOnWhileTheRoundTripFalls) {
  fleet_.delay_ms = 100;
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  fleet_.Advance(500);
  fleet_.delay_ms = 1;
  fleet_.Advance(2'000);
  Session last;
  for (int i = 0; i < 15; ++i) last = Set("x", LongText(100'000));
  EXPECT_TRUE(AwaitCopyIncludes("r1", last, 100));
}

TEST_F(ReplicaFeed, APageMayTakeAsLongAsItsBytesKeepArriving) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1", "n2"}});
  fleet_.bytes_per_ms = 40;
  EXPECT_TRUE(AwaitCopyIncludes("r1", Set("x", LongText(800'000)), 21'000));
  EXPECT_TRUE(AwaitCopyIncludes("r1", Set("x", "1"), 100));
  EXPECT_EQ(StatisticsOf("r1").upstream_changes, 0u) << fleet_.log("r1");
}

TEST_F(ReplicaFeed, TheWindowGrowsOnALongLink) {
  fleet_.delay_ms = 150;
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  Session last;
  for (int i = 0; i < 150; ++i, fleet_.Advance(10)) last = Set("x", LongText(150'000));
  EXPECT_TRUE(AwaitCopyIncludes("r1", last, 200));
  EXPECT_EQ(StatisticsOf("r1").completed_loads, 1u);
}

TEST_F(ReplicaFeed, ALoadEndsWhileWritesTakeMostOfTheLink) {
  for (int i = 0; i < 30; ++i) Set(Concat("k", i), LongText(100'000));
  fleet_.delay_ms = 150;
  fleet_.bytes_per_ms = 6'000;
  fleet_.Start({.name = "r1", .upstreams = {"n1"}});
  for (int i = 0; i < 300 && CopyOf("r1") == nullptr; ++i, fleet_.Advance(20)) {
    Send("n1", WriteOf("x", LongText(90'000)));
  }
  EXPECT_NE(CopyOf("r1"), nullptr);
}

TEST_F(ReplicaFeed, ADeltaThatDoesNotFitCostsAReload) {
  Set("list", "[1]");
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  fleet_.on_reply = [](const ConnectionEnds&, Reply* reply) {
    auto* const page = std::get_if<FeedOk>(&reply->body);
    if (page != nullptr && !page->changes.empty() && page->changes[0].base_mod_index != 0) {
      --page->changes[0].base_mod_index;
    }
    return true;
  };
  const protocol::Txn txn{{{protocol::TxnOp::Kind::kAppend, JsonString("list"), "2"}}};
  ASSERT_TRUE(AwaitCopyIncludes("r1", *Ask("n1", protocol::WriteRequest{txn}).session));
  EXPECT_EQ(FormatItems(AskNow("r1", ReadOf("list")).body), "[1,2]");
  EXPECT_EQ(StatisticsOf("r1").completed_loads, 2u);
}

TEST_F(ReplicaFeed, ChangesAreCollectedUnlessSomebodyBelowWaitsForThem) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  int pages = 0;
  fleet_.on_reply = [&](const ConnectionEnds& ends, Reply* reply) {
    pages += ends.replica == "r1" && Is<FeedOk>(*reply) ? 1 : 0;
    return true;
  };
  const auto pages_after = [&](int64_t ms) {
    for (; ms > 0; ms -= 10, fleet_.Advance(10)) Set("x", "1");
    pages = 0;
    for (int i = 0; i < 100; ++i, fleet_.Advance(1)) Send("n1", WriteOf("x", "1"));
    return pages;
  };
  EXPECT_LE(pages_after(12'000), 12);
  Set("x", "1", "r2");
  EXPECT_GE(pages_after(10), 95);
}

TEST_F(ReplicaFeed, CreditsAreSentInBatches) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  Set("x", "1", "r1");
  std::set<Time> sent_at;
  fleet_.on_request = [&](const ConnectionEnds&, const protocol::ClientRequest&) {
    sent_at.insert(fleet_.now());
  };
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(AwaitCopyIncludes("r1", Set("x", "1"), 3));
  EXPECT_LT(sent_at.size(), 20u);
}

TEST_F(ReplicaFeed, NothingIsServedFromAPartOfTheKeys) {
  FillForThreePages();
  BeginLoad();
  EXPECT_TRUE(HasSubstring(NotReadyReason("r1"), "is loading"));
  const Reply read = Ask("r1", ReadOf("k5999"));
  EXPECT_EQ(ServedBy(read), "n2");
  EXPECT_EQ(FormatItems(read.body), "0");
}

TEST_F(ReplicaFeed, ALoadGoesOnAtAnotherUpstreamWithTheChangesSinceItsFirstPage) {
  FillForThreePages();
  BeginLoad();
  const Session during = Set("k1000", "1");
  Ask("n1", protocol::WriteRequest{protocol::Delete{JsonString("k1001")}});
  Ask("n1", protocol::WriteRequest{protocol::Delete{JsonString("k5998")}});
  const Session last = Set("k5999", "2");
  fleet_.Advance(200);
  size_t keys = 0;
  fleet_.on_reply = [&](const ConnectionEnds& ends, Reply* reply) {
    const auto* const page = std::get_if<FeedOk>(&reply->body);
    if (page != nullptr && ends.upstream == "n3") keys += page->keys.size();
    return true;
  };
  fleet_.Kill("n2");
  ASSERT_TRUE(AwaitCopyIncludes("r1", last));
  EXPECT_EQ(keys, 3'000u) << "the first page is not loaded again";
  EXPECT_EQ(CopyOf("r1")->data().hash(), cluster_.node("n1").machine().data().hash());
  // The replica has seen only some of the changes before the end of its load.
  const Reply changes = Ask("r1", ChangesRequestFor("k", during));
  EXPECT_EQ(ServedBy(changes), "n3");
  EXPECT_EQ(ChangesIn(changes.body).changes.size(), 3u);
}

TEST_F(ReplicaFeed, AFailoverResumesWithoutAReload) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n3"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"n2", "r1"}});
  const int64_t watcher = Send("r2", ChangesRequestFor("x", std::nullopt, 5'000));
  fleet_.Kill("n2");
  Set("x", "1");
  EXPECT_EQ(FormatItems(AwaitReply(watcher, 200).body), R"("x"=1 )");
  EXPECT_EQ(StatisticsOf("r2").upstream, "r1");
  EXPECT_EQ(StatisticsOf("r2").completed_loads, 1u);
}

class ReplicaFeedWithShortHistory : public ReplicaFeed {
 protected:
  ReplicaFeedWithShortHistory() : ReplicaFeed({.options = {.change_history_bytes = 1'024}}) {}

  // r2 misses more changes than a node keeps.
  Session LetR2FallBehind() {
    fleet_.should_hold_reply = [](const ConnectionEnds& ends, const Reply&) {
      return ends.replica == "r2";
    };
    Session last;
    for (int i = 1; i <= 30; ++i) last = Set("x", Concat(i));
    for (int i = 1; i <= 30; ++i) last = Set("y", LongText(100));
    fleet_.Disconnect("r2");
    fleet_.should_hold_reply = nullptr;
    return last;
  }
};

TEST_F(ReplicaFeedWithShortHistory, AnUpstreamThatStillHasTheChangesSparesTheReload) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"n1", "n2", "r1"}});
  ASSERT_TRUE(AwaitCopyIncludes("r2", LetR2FallBehind()));
  EXPECT_TRUE(HasSubstring(fleet_.log("r2"), "n2 no longer has all changes"));
  EXPECT_EQ(StatisticsOf("r2").upstream, "r1");
  EXPECT_EQ(StatisticsOf("r2").completed_loads, 1u);
}

TEST_F(ReplicaFeedWithShortHistory, AnUpstreamThatIsJustAsFarBehindDoesNotPutOffTheReload) {
  StartAndAwaitReady({.name = "r2", .upstreams = {"n1", "r3"}});
  StartAndAwaitReady({.name = "r3", .upstreams = {"r2"}});
  EXPECT_TRUE(AwaitCopyIncludes("r3", LetR2FallBehind(), 10'000));
}

TEST_F(ReplicaFeedWithShortHistory, TheOldCopyServesWhatItCoversWhileANewOneLoads) {
  StartAndAwaitReady({.name = "r2", .upstreams = {"n1"}});
  StartAndAwaitReady({.name = "r3", .upstreams = {"r2"}});
  const Session old = *CopyOf("r2")->position();
  const Session last = LetR2FallBehind();
  HoldPages();
  ASSERT_TRUE(fleet_.AdvanceUntil([&] { return StatisticsOf("r2").is_loading; }));
  EXPECT_EQ(FormatItems(AskNow("r2", ReadOf("x"), old).body), "0");
  EXPECT_EQ(FormatItems(Ask("r2", ReadOf("x"), last).body), "30");
  fleet_.should_hold_reply = nullptr;
  ASSERT_TRUE(AwaitCopyIncludes("r3", last));
  EXPECT_EQ(StatisticsOf("r2").completed_loads, 2u);
  EXPECT_EQ(FormatItems(AskNow("r3", ReadOf("x"), old).body), "30");
}

class ReplicaFeedWithSmallAnswers : public ReplicaFeed {
 protected:
  ReplicaFeedWithSmallAnswers()
      : ReplicaFeed({.options = {.raft = {.limits = {.answer_bytes = 1'000}}}}) {}
};

TEST_F(ReplicaFeedWithSmallAnswers, AnEntryBeyondTheLimitHasItsValuesInTheFeedOnly) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  const Session before = *CopyOf("r2")->position();
  protocol::Txn txn;
  for (const char* key : {"a", "b"}) {
    Set(key, Concat("[", LongText(600), "]"), "r2");
    txn.ops.push_back({protocol::TxnOp::Kind::kAppend, JsonString(key), "1"});
  }
  const Session since = *Ask("n1", ReadOf("x"), before).session;
  const Reply written = Ask("n1", protocol::WriteRequest{txn});
  ASSERT_TRUE(Is<protocol::TxnOk>(written)) << FormatItems(written.body);
  ASSERT_TRUE(AwaitCopyIncludes("r2", *written.session, 10));
  EXPECT_EQ(FormatItems(AskNow("r2", ReadOf("b")).body), Concat("[", LongText(600), ",1]"));
  EXPECT_EQ(FormatItems(AskNow("r2", ChangesRequestFor("", since)).body), R"("a"= "b"= )");
}

TEST_F(ReplicaFeed, AfterAVerdictAChainDropsItsCopiesAndWatchersGetTheirOwn) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}});
  const Session kept = *CopyOf("r2")->position();
  const Fleet::Cluster::DiskCopies disks = cluster_.CopyDisks();
  Session lost;
  for (int i = 1; i <= 10; ++i) lost = Set("x", Concat(i));
  ASSERT_TRUE(AwaitCopyIncludes("r2", lost));
  const int64_t watcher = Send("r2", ChangesRequestFor("", lost, 20'000));
  // The new history never gets as far, so each upstream looks merely behind.
  Restore(disks);
  EXPECT_EQ(AsError(AwaitReply(watcher, 10'000).body).reason, Reason::kTokenFromFuture);
  for (const char* name : {"r1", "r2"}) {
    EXPECT_TRUE(HasSubstring(fleet_.log(name), "has dropped its copy"));
    ASSERT_TRUE(AwaitReady(name));
    EXPECT_EQ(FormatItems(AskNow(name, ReadOf("x"), kept).body), "0");
    EXPECT_EQ(AsError(Ask(name, ReadOf("x"), lost).body).reason, Reason::kTokenFromFuture);
  }
}

TEST_F(ReplicaFeed, ACopyOfWhatARestoreHasKeptGoesOn) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n2"}});
  const Fleet::Cluster::DiskCopies disks = cluster_.CopyDisks();
  HoldPages();
  const Session lost = Set("x", "1");
  Restore(disks);
  fleet_.should_hold_reply = nullptr;
  ASSERT_TRUE(AwaitCopyIncludes("r1", Set("x", "2")));
  EXPECT_EQ(StatisticsOf("r1").completed_loads, 1u);
  EXPECT_EQ(AsError(Ask("r1", ReadOf("x"), lost).body).reason, Reason::kTokenLostHistory);
}

TEST_F(ReplicaFeed, ALostHistoryIsNotLoadedAgainFromASibling) {
  StartAndAwaitReady({.name = "r1", .upstreams = {"n1"}});
  StartAndAwaitReady({.name = "r2", .upstreams = {"n1", "r1"}});
  const Fleet::Cluster::DiskCopies disks = cluster_.CopyDisks();
  const Session lost = Set("x", "1");
  ASSERT_TRUE(AwaitCopyIncludes("r1", lost) && AwaitCopyIncludes("r2", lost));
  // r1 hears nothing of the restore, and r2 nothing more from the cluster after its verdict.
  fleet_.should_hold_reply = [&](const ConnectionEnds& ends, const Reply&) {
    return ends.replica == "r1" || (ends.upstream == "n1" && CopyOf("r2") == nullptr);
  };
  Restore(disks);
  ASSERT_TRUE(fleet_.AdvanceUntil([&] { return CopyOf("r2") == nullptr; }));
  EXPECT_FALSE(fleet_.AdvanceUntil([&] { return CopyOf("r2") != nullptr; }, 15'000));
  fleet_.should_hold_reply = nullptr;
  ASSERT_TRUE(AwaitReady("r2"));
  EXPECT_EQ(FormatItems(AskNow("r2", ReadOf("x")).body), "0");
}

}  // namespace
}  // namespace tidemark::replica::testing
