// Small histories with versions, expiry, scans and changes: how they are read, and judged.
#include <algorithm>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/text/whole_file.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/check/formats/jsonl.h"
#include "harness/check/report.h"

namespace tidemark::check {
namespace {

using testing::HasSubstr;

// One operation of a session of its own, unless `members` names one. It takes five units of time.
std::string At(int64_t time, std::string members) {
  std::ranges::replace(members, '\n', ' ');
  const auto lacks = [&](std::string_view word) { return !members.contains(word); };
  return Concat("{", members, lacks("session") ? Concat(", \"session\": ", 100 + time) : "",
                lacks("outcome") ? ", \"outcome\": \"ok\"" : "", ", \"invoked\": ", time,
                lacks("indeterminate") ? Concat(", \"returned\": ", time + 5) : "", "}\n");
}

// Returns all violations, or the error of the parser.
std::string Verdict(const std::string& text, const CheckOptions& options = {}) {
  const absl::StatusOr<History> history = ParseJsonl(text);
  if (!history.ok()) return std::string(history.status().message());
  std::string all;
  for (const Violation& one : CheckHistory(*history, options)) {
    ConcatTo(&all, "[", one.check, "] ", one.text, "\n");
  }
  return all;
}

// Session 1 writes "a" at index 2, "b" at 4 and "a" again at 6. "t", at 8, may expire from time
// 130.
std::string Writes() {
  return At(0, R"("session": 1, "f": "write", "key": "a", "value": 1, "index": 2)") +
         At(10, R"("session": 1, "f": "write", "key": "b", "value": 2, "index": 4)") +
         At(20, R"("session": 1, "f": "write", "key": "a", "value": 3, "index": 6)") +
         At(30, R"("session": 1, "f": "write", "key": "t", "value": 4, "ttl": 100, "index": 8)");
}

void ExpectKept(const std::string& more) {
  EXPECT_EQ(Verdict(Writes() + more), "") << more;
  EXPECT_EQ(Verdict(Writes() + more, {.check_witness = false}), "") << "by the search: " << more;
}

void ExpectBroken(const std::string& more, std::string_view check, const std::string& words) {
  const std::string verdict = Verdict(Writes() + more);
  EXPECT_THAT(verdict, HasSubstr(Concat("[", check, "]"))) << more;
  EXPECT_THAT(verdict, HasSubstr(words)) << more;
}

std::string Scan(std::string_view members, int64_t time = 50) {
  return At(time, Concat(R"("f": "scan", )", members));
}

std::string Changes(int since, int until, const std::vector<std::string>& changes,
                    int64_t time = 200) {
  std::string list;
  for (const std::string& change : changes) ConcatTo(&list, list.empty() ? "" : ", ", change);
  return At(time, Concat(R"("f": "changes", "since": )", since, R"(, "index": )", until,
                         R"(, "changes": [)", list, "]"));
}
std::string Change(int index, std::string_view kind, std::string_view key) {
  return Concat(R"({"index": )", index, R"(, "kind": ")", kind, R"(", "key": ")", key, "\"}");
}

TEST(Details, TheExampleIsKeptAndComesBack) {
  for (const char* file : {"store.history", "counters.history"}) {
    const absl::StatusOr<std::string> text = ReadWholeFile(Concat("testdata/histories/", file));
    ASSERT_TRUE(text.ok()) << text.status();
    ASSERT_EQ(Verdict(*text), "");
    std::string again;
    AppendJsonl(*ParseJsonl(*text), &again);
    EXPECT_EQ(again, *text);
  }
}

TEST(Details, MistakesAreNamed) {
  const std::pair<const char*, const char*> kCases[] = {
      {R"("f": "txn", "txn": [["add", "n", 1]])", "the sum if and only if"},
      {R"("f": "txn", "txn": [["add", "n", 1.0, 1]])", R"(["add", key, integer])"},
      {R"("f": "txn", "txn": [["add", "n", 1, "1"]])", R"(["add", key, integer])"},
      {R"("f": "txn", "txn": [["delete", "n", 1]], "outcome": "failed")", "the old value only if"},
      {R"("f": "txn", "txn": [["set_ttl", "n", 0]])", R"(["set_ttl", key, ttl])"},
      {R"("f": "batch_read", "index": 1)", R"("items" must be a list of objects, not missing)"},
      {R"("f": "batch_read", "items": [{"value": 1}])", R"("key" must be a key)"},
      {R"("f": "scan", "items": [])", R"("index" must be the index of the answer)"},
      {R"("f": "scan", "index": 1)", R"("items" must be a list of objects, not missing)"},
      {R"("f": "scan", "index": 1, "count": 1, "items": [])", R"("count" must be the number)"},
      {R"("f": "scan", "index": 1, "count": 0, "prefix": 1)", R"("prefix" must be a string)"},
      {R"("f": "changes", "index": 1, "changes": [{"key": 1, "index": 0}])",
       R"(in "changes": "index" must be an integer from 1)"},
      {R"("f": "write", "key": 1, "value": 1, "ttl": 0)", R"("ttl" must be an integer from 1)"},
      {R"("f": "delete", "key": 1, "ttl": 5)", R"("ttl" is not a known field)"},
  };
  for (const auto& [members, error] : kCases) {
    EXPECT_THAT(Verdict(At(0, members)), HasSubstr(error));
  }
}

TEST(Versions, AModIndexIsThatOfTheLastChange) {
  ExpectKept(At(50, R"("f": "read", "key": "a", "value": 3, "mod_index": 6)"));
  ExpectKept(At(50, R"("f": "ryw_read", "key": "a", "value": 1, "mod_index": 2, "index": 5)"));
  ExpectBroken(At(50, R"("f": "read", "key": "a", "value": 3, "mod_index": 8)"), "versions",
               "names a version that the key did not have");
  ExpectBroken(At(50, R"("f": "read", "key": "a", "value": 3, "mod_index": 0)"), "versions",
               "contradicts its value");
}

TEST(Versions, AnUpdateTakesEffectExactlyIfItsConditionHolds) {
  const std::string write = R"("f": "write", "key": "a", "value": 9, )";
  ExpectKept(At(50, write + R"("if_index": 6, "index": 9)"));
  ExpectKept(At(50, write + R"("if_index": 2, "mod_index": 6, "outcome": "failed")"));
  ExpectBroken(At(50, write + R"("if_index": 2, "index": 9)"), "versions", "took effect although");
  ExpectBroken(At(50, write + R"("if_index": 0, "index": 9)"), "versions", "took effect although");
  ExpectBroken(At(50, R"("f": "txn", "txn": [["if_index", "b", 2], ["w", "c", 1]], "index": 9)"),
               "versions", R"(key "b" did not have the mod_index 2)");
  ExpectBroken(At(50, write + R"("if_index": 6, "mod_index": 6, "outcome": "failed")"), "versions",
               "although its condition held");
  ExpectBroken(At(50, write + R"("if_index": 6, "mod_index": 2, "outcome": "failed")"), "versions",
               "a version that the key did not have meanwhile");
}

TEST(Versions, AChangeThatSeveralUpdatesMayHaveMadeCanBeAsEarlyAsTheFirst) {
  const std::string write = R"("f": "write", "key": "t", )";
  ExpectKept(At(36, write + R"("value": 5, "index": 9)") +
             At(40, R"("f": "txn", "txn": [["set_ttl_if_none", "t", 9000, 9]], "index": 10)") +
             At(41, write + R"("value": 6, "index": 11)") +
             At(38, write + R"("value": 7, "if_index": 8, "mod_index": 11, "outcome": "failed")") +
             At(44, R"("f": "txn", "txn": [["set_ttl", "t", 5000]], "outcome": "indeterminate")") +
             Changes(8, 10, {Change(9, "write", "t"), Change(10, "write", "t")}));
}

TEST(Scans, APageIsTheStateAtOneIndex) {
  ExpectKept(Scan(R"("index": 5, "items": [{"key": "a", "value": 1}, {"key": "b", "value": 2}])"));
  ExpectKept(Scan(R"("index": 8, "reverse": true, "after": "t", "next": "b",
                     "items": [{"key": "b"}])"));
  ExpectBroken(Scan(R"("index": 3, "items": [{"key": "a", "value": 1}, {"key": "b"}])"), "scans",
               R"(lists key "b" as it was not at that index: nobody had written it)");
  ExpectBroken(Scan(R"("index": 6, "items": [{"key": "a", "value": 1}, {"key": "b"}])"), "scans",
               R"(lists key "a" as it was not)");
  ExpectBroken(Scan(R"("index": 6, "items": [{"key": "a"}])"), "scans", R"(leaves out key "b")");
  ExpectBroken(Scan(R"("index": 6, "items": [{"key": "b"}, {"key": "a"}])"), "scans", "of order");
  ExpectBroken(Scan(R"("index": 6, "end": "b", "items": [{"key": "a"}, {"key": "b"}])"), "scans",
               "not in its range");
  ExpectBroken(Scan(R"("index": 8, "count": 2)"), "scans", "there were at least 3");
  ExpectBroken(Scan(R"("index": 8, "count": 4)"), "scans", "there were at most 3");
}

TEST(Scans, StringsComeByTheirBytesAndThenOtherKeysByLength) {
  const std::string more = At(40, R"("f": "txn", "index": 9, "txn":
      [["w", "x\n", 1], ["w", "x!", 1], ["w", "xä", 1], ["w", 10, 1], ["w", 9, 1]])");
  ExpectKept(more + Scan(R"("index": 9, "start": "x", "items":
      [{"key": "x\n"}, {"key": "x!"}, {"key": "xä"}, {"key": 9}, {"key": 10}])"));
  ExpectKept(more + Scan(R"("index": 9, "prefix": "x", "count": 3)"));
}

TEST(Scans, APageIsNotOlderThanItsSession) {
  ExpectBroken(Scan(R"("session": 1, "index": 7, "count": 2)"), "read-your-writes", "has index 7");
  ExpectBroken(Scan(R"("session": 2, "index": 7, "count": 2)") +
                   Scan(R"("session": 2, "index": 5, "count": 2)", 60),
               "monotonic reads", "has index 5");
}

TEST(Scans, AWriteWithoutAnAnswerMayBeThere) {
  const std::string open =
      At(40, R"("f": "write", "key": "c", "value": 7, "outcome": "indeterminate")");
  ExpectKept(open + Scan(R"("index": 9, "prefix": "c", "items": [])"));
  ExpectKept(open + Scan(R"("index": 9, "prefix": "c", "items": [{"key": "c", "mod_index": 9}])"));
  ExpectBroken(open + Scan(R"("index": 9, "prefix": "c", "items": [{"key": "c", "value": 8}])"),
               "scans", "as it was not");
  ExpectBroken(open + Changes(8, 9, {Change(9, "write", "c")}) +
                   Scan(R"("index": 9, "prefix": "c", "items": [])"),
               "scans", "leaves out");
}

TEST(Changes, NoneIsMissingOrTwiceOrOutOfOrder) {
  const std::string b = Change(4, "write", "b");
  const std::string a = Change(6, "write", "a");
  ExpectKept(Changes(2, 7, {b, a}));
  ExpectBroken(Changes(2, 7, {a}), "changes", R"(a gap: it lacks a write of key "b" = 2)");
  ExpectBroken(Changes(2, 8, {b, a}), "changes", R"(a gap: it lacks a write of key "t")");
  ExpectBroken(Changes(2, 7, {b, b, a}), "changes", "twice");
  ExpectBroken(Changes(2, 7, {a, b}), "changes", "after a later change");
  ExpectBroken(Changes(4, 7, {b, a}), "changes", "had passed already");
  ExpectBroken(Changes(2, 5, {b, a}), "changes", "beyond its new position");
  ExpectBroken(Changes(7, 6, {}), "changes", "moves its position back");
  ExpectBroken(Changes(6, 7, {Change(7, "delete", "a")}), "changes", "cannot have happened");
}

TEST(Changes, OnlyCompleteOnesMustReachTheSession) {
  const std::string none = R"("session": 1, "f": "changes", "key": "z", "since": 1, "changes": [])";
  ExpectKept(At(50, none + R"(, "index": 5, "complete": false)"));
  ExpectBroken(At(50, none + R"(, "index": 5)"), "read-your-writes", "has index 5");
}

TEST(Changes, EveryWatcherIsToldOfAnExpiry) {
  const std::string reported = Changes(8, 10, {Change(10, "expire", "t")});
  const std::string gone = At(150, R"("f": "ryw_read", "key": "t", "index": 10)");
  ExpectKept(reported + gone);
  ExpectKept(gone + Changes(9, 10, {}));
  ExpectBroken(reported + Changes(9, 11, {}, 210), "changes", R"(lacks the expiry of key "t")");
  ExpectBroken(gone + Changes(8, 10, {}), "changes", R"(lacks the expiry of key "t")");
}

TEST(Expiry, AnExpiredKeyIsNoLostWrite) {
  ExpectKept(At(150, R"("session": 1, "f": "read", "key": "t")"));
  ExpectKept(At(150, R"("session": 1, "f": "ryw_read", "key": "t", "index": 10)"));
  ExpectKept(At(150, R"("f": "txn", "txn": [["r", "t", null]], "index": 11)"));
  ExpectKept(At(150, R"("f": "write", "key": "t", "value": 5, "if_index": 0, "index": 11)"));
  ExpectKept(At(150, R"("f": "cas", "key": "t", "from": 0, "value": 5,
                        "create_if_not_exists": true, "index": 11)"));
  ExpectKept(At(150, R"("f": "read", "key": "t", "value": 4)"));  // it may be late
  ExpectKept(
      At(40, R"("f": "write", "key": "a", "value": 5, "ttl": 9, "outcome": "indeterminate")") +
      At(150, R"("f": "read", "key": "a")"));
}

TEST(Expiry, NeverComesEarly) {
  const std::string early = "may not expire before time 130";
  ExpectBroken(At(120, R"("f": "read", "key": "t")"), "expiry", early);
  ExpectBroken(At(120, R"("f": "read", "key": "t")"), "linearizability", "did not have");
  ExpectBroken(Scan(R"("index": 10, "prefix": "t", "items": [])", 120), "expiry", early);
  ExpectBroken(Changes(8, 10, {Change(10, "expire", "t")}, 120), "expiry", early);
  ExpectBroken(At(120, R"("f": "write", "key": "t", "value": 5, "if_index": 0, "index": 11)"),
               "expiry", early);
}

TEST(Expiry, AWriteWithoutALifetimeEndsIt) {
  const std::string again = At(40, R"("f": "write", "key": "t", "value": 5, "index": 9)");
  ExpectBroken(again + At(150, R"("f": "read", "key": "t")"), "linearizability", "did not have");
  ExpectBroken(again + Changes(9, 10, {Change(10, "expire", "t")}), "expiry", "cannot have");
}

TEST(Expiry, AKeyNeverComesBack) {
  const std::string gone = At(150, R"("f": "ryw_read", "key": "t", "index": 10)");
  ExpectKept(gone + At(160, R"("f": "ryw_read", "key": "t", "value": 4, "index": 9)"));
  ExpectBroken(gone + At(160, R"("f": "ryw_read", "key": "t", "value": 4, "index": 11)"), "expiry",
               "again, which had expired");
  ExpectBroken(Changes(8, 10, {Change(10, "expire", "t")}) +
                   At(210, R"("f": "ryw_read", "key": "t", "value": 4, "index": 10)"),
               "expiry", "found the key again");
}

TEST(Expiry, OfAListThatIsAppendedToIsNotOrdered) {
  ExpectBroken(At(40, R"("f": "write", "key": "l", "value": [1], "ttl": 5, "index": 9)") +
                   At(50, R"("f": "txn", "txn": [["append", "l", 2]], "index": 11)"),
               "unknown", "both expires and is appended to");
}

// The write at index 6 is acknowledged at time 25.
TEST(Staleness, AnAnswerIncludesWhatWasAcknowledgedBeforeItsBound) {
  for (const char* old :
       {R"("f": "ryw_read", "key": "a", "value": 1, "index": 5)",
        R"("f": "ryw_read", "key": "a", "value": 1)", R"("f": "scan", "count": 2, "index": 5)",
        R"("f": "changes", "since": 4, "changes": [], "index": 5)"}) {
    ExpectKept(At(50, Concat(old, R"(, "max_staleness": 25)")));
    ExpectBroken(At(50, Concat(old, R"(, "max_staleness": 24)")), "bounded staleness",
                 "does not include #2 ");
  }
}

TEST(Staleness, AnOldValueAtARecentIndexIsWrongAndNotStale) {
  const std::string read =
      At(50, R"("f": "ryw_read", "key": "a", "value": 1, "index": 7, "max_staleness": 24)");
  ExpectBroken(read, "read-your-writes", "cannot have had this result");
  EXPECT_THAT(Verdict(Writes() + read), testing::Not(HasSubstr("bounded staleness")));
}

TEST(Details, TheIndexOfAFailureThatShowsNothingIsNotJudged) {
  for (const char* failed :
       {R"("f": "read", "key": "a")", R"("f": "ryw_read", "key": "a", "max_staleness": 5)",
        R"("f": "txn", "txn": [["w", "a", 5]])"}) {
    ExpectKept(At(50, Concat(failed, R"(, "outcome": "failed", "index": 3)")));
  }
}

TEST(Details, ARefusedTransactionNeedsNoIndex) {
  ExpectKept(
      At(50, R"("f": "txn", "txn": [["if_index", "a", 2], ["w", "a", 5]], "outcome": "failed",
                       "observed": true)"));
}

// A transaction at `index`, which is 0 for one without an answer.
std::string TxnAt(int64_t time, int index, std::string_view steps) {
  return At(time,
            Concat(R"("f": "txn", "txn": [)", steps, "], ",
                   index == 0 ? R"("outcome": "indeterminate")" : Concat(R"("index": )", index)));
}
std::string Batch(int64_t time, std::string_view items, std::string_view more) {
  return At(time, Concat(R"("f": "batch_read", "items": [)", items, "], ", more));
}

// Each of the two finds it on its own.
void ExpectNoOrder(const std::string& more) {
  for (const bool witness : {true, false}) {
    const CheckOptions only{false, false, false, witness, !witness, false};
    EXPECT_THAT(Verdict(Writes() + more, only), testing::ContainsRegex("^.(strict|linear)"))
        << more;
  }
}

TEST(Counters, CountEachIncrementOnce) {
  const std::string first = TxnAt(40, 9, R"(["add", "a", 2, 5], ["add", "n", -1, -1])");
  ExpectKept(first + TxnAt(50, 10, R"(["add", "a", 1, 6])") +
             At(60, R"("f": "read", "key": "a", "value": 6)"));
  ExpectNoOrder(first + TxnAt(50, 10, R"(["add", "a", 1, 4])"));
  ExpectNoOrder(first + TxnAt(50, 10, R"(["add", "a", 1, 8])"));
  ExpectNoOrder(first + TxnAt(41, 10, R"(["add", "a", 2, 5])"));
  ExpectNoOrder(first + At(60, R"("f": "read", "key": "a", "value": 3)"));
  ExpectNoOrder(TxnAt(40, 9, R"(["w", "a", 1.0])") + TxnAt(50, 10, R"(["add", "a", 1, 2])"));
  ExpectNoOrder(TxnAt(40, 9, R"(["add", "a", 9223372036854775807, -9223372036854775806])"));
  ExpectBroken(TxnAt(40, 9, R"(["add", "n", 1, 1], ["add", "n", 1, 1])"), "strict serializability",
               "contradict each other");
}

TEST(Counters, AnOpenIncrementCountsAtMostOnce) {
  std::string open;
  for (int i = 0; i < 64; ++i) open += TxnAt(40 + i, 0, R"(["add", "a", 1])");
  for (const int sum : {4, 40, 68}) {
    ExpectKept(open + TxnAt(200, 99, Concat(R"(["add", "a", 1, )", sum, "]")));
  }
  ExpectBroken(open + TxnAt(200, 99, R"(["add", "a", 1, 69])"), "linearizability", "none of the");
}

TEST(Counters, ASessionSeesItsOwnByValueAlone) {
  const std::string added = At(40, R"("session": 1, "f": "txn", "txn": [["add", "a", 1, 4]])");
  ExpectKept(added + At(50, R"("session": 1, "f": "ryw_read", "key": "a", "value": 4)"));
  ExpectBroken(added + At(50, R"("session": 1, "f": "ryw_read", "key": "a", "value": 3)"),
               "read-your-writes", "add 1 to");
  ExpectBroken(At(40, R"("session": 1, "f": "txn", "txn": [["delete", "a", 3]])") +
                   At(50, R"("session": 1, "f": "ryw_read", "key": "a", "value": 3)"),
               "read-your-writes", "delete");
}

TEST(Taking, GivesAValueToExactlyOne) {
  const std::string taken = TxnAt(40, 9, R"(["delete", "a", 3])");
  ExpectKept(taken + TxnAt(41, 10, R"(["delete", "a"], ["set_ttl", "a", 5])") +
             Changes(8, 10, {Change(9, "delete", "a")}));
  ExpectNoOrder(taken + TxnAt(41, 10, R"(["delete", "a", 3])"));
  ExpectNoOrder(taken + TxnAt(50, 10, R"(["set_ttl", "a", 5, 5])"));
  ExpectNoOrder(TxnAt(40, 9, R"(["delete", "a"])"));
  ExpectNoOrder(TxnAt(40, 9, R"(["delete", "none", null])"));
  ExpectBroken(taken + Changes(8, 10, {}), "changes", "lacks a delete");
  ExpectKept(TxnAt(40, 9, R"(["w", "z", null])") +
             TxnAt(50, 10, R"(["r", "z", null], ["delete", "z", null])"));
  ExpectKept(TxnAt(40, 9, R"(["w", "z", 1], ["delete", "z", 1])") + Changes(8, 10, {}));
}

TEST(Lifetimes, AreKeptByAddAndReplacedBySetTtl) {
  const auto gone = [](int64_t time) { return At(time, R"("f": "read", "key": "t")"); };
  const std::string added =
      TxnAt(40, 9, R"(["add", "t", 1, 5], ["set_ttl_if_none", "t", 500, 90])");
  ExpectKept(added + gone(150) + Changes(9, 10, {Change(10, "expire", "t")}));
  ExpectBroken(added + gone(120), "expiry", "before time 130");
  const std::string renewed = TxnAt(40, 9, R"(["set_ttl", "t", 500, 500])");
  ExpectKept(renewed + gone(550));
  ExpectBroken(renewed + gone(150), "expiry", "before time 540");
  ExpectBroken(renewed + Changes(8, 10, {}), "changes", "lacks a write");
  ExpectBroken(renewed + At(50, R"("f": "read", "key": "t", "value": 4, "mod_index": 8)"),
               "versions", "set_ttl");
  ExpectKept(TxnAt(40, 9, R"(["set_ttl_if_none", "t", 500, 90])") + Changes(8, 10, {}));
  ExpectKept(TxnAt(40, 0, R"(["add", "t", 1])") +
             Changes(8, 10, {Change(9, "write", "t"), Change(10, "expire", "t")}));
}

TEST(Lifetimes, AreKeptByWKeepTtlAndEndedByW) {
  const auto gone = [](int64_t time) { return At(time, R"("f": "read", "key": "t")"); };
  const std::string kept = TxnAt(40, 9, R"(["w_keep_ttl", "t", "new"])");
  ExpectKept(kept + At(50, R"("f": "read", "key": "t", "value": "new", "mod_index": 9)"));
  ExpectKept(kept + gone(150) + Changes(9, 10, {Change(10, "expire", "t")}));
  ExpectBroken(kept + gone(120), "expiry", "before time 130");
  ExpectNoOrder(TxnAt(40, 9, R"(["w", "t", "new"])") + gone(150));
  ExpectKept(TxnAt(40, 0, R"(["w_keep_ttl", "t", "new"])") +
             Changes(8, 10, {Change(9, "write", "t"), Change(10, "expire", "t")}));
}

TEST(Lifetimes, NoWindowOfARateLimitEndsEarly) {
  const auto hit = [](int64_t time, int sum) {
    return TxnAt(time, static_cast<int>(time),
                 Concat(R"(["add", "n", 1, )", sum, R"(], ["set_ttl_if_none", "n", 100, 1])"));
  };
  const std::string two = hit(40, 1) + hit(100, 2) + hit(150, 1);
  ExpectKept(two + hit(200, 2) + hit(260, 1));
  ExpectBroken(two + hit(200, 1), "expiry", "before time 250");
}

TEST(Lifetimes, AnOpenIncrementMayFollowAnExpiry) {
  for (const char* sum : {"5", "1"}) {
    ExpectKept(
        At(140,
           R"("f": "txn", "txn": [["add", "t", 1]], "index": 11, "outcome": "indeterminate")") +
        At(150, Concat(R"("f": "read", "key": "t", "value": )", sum)));
  }
}

TEST(BatchReads, ShowOneState) {
  const char* const old =
      R"({"key": "a", "value": 1, "mod_index": 2}, {"key": "b", "value": 2}, {"key": "t"})";
  ExpectKept(Batch(50, old, R"("index": 5)"));
  ExpectBroken(Batch(50, old, R"("index": 3)"), "read-your-writes", "cannot have had this result");
  ExpectBroken(Batch(50, old, R"("index": 6)"), "versions", "did not have then");
  ExpectBroken(Batch(50, R"({"key": "z", "value": null})", R"("index": 5)"), "invented value",
               "null");
  ExpectBroken(Batch(50, R"({"key": "a", "value": 1}, {"key": "a", "value": 3})", R"("need": 1)"),
               "strict serializability", "contradict each other");
  ExpectBroken(Batch(50, R"({"key": "t"})", R"("index": 9)"), "expiry", "before time 130");
}

TEST(BatchReads, KeepTheirSessionAndTheirBound) {
  const char* const old = R"({"key": "a", "value": 1})";
  ExpectBroken(Batch(50, old, R"("index": 5, "session": 1)"), "read-your-writes", "has index 8");
  ExpectBroken(Batch(50, old, R"("session": 1)"), "read-your-writes", "but the session knew");
  ExpectKept(Batch(50, old, R"("index": 5, "max_staleness": 25)"));
  ExpectBroken(Batch(50, old, R"("index": 5, "max_staleness": 24)"), "bounded staleness", "#2 ");
  ExpectNoOrder(Batch(50, old, R"("index": 5, "max_staleness": 0)"));
}

TEST(BatchReads, WithoutAnIndexAreSearchedIfTheyAreLinearizable) {
  const std::string both = TxnAt(50, 9, R"(["w", "a", 5], ["w", "b", 6])");
  const char* const zero = R"("max_staleness": 0)";
  ExpectKept(both + Batch(51, R"({"key": "a", "value": 3}, {"key": "b", "value": 2})", zero));
  ExpectBroken(both + Batch(51, R"({"key": "a", "value": 5}, {"key": "b", "value": 2})", zero),
               "strict serializability", "none of the");
}

}  // namespace
}  // namespace tidemark::check
