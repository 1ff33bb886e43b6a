// Tests what a replica with limited memory does with its old copy while it loads a new copy.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

// The old copy is at index 11, and holds "x" = 0 and a value of 100 kB. The new copy is at index
// 20.
class ReplicaResyncWithLowMemory : public Fixture {
 protected:
  void BeginReload(uint64_t memory) {
    StartAnew();
    replica_->set_memory_for_copies(memory);
    Push("large", std::string(100'000, '1'));
    upstream_index_ = 20;
    scripts_["a"].replies[kSubscribe] =
        protocol::FeedOk{.after = 20, .position = At(20), .header = header_};
    Feed(Unavailable(Reason::kCompacted));
    Next(kSubscribe);
    Advance(10);
    ASSERT_TRUE(statistics().loading);
  }
  void LoadKey(const std::string& key, size_t bytes) {
    Feed(protocol::FeedOk{
        .after = 20,
        .position = At(20),
        .keys = {{.index = 15, .key = Quoted(key), .value = std::string(bytes, '1')}}});
  }
  void EndLoad() {
    Feed(protocol::FeedOk{.after = 20,
                          .position = At(20),
                          .complete = true,
                          .keys = {{.index = 19, .key = Quoted("x"), .value = "2"}},
                          .loaded = true});
  }
};

TEST_F(ReplicaResyncWithLowMemory, TheOldCopyServesReadsDuringTheWholeLoadIfBothCopiesFit) {
  BeginReload(300'000);
  LoadKey("a", 50'000);
  LoadKey("b", 50'000);
  EXPECT_EQ(Try(Get("x")), "0 after 0");
  EndLoad();
  EXPECT_EQ(Try(Get("x")), "2 after 0");
}

TEST_F(ReplicaResyncWithLowMemory, TheOldCopyIsDroppedOnlyWhenTheNewCopyNeedsTheMemory) {
  BeginReload(220'000);
  LoadKey("a", 50'000);
  EXPECT_EQ(Try(Get("x")), "0 after 0");
  EXPECT_EQ(discarded_, 0);
  LoadKey("b", 50'000);
  EXPECT_EQ(discarded_, 1) << "another thread frees it";
  EXPECT_EQ(replica_->copy(), nullptr);
  EXPECT_TRUE(Has(events_.back().text, "the new copy needs its memory"));
}

TEST_F(ReplicaResyncWithLowMemory, AnOldCopyOverTheMemoryLimitIsKeptUntilNewKeysArrive) {
  BeginReload(1'000);
  EXPECT_EQ(Try(Get("x")), "0 after 0");
  LoadKey("a", 1);
  EXPECT_EQ(replica_->copy(), nullptr);
}

TEST_F(ReplicaResyncWithLowMemory, TheReplicaForwardsReadsAfterDroppingItsOldCopy) {
  BeginReload(150'000);
  LoadKey("a", 50'000);
  EXPECT_TRUE(Has(WhyNotReady(), "is loading its copy"));
  EXPECT_TRUE(Has(WhyNotReady({.max_staleness = Ms(1'000), .stale_if_error = Ms(60'000)}),
                  "is loading its copy"));
  for (const char* const key : {"x", "a"}) {
    EXPECT_EQ(Try(Get(key), At(10)), "forwarded after 0") << key;
    Answer(Last(kForward), Error{.code = ErrorCode::kKeyMissing}, At(20));
  }
  EXPECT_EQ(ForwardReasons(), "no_copy=2");
  EndLoad();
  EXPECT_TRUE(All(kSubscribe).empty()) << "the load has gone on";
  EXPECT_EQ(Try(Get("x"), At(20)), "2 after 0");
  EXPECT_EQ(replica_->copy()->data().size(), 2);
  EXPECT_TRUE(AdvanceUntil([&] { return WhyNotReady().empty(); }, 1'000));
}

TEST_F(ReplicaResyncWithLowMemory, DroppingTheOldCopyCancelsDownstreamSubscriptions) {
  BeginReload(150'000);
  const int64_t below = Send(FeedRequest{.since = At(20)});
  const int64_t watcher = Send(Poll(At(11), 9'000), {}, "c2");
  EXPECT_EQ(Result(below), "open");
  Mark();
  LoadKey("a", 50'000);
  EXPECT_EQ(Result(below), "cancelled");
  EXPECT_EQ(statistics().subscribers, 0);
  EXPECT_EQ(Outcome(watcher), "forwarded after 0");
  EXPECT_EQ(Last(kForward).poll().watch.since, At(11));
}

TEST_F(ReplicaResyncWithLowMemory, AnInterruptedLoadResumesEvenAfterTheOldCopyWasDropped) {
  BeginReload(150'000);
  LoadKey("a", 50'000);
  EXPECT_EQ(replica_->copy(), nullptr);
  Break(Last(kCredit));
  Next(kSubscribe);
  const FeedRequest resumed = Last(kSubscribe).feed();
  EXPECT_TRUE(resumed.resumes && resumed.loads && resumed.since == At(20));
  EXPECT_EQ(resumed.after, Quoted("a"));
}

}  // namespace
}  // namespace tidemark::replica::scripted
