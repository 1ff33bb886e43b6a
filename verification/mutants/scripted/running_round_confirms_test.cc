// n1 leads and begins a round. n2 and n3 answer it, but the answers are slow. Then their clocks
// jump, and n2 is elected by n3 and commits a write. Now a client reads at n1, and the answers
// arrive. They are older than the read, so they prove nothing about it.
#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::AppendAccepted;
using raft::AppendEntries;
using raft::BootstrapEntry;
using raft::kN2;
using raft::MakeAppendReply;
using raft::NodeUnderTest;

namespace {

TEST(ReadIndex, IsNotConfirmedByARoundThatWasUnderWay) {
  NodeUnderTest n1({Term(1), {}}, {BootstrapEntry()});
  n1.Elect();
  n1.Persist();
  ASSERT_TRUE(n1.raft().is_leader());
  const uint64_t round = n1.LastSent<AppendEntries>()->round;
  n1.Receive(kN2, MakeAppendReply(Term(2), round, AppendAccepted{Index(2)}));
  ASSERT_EQ(n1.raft().commit_index(), Index(2));

  n1.AdvanceTime(50);
  const uint64_t in_flight = n1.LastSent<AppendEntries>()->round;
  ASSERT_GT(in_flight, round);
  const uint64_t read = n1.StartRead();
  n1.Receive(kN2, MakeAppendReply(Term(2), in_flight, AppendAccepted{Index(2)}));
  EXPECT_FALSE(n1.IsReadConfirmed(read))
      << "by an answer that may be older than another leader's write";

  const uint64_t next = n1.LastSent<AppendEntries>()->round;
  ASSERT_GT(next, in_flight);
  n1.Receive(kN2, MakeAppendReply(Term(2), next, AppendAccepted{Index(2)}));
  EXPECT_TRUE(n1.IsReadConfirmed(read));
}

}  // namespace
}  // namespace tidemark::mutants
