#include "harness/transcript/update/review.h"

#include <cstdlib>
#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/base/concat.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"
#include "harness/transcript/files.h"

namespace tidemark::transcript {
namespace {

std::string ReplyTo(int request, int value) {
  return R"({"src": "n1", "dest": "c1", "body": {"in_reply_to": )" + std::to_string(request) +
         R"(, "value": )" + std::to_string(value) + "}}\n";
}
const std::string kFirstRequest = R"({"src": "c1", "dest": "n1", "body": {"msg_id": 1}})"
                                  "\n";

class ReviewTest : public ::testing::Test {
 protected:
  ReviewTest() {
    setenv("HARNESS_PENDING_DIR", (dir_.path() + "/outside").c_str(), 1);
    for (const std::string& path : {first_path_, second_path_}) {
      const std::string before = kFirstRequest + ReplyTo(1, 1) + ReplyTo(2, 2);
      EXPECT_EQ(WriteFileAtomically(path, before), absl::OkStatus());
      EXPECT_TRUE(
          SavePendingUpdate(path, before, kFirstRequest + ReplyTo(1, 3) + ReplyTo(2, 4)).ok());
    }
  }
  ~ReviewTest() override { unsetenv("HARNESS_PENDING_DIR"); }

  std::vector<PendingUpdate> AllPendingUpdates() const { return FindPendingUpdates({dir_.path()}); }
  ReviewSummary ReviewWithKeys(const std::string& keys) {
    size_t pressed = 0;
    return ReviewInteractively(
        AllPendingUpdates(), {false, 80},
        [&] { return pressed < keys.size() ? keys[pressed++] : 'q'; },
        [this](const std::string& text) { printed_ += text; });
  }
  // Returns the values in the answers of a transcript.
  static std::string Values(const std::string& path) {
    std::string values;
    const std::string text = *ReadWholeFile(path);
    for (size_t at = 0; (at = text.find("value\": ", at)) != std::string::npos; at += 8) {
      values += text[at + 8];
    }
    return values;
  }

  cluster::TempDir dir_ = *cluster::TempDir::Create();
  const std::string first_path_ = dir_.path() + "/one.jsonl";
  const std::string second_path_ = dir_.path() + "/two.jsonl";
  std::string printed_;
};

TEST_F(ReviewTest, AcceptsAndRefusesOneByOne) {
  const ReviewSummary reviewed = ReviewWithKeys("arra");
  EXPECT_EQ(reviewed.accepted_count, 2u);
  EXPECT_EQ(reviewed.refused_count, 2u);
  EXPECT_EQ(Values(first_path_), "32");
  EXPECT_EQ(Values(second_path_), "14");
  EXPECT_TRUE(AllPendingUpdates().empty());
}

TEST_F(ReviewTest, WhatIsSkippedStaysPending) {
  EXPECT_EQ(ReviewWithKeys("saq").pending_count, 3u);
  EXPECT_EQ(Values(first_path_), "14");
  EXPECT_EQ(Values(second_path_), "12");
  EXPECT_EQ(AllPendingUpdates().size(), 2u);
  ReviewWithKeys("A");
  EXPECT_EQ(Values(first_path_), "34");
}

TEST_F(ReviewTest, OneKeyDecidesAllChangesOfOnlyTheMsgId) {
  const auto numbered = [](int request, int msg_id) {
    std::string line = ReplyTo(request, msg_id);
    return line.replace(line.find("value"), 5, "msg_id");
  };
  const std::string before = numbered(1, 1) + ReplyTo(2, 2) + numbered(3, 3);
  ASSERT_EQ(WriteFileAtomically(first_path_, before), absl::OkStatus());
  ASSERT_TRUE(
      SavePendingUpdate(first_path_, before, numbered(1, 2) + ReplyTo(2, 9) + numbered(3, 4)).ok());
  EXPECT_EQ(ReviewWithKeys("ra").accepted_count, 1u);
  EXPECT_EQ(*ReadWholeFile(first_path_), numbered(1, 2) + ReplyTo(2, 2) + numbered(3, 4));
}

TEST_F(ReviewTest, OneCanGoBack) {
  ReviewWithKeys("?rbaaR");
  EXPECT_EQ(Values(first_path_), "34");
  EXPECT_EQ(Values(second_path_), "12");
}

TEST_F(ReviewTest, ShowsTheRequestAndFitsIntoEightyColumns) {
  ReviewWithKeys("");
  EXPECT_NE(printed_.find("one.jsonl:2: a different message came"), std::string::npos) << printed_;
  EXPECT_NE(printed_.find("differs   body.value: expected 1, got 3"), std::string::npos)
      << printed_;
  EXPECT_NE(printed_.find("request   {\"src\": \"c1\""), std::string::npos) << printed_;
  for (size_t begin = 0; begin < printed_.size();) {
    const size_t end = printed_.find('\n', begin);
    EXPECT_LE(end - begin, 80u) << printed_.substr(begin, end - begin);
    begin = end + 1;
  }
}

TEST_F(ReviewTest, ALineWithoutASenderOrAReceiverHasNoRequest) {
  ASSERT_EQ(WriteFileAtomically(first_path_, kFirstRequest), absl::OkStatus());
  for (const char* end : {"src", "dest"}) {
    const std::string line = Concat("{\"", end, R"(": "c1", "body": {"in_reply_to": 1}})");
    ASSERT_TRUE(SavePendingUpdate(first_path_, kFirstRequest, kFirstRequest + line).ok());
    const std::string text = DescribePendingUpdate(AllPendingUpdates().at(0), {false, 80});
    EXPECT_NE(text.find(line), std::string::npos) << text;
    EXPECT_EQ(text.find("  request "), std::string::npos) << text;
  }
}

TEST_F(ReviewTest, AllOfOneNameAreDecidedAtOnce) {
  const std::vector<PendingUpdate> named = FindPendingUpdatesByName("two", dir_.path());
  ASSERT_EQ(named.size(), 1u);
  EXPECT_EQ(DecideAll(named, Decision::kAccept, [](const std::string&) {}).accepted_count, 2u);
  EXPECT_EQ(Values(first_path_) + Values(second_path_), "1234");
}

TEST_F(ReviewTest, AnEditedTranscriptIsLeftAlone) {
  ASSERT_EQ(WriteFileAtomically(first_path_, "{}\n"), absl::OkStatus());
  EXPECT_TRUE(ReviewWithKeys("A").has_failed) << "the key is for the second transcript";
  EXPECT_NE(printed_.find("replay it again"), std::string::npos) << printed_;
  EXPECT_EQ(Values(second_path_), "34");
}

}  // namespace
}  // namespace tidemark::transcript
