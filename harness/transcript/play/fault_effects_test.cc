// Tests which faults and expected silences get a warning because they check nothing.
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "common/json/json.h"
#include "gtest/gtest.h"
#include "harness/transcript/testing/replay_fixture.h"

namespace tidemark::transcript {
namespace {

class FaultEffectsTest : public ReplayTest {
 protected:
  static constexpr char kDrop[] = R"({"drop": ["n1", "n2"]})";
  static constexpr char kOtherDrop[] = R"({"drop": ["n1", "n3"]})";
  static constexpr char kDelay[] = R"({"delay_ms": 5, "link": ["n1", "n2"]})";
  static constexpr char kOtherDelay[] = R"({"delay_ms": 5, "link": ["n1", "n3"]})";
  static constexpr char kHold[] = R"({"hold": ["n1", "n2"]})";
  static constexpr char kHoldEntries[] = R"({"hold_entries": "n2"})";
  static constexpr char kHeal[] = R"({"heal": true})";
  static constexpr char kKill[] = R"({"kill": "n1"})";
  static constexpr char kPause[] = R"({"pause": "n3"})";

  // Returns a line that makes n1 send a message.
  static std::string To(const std::string& node, const std::string& body = R"("type": "rumour")") {
    const std::string line =
        Concat(R"({"src": "n1", "dest": ")", node, R"(", "body": {)", body, "}}");
    const std::string say =
        Concat(R"({"src": "c1", "dest": "n1", "body": {"type": "say", "line": )",
               json::Json::String(line).ToMessageText(), "}}");
    return Concat(R"({"raw": )", json::Json::String(say).ToMessageText(), R"(, "to": "n1"})");
  }

  PlaybackResult PlayAfter(const std::string& start, const Lines& lines) const {
    const std::string text = Concat(start, "\n", absl::StrJoin(lines, "\n"));
    return transcript::Play(ParseScript(text).value(), options_.play_options);
  }

