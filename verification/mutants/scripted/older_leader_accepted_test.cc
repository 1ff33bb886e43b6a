// n1 has acknowledged index 2 of term 3 to n3, which may have committed it by now. Then a late
// message from n2, the leader of term 2, arrives with another entry for that index.
#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::AppendEntries;
using raft::At;
using raft::BootstrapEntry;
using raft::kN2;
using raft::kN3;
using raft::NewerTerm;
using raft::NodeUnderTest;
using raft::NoOpEntry;

namespace {

TEST(AppendEntries, OfAnOlderTermIsRefused) {
  NodeUnderTest n1({Term(2), {}}, {BootstrapEntry()});
  n1.Receive(kN3, AppendEntries{Term(3), At(1, 1), {NoOpEntry(3, 2)}, Index(1), 1});
  n1.Persist();
  n1.Receive(kN2, AppendEntries{Term(2), At(1, 1), {NoOpEntry(2, 2)}, Index(1), 5});
  n1.Persist();
  EXPECT_EQ(n1.raft().log().last_position(), At(3, 2)) << "an acknowledged entry is gone";
  EXPECT_EQ(n1.raft().leader(), "n3");
  const auto* reply = n1.LastSent<NewerTerm>();
  ASSERT_NE(reply, nullptr);
  EXPECT_EQ(reply->term, Term(3));
}

}  // namespace
}  // namespace tidemark::mutants
