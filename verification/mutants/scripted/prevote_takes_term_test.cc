// A partition has driven up n3's term. n3 asks whether it would be elected, which it would not,
// because its log is old. The question itself must not change anything at n1.
#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::At;
using raft::BootstrapEntry;
using raft::ElectionKind;
using raft::kN3;
using raft::NodeUnderTest;
using raft::NoOpEntry;
using raft::RequestVote;
using raft::Vote;

namespace {

TEST(PreVote, ChangesNothing) {
  NodeUnderTest n1({Term(2), {}}, {BootstrapEntry(), NoOpEntry(2, 2)});
  n1.Receive(kN3, RequestVote{ElectionKind::kPreVote, Term(9), At(1, 1)});
  n1.Persist();
  EXPECT_EQ(n1.raft().term(), Term(2)) << "a question has moved the term";
  ASSERT_NE(n1.LastSent<Vote>(), nullptr);
  EXPECT_EQ(n1.LastSent<Vote>()->term, Term(2));
  EXPECT_FALSE(n1.LastSent<Vote>()->granted);
}

}  // namespace
}  // namespace tidemark::mutants
