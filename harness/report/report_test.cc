#include <fstream>
#include <sstream>
#include <string>
#include <string_view>

#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/text/one_line.h"
#include "common/text/testing/saved_forms.h"
#include "common/text/whole_file.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/report/groups.h"
#include "harness/report/mismatch.h"
#include "harness/report/page.h"
#include "harness/report/read_file.h"
#include "harness/report/read_transcript.h"
#include "harness/report/run.h"
#include "harness/report/svg.h"
#include "harness/report/text.h"
#include "harness/report/text_table.h"
#include "harness/report/time_scale.h"

namespace tidemark::report {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

Run StaleRead() {
  absl::StatusOr<report::Run> run = ReadRun("harness/report/testdata/stale_read.jsonl");
  EXPECT_TRUE(run.ok()) << run.status();
  return run.ok() ? *run : Run();
}

TEST(ReadRun, EverySavedFormGivesTheSamePicture) {
  const std::string path = testing::TempDir() + "/saved";
  const auto picture = [&](const std::string& bytes) {
    std::ofstream(path) << bytes;
    const absl::StatusOr<report::Run> run = ReadRun(path);
    return run.ok() ? RenderText(*run) : MessageOf(run.status());
  };
  for (const char* sample :
       {"harness/report/testdata/stale_read.jsonl", "testdata/histories/cas_register_stale.edn",
        "testdata/histories/sessions_stale.history"}) {
    const std::string clean = ReadWholeFile(sample).value();
    const std::string expected = picture(clean);
    ASSERT_THAT(expected, HasSubstr("✖"));
    for (const SavedForm& form : EquivalentSavedForms(clean)) {
      EXPECT_EQ(picture(form.bytes), expected) << sample << ": " << form.name;
    }
  }
}

TEST(Pictures, ShowControlCharactersAsText) {
  std::string text = R"({"note": "@"}
{"start": ["@"]}
{"src": "c@", "dest": "@", "body": {"type": "write", "msg_id": 1, "key": "@", "value": "@"}}
{"src": "@", "dest": "c@", "body": {"type": "@", "in_reply_to": 1, "value": "@"}}
{"note": {"violation": "@", "text": "@"}})";
  for (size_t at = 0; (at = text.find('@')) != text.npos;) {
    text.replace(at, 1, R"(\u001b\u009b\u202e)");
  }
  absl::StatusOr<report::Run> run = ReadTranscript(text);
  ASSERT_TRUE(run.ok()) << run.status();
  run->source = "\xff";
  for (const std::string& picture :
       {RenderText(*run), RenderOperationBars(*run, {0}), RenderSvg(*run), RenderPage(*run)}) {
    EXPECT_EQ(ManyLines(picture), picture);
  }
}

TEST(ReadTranscript, ARecordedRun) {
  const report::Run run = StaleRead();
  EXPECT_TRUE(run.has_times);
  EXPECT_EQ(run.title, "A follower that is cut off answers a session from an old state.");
  ASSERT_EQ(run.lanes.size(), 4u);
  EXPECT_EQ(run.lanes[3].name, "c1");
  EXPECT_FALSE(run.lanes[3].is_node);

  ASSERT_EQ(run.operations.size(), 2u);
  const Operation& write = run.operations[0];
  EXPECT_EQ(write.request_text, R"(write x = "new")");
  EXPECT_EQ(write.invoked_us, 3100);
  EXPECT_EQ(write.returned_us, 5700);
  EXPECT_EQ(write.reply_index, 42u);
  const Operation& read = run.operations[1];
  EXPECT_EQ(read.reply_text, R"("old")");
  EXPECT_THAT(read.read_service.text, testing::StartsWith("served by n3"));
  EXPECT_TRUE(read.is_wrong);
  ASSERT_EQ(run.problems.size(), 1u);
  EXPECT_EQ(run.problems[0].text, "ryw_read x: needed ≥ 42, got 39");
  EXPECT_THAT(run.problems[0].operations, ElementsAre(1));

  // The nodes with a majority need no band of their own.
  ASSERT_EQ(run.fault_bands.size(), 1u);
  EXPECT_EQ(run.fault_bands[0].text, "cut off from n1, n2");
  EXPECT_EQ(run.fault_bands[0].from_us / 1000, 2);
  EXPECT_EQ(run.fault_bands[0].to_us / 1000, 10);
  EXPECT_EQ(run.node_states.size(), 5u);
}

