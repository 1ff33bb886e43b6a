// What a fenced node answers. tests/node/successor_test.py fences real processes.
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/server/testing/queries.h"
#include "protocol/requests.h"

namespace tidemark::server::testing {
namespace {

class FencedNode : public Queries {
 protected:
  static constexpr char kReason[] = "it is fenced for a test";

  FencedNode() {
    cluster_.on_reply = [this](int64_t msg_id, const protocol::ReplyBody&) {
      EXPECT_EQ(++answers_[msg_id], 1) << "request " << msg_id;
    };
  }

  // A fenced node has no links.
  void Fence(const NodeId& node) {
    cluster_.Partition({{node}});
    cluster_.DeliverTogether(node, {Fenced{kReason}});
  }
  void EndFence(const NodeId& node) {
    cluster_.DeliverTogether(node, {Fenced{}});
    cluster_.Heal();
  }
  // No time passes.
  void ExpectFenced(int64_t msg_id, protocol::ErrorCode code = protocol::ErrorCode::kUnavailable) {
    ExpectError(AwaitReply(msg_id, 0), code, protocol::Reason::kNoLeader);
    EXPECT_THAT(AsError(AwaitReply(msg_id, 0)).text, ::testing::StartsWith(kReason));
  }

  // Each of these waits at a node that knows no leader.
  std::vector<protocol::RequestBody> RequestsThatWait() {
    const protocol::Session position = CurrentPosition();
    protocol::Session ahead = position;
    ahead.index += 9;
    return {protocol::WriteRequest{protocol::Write{"x", "5"}},
            protocol::WriteRequest{protocol::RegisterClient{}},
            protocol::ReadRequest{"x"},
            GetWithBounds({}, ahead.index),
            protocol::ScanRequest{.last_write_index = Index(ahead.index)},
            ChangesRequestFor("", position, 60'000),
            protocol::BackupRequest{},
            protocol::TransferRequest{},
            protocol::FeedRequest{.since = ahead},
            protocol::FeedRequest{.kind = protocol::FeedRequest::Kind::kFreshness}};
  }

  std::map<int64_t, int> answers_;
};

TEST_F(FencedNode, RefusesEachRequestAtOnceExceptForStatusAndMembers) {
  std::vector<protocol::RequestBody> requests = RequestsThatWait();
  requests.emplace_back(GetWithBounds({}));
  requests.emplace_back(
      GetWithBounds({.max_staleness = Duration::Millis(1), .stale_if_error = protocol::kAnyAge}));
  requests.emplace_back(protocol::ScanRequest{});
  requests.emplace_back(protocol::FeedRequest{.is_loading = true});
  requests.emplace_back(protocol::EchoRequest{"0"});
  protocol::Session foreign = CurrentPosition();
  ++foreign.cluster;
  Fence("n2");
  for (const protocol::RequestBody& request : requests) {
    SCOPED_TRACE(request.index());
    ExpectFenced(cluster_.Send("n2", request));
    ExpectFenced(cluster_.Send("n2", request, foreign));
  }
  EXPECT_TRUE(std::holds_alternative<protocol::StatusOk>(
      AwaitReply(cluster_.Send("n2", protocol::StatusRequest{}, foreign), 0)));
  EXPECT_TRUE(std::holds_alternative<protocol::MembersOk>(
      AwaitReply(cluster_.Send("n2", protocol::MembersRequest{}, foreign), 0)));
}

TEST_F(FencedNode, EndsItsOpenRequestsAndNeverExecutesThem) {
  const std::vector<protocol::RequestBody> requests = RequestsThatWait();
  const std::string before = ValueOf(cluster_.Read("n1", "x"));
  CutOffN2();
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.node("n2").raft().leader().empty(); }));
  std::vector<int64_t> open;
  open.reserve(requests.size());
  for (const protocol::RequestBody& request : requests) {
    open.push_back(cluster_.Send("n2", request));
  }
  cluster_.AdvanceTime(10);
  for (const int64_t msg_id : open) {
    ASSERT_EQ(cluster_.FindReplyBody(msg_id), nullptr) << FormatItems(AwaitReply(msg_id));
  }
  Fence("n2");
  for (const int64_t msg_id : open) ExpectFenced(msg_id);
  EndFence("n2");
  cluster_.AdvanceTime(20'000);
  EXPECT_EQ(ValueOf(cluster_.Read("n2", "x")), before);
}

TEST_F(FencedNode, LeavesTheOutcomeOpenOfAWriteThatWasLoggedOrPassedOn) {
  for (const char* const node : {"n2", "n1"}) {
    SCOPED_TRACE(node);
    cluster_.Write(node, "x", "0");
    const int64_t write = cluster_.Send(node, protocol::WriteRequest{protocol::Write{"x", "5"}});
    Fence(node);
    ExpectFenced(write, protocol::ErrorCode::kIndefinite);
    EXPECT_TRUE(AsError(AwaitReply(write, 0)).write_id.has_value());
    EndFence(node);
    cluster_.AdvanceTime(1'000);
    EXPECT_EQ(ValueOf(cluster_.Read(node, "x")), "5");
  }
}

TEST_F(FencedNode, LeavesTheOutcomeOpenOfARepeatedWriteThatIsInItsLog) {
  const auto client = std::get<protocol::OpenOk>(
      cluster_.Ask("n1", protocol::WriteRequest{protocol::RegisterClient{}}));
  const auto write = [&](uint64_t seq) {
    const protocol::WriteId id{.writer = client.client, .seq = seq, .secret = client.secret};
    return cluster_.Send("n1", protocol::WriteRequest{protocol::Write{"x", "5"}, id});
  };
  CutOffLeader();
  write(1);
  cluster_.AdvanceTime(10);
  cluster_.Restart("n1");
  Fence("n1");
  ExpectFenced(write(1), protocol::ErrorCode::kIndefinite);
  ExpectFenced(write(2));
}

TEST_F(FencedNode, ServesWritesAndWaitingWatchesAgainWhenTheFenceEnds) {
  Fence("n2");
  EndFence("n2");
  const int64_t watch = cluster_.Send("n2", ChangesRequestFor("", CurrentPosition(), 60'000));
  cluster_.AdvanceTime(1'000);
  EXPECT_EQ(cluster_.FindReplyBody(watch), nullptr);
  cluster_.Write("n2", JsonString("a"), "1");
  EXPECT_EQ(FormatItems(AwaitReply(watch)), "\"a\"=1 ");
}

}  // namespace
}  // namespace tidemark::server::testing
