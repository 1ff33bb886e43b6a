#include "harness/check_command.h"

#include <algorithm>
#include <fstream>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

using testing::HasSubstr;

struct Ran {
  int exit_status = -1;
  std::string out;
  std::string error;
  std::string refused;  // the error of the command line's parser
};

Ran RunCheck(std::vector<std::string> arguments) {
  Ran ran;
  CLI::App app;
  AddCheckCommand(&app, &ran.exit_status);
  arguments.insert(arguments.begin(), "check");
  std::ranges::reverse(arguments);  // in the order in which CLI11 takes them
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  try {
    app.parse(arguments);
  } catch (const CLI::ParseError& error) {
    ran.refused = error.what();
  }
  ran.out = testing::internal::GetCapturedStdout();
  ran.error = testing::internal::GetCapturedStderr();
  return ran;
}

std::string File(const std::string& name) { return "testdata/histories/" + name; }

TEST(CheckCommand, HistoriesThatKeepEverything) {
  const Ran ran = RunCheck({File("cas_register.edn"), File("lin_kv.edn"), File("list_append.edn"),
                            File("sessions.history")});
  EXPECT_EQ(ran.exit_status, 0) << ran.out;
  EXPECT_THAT(ran.out, HasSubstr("ok      testdata/histories/lin_kv.edn  8 operations"));
  EXPECT_THAT(ran.out, HasSubstr("    cas: 1 failed, 1 indeterminate\n"));
  EXPECT_THAT(ran.out, HasSubstr("    checked: values search exhaustive\n"));
  EXPECT_THAT(ran.out, HasSubstr("    checked: indexes values lists witness exhaustive\n"));
}

TEST(CheckCommand, AViolationIsToldInWords) {
  const Ran ran = RunCheck({File("sessions.history"), File("sessions_stale.history")});
  EXPECT_EQ(ran.exit_status, 1);
  EXPECT_THAT(ran.out,
              HasSubstr("FAILED  testdata/histories/sessions_stale.history  3 operations"));
  EXPECT_THAT(ran.out, HasSubstr("\n  read-your-writes: #2 (session 1: ryw_read \"x\" -> 1; ok, "
                                 "index 5, need 4, time 40 to 41) read of key \"x\" what #0"));
}

TEST(CheckCommand, TheSearchFindsAStaleRegister) {
  const Ran ran = RunCheck({File("cas_register_stale.edn")});
  EXPECT_EQ(ran.exit_status, 1);
  EXPECT_THAT(ran.out, HasSubstr("\n  linearizability: of 4 operations"));
  EXPECT_THAT(ran.out, HasSubstr(" fits there:\n    #3 "));
}

TEST(CheckCommand, ASpentBudgetFails) {
  const Ran ran = RunCheck({"--budget=1", "--checks=search", File("cas_register.edn")});
  EXPECT_EQ(ran.exit_status, 1);
  EXPECT_THAT(ran.out,
              HasSubstr("\n  unknown: the search has neither found nor ruled out an order"));
}

TEST(CheckCommand, WhatCannotBeRead) {
  EXPECT_EQ(RunCheck({File("no_such.edn"), File("sessions_stale.history")}).exit_status, 2);
  const std::string path = testing::TempDir() + "/broken.jsonl";
  std::ofstream(path) << "{\"session\": -1}\n";
  const Ran ran = RunCheck({path});
  EXPECT_EQ(ran.exit_status, 2);
  EXPECT_THAT(ran.error, HasSubstr("broken.jsonl: line 1: \"session\" must be an integer from 0 to "
                                   "9223372036854775807, not -1"));
}

std::string Written(const std::string& name, const std::string& text) {
  std::string path = testing::TempDir() + "/" + name;
  std::ofstream(path) << text;
  return path;
}