TEST(ReadTranscript, WithoutTimesOnlyTheOrderIsKnown) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"start": ["n1", "n2"]}
{"src": "c1", "dest": "n2", "body": {"type": "read", "msg_id": 7, "key": "x"}}

{"advance_ms": 500}
{"kill": "n2"}
{"src": "n2", "dest": "c1", "body": {"type": "error", "in_reply_to": 7, "code": 20, "text": "no"}})");
  ASSERT_TRUE(run.ok()) << run.status();
  EXPECT_FALSE(run->has_times);
  ASSERT_EQ(run->operations.size(), 1u);
  EXPECT_EQ(run->operations[0].outcome, Operation::Outcome::kFailed);
  EXPECT_EQ(run->operations[0].reply_text, "error 20: no");
  ASSERT_EQ(run->events.size(), 4u);
  EXPECT_EQ(run->events[1].text, "500 ms pass");
  EXPECT_EQ(run->events[2].text, "n2 is killed");
  ASSERT_EQ(run->fault_bands.size(), 1u);
  EXPECT_EQ(run->fault_bands[0].text, "down");
  EXPECT_EQ(run->fault_bands[0].to_us, kNone);
}

TEST(ReadTranscript, WhatIsWrittenByHandMayHavePatterns) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"seed": 7, "start": ["n1", "n2"]}
{"src": "c1", "dest": "n2", "body": {"type": "read", "msg_id": 7, "key": "x"}}
{"src": "n2", "dest": "c1", "body": "<any>"})");
  ASSERT_TRUE(run.ok()) << run.status();
  ASSERT_EQ(run->lanes.size(), 3u);
  EXPECT_TRUE(run->lanes[1].is_node);
  EXPECT_EQ(run->events.size(), 2u);
}

TEST(ReadTranscript, MessagesShowWhoLeads) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"start": ["n1", "n2"]}
{"src": "n1", "dest": "n2", "body": {"type": "append_entries", "term": 3, "prev_index": 4, "commit_index": 9, "entries": [{}]}, "us": [10, 20]})");
  ASSERT_TRUE(run.ok()) << run.status();
  const NodeState& leader = run->node_states[run->node_states.size() - 3];
  EXPECT_TRUE(leader.is_leader);
  EXPECT_EQ(leader.commit_index, 9u);
  const NodeState& follower = run->node_states.back();
  EXPECT_FALSE(follower.is_leader);
  EXPECT_EQ(follower.term, 3u);
  EXPECT_EQ(follower.commit_index, 5u);  // it has no more of what is committed
}

TEST(ReadTranscript, AHeartbeatCommitsOnlyWhatTheFollowerHas) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"start": ["n1", "n2"]}
{"src": "n2", "dest": "n1", "body": {"type": "append_reply", "term": 3, "match_index": 4}}
{"src": "n1", "dest": "n2", "body": {"type": "append_entries", "term": 3, "prev_index": 9, "commit_index": 9, "entries": []}})");
  ASSERT_TRUE(run.ok()) << run.status();
  EXPECT_EQ(run->node_states.back().commit_index, 4u);
}

TEST(ReadTranscript, NothingLastsIntoTheNextTest) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"start": ["n1", "n2"]}
{"src": "n1", "dest": "n2", "body": {"type": "append_entries", "term": 3}, "us": [10, 20]}
{"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 1}, "us": 30}
{"kill": "n2"}
{"advance_ms": 5}
{"note": "test 2 of 2 begins"}
{"src": "n1", "dest": "c1", "body": {"type": "read_ok", "in_reply_to": 1}, "us": 6000}
{"src": "n2", "dest": "n1", "body": {"type": "append_entries", "term": 1}, "us": [7000, 7100]})");
  ASSERT_TRUE(run.ok()) << run.status();
  EXPECT_EQ(run->events[3].kind, "border");
  EXPECT_EQ(run->fault_bands[0].to_us, run->events[3].time_us);
  EXPECT_EQ(run->operations[0].outcome, Operation::Outcome::kIndeterminate);
  EXPECT_EQ(run->node_states.back().term, 1u);
}

