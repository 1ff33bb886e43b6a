#include "harness/check/witness.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/check/testing/history_builder.h"
#include "harness/check/testing/random_history.h"

namespace tidemark::check {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

std::vector<std::string> FoundByWitness(HistoryBuilder* build) {
  return ViolatedGuarantees(CheckWitness(build->Build()));
}

// Writes 1 at index 1 and then 2 at index 2.
HistoryBuilder TwoWrites() {
  HistoryBuilder build;
  build.Write(1, "1", {0, 10}).index = 1;
  build.Write(1, "2", {20, 30}).index = 2;
  return build;
}

void Fail(Operation* op) {
  op->outcome = Outcome::kFailed;
  op->observed = true;
}

TEST(Witness, ReadsFindTheirPlaces) {
  HistoryBuilder build = TwoWrites();
  build.Read(2, "", {0, 5});
  build.Read(3, "1", {5, 25});
  build.Read(4, "2", {25, 26});
  build.Read(5, "2", {40, 50});
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
}

TEST(Witness, AStaleRead) {
  HistoryBuilder build = TwoWrites();
  build.Read(2, "1", {40, 50});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, WhatTouchesInOneSessionIsInOrder) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 2}).index = 1;
  build.Write(1, "2", {2, 4}).index = 2;
  build.Read(2, "1", {4, 6});
  EXPECT_THAT(FoundByWitness(&build), IsEmpty()) << "another session's read may have been first";
  build.Read(1, "1", {4, 6});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
  build = {};
  build.Write(1, "1", {0, 2}).index = 2;
  build.Write(1, "2", {2, 4}).index = 1;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

// The second read of session 2 cannot precede its first one, which saw the write.
TEST(Witness, ASessionDoesNotGoBackWithinOneMoment) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 9}).index = 1;
  build.Read(2, "1", {5, 5});
  build.Read(3, "", {5, 5});
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
  build.Read(2, "", {5, 5});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, AReadOfNothingWhenSomethingIsThere) {
  HistoryBuilder build = TwoWrites();
  Fail(&build.Read(2, "", {11, 50}));
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, AReadFromTheFuture) {
  HistoryBuilder build = TwoWrites();
  build.Read(2, "2", {5, 15});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, AReadThatSawWhatALaterReadDidNot) {
  HistoryBuilder build = TwoWrites();
  build.Build().operations()[1].returned = 100;
  build.Read(2, "2", {25, 30});
  build.Read(3, "2", {30, 40});
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
  build.Read(3, "1", {50, 60});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, ReadsOfTwoKeysDisagreeOnTheOrderOfWrites) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 100}).index = 1;
  Operation& other = build.Write(2, "2", {0, 100});
  other.key = build.Intern("y");
  other.index = 2;
  build.Read(3, "2", {10, 20}).key = build.Intern("y");
  build.Read(3, "", {30, 40});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, TwoAtOnePlace) {
  HistoryBuilder build = TwoWrites();
  build.Build().operations()[1].index = 1;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, AWriteBeforeWhatWasOver) {
  HistoryBuilder build = TwoWrites();
  build.Build().operations()[0].index = 3;
  const std::vector<Violation> violations = CheckWitness(build.Build());
  ASSERT_EQ(violations.size(), 1u);
  EXPECT_THAT(
      violations[0].text,
      HasSubstr("#1 (session 1: write x = 2; ok, index 2, time 20 to 30) comes in the log before"));
  EXPECT_THAT(violations[0].text, HasSubstr("#0"));
}

TEST(Witness, AWriteThatAReadProvesToBeLater) {
  HistoryBuilder build = TwoWrites();
  build.Build().operations()[0].returned = 100;
  build.Build().operations()[0].index = 3;
  build.Read(2, "1", {11, 15});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, CasAndDeleteDoWhatTheirPlacesAllow) {
  HistoryBuilder build = TwoWrites();
  build.Cas(1, "2", "3", {40, 50}).index = 3;
  build.Delete(1, {60, 70}).index = 4;
  Operation& cas = build.Cas(1, "3", "4", {80, 90});
  cas.index = 5;
  cas.create_if_not_exists = true;
  Operation& unmatched = build.Cas(1, "3", "4", {100, 110});
  unmatched.index = 6;
  Fail(&unmatched);
  build.Read(1, "4", {120, 130});
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
}

