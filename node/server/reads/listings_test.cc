// Versions, scans and changes, at any node of a cluster.
#include <algorithm>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/queries.h"

namespace tidemark::server::testing {

using protocol::ChangesRequest;
using protocol::ClientRequest;
using protocol::Error;
using protocol::ErrorCode;
using protocol::IfBehind;
using protocol::ReadOk;
using protocol::ReadRequest;
using protocol::Reason;
using protocol::Reply;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::RywReadOk;
using protocol::RywReadRequest;
using protocol::ScanOk;
using protocol::ScanRequest;
using protocol::WriteRequest;

namespace {

using TxnKind = protocol::TxnOp::Kind;

class Listings : public Queries {
 protected:
  Listings()
      : Queries({.options = {.raft = {.keep_log_bytes = 0, .max_log_bytes = 1},
                             .max_open_requests = 8,
                             .reply_bytes_per_step = 2'000,
                             .max_waiting_reads = 4,
                             .max_waiting_changes = 20,
                             .change_history_bytes = 4'096,
                             .snapshot_log_bytes = 20'000}}) {}

  static ScanRequest ScanOf(const std::string& prefix) {
    return {protocol::Scan{.prefix = JsonString(prefix)}};
  }
  // Writes more than the history holds.
  void Flood(int writes = 50) {
    for (int i = 0; i < writes; ++i) Set("other", JsonString(std::string(100, 'o')));
  }
  void ExpectCompacted(const ReplyBody& body) {
    ExpectError(body, ErrorCode::kPreconditionFailed, Reason::kCompacted);
  }
};

TEST_F(Listings, EveryWayOfReadingGivesTheVersion) {
  const protocol::Session token = *cluster_.AskInSession("n1", Put("1")).session;
  const protocol::KeyMeta meta{token.index, token.stamp};
  RywReadRequest read{.key = "x", .prefer_follower = true, .meta = true};
  const ReplyBody proved = cluster_.AskInSession("n2", read, token).body;
  ASSERT_TRUE(ServedByFollowerIn(proved) != nullptr && ServedByFollowerIn(proved)->proved_index);
  EXPECT_EQ(std::get<RywReadOk>(proved).meta, meta);
  EXPECT_EQ(std::get<ReadOk>(cluster_.Ask("n2", ReadRequest{"x", true})).meta, meta);
  EXPECT_EQ(std::get<RywReadOk>(cluster_.Ask("n2", read)).meta, meta);
  read.prefer_follower = false;
  EXPECT_EQ(std::get<RywReadOk>(cluster_.Ask("n2", read)).meta, meta);
  read.key = "y";
  EXPECT_EQ(AsError(cluster_.Ask("n2", read)).mod_index, 0u);
  const ReadCounters& counters = cluster_.node("n2").read_counters();
  EXPECT_EQ((std::vector{counters.served_by_proof, counters.served_at_once, counters.redirected,
                         counters.stale_reads_prevented, counters.wait_histogram[0]}),
            (std::vector<uint64_t>{1, 1, 2, 1, 2}));
}

TEST_F(Listings, ScanWaitsForApplyInsteadOfUsingAProof) {
  const protocol::Session token = Set("a", "1");
  ASSERT_LT(cluster_.node("n2").applied_index().value(), token.index);
  const Reply reply = cluster_.AskInSession("n2", ScanOf("a"), token);
  EXPECT_EQ(FormatItems(reply.body), R"("a"=1 )");
  EXPECT_EQ(reply.session, token);
  EXPECT_EQ(std::get<ScanOk>(reply.body).since, token);
}

TEST_F(Listings, TheLeaderListsForAFollowerThatIsBehind) {
  const protocol::Session before = CurrentPosition();
  DropEntriesToN2();
  const protocol::Session token = Set("a", "1");
  for (const RequestBody& request : {RequestBody(ScanOf("a")), {ChangesRequestFor("a", before)}}) {
    const Reply reply = cluster_.AskInSession("n2", request, token);
    EXPECT_EQ(FormatItems(reply.body), R"("a"=1 )");
    EXPECT_EQ(reply.session, token);
  }
}

// No entry will ever reach its token, so only the first entry can end its wait.
TEST_F(Listings, AScanAtAnEmptyNodeGoesToTheLeaderOnceThereIsALog) {
  protocol::Session made_up = CurrentPosition();
  made_up.index += 1'000;
  const Error of_leader = AsError(cluster_.AskInSession("n1", ScanOf("a"), made_up).body);
  cluster_.Kill("n2");
  cluster_.should_drop = [](const PeerMessage& message) {
    const auto* const append = RaftMessageIn<raft::AppendEntries>(message);
    const bool teaches = RaftMessageIn<raft::InstallSnapshot>(message) != nullptr ||
                         (append != nullptr && !append->entries.empty());
    return message.header.to.id == "n2" && teaches;
  };
  cluster_.Restart("n2", /*wipe=*/true);
  const int64_t scan = cluster_.Send("n2", ScanRequest{.prefer_follower = false}, made_up);
  cluster_.AdvanceTime(300);
  ASSERT_TRUE(cluster_.node("n2").raft().log().empty());
  ASSERT_EQ(cluster_.node("n2").raft().leader(), "n1");
  ASSERT_EQ(cluster_.FindReplyBody(scan), nullptr) << FormatItems(*cluster_.FindReplyBody(scan));
  cluster_.should_drop = nullptr;
  ExpectError(AwaitReply(scan), ErrorCode::kPreconditionFailed, *of_leader.reason);
}

TEST_F(Listings, AnAnswerOfAnotherShapeIsIgnored) {
  cluster_.should_drop = [this](const PeerMessage& message) {
    if (IsPeerRequest<ForwardRead>(message)) {
      last_catch_up_request_ = std::get<PeerRequest>(message.body);
    }
    return IsPeerRequest<ForwardRead>(message);
  };
  const int64_t scan = cluster_.Send("n2", ScanRequest{.prefer_follower = false});
  cluster_.Deliver("n2", PeerMessage{cluster_.node("n1").raft().HeaderFor("n2"),
                                     PeerReply{last_catch_up_request_.boot_id,
                                               last_catch_up_request_.number, ReadAnswer{"1"}}});
  cluster_.should_drop = nullptr;
  EXPECT_EQ(FormatItems(AwaitReply(scan)), "x=0 ");
}

TEST_F(Listings, CountsAndWokenWatchersShareTheStepsBudget) {
  protocol::Txn txn;
  for (int i = 0; i < 200; ++i) txn.ops.push_back({TxnKind::kWrite, Concat(i), "1"});
  cluster_.Ask("n1", WriteRequest{txn});
  size_t max = 0;
  size_t all = 0;
  cluster_.on_output = [&](const Output& out) {
    max = std::max(max, out.replies.size());
    all += out.replies.size();
  };
  std::vector<Input> counts;
  for (int i = 0; i < 4; ++i) {
    counts.emplace_back(
        ClientRequest{{"c", 1'000 + i}, ScanRequest{protocol::Scan{.count_only = true}}});
  }
  cluster_.DeliverTogether("n1", counts);
  EXPECT_EQ(max, 1u);
  for (int i = 0; i < 20; ++i) cluster_.Send("n2", ChangesRequestFor("a", {}, 5'000));
  Set("a", JsonString(std::string(2'000, 'a')));
  cluster_.AdvanceTime(100);
  EXPECT_EQ(max, 1u);
  EXPECT_EQ(all, 25u);
}

TEST_F(Listings, ChangesComeInWholeEntries) {
  ChangesRequest request = ChangesRequestFor("a", CurrentPosition());
  request.watch.limit = 2;
  Set("a1", "1");
  Set("b", "1");
  cluster_.Ask("n1", WriteRequest{protocol::Txn{{{TxnKind::kWrite, JsonString("a2"), "1"},
                                                 {TxnKind::kWrite, JsonString("a3"), "1"},
                                                 {TxnKind::kAppend, JsonString("a4"), "1"},
                                                 {TxnKind::kWrite, JsonString("a2"), "2"}}}});
  cluster_.Ask("n1", WriteRequest{protocol::Delete{JsonString("a1")}});
  const protocol::Session last = Set("b", "2");
  for (const char* const expected : {R"("a1"=1 )", R"("a2"=2 "a3"=1 "a4"=[1] )", R"("a1"= )"}) {
    const ReplyBody reply = cluster_.AskInSession("n2", request, last).body;
    EXPECT_EQ(FormatItems(reply), expected) << "the session must not move the position";
    request.watch.since = ChangesIn(reply).since;
    EXPECT_EQ(ChangesIn(reply).complete, request.watch.since == last);
  }
  EXPECT_EQ(request.watch.since, last);
}

TEST_F(Listings, AWatcherWaitsForItsKeysOnly) {
  ChangesRequest of_key{.watch = {.key = JsonString("a")}, .max_wait = Duration::Millis(50'000)};
  const int64_t key = cluster_.Send("n2", of_key);
  const int64_t prefix = cluster_.Send("n2", ChangesRequestFor("a", {}, 50'000));
  Set("b", "1");
  Set("ab", "1");
  EXPECT_EQ(FormatItems(AwaitReply(prefix, 100)), R"("ab"=1 )");
  cluster_.AdvanceTime(20'000);
  EXPECT_EQ(cluster_.FindReplyBody(key), nullptr) << "the request time-out does not end it";
  Set("a", "2");
  EXPECT_EQ(FormatItems(AwaitReply(key, 100)), R"("a"=2 )");
}

TEST_F(Listings, AWatcherIsAnsweredAfterAMinute) {
  const int64_t began = cluster_.now_ms();
  EXPECT_EQ(ChangesIn(cluster_.Ask("n2", ChangesRequestFor("a", {}, 3'600'000), 61'000)),
            (protocol::ChangePage{{}, CurrentPosition(), true}));
  EXPECT_EQ(cluster_.now_ms() - began, 60'000);
}

TEST_F(Listings, AnExpiryIsAChange) {
  cluster_.Ask("n1", WriteRequest{protocol::Write{JsonString("a"), "1", {}, 300}});
  const protocol::ChangePage page =
      ChangesIn(cluster_.Ask("n3", ChangesRequestFor("a", CurrentPosition(), 5'000)));
  ASSERT_EQ(page.changes.size(), 1u);
  EXPECT_EQ(page.changes[0].kind, protocol::Change::Kind::kExpire);
}

TEST_F(Listings, AQuietKeyIsNotCompacted) {
  const protocol::Session before = CurrentPosition();
  const int64_t woken = cluster_.Send("n2", ChangesRequestFor("a", before, 5'000));
  const int64_t quiet = cluster_.Send("n2", ChangesRequestFor("b", before, 5'000));
  Flood();
  const protocol::Session last = Set("a", "1");
  EXPECT_EQ(FormatItems(AwaitReply(woken)), R"("a"=1 )");
  EXPECT_EQ(ChangesIn(AwaitReply(quiet)), (protocol::ChangePage{{}, last, true}));
  ExpectCompacted(cluster_.Ask("n2", ChangesRequestFor("b", before)));
  ExpectCompacted(cluster_.Ask("n2", ChangesRequest{{.from_start = true}}));
}

TEST_F(Listings, AWatcherGetsItsChangeFromAStepThatOverrunsTheHistory) {
  const int64_t watcher = cluster_.Send("n2", ChangesRequestFor("a", CurrentPosition(), 5'000));
  DropEntriesToN2();
  Set("a", "1");
  Flood();
  cluster_.should_drop = nullptr;
  EXPECT_EQ(FormatItems(AwaitReply(watcher)), R"("a"=1 )");
}

TEST_F(Listings, ASnapshotHidesNoChange) {
  const int64_t watcher = cluster_.Send("n2", ChangesRequestFor("a", CurrentPosition(), 20'000));
  CutOffN2();
  Set("a", "1");
  cluster_.AdvanceTime(2'000);
  Flood(200);
  cluster_.Heal();
  ExpectCompacted(AwaitReply(watcher));
  EXPECT_TRUE(cluster_.node("n2").raft().snapshot());
}

TEST_F(Listings, RestartKeepsOnlyChangesAfterTheSnapshot) {
  const protocol::Session before = CurrentPosition();
  Set("a", "1");
  for (const bool with_snapshot : {false, true}) {
    while (with_snapshot && !cluster_.node("n2").raft().snapshot()) Flood(1);
    cluster_.AdvanceTime(100);
    cluster_.Kill("n2");
    cluster_.Restart("n2");
    cluster_.AdvanceTime(200);
    const ReplyBody reply = cluster_.Ask("n2", ChangesRequestFor("a", before));
    if (with_snapshot) return ExpectCompacted(reply);
    EXPECT_EQ(FormatItems(reply), R"("a"=1 )");
  }
}

TEST_F(Listings, PositionIsValidatedLikeASessionToken) {
  const protocol::Session good = Set("a", "1");
  const protocol::Session later = Set("a", "2");
  const protocol::Session lost{good.cluster, good.index, good.term, good.stamp + 1};
  const protocol::Session future{good.cluster, 1'000, good.term, good.stamp};
  const protocol::Session other{good.cluster + 1, 1'000, good.term, good.stamp};
  DropEntriesToN2();
  const protocol::Session unseen = Set("a", "3");
  const protocol::Session unseen_lost{good.cluster, unseen.index, good.term, good.stamp + 1};
  for (const char* const node : {"n1", "n2", "n3"}) {
    SCOPED_TRACE(node);
    const auto ask = [&](const protocol::Session& since, const protocol::Session& session) {
      return cluster_.AskInSession(node, ChangesRequestFor("a", since, 5'000), session);
    };
    ExpectRefused(ask(lost, later), Reason::kTokenLostHistory);
    ExpectRefused(ask(later, lost), Reason::kTokenLostHistory);
    ExpectRefused(ask(unseen_lost, later), Reason::kTokenLostHistory);
    ExpectRefused(ask(future, later), Reason::kTokenFromFuture);
    ExpectRefused(ask(other, later), Reason::kTokenOtherCluster);
  }
}

TEST_F(Listings, WatchersHaveALimitOfTheirOwn) {
  for (int i = 0; i < 20; ++i) {
    EXPECT_FALSE(IsAnsweredAtOnce("n2", ChangesRequestFor("a", {}, 5'000)));
  }
  ExpectUnavailable(cluster_.Ask("n2", ChangesRequestFor("a", {}, 5'000), 0), Reason::kOverloaded);
  EXPECT_TRUE(ChangesIn(cluster_.Ask("n2", ChangesRequestFor("a", {}), 0)).complete);
  const uint64_t index = CommitIndexOf(cluster_.Write("n1", "x", "1"));
  EXPECT_EQ(ValueOf(cluster_.RywRead("n2", "x", index)), "1");
}

TEST_F(Listings, WatchersDoNotHoldUpAStop) {
  const int64_t watcher = cluster_.Send("n2", ChangesRequestFor("a", {}, 50'000));
  cluster_.DeliverTogether("n2", {NodeDraining{}});
  EXPECT_TRUE(ChangesIn(AwaitReply(watcher, 0)).complete);
  EXPECT_TRUE(IsAnsweredAtOnce("n2", ChangesRequestFor("a", {}, 50'000)));
}

TEST_F(Listings, AFollowerThatIsCutOffDoesNotLookQuiet) {
  const int64_t ending = cluster_.Send("n2", ChangesRequestFor("a", {}, 400, StalenessWithin(200)));
  const int64_t lasting =
      cluster_.Send("n2", ChangesRequestFor("a", {}, 50'000, StalenessWithin(200)));
  const int64_t linearizable =
      cluster_.Send("n2", ChangesRequestFor("a", {}, 400, StalenessWithin(0)));
  cluster_.AdvanceTime(100);
  CutOffN2();
  ExpectUnavailable(AwaitReply(ending, 1'000), Reason::kStale);
  ExpectUnavailable(AwaitReply(lasting, 1'000), Reason::kStale);
  ExpectUnavailable(AwaitReply(linearizable), Reason::kNoLeader);
}

TEST_F(Listings, AWatcherKeepsItsNodeFresh) {
  const int64_t watcher =
      cluster_.Send("n2", ChangesRequestFor("a", {}, 20'000, StalenessWithin(1'000)));
  cluster_.AdvanceTime(19'999);
  EXPECT_EQ(cluster_.FindReplyBody(watcher), nullptr);
  EXPECT_TRUE(ChangesIn(AwaitReply(watcher, 1)).complete);
}

TEST_F(Listings, AReplyIsCompleteOnlyIfTheBoundHoldsWhenItIsSent) {
  const auto is_complete = [this](int64_t bound_ms, IfBehind choice) {
    return ChangesIn(
               cluster_.Ask("n2", ChangesRequestFor("a", {}, 0, StalenessWithin(bound_ms, choice))))
        .complete;
  };
  DelayReplies<ReadIndexReply>(200);
  EXPECT_FALSE(is_complete(100, IfBehind::kWait));
  EXPECT_TRUE(is_complete(100, IfBehind::kRedirect));
  cluster_.should_drop = [](const PeerMessage& message) {
    return IsPeerRequest<ReadIndexRequest>(message);
  };
  DelayReplies<ReadAnswer>(60);
  EXPECT_FALSE(is_complete(100, IfBehind::kRedirect));
}

TEST_F(Listings, WatchFromNowOmitsEarlierAcknowledgedWrites) {
  Set("a", "1");
  const int64_t watcher =
      cluster_.Send("n2", ChangesRequestFor("a", {}, 5'000, StalenessWithin(0)));
  cluster_.AdvanceTime(200);
  Set("a", "2");
  EXPECT_EQ(FormatItems(AwaitReply(watcher)), R"("a"=2 )");
}

TEST_F(Listings, AWatcherAtAFollowerThatStaysBehindGetsItsChange) {
  DropEntriesToN2();
  const int64_t watcher = cluster_.Send("n2", ChangesRequestFor("a", Set("b", "1"), 50'000));
  cluster_.AdvanceTime(300);
  Set("a", "1");
  EXPECT_EQ(FormatItems(AwaitReply(watcher, 1'000)), R"("a"=1 )");
}

TEST_F(Listings, ALateAnswerOfTheLeaderHidesNoChange) {
  const protocol::Session before = CurrentPosition();
  cluster_.delays_for_message = [](const PeerMessage& message) {
    if (IsPeerRequest<ReadIndexRequest>(message)) return std::vector<Duration>();
    return std::vector{Duration::Millis(IsPeerReply<ReadAnswer>(message) ? 200 : 0)};
  };
  const int64_t watcher = cluster_.Send(
      "n2", ChangesRequestFor("a", before, 5'000, StalenessWithin(1'000, IfBehind::kRedirect)));
  cluster_.AdvanceTime(50);
  Set("a", "1");
  EXPECT_EQ(FormatItems(AwaitReply(watcher)), R"("a"=1 )");
}

class ListingsWithoutWaiting : public Queries {
 protected:
  ListingsWithoutWaiting() : Queries({.options = {.follower_wait = Duration()}}) {}
};

TEST_F(ListingsWithoutWaiting, AWatcherWhoseTimeEndsLeavesNoDeadlineInThePast) {
  for (const char* const node : {"n1", "n2"}) {
    EXPECT_TRUE(ChangesIn(cluster_.Ask(node, ChangesRequestFor("a", {}, 100, StalenessWithin(0))))
                    .complete);
  }
}

class ListingsAtLevel1 : public Queries {
 protected:
  ListingsAtLevel1() : Queries({.options = {.raft = {.newest_level = raft::FeatureLevel(1)}}}) {}
};

TEST_F(ListingsAtLevel1, AreRefusedAndNeverSentToTheLeader) {
  cluster_.on_send = [](const PeerMessage& message) {
    EXPECT_FALSE(IsPeerRequest<ForwardRead>(message));
  };
  for (const char* const node : {"n1", "n2"}) {
    for (const RequestBody& request : std::vector<RequestBody>{
             ReadRequest{"x", true}, RywReadRequest{.key = "x", .meta = true},
             GetWithBounds(StalenessWithin(1'000)), GetWithBounds({{}, IfBehind::kRedirect}, 1'000),
             ScanRequest{.prefer_follower = false}, ChangesRequestFor("", {}, 100)}) {
      ExpectUnavailable(cluster_.Ask(node, request), Reason::kLevelTooLow);
    }
  }
}

}  // namespace
}  // namespace tidemark::server::testing