TEST(ReadTranscript, ANodeIsKilledAfterItsLastMessage) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"start": ["n1", "n2"]}
{"advance_ms": 5}
{"kill": "n1"}
{"src": "n1", "dest": "n2", "body": {"type": "gossip"}, "us": [5700, 6900]})");
  ASSERT_TRUE(run.ok()) << run.status();
  EXPECT_EQ(run->events[0].time_us, 5701);
  EXPECT_EQ(run->fault_bands[0].from_us, 5701);
}

TEST(ReadTranscript, AServiceIsNoClient) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"start": ["n1"], "services": ["lin-kv"]}
{"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 1}}
{"src": "n1", "dest": "lin-kv", "body": {"type": "read", "msg_id": 1}}
{"src": "lin-kv", "dest": "n1", "body": {"type": "read_ok", "in_reply_to": 1}})");
  ASSERT_TRUE(run.ok()) << run.status();
  EXPECT_EQ(run->lanes[1].name, "lin-kv");
  EXPECT_TRUE(run->lanes[1].is_service);
  EXPECT_EQ(run->operations.size(), 1u);
  EXPECT_THAT(GroupsOf(*run),
              ElementsAre(EventGroup::kClients, EventGroup::kOther, EventGroup::kOther));
}

std::vector<std::string> BandsIn(std::string_view transcript) {
  const report::Run run = ReadTranscript(transcript).value();
  std::vector<std::string> bands;
  bands.reserve(run.fault_bands.size());
  for (const FaultBand& band : run.fault_bands) {
    bands.push_back(Concat(run.lanes[static_cast<size_t>(band.lane)].name, " ", band.from_us / 1000,
                           "-", band.to_us / 1000, ": ", band.text));
  }
  return bands;
}

TEST(ReadTranscript, EntriesAreHeldUntilHealOrARead) {
  EXPECT_THAT(BandsIn(R"({"start": ["n1", "n2", "n3"]}
{"hold_entries": "n2", "until_read": true}
{"hold_entries": "n3"}
{"src": "n1", "dest": "n2", "body": {"type": "append_entries", "entries": []}}
{"src": "n1", "dest": "n2", "body": {"type": "append_entries", "entries": [{}]}}
{"src": "n3", "dest": "c1", "body": {"type": "ryw_read_ok"}}
{"heal": true})"),
              ElementsAre("n2 1-4: gets no entries", "n3 2-6: gets no entries"));
}

TEST(ReadTranscript, HeldLinksAndPausesAreDrawnAtTheNodesOfTheirRoles) {
  EXPECT_THAT(BandsIn(R"({"start": ["n1", "n2"]}
{"roles": ["$L", "$A"]}
{"hold": ["$L", "$A"]}
{"pause": "$L"}
{"overtake": "$A"}
{"resume": "$L"}
{"release": true})"),
              ElementsAre("n2 2-4: messages from n1 are held", "n1 3-5: paused",
                          "n2 4-6: older messages from n1 are held"));
}

TEST(ReadTranscript, ADropOutlastsAPartition) {
  EXPECT_THAT(BandsIn(R"({"start": ["n1", "n2", "n3"]}
{"drop": ["n1", "n2"]}
{"partition": [["n1", "n2", "n3"]]}
{"heal": true})"),
              ElementsAre("n1 1-3: cannot reach n2", "n2 1-3: cannot hear n1"));
}

TEST(ReadTranscript, AFaultRightAfterAnotherOneIsNamedToo) {
  const absl::StatusOr<report::Run> run = ReadTranscript(R"({"start": ["n1", "n2"]}
{"hold": "n1"}
{"partition": [["n2"]]})");
  ASSERT_TRUE(run.ok()) << run.status();
  EXPECT_EQ(run->events.back().text, "partition: n2");
}

