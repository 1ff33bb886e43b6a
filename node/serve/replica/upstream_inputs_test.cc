#include "node/serve/replica/upstream_inputs.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

class WaitingUpstreamInputs : public ::testing::Test {
 protected:
  void AddReply(replica::ConnectionId connection, protocol::ReplyBody body) {
    inputs_.Add(replica::UpstreamReply{connection, {{"", ++requests_}, std::move(body)}});
  }
  void AddPage(size_t bytes) {
    AddReply(1, protocol::FeedOk{.keys = {{.key = "1", .value = std::string(bytes, '1')}}});
  }
  // Takes the next step's inputs. Returns each reply's request number, or "lost" for other inputs.
  std::string NextStep() {
    std::vector<replica::Input> taken;
    inputs_.TakeBatch(&taken);
    std::string text;
    for (const replica::Input& input : taken) {
      const auto* const arrived = std::get_if<replica::UpstreamReply>(&input);
      arrived != nullptr ? ConcatTo(&text, arrived->reply.to.msg_id, " ")
                         : ConcatTo(&text, "lost ");
    }
    return text;
  }

  UpstreamInputs inputs_;
  int64_t requests_ = 0;
};

TEST_F(WaitingUpstreamInputs, OneLargeMessageOrManySmallOnesAreDeliveredAtATime) {
  for (const size_t bytes : {2'000'000, 250'000, 100, 100, 100}) AddPage(bytes);
  EXPECT_EQ(NextStep(), "1 ");
  EXPECT_EQ(NextStep(), "2 ");
  EXPECT_FALSE(inputs_.empty());
  EXPECT_EQ(NextStep(), "3 4 5 ");
  EXPECT_TRUE(inputs_.empty());
}

TEST_F(WaitingUpstreamInputs, MessagesFromTheSameConnectionStayInOrder) {
  AddPage(250'000);
  AddPage(250'000);
  AddReply(1, protocol::FreshnessOk{});
  inputs_.Add(replica::ConnectionLost{1});
  AddReply(2, protocol::WriteOk{});
  EXPECT_EQ(NextStep(), "1 4 ");
  EXPECT_EQ(NextStep(), "2 3 lost ");
}

}  // namespace
}  // namespace tidemark::net