TEST(Witness, ACasThatMetAnotherValue) {
  HistoryBuilder build = TwoWrites();
  build.Cas(1, "1", "3", {40, 50}).index = 3;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, ACasThatFailedWhereItWouldHaveMatched) {
  HistoryBuilder build = TwoWrites();
  Operation& cas = build.Cas(1, "2", "", {40, 50});
  Fail(&cas);
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"))
      << "without a place of its own";
  build.Build().operations()[2].index = 3;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, ADeleteOfNothing) {
  HistoryBuilder build;
  build.Delete(1, {40, 50}).index = 3;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, TransactionsAreOneStep) {
  HistoryBuilder build = TwoWrites();
  build
      .Txn(1,
           {build.ReadStep("x", "2"), build.WriteStep("x", "3"), build.ReadStep("x", "3"),
            build.WriteStep("x", "4"), build.AppendStep("l", "5")},
           {40, 50})
      .index = 3;
  build
      .Txn(1, {build.ReadStep("x", "4"), build.AppendStep("l", "6"), build.ReadStep("l", "[5,6]")},
           {60, 70})
      .index = 4;
  build.Read(1, "[5,6]", {80, 90}).key = build.Intern("l");
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
  build.Read(1, "[5]", {100, 110}).key = build.Intern("l");
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, AValueBetweenTheStepsOfATransaction) {
  HistoryBuilder build = TwoWrites();
  build.Txn(1, {build.WriteStep("x", "3"), build.WriteStep("x", "4")}, {40, 50}).index = 3;
  build.Read(2, "3", {40, 50});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, ATransactionThatReadAnOldValue) {
  HistoryBuilder build = TwoWrites();
  build.Txn(1, {build.ReadStep("x", "1")}, {40, 50}).index = 3;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("strict serializability"));
}

TEST(Witness, NullIsWhatATransactionReadsOfNothing) {
  HistoryBuilder build;
  build.Txn(1, {build.ReadStep("x", "null")}, {40, 50}).index = 3;
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
}

TEST(Witness, ARywReadIsOfTheIndexThatItNames) {
  HistoryBuilder build = TwoWrites();
  build.RywRead(2, "1", {40, 50}).index = 1;
  build.RywRead(2, "2", {60, 70}).index = 7;
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
  build.RywRead(2, "1", {80, 90}).index = 2;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("read-your-writes"));
}

TEST(Witness, AReadThatNamesAnIndex) {
  HistoryBuilder build = TwoWrites();
  build.Read(2, "2", {40, 50}).index = 2;
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
  build.Read(2, "1", {60, 70}).index = 1;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, IndeterminateWithAPlaceMayHappenLate) {
  HistoryBuilder build = TwoWrites();
  build.Write(3, "9", {5, kNever}).index = 3;
  build.Read(2, "2", {40, 50});
  build.Read(2, "9", {60, 70});
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
  build.Write(3, "10", {80, kNever}).index = 2;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, ALinearizableScanIncludesWhatAnEarlierReadSaw) {
  HistoryBuilder build = TwoWrites();
  build.Write(1, "3", {40, 100}).index = 3;
  build.Read(2, "3", {50, 60}).index = 3;
  Operation& scan = build.Add(Function::kScan, 3, "", {70, 80});
  scan.index = 2;
  EXPECT_THAT(FoundByWitness(&build), IsEmpty()) << "without a bound, it may be stale";
  History& history = build.Build();
  history.MutableDetails(&history.operations().back())->max_staleness = 0;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, IndeterminateWithoutAPlace) {
  HistoryBuilder build = TwoWrites();
  build.Write(3, "9", {5, kNever});
  build.Delete(4, {5, kNever});
  EXPECT_THAT(FoundByWitness(&build), IsEmpty()) << "nobody saw them";
  build.Read(2, "9", {60, 70});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("unknown"));
}