TEST(ReadRun, TimesOfAHistoryAreMicrosecondsUnlessThatIsImplausible) {
  const auto end_us = [](int64_t took, int64_t end, TimeUnit unit = TimeUnit::kGuessed) {
    const std::string path = testing::TempDir() + "/times.history";
    const char* const read = R"({"session": 1, "f": "read", "outcome": "ok", "invoked": )";
    std::ofstream(path) << read << R"(0, "returned": )" << took << "}\n"
                        << read << end - took << R"(, "returned": )" << end << "}\n";
    return ReadRun(path, unit).value().end_us();
  };
  EXPECT_EQ(end_us(800, 1'000'000), 1'000'000);
  EXPECT_EQ(end_us(800, 9'000'000'000), 9'000'000'000);
  EXPECT_EQ(end_us(800'000, 9'000'000'000), 9'000'000);
  EXPECT_EQ(end_us(12, 50), 50'000);
  EXPECT_EQ(end_us(12, 50, TimeUnit::kMicros), 50);
  EXPECT_EQ(end_us(800, 2'000, TimeUnit::kMillis), 2'000'000);
}

TEST(ReadTranscript, AValueIsNotTakenForATime) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"src": "c1", "dest": "n1", "body": {"type": "write", "value": {"uk": 1, "us": 2}}})");
  ASSERT_TRUE(run.ok()) << run.status();
  EXPECT_FALSE(run->has_times);
}

TEST(Groups, AHeartbeatOrItsReplyTellsNothingNew) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"start": ["n1", "n2"]}
{"src": "n1", "dest": "n2", "body": {"type": "append_entries", "entries": [{}]}}
{"src": "n1", "dest": "n2", "body": {"type": "append_entries", "entries": []}}
{"src": "n2", "dest": "n1", "body": {"type": "append_reply", "match_index": 1}}
{"src": "n2", "dest": "n1", "body": {"type": "append_reply", "match_index": 1}}
{"src": "n2", "dest": "n1", "body": {"type": "append_reply", "conflict": {}}}
{"src": "n2", "dest": "n1", "body": {"type": "append_entries_res", "success": true}}
{"src": "n2", "dest": "n1", "body": {"type": "forward_write"}}
{"src": "n2", "dest": "n1", "body": {"type": "transfer"}}
{"src": "c1", "dest": "n1", "body": {"type": "ping"}})");
  ASSERT_TRUE(run.ok()) << run.status();
  using enum EventGroup;
  EXPECT_THAT(GroupsOf(*run), ElementsAre(kReplication, kHeartbeats, kReplication, kHeartbeats,
                                          kReplication, kHeartbeats, kForwarded, kOther, kClients));
}

TEST(Groups, AValueDoesNotTurnItsEntryIntoAHeartbeat) {
  const absl::StatusOr<report::Run> run = ReadTranscript(
      R"({"start": ["n1", "n2"]}
{"src": "n1", "dest": "n2", "body": {"type": "append_entries", "entries": [{"entries": []}]}})");
  ASSERT_TRUE(run.ok()) << run.status();
  EXPECT_THAT(GroupsOf(*run), ElementsAre(EventGroup::kReplication));
}

TEST(Mismatch, ColoursAndCaretsMarkTheSameParts) {
  for (const char* report :
       {"a:1: x\n  expected  [\"é\", 12]\n                  ^^\n  actual    [\"é\"]\n  differs   "
        "y\n\n  0 ms  z\n",
        "a:1: x\n  expected  [\"é\", \033[31m12\033[0m]\n  actual    [\"é\"]\n"}) {
    const std::vector<DiffLine> diff = ParseDiffLines(report);
    ASSERT_EQ(diff.size(), 2u);
    EXPECT_EQ(diff[0].label, "expected");
    EXPECT_THAT(diff[0].parts, ElementsAre("[\"é\", ", "12", "]"));
    EXPECT_THAT(diff[1].parts, ElementsAre("[\"é\"]"));
  }
}

TEST(Timeline, FoldsIdleTimeAndWidensOperations) {
  constexpr int64_t kHour = 3'600'000'000;
  const TimeScale timeline({0, 1000}, {{kHour, kHour + 20, 100}});
  EXPECT_GT(timeline.XOf(1000), 10);
  EXPECT_LT(timeline.XOf(kHour), 100);
  EXPECT_NEAR(timeline.width() - timeline.XOf(kHour), 100, 0.01);
  ASSERT_EQ(timeline.IdleSpans().size(), 1u);
  EXPECT_EQ(timeline.IdleSpans()[0].from_us, 1000);
}

