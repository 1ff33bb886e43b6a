// What becomes of the requests that a replica forwards.
#include <optional>
#include <string>

#include "common/base/concat.h"
#include "node/replica/testing/replica_fixture.h"

namespace tidemark::replica::testing {
namespace {

using protocol::ErrorCode;
using protocol::Reply;
using protocol::WriteRequest;

class ReplicaForwards : public ReplicaFixture {
 protected:
  ReplicaForwards() {
    StartAndAwaitReady({.name = "r1", .upstreams = {"n2", "n3"}, .prefix = JsonString("kept/")});
    fleet_.on_request = [this](const ConnectionEnds&, const protocol::ClientRequest& request) {
      const bool is_check =
          request.body == protocol::RequestBody(protocol::ReadRequest{kProbedKey});
      if (request.replica_hops > 0 && !is_check) sent_.push_back(request);
    };
  }
  void HoldRepliesOfN2() {
    fleet_.should_hold_reply = [](const ConnectionEnds& ends, const Reply& reply) {
      return ends.upstream == "n2" && (Is<protocol::WriteOk>(reply) || Is<protocol::ReadOk>(reply));
    };
  }

  std::vector<protocol::ClientRequest> sent_;
};

TEST_F(ReplicaForwards, AWriteIsNeverSentTwiceNotEvenWithAnId) {
  const auto opened =
      std::get<protocol::OpenOk>(Ask("r1", WriteRequest{protocol::RegisterClient{}}).body);
  WriteRequest once = WriteOf("y", "2");
  once.client_write_id = protocol::WriteId{opened.client, 1, 1, opened.secret};
  sent_.clear();
  HoldRepliesOfN2();
  const int64_t writes[] = {Send("r1", WriteOf("x", "1")), Send("r1", once)};
  fleet_.Advance(100);
  fleet_.Kill("n2");
  for (const int64_t write : writes) {
    const Reply reply = AwaitReply(write, 5);
    EXPECT_EQ(AsError(reply.body).code, ErrorCode::kIndefinite) << FormatItems(reply.body);
    EXPECT_FALSE(AsError(reply.body).write_id);
  }
  fleet_.Advance(2'000);
  EXPECT_EQ(sent_.size(), 2u);
  const Reply fate = Ask("r1", WriteRequest{protocol::Fate{once.client_write_id->WithTag()}});
  EXPECT_EQ(server::testing::FateIn(fate.body).kind, protocol::WriteFate::Kind::kCommitted);
}

TEST_F(ReplicaForwards, AReadIsSentAgainToTheNextUpstream) {
  HoldRepliesOfN2();
  const int64_t read = Send("r1", protocol::ReadRequest{JsonString("x")});
  fleet_.Advance(100);
  fleet_.Kill("n2");
  EXPECT_EQ(FormatItems(AwaitReply(read, 200).body), "0");
}

TEST_F(ReplicaForwards, ACycleDoesNotMultiplyARead) {
  fleet_.Start({.name = "r2", .upstreams = {"r3"}});
  fleet_.Start({.name = "r3", .upstreams = {"r2"}});
  fleet_.delay_ms = 10;
  const int64_t read = Send("r2", protocol::ReadRequest{JsonString("x")});
  fleet_.Advance(10'000);
  EXPECT_EQ(AsError(AwaitReply(read, 0).body).code, ErrorCode::kUnavailable);
  EXPECT_LE(sent_.size(), 16 * (StatisticsOf("r2").upstream_changes + 1));
}

TEST_F(ReplicaForwards, AWriteGetsItsAnswerFromAnUpstreamThatWasLeft) {
  cluster_.Partition({{"n2"}, {"n1", "n3"}});
  const int64_t write = Send("r1", WriteOf("x", "1"));
  ASSERT_TRUE(fleet_.AdvanceUntil([&] { return StatisticsOf("r1").upstream == "n3"; }));
  cluster_.Partition({{"n1", "n2", "n3"}});
  EXPECT_TRUE(Is<protocol::WriteOk>(AwaitReply(write)));
  EXPECT_EQ(sent_.size(), 1u);
}

TEST_F(ReplicaForwards, AWriteThatWasNeverSentGetsADefiniteError) {
  fleet_.Kill("n2");
  fleet_.Kill("n3");
  fleet_.Advance(10);
  const Reply reply = Ask("r1", WriteOf("x", "1"));
  EXPECT_EQ(AsError(reply.body).code, ErrorCode::kUnavailable);
  EXPECT_TRUE(HasSubstring(AsError(reply.body).text, "Connection refused; nothing was done"));
  EXPECT_TRUE(sent_.empty());
}

TEST_F(ReplicaForwards, ARefusalOfAWriteArrivesInTimeThroughAChain) {
  StartAndAwaitReady({.name = "r2",
                      .upstreams = {"r1"},
                      .prefix = JsonString("kept/"),
                      .request_timeout = Duration::Millis(6'000)});
  fleet_.Kill("n1");
  fleet_.Kill("n3");
  fleet_.Advance(1'000);
  for (const char* name : {"r2", "r1"}) {
    const Reply reply = Ask(name, WriteOf("x", "1"));
    EXPECT_EQ(AsError(reply.body).code, ErrorCode::kUnavailable);
    EXPECT_TRUE(HasSubstring(FormatItems(reply.body), "n2: no leader was found"));
  }
}

TEST_F(ReplicaForwards, LargeRepliesDoNotHoldUpTheWriteOfAnotherCaller) {
  Set("large", LongText(500'000));
  fleet_.bytes_per_ms = 100;
  const int64_t read = Send("r1", protocol::ReadRequest{JsonString("large")});
  const protocol::Txn txn{{{protocol::TxnOp::Kind::kRead, JsonString("large")}}};
  const int64_t reading = Send("r1", WriteRequest{txn});
  fleet_.Advance(200);
  fleet_.Deliver("r1", protocol::ClientRequest{{"c9", -1}, WriteOf("x", "1")});
  EXPECT_TRUE(Is<protocol::WriteOk>(AwaitReply(-1, 100)));
  EXPECT_TRUE(Is<protocol::ReadOk>(AwaitReply(read)));
  EXPECT_TRUE(Is<protocol::TxnOk>(AwaitReply(reading)));
}

class BurstOfForwardedReads : public ReplicaForwards {
 protected:
  // Sends six reads of large values over a link so slow that each answer takes half a second.
  void SendBurst() {
    for (int key = 0; key < 6; ++key) Set(Concat("doc/", key), LongText(50'000));
    fleet_.bytes_per_ms = 100;
    for (int key = 0; key < 6; ++key) last_ = SendRead(Concat("doc/", key));
    fleet_.Advance(100);
  }
  int64_t SendRead(const std::string& key) {
    return Send("r1", protocol::ReadRequest{JsonString(key)});
  }
  void TearDown() override { EXPECT_TRUE(Is<protocol::ReadOk>(AwaitReply(last_))); }

  int64_t last_ = 0;
};

TEST_F(BurstOfForwardedReads, ReadsOfUnknownSizeDoNotDelaySmallReads) {
  AwaitReply(SendRead("x"));
  SendBurst();
  EXPECT_EQ(FormatItems(AwaitReply(SendRead("x"), 20).body), "0");
}

TEST_F(BurstOfForwardedReads, ReadsOfUnknownSizeDoNotDelayReadsOfMissingKeys) {
  AwaitReply(SendRead("user/1"));
  SendBurst();
  EXPECT_EQ(AsError(AwaitReply(SendRead("user/2"), 20).body).code, ErrorCode::kKeyMissing);
}

TEST_F(BurstOfForwardedReads, LargeRepliesDelayASmallReadByAtMostOneReply) {
  Set("doc/small", "1");
  AwaitReply(SendRead("doc/small"));
  SendBurst();
  EXPECT_EQ(FormatItems(AwaitReply(SendRead("doc/small"), 450).body), "1");
  EXPECT_EQ(FormatItems(AwaitReply(SendRead("doc/small"), 20).body), "1");
}

TEST_F(ReplicaForwards, ARequestCountsItsHops) {
  StartAndAwaitReady({.name = "r2", .upstreams = {"r1"}, .prefix = JsonString("kept/")});
  const auto ask = [&](uint64_t hops) {
    return AwaitReply(fleet_.Send("r2", {.body = WriteOf("x", "1"), .replica_hops = hops}));
  };
  EXPECT_TRUE(Is<protocol::WriteOk>(ask(14)));
  const Reply refused = ask(15);
  EXPECT_EQ(AsError(refused.body).code, ErrorCode::kUnavailable);
  EXPECT_TRUE(HasSubstring(AsError(refused.body).text, "r1: the request has passed 16 replicas"));
}

TEST_F(ReplicaForwards, AdministrativeRequestsAreRefused) {
  const protocol::RequestBody requests[] = {
      WriteRequest{protocol::ChangeMember{protocol::ChangeMember::Kind::kRemove, "n3"}},
      WriteRequest{protocol::SetLimit{100}}, protocol::TransferRequest{},
      protocol::BackupRequest{}};
  for (const protocol::RequestBody& request : requests) {
    EXPECT_EQ(AsError(AskNow("r1", request).body).code, ErrorCode::kNotSupported);
  }
  EXPECT_TRUE(sent_.empty());
  EXPECT_TRUE(Is<protocol::MembersOk>(Ask("r1", protocol::MembersRequest{})));
}

TEST_F(ReplicaForwards, AReplyThatDoesNotFitIsNotPassedOn) {
  fleet_.on_reply = [](const ConnectionEnds&, Reply* reply) {
    if (Is<protocol::WriteOk>(*reply)) reply->body = protocol::ReadOk{"1"};
    if (auto* const batch = std::get_if<protocol::ScanOk>(&reply->body)) {
      batch->page.items.clear();
    }
    return true;
  };
  EXPECT_EQ(AsError(Ask("r1", WriteOf("x", "1")).body).code, ErrorCode::kIndefinite);
  const protocol::ScanRequest batch{.selection = protocol::BatchRead{.keys = {JsonString("x")}},
                                    .prefer_follower = false};
  EXPECT_TRUE(HasSubstring(FormatItems(Ask("r1", batch).body), "does not fit the request"));
}

TEST_F(ReplicaForwards, AStopAnswersEverything) {
  HoldRepliesOfN2();
  const int64_t write = Send("r1", WriteOf("x", "1"));
  const int64_t read = Send("r1", protocol::ReadRequest{JsonString("x")});
  fleet_.Deliver("r1", Stopping{});
  EXPECT_EQ(AsError(AwaitReply(write, 0).body).code, ErrorCode::kIndefinite);
  EXPECT_EQ(AsError(AwaitReply(read, 0).body).code, ErrorCode::kUnavailable);
  EXPECT_EQ(fleet_.replica("r1").pending_requests(), 0u);
}

}  // namespace
}  // namespace tidemark::replica::testing
