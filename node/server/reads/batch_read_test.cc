// Batch reads, and what the other reads show of the operations of level 3.
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {

using protocol::ErrorCode;
using protocol::IfBehind;
using protocol::Reason;
using protocol::Reply;
using protocol::ReplyBody;
using protocol::RywReadOk;
using protocol::RywReadRequest;
using protocol::ScanOk;
using protocol::ScanRequest;
using protocol::TxnOp;
using protocol::WriteRequest;

namespace {

class BatchReads : public Queries {
 protected:
  using Op = TxnOp::Kind;
  explicit BatchReads(raft::FeatureLevel level = raft::kNewestLevel)
      : Queries({.options = {.raft = {.limits = {.answer_bytes = 1'000}, .newest_level = level}}}) {
  }

  static ScanRequest Batch(const protocol::ReadBounds& bounds = {}) {
    return {.selection = protocol::BatchRead{.keys = {JsonString("b"), JsonString("a")}},
            .bounds = bounds};
  }
  static NodeId ServerOf(const ReplyBody& body) {
    const auto* ok = std::get_if<ScanOk>(&body);
    if (ok == nullptr) return AsError(body).text;
    return std::visit([](const auto& served) { return served.served_by; }, ok->served);
  }
  Reply Do(std::vector<TxnOp> ops) {
    return cluster_.AskInSession("n1", WriteRequest{protocol::Txn{std::move(ops)}});
  }
};

TEST_F(BatchReads, WaitForTheSessionAndAppendNothing) {
  const protocol::Session token = Set("a", "null");
  ASSERT_LT(cluster_.node("n2").applied_index().value(), token.index);
  const Reply reply = cluster_.AskInSession("n2", Batch(), token);
  EXPECT_EQ(FormatItems(reply.body), R"("b"= "a"=null )");
  EXPECT_EQ(ServerOf(reply.body), "n2");
  EXPECT_EQ(reply.session, token);
  EXPECT_EQ(Log("n1").last_index().value(), token.index);
}

TEST_F(BatchReads, BehaveLikeScansAtALaggingFollower) {
  DropEntriesToN2();
  protocol::Session token = Set("a", "1");
  EXPECT_EQ(FormatItems(cluster_.AskInSession("n2", Batch()).body), R"("b"= "a"= )");
  for (const ReplyBody& body : {cluster_.AskInSession("n2", Batch(), token).body,
                                cluster_.Ask("n2", Batch(StalenessWithin(0)))}) {
    EXPECT_EQ(FormatItems(body), R"("b"= "a"=1 )");
    EXPECT_EQ(ServerOf(body), "n1");
  }
  for (const IfBehind stays : {IfBehind::kFail, IfBehind::kWait}) {
    ExpectUnavailable(cluster_.AskInSession("n2", Batch({.if_behind = stays}), token).body,
                      Reason::kBehind);
  }
  token.stamp ^= 1;
  ExpectRefused(cluster_.AskInSession("n2", Batch(), token), Reason::kTokenLostHistory);
}

TEST_F(BatchReads, NameTheFirstKeyThatDoesNotFit) {
  DropEntriesToN2();
  Set("b", JsonString(std::string(500, 'b')));
  // With the keys and what is around an item, this is the limit.
  const protocol::Session token = Set("a", JsonString(std::string(442, 'a')));
  EXPECT_EQ(ServerOf(cluster_.AskInSession("n2", Batch(), token).body), "n1");
  const protocol::Session larger = Set("a", JsonString(std::string(443, 'a')));
  for (const char* node : {"n1", "n2", "n3"}) {
    const ReplyBody body = cluster_.AskInSession(node, Batch(), larger).body;
    ExpectError(body, ErrorCode::kPreconditionFailed, Reason::kTooLarge);
    EXPECT_EQ(AsError(body).key, JsonString("a"));
  }
}

TEST_F(BatchReads, ProvedReadsSeeLevel3Operations) {
  const auto proved = [&](std::vector<TxnOp> ops) {
    const protocol::Session token = *Do(std::move(ops)).session;
    EXPECT_LT(cluster_.node("n2").applied_index().value(), token.index);
    const RywReadRequest read{.key = "x", .prefer_follower = true, .meta = true};
    return cluster_.AskInSession("n2", read, token).body;
  };
  EXPECT_EQ(ValueOf(proved({{Op::kAdd, "x", "5"}})), "5");
  EXPECT_EQ(AsError(proved({{Op::kDelete, "x", ""}})).code, ErrorCode::kKeyMissing);
  const ReplyBody limited = proved({{Op::kAdd, "x", "2"}, {Op::kSetTtlIfNone, "x", "900"}});
  ASSERT_EQ(ValueOf(limited), "2");
  EXPECT_EQ(std::get<RywReadOk>(limited).meta->ttl_ms, 900u);
}

TEST_F(BatchReads, WatchersSeeTheNewOperations) {
  const protocol::Session before = CurrentPosition();
  const std::string a = JsonString("a");
  Do({{Op::kAdd, a, "2"}, {Op::kAdd, a, "3"}});
  Do({{Op::kSetTtl, a, "60000"}, {Op::kSetTtl, JsonString("a/missing"), "5"}});
  Do({{Op::kSetTtlIfNone, a, "5"}});
  Do({{Op::kDelete, a, ""}, {Op::kAppend, a, "1"}});
  const protocol::Session token = *Do({{Op::kDelete, a, ""}}).session;
  EXPECT_EQ(FormatItems(cluster_.AskInSession("n2", ChangesRequestFor("a", before), token).body),
            R"("a"=5 "a"=5 "a"=[1] "a"= )");
}

class BelowLevel3 : public BatchReads {
 protected:
  BelowLevel3() : BatchReads(raft::FeatureLevel(2)) {}
};

TEST_F(BelowLevel3, BatchReadsAndLevel3OperationsAreRejected) {
  const Index last = Log("n1").last_index();
  for (const char* node : {"n1", "n2"}) {
    ExpectUnavailable(cluster_.Ask(node, Batch(StalenessWithin(0))), Reason::kLevelTooLow);
    for (const TxnOp& op : {TxnOp{Op::kAdd, "x", "1"}, TxnOp{Op::kDelete, "x", ""},
                            TxnOp{Op::kSetTtl, "x", "1"}, TxnOp{Op::kSetTtlIfNone, "x", "1"}}) {
      const WriteRequest txn{protocol::Txn{{{Op::kWrite, "x", "1"}, op}}};
      ExpectUnavailable(cluster_.Ask(node, txn), Reason::kLevelTooLow);
    }
    EXPECT_EQ(FormatItems(cluster_.Ask(node, ScanRequest{})), "x=0 ");
  }
  EXPECT_EQ(Log("n1").last_index(), last);
}

}  // namespace
}  // namespace tidemark::server::testing