TEST(ReadTranscript, WhatCannotBeRead) {
  const struct {
    std::string_view text;
    std::string_view error;
  } kCases[] = {
      {"\n{]", "2: "},
      {"[]", "1: expected an object"},
      {"{}", "1: an empty object is no directive"},
      {R"({"src": 1})", "1: \"src\" must be a string"},
      {R"({"src": "c1"})", "1: \"dest\" must be a string"},
      {R"({"src": "c1", "dest": "n1"})", "1: \"body\" must be an object"},
      {R"({"src": "c1", "dest": "n1", "body": {}, "us": [5, 4]})", "1: \"us\" must be a time"},
      {R"({"src": "c1", "dest": "n1", "body": {}, "us": "now"})", "1: \"us\" must be a time"},
      {R"({"advance_ms": -1})", "1: \"advance_ms\" must be a number from 0"},
      {R"({"start": [1]})", "1: \"start\" must be a list of names"},
      {R"({"partition": 5})", "1: \"partition\" must be a list of lists of nodes"},
      {R"({"partition": [5]})", "1: \"partition\" must be a list of lists of nodes"},
      {R"({"drop": ["n1"]})", "1: \"drop\" must be two nodes"},
      {R"({"note": {"cut": [1]}})", "1: a link must be two names"},
  };
  for (const auto& one : kCases) {
    const absl::StatusOr<report::Run> run = ReadTranscript(one.text);
    ASSERT_FALSE(run.ok()) << one.text;
    EXPECT_THAT(MessageOf(run.status()), HasSubstr(std::string(one.error))) << one.text;
  }
}

TEST(ReadRun, FilesThatCannotBeDrawn) {
  EXPECT_FALSE(ReadRun("no_such_file").ok());
  const std::string path = testing::TempDir() + "/empty.jsonl";
  std::ofstream(path) << "{\"advance_ms\": 1}\n";
  EXPECT_THAT(MessageOf(ReadRun(path).status()), HasSubstr("there is nothing to draw"));
  std::ofstream(path) << "{\"f\": \"read\"}\n";
  EXPECT_THAT(MessageOf(ReadRun(path).status()), HasSubstr("empty.jsonl: line 1"));
}

TEST(Histories, AViolationNamesItsOperations) {
  const absl::StatusOr<report::Run> run = ReadRun("testdata/histories/sessions_stale.history");
  ASSERT_TRUE(run.ok()) << run.status();
  ASSERT_FALSE(run->problems.empty());
  EXPECT_THAT(run->problems[0].operations, testing::Contains(2));
  EXPECT_TRUE(run->operations[2].is_wrong);
  const std::string drawn =
      RenderOperationBars(*run, FindRelatedOperations(*run, run->problems[0], 10));
  EXPECT_THAT(drawn, HasSubstr("✖ session 1"));
  EXPECT_THAT(drawn, HasSubstr("├"));
}

TEST(Run, AWindowKeepsWhatItsNumbersReferTo) {
  const report::Run part = SliceByTime(StaleRead(), 7000, 9000);
  ASSERT_EQ(part.operations.size(), 1u);
  EXPECT_THAT(part.problems[0].operations, ElementsAre(0));
  // Each node still has the state that it had at the beginning.
  ASSERT_EQ(part.node_states.size(), 3u);
  EXPECT_EQ(part.node_states[0].commit_index, 42u);
  EXPECT_EQ(part.node_states[0].time_us, 7000);
}

TEST(Texts, AShapeIsStoredOnce) {
  TextTable texts;
  const TextTable::EncodedText first = texts.Encode("term 12 of n3, 0fb1b2687ff9871f");
  const TextTable::EncodedText second = texts.Encode("term 7 of n1, 0fb1b2687ff9871f");
  EXPECT_EQ(first.template_index, second.template_index);
  EXPECT_EQ(texts.strings()[first.template_index], "term \x01 of \x01, \x01");
  EXPECT_EQ(first.words, "12 n3 ~0");
  EXPECT_EQ(second.words, "7 n1 ~0");
}

TEST(Page, NothingInARunCanEndItsScript) {
  report::Run run = StaleRead();
  run.title = "</script><b>";
  const std::string page = RenderPage(run);
  EXPECT_THAT(page, HasSubstr(R"(\u003c/script>\u003cb>)"));
  EXPECT_THAT(page, Not(HasSubstr("http:")));
  EXPECT_THAT(page, Not(HasSubstr("https:")));
}

