// Replays transcripts that a test writes, with fake nodes.
#ifndef TIDEMARK_HARNESS_TRANSCRIPT_TESTING_REPLAY_FIXTURE_H_
#define TIDEMARK_HARNESS_TRANSCRIPT_TESTING_REPLAY_FIXTURE_H_

#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "cluster/testing/fake_node_path.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"
#include "harness/transcript/files.h"
#include "harness/transcript/replay.h"

namespace tidemark::transcript {

inline constexpr char kStartThreeNodes[] = R"({"start": ["n1", "n2", "n3"]})";
inline constexpr char kEcho[] =
    R"({"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": 5}})";
inline constexpr char kEchoOk[] =
    R"({"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1, "msg_id": 1, "echo": 5}})";
inline constexpr char kAsk[] =
    R"({"src": "c1", "dest": "n1", "body": {"type": "ask", "msg_id": 2, "peer": "n2", "echo": "q"}})";
inline constexpr char kAskOk[] =
    R"({"src": "n1", "dest": "c1", "body": {"type": "ask_ok", "in_reply_to": 2, "msg_id": 1, "echo": "q", "answered_by": "n2", "at_ms": 2}})";
inline constexpr char kRemind[] =
    R"({"src": "c1", "dest": "n1", "body": {"type": "remind", "msg_id": 3, "ms": 50, "echo": 1}})";
inline constexpr char kRemindOk[] =
    R"({"src": "n1", "dest": "c1", "body": {"type": "remind_ok", "in_reply_to": 3, "msg_id": 1, "echo": 1, "at_ms": 50}})";
inline constexpr char kRemindUnanswered[] =
    R"({"unanswered": {"src": "c1", "dest": "n1", "msg_ids": [3]}})";
inline constexpr char kAskUnanswered[] =
    R"({"unanswered": {"src": "c1", "dest": "n1", "msg_ids": [2]}})";
inline constexpr char kAdvance50[] = R"({"advance_ms": 50})";
inline constexpr char kAdvance49[] = R"({"advance_ms": 49})";

class ReplayTest : public ::testing::Test {
 protected:
  ReplayTest() {
    options_.play_options.node_command = {cluster::FakeNodePath()};
    options_.play_options.scratch_dir = dir_.path();
    options_.play_options.match_mode = MatchMode::kBytes;
    options_.update_command = [](const std::string& path) { return "UPDATE " + path; };
  }

  using Lines = std::vector<std::string>;

  ReplayVerdict Play(const Lines& lines) {
    WriteTranscript(lines);
    result_ = ReplayFile(path_, options_);
    return result_.verdict;
  }
  bool OutputContains(const std::string& part) const { return result_.report_text.contains(part); }

  // Updates the transcript and returns its new lines, which must pass as they are.
  Lines UpdateAndReplay(const Lines& lines) {
    options_.is_update = true;
    EXPECT_EQ(Play(lines), ReplayVerdict::kPassed) << result_.report_text;
    options_.is_update = false;
    const std::string text = *ReadWholeFile(path_);
    EXPECT_EQ(ReplayFile(path_, options_).verdict, ReplayVerdict::kPassed) << text;
    return Split(text);
  }

  void WriteTranscript(const Lines& lines) {
    std::string text;
    for (const std::string& line : lines) text += line + "\n";
    ASSERT_EQ(WriteFileAtomically(path_, text), absl::OkStatus());
  }
  static Lines Split(const std::string& text) {
    Lines lines;
    for (size_t offset = 0; offset < text.size(); offset = text.find('\n', offset) + 1) {
      lines.push_back(text.substr(offset, text.find('\n', offset) - offset));
    }
    return lines;
  }

  cluster::TempDir dir_ = *cluster::TempDir::Create();
  std::string path_ = dir_.path() + "/t.jsonl";
  ReplayOptions options_;
  ReplayResult result_;
};

}  // namespace tidemark::transcript

#endif  // TIDEMARK_HARNESS_TRANSCRIPT_TESTING_REPLAY_FIXTURE_H_
