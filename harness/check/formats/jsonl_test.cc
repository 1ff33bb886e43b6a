#include "harness/check/formats/jsonl.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/check/describe.h"
#include "harness/check/formats/sort.h"
#include "harness/check/report.h"
#include "harness/check/testing/history_builder.h"
#include "harness/check/testing/random_history.h"

namespace tidemark::check {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

std::string RoundTrip(std::string_view text) {
  const absl::StatusOr<History> history = ParseJsonl(text);
  if (!history.ok()) return history.status().ToString();
  std::string out;
  AppendJsonl(*history, &out);
  return out;
}

constexpr std::string_view kEach =
    R"({"session": 1, "f": "write", "key": "x", "value": [1,{"a":2.0}], "outcome": "ok", "index": 7, "invoked": 0, "returned": 12}
{"session": 1, "f": "ryw_read", "key": "x", "value": 3, "outcome": "ok", "index": 7, "need": 6, "invoked": 20, "returned": 21, "carried": false}
{"session": 2, "f": "cas", "key": null, "value": 4, "from": 3, "create_if_not_exists": true, "outcome": "failed", "invoked": 22, "returned": 30, "observed": true}
{"session": 2, "f": "delete", "key": 5, "outcome": "indeterminate", "invoked": 31}
{"session": 3, "f": "txn", "txn": [["r", "x", 3], ["r", "y", null], ["w", "x", null], ["append", "y", "z"]], "outcome": "ok", "index": 9, "invoked": 40, "returned": 41}
{"session": 4, "node": "n2", "f": "read", "outcome": "ok", "invoked": 50, "returned": 60}
{"session": 9223372036854775807, "f": "cas", "key": 5, "from": 3, "outcome": "failed", "invoked": 70, "returned": 80, "observed": true, "found_nothing": true}
)";

TEST(Jsonl, EachFieldComesBack) { EXPECT_EQ(RoundTrip(kEach), kEach); }

TEST(Jsonl, TheIndexZeroOfAReadIsNotAnAbsentIndex) {
  const auto line = [](const std::string& subject, const std::string& index) {
    return R"({"session": 1, )" + subject + R"(, "outcome": "ok", )" + index +
           R"("need": 3, "invoked": 0, "returned": 1})" + "\n";
  };
  const auto broken_by = [](const std::string& text) {
    const absl::StatusOr<History> history = ParseJsonl(text);
    return history.ok() ? ViolatedGuarantees(CheckHistory(*history, {}))
                        : std::vector{history.status().ToString()};
  };
  const std::string read = R"("f": "ryw_read", "key": 1)", zero = R"("index": 0, )";
  for (const std::string& subject :
       {read, std::string(R"("f": "batch_read", "items": [{"key": 1}])"),
        std::string(R"("f": "scan", "items": [])")}) {
    EXPECT_THAT(broken_by(line(subject, zero)), testing::ElementsAre("read-your-writes"));
    EXPECT_THAT(RoundTrip(line(subject, zero)), HasSubstr(zero));
  }
  EXPECT_THAT(broken_by(line(read, "")), IsEmpty());
  EXPECT_THAT(broken_by(line(R"("f": "write", "key": 1, "value": 1)", zero)), IsEmpty());
}

TEST(Jsonl, AReadAtIndexZeroComesBeforeEveryWrite) {
  const auto broken_by = [](const std::string& read) {
    const absl::StatusOr<History> history = ParseJsonl(
        R"({"session": 1, "f": "write", "key": 1, "value": 1, "outcome": "ok", "index": 1, )"
        R"("invoked": 0, "returned": 1})"
        "\n"
        R"({"session": 2, "outcome": "ok", "invoked": 10, "returned": 11, )" +
        read + "}");
    return history.ok() ? ViolatedGuarantees(CheckHistory(*history, {}))
                        : std::vector{history.status().ToString()};
  };
  for (const auto& [read, guarantee] : std::vector<std::pair<std::string, std::string>>{
           {R"("f": "ryw_read", "key": 2, "max_staleness": 5)", "bounded staleness"},
           {R"("f": "batch_read", "items": [{"key": 1, "value": 1}])", "read-your-writes"}}) {
    EXPECT_THAT(broken_by(read), IsEmpty()) << read;
    EXPECT_THAT(broken_by(read + R"(, "index": 0)"), testing::ElementsAre(guarantee)) << read;
  }
}

