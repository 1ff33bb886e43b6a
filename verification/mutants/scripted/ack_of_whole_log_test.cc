// n1's log ends with entries that n2, the leader of term 2, did not get committed. A heartbeat of
// n3, which leads in term 3, matches n1's log before those entries. n1 must acknowledge only what
// it shares with n3. Otherwise n3 would count n1 for its own entries at the same indexes.
#include "gtest/gtest.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::mutants {

using raft::AppendAccepted;
using raft::AppendEntries;
using raft::AppendReply;
using raft::At;
using raft::BootstrapEntry;
using raft::kN3;
using raft::NodeUnderTest;
using raft::NoOpEntry;

namespace {

TEST(Acknowledgement, SpeaksOfWhatWasSent) {
  NodeUnderTest n1({Term(2), {}}, {BootstrapEntry(), NoOpEntry(2, 2), NoOpEntry(2, 3)});
  n1.Receive(kN3, AppendEntries{Term(3), At(1, 1), {}, Index(1), 1});
  n1.Persist();
  const auto* reply = n1.LastSent<AppendReply>();
  ASSERT_NE(reply, nullptr);
  ASSERT_TRUE(std::holds_alternative<AppendAccepted>(reply->result));
  EXPECT_EQ(std::get<AppendAccepted>(reply->result).match_index, Index(1))
      << "n1 is counted for what n3 has never sent it";
}

}  // namespace
}  // namespace tidemark::mutants
