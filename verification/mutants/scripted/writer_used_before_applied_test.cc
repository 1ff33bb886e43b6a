// n1 leads, is cut off, and appends the registration of its writer at index 3. n2 is elected, and
// has the registration of its own writer at index 3 of its log. If n1 used that name, its write
// would be taken for n2's first one and would never happen.
#include <cstdint>
#include <variant>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/testing/cluster.h"

namespace tidemark::mutants {

using protocol::ReadOk;
using protocol::ReplyBody;
using protocol::WriteOk;
using protocol::WriteRequest;
using server::ForwardWrite;
using server::PeerRequest;

namespace {

using server::testing::Cluster;

// Fills index 2 of n1's log, so that both openings are at index 3: n2's log has a no-op at index 2.
void FillIndex2(Cluster* cluster) {
  const protocol::Command command{{1, 1, 1}, protocol::Write{"y", "0"}};
  const ForwardWrite ask{kv::EncodeCommand(command)};
  cluster->Deliver("n1", {cluster->node("n3").raft().HeaderFor("n1"), PeerRequest{7, 8, ask}});
}

TEST(Writer, IsUsedOnlyOnceItsOpeningIsApplied) {
  Cluster cluster({});
  cluster.Read("n1", "x");
  ASSERT_EQ(cluster.leader(), "n1");
  cluster.AdvanceTime(100);
  cluster.Partition({{"n1"}, {"n2", "n3"}});
  FillIndex2(&cluster);
  const int64_t write = cluster.Send("n1", WriteRequest{protocol::Write{"x", "1"}});
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.leader() != "n1"; }, 5'000));
  cluster.Write("n2", "z", "2");
  cluster.Heal();
  ASSERT_TRUE(cluster.AdvanceUntil([&] { return cluster.FindReplyBody(write) != nullptr; }, 5'000));
  ASSERT_TRUE(std::holds_alternative<WriteOk>(*cluster.FindReplyBody(write)));
  const ReplyBody read = cluster.Read("n1", "x");
  EXPECT_TRUE(std::holds_alternative<ReadOk>(read)) << "the acknowledged write never happened";
}

}  // namespace
}  // namespace tidemark::mutants
