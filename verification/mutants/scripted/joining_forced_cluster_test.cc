// If a cluster was forced on a survivor, its log begins with the old cluster's entries.
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/messages.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::AppendEntries;
using raft::At;
using raft::BootId;
using raft::BootstrapEntry;
using raft::EntryBatch;
using raft::HardState;
using raft::kN2;
using raft::LogPosition;
using raft::NodeUnderTest;
using raft::NoOpEntry;

namespace {

TEST(JoiningAForcedCluster, TakesTheOldLogFirst) {
  const ClusterId forced(0xdef);
  NodeUnderTest node(HardState{}, {}, Member{"n1", Incarnation(99)});
  const auto append = [&](LogPosition prev, EntryBatch entries) {
    node.Receive(kN2, AppendEntries{Term(3), prev, std::move(entries), Index(), 1, BootId(5)},
                 forced);
    node.Persist();
  };
  append({}, {BootstrapEntry(), NoOpEntry(2, 2)});
  EXPECT_EQ(node.raft().cluster(), forced);
  append(At(2, 2), {NoOpEntry(2, 3)});
  EXPECT_EQ(node.raft().log().last_index(), Index(3));
  EXPECT_TRUE(node.raft().is_unlisted());
}

}  // namespace
}  // namespace tidemark::mutants
