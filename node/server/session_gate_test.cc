// Requests whose session has seen an index beyond its token.
#include <cstdint>
#include <utility>
#include <variant>

#include "gtest/gtest.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {

using protocol::ClientRequest;
using protocol::ErrorCode;
using protocol::ReadRequest;
using protocol::Reason;
using protocol::RequestBody;

namespace {

class SecondIndex : public Queries {
 protected:
  int64_t Send(const NodeId& node, RequestBody body, uint64_t seen_index) {
    const ClientRequest request{.from = {"c1", ++last_id_, /*has_session=*/true},
                                .body = std::move(body),
                                .session = token_,
                                .seen_index = Index(seen_index)};
    cluster_.DeliverTogether(node, {request});
    return last_id_;
  }

  const protocol::Session token_ = Set("a", "1");
  int64_t last_id_ = 1'000;
};

TEST_F(SecondIndex, FromTheFutureIsRefusedForReadsAndWrites) {
  for (const char* node : {"n1", "n2"}) {
    for (const RequestBody& body : {RequestBody(ReadRequest{"x"}), Put("2")}) {
      ExpectError(AwaitReply(Send(node, body, token_.index + 1)), ErrorCode::kPreconditionFailed,
                  Reason::kTokenFromFuture);
    }
  }
  EXPECT_EQ(CurrentPosition().index, token_.index);
}

TEST_F(SecondIndex, IsAwaitedByAFollowerThatIsBehind) {
  DropEntriesToN2();
  const uint64_t seen = Set("b", "1").index;
  const int64_t write = Send("n2", Put("2"), seen);
  cluster_.AdvanceTime(500);
  EXPECT_EQ(cluster_.FindReplyBody(write), nullptr);
  cluster_.should_drop = nullptr;
  EXPECT_GT(CommitIndexOf(AwaitReply(write)), seen);
}

TEST_F(SecondIndex, IsJudgedAlthoughAQuestionIsLost) {
  cluster_.AdvanceTime(200);
  cluster_.should_drop = IsPeerRequest<ReadIndexRequest>;
  const int64_t write = Send("n2", Put("2"), token_.index + 1);
  cluster_.should_drop = nullptr;
  ExpectError(AwaitReply(write, 2'000), ErrorCode::kPreconditionFailed, Reason::kTokenFromFuture);
}

TEST_F(SecondIndex, GetsNoVerdictFromALeaderThatIsCutOff) {
  cluster_.Partition({{"n1"}, {"n2", "n3"}});
  EXPECT_EQ(AsError(AwaitReply(Send("n1", Put("2"), token_.index + 1))).code,
            ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace tidemark::server::testing