  // The transcript must pass. Returns the lines that get a warning.
  Lines Warned(const Lines& lines, const std::string& start = kStartThreeNodes) const {
    const PlaybackResult played = PlayAfter(start, lines);
    EXPECT_TRUE(played.run_status.ok() && !played.mismatch);
    Lines warned;
    for (const Warning& warning : played.warnings) {
      warned.push_back(lines.at(warning.line_number - 2));
    }
    return warned;
  }
};

TEST_F(FaultEffectsTest, ADelayIsReplacedOnlyByADelayOfItsLinkOrOfAllLinks) {
  EXPECT_EQ(Warned({kDelay, kOtherDelay, kHeal, To("n2"), To("n3")}), Lines{});
  EXPECT_EQ(Warned({kDelay, R"({"delay_ms": 6, "link": ["n1", "n2"]})", To("n2")}), Lines{kDelay});
  EXPECT_EQ(Warned({kDelay, R"({"delay_ms": 1})", To("n2")}), Lines{kDelay});
}

TEST_F(FaultEffectsTest, ACutOutlastsAFaultOfAnotherKind) {
  for (const char* cut : {kDrop, kHold, R"({"partition": [["n2"]]})"}) {
    EXPECT_EQ(Warned({cut, kDelay, To("n2")}), Lines{});
  }
}

TEST_F(FaultEffectsTest, OnlyMessagesDuringTheFaultCount) {
  EXPECT_EQ(Warned({To("n2"), kAdvance50, kDrop, kAdvance50}), Lines{kDrop});
  EXPECT_EQ(Warned({kDrop, kAdvance50, kHeal, To("n2")}), Lines{kDrop});
  EXPECT_EQ(Warned({kDrop, To("n2"), kHeal}), Lines{});
  EXPECT_EQ(Warned({To("n2"), kDrop, kAdvance50}), Lines{}) << "the message was under way";
}

TEST_F(FaultEffectsTest, AHoldOfEntriesThatAReadHasEndedGetsNoCreditForTheNextHold) {
  const std::string first = R"({"hold_entries": "n2", "until_read": true})";
  // The hold ends once the node has reacted to the read.
  const std::string answer = R"({"src": "c1", "dest": "n2", "body": {"type": "echo"}})"
                             "\n"
                             R"({"src": "n2", "dest": "c1", "body": "<any>"})";
  const std::string read = R"({"src": "c1", "dest": "n2", "body": {"type": "ryw_read"}})";
  EXPECT_EQ(Warned({first, read, answer, R"({"advance_ms": 5000})", kHoldEntries,
                    To("n2", R"("type": "rumour", "entries": [1])"), kAdvance50}),
            Lines{first});
}

TEST_F(FaultEffectsTest, AHoldOfEntriesTouchesASnapshotButNoHeartbeat) {
  EXPECT_EQ(Warned({kHoldEntries, To("n2", R"("type": "install_snapshot")"), kAdvance50}), Lines{});
  EXPECT_EQ(Warned({kHoldEntries, To("n2", R"("type": "rumour", "entries": [])"), kAdvance50}),
            Lines{kHoldEntries});
}

TEST_F(FaultEffectsTest, OnlyCutsThatBeginTogetherCountAsOne) {
  for (const char* cut : {kDrop, kHold, R"({"partition": [["n2"]]})"}) {
    EXPECT_EQ(Warned({cut, kOtherDrop, To("n3")}), Lines{});
    EXPECT_EQ(Warned({cut, kAdvance50, kOtherDrop, To("n3")}), Lines{cut});
  }
  EXPECT_EQ(Warned({kDelay, kOtherDrop, To("n3")}), Lines{kDelay});
  EXPECT_EQ(Warned({kDrop, kOtherDelay, To("n3")}), Lines{kDrop});
}

TEST_F(FaultEffectsTest, AKillHasAnEffectIfARestartOrAnExpectedSilenceFollows) {
  EXPECT_EQ(Warned({kKill}), Lines{kKill});
  EXPECT_EQ(Warned({kKill, R"({"restart": "n1"})"}), Lines{});
  EXPECT_EQ(Warned({kRemind, kKill, kPause, kRemindUnanswered}), Lines{kPause});
}

TEST_F(FaultEffectsTest, APauseNeedsTimeButNoMessage) {
  EXPECT_EQ(Warned({kPause, kAdvance50}), Lines{});
}

TEST_F(FaultEffectsTest, ADirectiveThatSendsNothingGivesAFaultNoEffect) {
  for (const char* line : {R"({"note": 1})", R"({"in_turn": true})", R"({"show": "raft"})",
                           R"({"any_order": false})", R"({"redact": {"body.x": "<any>"}})"}) {
    EXPECT_EQ(Warned({kPause, line}), Lines{kPause}) << line;
  }
  const std::string never = R"({"never": {"src": "n1", "...": "<any>"}})";
  EXPECT_EQ(Warned({kPause, never}), (Lines{never, kPause}));
}

TEST_F(FaultEffectsTest, ACutNeedsNoMessageIfTheTranscriptAwaitsACandidate) {
  EXPECT_EQ(Warned({kHold, To("n2"), kAdvance50, kOtherDrop, R"({"await": ["n1", "n2"]})"}),
            Lines{});
}

TEST_F(FaultEffectsTest, ATranscriptThatFailsAtItsEndGetsAllWarnings) {
  const PlaybackResult played =
      PlayAfter(kStartThreeNodes, {kOtherDrop, kRemind, kAsk, kRemindUnanswered});
  EXPECT_TRUE(played.mismatch);
  EXPECT_EQ(played.warnings.size(), 1u);
}

TEST_F(FaultEffectsTest, ATranscriptThatFailsEarlyGetsWarningsOnlyForFaultsThatHaveEnded) {
  const PlaybackResult played =
      PlayAfter(kStartThreeNodes, {kOtherDrop, kHeal, kDrop, kEcho, kAskOk, To("n2")});
  ASSERT_EQ(played.warnings.size(), 1u);
  EXPECT_EQ(played.warnings[0].line_number, 2);
}

TEST_F(FaultEffectsTest, ACancelledTranscriptGetsNoSuchWarning) {
  options_.play_options.is_cancelled = [] { return true; };
  const PlaybackResult played =
      PlayAfter(kStartThreeNodes, {kDrop, R"({"in_turn": true})", kRemind, kEcho});
  EXPECT_EQ(played.run_status.code(), absl::StatusCode::kCancelled);
  EXPECT_TRUE(played.warnings.empty());
}

TEST_F(FaultEffectsTest, AViolationThatOnlyTheLastCheckFindsGetsNoSuchWarning) {
  // The write is refused after its value has been read.
  const Lines lines = {
      R"({"check": "lin-kv"})",
      kDrop,
      R"({"src": "c1", "dest": "n1", "wait_ms": 1, "body": {"type": "write", "msg_id": 1, "key": 1, "value": 1}})",
      R"({"src": "c2", "dest": "n1", "wait_ms": 1, "body": {"type": "read", "msg_id": 1, "key": 1}})",
      To("c2", R"("type": "read_ok", "in_reply_to": 1, "value": 1)"),
      kAdvance50,
      To("c1", R"("type": "error", "in_reply_to": 1, "code": 11)"),
      kAdvance50};
  const PlaybackResult played = PlayAfter(kStartThreeNodes, lines);
  EXPECT_EQ(played.stop_line, 1 + lines.size());
  EXPECT_TRUE(played.mismatch && played.mismatch->kind == Mismatch::Kind::kViolation);
  EXPECT_TRUE(played.warnings.empty());
}

TEST_F(FaultEffectsTest, ARequestIsOvertakenOnlyByTheFirstFaultWithinASecond) {
  options_.play_options.continues_after_mismatch = true;
  const auto overtakers = [this](Lines lines) {
    lines.insert(lines.begin(),
                 R"({"src": "c1", "dest": "n1", "body": {"type": "unknown", "msg_id": 1}})");
    Lines faults;
    for (const InterruptedRequest& one : PlayAfter(kStartThreeNodes, lines).interrupted_requests) {
      faults.push_back(lines.at(one.fault_line - 1));
    }
    return faults;
  };
  EXPECT_EQ(overtakers({kHeal, kDelay, R"({"advance_ms": 999})", kDrop, kPause}), Lines{kDrop});
  EXPECT_EQ(overtakers({R"({"advance_ms": 1000})", kDrop}), Lines{});
  EXPECT_EQ(overtakers({R"({"close_stdin": "n1"})", kDrop}), Lines{}) << "the request was lost";
}

}  // namespace
}  // namespace tidemark::transcript