size_t Occurrences(std::string_view part, std::string_view text) {
  size_t count = 0;
  for (size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
  return count;
}

TEST(CheckCommand, ListsAStaleReadOnce) {
  const Ran ran = RunCheck({File("sessions_stale.history")});
  EXPECT_EQ(Occurrences("read-your-writes: ", ran.out), 1u) << ran.out;
}

TEST(CheckCommand, ExplainsEachWrongReadOnceAndNamesAllGuarantees) {
  const Ran ran = RunCheck({Written("two_reads.history", R"(
{"session": 1, "f": "write", "key": "x", "value": 1, "outcome": "ok", "index": 3, "invoked": 0, "returned": 1}
{"session": 1, "f": "write", "key": "x", "value": 2, "outcome": "ok", "index": 4, "invoked": 2, "returned": 3}
{"session": 2, "f": "ryw_read", "key": "x", "value": 2, "outcome": "ok", "index": 4, "invoked": 4, "returned": 5}
{"session": 2, "f": "ryw_read", "key": "x", "value": 1, "outcome": "ok", "index": 3, "need": 4, "invoked": 6, "returned": 7}
{"session": 1, "f": "ryw_read", "key": "x", "value": 1, "outcome": "ok", "index": 3, "need": 4, "invoked": 8, "returned": 9})")});
  EXPECT_EQ(Occurrences(": #3 (", ran.out), 1u) << ran.out;
  EXPECT_EQ(Occurrences(": #4 (", ran.out), 1u) << ran.out;
  EXPECT_THAT(ran.out, HasSubstr("\n  monotonic reads: "));
  EXPECT_THAT(ran.out, HasSubstr(": also broken by #3\n"));
}

TEST(CheckCommand, AValueThatLooksLikeAnOperationDoesNotMarkIt) {
  const Ran ran = RunCheck({Written("lookalike.edn", R"(
      {:type :invoke, :f :write, :value "#0 (session ", :process 0}
      {:type :ok, :f :write, :value "#0 (session ", :process 0}
      {:type :invoke, :f :write, :value 2, :process 0}
      {:type :ok, :f :write, :value 2, :process 0}
      {:type :invoke, :f :read, :value nil, :process 1}
      {:type :ok, :f :read, :value "#0 (session ", :process 1})")});
  EXPECT_THAT(ran.out, HasSubstr("✖ session 1"));
  EXPECT_EQ(Occurrences("✖", ran.out), 1u) << ran.out;
}

// The register holds 1, but a later read returns nil.
TEST(CheckCommand, AReadOfNilIsJudged) {
  const Ran ran = RunCheck({Written("nil.edn", R"(
      {:type :invoke, :f :write, :value 1, :process 0}
      {:type :ok, :f :write, :value 1, :process 0}
      {:type :invoke, :f :read, :value nil, :process 1}
      {:type :ok, :f :read, :value nil, :process 1})")});
  EXPECT_EQ(ran.exit_status, 1) << ran.out;
  EXPECT_THAT(ran.out, HasSubstr("\n  linearizability: of 2 operations"));
}

struct Wrong {
  std::string_view name;
  std::string_view history;
};

class CheckCommandFinds : public testing::TestWithParam<Wrong> {};

TEST_P(CheckCommandFinds, WhatIsWrong) {
  const Ran ran =
      RunCheck({Written(std::string(GetParam().name), std::string(GetParam().history))});
  EXPECT_EQ(ran.exit_status, 1) << ran.out << ran.error;
}

INSTANTIATE_TEST_SUITE_P(
    Histories, CheckCommandFinds,
    testing::Values(
        Wrong{
            "a_stale_read_by_a_coarse_clock.history",
            R"({"session": 1, "f": "write", "key": "x", "value": 1, "outcome": "ok", "invoked": 0, "returned": 2}
{"session": 1, "f": "write", "key": "x", "value": 2, "outcome": "ok", "invoked": 2, "returned": 4}
{"session": 1, "f": "read", "key": "x", "value": 1, "outcome": "ok", "invoked": 5, "returned": 6})"},
        Wrong{
            "a_lost_write_within_one_moment.history",
            R"({"session": 1, "f": "write", "key": "x", "value": 1, "outcome": "ok", "invoked": 7, "returned": 7}
{"session": 1, "f": "read", "key": "x", "outcome": "ok", "invoked": 7, "returned": 7})"},
        Wrong{"a_cas_that_misses_the_key.edn",
              R"({:process 0 :type :invoke :f :write :value ["x" 1]}
{:process 0 :type :ok :f :write :value ["x" 1]}
{:process 0 :type :invoke :f :cas :value ["x" [2 3]]}
{:process 0 :type :fail :f :cas :value ["x" [2 3]] :error [:key-does-not-exist "no such key"]})"},
        Wrong{"a_write_lost_by_a_process_with_a_large_number.json",
              R"({"process": 140737353852736, "type": "invoke", "f": "write", "value": ["x", 3]}
{"process": 140737353852736, "type": "ok", "f": "write", "value": ["x", 3]}
{"process": 1, "type": "invoke", "f": "read", "value": ["x", null]}
{"process": 1, "type": "ok", "f": "read", "value": ["x", null]})"},
        Wrong{"a_stale_pair.edn", R"({:process 0 :type :invoke :f :write :value [1 2]}
{:process 0 :type :ok :f :write :value [1 2]}
{:process 0 :type :invoke :f :write :value [3 4]}
{:process 0 :type :ok :f :write :value [3 4]}
{:process 0 :type :invoke :f :read :value nil}
{:process 0 :type :ok :f :read :value [1 2]})"}),
    [](const testing::TestParamInfo<Wrong>& wrong) {
      return std::string(wrong.param.name.substr(0, wrong.param.name.find('.')));
    });

TEST(CheckCommand, ListsMayBeEmptyAndContainNil) {
  const Ran ran = RunCheck({Written("lists.edn", R"(
      {:process 0, :type :invoke, :f :txn, :value [[:r 1 nil]]}
      {:process 0, :type :ok, :f :txn, :value [[:r 1 []]]}
      {:process 0, :type :invoke, :f :txn, :value [[:append 1 nil]]}
      {:process 0, :type :ok, :f :txn, :value [[:append 1 nil]]}
      {:process 0, :type :invoke, :f :txn, :value [[:r 1 nil]]}
      {:process 0, :type :ok, :f :txn, :value [[:r 1 [nil]]]})")});
  EXPECT_EQ(ran.exit_status, 0) << ran.out;
}

TEST(CheckCommand, BehindTheChecksStandFiles) {
  const Ran ran =
      RunCheck({"--checks=search", File("cas_register.edn"), File("cas_register_stale.edn")});
  EXPECT_EQ(ran.refused, "");
  EXPECT_EQ(ran.exit_status, 1);
  EXPECT_THAT(ran.out, HasSubstr("ok      testdata/histories/cas_register.edn"));
  EXPECT_THAT(ran.out, HasSubstr("FAILED  testdata/histories/cas_register_stale.edn"));
  EXPECT_EQ(RunCheck({"--checks", "values,search", File("cas_register.edn")}).exit_status, 0);
}

TEST(CheckCommand, WhoIsNoSessionIsTold) {
  const Ran ran = RunCheck({Written("nemesis.edn", R"(
      {:type :info, :f :start, :value nil, :process :nemesis}
      {:type :invoke, :f :write, :value 1, :process 0}
      {:type :invoke, :f :read, :value nil, :process 1}
      {:type :ok, :f :read, :value 1, :process 1}
      {:type :info, :f :pause, :process "w"})")});
  EXPECT_EQ(ran.exit_status, 0) << ran.out;
  EXPECT_THAT(ran.out, HasSubstr("\n    left out: 1 event of process :nemesis\n"));
  EXPECT_THAT(ran.out,
              HasSubstr("\n"
                        "    left out: 1 event of process \"w\", which is not a whole number\n"));
}

TEST(CheckCommand, AnEmptyHistoryIsAnError) {
  for (const char* name : {"empty.edn", "empty.history"}) {
    const Ran ran = RunCheck({Written(name, "\n")});
    EXPECT_EQ(ran.exit_status, 2) << name;
    EXPECT_THAT(ran.error, HasSubstr(std::string(name) + ": it contains no operation")) << name;
  }
  EXPECT_EQ(
      RunCheck({Written("only.edn", "{:type :info, :f :start, :process :nemesis}")}).exit_status,
      2);
}

TEST(CheckCommand, UnknownChecksAreRefused) {
  EXPECT_THAT(RunCheck({"--checks=prayer", File("cas_register.edn")}).refused, HasSubstr("prayer"));
}

// There are twenty indeterminate writes that no read has seen, and a delete may have come after any
// of them. The search must not try all combinations.
TEST(CheckCommand, ManyOpenUpdatesAreSearchedInTime) {
  EXPECT_EQ(RunCheck({"--checks=search", File("many_open_updates.history")}).exit_status, 0);
}

}  // namespace
}  // namespace tidemark
