// Transcripts as people save them are replayed like clean ones, and keep their form when they
// change.
#include "common/text/testing/saved_forms.h"

#include <optional>
#include <string>
#include <vector>

#include "common/base/concat.h"
#include "common/text/one_line.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"
#include "harness/transcript/testing/replay_fixture.h"
#include "harness/transcript/update/changes.h"
#include "harness/transcript/update/pending_update.h"

namespace tidemark::transcript {
namespace {

constexpr char kOtherEchoOk[] =
    R"({"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1, "msg_id": 1, "echo": 6}})";

class SavedTranscriptTest : public ReplayTest {
 protected:
  ReplayVerdict Replay(const std::string& bytes) {
    EXPECT_EQ(WriteFileAtomically(path_, bytes), absl::OkStatus());
    result_ = ReplayFile(path_, options_);
    return result_.verdict;
  }

  // Returns what --update makes of the file, and expects the same of a review.
  std::string Accepted(const std::string& bytes) {
    options_.is_update = false;
    options_.saves_pending_update = true;
    EXPECT_EQ(Replay(bytes), ReplayVerdict::kMismatch);
    const PendingUpdate pending = LoadPendingUpdate(path_).value();
    EXPECT_EQ(ApplyDecisions(pending, std::vector(9, Decision::kAccept)), absl::OkStatus());
    const std::string reviewed = ReadWholeFile(path_).value();
    options_.is_update = true;
    EXPECT_EQ(Replay(bytes), ReplayVerdict::kPassed) << result_.report_text;
    EXPECT_EQ(ReadWholeFile(path_).value(), reviewed);
    return reviewed;
  }
};

TEST_F(SavedTranscriptTest, EveryFormGivesTheSameResult) {
  const std::string right = Concat(kStartThreeNodes, "\n", kEcho, "\n", kEchoOk, "\n");
  for (const SavedForm& form : EquivalentSavedForms(right)) {
    EXPECT_EQ(Replay(form.bytes), ReplayVerdict::kPassed)
        << form.name << ": " << result_.report_text;
  }
  for (const SavedForm& form : WideEncodedForms(right)) {
    EXPECT_EQ(Replay(form.bytes), ReplayVerdict::kUnreadable) << form.name;
    EXPECT_TRUE(OutputContains(":1: the text is " + form.name.substr(0, 6))) << result_.report_text;
  }
  const std::string wrong = Concat(kStartThreeNodes, "\n", kEcho, "\n", kOtherEchoOk, "\n");
  Replay(wrong);
  const std::string report = result_.report_text;
  for (const SavedForm& form : EquivalentSavedForms(wrong)) {
    EXPECT_EQ(Replay(form.bytes), ReplayVerdict::kMismatch) << form.name;
    if (!form.name.contains("empty lines")) {
      EXPECT_EQ(result_.report_text, report) << form.name;
    }
  }
}

TEST_F(SavedTranscriptTest, ChangesKeepTheMarkTheLineEndsAndAllOtherLines) {
  for (const std::string end : {"\n", "\r\n", "\r"}) {
    const std::string head =
        Concat("\uFEFF", kStartThreeNodes, " \t", end, " ", end, "\uFEFF", kEcho, " ");
    const std::string tail = Concat(R"({"note": "n"})", " ", end.back() == '\n' ? "\n" : end);
    EXPECT_EQ(Accepted(Concat(head, end, kOtherEchoOk, end, tail)),
              Concat(head, end, kEchoOk, end, tail));
    EXPECT_EQ(Accepted(head), Concat(head, end, kEchoOk));
  }
}

TEST(SavedTranscript, TheMarkStaysFirst) {
  EXPECT_EQ(ApplyChanges("\uFEFFa\r\nb\r\n", {{0, std::nullopt, "x"}, {1, "a", std::nullopt}}),
            "\uFEFFx\r\nb\r\n");
}

// As when git converts both files between a replay and its review.
TEST_F(SavedTranscriptTest, PendingChangesSurviveAnotherForm) {
  for (const SavedForm& form : EquivalentSavedForms("a\nb\n")) {
    if (form.name.contains("empty lines") || form.name.starts_with("joined")) {
      continue;
    }
    ASSERT_EQ(WriteFileAtomically(path_, form.bytes), absl::OkStatus());
    const std::string file = SavePendingUpdate(path_, "a\nb\n", "a\nb\nc\n").value();
    ASSERT_EQ(WriteFileAtomically(file, "\uFEFF" + ReadWholeFile(file).value()), absl::OkStatus());
    EXPECT_EQ(ApplyDecisions(LoadPendingUpdate(path_).value(), {Decision::kAccept}),
              absl::OkStatus());
    EXPECT_TRUE(ReadWholeFile(path_).value().starts_with(form.bytes)) << form.name;
  }
}

TEST_F(SavedTranscriptTest, ANodeMayEndItsLinesInBlanksToo) {
  const std::string answer = R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 1}})";
  options_.play_options.uses_real_clock = true;
  options_.play_options.line_timeout = Duration::Millis(60'000);
  options_.play_options.node_command = {
      "/bin/sh", "-c", Concat("read -r _; printf '%s \\r\\n' '", answer, "'; cat >&2")};
  EXPECT_EQ(Play({kEcho, answer}), ReplayVerdict::kPassed) << result_.report_text;
}

TEST_F(SavedTranscriptTest, AReportShowsControlCharactersAsText) {
  path_ = dir_.path() + "/\x1b[2J\u202e.jsonl";
  options_.update_command = [](const std::string&) { return "UPDATE"; };
  EXPECT_EQ(
      Play(
          {kStartThreeNodes,
           R"({"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": {"\u001b": "\u009b"}}})",
           kEchoOk}),
      ReplayVerdict::kMismatch);
  EXPECT_EQ(ManyLines(result_.report_text), result_.report_text);
  options_.play_options.node_command = {"/bin/sh", "-c",
                                        R"(printf 'panic \033]0;\007\377' >&2; exit 1)"};
  EXPECT_EQ(Play({kStartThreeNodes, kEcho, kEchoOk}), ReplayVerdict::kCannotRun);
  EXPECT_TRUE(OutputContains(R"(panic \x1b]0;\x07\xff)")) << result_.report_text;
}

}  // namespace
}  // namespace tidemark::transcript
