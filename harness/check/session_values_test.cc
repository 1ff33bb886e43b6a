#include "common/base/random.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/check/sessions.h"
#include "harness/check/testing/history_builder.h"
#include "harness/check/testing/random_history.h"

namespace tidemark::check {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Not;

std::vector<std::string> FoundByValues(HistoryBuilder* build) {
  return ViolatedGuarantees(CheckSessionValues(build->Build()));
}

// Session 1 writes 1 and then 2.
HistoryBuilder TwoWritesWithoutIndexes() {
  HistoryBuilder build;
  build.Write(1, "1", {0, 10});
  build.Write(1, "2", {20, 30});
  return build;
}

TEST(SessionValues, AnOwnWriteUnseenWhateverIndexIsNamed) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.RywRead(1, "1", {40, 50}).index = 1'000;
  EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes"));
}

TEST(SessionValues, WhatTouchesInOneSessionIsInOrder) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 2});
  build.Write(1, "2", {2, 2});
  build.RywRead(1, "1", {2, 4});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes"));
  build = {};
  build.Write(2, "1", {0, 2});
  build.Write(1, "2", {2, 2});
  build.RywRead(1, "1", {2, 4});
  EXPECT_THAT(FoundByValues(&build), IsEmpty()) << "the other session may have been later";
  build = {};
  build.RywRead(1, "1", {0, 2});
  build.Write(1, "1", {2, 4});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("invented value"));
  build.Write(2, "1", {2, 4});
  EXPECT_THAT(FoundByValues(&build), IsEmpty()) << "another session has written the same";
}

TEST(SessionValues, OtherSessionsMayReadTheOldValue) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.RywRead(2, "1", {40, 50});
  build.RywRead(1, "2", {40, 50});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, AConcurrentWriteMayBeTheLater) {
  HistoryBuilder build;
  build.Write(2, "1", {0, 25});
  build.Write(1, "2", {20, 30});
  build.RywRead(1, "1", {40, 50});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, AnIndeterminateWriteMayHappenLate) {
  HistoryBuilder build;
  build.Write(2, "1", {0, kNever});
  build.Write(1, "2", {20, 30});
  build.RywRead(1, "1", {40, 50});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, AReadGoesBack) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.RywRead(2, "2", {40, 50});
  build.RywRead(2, "1", {60, 70});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("monotonic reads"));
  build.Build().operations()[2].carried = false;
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, NothingIsFoundWhereSomethingMustBe) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.RywRead(1, "", {40, 50});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes"));
}

TEST(SessionValues, NothingIsFoundAfterAFailedReadOfTheKey) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  Operation& read = build.RywRead(1, "", {40, 50});
  read.outcome = Outcome::kFailed;
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
  build.Build().operations()[2].observed = true;
  EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes"));
}

TEST(SessionValues, ADeleteMayHaveComeBetween) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.Delete(2, {5, 25});
  build.RywRead(1, "", {40, 50});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, ADeleteThatWasOverOrHadNotBegunExplainsNothing) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.Delete(2, {5, 19});
  build.Delete(2, {60, kNever});
  build.RywRead(1, "", {40, 50});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes"));
}

TEST(SessionValues, WhatTheSessionDeletedIsGone) {
  HistoryBuilder build;
  build.Write(2, "1", {0, 10});
  build.Delete(1, {20, 30});
  build.RywRead(1, "", {40, 50});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
  build.RywRead(1, "1", {60, 70});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes"));
}

// Session 1 writes 1 to "a" and then 2 to "x", and session 2 reads the latter.
HistoryBuilder TwoKeys() {
  HistoryBuilder build;
  build.Write(1, "1", {0, 10}).key = build.Build().Intern("a");
  build.Write(1, "2", {20, 30});
  build.RywRead(2, "2", {40, 50});
  return build;
}
void ReadOfA(HistoryBuilder* build, std::string_view value, Interval during) {
  build->RywRead(2, value, during).key = build->Build().Intern("a");
}

