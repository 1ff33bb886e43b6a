// A node that is too far behind is sent a snapshot over its own connection, slowly, while it
// follows its leader as always.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <string>
#include <vector>

#include "cluster/testing/served_cluster.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/testing/await.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/network/fill.h"
#include "tests/network/lasting_leader.h"

namespace tidemark::network {

using cluster::ServedCluster;
using cluster::StringMember;

namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr uint64_t kBytesPerSecond = 2'000'000;
constexpr uint64_t kLowestBytesPerSecond = 131'072;
constexpr char kSnapshotSent[] = "n3 has everything up to the snapshot of";

// What the leader's log says about a snapshot that it has sent.
struct Sent {
  uint64_t bytes = 0;
  uint64_t file_bytes = 0;
};

Sent AwaitSent(const ServedCluster& cluster, const std::string& leader) {
  const auto line = cluster.AwaitInLog(leader, kSnapshotSent);
  EXPECT_EQ(line.status(), absl::OkStatus());
  if (!line.ok()) return {};
  unsigned long long bytes = 0;
  unsigned long long file_bytes = 0;
  const size_t numbers = std::min(line->find(": "), line->size());
  EXPECT_EQ(std::sscanf(line->c_str() + numbers, ": %llu bytes were sent, of a file of %llu",
                        &bytes, &file_bytes),
            2);
  return {bytes, file_bytes};
}

// n3 is down, and needs a snapshot of several megabytes. n1 leads for the whole test.
class SnapshotTest : public ::testing::Test {
 protected:
  void LeaveN3Behind(uint64_t bytes_per_second) {
    const std::vector<std::string> args = {
        "--snapshot-log-bytes=1048576", Concat("--snapshot-send-bytes-per-s=", bytes_per_second)};
    ASSERT_EQ(StartWithLastingLeader(&cluster_, args), absl::OkStatus());
    ASSERT_TRUE(cluster_.Ask("n1", R"("type": "write", "key": "x", "value": 1)").ok());
    cluster_.process("n3").Kill();
    FillWithKeys(cluster_.client_port("n1"), 12, 500'000);
    // A backup is answered when a snapshot of all these keys is on the disk.
    ASSERT_TRUE(cluster_.Ask("n1", R"("type": "backup")").ok());
  }

  ServedCluster cluster_{{"n1", "n2", "n3"}};
};

TEST_F(SnapshotTest, IsSentSlowlyAndOnce) {
  ASSERT_NO_FATAL_FAILURE(LeaveN3Behind(kBytesPerSecond));
  const Time begun_at = net::Now();
  cluster_.Start("n3");
  const Sent sent = AwaitSent(cluster_, "n1");
  const Duration took = net::Now() - begun_at;
  EXPECT_GT(sent.file_bytes, 3'000'000u);
  EXPECT_LE(sent.bytes, sent.file_bytes + sent.file_bytes / 10);
  // The system sends the first packets at once.
  EXPECT_GT(took.ToMillis(), static_cast<int64_t>(sent.file_bytes * 700 / kBytesPerSecond));
}

// Without n2, each linearizable read needs n3's answer to a new heartbeat. If heartbeats waited
// behind the snapshot's chunks, the snapshot would be complete before the last read.
TEST_F(SnapshotTest, HeartbeatsOvertakeTheSnapshot) {
  ASSERT_NO_FATAL_FAILURE(LeaveN3Behind(kLowestBytesPerSecond));
  cluster_.process("n2").Kill();
  cluster_.Start("n3");
  const std::string arriving = cluster_.data_dir() + "/n3/snapshot.receiving";
  ASSERT_TRUE(net::Await([&arriving] { return std::filesystem::exists(arriving); }));
  for (int i = 0; i < 100; ++i) {
    const auto read = cluster_.Ask("n1", R"("type": "read", "key": "x")");
    ASSERT_TRUE(read.ok()) << read.status();
    ASSERT_EQ(StringMember(*read, "type"), "read_ok") << read->Canonical();
  }
  EXPECT_THAT(cluster_.LogOf("n1"), Not(HasSubstr(kSnapshotSent)));
}

}  // namespace
}  // namespace tidemark::network
