// Tests an update whose transcript is written or removed while the nodes run.
#include <filesystem>
#include <string>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "harness/transcript/testing/replay_fixture.h"

namespace tidemark::transcript {
namespace {

class ConcurrentEditTest : public ReplayTest {
 protected:
  static constexpr char kStart[] = R"({"start": ["n1"]})";

  // Each start of the node first runs `edit` in a shell, with the transcript's path appended.
  ReplayVerdict UpdateDuring(const std::string& edit, const Lines& lines) {
    options_.is_update = true;
    options_.play_options.node_command = {"/bin/sh", "-c",
                                          Concat(edit, " '", path_, R"('; exec "$0" "$@")"),
                                          cluster::FakeNodePath()};
    return Play(lines);
  }
};

TEST_F(ConcurrentEditTest, ARemovedTranscriptDoesNotComeBack) {
  EXPECT_EQ(UpdateDuring("rm -f", {kStart, kEcho}), ReplayVerdict::kMismatch);
  EXPECT_FALSE(std::filesystem::exists(path_));
}

TEST_F(ConcurrentEditTest, AnEditIsNotOverwritten) {
  EXPECT_EQ(UpdateDuring("echo edited >", {kStart, kEcho}), ReplayVerdict::kMismatch);
  EXPECT_EQ(*ReadWholeFile(path_), "edited\n");
}

TEST_F(ConcurrentEditTest, TheSameUpdateByAnotherJobIsNoConflict) {
  const std::string edit = Concat("echo '", kStart, "\n", kEcho, "\n", kEchoOk, "' >");
  EXPECT_EQ(UpdateDuring(edit, {kStart, kEcho}), ReplayVerdict::kPassed) << result_.report_text;
}

TEST_F(ConcurrentEditTest, AnEditIsNoConflictIfTheUpdateChangesNothing) {
  EXPECT_EQ(UpdateDuring("echo edited >", {kStart, kEcho, kEchoOk}), ReplayVerdict::kPassed);
  EXPECT_EQ(*ReadWholeFile(path_), "edited\n");
}

}  // namespace
}  // namespace tidemark::transcript
