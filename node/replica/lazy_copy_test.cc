// A lazy replica gives the oldest answer that the guarantees allow.
#include "gtest/gtest.h"
#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

class LazyReplica : public ReplicaFixture {
 protected:
  LazyReplica() {
    StartAndAwaitReady(
        {.name = "r1", .upstreams = {"n2"}, .change_history_bytes = 50'000, .is_lazy = true});
  }
  std::string ValueOfX(const Token& token = {}, const protocol::ReadBounds& bounds = {}) {
    return FormatItems(Ask("r1", ReadOf("x", bounds), token).body);
  }
};

TEST_F(LazyReplica, AppliesOnlyWhatATokenDemands) {
  const int64_t writes[] = {Send("n1", WriteOf("x", "1")), Send("n1", WriteOf("x", "2")),
                            Send("n1", WriteOf("x", "3"))};
  fleet_.Advance(5'000);
  EXPECT_EQ(ValueOfX(), "0");
  EXPECT_EQ(ValueOfX(AwaitReply(writes[1]).session), "2");
  EXPECT_EQ(ValueOfX(AwaitReply(writes[0]).session), "2");
  EXPECT_EQ(ValueOfX(AwaitReply(writes[2]).session), "3");
}

TEST_F(LazyReplica, IsNotAdvancedByWritesWatchesProbesOrLinearizableReads) {
  const Token before = Ask("r1", ReadOf("x")).session;
  const Token wrote = Set("x", "1", "r1");
  EXPECT_EQ(FormatItems(Ask("r1", ChangesRequestFor("x", before), wrote).body), "\"x\"=1 ");
  EXPECT_EQ(ValueOfX(wrote, StalenessWithin(0)), "1");
  EXPECT_EQ(Ask("r1", ReadOf(""), wrote).session, wrote);
  EXPECT_EQ(ValueOfX(before), "0");
}

TEST_F(LazyReplica, ReportsAScanOnlyIfItsDirectionCoversTheMissedWrite) {
  const LazyReport& report = *const_cast<Replica&>(fleet_.replica("r1")).lazy_report();
  Set("x", "1");
  fleet_.Advance(100);
  Ask("r1", protocol::ScanRequest{protocol::Scan{.after = R"("y")"}});
  EXPECT_EQ(report.outdated_count, 0u);
  Ask("r1", protocol::ScanRequest{protocol::Scan{.after = R"("y")", .reverse = true}});
  EXPECT_EQ(report.outdated_count, 1u);
}

TEST_F(LazyReplica, KeepsAStalenessBound) {
  Set("x", "1");
  fleet_.Advance(1'100);
  EXPECT_EQ(ValueOfX({}, StalenessWithin(1'000)), "1");
  EXPECT_EQ(ValueOfX({}, StalenessWithin(60'000)), "0");
}

TEST_F(LazyReplica, AppliesTheOldestEntriesBeyondItsLimit) {
  Set("x", "1");
  for (int i = 0; i < 6; ++i) Set("y", LongText(10'000));
  Set("x", "2");
  EXPECT_EQ(ValueOfX(), "1");
}

// A lazy copy alone. The current copy begins at index 10.
class LazyCopyOfPages : public ::testing::Test {
 protected:
  LazyCopyOfPages() {
    const protocol::FeedOk load{
        .after_index = 10, .position = At(10), .ends_load = true, .header = {{.terms = {At(1)}}}};
    EXPECT_TRUE(current_.Apply(load, nullptr).ok());
    lazy_.ResetTo(&current_);
    lazy_.RecordFreshAsOf(Time());
  }
  static protocol::Session At(uint64_t index, uint32_t term = 1) { return {7, index, term, term}; }
  void Feed(const protocol::FeedOk& page) {
    ASSERT_TRUE(current_.Apply(page, nullptr).ok());
    lazy_.EnqueuePage(page);
  }
  // Returns the index of the state from which the key is read.
  uint64_t Read(const char* key, uint64_t need) {
    return lazy_.StateForRead(protocol::RywReadRequest{key}, Index(need), {})
        ->applied_index()
        .value();
  }

  LocalCopy current_;
  LazyCopy lazy_{100'000};
};

TEST_F(LazyCopyOfPages, ReportsMissedWritesApartFromMissedExpiries) {
  Feed({.after_index = 10,
        .position = At(13),
        .changes = {{.index = 11, .key = "1", .value = "1"},
                    {.index = 12, .key = "2", .value = "1"},
                    {13, protocol::Change::Kind::kExpire, "1"}}});
  Read("1", 0);
  Read("1", 11);
  Read("2", 11);
  Read("3", 11);
  EXPECT_EQ(lazy_.report().ToText("r1"),
            "Outdated reads at the lazy replica r1: 2\n"
            "  1 was read with the token new (index 0), and missed the write at index 11\n"
            "  2 was read with a token of index 11, and missed the write at index 12\n"
            "Reads of expired keys, which stay until the replica catches up: 1\n"
            "Reads without a token, which are correct but cost a trip to the leader: 0\n");
}

TEST_F(LazyCopyOfPages, IsDroppedWithTheCurrentCopyAndKeepsNoStateOfUnknownAge) {
  Feed({10, At(11)});
  EXPECT_EQ(Read("1", 0), 10u);
  lazy_.ResetTo(nullptr);
  EXPECT_EQ(lazy_.applied_index(), Index());
  lazy_.ResetTo(&current_);
  Feed({11, At(12)});
  EXPECT_EQ(Read("1", 0), 12u);
}

TEST_F(LazyCopyOfPages, TakesTheCurrentCopyIfTablesOfTermsContradictEachOther) {
  Feed({.after_index = 10, .position = At(14, 2), .header = {{.terms = {At(1), At(14, 2)}}}});
  Feed({.after_index = 14, .position = At(15, 2), .header = {{.terms = {At(1), At(12, 2)}}}});
  EXPECT_EQ(Read("1", 11), 11u);
  EXPECT_EQ(Read("1", 12), 15u);
}

}  // namespace
}  // namespace tidemark::replica::testing
