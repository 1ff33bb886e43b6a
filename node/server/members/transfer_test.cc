// A leader hands its leadership over while clients read and write.
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::ErrorCode;
using protocol::ReadRequest;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::TransferRequest;
using protocol::WriteRequest;

namespace {

using testing::AsError;
using testing::CommitIndexOf;
using testing::ValueOf;

// n1 leads.
class HandingOver : public testing::Sessions {
 protected:
  HandingOver() { cluster_.Write("n1", "x", "0"); }

  void Transfer(const NodeId& to) {
    std::vector<Input> inputs;
    inputs.emplace_back(TransferLeadership{to});
    cluster_.DeliverTogether("n1", std::move(inputs));
  }
  void LetNobodyTakeOver() {
    cluster_.should_drop = [](const PeerMessage& message) {
      return testing::RaftMessageIn<raft::TimeoutNow>(message) != nullptr;
    };
  }
  // Writes at each node, and returns the requests.
  std::vector<int64_t> WriteEverywhere() {
    std::vector<int64_t> writes;
    for (const char* node : {"n1", "n2", "n3"}) {
      writes.push_back(cluster_.Send(node, WriteRequest{protocol::Write{node, "1"}}));
    }
    return writes;
  }
  void ExpectAcknowledged(const std::vector<int64_t>& writes, int64_t within_ms) {
    for (const int64_t write : writes) {
      cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(write) != nullptr; }, within_ms);
      ASSERT_NE(cluster_.FindReplyBody(write), nullptr);
      EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(write)), 0u);
    }
  }
};

TEST_F(HandingOver, DelaysRequestsByAFewMessagesAndLosesNone) {
  for (const char* node : {"n2", "n3"}) cluster_.Write(node, "y", "0");  // they have writers now
  const std::vector<int64_t> before = WriteEverywhere();
  Transfer("n3");
  const std::vector<int64_t> after = WriteEverywhere();
  const int64_t read = cluster_.Send("n1", ReadRequest{"x"});
  ExpectAcknowledged(before, 50);
  ExpectAcknowledged(after, 50);
  EXPECT_EQ(cluster_.leader(), "n3");
  ASSERT_NE(cluster_.FindReplyBody(read), nullptr);
  EXPECT_EQ(ValueOf(*cluster_.FindReplyBody(read)), "0");
}

TEST_F(HandingOver, ToANodeThatDoesNotTakeOverDelaysWritesByAnElectionTimeout) {
  LetNobodyTakeOver();
  Transfer("n3");
  const std::vector<int64_t> writes = WriteEverywhere();
  cluster_.AdvanceTime(400);
  for (const int64_t write : writes) EXPECT_EQ(cluster_.FindReplyBody(write), nullptr);
  ExpectAcknowledged(writes, 150);
  EXPECT_EQ(cluster_.leader(), "n1");
}

// The node may obey later, for example if its process hangs now.
TEST_F(HandingOver, IsUncertainIfANodeWasAskedAndDoesNotTakeOver) {
  LetNobodyTakeOver();
  const ReplyBody reply = cluster_.Ask("n1", TransferRequest{"n3"});
  EXPECT_EQ(AsError(reply).code, ErrorCode::kIndefinite);
  EXPECT_EQ(AsError(reply).reason, Reason::kTimedOut);
}

TEST_F(HandingOver, HasNoEffectIfNoLeaderWasAsked) {
  cluster_.Partition({{"n1"}, {"n2", "n3"}});
  cluster_.AdvanceTime(3'000);
  EXPECT_EQ(AsError(cluster_.Ask("n1", TransferRequest{"n3"})).code, ErrorCode::kUnavailable);
}

// Otherwise the request would be tried again and again, and no write would be proposed meanwhile.
TEST_F(HandingOver, ToANodeThatDoesNotTakeOverDelaysWritesOnlyOnce) {
  LetNobodyTakeOver();
  cluster_.Send("n1", TransferRequest{"n3"});
  ExpectAcknowledged(WriteEverywhere(), 600);
  for (int i = 0; i < 50; ++i) {
    ExpectAcknowledged(WriteEverywhere(), 50);
    cluster_.AdvanceTime(100);
  }
}

TEST_F(HandingOver, StaysUncertainAfterATransferToAnotherNodeHasFailedToo) {
  LetNobodyTakeOver();
  const int64_t first = cluster_.Send("n1", TransferRequest{"n3"});
  cluster_.AdvanceTime(1);
  cluster_.Partition({{"n1", "n2"}, {"n3"}});
  cluster_.AdvanceTime(600);
  cluster_.Ask("n1", TransferRequest{"n2"});
  ASSERT_NE(cluster_.FindReplyBody(first), nullptr);
  EXPECT_EQ(AsError(*cluster_.FindReplyBody(first)).code, ErrorCode::kIndefinite);
}

TEST_F(HandingOver, StaysUncertainIfTheNodeThatHasAskedIsRemoved) {
  LetNobodyTakeOver();
  const int64_t transfer = cluster_.Send("n2", TransferRequest{"n3"});
  protocol::ChangeMember removal;
  removal.kind = protocol::ChangeMember::Kind::kRemove;
  removal.node = "n2";
  cluster_.Ask("n1", WriteRequest{removal});
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(transfer) != nullptr; }));
  EXPECT_EQ(AsError(*cluster_.FindReplyBody(transfer)).reason, Reason::kRemoved);
  EXPECT_EQ(AsError(*cluster_.FindReplyBody(transfer)).code, ErrorCode::kIndefinite);
}

}  // namespace
}  // namespace tidemark::server
