// Tests what a replica with limited memory does with its old copy while it loads a new copy.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

// The old copy is at index 11, and holds "x" = 0 and a value of 100 kB. The new copy is at index
// 20.
class ReplicaResyncWithLowMemory : public Fixture {
 protected:
  void BeginReload(uint64_t memory) {
    ResetAndStart();
    replica_->set_memory_for_copies(memory);
    PushWrite("large", std::string(100'000, '1'));
    upstream_index_ = 20;
    scripts_["a"].replies[kSubscribe] =
        protocol::FeedOk{.after_index = 20, .position = TokenAt(20), .header = header_};
    SendOnFeed(Unavailable(Reason::kCompacted));
    AwaitNextSent(kSubscribe);
    Advance(10);
    ASSERT_TRUE(statistics().is_loading);
  }
  void LoadKey(const std::string& key, size_t bytes) {
    SendOnFeed(protocol::FeedOk{
        .after_index = 20,
        .position = TokenAt(20),
        .keys = {{.index = 15, .key = Quoted(key), .value = std::string(bytes, '1')}}});
  }
  void EndLoad() {
    SendOnFeed(protocol::FeedOk{.after_index = 20,
                                .position = TokenAt(20),
                                .is_caught_up = true,
                                .keys = {{.index = 19, .key = Quoted("x"), .value = "2"}},
                                .ends_load = true});
  }
};

TEST_F(ReplicaResyncWithLowMemory, TheOldCopyServesReadsDuringTheWholeLoadIfBothCopiesFit) {
  BeginReload(300'000);
  LoadKey("a", 50'000);
  LoadKey("b", 50'000);
  EXPECT_EQ(SendAndAwait(Get("x")), "0 after 0");
  EndLoad();
  EXPECT_EQ(SendAndAwait(Get("x")), "2 after 0");
}

TEST_F(ReplicaResyncWithLowMemory, TheOldCopyIsDroppedOnlyWhenTheNewCopyNeedsTheMemory) {
  BeginReload(220'000);
  LoadKey("a", 50'000);
  EXPECT_EQ(SendAndAwait(Get("x")), "0 after 0");
  EXPECT_EQ(discarded_copy_count_, 0);
  LoadKey("b", 50'000);
  EXPECT_EQ(discarded_copy_count_, 1) << "another thread frees it";
  EXPECT_EQ(replica_->copy(), nullptr);
  EXPECT_TRUE(HasSubstring(events_.back().text, "the new copy needs its memory"));
}

TEST_F(ReplicaResyncWithLowMemory, AnOldCopyOverTheMemoryLimitIsKeptUntilNewKeysArrive) {
  BeginReload(1'000);
  EXPECT_EQ(SendAndAwait(Get("x")), "0 after 0");
  LoadKey("a", 1);
  EXPECT_EQ(replica_->copy(), nullptr);
}

TEST_F(ReplicaResyncWithLowMemory, TheReplicaForwardsReadsAfterDroppingItsOldCopy) {
  BeginReload(150'000);
  LoadKey("a", 50'000);
  EXPECT_TRUE(HasSubstring(NotReadyReason(), "is loading its copy"));
  EXPECT_TRUE(
      HasSubstring(NotReadyReason({.max_staleness = Ms(1'000), .stale_if_error = Ms(60'000)}),
                   "is loading its copy"));
  for (const char* const key : {"x", "a"}) {
    EXPECT_EQ(SendAndAwait(Get(key), TokenAt(10)), "forwarded after 0") << key;
    Answer(LastSent(kForward), Error{.code = ErrorCode::kKeyMissing}, TokenAt(20));
  }
  EXPECT_EQ(ForwardReasons(), "no_copy=2");
  EndLoad();
  EXPECT_TRUE(AllSent(kSubscribe).empty()) << "the load has gone on";
  EXPECT_EQ(SendAndAwait(Get("x"), TokenAt(20)), "2 after 0");
  EXPECT_EQ(replica_->copy()->data().size(), 2);
  EXPECT_TRUE(AdvanceUntil([&] { return NotReadyReason().empty(); }, 1'000));
}

TEST_F(ReplicaResyncWithLowMemory, DroppingTheOldCopyCancelsDownstreamSubscriptions) {
  BeginReload(150'000);
  const int64_t below = Send(FeedRequest{.since = TokenAt(20)});
  const int64_t watcher = Send(Poll(TokenAt(11), 9'000), {}, "c2");
  EXPECT_EQ(ReplySummary(below), "open");
  StartMeasuring();
  LoadKey("a", 50'000);
  EXPECT_EQ(ReplySummary(below), "cancelled");
  EXPECT_EQ(statistics().subscriber_count, 0);
  EXPECT_EQ(AwaitOutcome(watcher), "forwarded after 0");
  EXPECT_EQ(LastSent(kForward).poll().watch.since, TokenAt(11));
}

TEST_F(ReplicaResyncWithLowMemory, AnInterruptedLoadResumesEvenAfterTheOldCopyWasDropped) {
  BeginReload(150'000);
  LoadKey("a", 50'000);
  EXPECT_EQ(replica_->copy(), nullptr);
  BreakConnection(LastSent(kCredit));
  AwaitNextSent(kSubscribe);
  const FeedRequest resumed = LastSent(kSubscribe).feed();
  EXPECT_TRUE(resumed.is_resuming && resumed.is_loading && resumed.since == TokenAt(20));
  EXPECT_EQ(resumed.after_key, Quoted("a"));
}

}  // namespace
}  // namespace tidemark::replica::scripted