TEST(SessionValues, WhatASessionWroteBeforeIsSeenWithWhatItWrites) {
  HistoryBuilder build = TwoKeys();
  ReadOfA(&build, "1", {60, 70});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
  ReadOfA(&build, "", {80, 90});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("monotonic reads")) << "told once";
  build = TwoKeys();
  ReadOfA(&build, "", {60, 70});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("monotonic writes"));
  build.Build().operations()[2].carried = false;
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, WhatASessionWritesLaterSaysNothing) {
  HistoryBuilder build;
  build.Write(1, "2", {0, 10});
  build.Write(1, "1", {20, 30}).key = build.Build().Intern("a");
  build.RywRead(2, "2", {40, 50});
  ReadOfA(&build, "", {60, 70});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

// Session 1 reads from "a" what session 3 wrote, and then writes 2 to "x".
TEST(SessionValues, WhatASessionReadBeforeIsSeenWithWhatItWrites) {
  HistoryBuilder build;
  build.Write(3, "0", {0, 5}).key = build.Build().Intern("a");
  build.Write(3, "1", {6, 10}).key = build.Build().Intern("a");
  build.RywRead(1, "1", {11, 15}).key = build.Build().Intern("a");
  build.Write(1, "2", {20, 30});
  build.RywRead(2, "2", {40, 50});
  ReadOfA(&build, "0", {60, 70});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("writes-follow-reads"));
  build.Build().operations()[2].carried = false;  // the session remembers nothing of it
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, ADeleteExplainsWhatIsMissingBehindAnothersWrite) {
  HistoryBuilder build = TwoKeys();
  build.Delete(3, {45, 55}).key = build.Build().Intern("a");
  ReadOfA(&build, "", {60, 70});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

// Jepsen's registers do this.
TEST(SessionValues, AWriteOfNothingIsADelete) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.Write(2, "", {32, 34});
  build.RywRead(1, "", {40, 50});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, ANewerWriteOfTheSameValueExplainsARead) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.Write(3, "1", {35, 36});
  build.RywRead(1, "1", {40, 50});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, AWriteThatIsTooOldOrTooLateExplainsNothing) {
  for (const Interval during : {Interval{11, 19}, Interval{51, 60}, Interval{51, kNever}}) {
    HistoryBuilder build = TwoWritesWithoutIndexes();
    build.Write(3, "1", during);
    build.RywRead(1, "1", {40, 50});
    EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes")) << during.invoked;
  }
}

TEST(SessionValues, ARepeatedValueIsJudgedWithinOneMoment) {
  HistoryBuilder build;
  for (const char* value : {"1", "1", "1", "2"}) build.Write(1, value, {7, 7});
  build.RywRead(1, "1", {7, 7});
  build.Write(1, "1", {7, 7});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes"));
  build.Build().operations()[1].session = 2;
  EXPECT_THAT(FoundByValues(&build), IsEmpty()) << "the other session may have been later";
}

TEST(SessionValues, IndexesOrderWritesAndDeletesThatOverlap) {
  for (const char* value : {"1", ""}) {
    for (const uint64_t index : {0, 2, 4}) {
      HistoryBuilder build;
      build.Write(2, value, {0, 10}).index = 1;
      build.Write(3, value, {1, 11}).index = index;
      build.Write(1, "2", {2, 12}).index = 3;
      build.RywRead(1, value, {20, 30});
      EXPECT_EQ(FoundByValues(&build).size(), index == 2 ? 1u : 0u) << value << " at " << index;
    }
  }
}

TEST(SessionValues, AWriteWithoutAReplyHasEndedOnceItsValueWasRead) {
  const auto found = [](int64_t first_read_returned, bool is_written_twice) {
    HistoryBuilder build;
    build.Write(2, "1", {0, kNever});
    if (is_written_twice) build.Write(4, "1", {1, 2});
    build.RywRead(3, "1", {5, first_read_returned});
    build.Write(1, "2", {20, 30});
    build.RywRead(1, "1", {40, 50});
    return FoundByValues(&build);
  };
  EXPECT_THAT(found(19, false), ElementsAre("read-your-writes"));
  EXPECT_THAT(found(20, false), IsEmpty());
  EXPECT_THAT(found(19, true), IsEmpty()) << "the first read may have seen the other write";
}

