#include "client_cli/backup/rotation.h"

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string>

#include "cluster/temp_dir.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

TEST(BackupRotation, AnEarlierErrorDoesNotFailThePruning) {
  const cluster::TempDir dir = cluster::TempDir::Create().value();
  const std::string old = "tidemark-20300101T000000.000Z-9f3a1c20-3.backup";
  const std::string node = dir.path() + "/node";
  std::ofstream(node) << "#!/bin/sh\n"
                      << R"(echo '{"covered": [")" << old << R"("], "foreign": [], "damaged": [], )"
                      << R"("covers": "9f3a1c20:12:2:5be1c09a"}')";
  std::filesystem::permissions(node, std::filesystem::perms::owner_all);
  BackupRotation rotation(dir.path(), /*keep_count=*/1, node);
  ASSERT_EQ(rotation.Open(), absl::OkStatus());
  std::ofstream(dir.path() + "/" + old) << "old";
  std::ofstream(rotation.draft_path()) << "new";
  ASSERT_EQ(rotation.Publish({.cluster = 0x9f3a1c20, .index = 12}).status(), absl::OkStatus());
  errno = EIO;
  EXPECT_EQ(rotation.Prune(), absl::OkStatus());
  EXPECT_EQ(rotation.pruned_count(), 1u);
  EXPECT_FALSE(std::filesystem::exists(dir.path() + "/" + old));
}

}  // namespace
}  // namespace tidemark::cli