TEST(Page, ALargeRunIsCutAroundItsViolation) {
  report::Run run = StaleRead();
  const Event event = run.events.back();
  for (int i = 0; i < 100'000; ++i) {
    run.events.push_back(event);
    run.events.back().time_us = run.events.back().sent_us = 20'000 + i * 10;
    run.events.back().text = Concat("event ", i);
  }
  constexpr size_t kMax = 300'000;
  const std::string page = RenderPage(run, kMax);
  EXPECT_LE(page.size(), kMax);
  EXPECT_THAT(page, HasSubstr("Only a part of the run is shown"));
  EXPECT_THAT(page, HasSubstr("needed ≥ 42, got 39"));
}

TEST(Text, ArrowsBetweenColumns) {
  const std::string text = RenderText(StaleRead());
  EXPECT_THAT(text, HasSubstr("✖ read-your-writes: ryw_read x: needed ≥ 42, got 39\n"));
  EXPECT_THAT(text, HasSubstr("     4.300   ●─────▶     ┊     "));
  EXPECT_THAT(text, HasSubstr("c1 → n3  ryw_read x, needs ≥ 42\n"));
  EXPECT_THAT(text, HasSubstr("×"));
}

TEST(Text, LabelsEachOfSeveralMessagesAtOneMomentWithItsOwnContent) {
  const absl::StatusOr<report::Run> run = ReadTranscript(R"({"start": ["n1"]}
{"src": "c1", "dest": "n1", "us": 5, "body": {"type": "write", "msg_id": 1, "key": "x", "value": 1}}
{"src": "c1", "dest": "n1", "us": 5, "body": {"type": "read", "msg_id": 2, "key": "y"}}
{"src": "n1", "dest": "c1", "us": 9, "body": {"type": "error", "in_reply_to": 2, "code": 11}}
{"src": "n1", "dest": "c1", "us": 9, "body": {"type": "write_ok", "in_reply_to": 1}})");
  ASSERT_TRUE(run.ok()) << run.status();
  for (const char* label :
       {"n1  write x = 1\n", "n1  read y\n", "c1  error 11\n", "c1  write_ok\n"}) {
    EXPECT_THAT(RenderText(*run), HasSubstr(label));
  }
}

TEST(Text, EqualRequestsAtOneMomentEachShowTheIndexThatTheyNeed) {
  const std::string text = RenderText(ReadTranscript(R"({"start": ["n1"]}
{"src": "c1", "dest": "n1", "us": 5, "body": {"type": "ryw_read", "msg_id": 1, "key": "x", "last_write_index": 3}}
{"src": "c1", "dest": "n1", "us": 5, "body": {"type": "ryw_read", "msg_id": 2, "key": "x", "last_write_index": 7}})")
                                          .value());
  EXPECT_THAT(text, HasSubstr("ryw_read x, needs ≥ 3\n"));
  EXPECT_THAT(text, HasSubstr("ryw_read x, needs ≥ 7\n"));
}

TEST(Text, WordsAboutANodeNameTheNodeOnce) {
  report::Run run = ReadTranscript(R"({"start": ["n1"]})").value();
  run.events = {{.from = 0, .to = 0, .text = "n1 is killed"},
                {.from = 0, .to = 0, .text = "disk full"},
                {.text = "5 ms pass"}};
  for (const char* label : {"  n1 is killed\n", "  n1: disk full\n", "  5 ms pass\n"}) {
    EXPECT_THAT(RenderText(run), HasSubstr(label));
  }
}

TEST(Svg, ShowsTheSame) {
  const std::string svg = RenderSvg(StaleRead());
  for (const char* text : {"leads term 2", "cut off from n1, n2", "≥ 42", "token 42",
                           "needed ≥ 42, got 39", "</svg>"}) {
    EXPECT_THAT(svg, HasSubstr(text));
  }
}

TEST(Svg, APartInWhichNothingHappens) {
  const std::string svg = RenderSvg(SliceByTime(StaleRead(), 900'000, 950'000));
  EXPECT_THAT(svg, HasSubstr(">900.0 ms<"));
  EXPECT_THAT(svg, Not(HasSubstr(">-")));
}

}  // namespace
}  // namespace tidemark::report
