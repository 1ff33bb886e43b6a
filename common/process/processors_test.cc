#include "common/process/processors.h"

#include <filesystem>
#include <fstream>
#include <string>

#include "common/process/memory.h"
#include "gtest/gtest.h"

namespace tidemark {
namespace {

class ProcessorQuotaTest : public ::testing::Test {
 protected:
  ~ProcessorQuotaTest() override { std::filesystem::remove_all(root_); }

  void Put(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text << "\n";
  }
  size_t Quota() const { return ProcessorQuota(root_).value_or(0); }

  const std::string root_ = ::testing::TempDir() + "/quota";
};

TEST_F(ProcessorQuotaTest, TheLowestOfAGroupAndItsParentsCountsRoundedUp) {
  EXPECT_EQ(Quota(), 0u) << "no /proc";
  Put("/proc/self/mountinfo", "30 2 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw");
  Put("/proc/self/cgroup", "0::/pods/a:b");
  Put("/cg/pods/a:b/cpu.max", "max 100000");
  Put("/cg/pods/other/cpu.max", "100000 100000");
  EXPECT_EQ(Quota(), 0u);
  Put("/cg/pods/a:b/cpu.max", "400000 100000");
  EXPECT_EQ(Quota(), 4u);
  Put("/cg/pods/cpu.max", "125000 50000");
  EXPECT_EQ(Quota(), 3u);
  Put("/cg/cpu.max", "1000 100000");
  EXPECT_EQ(Quota(), 1u);
}

TEST_F(ProcessorQuotaTest, AContainerOfVersionOneSeesItsGroupAtTheTop) {
  Put("/proc/self/mountinfo",
      "31 2 0:27 /a\\134x2db /cg/cpuset rw - cgroup cgroup rw,cpuset\n"
      "32 2 0:28 /a\\134x2db /cg/cpu rw - cgroup cgroup rw,cpu,cpuacct\n"
      "33 2 0:29 / /cg/unified rw - cgroup2 cgroup2 rw");
  Put("/proc/self/cgroup", "3:cpuset:/other\n2:cpu,cpuacct:/a\\x2db/node\n0::/");
  Put("/cg/cpu/node/cpu.cfs_quota_us", "-1");
  Put("/cg/cpu/node/cpu.cfs_period_us", "100000");
  EXPECT_EQ(Quota(), 0u);
  Put("/cg/cpu/cpu.cfs_quota_us", "200000");
  Put("/cg/cpu/cpu.cfs_period_us", "100000");
  EXPECT_EQ(Quota(), 2u);
  Put("/proc/self/cgroup", "2:cpu,cpuacct:/a\\x2dbc");
  EXPECT_EQ(Quota(), 0u) << "the mount shows another group";
}

TEST_F(ProcessorQuotaTest, MemoryIsLimitedByTheGroupsOfBothVersions) {
  EXPECT_GT(UsableMemory(0, root_), 30'000'000u);
  Put("/proc/self/mountinfo",
      "30 2 0:26 / /cg rw - cgroup2 cgroup2 rw\n31 2 0:27 / /old rw - cgroup cgroup rw,memory");
  Put("/proc/self/cgroup", "4:memory:/b\n0::/pods/a");
  Put("/cg/pods/a/memory.max", "max");
  Put("/cg/pods/memory.max", "30000000");
  EXPECT_EQ(UsableMemory(0, root_), 30'000'000u);
  Put("/cg/pods/memory.high", "max");
  Put("/cg/pods/a/memory.high", "25000000");
  EXPECT_EQ(UsableMemory(0, root_), 25'000'000u);
  Put("/old/b/memory.limit_in_bytes", "20000000");
  EXPECT_EQ(UsableMemory(0, root_), 20'000'000u);
}

}  // namespace
}  // namespace tidemark
