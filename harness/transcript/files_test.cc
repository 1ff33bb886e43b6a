#include "harness/transcript/files.h"

#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <vector>

#include "cluster/temp_dir.h"
#include "common/text/whole_file.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

class FilesTest : public ::testing::Test {
 protected:
  std::string Path(const std::string& name) const { return dir_.path() + "/" + name; }
  void Put(const std::string& name, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(Path(name)).parent_path());
    EXPECT_EQ(WriteFileAtomically(Path(name), text), absl::OkStatus());
  }

  cluster::TempDir dir_ = *cluster::TempDir::Create();
};

TEST_F(FilesTest, FindsTranscriptsAtAnyDepthInOrder) {
  for (const char* name : {"b/x.jsonl", "a.jsonl", "b/a/y.jsonl", "b/BUILD", "z.json"}) {
    Put(name, "");
  }
  auto files = FindTranscripts({dir_.path(), Path("z.json")});
  ASSERT_TRUE(files.ok());
  EXPECT_EQ(*files, (std::vector<std::string>{Path("a.jsonl"), Path("b/a/y.jsonl"),
                                              Path("b/x.jsonl"), Path("z.json")}));
  EXPECT_TRUE(absl::IsNotFound(FindTranscripts({Path("none")}).status()));
}

// Permissions would not keep root from listing the folder.
TEST_F(FilesTest, AFolderThatCannotBeListedIsAnError) {
  rlimit usual = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none = {0, usual.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  const absl::Status status = FindTranscripts({dir_.path()}).status();
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &usual), 0);
  EXPECT_EQ(status, absl::NotFoundError("cannot list " + dir_.path() + ": Too many open files"));
}

TEST_F(FilesTest, WritingKeepsPermissionsAndLinksAndLeavesNothingBehind) {
  Put("file", "old");
  chmod(Path("file").c_str(), 0640);
  ASSERT_EQ(symlink("file", Path("link").c_str()), 0);
  Put("link", "new");
  EXPECT_EQ(*ReadWholeFile(Path("file")), "new");
  EXPECT_TRUE(std::filesystem::is_symlink(Path("link")));
  struct stat now = {};
  stat(Path("file").c_str(), &now);
  EXPECT_EQ(now.st_mode & 07777, 0640u);
  std::filesystem::directory_iterator entries(dir_.path());
  EXPECT_EQ(std::distance(begin(entries), end(entries)), 2);
}

// /dev/stdout is such a link. Root could replace it, and also /dev/null, for the whole machine.
TEST_F(FilesTest, APipeGetsTheTextAndIsNotReplaced) {
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  const std::string name = "/proc/self/fd/" + std::to_string(ends[1]);
  ASSERT_EQ(symlink(name.c_str(), Path("link").c_str()), 0);
  Put("link", "new");
  EXPECT_EQ(std::filesystem::read_symlink(Path("link")), name);
  close(ends[1]);
  char text[8];
  EXPECT_EQ(read(ends[0], text, sizeof text), 3);
  close(ends[0]);
}

TEST_F(FilesTest, SaysWhatItCannotReadOrWrite) {
  EXPECT_TRUE(absl::IsNotFound(ReadWholeFile(Path("none")).status()));
  EXPECT_FALSE(WriteFileAtomically(Path("no/such/folder"), "x").ok());
}

TEST_F(FilesTest, TheTail) {
  Put("log", "1\n2\n3\n4\n");
  EXPECT_EQ(ReadLastLines(Path("log"), 2), "3\n4");
  EXPECT_EQ(ReadLastLines(Path("log"), 9), "1\n2\n3\n4");
  EXPECT_EQ(ReadLastLines(Path("none"), 2), "");
  ASSERT_EQ(WriteFileAtomically(Path("long"), std::string(1 << 20, 'x') + "\nlast\n"),
            absl::OkStatus());
  EXPECT_EQ(ReadLastBytes(Path("long")), "last\n");
}

TEST_F(FilesTest, OnlyAFileWithTheNameAndTheTextOfATranscriptIsMissed) {
  const std::string message = R"({"src": "c1", "dest": "n1", "body": {}})";
  Put("missed.JSON", "\n" + message);
  Put("notes.txt", message);
  Put("build.json", R"({"src": "lib"})");
  Put("list.json", "[1]");
  Put("folder.jsonl/BUILD", "");
  std::vector<SkippedFile> left_out;
  EXPECT_TRUE(FindTranscripts({dir_.path()}, &left_out).value().empty());
  ASSERT_EQ(left_out.size(), 1u);
  EXPECT_EQ(left_out[0].path, Path("missed.JSON"));
}

TEST_F(FilesTest, ANameIsCompletedOnlyIfThatFindsAMissingFile) {
  for (const char* name : {"one.jsonl", "both.jsonl", "both"}) Put(name, "");
  EXPECT_EQ(ResolveTranscriptPath(Path("one")), Path("one.jsonl"));
  EXPECT_EQ(ResolveTranscriptPath(Path("both")), Path("both"));
  EXPECT_EQ(ResolveTranscriptPath(Path("none")), Path("none"));
}

}  // namespace
}  // namespace tidemark::transcript
