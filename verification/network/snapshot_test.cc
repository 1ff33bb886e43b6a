// A node that is too far behind is sent a snapshot over its own connection, slowly, while it
// follows its leader as always.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "cluster/testing/served_cluster.h"
#include "common/base/concat.h"
#include "common/net/clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "verification/network/fill.h"

namespace tidemark::network {

using cluster::ServedCluster;

namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr uint64_t kBytesPerSecond = 2'000'000;

// What the leader's log says about a snapshot that it has sent.
struct Sent {
  uint64_t bytes = 0;
  uint64_t file_bytes = 0;
};

Sent AwaitSent(const ServedCluster& cluster, const std::string& leader) {
  const auto line = cluster.AwaitInLog(leader, "n3 has everything up to the snapshot of");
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

TEST(SnapshotTest, IsSentSlowlyAndOnceWhileHeartbeatsGoOn) {
  const std::vector<std::string> args = {"--bootstrap", "--snapshot-log-bytes", "1048576",
                                         "--snapshot-send-bytes-per-s", Concat(kBytesPerSecond)};
  ServedCluster cluster({"n1", "n2", "n3"});
  cluster.StartAll(args);
  ASSERT_TRUE(cluster.Ask("n3", R"("type": "write", "key": "x", "value": 1)").ok());
  cluster.process("n3").Kill();
  auto leader = cluster.AwaitLeader({"n1", "n2"});
  ASSERT_TRUE(leader.ok()) << leader.status();
  Fill(cluster.client_port(*leader), 12, 500'000);
  // On a busy machine, these large writes can cause an election.
  leader = cluster.AwaitLeader({"n1", "n2"});
  ASSERT_TRUE(leader.ok()) << leader.status();
  const size_t said_before = cluster.LogOf("n3").size();
  const Time begun_at = net::Now();
  cluster.Start("n3", args);
  const Sent sent = AwaitSent(cluster, *leader);
  const Duration took = net::Now() - begun_at;
  EXPECT_GT(sent.file_bytes, 3'000'000u);
  EXPECT_LE(sent.bytes, sent.file_bytes + sent.file_bytes / 10);
  // The system sends the first packets at once.
  EXPECT_GT(took.ToMillis(), static_cast<int64_t>(sent.file_bytes * 700 / kBytesPerSecond));
  EXPECT_THAT(cluster.LogOf("n3").substr(said_before), Not(HasSubstr("follows nobody")));
}

}  // namespace
}  // namespace tidemark::network
