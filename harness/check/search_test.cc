#include "harness/check/search.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/check/testing/history_builder.h"
#include "harness/check/testing/random_history.h"

namespace tidemark::check {
namespace {

using testing::HasSubstr;

constexpr uint64_t kSteps = 1'000'000;

// Returns the name of the broken guarantee, or "".
std::string FoundBySearch(HistoryBuilder* build) {
  const std::optional<Violation> violation = SearchForOrder(build->Build(), kSteps);
  return violation ? violation->check : "";
}

TEST(Search, AnEmptyHistory) {
  HistoryBuilder build;
  EXPECT_EQ(FoundBySearch(&build), "");
}

TEST(Search, ACasThatFindsWhatItExpectsCannotFail) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 1});
  Operation& cas = build.Cas(1, "1", "1", {2, 3});  // value: what it found
  cas.outcome = Outcome::kFailed;
  cas.observed = true;
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
}

TEST(Search, ATransactionMaySeeNullOfAnOpenWrite) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 1});
  build.Write(2, "null", {2, kNever});
  build.Txn(1, {build.ReadStep("x", "")}, {4, 5});
  EXPECT_EQ(FoundBySearch(&build), "");
}

// Similar to the two histories with which Porcupine's documentation begins.
TEST(Search, AReadDuringAWriteSeesOldOrNew) {
  HistoryBuilder build;
  build.Write(0, "100", {0, 100});
  build.Read(1, "100", {25, 75});
  build.Read(2, "", {30, 60});
  EXPECT_EQ(FoundBySearch(&build), "");
}

TEST(Search, OldAfterNew) {
  HistoryBuilder build;
  build.Write(0, "200", {0, 100});
  build.Read(1, "200", {10, 30});
  build.Read(2, "", {40, 90});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
}

TEST(Search, OldAndNewAtOneMoment) {
  HistoryBuilder build;
  build.Write(0, "200", {0, 100});
  build.Read(1, "200", {10, 40});
  build.Read(2, "", {40, 90});
  EXPECT_EQ(FoundBySearch(&build), "") << "what touches in time is concurrent";
}

// A coarse clock shows the same time for the end of an operation and the beginning of the next one.
TEST(Search, WhatTouchesInOneSessionIsInOrder) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 2});
  build.Write(1, "2", {2, 4});
  build.Read(1, "1", {4, 6});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
  build = {};
  build.Write(1, "1", {7, 7});
  build.Read(1, "", {7, 7});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
  build = {};
  build.Read(1, "", {7, 7});
  build.Write(1, "1", {7, 7});
  EXPECT_EQ(FoundBySearch(&build), "");
}

// Of the two reads, one began after the end of the other session's write.
TEST(Search, TwoSessionsThatTouchAtOneMoment) {
  HistoryBuilder build;
  build.Txn(1, {build.WriteStep("x", "1")}, {0, 5});
  build.Txn(2, {build.WriteStep("y", "1")}, {0, 5});
  build.Txn(1, {build.ReadStep("x", "1"), build.ReadStep("y", "")}, {5, 9});
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Txn(2, {build.ReadStep("x", ""), build.ReadStep("y", "1")}, {5, 9});
  EXPECT_EQ(FoundBySearch(&build), "strict serializability");
}

// The delete of session 1 comes after its read, that of session 2 may have come before.
TEST(Search, OpenUpdatesOfOneMomentDifferInWhatTheyFollow) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 4});
  build.Read(1, "", {5, 5});
  build.Delete(1, {5, kNever});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
  build.Delete(2, {5, kNever});
  EXPECT_EQ(FoundBySearch(&build), "");
}

TEST(Search, AnEmptyListIsLikeNone) {
  HistoryBuilder build;
  build.Txn(1, {build.ReadStep("x", "[]")}, {0, 1});
  build.Read(1, "[]", {2, 3});
  build.Txn(1, {build.AppendStep("x", "1")}, {4, 5});
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Txn(1, {build.ReadStep("x", "[]")}, {6, 7});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
  build.Delete(2, {0, kNever});
  EXPECT_EQ(FoundBySearch(&build), "");
}

TEST(Search, AKeyThatIsOnlyReadIsAnEmptyListBesideLists) {
  HistoryBuilder build;
  build.Txn(1, {build.ReadStep("y", "[]")}, {0, 1});
  EXPECT_EQ(FoundBySearch(&build), "linearizability") << "there are no lists";
  build.Txn(1, {build.AppendStep("x", "1")}, {2, 3});
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Txn(1, {build.WriteStep("y", "1")}, {4, 5});
  EXPECT_EQ(FoundBySearch(&build), "linearizability") << "y is a register";
}

TEST(Search, AFailedCasThatFoundNothing) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 10});
  Operation& cas = build.Cas(0, "5", "", {20, 30});
  cas.outcome = Outcome::kFailed;
  cas.observed = true;
  EXPECT_EQ(FoundBySearch(&build), "") << "it found another value or none";
  build.Build().operations()[1].found_nothing = true;
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
}

TEST(Search, ACasFromNothingMayCreateTheKeyOrFail) {
  HistoryBuilder build;
  build.Cas(0, "", "1", {0, 1});
  EXPECT_EQ(FoundBySearch(&build), "");
  Operation& cas = build.Build().operations()[0];
  cas.value = kMissing;
  cas.outcome = Outcome::kFailed;
  cas.observed = cas.found_nothing = true;
  EXPECT_EQ(FoundBySearch(&build), "");
  cas.create_if_not_exists = true;
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
}

