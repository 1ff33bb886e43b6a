// How a replica saves the position of a poll that an upstream refuses.
#include "node/replica/scripted/fixture.h"

namespace tidemark::replica::scripted {
namespace {

class RefusedPoll : public Fixture {
 protected:
  // Answers the forwarded poll. Returns what the client gets, or where the poll goes on.
  std::string After(const ReplyBody& answer) {
    StartMeasuring();
    Answer(LastSent(kForward), answer);
    AwaitOutcome(last_request_id_);
    if (replies_.contains(last_request_id_)) return ReplySummary(last_request_id_);
    const Token since = LastSent(kForward).poll().watch.since;
    return since ? Concat("from ", since->index) : "from now";
  }
  // The poll sees no change up to index 30. Then the copy stays behind, and it is forwarded.
  void WaitAndForward(const Token& since) {
    ResetAndStart();
    Send(Poll(since, 9'000, {Ms(100)}));
    for (int i = 0; i < 20; ++i) PushWrite("y");
    ++upstream_index_;
    EXPECT_EQ(AwaitOutcome(last_request_id_), "forwarded after 520");
  }

  const Error compacted_{.code = ErrorCode::kPreconditionFailed, .reason = Reason::kCompacted};
  const Error verdict_{.code = ErrorCode::kPreconditionFailed, .reason = Reason::kTokenLostHistory};
  const Error behind_ = Unavailable(Reason::kBehind);
};

TEST_F(RefusedPoll, GetsTheChangesOfTheCopyIfThatCoversItsSession) {
  Start();
  for (const char* const key : {"y", "x", "y"}) PushWrite(key);
  const auto refuse = [&](uint64_t since, const Token& token, const Error& refusal) {
    Send(Poll(TokenAt(since), 0, {Ms(0), IfBehind::kRedirect}), token);
    return After(refusal);
  };
  EXPECT_EQ(refuse(10, TokenAt(13), compacted_), "[12] to 13 incomplete");
  EXPECT_EQ(reply().session, TokenAt(13));
  EXPECT_EQ(refuse(10, TokenAt(14), compacted_), "error 22");
  for (const uint64_t since : {10, 12}) {
    EXPECT_EQ(refuse(since, LostTokenAt(9), compacted_), "error 22");
  }
  EXPECT_EQ(refuse(9, {}, compacted_), "error 22");
  refuse(10, {}, verdict_);
  EXPECT_TRUE(error() == verdict_);
  for (const Error& second : {compacted_, verdict_, behind_}) {
    EXPECT_EQ(refuse(12, {}, compacted_), "from 13");
    After(second);
    EXPECT_TRUE(error() == (second == verdict_ ? compacted_ : second));
  }
  Send(ChangesRequest{{.from_start = true}});
  EXPECT_EQ(After(compacted_), "error 22");
}

TEST_F(RefusedPoll, GetsNoChangeOfTheCopyThatItsClientHasSeen) {
  Start();
  SendRequest({.body = Poll({}, 3'000, {Ms(0), IfBehind::kRedirect}), .seen_index = Index(11)});
  Advance(100);
  EXPECT_EQ(After(ChangesUpTo(20)), "from 10");
  PushWrite("x");
  PushWrite("x");
  EXPECT_EQ(After(compacted_), "[12] to 12 incomplete");
}

TEST_F(RefusedPoll, LooksForThePresentAgainOnlyIfItHadNotBegun) {
  options_.prefix = Quoted("other");
  for (const bool has_begun : {false, true}) {
    ResetAndStart();
    Send(Poll({}, 9'000));
    PushWrite("other");
    Advance(100);
    EXPECT_EQ(After(ChangesUpTo(20)), "from 10");
    EXPECT_TRUE(has_begun || After(compacted_) == "from now");
    EXPECT_EQ(After(ChangesUpTo(20)), "from 20");
    EXPECT_EQ(After(compacted_), "error 22");
  }
}

TEST_F(RefusedPoll, GoesOnFromWhereItHasSeenNoChangeButNeverBack) {
  options_.change_history_bytes = 100;
  WaitAndForward(TokenAt(10));
  EXPECT_EQ(After(compacted_), "from 30");
  EXPECT_EQ(After(ChangesUpTo(50)), "from 50");
  PushWrite("x");
  EXPECT_EQ(After(compacted_), "error 22");
}

TEST_F(RefusedPoll, GetsItsProgressOnlyIfTheCopyCouldNotServeItsOldPosition) {
  WaitAndForward(TokenAt(10));
  EXPECT_EQ(After(behind_), "behind");
  WaitAndForward(TokenAt(10));
  Deliver(Stopping());
  EXPECT_EQ(ReplySummary(last_request_id_), "[] to 30 incomplete");
  WaitAndForward(TokenAt(10));
  EXPECT_EQ(After(ChangesUpTo(50)), "from 50");
  EXPECT_EQ(After(behind_), "[] to 50 incomplete");

  options_.change_history_bytes = 100;
  WaitAndForward(TokenAt(10));
  EXPECT_EQ(After(behind_), "[] to 30 incomplete");
  WaitAndForward(TokenAt(10));
  EXPECT_EQ(After(verdict_), "error 22");
  WaitAndForward({});
  EXPECT_EQ(After(behind_), "behind");
}

TEST_F(RefusedPoll, GetsNoProgressThatIsBehindItsSession) {
  options_.prefix = Quoted("other");
  Start();
  PushWrite("other");
  for (const uint64_t seen : {11, 12}) {
    Send(Poll(TokenAt(10), 9'000), TokenAt(seen));
    EXPECT_EQ(After(ChangesUpTo(11)), "from 11");
    EXPECT_EQ(After(behind_), seen == 11 ? "[] to 11 incomplete" : "behind");
  }
}

}  // namespace
}  // namespace tidemark::replica::scripted