TEST(Jsonl, ALongTransactionReadsItsOwnWrites) {
  std::string steps;
  for (const char* kind : {"w", "r"}) {
    for (int key = 0; key < 100; ++key) {
      const std::string number = std::to_string(key);
      steps += std::string(", [\"") + kind + "\", " + number + ", " + number + "]";
    }
  }
  const absl::StatusOr<History> history =
      ParseJsonl(R"({"session": 1, "f": "txn", "outcome": "ok", "index": 1, "invoked": 0, )"
                 R"("returned": 1, "txn": [)" +
                 steps.substr(2) + "]}");
  ASSERT_TRUE(history.ok()) << history.status();
  EXPECT_THAT(CheckHistory(*history, {}), IsEmpty());
}

TEST(Jsonl, WhatIsRead) {
  const absl::StatusOr<History> history = ParseJsonl(kEach);
  ASSERT_TRUE(history.ok()) << history.status();
  const Operation& cas = history->operations()[2];
  EXPECT_EQ(cas.session, 2u);
  EXPECT_EQ(cas.function, Function::kCas);
  EXPECT_EQ(cas.outcome, Outcome::kFailed);
  EXPECT_EQ(history->Text(cas.key), "null");
  EXPECT_EQ(history->Text(cas.value), "4");
  EXPECT_TRUE(cas.observed);
  EXPECT_TRUE(cas.carried);
  EXPECT_EQ(history->operations()[3].returned, kNever);
  EXPECT_EQ(history->txn(0)[1].value, kMissing);
  EXPECT_EQ(history->operations()[5].key, kMissing);
  EXPECT_EQ(Describe(*history, 5).text,
            R"(#5 (session 4: read -> nothing at "n2"; ok, time 50 to 60))");
}

TEST(Jsonl, AnyOrderOfLinesAndBlankOnes) {
  const absl::StatusOr<History> history = ParseJsonl(
      "{\"session\":1,\"f\":\"read\",\"outcome\":\"ok\",\"invoked\":5,\"returned\":6}\n\n"
      "{\"session\":2,\"f\":\"read\",\"outcome\":\"ok\",\"invoked\":1,\"returned\":9}");
  ASSERT_TRUE(history.ok()) << history.status();
  EXPECT_EQ(history->operations()[0].session, 2u);
}

TEST(Jsonl, RandomHistoriesComeBack) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    std::string text;
    History history = RandomHistory({.seed = seed, .with_txns = true, .with_appends = true});
    SortByInvocation(&history);
    AppendJsonl(history, &text);
    EXPECT_EQ(RoundTrip(text), text) << seed;
  }
}

struct Refusal {
  std::string_view line;
  std::string_view error;
};

class JsonlRefuses : public testing::TestWithParam<Refusal> {};

TEST_P(JsonlRefuses, WithAReason) {
  const std::string first =
      "{\"session\":1,\"f\":\"read\",\"outcome\":\"ok\",\"invoked\":5,\"returned\":6}\n";
  const absl::StatusOr<History> history = ParseJsonl(first + std::string(GetParam().line));
  ASSERT_FALSE(history.ok());
  EXPECT_EQ(std::string(history.status().message()), "line 2: " + std::string(GetParam().error));
}