TEST(Search, AnOpenCasFromNothingMayCreateTheKey) {
  HistoryBuilder build;
  build.Cas(1, "", "1", {0, kNever});
  build.Delete(0, {20, 30});
  EXPECT_EQ(FoundBySearch(&build), "");
}

TEST(Search, TwoReadersSeeWritesInOppositeOrders) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 100});
  build.Write(1, "2", {0, 100});
  build.Read(2, "1", {10, 20});
  build.Read(2, "2", {30, 40});
  build.Read(3, "2", {10, 20});
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Read(3, "1", {30, 40});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
}

TEST(Search, TheSameValueTwice) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 10});
  build.Write(0, "2", {20, 30});
  build.Write(0, "1", {40, 50});
  build.Read(1, "1", {60, 70});
  EXPECT_EQ(FoundBySearch(&build), "");
}

TEST(Search, CasFromWhatIsThere) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 10});
  build.Cas(0, "1", "2", {20, 30});
  build.Read(1, "2", {40, 50});
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Cas(0, "1", "3", {60, 70});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
}

TEST(Search, OnlyOneOfTwoConcurrentCas) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 10});
  build.Cas(0, "1", "2", {20, 30});
  build.Cas(1, "1", "3", {20, 30});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
}

TEST(Search, AnIndeterminateWriteMayHappenLateOrNever) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 10});
  build.Write(1, "2", {20, kNever});
  build.Read(2, "1", {30, 40});
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Read(2, "2", {50, 60});
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Read(2, "1", {70, 80});
  EXPECT_EQ(FoundBySearch(&build), "linearizability") << "but not twice";
}

TEST(Search, AnIndeterminateDelete) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 10});
  build.Delete(1, {20, kNever});
  build.Read(2, "", {30, 40});
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Read(2, "1", {50, 60});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
}

TEST(Search, AFailedCasIsARead) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 10});
  Operation& cas = build.Cas(0, "5", "2", {20, 30});
  cas.outcome = Outcome::kFailed;
  EXPECT_EQ(FoundBySearch(&build), "") << "it tells nothing";
  build.Build().operations()[1].observed = true;
  EXPECT_EQ(FoundBySearch(&build), "linearizability") << "it met 2";
}

TEST(Search, KeysAreSearchedAlone) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 10});
  build.Read(1, "", {20, 30}).key = build.Intern("y");
  EXPECT_EQ(FoundBySearch(&build), "");
}

TEST(Search, TransactionsJoinKeys) {
  HistoryBuilder build;
  build.Txn(0, {build.WriteStep("x", "1"), build.WriteStep("y", "1")}, {0, 100});
  build.Read(1, "1", {10, 20});
  build.Read(1, "1", {30, 40}).key = build.Intern("y");
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Read(2, "", {50, 60}).key = build.Intern("y");
  EXPECT_EQ(FoundBySearch(&build), "strict serializability");
}

TEST(Search, AppendsHaveAnOrder) {
  HistoryBuilder build;
  build.Txn(0, {build.AppendStep("x", "1")}, {0, 50});
  build.Txn(1, {build.AppendStep("x", "2")}, {0, 50});
  build.Read(2, "[2,1]", {60, 70});
  EXPECT_EQ(FoundBySearch(&build), "");
  build.Read(2, "[1,2]", {80, 90});
  EXPECT_EQ(FoundBySearch(&build), "linearizability");
}

TEST(Search, TheTextNamesWhatDoesNotFit) {
  HistoryBuilder build;
  build.Write(0, "1", {0, 10});
  build.Write(0, "2", {20, 30});
  build.Read(1, "1", {40, 50});
  const std::optional<Violation> violation = SearchForOrder(build.Build(), kSteps);
  ASSERT_TRUE(violation);
  EXPECT_THAT(violation->text, HasSubstr("of 3 operations on key x, 2 can be put in an order"));
  EXPECT_THAT(violation->text, HasSubstr("the last of them #1 (session 0: write x = 2"));
  EXPECT_THAT(violation->text, HasSubstr("\n    #2 (session 1: read x -> 1"));
}

// There are twenty concurrent writes and a read of a value that nobody wrote, so every subset of
// the writes would have to be tried.
TEST(Search, ABudgetThatIsSpent) {
  HistoryBuilder build;
  for (int i = 0; i < 20; ++i) build.Write(i, std::to_string(i), {0, 100});
  build.Read(20, "99", {0, 100});
  const std::optional<Violation> violation = SearchForOrder(build.Build(), 10'000);
  ASSERT_TRUE(violation);
  EXPECT_EQ(violation->check, "unknown");
  EXPECT_THAT(violation->text, HasSubstr("in 10000 steps"));
}

TEST(Search, HonestHistoriesPass) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    RandomHistoryOptions options;
    options.seed = seed;
    options.operation_count = 200;
    options.with_txns = seed % 2 == 0;
    options.with_appends = seed % 4 == 0;
    options.with_cas_from_nothing = seed % 5 == 0;
    options.clock_resolution = seed % 3 == 0 ? 30 : 1;
    const std::optional<Violation> violation = SearchForOrder(RandomHistory(options), kSteps);
    EXPECT_FALSE(violation) << seed << ": " << violation->text;
  }
}

}  // namespace
}  // namespace tidemark::check
