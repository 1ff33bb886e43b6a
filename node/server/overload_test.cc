// Tests the exceptions that `serve` makes to the limits on pending requests. Golden
// transcripts depend on not having these exceptions.
#include <string>

#include "gtest/gtest.h"
#include "node/server/testing/sessions.h"

namespace tidemark::server::testing {
namespace {

// n2 is cut off, and writes fill its limit of 16 requests.
class NodeFullOfWrites {
 public:
  explicit NodeFullOfWrites(Mode mode = Mode::kServe)
      : cluster_({.options = {.mode = mode, .max_open_requests = 16}}) {
    token_ = cluster_.AskInSession("n1", Put("0")).session;
    cluster_.AdvanceTime(200);
    cluster_.Partition({{"n2"}, {"n1", "n3"}});
    for (int i = 0; i < 16; ++i) EXPECT_TRUE(Takes(Put("1")));
  }

  bool Takes(const protocol::RequestBody& body, bool with_token = false) {
    const auto* const answer =
        cluster_.FindReplyBody(cluster_.Send("n2", body, with_token ? token_ : Token()));
    return answer == nullptr || AsError(*answer).reason != protocol::Reason::kOverloaded;
  }

 private:
  Cluster cluster_;
  Token token_;
};

TEST(ShareBesideWrites, IsAnEighthOfTheRequestsAndNotForWrites) {
  NodeFullOfWrites node;
  EXPECT_FALSE(node.Takes(Put("1")));
  for (int i = 0; i < 3; ++i) EXPECT_EQ(node.Takes(Get()), i < 2);
}

TEST(ShareBesideWrites, LimitsAStatusOnlyIfThatHasASessionToken) {
  NodeFullOfWrites node;
  for (int i = 0; i < 2; ++i) node.Takes(Get());
  EXPECT_TRUE(node.Takes(protocol::StatusRequest()));
  EXPECT_FALSE(node.Takes(protocol::StatusRequest(), /*with_token=*/true));
}

TEST(ShareBesideWrites, ExistsOnlyInServe) {
  EXPECT_TRUE(NodeFullOfWrites().Takes(Get()));
  EXPECT_FALSE(NodeFullOfWrites(Mode::kStdio).Takes(Get()));
}

TEST(LimitOfTheMemoryGuard, PassesAnOverloadOnlyInServe) {
  const protocol::WriteRequest limit{protocol::SetLimit{1}};
  EXPECT_TRUE(NodeFullOfWrites().Takes(limit));
  EXPECT_FALSE(NodeFullOfWrites(Mode::kStdio).Takes(limit));
}

class ExpectedResult : public ::testing::Test {
 protected:
  using Kind = protocol::TxnOp::Kind;

  // How much more a pending transaction holds on a value of `value_bytes` than on a missing key.
  size_t BytesOf(Kind kind, size_t value_bytes = 2'000, size_t operations = 1) const {
    Cluster cluster({.options = options_});
    cluster.Write("n1", "x", std::string(value_bytes, '1'));
    const auto held_for = [&](const char* key) {
      protocol::Txn txn;
      txn.ops.assign(operations, {kind, key, kind == Kind::kWrite ? "1" : ""});
      const size_t before = cluster.node("n1").pending_bytes();
      cluster.Send("n1", protocol::WriteRequest{txn});
      return cluster.node("n1").pending_bytes() - before;
    };
    const size_t without_value = held_for("y");
    return held_for("x") - without_value;
  }

  Options options_{.mode = Mode::kServe, .max_open_bytes = 1 << 20};
};

TEST_F(ExpectedResult, CountsOnlyLongValuesThatAreReadOrDeleted) {
  EXPECT_EQ(BytesOf(Kind::kRead), 2'000u);
  EXPECT_EQ(BytesOf(Kind::kDelete), 2'000u);
  EXPECT_EQ(BytesOf(Kind::kWrite), 0u);
  EXPECT_EQ(BytesOf(Kind::kRead, 1'024), 0u);
}

TEST_F(ExpectedResult, CountsNoMoreThanTheLongestAnswer) {
  EXPECT_EQ(BytesOf(Kind::kRead, Limits().answer_bytes / 50, /*operations=*/60),
            Limits().answer_bytes);
}

TEST_F(ExpectedResult, DoesNotCountWithTheUsualMemory) {
  options_.max_open_bytes = Options().max_open_bytes;
  EXPECT_EQ(BytesOf(Kind::kRead), 0u);
}

TEST_F(ExpectedResult, DoesNotCountOnStdin) {
  options_.mode = Mode::kStdio;
  EXPECT_EQ(BytesOf(Kind::kRead), 0u);
}

}  // namespace
}  // namespace tidemark::server::testing
