// What a node answers that stops before the time of a request has passed.
#include <cstdint>
#include <utility>
#include <variant>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "protocol/requests.h"

namespace tidemark::server {

using protocol::Error;
using protocol::ErrorCode;
using protocol::ReadRequest;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::RywReadRequest;
using protocol::TransferRequest;
using protocol::WriteRequest;

namespace {

using ::testing::HasSubstr;

class StoppingNode : public ::testing::Test {
 protected:
  // Returns the error that it answers at once.
  Error ErrorOf(RequestBody body) {
    const int64_t request = cluster_.Send("n1", std::move(body));
    cluster_.AdvanceTime(10);
    EXPECT_EQ(cluster_.FindReplyBody(request), nullptr);
    std::vector<Input> inputs;
    inputs.emplace_back(NodeStopping{});
    cluster_.DeliverTogether("n1", std::move(inputs));
    const ReplyBody* const answer = cluster_.FindReplyBody(request);
    if (answer == nullptr || !std::holds_alternative<Error>(*answer)) return {};
    return std::get<Error>(*answer);
  }

  testing::Cluster cluster_{{}};
};

TEST_F(StoppingNode, FailsUnforwardedRequestsDefinitely) {
  cluster_.Partition({{"n1"}, {"n2", "n3"}});
  const std::vector<RequestBody> requests = {
      WriteRequest{protocol::Write{"x", "1"}}, ReadRequest{"x"},
      RywReadRequest{.key = "x", .last_write_index = Index(9)}, TransferRequest{}};
  for (const RequestBody& request : requests) {
    const Error error = ErrorOf(request);
    EXPECT_EQ(error.code, ErrorCode::kUnavailable) << request.index();
  }
}

TEST_F(StoppingNode, FailsProposedWritesAsIndefinite) {
  cluster_.Write("n1", "x", "0");
  ASSERT_EQ(cluster_.leader(), "n1");
  cluster_.Partition({{"n1"}, {"n2", "n3"}});
  const Error error = ErrorOf(WriteRequest{protocol::Write{"x", "1"}});
  EXPECT_EQ(error.code, ErrorCode::kIndefinite);
  EXPECT_THAT(error.text, HasSubstr("was not known before n1 had to stop; it may have happened"));
}

}  // namespace
}  // namespace tidemark::server
