// What a replica does with the requests that it passes on, and with their replies.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

using protocol::WriteRequest;

class Forwarding : public Fixture {
 protected:
  Forwarding() {
    options_.prefix = Quoted("other");
    Start();
  }
  ConnectionId ConnectionFor(RequestBody body, const std::string& client) {
    Send(std::move(body), {}, client);
    return LastSent(kForward).connection;
  }
  bool IsPassedOn(const RequestBody& request, const ReplyBody& body) {
    Send(request);
    Answer(LastSent(kForward), body, TokenAt(99));
    EXPECT_EQ(reply().session, reply().body == body ? Token(TokenAt(99)) : Token());
    return reply().body == body;
  }

  const WriteRequest large_ = Put(std::string(20'000, '1'));
  const WriteRequest once_{Put().operation, protocol::WriteId{3, 1}};
};

TEST_F(Forwarding, KeepsTheRequestAndCountsTheHop) {
  SendRequest({{"c1", 0, true}, Get("x"), TokenAt(8), true, Index(9), 15, Ms(5)});
  const ClientRequest onward = LastSent(kForward).request;
  EXPECT_TRUE(onward.body == RequestBody(Get("x")) && onward.session == TokenAt(8));
  EXPECT_TRUE(onward.from.has_session && onward.accept_restored && onward.seen_index == Index(9));
  EXPECT_EQ(onward.replica_hops, 16);
  EXPECT_EQ(onward.replica_timeout, Ms(0));
  StartMeasuring();
  EXPECT_EQ(AwaitOutcome(last_request_id_), "timed_out after 10000");
  EXPECT_TRUE(error().min_index == Index(9) && error().applied_index == Index(10));
  EXPECT_TRUE(HasSubstring(error().text, "did not answer in time; nothing was done"));
  EXPECT_EQ(ReplySummary(SendRequest({.body = Put(), .replica_hops = 16})), "no_leader");
  EXPECT_EQ(statistics().forwarded_reads, 1);
  EXPECT_EQ(statistics().forwarded_writes, 0);
}

TEST_F(Forwarding, PassesOnOnlyAReplyOfTheRequestsKind) {
  const std::vector<std::pair<RequestBody, ReplyBody>> pairs = {
      {Put(), protocol::WriteOk()},
      {WriteRequest{protocol::Cas()}, protocol::CasOk()},
      {WriteRequest{protocol::Delete()}, protocol::DeleteOk()},
      {WriteRequest{protocol::Txn()}, protocol::TxnOk()},
      {WriteRequest{protocol::RegisterClient()}, protocol::OpenOk()},
      {WriteRequest{protocol::Fate()}, protocol::FateOk()},
      {protocol::ReadRequest{"1"}, protocol::ReadOk()},
      {Get("x"), protocol::RywReadOk()},
      {protocol::MembersRequest(), protocol::MembersOk()},
      {protocol::ScanRequest(), protocol::ScanOk()},
      {protocol::ScanRequest{protocol::BatchRead{{"1"}}},
       protocol::ScanOk{.page = {{{"1"}}}, .is_batch = true}},
      {protocol::ScanRequest{protocol::BatchRead{{"1", "2"}}},
       protocol::ScanOk{.page = {{{"1"}, {"2"}}}, .is_batch = true}},
      {Poll(TokenAt(10), 0), ChangesUpTo(11, {11})}};
  for (size_t i = 0; i < pairs.size(); ++i) {
    for (size_t j = 0; j < pairs.size(); ++j) {
      EXPECT_EQ(IsPassedOn(pairs[i].first, pairs[j].second), i == j) << i << " " << j;
    }
  }
}

TEST_F(Forwarding, PassesOnNoReplyThatContradictsItself) {
  using protocol::WriteFate;
  for (const WriteFate::Kind kind :
       {WriteFate::Kind::kCommitted, WriteFate::Kind::kRefused, WriteFate::Kind::kUnknown}) {
    const WriteRequest fate{protocol::Fate()};
    EXPECT_EQ(IsPassedOn(fate, protocol::FateOk{{kind, 5}}), kind == WriteFate::Kind::kCommitted);
    EXPECT_EQ(IsPassedOn(fate, protocol::FateOk{{kind, 0, WriteFate::Refusal::kNotAList}}),
              kind == WriteFate::Kind::kRefused);
    EXPECT_EQ(IsPassedOn(fate, protocol::FateOk{{kind}}), kind == WriteFate::Kind::kUnknown);
  }
  for (const Reason reason : {Reason::kTooLarge, Reason::kNotBootstrapped}) {
    EXPECT_EQ(IsPassedOn(Put(), Error{.reason = reason, .limit = protocol::TooLarge()}),
              reason == Reason::kTooLarge);
    EXPECT_EQ(IsPassedOn(Put(), Error{.reason = reason, .awaited_nodes = {"n2"}}),
              reason != Reason::kTooLarge);
  }
  protocol::ChangesOk changes = ChangesUpTo(12, {11, 12});
  for (protocol::Change& change : changes.page.changes) {
    change.since = TokenAt(change.index);
    EXPECT_EQ(IsPassedOn(ChangesRequest{{.meta = true}}, changes), change.index == 12);
  }
}

TEST_F(Forwarding, IgnoresAReplyOnAnotherConnection) {
  const int64_t read = Send(Get("x"));
  SentRequest sent = LastSent(kForward);
  sent.connection = LastSent(kStatus).connection;
  Answer(sent, protocol::RywReadOk());
  EXPECT_EQ(ReplySummary(read), "open");
}

TEST_F(Forwarding, RepeatsAReadOnlyWhileSomethingAboveFailsOver) {
  const auto tries = [&](const ClientRequest& request, const Error& refusal) {
    scripts_["a"].replies[kForward] = refusal;
    StartMeasuring();
    SendRequest(request);
    Advance(2'000);
    EXPECT_TRUE(error() == refusal);
    return SendTimes(kForward);
  };
  const ClientRequest get{.body = Get("x")};
  const std::string five = "a@0 a@50 a@150 a@350 a@750";
  EXPECT_EQ(tries(get, Unavailable(Reason::kNoLeader)), five);
  EXPECT_EQ(statistics().reads.redirected, 1);
  EXPECT_EQ(tries(get, Unavailable(Reason::kTimedOut)), five);
  for (const Reason reason : {Reason::kOverloaded, Reason::kBehind}) {
    for (const int64_t after : {0, 100}) {
      Error refusal = Unavailable(reason);
      refusal.retry_after_ms = after;
      EXPECT_EQ(tries(get, refusal), reason == Reason::kOverloaded && after == 0 ? five : "a@0");
    }
  }
  EXPECT_EQ(tries(get, {.code = ErrorCode::kIndefinite, .reason = Reason::kTimedOut}), "a@0");
  EXPECT_EQ(tries({.body = Get("x"), .replica_hops = 1}, Unavailable(Reason::kNoLeader)), "a@0");
  EXPECT_EQ(tries({.body = once_}, Unavailable(Reason::kNoLeader)), "a@0");
  const Error stale = Unavailable(Reason::kStale);
  EXPECT_EQ(tries(get, stale), "a@0 a@50");
  EXPECT_EQ(tries({.body = Get("x", {}, Ms(500))}, stale), "a@0");
  EXPECT_EQ(tries({.body = Get("x", {{}, IfBehind::kFail})}, stale), "a@0");
  EXPECT_EQ(tries({.body = protocol::MembersRequest()}, stale), "a@0");
  options_.request_timeout = Ms(350);
  Start();
  EXPECT_EQ(tries(get, Unavailable(Reason::kNoLeader)), "a@0 a@50 a@150");
}

TEST_F(Forwarding, AfterALostConnectionOnlyTheFirstReplicaRepeatsAndOnlyReads) {
  const int64_t write = Send(Put());
  const int64_t own = Send(Get("x"));
  const int64_t passed = SendRequest({.body = Get("x"), .replica_hops = 1});
  StartMeasuring();
  BreakConnection(LastSent(kForward));
  EXPECT_EQ(ReplySummary(passed), "timed_out");
  EXPECT_FALSE(error().min_index);
  EXPECT_EQ(AwaitOutcome(own), "forwarded after 0");
  EXPECT_EQ(ReplySummary(write), "open");
  Send(once_);
  BreakConnection(LastSent(kForward));
  EXPECT_EQ(ReplySummary(write), "error 13");
  EXPECT_TRUE(HasSubstring(std::get<Error>(replies_[write].body).text, "read the key to find out"));
  EXPECT_TRUE(HasSubstring(error().text, "may still happen: send it again"));
  Advance(1'000);
  EXPECT_EQ(statistics().forwarded_writes, 2);
}

TEST_F(Forwarding, CountsALostConnectionAsARepeatAndMovesNoReadAfterTheLast) {
  options_.upstreams = {"a", "b"};
  Start();
  const int64_t read = Send(Get("x"));
  for (int i = 0; i < 4; ++i) {
    BreakConnection(LastSent(kForward));
    Advance(50);
  }
  StartMeasuring();
  CutOffFromLeader(LastSent(kForward).upstream);
  EXPECT_EQ(AwaitNextSent(kForward, 3'000), "never");
  Answer(LastSent(kForward), Unavailable(Reason::kNoLeader));
  EXPECT_EQ(ReplySummary(read), "no_leader");
}

TEST_F(Forwarding, LetsAnOpenWriteFinishAtAMisconfiguredUpstream) {
  const int64_t write = Send(Put());
  SendOnFeed(Error{.code = ErrorCode::kNotSupported});
  Answer(LastSent(kForward), protocol::WriteOk());
  EXPECT_EQ(ReplySummary(write), "ok");
}

TEST_F(Forwarding, DoesNotBlameTheUpstreamForARequestThatWasNeverSent) {
  options_.request_timeout = Ms(100);
  scripts_["a"].round_trip = Ms(300);
  Start();
  EXPECT_EQ(SendAndAwait(Put()), "no_leader after 100");
  EXPECT_TRUE(HasSubstring(error().text, "no connection to an upstream was ready"));
}

TEST_F(Forwarding, DoesNotBlameAFormerUpstreamForARequestThatWentToAnother) {
  options_.upstreams = {"a", "b"};
  options_.request_timeout = Ms(100);
  ResetAndStart();
  scripts_["b"].ignored_kinds = {kQuery};
  Kill("a");
  ASSERT_TRUE(AdvanceUntil([this] { return statistics().upstream == "b"; }));
  Send(Put());
  EXPECT_EQ(LastSent(kForward).upstream, "b");
  Advance(100);
  EXPECT_TRUE(HasSubstring(error().text, "the upstream did not answer in time"));
}

TEST_F(Forwarding, NamesTheProblemOfTheUpstreamThatHasTheRequest) {
  options_.request_timeout = Ms(100);
  ResetAndStart();
  Send(Put());
  Advance(99);
  SendOnFeed(Error{.code = ErrorCode::kNotSupported});
  Advance(1);
  EXPECT_TRUE(HasSubstring(error().text, "the upstream a "));
}

TEST_F(Forwarding, DoesNotNameAProblemFromWhichTheUpstreamHasRecovered) {
  Kill("a");
  scripts_["a"] = {};
  Advance(5'000);
  Send(Put());
  Advance(10'000);
  EXPECT_TRUE(HasSubstring(error().text, "the upstream did not answer in time"));
}

TEST_F(Forwarding, DoesNotBlameTheUpstreamForAReadThatWasHeldBackForMostOfItsTime) {
  options_.request_timeout = Ms(100);
  ResetAndStart();
  StartMeasuring();
  while (replica_->link_status().throttled_read_count == 0) {
    Send(protocol::ScanRequest{protocol::Scan{.keys_only = true}});
  }
  Advance(90);
  for (const auto& sent : AllSent(kForward)) Answer(sent, protocol::ScanOk{}, TokenAt(10));
  ASSERT_EQ(replica_->link_status().throttled_read_count, 0);
  Advance(10);
  EXPECT_TRUE(HasSubstring(error().text, "waited here for 90 ms")) << error().text;
  EXPECT_FALSE(HasSubstring(error().text, "did not answer"));
}

TEST_F(Forwarding, CountsTheReadsThatAreHeldBack) {
  StartMeasuring();
  for (int i = 0; i < 9; ++i) Send(protocol::ScanRequest{protocol::Scan{.keys_only = true}});
  EXPECT_GT(replica_->link_status().throttled_read_count, 0);
  EXPECT_EQ(replica_->link_status().throttled_read_count + AllSent(kForward).size(), 9);
  Advance(11'000);
  EXPECT_EQ(replica_->link_status().throttled_read_count, 0);
}

TEST_F(Forwarding, WaitsForAnUpstreamAndKeepsTheOrder) {
  Kill("a");
  EXPECT_EQ(SendAndAwait(once_, TokenAt(9)), "no_leader after 10000");
  EXPECT_TRUE(HasSubstring(error().text, "cannot be used: refused; nothing was done"));
  EXPECT_TRUE(HasSubstring(error().text, "an earlier try"));
  EXPECT_FALSE(error().min_index);
  SendAndAwait(Put());
  EXPECT_FALSE(HasSubstring(error().text, "an earlier try"));
  const int64_t poll = Send(Poll(TokenAt(10), 500));
  Send(Put("1"));
  Send(Put("2"));
  Deliver(server::ClientLeft{"c1"});
  EXPECT_EQ(ReplySummary(poll), "no_leader");
  scripts_.clear();
  Advance(1'000);
  EXPECT_EQ(AllSent(kForward).size(), 2);
  EXPECT_TRUE(LastSent(kForward).request.body == RequestBody(Put("2")));
}

TEST_F(Forwarding, TellsTheUpstreamHowLongAWriteHas) {
  scripts_["a"].round_trip = Ms(10);
  header_.limits.line_bytes = 21'000;
  Start();
  Advance(20);
  const auto time_left = [&](const WriteRequest& write, int64_t ms) {
    SendRequest({.body = write, .replica_timeout = Ms(ms)});
    return LastSent(kForward).request.replica_timeout.ToMillis();
  };
  EXPECT_NEAR(time_left(Put(), 0), 9'780, 2);
  EXPECT_NEAR(time_left(Put(), 60'000), 9'780, 2);
  EXPECT_EQ(time_left(large_, 400), 0) << "the field could make the line too long";
  EXPECT_EQ(time_left(Put(), 1), 1);
  EXPECT_EQ(time_left(Put(), 400), 300);
  StartMeasuring();
  EXPECT_EQ(AwaitOutcome(last_request_id_), "error 13 after 400");
}

TEST_F(Forwarding, KeepsLargeRequestsApartButTheWritesOfAClientTogether) {
  const ConnectionId control = LastSent(kStatus).connection;
  const ConnectionId reads = ConnectionFor(Get("x"), "c1");
  const ConnectionId large = ConnectionFor(large_, "c1");
  EXPECT_EQ((std::set{control, reads, large, LastSent(kCredit).connection}).size(), 4);
  for (int i = 0; i < 2; ++i) {
    const SentRequest before = LastSent(kForward);
    EXPECT_EQ(ConnectionFor(Put(), "c1"), large);
    Answer(before, protocol::WriteOk());
  }
  Answer(LastSent(kForward), protocol::WriteOk());
  EXPECT_EQ(ConnectionFor(Put(), "c1"), control);
  EXPECT_EQ(ConnectionFor(large_, "c1"), control);
  EXPECT_EQ(ConnectionFor(Get(""), "c1"), control);
  using Op = protocol::TxnOp::Kind;
  EXPECT_EQ(ConnectionFor(WriteRequest{protocol::Txn{{{Op::kRead, "1"}}}}, "c2"), large);
  EXPECT_EQ(ConnectionFor(WriteRequest{protocol::Txn{{{Op::kDelete, "1"}}}}, "c3"), control);
}

TEST_F(Forwarding, SharesAConnectionForAMinuteIfAFurtherOneIsRefused) {
  for (const RequestBody& body : {RequestBody(Get("x")), {large_}}) {
    Start();
    Send(body);
    StartMeasuring();
    BreakConnection(LastSent(kForward));
    EXPECT_EQ(AwaitNextEvent(59'999), "never");
    EXPECT_EQ(ConnectionFor(body, "c2"), LastSent(kStatus).connection);
    Advance(1);
    EXPECT_NE(ConnectionFor(body, "c3"), LastSent(kStatus).connection);
    Answer(LastSent(kForward), Error());
    BreakConnection(LastSent(kForward));
    EXPECT_EQ(AwaitNextEvent(), "60000: the upstream a was lost: reset") << "this one had worked";
  }
}

TEST_F(Forwarding, KeepsTheFeedIfAFullUpstreamClosesAFurtherConnection) {
  Start();
  Send(Get("x"));
  Answer(LastSent(kForward), Error());
  StartMeasuring();
  Deliver(ConnectionLost{
      .connection = LastSent(kForward).connection, .reason = "full", .overloaded = true});
  EXPECT_EQ(AwaitNextEvent(59'999), "never");
  EXPECT_EQ(ConnectionFor(Get("x"), "c2"), LastSent(kStatus).connection);
}

TEST_F(Forwarding, MovesAReadOnlyFromASuspectUpstreamToOneThatReachesALeader) {
  options_.upstreams = {"a", "b"};
  for (const int cut_off : {0, 1, 2}) {
    ResetAndStart();
    Send(Get("x"));
    Send(Put());
    StartMeasuring();
    if (cut_off == 0) SendOnFeed(Unavailable(Reason::kOverloaded));
    if (cut_off >= 1) CutOffFromLeader("a");
    if (cut_off == 2) CutOffFromLeader("b");
    Advance(3'000);
    EXPECT_EQ(statistics().upstream, "b");
    EXPECT_EQ(SendTimes(kForward), cut_off == 1 ? "b@350" : "");
    EXPECT_EQ(statistics().pending_requests, 2);
  }
}

}  // namespace
}  // namespace tidemark::replica::scripted