TEST(Witness, ACasWithAPlaceMayHaveMetAnUpdateWithout) {
  HistoryBuilder build = TwoWrites();
  build.Write(3, "9", {5, kNever});
  build.Cas(4, "9", "10", {35, kNever}).index = 3;
  build.Read(2, "10", {60, 70});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("unknown"));
}

TEST(Witness, ATransactionMayHaveMetAnyUpdateOfItsTime) {
  HistoryBuilder build;
  build.Write(1, "9", {0, kNever});
  build.Txn(2, {build.ReadStep("y", ""), build.ReadStep("x", "9")}, {10, 20}).index = 2;
  build.Write(3, "8", {30, kNever}).key = build.Intern("y");  // too late to be the cause
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("unknown"));
}

// The read may have seen the delete of session 3 or that of session 5. In the second case the write
// of session 4 would be too early.
TEST(Witness, AReadThatMayHaveAnEarlierPlaceIsNoGroundForBlame) {
  HistoryBuilder build = TwoWrites();
  build.Delete(3, {31, kNever});
  build.Read(2, "", {35, 45});
  build.Delete(5, {40, 100}).index = 4;
  build.Write(4, "4", {50, 60}).index = 3;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("unknown"));
  build.Build().operations()[2].outcome = Outcome::kFailed;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, AnUpdateWithoutAPlaceIsNoExcuseForOtherValues) {
  HistoryBuilder build = TwoWrites();
  build.Write(3, "9", {5, kNever});
  build.Read(2, "1", {60, 70});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

// The delete happened between the two appends, so the list has one element.
TEST(Witness, AnUpdateWithoutAPlaceMayShortenAList) {
  HistoryBuilder build;
  build.Txn(1, {build.AppendStep("x", "1")}, {0, 1}).index = 1;
  build.Delete(2, {2, kNever});
  build.Txn(1, {build.AppendStep("x", "2")}, {4, 5}).index = 3;
  build.Read(1, "[2]", {6, 7});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("unknown"));
}

TEST(Witness, ARefusedTransactionChangesNothing) {
  HistoryBuilder build = TwoWrites();
  Operation& txn = build.Txn(3, {build.AppendStep("x", "3")}, {31, 32});
  Fail(&txn);
  txn.index = 3;
  build.Read(1, "2", {40, 50});
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
}

TEST(Witness, ARefusedTransactionHasItsPlaceAfterWhatWasOver) {
  HistoryBuilder build = TwoWrites();
  Operation& txn = build.Txn(3, {build.AppendStep("x", "3")}, {31, 32});
  Fail(&txn);
  txn.index = 1;
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("strict serializability"));
}

TEST(Witness, AFailedWriteHasNoEffect) {
  HistoryBuilder build = TwoWrites();
  build.Write(3, "9", {35, 36}).outcome = Outcome::kFailed;
  build.Read(2, "2", {40, 50});
  EXPECT_THAT(FoundByWitness(&build), IsEmpty());
  build.Read(2, "9", {60, 70});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("linearizability"));
}

TEST(Witness, AcknowledgedWithoutIndexIsUnknown) {
  HistoryBuilder build = TwoWrites();
  build.Write(3, "9", {35, 36});
  EXPECT_THAT(FoundByWitness(&build), ElementsAre("unknown"));
}

TEST(Witness, HonestHistoriesPass) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    RandomHistoryOptions options;
    options.seed = seed;
    options.with_txns = seed % 2 == 0;
    options.with_appends = seed % 4 == 0;
    options.report_read_index = seed % 3 == 0;
    options.clock_resolution = seed % 5 == 0 ? 30 : 1;
    EXPECT_THAT(CheckWitness(RandomHistory(options)), IsEmpty()) << seed;
  }
}

}  // namespace
}  // namespace tidemark::check
