#include "client_cli/local/session_transcript.h"

#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <fstream>
#include <sstream>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

constexpr char kAsked[] = R"({"src": "c1", "dest": "n1", "body": {"type": "read", "msg_id": 7}})";
constexpr char kAnswered[] =
    R"({"src": "n1", "dest": "c1", "body": {"type": "read_ok", "in_reply_to": 7}})";

Time Ms(int64_t ms) { return Time() + Duration::Millis(ms); }

cluster::NodeOutput Said(int64_t ms, std::string text) {
  return cluster::OutputLine{Ms(ms), "n1", "c1", std::move(text)};
}

cluster::NodeOutput Ended(int64_t ms, cluster::ExitStatus status) {
  return cluster::NodeExit{Ms(ms), "n1", status};
}

std::string FileText(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

class SessionTranscriptTest : public ::testing::Test {
 protected:
  void SetUp() override {
    unlink(path_.c_str());
    transcript_.Begin({"n1"}, 5, Duration::Millis(1));
  }

  const std::string path_ = Concat(::testing::TempDir(), "/session.jsonl");
  absl::Status harness_;
  SessionTranscript transcript_{{}, [this](std::string_view lines) -> absl::StatusOr<std::string> {
                                  if (!harness_.ok()) return harness_;
                                  return std::string(lines);
                                }};
  const std::string begin_ =
      "{\"note\": \"A session of client_cli\"}\n{\"start\": [\"n1\"], \"seed\": 5}\n";
};

TEST_F(SessionTranscriptTest, HasTheTimesThatAReplayNeeds) {
  transcript_.OnCommandTyped("read x");
  transcript_.OnTimeAdvanced();
  transcript_.OnMessageSent(Ms(20), "n1", kAsked);
  transcript_.OnNodeOutput(Said(25, kAnswered));
  transcript_.AddDirective(Ms(25), R"({"heal": true})");
  transcript_.OnTimeAdvanced();  // the rest of what was due at this moment
  transcript_.AddDirective(Ms(25), R"({"heal": true})");
  EXPECT_EQ(*transcript_.Text(), Concat(begin_, R"({"advance_ms": 20}

{"note": "read x"}
)",
                                        kAsked, "\n", kAnswered, "\n", R"({"heal": true}
{"advance_ms": 0}
{"heal": true}
)"));
}

TEST_F(SessionTranscriptTest, EndsWithTheHarness) {
  harness_ = absl::NotFoundError("no harness");
  EXPECT_EQ(transcript_.StartRecordingTo(path_), harness_);
  harness_ = absl::OkStatus();
  ASSERT_TRUE(transcript_.StartRecordingTo(path_).ok()) << "the first attempt has left no file";
  harness_ = absl::UnavailableError("it was killed");
  transcript_.OnMessageSent(Ms(0), "n1", kAsked);
  EXPECT_EQ(transcript_.TakeFailure(), Concat("the recording of this session in ", path_,
                                              " is incomplete and has ended: it was killed"));
  EXPECT_EQ(FileText(path_), begin_);
}

TEST_F(SessionTranscriptTest, NamesTheRequestsWithoutAnAnswer) {
  const std::string lines = Concat(begin_, kAsked, "\n");
  ASSERT_TRUE(transcript_.StartRecordingTo(path_).ok());
  transcript_.OnMessageSent(Ms(0), "n1", kAsked);
  EXPECT_EQ(FileText(path_), lines);
  transcript_.FinishFile();
  EXPECT_EQ(FileText(path_),
            lines + "{\"unanswered\": {\"src\": \"c1\", \"dest\": \"n1\", \"msg_ids\": [7]}}\n");
}

TEST_F(SessionTranscriptTest, ANodeThatSomebodyKillsIsKilledBeforeItWouldSpeakAgain) {
  transcript_.OnNodeOutput(Ended(50, {0, SIGKILL}));
  EXPECT_EQ(*transcript_.Text(), begin_ + "{\"advance_ms\": 49}\n{\"kill\": \"n1\"}\n");
  transcript_.OnNodeOutput(Ended(60, {3, 0}));
  EXPECT_TRUE(transcript_.Text()->ends_with("{\"exit\": {\"node\": \"n1\", \"status\": 3}}\n"));
}

TEST_F(SessionTranscriptTest, AFileThatHasTakenThePlaceOfTheRecordingGetsNoCaptures) {
  ASSERT_TRUE(transcript_.StartRecordingTo(path_).ok());
  const std::string other = R"({"src": "n1", "dest": "c1", "body": {"commit_index": 3}}
{"src": "c1", "dest": "n1", "body": {"last_write_index": 3}}
)";
  unlink(path_.c_str());
  std::ofstream(path_) << other;
  transcript_.FinishFile();
  EXPECT_EQ(FileText(path_), other);
}

TEST_F(SessionTranscriptTest, IsWrittenToANewFileOnly) {
  std::ofstream(path_) << "mine";
  EXPECT_EQ(transcript_.StartRecordingTo(path_).message(),
            path_ + " exists already: choose another name");
  EXPECT_EQ(FileText(path_), "mine");
  EXPECT_EQ(transcript_.StartRecordingTo("/no/such/folder").message(),
            "cannot write /no/such/folder: No such file or directory");
  unlink(path_.c_str());
  EXPECT_TRUE(transcript_.StartRecordingTo(path_).ok());
  EXPECT_EQ(transcript_.StartRecordingTo(path_ + "2").message(),
            "this session is being recorded already, from its beginning, in " + path_);
}

TEST_F(SessionTranscriptTest, SaysOnceThatTheDiskIsFull) {
  signal(SIGXFSZ, SIG_IGN);
  rlimit before;
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &before), 0);
  ASSERT_TRUE(transcript_.StartRecordingTo(path_).ok());
  const rlimit small = {begin_.size() + 10, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &small), 0);
  transcript_.OnMessageSent(Ms(0), "n1", kAsked);
  transcript_.OnNodeOutput(Said(0, kAnswered));
  ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &before), 0);
  EXPECT_EQ(transcript_.TakeFailure(), Concat("the recording of this session in ", path_,
                                              " is incomplete and has ended: File too large"));
  EXPECT_EQ(transcript_.TakeFailure(), "");
  EXPECT_TRUE(transcript_.has_failed());
  EXPECT_TRUE(transcript_.Text()->ends_with(Concat(kAnswered, "\n")));
}

TEST(SessionTranscript, ALongSessionIsNotRemembered) {
  SessionTranscript transcript({}, nullptr, /*max_bytes=*/200);
  transcript.Begin({"n1"}, 5, Duration::Millis(1));
  EXPECT_TRUE(transcript.Text().ok());
  for (int i = 0; i < 3; ++i) transcript.OnMessageSent(Ms(0), "n1", kAsked);
  EXPECT_TRUE(absl::IsFailedPrecondition(transcript.Text().status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(transcript.StartRecordingTo("unused")));
}

}  // namespace
}  // namespace tidemark::cli
