#include "harness/transcript/update/pending_update.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"
#include "harness/transcript/files.h"

namespace tidemark::transcript {
namespace {

constexpr char kOldText[] = "a\nb\nc\n";
constexpr char kNewText[] = "a\nB\nc\nd\n";

class PendingTest : public ::testing::Test {
 protected:
  PendingTest() {
    mkdir(folder_.c_str(), 0700);
    setenv("HARNESS_PENDING_DIR", fallback_folder_.c_str(), 1);
    EXPECT_EQ(WriteFileAtomically(path_, kOldText), absl::OkStatus());
  }
  ~PendingTest() override { unsetenv("HARNESS_PENDING_DIR"); }

  PendingUpdate OnlyPendingUpdate() const {
    const std::vector<PendingUpdate> found = FindPendingUpdates({folder_});
    EXPECT_EQ(found.size(), 1u);
    return found.empty() ? PendingUpdate() : found[0];
  }
  std::string TranscriptText() const { return *ReadWholeFile(path_); }

  cluster::TempDir dir_ = *cluster::TempDir::Create();
  const std::string folder_ = dir_.path() + "/tree";
  const std::string fallback_folder_ = dir_.path() + "/outside";
  const std::string path_ = folder_ + "/t.jsonl";
};

TEST_F(PendingTest, AreKeptBesideTheTranscriptUntilTheyAreForgotten) {
  EXPECT_EQ(*SavePendingUpdate(path_, kOldText, kNewText), path_ + ".pending");
  const PendingUpdate pending = OnlyPendingUpdate();
  EXPECT_EQ(pending.transcript_path, path_);
  EXPECT_EQ(pending.old_text, kOldText);
  EXPECT_EQ(pending.new_text, kNewText);
  DeletePendingUpdate(path_);
  EXPECT_TRUE(FindPendingUpdates({folder_}).empty());
}

TEST_F(PendingTest, WarningsAreStoredAsEarlierReleasesStoreThem) {
  const std::string file = *SavePendingUpdate(path_, kOldText, kNewText,
                                              {{WarningKind::kWeakerLine, 2, "a: warning: b"}});
  EXPECT_TRUE(ReadWholeFile(file)->ends_with(R"("warnings": ["2: warning: a: warning: b"]})"
                                             "\n"));
  const PendingUpdate pending = OnlyPendingUpdate();
  ASSERT_EQ(pending.warnings.size(), 1u);
  EXPECT_EQ(pending.warnings[0].line_number, 2);
  EXPECT_EQ(pending.warnings[0].text, "a: warning: b");
}

// Not even root can write files into /proc.
TEST_F(PendingTest, AreKeptOutsideIfTheTreeCannotBeWritten) {
  const std::string read_only = folder_ + "/linked.jsonl";
  ASSERT_EQ(symlink("/proc/version", read_only.c_str()), 0);
  const std::string file = *SavePendingUpdate(read_only, kOldText, kNewText);
  EXPECT_EQ(file, fallback_folder_ + "/%proc%version.pending");
  EXPECT_TRUE(FindPendingUpdates({folder_}).empty()) << "it belongs to another tree";
  EXPECT_TRUE(ReadWholeFile(file).ok());
  DeletePendingUpdate(read_only);
  EXPECT_FALSE(ReadWholeFile(file).ok());
}

TEST_F(PendingTest, WhatIsKeptOutsideIsFoundAndDecided) {
  const std::string kept = *SavePendingUpdate(path_, kOldText, kNewText);
  mkdir(fallback_folder_.c_str(), 0700);
  ASSERT_EQ(rename(kept.c_str(), (fallback_folder_ + "/x.pending").c_str()), 0);
  EXPECT_EQ(OnlyPendingUpdate().transcript_path, path_);
  EXPECT_EQ(ApplyDecisions(OnlyPendingUpdate(), std::vector(3, Decision::kAccept)),
            absl::OkStatus());
  EXPECT_EQ(TranscriptText(), kNewText);
  EXPECT_TRUE(FindPendingUpdates({folder_}).empty());
}

TEST_F(PendingTest, TheFolderOutsideMayLieBelowTheTree) {
  const std::string inside = folder_ + "/kept/";
  setenv("HARNESS_PENDING_DIR", inside.c_str(), 1);
  const std::string kept = *SavePendingUpdate(path_, kOldText, kNewText);
  mkdir(inside.c_str(), 0700);
  ASSERT_EQ(rename(kept.c_str(), (inside + "x.pending").c_str()), 0);
  EXPECT_EQ(OnlyPendingUpdate().transcript_path, path_);
}

// As when Bazel runs a transcript that was replayed by hand before, or the other way round.
TEST_F(PendingTest, OfTwoKeptForATranscriptTheNewerOneCounts) {
  const std::string beside = *SavePendingUpdate(path_, kOldText, kNewText);
  std::string outside = std::filesystem::canonical(path_);
  std::ranges::replace(outside, '/', '%');
  outside = fallback_folder_ + "/" + outside + ".pending";
  mkdir(fallback_folder_.c_str(), 0700);
  std::filesystem::copy_file(beside, outside);
  const auto now = std::filesystem::last_write_time(beside);
  for (const int seconds : {1, -1}) {
    std::filesystem::last_write_time(outside, now + std::chrono::seconds(seconds));
    EXPECT_EQ(OnlyPendingUpdate().pending_path, seconds > 0 ? outside : beside);
  }
  EXPECT_EQ(ApplyDecisions(OnlyPendingUpdate(), std::vector(3, Decision::kAccept)),
            absl::OkStatus());
  EXPECT_TRUE(FindPendingUpdates({folder_}).empty()) << "the older one is of no use any more";
}

TEST_F(PendingTest, EachChangeIsDecidedAlone) {
  ASSERT_TRUE(SavePendingUpdate(path_, kOldText, kNewText).ok());
  // The changes: b goes, B comes, d comes.
  EXPECT_EQ(
      ApplyDecisions(OnlyPendingUpdate(), {Decision::kRefuse, Decision::kSkip, Decision::kAccept}),
      absl::OkStatus());
  EXPECT_EQ(TranscriptText(), "a\nb\nc\nd\n");
  EXPECT_EQ(OnlyPendingUpdate().new_text, "a\nb\nB\nc\nd\n") << "what was skipped is still pending";
  EXPECT_EQ(ApplyDecisions(OnlyPendingUpdate(), {Decision::kAccept}), absl::OkStatus());
  EXPECT_EQ(TranscriptText(), "a\nb\nB\nc\nd\n");
  EXPECT_TRUE(FindPendingUpdates({folder_}).empty());
}

TEST_F(PendingTest, TheTranscriptMustBeValidWithAndWithoutTheSkippedChanges) {
  const auto echoing = [](const std::string& first, const std::string& second) {
    return R"({"start": ["n1"]}
{"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 1, "echo": 1}}
{"src": "n1", "dest": "c1", "body": {"in_reply_to": 1, "echo": ")" +
           first + R"("}}
{"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 2, "echo": 2}}
{"src": "n1", "dest": "c1", "body": {"in_reply_to": 2, "echo": ")" +
           second + R"("}}
{"src": "c1", "dest": "n1", "body": {"type": "echo", "msg_id": 3, "echo": "$moved"}}
)";
  };
  // The first change removes the capture that the last request needs, and the second restores it.
  const std::string before = echoing("$moved", "x"), after = echoing("x", "$moved");
  ASSERT_EQ(WriteFileAtomically(path_, before), absl::OkStatus());
  ASSERT_TRUE(SavePendingUpdate(path_, before, after).ok());
  for (const std::vector<Decision>& decisions :
       {std::vector{Decision::kAccept, Decision::kSkip}, {Decision::kSkip, Decision::kRefuse}}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(ApplyDecisions(OnlyPendingUpdate(), decisions)));
    EXPECT_EQ(TranscriptText(), before);
    EXPECT_EQ(OnlyPendingUpdate().new_text, after);
  }
  EXPECT_EQ(ApplyDecisions(OnlyPendingUpdate(), {Decision::kSkip, Decision::kAccept}),
            absl::OkStatus());
  EXPECT_EQ(TranscriptText(), echoing("$moved", "$moved"));
}

TEST_F(PendingTest, ChangesOfAnOlderVersionAreNotApplied) {
  ASSERT_TRUE(SavePendingUpdate(path_, kOldText, kNewText).ok());
  ASSERT_EQ(WriteFileAtomically(path_, "edited\n"), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(ApplyDecisions(OnlyPendingUpdate(), {Decision::kAccept})));
  EXPECT_EQ(TranscriptText(), "edited\n");
}

TEST_F(PendingTest, AnotherFileOfThatNameIsNeitherReplacedNorRemoved) {
  ASSERT_EQ(WriteFileAtomically(path_ + ".pending", "my notes"), absl::OkStatus());
  ASSERT_TRUE(SavePendingUpdate(path_, kOldText, kNewText).ok());
  EXPECT_EQ(OnlyPendingUpdate().new_text, kNewText);
  DeletePendingUpdate(path_);
  EXPECT_TRUE(FindPendingUpdates({folder_}).empty());
  EXPECT_EQ(ReadWholeFile(path_ + ".pending").value_or("gone"), "my notes");
}

TEST_F(PendingTest, OtherFilesAreLeftAlone) {
  ASSERT_EQ(WriteFileAtomically(folder_ + "/x.pending", "something else"), absl::OkStatus());
  EXPECT_TRUE(FindPendingUpdates({folder_}).empty());
}

}  // namespace
}  // namespace tidemark::transcript
