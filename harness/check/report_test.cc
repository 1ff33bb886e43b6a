#include "harness/check/report.h"

#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/check/search.h"
#include "harness/check/testing/history_builder.h"
#include "harness/check/testing/random_history.h"
#include "harness/check/transactions.h"

namespace tidemark::check {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(Report, IndexesMakeAWitness) {
  std::vector<std::string_view> ran;
  const RandomHistoryOptions options{.with_txns = true, .with_appends = true};
  EXPECT_THAT(CheckHistory(RandomHistory(options), {}, &ran), IsEmpty());
  EXPECT_THAT(ran, ElementsAre("indexes", "values", "lists", "witness"));
}

TEST(Report, WithoutIndexesTheSearchDecides) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 10});
  build.Write(1, "2", {20, 30});
  build.Read(1, "1", {40, 50});
  std::vector<std::string_view> ran;
  EXPECT_THAT(ViolatedGuarantees(CheckHistory(build.Build(), {}, &ran)),
              ElementsAre("linearizability"));
  EXPECT_THAT(ran, ElementsAre("values", "search"));
}

TEST(Report, TheSearchKnowsWhatTheWitnessDoesNot) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 10}).index = 1;
  build.Write(2, "2", {0, kNever});
  build.Read(1, "2", {40, 50});
  EXPECT_THAT(CheckHistory(build.Build(), {}), IsEmpty());
  CheckOptions options;
  options.search_for_order = false;
  EXPECT_THAT(ViolatedGuarantees(CheckHistory(build.Build(), options)), ElementsAre("unknown"));
}

TEST(Report, SessionsThatWereGivenTheirIndexArePromisedSomething) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 10}).index = 1;
  build.Write(1, "2", {20, 30}).index = 2;
  build.RywRead(1, "1", {40, 50}).index = 1;
  EXPECT_THAT(ViolatedGuarantees(CheckHistory(build.Build(), {})), ElementsAre("read-your-writes"));
}

TEST(Report, EachStaleReadIsDescribedOrCountedOnce) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 1}).index = 1;
  build.Write(1, "2", {2, 3}).index = 2;
  // The first ten are wrong only by their index, and the last ten only by their value.
  for (int i = 1; i <= 30; ++i) {
    Operation& read = build.RywRead(1, i <= 10 ? "2" : "1", {10 * i, 10 * i + 1});
    read.min_index = 2;
    read.index = i <= 20 ? 1 : 0;
  }
  std::vector<Violation> found = RemoveDuplicates(CheckHistory(build.Build(), {}));
  std::erase_if(found, [](const Violation& one) { return one.check != "read-your-writes"; });
  ASSERT_GT(found.size(), 1u);
  EXPECT_EQ(found.back().text,
            "and " + std::to_string(30 - (found.size() - 1)) + " more like these");
}

// So many updates without an answer that no search gets to the end.
void AddOpenUpdates(HistoryBuilder* build) {
  for (uint32_t i = 1; i <= 20; ++i) {
    const std::string n = std::to_string(i);
    build->Txn(100 + i, {build->WriteStep("x", n), build->WriteStep("y" + n, "1")}, {0, kNever});
  }
}

TEST(Report, ATransactionThatContradictsItselfNeedsNoSearch) {
  HistoryBuilder build;
  AddOpenUpdates(&build);
  build.Txn(1, {build.ReadStep("x", "1"), build.ReadStep("x", "2")}, {10, 20});
  std::vector<std::string_view> ran;
  const std::vector<Violation> found = CheckHistory(build.Build(), {}, &ran);
  ASSERT_THAT(ViolatedGuarantees(found), ElementsAre("strict serializability"));
  EXPECT_THAT(found[0].text, testing::EndsWith("at once: 1 and 2"));
  EXPECT_THAT(ran, ElementsAre("values", "lists"));
}

// Whether the first step finds a missing key or a list, the search finds an order if there is one.
TEST(Report, ATransactionContradictsItselfOnlyIfNoStateExplainsIt) {
  constexpr std::pair<char, const char*> kSteps[] = {{'r', ""},    {'r', "null"},  {'r', "[]"},
                                                     {'r', "[1]"}, {'r', "[1,1]"}, {'w', ""},
                                                     {'w', "[]"},  {'w', "[1]"},   {'a', "1"}};
  size_t named = 0;
  for (size_t n = 0; n < 9 * 9 * 9; ++n) {
    HistoryBuilder build;
    for (const char* value : {"null", "[]", "[1]", "[1,1]"}) {
      build.Txn(2, {build.WriteStep("x", value)}, {0, kNever});
    }
    Transaction steps;
    for (const auto& [kind, value] : {kSteps[n % 9], kSteps[n / 9 % 9], kSteps[n / 81]}) {
      steps.push_back(kind == 'r'   ? build.ReadStep("x", value)
                      : kind == 'w' ? build.WriteStep("x", value)
                                    : build.AppendStep("x", value));
    }
    build.Txn(1, steps, {10, 20});
    const bool contradicts = !CheckTransactions(build.Build()).empty();
    named += contradicts ? 1 : 0;
    // What an append finds is not known before a read.
    if (!contradicts && steps[0].kind == TxnStep::Kind::kAppend) continue;
    EXPECT_EQ(contradicts, SearchForOrder(build.Build(), 10'000).has_value()) << n;
  }
  EXPECT_GT(named, 100u);
}

TEST(Report, AReadThatMissesItsOwnWriteIsNamedIfTheSearchFindsNoEnd) {
  HistoryBuilder build;
  AddOpenUpdates(&build);
  build.Write(1, "old", {10, 20});
  build.Write(1, "new", {30, 40});
  build.Read(1, "old", {50, 60});
  const std::vector<Violation> found = CheckHistory(build.Build(), {});
  ASSERT_THAT(ViolatedGuarantees(found), ElementsAre("strict serializability"));
  EXPECT_THAT(found[0].text, testing::HasSubstr("which began after that write had ended"));
}

TEST(Report, OptionsChoose) {
  std::vector<std::string_view> ran;
  CheckOptions options;
  options.check_indexes = options.check_values = options.check_lists = options.check_witness =
      false;
  EXPECT_THAT(CheckHistory(RandomHistory({}), options, &ran), IsEmpty());
  EXPECT_THAT(ran, ElementsAre("search"));
}

TEST(Report, TheValuesAloneReportAStaleLinearizableRead) {
  HistoryBuilder build;
  build.Write(1, "1", {0, 10});
  build.Write(1, "2", {20, 30});
  build.Read(1, "1", {40, 50});
  // The witness cannot run either way, because no write has an index.
  for (const bool witness : {false, true}) {
    EXPECT_THAT(ViolatedGuarantees(CheckHistory(
                    build.Build(), {.check_witness = witness, .search_for_order = false})),
                ElementsAre("read-your-writes"));
  }
}

TEST(Report, EveryCheckAgreesOnHonestHistories) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    const History history =
        RandomHistory({.seed = seed, .with_txns = true, .with_appends = seed % 2 == 0});
    EXPECT_THAT(CheckHistory(history, {}), IsEmpty()) << seed;
  }
}

}  // namespace
}  // namespace tidemark::check
