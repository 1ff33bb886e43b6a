#include "harness/check/formats/edn_equality.h"

#include <map>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "harness/check/formats/edn.h"
#include "harness/check/list_text.h"

namespace tidemark::check {
namespace {

// The values of a row are equal to each other, and to none of another row.
constexpr std::string_view kRows = R"(
    [5 +5 5N +5N] [-5 -5N] [0 -0 +0 -0N] ["5"] [\5] [1] [1/1]
    [123456789012345678901234567890 123456789012345678901234567890N] [123456789012345678901234567891]
    [1.0 1.00 +1e0 10E-1 0.1e+1] [-1.0] [0.0 -0.0 0e5] [1e21 1000000000000000000000.0]
    [1M 1.0M 10e-1M 0.01E+2M] [10M] [-1M] [0M -0.00M] [0.1M] [0.10000000000000000001M] [0.1]
    [nil] [null] ["null"] [#a nil] [true] ["true"] [##Inf] ["##Inf"]
    [:a] [":a"] [a] ["a"] [\a \u0061] ["\\a"] [:a/b] [:b]
    [\newline \u000A] ["\n" "\u000a"] [\n] [\é \u00e9] [\" \u0022] [\]] [\,] [\u]
    ["é" "\u00e9"] ["😀" "\ud83d\ude00"] ["\ud83d"] ["A" "\u0041"] ["u0041"]
    ["\b" "\u0008"] ["b"] ["\f"] ["f"] ["\"]"] ["\\"]
    [[1 2] (1 2) [1, #_ 3 +2]] [[2 1]] [#{1 2} #{2 1} #{2N +1}] [{1 2}] [[] ()] [#{}] [{}]
    [{:a 1, :b #{[1] 2}} {:b #{2 (1)} :a +1}] [{:a 1}] [{"a" 1}] [{a 1}] [{":a" 1}]
    [#:a{:b 1, :_/c 2, :x/d 3, e 4, 5 :f} {:a/b 1, :c 2, :x/d 3, a/e 4, 5 :f}] [#:a{:x 1}] [#:b{:x 1}]
    [#a 1 #a +1 #a #_ #b 2 1] [#b 1] [#a #b 1] [#user.Point{:a 1}]
    [#inst "2020-01-01T01:00:00+01:00" #inst "2020-01-01T00:00:00.000Z"]
    [#inst "2020-01-01T00:00:00.001Z"] ["2020-01-01T00:00:00Z"]
    [#uuid "f81d4fae-7dec-11d0-a765-00a0c91e6bf6" #uuid "F81D4FAE-7DEC-11D0-A765-00A0C91E6BF6"])";

TEST(EdnEquality, ValuesShareATextOnlyIfTheyAreEqual) {
  const std::string text = Concat("[[", kRows, "]]");
  const absl::StatusOr<std::optional<Edn>> rows = EdnReader(text).Next();
  ASSERT_TRUE(rows.ok()) << rows.status();
  std::map<std::string, std::string> seen;
  for (const Edn& row : (*rows)->items) {
    const std::string first = CanonicalText(row.items.at(0));
    EXPECT_TRUE(seen.emplace(first, row.LocationText()).second)
        << first << " is also at " << seen[first];
    for (const Edn& value : row.items) {
      EXPECT_EQ(CanonicalText(value), first) << value.LocationText();
    }
    EXPECT_EQ(SplitList(CanonicalText(row)).size(), row.items.size()) << CanonicalText(row);
  }
}

TEST(EdnEquality, HoldsForKeysValuesAndProcesses) {
  const absl::StatusOr<History> history = ParseEdn(R"(
      #jepsen.history.Op{:type :invoke, :f :write, :value [+1 #{:a 2}], :process +0}
      {:type :invoke, :f :txn, :value [[:w 1N #{2 :a}]], :process 0N})");
  ASSERT_TRUE(history.ok()) << history.status();
  ASSERT_EQ(history->operations().size(), 2u);
  EXPECT_EQ(history->operations()[0].key, history->txn(0)[0].key);
  EXPECT_EQ(history->operations()[0].value, history->txn(0)[0].value);
}

TEST(EdnEquality, NumbersOfJsonKeepTheirSpelling) {
  const absl::StatusOr<History> history = ParseJsonEvents(
      R"({"type": "invoke", "f": "write", "value": [1.00, {"a": -0}], "process": 0})");
  ASSERT_TRUE(history.ok()) << history.status();
  EXPECT_EQ(history->Text(history->operations()[0].key), "1.00");
  EXPECT_EQ(history->Text(history->operations()[0].value), R"({"a" -0})");
}

}  // namespace
}  // namespace tidemark::check
