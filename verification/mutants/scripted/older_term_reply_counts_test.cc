// n1 leads in term 2, and n2 has its entries up to index 5, but the acknowledgement is slow. n3
// leads in term 3 and overwrites the entries at both nodes. n1 leads again in term 4, and has new
// entries up to index 5 that n2 has not seen. The old acknowledgement says nothing about those.
#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::AppendAccepted;
using raft::AppendEntries;
using raft::AppendReply;
using raft::At;
using raft::BootstrapEntry;
using raft::kN2;
using raft::kN3;
using raft::MakeAppendReply;
using raft::NodeUnderTest;
using raft::NoOpEntry;

namespace {

TEST(AppendReply, OfAnOlderTermCountsForNothing) {
  NodeUnderTest n1({Term(1), {}}, {BootstrapEntry()});
  n1.Elect();
  n1.Persist();
  for (int i = 0; i < 3; ++i) n1.Propose();
  n1.Persist();
  ASSERT_EQ(n1.raft().log().last_position(), At(2, 5));
  const AppendReply late = MakeAppendReply(Term(2), 1, AppendAccepted{Index(5)});

  n1.Receive(kN3, AppendEntries{Term(3), At(1, 1), {NoOpEntry(3, 2)}, Index(1), 1});
  n1.Persist();
  ASSERT_EQ(n1.raft().log().last_position(), At(3, 2));

  n1.Elect();

  n1.Persist();
  for (int i = 0; i < 2; ++i) n1.Propose();
  n1.Persist();
  ASSERT_EQ(n1.raft().log().last_position(), At(4, 5));
  n1.Receive(kN2, late);
  EXPECT_EQ(n1.raft().commit_index(), Index(1)) << "n1 commits what n2 does not have";
}

}  // namespace
}  // namespace tidemark::mutants
