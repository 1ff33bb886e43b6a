#include "harness/transcript/select.h"

#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/base/status_text.h"
#include "gtest/gtest.h"
#include "harness/transcript/files.h"

namespace tidemark::transcript {
namespace {

class SelectTest : public ::testing::Test {
 protected:
  SelectTest() {
    Add("read.jsonl", R"({"note": "A Stale read"})");
    Add("write.jsonl",
        "{}\n"
        R"({"note": ["first", "a lost WRITE"]})");
    Add("reread.jsonl", R"({"src": "note", "text": "stale"})");
  }
  void Add(const std::string& name, const std::string& text) {
    files_.push_back(dir_.path() + "/" + name);
    EXPECT_EQ(WriteFileAtomically(files_.back(), text), absl::OkStatus());
  }
  // Returns the numbers of the chosen files.
  std::string Chosen(const TranscriptFilter& selection) const {
    const auto chosen = SelectTranscripts(files_, selection);
    if (!chosen.ok()) return MessageOf(chosen.status());
    std::string numbers;
    for (const std::string& file : *chosen) {
      for (size_t i = 0; i < files_.size(); ++i) {
        if (files_[i] == file) numbers += std::to_string(i);
      }
    }
    return numbers;
  }

  cluster::TempDir dir_ = *cluster::TempDir::Create();
  std::vector<std::string> files_;
};

TEST_F(SelectTest, ByNameAndNote) {
  EXPECT_EQ(Chosen({}), "012");
  EXPECT_EQ(Chosen({{"read.jsonl"}, {}, {}}), "02");
  EXPECT_EQ(Chosen({{"write", "/read"}, {}, {}}), "01");
  EXPECT_EQ(Chosen({{}, {"stale"}, {}}), "0") << "only what stands in a note";
  EXPECT_EQ(Chosen({{}, {"lost write"}, {}}), "1");
  EXPECT_EQ(Chosen({{"read"}, {"Stale"}, {}}), "0");
}

TEST_F(SelectTest, WhatMatchesNothingIsAnError) {
  EXPECT_EQ(Chosen({{"read", "raed"}, {}, {}}),
            "none of the 3 transcripts has \"raed\" in its path");
  EXPECT_EQ(Chosen({{"/read"}, {"lost"}, {}}), "none of the 1 transcripts has \"lost\" in a note");
}

TEST_F(SelectTest, ShardsDivideTheFiles) {
  EXPECT_EQ(Chosen({{}, {}, *ParseShard("1/2")}), "02");
  EXPECT_EQ(Chosen({{}, {}, *ParseShard("2/2")}), "1");
  EXPECT_EQ(Chosen({{}, {}, *ParseShard("4/4")}), "");
  for (const char* wrong : {"", "2", "0/2", "3/2", "a/b", "1/2/3", "1/", "-1/2"}) {
    EXPECT_FALSE(ParseShard(wrong).ok()) << wrong;
  }
}

}  // namespace
}  // namespace tidemark::transcript