TEST(SessionValues, AnAddWithoutAReplyExcusesOnlyTheReadsThatMayHaveSeenIt) {
  for (const int64_t invoked : {50, 51}) {
    HistoryBuilder build = TwoWritesWithoutIndexes();
    build.RywRead(1, "1", {40, 50});
    build.Txn(2, {{TxnStep::Kind::kAdd, build.Intern("x"), kMissing, -1}}, {invoked, kNever});
    EXPECT_EQ(FoundByValues(&build).size(), invoked == 50 ? 0u : 1u);
  }
}

TEST(SessionValues, AFailedCasThatMetAnOldValueIsARead) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  Operation& cas = build.Cas(1, "7", "1", {40, 50});
  cas.outcome = Outcome::kFailed;
  cas.observed = true;
  EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes"));
}

TEST(SessionValues, WhatNobodyWrote) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.RywRead(2, "3", {40, 50});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("invented value"));
  build.Write(3, "3", {60, 70});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("invented value")) << "not yet written";
}

TEST(SessionValues, AWriteBegunDuringTheReadMayBeSeen) {
  HistoryBuilder build;
  build.RywRead(2, "3", {40, 50});
  build.Write(3, "3", {50, 70});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, TheValueOfAFailedWrite) {
  HistoryBuilder build = TwoWritesWithoutIndexes();
  build.Build().operations()[1].outcome = Outcome::kFailed;
  build.RywRead(2, "2", {40, 50});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("definite errors"));
  build.Write(3, "2", {35, kNever});  // another attempt
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, TransactionsReadAndWrite) {
  HistoryBuilder build;
  build.Write(2, "1", {0, 10});
  build.Txn(1, {build.ReadStep("x", "1"), build.WriteStep("x", "2"), build.ReadStep("x", "2")},
            {20, 30});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
  build.Txn(1, {build.ReadStep("x", "1")}, {40, 50});
  EXPECT_THAT(FoundByValues(&build), ElementsAre("read-your-writes"));
}

TEST(SessionValues, AnEmptyListOfAKeyWithoutAppends) {
  HistoryBuilder build;
  build.Txn(1, {build.AppendStep("x", "1"), build.ReadStep("y", "[]")}, {0, 1});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

TEST(SessionValues, AFailedAppendDoesNotMakeTheKeyAList) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 10});
  build.Write(1, "2", {20, 30});
  build.RywRead(1, "1", {40, 50});
  build.Txn(2, {build.AppendStep("x", "9")}, {60, 70}).outcome = Outcome::kFailed;
  EXPECT_THAT(FoundByValues(&build), testing::ElementsAre("read-your-writes"));
}

TEST(SessionValues, HonestHistoriesPass) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    RandomHistoryOptions options;
    options.seed = seed;
    options.with_txns = options.with_appends = seed % 2 == 0;
    options.clock_resolution = seed % 3 == 0 ? 30 : 1;
    EXPECT_THAT(CheckSessionValues(RandomHistory(options)), IsEmpty()) << seed;
  }
}

TEST(SessionValues, ATransactionThatWritesNilDeletesTheKey) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 10});
  build.Txn(1, {build.WriteStep("x", "")}, {20, 30});
  build.RywRead(1, "", {40, 50});
  EXPECT_THAT(FoundByValues(&build), IsEmpty());
}

// Each session reads its own last write, except for one read that returns an earlier one.
TEST(SessionValues, OneStaleReadIsFound) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    Random random(seed);
    HistoryBuilder build;
    const int64_t stale = random.Between(1, 99);
    for (int64_t i = 0; i < 100; ++i) {
      build.Write(1, std::to_string(i), {20 * i, 20 * i + 5});
      build.RywRead(1, std::to_string(i == stale ? random.Between(0, i - 1) : i),
                    {20 * i + 10, 20 * i + 15});
    }
    EXPECT_THAT(FoundByValues(&build), Not(IsEmpty())) << seed;
  }
}

}  // namespace
}  // namespace tidemark::check