INSTANTIATE_TEST_SUITE_P(
    Lines, JsonlRefuses,
    testing::Values(
        Refusal{"[]", "expected an object"},
        Refusal{R"({"f":"read","outcome":"ok","invoked":5,"returned":6})",
                R"("session" must be an integer from 0 to 9223372036854775807, not missing)"},
        Refusal{R"({"session":1,"f":"raed","outcome":"ok","invoked":5,"returned":6})",
                R"("f" must be one of "read" "ryw_read" "write" "cas" "delete" "txn" "scan" )"
                R"("changes" "batch_read", not "raed")"},
        Refusal{R"({"session":1,"f":"read","outcome":true,"invoked":5,"returned":6})",
                R"("outcome" must be one of "ok" "failed" "indeterminate", not true)"},
        Refusal{R"({"session":1,"f":"read","outcome":"ok","invoked":5,"returned":4})",
                R"("returned" must be an integer from 5 to 9223372036854775806, not 4)"},
        Refusal{R"({"session":1,"f":"read","outcome":"indeterminate","invoked":5,"returned":7})",
                R"("returned" must be left out of an indeterminate operation, not 7)"},
        Refusal{
            R"({"session":1,"f":"read","found_nothing":true,"outcome":"ok","invoked":6,"returned":6})",
            R"("found_nothing" must be left out, except of a failed cas with "observed", not true)"},
        Refusal{
            R"({"session":1,"f":"cas","from":1,"value":2,"observed":true,"found_nothing":true,"outcome":"failed","invoked":6,"returned":6})",
            R"("found_nothing" must be left out of an operation that found a value, not true)"},
        Refusal{R"({"session":1,"f":"write","outcome":"ok","invoked":5,"returned":6})",
                R"("value" must be a value, not missing)"},
        Refusal{
            R"({"session":1,"f":"txn","txn":[["x",1,2]],"outcome":"ok","invoked":5,"returned":6})",
            R"("txn" must be a list of ["r", key, value], ["w", key, value] and ["append", key, value], not ["x", 1, 2])"},
        Refusal{R"({"session":1,"f":"read","indx":3,"outcome":"ok","invoked":5,"returned":6})",
                R"("indx" is not a known field; its value is 3)"}));

// An operation can begin and end in one millisecond, and the session's next one in the same.
TEST(Jsonl, OperationsOfOneMomentAreInTheOrderOfTheirEnds) {
  const absl::StatusOr<History> history = ParseJsonl(
      R"({"session":1,"f":"ryw_read","outcome":"ok","index":7,"invoked":5,"returned":6})"
      "\n"
      R"({"session":1,"f":"write","value":1,"outcome":"ok","index":7,"invoked":5,"returned":5})");
  ASSERT_TRUE(history.ok()) << history.status();
  EXPECT_EQ(history->operations()[0].function, Function::kWrite);
}

TEST(Jsonl, OperationsOfOneMomentStayInTheOrderOfTheFile) {
  const absl::StatusOr<History> history = ParseJsonl(
      R"({"session":1,"f":"write","value":1,"outcome":"indeterminate","invoked":5}
         {"session":1,"f":"delete","outcome":"ok","invoked":5,"returned":5}
         {"session":1,"f":"read","outcome":"ok","invoked":5,"returned":5})");
  ASSERT_TRUE(history.ok()) << history.status();
  EXPECT_EQ(history->operations()[0].function, Function::kWrite);
  EXPECT_EQ(history->operations()[1].function, Function::kDelete);
}

TEST(Jsonl, ASessionHasOneOperationAtATime) {
  EXPECT_THAT(
      RoundTrip(R"({"session":1,"f":"read","outcome":"ok","invoked":5,"returned":9}
                   {"session":2,"f":"read","outcome":"ok","invoked":5,"returned":9}
                   {"session":1,"f":"read","outcome":"ok","invoked":8,"returned":9})"),
      HasSubstr("session 1 begins an operation at 8, but the one of 5 ends only at 9. A session "));
}

// The clock often shows the same time for the end of an operation and the beginning of the next.
TEST(Jsonl, CoarseClocksMakeNoHistoryWrong) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    std::string text;
    AppendJsonl(
        RandomHistory(
            {.seed = seed, .with_txns = true, .with_appends = true, .clock_resolution = 40}),
        &text);
    const absl::StatusOr<History> history = ParseJsonl(text);
    ASSERT_TRUE(history.ok()) << history.status();
    const std::vector<Violation> violations = CheckHistory(*history, {});
    ASSERT_THAT(violations, IsEmpty()) << seed;
  }
}

TEST(Jsonl, BrokenJson) {
  EXPECT_THAT(RoundTrip("{\"session\": }"), HasSubstr("line 1: byte 13: "));
}

}  // namespace
}  // namespace tidemark::check
