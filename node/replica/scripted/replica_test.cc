// A replica's limits, status, readiness and reports, its own subscribers, and its end.
#include "node/replica/scripted/fixture.h"
#include "protocol/replica_reports.h"

namespace tidemark::replica::scripted {
namespace {

using ReplicaItself = Fixture;

TEST_F(ReplicaItself, LimitsPollsAndOtherRequestsSeparately) {
  options_.max_open_requests = options_.max_waiting_changes = 2;
  Start();
  ++upstream_index_;
  for (int round = 0; round < 2; ++round) {
    Advance(11'000);
    EXPECT_EQ(ReplySummary(Send(Poll(TokenAt(10), 500))), "open");
    EXPECT_EQ(ReplySummary(Send(Put())), "open");
    EXPECT_EQ(ReplySummary(Send(Poll(TokenAt(9), 500))), "open");
    EXPECT_EQ(ReplySummary(Send(Poll(TokenAt(10), 500))), "overloaded");
    EXPECT_EQ(ReplySummary(Send(Get("x"), TokenAt(11))), "open");
    EXPECT_EQ(statistics().pending_requests, 4);
    protocol::WriteRequest write = Put();
    if (round == 1) write.client_write_id.emplace();
    EXPECT_EQ(ReplySummary(Send(write)), "overloaded");
    EXPECT_EQ(error().retry_after_ms, 100);
    EXPECT_EQ(static_cast<bool>(HasSubstring(error().text, "an earlier try")), round == 1);
  }
}

TEST_F(ReplicaItself, LimitsTheBytesOfOpenRequestsButTakesAnySingleOne) {
  options_.max_open_bytes = 1'000;
  Start();
  Advance(10);
  EXPECT_EQ(ReplySummary(Send(Put(std::string(2'000, '1')))), "open");
  Answer(LastSent(kForward), protocol::WriteOk());
  // The name of the client and the quotes count too.
  Send(Put(std::string(395, '1')));
  Send(Get(std::string(396, 'k')), TokenAt(11));
  EXPECT_EQ(ReplySummary(Send(Put(std::string(196, '1')))), "overloaded");
  EXPECT_EQ(ReplySummary(Send(Put(std::string(195, '1')))), "open");
}

TEST_F(ReplicaItself, HasRoomForReadsWhenWritesFillTheLimit) {
  options_.max_open_requests = 8;
  Start();
  Advance(10);
  for (int i = 0; i < 8; ++i) EXPECT_EQ(ReplySummary(Send(Put())), "open");
  EXPECT_EQ(ReplySummary(Send(Put())), "overloaded");
  EXPECT_EQ(ReplySummary(Send(Get("x"), TokenAt(11))), "open");
  EXPECT_EQ(ReplySummary(Send(Get("x"), TokenAt(11))), "overloaded");
}

TEST_F(ReplicaItself, HasRoomForAShortReadWhenWritesFillTheLimitOnBytes) {
  options_.max_open_bytes = 1'000;
  Start();
  Advance(10);
  EXPECT_EQ(ReplySummary(Send(Put(std::string(995, '1')))), "open");
  EXPECT_EQ(ReplySummary(Send(Get(std::string(200, 'k')), TokenAt(11))), "overloaded");
  EXPECT_EQ(ReplySummary(Send(Get(std::string(100, 'k')), TokenAt(11))), "open");
}

TEST_F(ReplicaItself, RefusesAdministrationAndAnswersAnEcho) {
  Start();
  for (const RequestBody& body : {RequestBody(protocol::TransferRequest()),
                                  {protocol::BackupRequest()},
                                  {protocol::WriteRequest{protocol::ChangeMember()}},
                                  {protocol::WriteRequest{protocol::SetLimit()}}}) {
    EXPECT_EQ(SendAndAwait(body), "error 10 after 0");
  }
  Send(protocol::EchoRequest{"5"});
  EXPECT_TRUE(reply().body == ReplyBody(protocol::EchoOk{"5"}));
}

TEST_F(ReplicaItself, HasTheStatusOfItsCopy) {
  scripts_["a"].freshness.level = 2;
  Start();
  Advance(70);
  const auto status = [&](bool meta) {
    Send(protocol::StatusRequest{meta});
    return std::get<protocol::StatusOk>(reply().body);
  };
  protocol::StatusOk expected{.node = {"r1", status(false).node.incarnation},
                              .cluster = ClusterId(7),
                              .role = protocol::Role::kReplica,
                              .term = Term(1),
                              .leader = "n1",
                              .last_index = Index(10),
                              .commit_index = Index(10),
                              .applied_index = Index(10),
                              .uptime_ms = 70,
                              .is_learner = true};
  EXPECT_TRUE(status(false) == expected);
  expected.level = 2;
  expected.max_supported_level = 5;
  expected.data_bytes = 104;
  EXPECT_TRUE(status(true) == expected);
  Kill("a");
  Advance(999);
  EXPECT_EQ(status(false).leader, "n1");
  Advance(1);
  EXPECT_EQ(status(false).leader, "");
}

TEST_F(ReplicaItself, AsksForTheDataLimitEachSecondAndSoonAfterAnEntryWithoutChanges) {
  for (const char* const prefix : {R"("x")", ""}) {
    options_.prefix = prefix;
    Start();
    PushWrite("x");
    SendOnFeed(protocol::FeedOk{.after_index = 11, .position = TokenAt(12), .ticks = {{12}}});
    Advance(1'010);
    SendOnFeed(protocol::FeedOk{12, TokenAt(13)});
    Advance(1'100);
    EXPECT_EQ(SendTimes(kStatus), *prefix == 0 ? "a@0 a@1000 a@1100 a@2100" : "a@0 a@1000 a@2000");
    upstream_index_ = 10;
  }
  scripts_["a"].ignored_kinds = {kStatus};
  AwaitNextSent(kStatus);
  EXPECT_EQ(AwaitNextSent(kStatus, 2'500), "never");
  Send(Put());
  Answer(LastSent(kForward), protocol::WriteOk());
  EXPECT_EQ(ReplySummary(last_request_id_), "ok");
  Answer(LastSent(kStatus), protocol::StatusOk{.max_data_bytes = 900});
  Send(protocol::StatusRequest());
  EXPECT_EQ(std::get<protocol::StatusOk>(reply().body).max_data_bytes, 900);
  EXPECT_EQ(std::get<protocol::StatusOk>(reply().body).data_bytes, 104);
  scripts_.clear();
  BreakConnection(LastSent(kStatus));
  AwaitNextSent(kSubscribe);
  StartMeasuring();
  EXPECT_EQ(AwaitNextSent(kStatus), "a@1000");
}

TEST_F(ReplicaItself, IsReadyWhileItsCopyMeetsTheBound) {
  Start();
  Kill("a");
  Advance(900);
  EXPECT_EQ(NotReadyReason(), "");
  Advance(99);
  EXPECT_EQ(NotReadyReason(),
            "r1 cannot show that its copy is fresh: the upstream a cannot be used: refused");
  EXPECT_EQ(NotReadyReason({Ms(100), {}, Ms(1'110)}), "");
  EXPECT_NE(NotReadyReason({Ms(100), {}, Ms(1'109)}), "");
  EXPECT_EQ(NotReadyReason({}), "");
  Advance(1);
  EXPECT_NE(NotReadyReason({Ms(0)}), "");
  Start();
  EXPECT_EQ(NotReadyReason(), "r1 has no copy: the upstream a cannot be used: refused");
  ResetAndStart();
  ++upstream_index_;
  Advance(901);
  EXPECT_EQ(NotReadyReason(), "r1 cannot show that its copy is fresh");
}

TEST_F(ReplicaItself, StaysReadyForTheTimeOfAFailoverIfItCanForward) {
  Start();
  scripts_["a"].ignored_kinds = {kQuery};
  Advance(3'249);
  EXPECT_EQ(NotReadyReason(), "");
  EXPECT_NE(NotReadyReason({Ms(249)}), "") << "it was too old before";
  Advance(1);
  EXPECT_NE(NotReadyReason(), "");
}

TEST_F(ReplicaItself, ReportsOnceASecond) {
  options_.prefix = Quoted("x");
  scripts_["a"].status.node = {"n2", Incarnation(22)};
  scripts_["a"].replies[kForward] = Unavailable(Reason::kNoLeader);
  Start();
  upstream_index_ = 14;
  for (const char* const key : {"x", "x", "y", ""}) Send(Get(key));
  EXPECT_EQ(AwaitNextSent(kReport), "a@1000");
  const FeedRequest sent = LastSent(kReport).feed();
  Send(protocol::StatusRequest());
  const protocol::ReplicaReport expected{
      .name = "r1",
      .incarnation = std::get<protocol::StatusOk>(reply().body).node.incarnation,
      .upstream = "n2",
      .upstream_incarnation = Incarnation(22),
      .prefix = Quoted("x"),
      .uptime_ms = 1'000,
      .applied_index = 10,
      .lag = 4,
      .age_ms = 1'000,
      .reads_per_second = 3,
      .forwarded_per_second = 1};
  EXPECT_TRUE(sent.reports == std::vector{expected} &&
              sent.reports == replica_->replica_reports(now_));
  EXPECT_TRUE(sent.prefix == Quoted("x") && sent.max_age > Ms(60'000));
  EXPECT_EQ(LastSent(kReport).connection, LastSent(kStatus).connection);
  for (int i = 0; i < 3; ++i) Send(Get("x"));
  now_ = now_ + Ms(2'000);
  Advance(0);
  EXPECT_EQ(LastSent(kReport).feed().reports[0].reads_per_second, 2);
  EXPECT_EQ(LastSent(kReport).feed().reports[0].forwarded_per_second, 0);
}

TEST_F(ReplicaItself, HasOneOpenReportWhoseAnswerShowsTheLag) {
  Start();
  scripts_["a"].ignored_kinds = {kReport};
  Advance(2'500);
  EXPECT_EQ(SendTimes(kReport), "a@1000");
  Answer(LastSent(kReport), protocol::FreshnessOk{TokenAt(17)});
  EXPECT_EQ(statistics().lag_entries, 7);
  EXPECT_EQ(AwaitNextSent(kReport), "a@3000");
  BreakConnection(LastSent(kReport));
  EXPECT_EQ(AwaitNextSent(kReport), "a@4000");
  Answer(LastSent(kReport), Error());
  PushWrite("x");
  EXPECT_EQ(statistics().lag_entries, 0);
}

TEST_F(ReplicaItself, PassesOnAsManyReportsAsFitIntoALine) {
  FeedRequest below{.kind = FeedRequest::Kind::kFreshness};
  for (uint64_t i = 100; i < 400; ++i) {
    below.reports.push_back({Concat(i), Incarnation(i), "r1", {}, Quoted("prefix")});
  }
  // The replica's own report counts as 524 bytes, and twice. Each other one counts as 550.
  for (const auto& [line, listed] :
       {std::pair{1'047, 0}, {1'048, 1}, {2'147, 2}, {2'148, 3}, {1 << 20, 256}}) {
    header_.limits.line_bytes = line;
    Start();
    Send(below);
    ASSERT_EQ(AwaitNextSent(kReport, 1'000), listed == 0 ? "never" : "a@1000");
    if (listed == 0) continue;
    EXPECT_EQ(LastSent(kReport).feed().reports.size(), listed);
    EXPECT_EQ(LastSent(kReport).feed().reports[0].unlisted_count, 301 - listed);
  }
}

TEST_F(ReplicaItself, PassesOnTheLivingFirstAndEachSignOffOnce) {
  FeedRequest below{
      .kind = FeedRequest::Kind::kFreshness,
      .reports = {{.name = "new", .incarnation = Incarnation(1)},
                  {.name = "old", .incarnation = Incarnation(2), .uptime_ms = 5},
                  {.name = "killed", .incarnation = Incarnation(3), .is_silent = true}}};
  for (uint64_t i = 100; i < 400; ++i) {
    below.reports.push_back({Concat(i), Incarnation(i)});
    protocol::MarkAsShutdownNotice(&below.reports.back());
  }
  Start();
  Send(below);
  for (const int sign_offs : {253, 47, 0}) {
    AwaitNextSent(kReport);
    const std::vector<protocol::ReplicaReport> sent = LastSent(kReport).feed().reports;
    EXPECT_EQ(sent.at(1).name + " " + sent.at(2).name, "old new");
    EXPECT_EQ(std::ranges::count_if(sent, protocol::IsShutdownNotice), sign_offs);
    EXPECT_EQ(sent.back().name == "killed", sign_offs < 253);
    EXPECT_EQ(sent[0].unlisted_count, 0);
  }
}

TEST_F(ReplicaItself, SignsOffAtOnceAndThenReportsNoMore) {
  scripts_["a"].ignored_kinds = {kReport};
  Start();
  AwaitNextSent(kReport);
  const SentRequest before = LastSent(kReport);
  StartMeasuring();
  Deliver(SigningOff());
  Deliver(SigningOff());
  EXPECT_TRUE(protocol::IsShutdownNotice(LastSent(kReport).feed().reports[0]));
  EXPECT_GT(LastSent(kReport).feed().reports[0].uptime_ms, before.feed().reports[0].uptime_ms);
  AnswerWithDefault(before);
  EXPECT_FALSE(replica_->has_signed_off());
  AnswerWithDefault(LastSent(kReport));
  EXPECT_TRUE(replica_->has_signed_off());
  Advance(3'000);
  EXPECT_EQ(SendTimes(kReport), "a@0");
  Start();
  Kill("a");
  Deliver(SigningOff());
  EXPECT_TRUE(replica_->has_signed_off()) << "there is nobody to tell";
}

TEST_F(ReplicaItself, FeedsOnlySubscribersWithinItsPrefix) {
  options_.prefix = Quoted("xy");
  Start();
  EXPECT_EQ(ReplySummary(Send(FeedRequest())), "error 10");
  EXPECT_EQ(ReplySummary(Send(FeedRequest{.prefix = Quoted("x")})), "error 10");
  EXPECT_EQ(ReplySummary(Send(FeedRequest{.kind = FeedRequest::Kind::kReplicas})), "ok");
  EXPECT_EQ(ReplySummary(Send(FeedRequest{.prefix = Quoted("xyz")})), "ok");
  EXPECT_EQ(statistics().subscriber_count, 1);
  Advance(7);
  EXPECT_EQ(SendAndAwait(FeedRequest{FeedRequest::Kind::kCredit, Quoted("xyz")}),
            "timed_out after 5000");
}

TEST_F(ReplicaItself, AsksForEachChangeAtOnceWhileSomebodyWaits) {
  const auto hurries = [&](const RequestBody& body, const Token& token = {}) {
    ResetAndStart();
    Advance(10);
    Send(body, token);
    return LastSent(kCredit).feed().max_age == Duration();
  };
  EXPECT_FALSE(hurries(Get("x")));
  EXPECT_FALSE(hurries(FeedRequest()));
  EXPECT_FALSE(hurries(FeedRequest{.kind = FeedRequest::Kind::kCredit, .max_age = Ms(10)}));
  EXPECT_TRUE(hurries(FeedRequest{.kind = FeedRequest::Kind::kCredit}));
  EXPECT_TRUE(hurries(Put()));
  EXPECT_TRUE(hurries(Poll(TokenAt(10), 500)));
  EXPECT_TRUE(hurries(Get("x", {{}, IfBehind::kFail}), TokenAt(11)));
  for (const int64_t ms : {4'999, 1}) {
    Advance(ms);
    for (int i = 0; i < 40; ++i) PushWrite("x");
    EXPECT_EQ(LastSent(kCredit).feed().max_age, Ms(ms == 1 ? 10 : 0));
  }
}

TEST_F(ReplicaItself, EndsItsFeedsWhenItDrainsAndEverythingWhenItStops) {
  for (const bool stops : {false, true}) {
    Start();
    Advance(10);
    const int64_t feed = Send(FeedRequest{.since = TokenAt(11)});
    const int64_t poll = Send(Poll(TokenAt(10), 500));
    const int64_t read = Send(Get("x"), TokenAt(11));
    const int64_t write = Send(Put());
    Deliver(stops ? Input(Stopping()) : Input(Draining()));
    EXPECT_EQ(ReplySummary(feed), "cancelled");
    EXPECT_EQ(ReplySummary(poll), "[] to 10");
    EXPECT_EQ(ReplySummary(read), stops ? "timed_out" : "open");
    EXPECT_EQ(ReplySummary(write), stops ? "error 13" : "open");
  }
  EXPECT_TRUE(HasSubstring(error().text, "shutting down"));
}

}  // namespace
}  // namespace tidemark::replica::scripted
