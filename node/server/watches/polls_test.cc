// Where a poll at a node begins, and that it does not lose its position.
#include <vector>

#include "gtest/gtest.h"
#include "node/server/testing/queries.h"
#include "node/server/watches/poll.h"

namespace tidemark::server::testing {

namespace {

class NodePolls : public Queries {
 protected:
  using IfBehind = protocol::IfBehind;
  using Reason = protocol::Reason;

  NodePolls()
      : Queries({.options = {.change_history_bytes = 4'096, .snapshot_log_bytes = 1'000'000}}) {
    AwaitReply(WriteAtN2("0"));  // registers its writer
    cluster_.AdvanceTime(100);
  }

  int64_t WriteAtN2(const char* value) {
    return cluster_.Send("n2", protocol::WriteRequest{protocol::Write{JsonString("a"), value}});
  }
  // Writes overtake the requests of reads. The leader's answers to writes take `outcome_ms` longer.
  void DelayQuestions(int64_t outcome_ms = 0) {
    cluster_.delays_for_message = [outcome_ms](const PeerMessage& message) {
      if (IsPeerReply<protocol::ApplyResult>(message)) {
        return std::vector{Duration::Millis(outcome_ms)};
      }
      return std::vector{Duration::Millis(
          IsPeerRequest<ReadIndexRequest>(message) || IsPeerRequest<ForwardRead>(message) ? 20
                                                                                          : 0)};
    };
  }
  // Another client writes 1. Then a poll and the write of 2 arrive at n2.
  protocol::ReplyBody WatchThenWrite(int64_t wait_ms, std::optional<IfBehind> if_behind = {},
                                     int64_t within_ms = 200) {
    Set("a", "1");
    const int64_t poll =
        cluster_.Send("n2", ChangesRequestFor("a", {}, wait_ms, StalenessWithin(0, if_behind)));
    WriteAtN2("2");
    return AwaitReply(poll, within_ms);
  }
  void BackUp(const NodeId& node) {
    cluster_.Ask(node, protocol::BackupRequest{});
    ASSERT_TRUE(cluster_.node(node).raft().snapshot());
  }
};

TEST_F(NodePolls, AWriteThatOvertakesTheReadIndexIsReported) {
  DelayQuestions();
  for (const int64_t wait_ms : {0, 5'000}) {
    EXPECT_EQ(FormatItems(WatchThenWrite(wait_ms)), R"("a"=2 )");
  }
}

TEST_F(NodePolls, ARedirectedPollWaitsForTheOutcomeOfALaterWrite) {
  DropEntriesToN2();
  for (const int64_t outcome_ms : {0, 60}) {
    DelayQuestions(outcome_ms);
    for (const int64_t wait_ms : {0, 5'000}) {
      EXPECT_EQ(FormatItems(WatchThenWrite(wait_ms, IfBehind::kRedirect)), R"("a"=2 )")
          << outcome_ms;
    }
  }
}

TEST_F(NodePolls, APollBeginsAtItsArrivalIfThatOutcomeIsOverdue) {
  DropEntriesToN2();
  DelayQuestions(5'000);
  EXPECT_EQ(FormatItems(WatchThenWrite(0, IfBehind::kRedirect, 1'000)), R"("a"=1 "a"=2 )");
}

TEST_F(NodePolls, AWriteDoesNotOvertakeAPollThatWaitsForASecondIndex) {
  const protocol::Session old = CurrentPosition();
  DropEntriesToN2();
  const Index seen(Set("a", "1").index);
  cluster_.DeliverTogether(
      "n2", {protocol::ClientRequest{
                {"c2", 1'000, true}, ChangesRequestFor("a", {}, 5'000), old, false, seen}});
  AwaitReply(WriteAtN2("2"));
  cluster_.should_drop = nullptr;
  EXPECT_EQ(FormatItems(AwaitReply(1'000)), R"("a"=2 )");
}

TEST_F(NodePolls, APollFailsIfTheHistoryHasLostALaterWriteBeforeItBegins) {
  cluster_.should_drop = IsPeerRequest<ReadIndexRequest>;
  const int64_t poll =
      cluster_.Send("n2", ChangesRequestFor("a", {}, 5'000, StalenessWithin(0, IfBehind::kWait)));
  AwaitReply(WriteAtN2("1"));
  for (int i = 0; i < 9; ++i) Set("b", JsonString(std::string(1'000, 'b')));
  cluster_.should_drop = nullptr;
  ExpectUnavailable(AwaitReply(poll), Reason::kTimedOut);
}

TEST_F(NodePolls, AWatcherGetsItsProgressInsteadOfAnErrorOnlyIfItsPositionIsAtRisk) {
  for (const std::string risk : {"none", "history", "snapshot", "stop"}) {
    SCOPED_TRACE(risk);
    const int64_t poll = cluster_.Send(
        "n2", ChangesRequestFor("a", CurrentPosition(), 50'000, StalenessWithin(500)));
    cluster_.AdvanceTime(100);
    for (int i = 0; i < 9; ++i) {
      Set("b", JsonString(std::string(risk == "history" ? 1'000 : 1, 'b')));
    }
    if (risk == "snapshot") BackUp("n2");
    cluster_.AdvanceTime(100);
    const protocol::Session quiet = CurrentPosition();
    CutOffN2();
    cluster_.AdvanceTime(500);
    if (risk == "stop") cluster_.DeliverTogether("n2", {NodeStopping{}});
    if (risk == "none") {
      ExpectUnavailable(AwaitReply(poll), Reason::kStale);
    } else {
      EXPECT_EQ(ChangesIn(AwaitReply(poll)),
                (protocol::ChangePage{.since = quiet, .complete = false}));
    }
    ExpectUnavailable(cluster_.Ask("n2", ChangesRequestFor("a", quiet, 0, StalenessWithin(500))),
                      Reason::kStale);
    cluster_.Heal();
    cluster_.AdvanceTime(1'000);
  }
}

TEST_F(NodePolls, AFollowerSuppliesTheChangesThatARestartedLeaderLacks) {
  const protocol::Session before = CurrentPosition();
  const protocol::Session after = Set("a", "1");
  Set("b", "1");
  BackUp("n3");
  cluster_.Kill("n3");
  cluster_.Restart("n3");
  cluster_.AdvanceTime(200);
  cluster_.Ask("n1", protocol::TransferRequest{"n3"});
  cluster_.AdvanceTime(200);
  ASSERT_EQ(AsError(cluster_.Ask("n3", ChangesRequestFor("a", after))).reason, Reason::kCompacted);
  DropEntriesToN2();
  Set("a", "2");
  const protocol::ReplyBody own =
      cluster_.Ask("n2", ChangesRequestFor("a", before, 0, StalenessWithin(0)));
  EXPECT_EQ(FormatItems(own), R"("a"=1 )");
  EXPECT_FALSE(ChangesIn(own).complete);
  EXPECT_EQ(FormatItems(cluster_.Ask("n2", ChangesRequestFor("a", after, 0, StalenessWithin(0)))),
            R"("a"=2 )");
  const protocol::Session ahead = Set("b", "2");
  const protocol::Reply expired =
      cluster_.AskInSession("n2", ChangesRequestFor("a", before), ahead);
  EXPECT_TRUE(AsError(expired.body).text.starts_with("n2: this node is behind"))
      << AsError(expired.body).text;
}

// Term 1 has the entries below 100, and term 2 the rest. Index 10 is applied.
class PollStarts : public ::testing::Test {
 protected:
  struct State : kv::Keyspace {
    State() {
      history_.SetCluster(7);
      history_.BeginTerm(1, 1, 1);
    }
  };
  PollStarts() { state_.set_applied_index(Index(10)); }

  static protocol::Session At(uint64_t index) {
    const uint32_t term = index < 100 ? 1 : 2;
    return {7, index, term, term};
  }
  PollStart Start(uint64_t seen = 0) { return {&writes_, &state_, Index(seen)}; }
  void Write(const protocol::ReplyBody& reply, const Token& session = {}) {
    writes_.OnWriteArrived(++last_);
    writes_.OnWriteAnswered(last_, reply, session);
  }
  void Commit(uint64_t index) { Write(protocol::WriteOk{Index(index)}, At(index)); }
  static bool Accepts(PollStart& start, uint64_t present) {
    return start.TryAcceptPage({.since = At(present)}, Time{5});
  }

  State keys_;
  StoreView state_{&keys_};
  WritesAfterPolls writes_;
  uint64_t last_ = 0;
};

TEST_F(PollStarts, EachPollBeginsBeforeTheFirstOfItsOwnLaterWrites) {
  EXPECT_FALSE(writes_.OnWriteArrived(++last_)) << "no poll depends on it";
  PollStart first = Start();
  EXPECT_TRUE(writes_.OnWriteArrived(++last_));
  PollStart second = Start();
  PollStart third = Start();
  for (const uint64_t index : {140, 130, 150}) Commit(index);
  EXPECT_TRUE(Accepts(third, 129));
  writes_.OnWriteAnswered(2, protocol::DeleteOk{Index(120)}, At(120));
  EXPECT_FALSE(Accepts(first, 200));
  EXPECT_FALSE(Accepts(second, 130));
  EXPECT_EQ(first.StartPosition(), At(119));
  EXPECT_EQ(second.StartPosition(), At(129));
}

TEST_F(PollStarts, OnlyWritesBeforeThePresentWasKnownAreAwaitedAndOnlyForSomeTime) {
  PollStart start = Start();
  PollStart at_arrival = Start();
  writes_.OnWriteArrived(1);
  EXPECT_TRUE(Accepts(at_arrival, 10));
  EXPECT_FALSE(Accepts(start, 11));
  writes_.OnWriteArrived(2);
  EXPECT_FALSE(Accepts(start, 30));
  EXPECT_EQ(start.AwaitedWrite(), 1u);
  state_.set_now(Time{5});
  EXPECT_EQ(start.AwaitedWrite(), std::nullopt);
  EXPECT_EQ(start.StartPosition(), At(10));
  writes_.OnWriteAnswered(1, protocol::WriteOk{Index(25)}, At(25));
  EXPECT_EQ(start.StartPosition(), At(11));
}

TEST_F(PollStarts, AnOpenOutcomeMovesThePollToWhatWasKnownOnArrival) {
  const PollStart start = Start();
  const PollStart ahead = Start(15);
  Write(protocol::Error{protocol::ErrorCode::kPreconditionFailed});
  Write(protocol::OpenOk{});
  EXPECT_EQ(start.StartBeforeWrites(50), 50u) << "these have changed no key";
  state_.set_applied_index(Index(40));
  writes_.OnWriteArrived(++last_);
  writes_.MarkAllIndeterminate();
  EXPECT_EQ(start.StartBeforeWrites(50), 10u);
  EXPECT_EQ(ahead.StartBeforeWrites(50), 15u);
  state_.set_applied_index(Index());
  EXPECT_EQ(start.StartBeforeWrites(50), 0u) << "the copy was dropped";
}

TEST_F(PollStarts, NoTokenIsMadeUpForAnEntryWhoseTermIsUnknown) {
  PollStart same_term = Start();
  PollStart later_term = Start();
  Write(protocol::WriteOk{Index(20)}, At(110));  // was repeated
  EXPECT_FALSE(Accepts(same_term, 50));
  EXPECT_FALSE(Accepts(later_term, 150));
  EXPECT_EQ(same_term.StartPosition(), At(19));
  EXPECT_EQ(later_term.StartPosition(), std::nullopt);
  state_.set_applied_index(Index(19));
  EXPECT_EQ(later_term.StartPosition(), At(19));
}

TEST_F(PollStarts, APageWithChangesBeginsBeforeTheFirstOfThem) {
  struct Case {
    uint64_t change, end, write, expected;
  };
  for (const Case& c : {Case{20, 30, 25, 19}, Case{120, 130, 125, 124}, Case{120, 130, 140, 130}}) {
    PollStart start = Start();
    writes_.OnWriteArrived(++last_);
    EXPECT_FALSE(start.TryAcceptPage({{{c.change}}, At(c.end)}, Time::Never()));
    writes_.OnWriteAnswered(last_, protocol::WriteOk{Index(c.write)}, At(c.write));
    EXPECT_EQ(start.StartPosition(), At(c.expected));
  }
}

}  // namespace

}  // namespace tidemark::server::testing
