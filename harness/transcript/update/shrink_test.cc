#include "harness/transcript/update/shrink.h"

#include <string>

#include "cluster/temp_dir.h"
#include "cluster/testing/fake_node_path.h"
#include "gtest/gtest.h"
#include "harness/transcript/update/failure.h"

namespace tidemark::transcript {
namespace {

constexpr char kStartThree[] = R"({"start": ["n1", "n2", "n3"]})";
constexpr char kStartOne[] = R"({"start": ["n1"]})";

std::string EchoRequest(int id, const std::string& what) {
  return R"({"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": )" + std::to_string(id) +
         R"(, "echo": )" + what + "}}\n";
}
std::string EchoAnswer(int id, const std::string& what) {
  return R"({"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": )" +
         std::to_string(id) + R"(, "msg_id": )" + std::to_string(id) + R"(, "echo": )" + what +
         "}}\n";
}

class ShrinkTest : public ::testing::Test {
 protected:
  ShrinkTest() {
    options_.node_command = {cluster::FakeNodePath()};
    options_.scratch_dir = dir_.path();
  }
  std::string ShrunkText(const std::string& text) const {
    const absl::StatusOr<ShrinkResult> shrunk = Shrink(text, options_);
    EXPECT_TRUE(shrunk.ok()) << shrunk.status();
    return shrunk.ok() ? shrunk->text : "";
  }

  cluster::TempDir dir_ = *cluster::TempDir::Create();
  PlayOptions options_;
};

TEST_F(ShrinkTest, KeepsTheWrongFieldAndItsRequest) {
  std::string text = std::string(kStartThree) + "\n{\"note\": \"long\"}\n";
  for (int id = 1; id <= 20; ++id) {
    text += EchoRequest(id, "5") + EchoAnswer(id, id == 13 ? "6" : "5") + "{\"advance_ms\": 1}\n";
  }
  EXPECT_EQ(
      ShrunkText(text),
      std::string(kStartOne) + "\n" + EchoRequest(13, "5") +
          R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": 13, "echo": 6, "...": "<any>"}})"
          "\n");
}

TEST_F(ShrinkTest, KeepsWhatCausesTheFailure) {
  const std::string kill = "{\"kill\": \"n1\"}\n";
  EXPECT_EQ(ShrunkText(std::string(kStartThree) + "\n" + EchoRequest(1, "5") + EchoAnswer(1, "5") +
                       "{\"kill\": \"n2\"}\n" + kill + "{\"heal\": true}\n" + EchoRequest(2, "5")),
            std::string(kStartOne) + "\n" + kill + EchoRequest(2, "5"));
}

TEST_F(ShrinkTest, WhatPassesIsRefused) {
  const std::string text =
      std::string(kStartThree) + "\n" + EchoRequest(1, "5") + EchoAnswer(1, "5");
  EXPECT_TRUE(absl::IsFailedPrecondition(Shrink(text, options_).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Shrink("{", options_).status()));
}

}  // namespace
}  // namespace tidemark::transcript
