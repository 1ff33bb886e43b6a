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
using raft::Bootstrap;
using raft::HardState;
using raft::kN2;
using raft::LogPosition;
using raft::NodeUnderTest;
using raft::Noop;
using raft::SentEntries;

namespace {

TEST(JoiningAForcedCluster, TakesTheOldLogFirst) {
  const ClusterId forced(0xdef);
  NodeUnderTest node(HardState{}, {}, Member{"n1", Incarnation(99)});
  const auto append = [&](LogPosition prev, SentEntries entries) {
    node.Hear(kN2, AppendEntries{Term(3), prev, std::move(entries), Index(), 1, BootId(5)}, forced);
    node.Persist();
  };
  append({}, {Bootstrap(), Noop(2, 2)});
  EXPECT_EQ(node.raft().cluster(), forced);
  append(At(2, 2), {Noop(2, 3)});
  EXPECT_EQ(node.raft().log().last_index(), Index(3));
  EXPECT_TRUE(node.raft().unlisted());
}

}  // namespace
}  // namespace tidemark::mutants
