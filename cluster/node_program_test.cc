#include "cluster/node_program.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>

#include "gtest/gtest.h"

namespace tidemark {
namespace {

namespace fs = std::filesystem;

class Runfiles : public testing::Test {
 protected:
  void SetUp() override { setenv("RUNFILES_DIR", folder_.c_str(), 1); }
  void TearDown() override { fs::remove_all(folder_); }

  std::string AddProgram(const std::string& repository) {
    const fs::path program = folder_ / repository / "probe/probe";
    fs::create_directories(program.parent_path());
    std::ofstream(program) << "#!/bin/sh\n";
    fs::permissions(program, fs::perms::owner_all);
    return program;
  }

 private:
  const fs::path folder_ = fs::path(testing::TempDir()) / "runfiles";
};

TEST_F(Runfiles, AProgramIsFoundUnderTheNameThatThisBazelGivesTheRepository) {
  EXPECT_EQ(FindOwnProgram("probe"), std::nullopt);
  const char* const repository = std::getenv("TEST_WORKSPACE");
  ASSERT_NE(repository, nullptr);
  const std::string program = AddProgram(repository);
  EXPECT_EQ(FindOwnProgram("probe"), program);
}

TEST_F(Runfiles, AsADependencyOurProgramComesBeforeThatOfTheMainRepository) {
  const std::string theirs = AddProgram("_main");
  EXPECT_EQ(FindOwnProgram("probe"), theirs);
  for (const char* repository : {"tidemark+", "tidemark~", "tidemark"}) {
    const std::string ours = AddProgram(repository);
    EXPECT_EQ(FindOwnProgram("probe"), ours);
  }
}

}  // namespace
}  // namespace tidemark
