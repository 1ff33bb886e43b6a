// When a replica leaves a feed that does not keep up with the writes, and when it goes back.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

class LaggingFeed : public Fixture {
 protected:
  LaggingFeed() { options_.upstreams = {"a", "b"}; }

  // Twice a second, ten entries are written, and each feed with credits gets what its link carries.
  void Write(int seconds) {
    for (int i = 0; i < 2 * seconds; ++i) {
      for (const SentRequest& sent : AllSent(kSubscribe)) {
        const uint64_t from = sent.feed().is_resuming ? sent.feed().since->index : upstream_index_;
        feeds_[sent.upstream] = {sent, from};
      }
      for (const SentRequest& sent : AllSent(kCredit)) feeds_.at(sent.upstream).first = sent;
      StartMeasuring();
      upstream_index_ += 10;
      for (auto& [upstream, feed] : feeds_) {
        auto& [sent, index] = feed;
        if (sent.kind != kCredit || (upstream == "b" && halves_ % b_has_page_every_ != 0)) continue;
        const uint64_t rate = rates_.contains(upstream) ? rates_[upstream] : 1'000'000;
        protocol::FeedOk page{index, TokenAt(std::min(index + rate, upstream_index_))};
        index = page.position.index;
        page.is_caught_up = index == upstream_index_;
        if (sends_keys_) {
          page.keys = {{.index = 3, .key = Quoted(Concat(1'000 + halves_)), .value = "7"}};
        }
        Answer(sent, page);
      }
      for (const std::string& upstream : lagging_) {
        scripts_[upstream].freshness.age = Ms(2'000 + 250 * halves_);
      }
      if (hub_is_behind_) {
        scripts_["a"].freshness.position = TokenAt(10 + 2 * static_cast<uint64_t>(halves_));
      }
      Advance(500);
      ++halves_;
    }
  }
  std::string UpstreamAfter(int seconds) {
    Write(seconds);
    return statistics().upstream;
  }
  // Returns after how many seconds the replica follows `upstream`, or `limit`.
  int SecondsUntil(const std::string& upstream, int limit = 400) {
    int seconds = 0;
    while (statistics().upstream != upstream && seconds < limit) {
      Write(1);
      ++seconds;
    }
    return seconds;
  }
  // The hub "a" lags, and the link to the others does not carry another feed.
  void FallBackInVain() {
    Start();
    lagging_ = {"a"};
    rates_ = {{"b", 5}, {"c", 5}, {"d", 5}};
    ASSERT_LE(SecondsUntil("b"), 15);
  }
  std::string Log() const {
    std::string text;
    for (const Event& event : events_) ConcatTo(&text, event.text, "\n");
    return text;
  }
  void StartALoad() {
    scripts_["a"].replies[kSubscribe] =
        protocol::FeedOk{.after_index = 10, .position = TokenAt(10), .header = header_};
    Start();
  }

  std::map<std::string, uint64_t> rates_;  // entries in half a second
  std::set<std::string> lagging_;          // their own data gets older and older
  // Upstream "b" sends one page every `b_has_page_every_` * 500 ms.
  int b_has_page_every_ = 1;
  bool sends_keys_ = false;
  // If true, upstream "a" reports a log index that advances much more slowly than the writes.
  bool hub_is_behind_ = false;

 private:
  std::map<std::string, std::pair<SentRequest, uint64_t>> feeds_;
  int halves_ = 0;
};

TEST_F(LaggingFeed, IsLeftAfterTenSecondsForTheBestUpstreamThatIsFresh) {
  options_.upstreams = {"a", "b", "c", "d"};
  Start();
  lagging_ = {"a", "b"};
  EXPECT_EQ(UpstreamAfter(11), "a");
  EXPECT_EQ(UpstreamAfter(4), "c");
  EXPECT_TRUE(HasSubstring(Log(), "the upstream a lags, and does not catch up\nfollows c"));
  EXPECT_EQ(NotReadyReason(), "");
  EXPECT_EQ(UpstreamAfter(60), "c");
  lagging_.clear();
  scripts_["a"] = {};
  EXPECT_EQ(UpstreamAfter(15), "a");
  EXPECT_EQ(statistics().upstream_changes, 2);
  EXPECT_EQ(statistics().completed_loads, 1);
}

TEST_F(LaggingFeed, IsKeptIfItCatchesUpDuringTheTrialOfAFallback) {
  Start();
  lagging_ = {"a"};
  scripts_["b"].ignored_kinds = {kSubscribe};
  Write(14);
  const SentRequest trial = LastSent(kSubscribe);
  ASSERT_EQ(trial.upstream, "b");
  lagging_.clear();
  scripts_.clear();
  Write(2);
  AnswerWithDefault(trial);
  EXPECT_EQ(statistics().upstream_changes, 0);
}

TEST_F(LaggingFeed, IsKeptIfAllUpstreamsLag) {
  Start();
  lagging_ = {"a", "b"};
  Write(60);
  EXPECT_EQ(statistics().upstream_changes, 0) << Log();
}

TEST_F(LaggingFeed, MovesLessAndLessOftenIfAllLinksAreSlow) {
  Start();
  rates_ = {{"a", 5}, {"b", 5}};
  Write(240);
  const uint64_t changes = statistics().upstream_changes;
  Write(240);
  EXPECT_LE(statistics().upstream_changes - changes, 4) << Log();
  EXPECT_EQ(statistics().completed_loads, 1);
}

TEST_F(LaggingFeed, ReturnsToAStaleHubAfterEachFallbackHasLostGround) {
  options_.upstreams = {"a", "b", "c", "d"};
  FallBackInVain();
  EXPECT_LE(SecondsUntil("c"), 16) << Log();
  for (const char* const next : {"d", "a"}) EXPECT_LE(SecondsUntil(next), 7) << Log();
  for (const int longest : {30, 60, 120, 240, 240}) {
    int avoided = 0;
    while (UpstreamAfter(1) == "a" && avoided < 400) ++avoided;
    EXPECT_GE(avoided, longest / 2 - 2);
    EXPECT_LE(avoided, longest);
    EXPECT_LE(SecondsUntil("a"), 16) << "all fallbacks are avoided together";
  }
  EXPECT_EQ(statistics().completed_loads, 1);
}

TEST_F(LaggingFeed, ReplicaReturnsToItsPreferredUpstreamIfThatUpstreamIsAhead) {
  scripts_["a"].status.role = protocol::Role::kReplica;
  Start();
  lagging_ = {"a"};
  rates_ = {{"a", 2}, {"b", 12}};
  ASSERT_LE(SecondsUntil("b"), 15);
  EXPECT_LE(SecondsUntil("a"), 5) << Log();
  EXPECT_GE(SecondsUntil("b"), 13) << "the fallback is avoided";
  EXPECT_EQ(statistics().completed_loads, 1);
}

TEST_F(LaggingFeed, ReplicaResyncsFromAnUpstreamThatIsAheadButHasCompactedItsHistory) {
  scripts_["a"].status.role = protocol::Role::kReplica;
  Start();
  lagging_ = {"a"};
  rates_ = {{"a", 2}, {"b", 12}};
  ASSERT_LE(SecondsUntil("b"), 15);
  scripts_["a"].ignored_kinds = {kSubscribe};
  Write(5);
  scripts_["a"].ignored_kinds.clear();
  Answer(LastSent(kSubscribe), Unavailable(Reason::kCompacted));
  EXPECT_EQ(statistics().upstream, "a");
  EXPECT_EQ(statistics().completed_loads, 2);
}

TEST_F(LaggingFeed, ReplicaDoesNotReturnToAnUpstreamThatIsFurtherBehind) {
  scripts_["a"].status.role = protocol::Role::kReplica;
  Start();
  lagging_ = {"a"};
  rates_ = {{"a", 2}, {"b", 12}};
  hub_is_behind_ = true;
  ASSERT_LE(SecondsUntil("b"), 15);
  EXPECT_EQ(SecondsUntil("a", 90), 90) << Log();
  EXPECT_EQ(NotReadyReason(), "");
}

TEST_F(LaggingFeed, ReplicaDoesNotReturnToALaggingUpstreamThatIsOnlyBrieflyAhead) {
  scripts_["a"].status.role = protocol::Role::kReplica;
  Start();
  lagging_ = {"a"};
  rates_ = {{"a", 2}, {"b", 70}};
  hub_is_behind_ = true;
  b_has_page_every_ = 5;
  ASSERT_LE(SecondsUntil("b"), 18);
  EXPECT_EQ(SecondsUntil("a", 60), 60) << Log();
}

TEST_F(LaggingFeed, StaysAtAHubThatCatchesUpInLargeSteps) {
  FallBackInVain();
  ASSERT_LE(SecondsUntil("a"), 16);
  lagging_.clear();
  for (int64_t second = 0; second < 100; ++second) {
    scripts_["a"].freshness.age = Ms(2'400 - (second + 7) / 20 * 200 + (second + 7) % 20 * 1'000);
    ASSERT_EQ(UpstreamAfter(1), "a") << second;
  }
}

TEST_F(LaggingFeed, ReplicaDoesNotReturnToAnUpstreamThatTheReplicaItselfFeeds) {
  FallBackInVain();
  scripts_["a"].freshness.replica_chain = {64, "r"};
  Write(60);
  EXPECT_FALSE(HasSubstring(Log(), "the upstream b")) << Log();
  scripts_["a"].freshness.replica_chain = {};
  EXPECT_LE(SecondsUntil("a"), 5);
}

TEST_F(LaggingFeed, StaysAtASlowFallbackIfTheHubReachesNoLeader) {
  FallBackInVain();
  CutOffFromLeader("a");
  EXPECT_EQ(SecondsUntil("a", 60), 60);
}

TEST_F(LaggingFeed, WaitsForAHubThatLoadsAndThenLoadsFromIt) {
  FallBackInVain();
  lagging_.clear();
  scripts_["a"].replies[kSubscribe] = scripts_["a"].replies[kQuery] = Unavailable(Reason::kBehind);
  ASSERT_LE(SecondsUntil(""), 16);
  StartMeasuring();
  Advance(5'000);
  EXPECT_EQ(SendTimes(kSubscribe, "b"), "");
  Send(Get("x", {Ms(1'000)}));
  AwaitOutcome(last_request_id_);
  EXPECT_EQ(LastSent(kForward).upstream, "a") << "the hub decides what its link carries";
  EXPECT_EQ(SendAndAwait(Get("x"), TokenAt(10)), "0 after 0") << "the old copy is kept";
  scripts_["a"].replies[kSubscribe] = Unavailable(Reason::kCompacted);
  scripts_["a"].replies.erase(kQuery);
  AwaitNextSent(kSubscribe);
  scripts_.clear();
  EXPECT_TRUE(HasSubstring(AwaitNextSent(kSubscribe), "a@"));
  EXPECT_EQ(statistics().completed_loads, 2);
}

TEST_F(LaggingFeed, FallsBackAgainAtOnceIfTheHubFails) {
  for (const bool dies : {true, false}) {
    scripts_.clear();
    FallBackInVain();
    // The second time, the fallback is avoided for at least 30 seconds.
    for (const char* const next : {"a", "b", "a"}) ASSERT_LE(SecondsUntil(next), 32);
    Write(18);
    lagging_.clear();
    dies ? Kill("a") : CutOffFromLeader("a");
    EXPECT_TRUE(AdvanceUntil([&] { return statistics().upstream == "b"; }, 2'000)) << Log();
  }
}

TEST_F(LaggingFeed, IsKeptWhileItsBacklogShrinks) {
  Start();
  Write(1);
  upstream_index_ += 1'000;
  rates_["a"] = 20;
  Write(60);
  EXPECT_EQ(statistics().upstream_changes, 0) << Log();
  EXPECT_EQ(NotReadyReason(), "");
}

TEST_F(LaggingFeed, IsKeptWhileTheUpstreamCatchesUp) {
  scripts_["a"].freshness.age = Ms(40'000);
  Start();
  for (int64_t age = 39'000; age > 0; age -= 1'000) {
    scripts_["a"].freshness.age = Ms(age);
    ASSERT_EQ(UpstreamAfter(1), "a");
  }
}

TEST_F(LaggingFeed, GetsANewConnectionIfThereIsNoOtherAddress) {
  options_.upstreams = {"a"};
  balancers_["a"] = {"bad", "bad", "good"};
  Start();
  lagging_ = {"bad"};
  Write(15);
  EXPECT_EQ(NotReadyReason(), "");
}

TEST_F(LaggingFeed, TestsASlowLinkWithTheRealFeedAndLeavesItAtTheFirstStaleSample) {
  Start();
  rates_["a"] = 3;
  EXPECT_EQ(UpstreamAfter(15), "b");
  EXPECT_TRUE(HasSubstring(Log(), "a sends the changes more slowly than they are written"));
  for (const int longest : {30, 60, 120, 240, 240}) {
    const int avoided = SecondsUntil("a");
    EXPECT_GE(avoided, longest / 2);
    EXPECT_LE(avoided, longest + 40);
    EXPECT_LE(SecondsUntil("b"), 3);
  }
  rates_.clear();
  EXPECT_EQ(UpstreamAfter(280), "a");
  EXPECT_EQ(statistics().completed_loads, 1);
}

TEST_F(LaggingFeed, AnUpToDateReplicaAvoidsASlowLinkForOverFortySeconds) {
  for (seed_ = 1; seed_ <= 10; ++seed_) {
    Start();
    rates_["a"] = 3;
    ASSERT_LE(SecondsUntil("b"), 15);
    EXPECT_GT(SecondsUntil("a"), 40) << "seed " << seed_;
  }
}

TEST_F(LaggingFeed, ReplicaReturnsToASlowUpstreamIfTheOtherUpstreamSendsNoData) {
  Start();
  rates_["a"] = 5;
  scripts_["b"].ignored_kinds = {kSubscribe};
  Write(14);
  Answer(LastSent(kSubscribe), Unavailable(Reason::kCompacted));
  ASSERT_EQ(LastSent(kSubscribe).upstream, "b");
  StartMeasuring();
  Advance(5'000);
  EXPECT_NE(SendTimes(kSubscribe, "a"), "") << Log();
}

TEST_F(LaggingFeed, StillUsesASlowLinkIfNoOtherIsLeft) {
  Start();
  rates_["a"] = 5;
  ASSERT_EQ(UpstreamAfter(15), "b");
  Kill("b");
  EXPECT_EQ(UpstreamAfter(1), "a");
}

TEST_F(LaggingFeed, IsLeftAlsoIfThatTakesALoad) {
  Start();
  lagging_ = {"a"};
  scripts_["b"].ignored_kinds = {kSubscribe};
  Write(14);
  scripts_["b"] = {};
  Answer(LastSent(kSubscribe), Unavailable(Reason::kCompacted));
  EXPECT_EQ(statistics().upstream, "b");
  EXPECT_EQ(statistics().completed_loads, 2);
}

TEST_F(LaggingFeed, IsNotWhereTheNextCopyIsLoaded) {
  for (const bool was_loading : {false, true}) {
    scripts_.clear();
    upstream_index_ = 10;
    rates_["a"] = 1;
    was_loading ? StartALoad() : Start();
    if (!was_loading) Write(5);
    scripts_["b"].replies[kSubscribe] = Unavailable(Reason::kCompacted);
    scripts_["b"].ignored_kinds = {kQuery};
    SendOnFeed(Unavailable(Reason::kCompacted));
    AwaitNextSent(kSubscribe);
    scripts_.clear();
    EXPECT_TRUE(HasSubstring(AwaitNextSent(kSubscribe), "b@"));
    EXPECT_FALSE(LastSent(kSubscribe).feed().is_resuming);
  }
}

TEST_F(LaggingFeed, IsKeptForALoadOnlyWhileThatGainsKeys) {
  StartALoad();
  lagging_ = {"a"};
  sends_keys_ = true;
  EXPECT_EQ(UpstreamAfter(30), "a") << Log();
  sends_keys_ = false;
  EXPECT_EQ(UpstreamAfter(13), "b");
  EXPECT_TRUE(LastSent(kSubscribe).feed().is_resuming && LastSent(kSubscribe).feed().is_loading);
}

}  // namespace
}  // namespace tidemark::replica::scripted
