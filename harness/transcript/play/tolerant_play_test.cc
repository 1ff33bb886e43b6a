// Tests how far a transcript is played for an update: past missing lines, and on to late answers.
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/transcript/player.h"
#include "harness/transcript/testing/replay_fixture.h"

namespace tidemark::transcript {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class TolerantPlayTest : public ReplayTest {
 protected:
  TolerantPlayTest() {
    options_.play_options.continues_after_mismatch = true;
    options_.play_options.records_trace = true;
  }

  PlaybackResult Playing(const Lines& lines) const {
    return transcript::Play(ParseScript(absl::StrJoin(lines, "\n")).value(), options_.play_options);
  }

  // Returns all that the nodes have said.
  Lines Heard(const Lines& lines) const {
    Lines heard;
    for (const TranscriptMessage& exchange : Playing(lines).trace) {
      if (exchange.kind == TranscriptMessage::Kind::kFromNode) heard.push_back(exchange.text);
    }
    return heard;
  }
};

TEST_F(TolerantPlayTest, AMissingLineIsSkippedOnlyWithBothOptions) {
  for (const bool tolerant : {false, true}) {
    for (const bool skips : {false, true}) {
      options_.play_options.continues_after_mismatch = tolerant;
      options_.play_options.skips_missing_lines = skips;
      EXPECT_EQ(!Playing({kStartThreeNodes, kEchoOk}).mismatch, tolerant && skips)
          << tolerant << skips;
    }
  }
}

TEST_F(TolerantPlayTest, ARequestThatIsRepeatedAfterARestartIsAwaited) {
  EXPECT_THAT(Heard({kStartThreeNodes, kRemind, R"({"restart": "n1"})", kRemind}),
              ElementsAre(HasSubstr("remind_ok")));
}

TEST_F(TolerantPlayTest, AForbiddenMessageEndsTheWaitForLateAnswers) {
  EXPECT_THAT(
      Heard({kStartThreeNodes, R"({"never": {"src": "n1", "...": "<any>"}})", kRemind,
             R"({"src": "c1", "dest": "n1", "body": {"type": "remind", "msg_id": 4, "ms": 100}})"}),
      ElementsAre(kRemindOk));
}

TEST_F(TolerantPlayTest, AMessageToAPlayedPeerEndsTheWaitForLateAnswers) {
  EXPECT_THAT(
      Heard(
          {R"({"start": ["n1"], "nodes": ["n1", "n2"]})", kRemind,
           R"({"src": "c1", "dest": "n1", "body": {"type": "gossip", "msg_id": 4, "every_ms": 10}})"}),
      ElementsAre(HasSubstr("gossip_ok"), HasSubstr("rumour")));
}

}  // namespace
}  // namespace tidemark::transcript
