// Tests writes with ids from their clients, and fate requests for writes with an unknown outcome.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/writers/operation_hash.h"
#include "node/server/reads/verdict.h"
#include "node/server/testing/sessions.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server::testing {

using protocol::ClientRequest;
using protocol::Error;
using protocol::ErrorCode;
using protocol::Reason;
using protocol::Reply;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::TxnOk;
using protocol::WriteRequest;

namespace {

class Once : public Sessions {};

TEST_F(Once, AWriteWithAnIdHappensOnceWhereverItIsSent) {
  const RegisteredClient client = RegisterClient("n2");
  const Reply first = cluster_.AskInSession("n2", PutWithId("1", client.Id(1, 1)));
  cluster_.AskInSession("n1", Put("2"));
  const Reply again = cluster_.AskInSession("n3", PutWithId("1", client.Id(1, 1)), first.session);
  EXPECT_EQ(CommitIndexOf(again.body), CommitIndexOf(first.body));
  EXPECT_GT(again.session->index, first.session->index) << "the place of the retry";
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "2");
}

TEST_F(Once, OneIdForTwoCommandsIsRefused) {
  const RegisteredClient client = RegisterClient("n1");
  uint64_t seq = 1;
  for (const char* node : {"n1", "n2"}) {
    SCOPED_TRACE(node);
    // Both are sent at once, so the second arrives while the first is in progress.
    const int64_t one = cluster_.Send(node, PutWithId("1", client.Id(seq, 1)));
    const int64_t two = cluster_.Send(node, PutWithId("2", client.Id(seq, 1)));
    cluster_.AdvanceTime(1000);
    EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(one)), 0u);
    EXPECT_EQ(AsError(*cluster_.FindReplyBody(two)).reason, Reason::kSeqReused);
    EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "1");
    ++seq;
  }
}

// Each entry is compared with all pending commands under its id.
TEST_F(Once, AThousandCommandsUnderOneIdAreMostlyRefusedAtOnce) {
  for (const char* node : {"n1", "n2"}) {
    SCOPED_TRACE(node);
    const RegisteredClient client = RegisterClient("n1");
    std::vector<Input> together;
    for (int64_t id = 1'000; id < 2'000; ++id) {
      const std::string value = std::to_string(id);
      together.emplace_back(
          ClientRequest{{node, id}, PutWithId(value.c_str(), client.Id(1, 1)), {}});
    }
    std::map<int64_t, ReplyBody> answers;
    cluster_.on_reply = [&](int64_t msg_id, const ReplyBody& body) { answers[msg_id] = body; };
    cluster_.DeliverTogether(node, std::move(together));
    const size_t at_once = answers.size();
    EXPECT_TRUE(cluster_.AdvanceUntil([&] { return answers.size() == 1'000; }));
    const auto refused = std::ranges::count_if(answers, [](const auto& answer) {
      return AsError(answer.second).reason == Reason::kOverloaded;
    });
    EXPECT_EQ(refused, 1'000 - 64);
    EXPECT_GE(at_once, 1'000u - 64);
    const auto done = std::ranges::count_if(
        answers, [](const auto& answer) { return CommitIndexOf(answer.second) > 0; });
    EXPECT_EQ(done, 1);
    cluster_.on_reply = nullptr;
    EXPECT_NE(CommitIndexOf(cluster_.Ask(node, PutWithId("1", client.Id(2, 2)))), 0u);
  }
}

// HashOperation has an inverse, with which a client can construct such a value.
TEST_F(Once, TwoOperationsWithOneHashAreNotMixedUp) {
  const char* const value = "\"12212129y:NkAhy1234567\"";
  ASSERT_EQ(kv::HashOperation(protocol::Write{"x", value}), kv::HashOperation(protocol::Txn()));
  const RegisteredClient client = RegisterClient("n1");
  EXPECT_NE(CommitIndexOf(cluster_.Ask("n1", PutWithId(value, client.Id(1, 1)))), 0u);
  // n2 comes first, or it would find n1's entry.
  for (const char* node : {"n2", "n1"}) {
    cluster_.AdvanceTime(200);
    const ReplyBody reply = cluster_.Ask(node, WriteRequest{protocol::Txn(), client.Id(1, 1)});
    EXPECT_EQ(AsError(reply).reason, Reason::kSeqReused);
  }
}

TEST_F(Once, ClientsCannotUseANodesWriter) {
  cluster_.Write("n1", "x", "1");
  const protocol::WriteId last = LastWriteOfN1();
  // The bits are never revealed, and would be useless.
  const ReplyBody reply = cluster_.Ask("n1", PutWithId("2", {last.writer, 77, 0, last.secret}));
  EXPECT_EQ(AsError(reply).reason, Reason::kOutcomeForgotten);
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "1");
  EXPECT_NE(CommitIndexOf(cluster_.Write("n1", "x", "3")), 0u) << "its owner goes on";
  EXPECT_EQ(LastWriteOfN1().writer, last.writer) << "with the same writer";
}

TEST_F(Once, WrongKeyRevealsAndChangesNothing) {
  const RegisteredClient client = RegisterClient("n1");
  const uint64_t index = CommitIndexOf(cluster_.Ask("n2", PutWithId("1", client.Id(1))));
  RegisteredClient guesser = client;
  guesser.secret ^= 1;
  for (const char* node : {"n1", "n2"}) {
    // The same write, another one with that name, and one that was never sent.
    for (const auto& [value, seq] :
         std::vector<std::pair<const char*, uint64_t>>{{"1", 1}, {"2", 1}, {"2", 9}}) {
      const Error refused = AsError(cluster_.Ask(node, PutWithId(value, guesser.Id(seq, seq))));
      EXPECT_EQ(refused.code, ErrorCode::kIndefinite);
      EXPECT_EQ(refused.reason, Reason::kOutcomeForgotten);
      ASSERT_TRUE(refused.write_id);
      EXPECT_NE(refused.write_id->tag, client.Name(seq).tag) << "nor is it told the name's tag";
    }
  }
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "1");
  EXPECT_EQ(CommitIndexOf(cluster_.Ask("n3", PutWithId("1", client.Id(1)))), index);
  EXPECT_NE(CommitIndexOf(cluster_.Ask("n3", PutWithId("3", client.Id(9)))), 0u);
}

// A client knows the name of its own write, and asks for the neighbouring ones.
TEST_F(Once, AGuessedNameCancelsNothing) {
  CutOffLeader();
  const int64_t asked = cluster_.Send("n1", Put("1"));
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }));
  const protocol::TaggedWriteName reported =
      AsError(*cluster_.FindReplyBody(asked)).write_id.value();
  protocol::TaggedWriteName guess = reported;
  for (int i = 0; i < 5; ++i) {
    ++guess.seq;
    EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(guess))).kind,
              protocol::WriteFate::Kind::kUnknown);
  }
  cluster_.Heal();
  cluster_.AdvanceTime(2000);
  EXPECT_NE(CommitIndexOf(cluster_.Write("n1", "x", "2")), 0u);
  cluster_.AdvanceTime(200);
  EXPECT_EQ(LastWriteOfN1().name(), (protocol::WriteName{reported.writer, reported.seq + 1}));
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(reported))).kind,
            protocol::WriteFate::Kind::kCancelled)
      << "who was told the name settles it";
}

TEST_F(Once, OnlyAcknowledgedOutcomesAreForgotten) {
  const RegisteredClient client = RegisterClient("n1");
  const uint64_t first = CommitIndexOf(cluster_.Ask("n1", PutWithId("1", client.Id(1, 1))));
  EXPECT_EQ(CommitIndexOf(cluster_.Ask("n2", PutWithId("1", client.Id(1, 1)))), first);
  const uint64_t second = CommitIndexOf(cluster_.Ask("n1", PutWithId("2", client.Id(2, 2))));
  EXPECT_EQ(CommitIndexOf(cluster_.Ask("n2", PutWithId("2", client.Id(2, 2)))), second);
  const Error late = AsError(cluster_.Ask("n3", PutWithId("1", client.Id(1, 1))));
  EXPECT_EQ(late.code, ErrorCode::kIndefinite);
  EXPECT_EQ(late.reason, Reason::kOutcomeForgotten);
  EXPECT_EQ(late.write_id, client.Name(1));
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "2");
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(client.Name(1)))).kind,
            protocol::WriteFate::Kind::kUnknown);
}

TEST_F(Once, UnforwardedWriteFailsDefinitely) {
  const RegisteredClient client = RegisterClient("n1");
  cluster_.Partition({{"n1"}, {"n2"}, {"n3"}});
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.node("n2").raft().leader().empty(); }));
  EXPECT_EQ(AsError(cluster_.Ask("n2", PutWithId("1", client.Id(1, 1)))).code,
            ErrorCode::kUnavailable);
}

TEST_F(Once, ARetryIsAnsweredAsItHappenedBeforeItsSessionIsJudged) {
  const RegisteredClient client = RegisterClient("n1");
  const Reply first = cluster_.AskInSession("n1", PutWithId("1", client.Id(1, 1)));
  protocol::Session lost = *first.session;
  ++lost.stamp;
  const Reply again = cluster_.AskInSession("n2", PutWithId("1", client.Id(1, 1)), lost);
  EXPECT_EQ(CommitIndexOf(again.body), CommitIndexOf(first.body));
  EXPECT_FALSE(again.session) << "its own session is none of this history";
}

TEST_F(Once, AVerdictOnAWriteIsItsOutcome) {
  const RegisteredClient client = RegisterClient("n1");
  protocol::Session lost = *cluster_.AskInSession("n1", Get()).session;
  ++lost.stamp;
  const RequestBody write = PutWithId("1", client.Id(1, 1));
  ExpectRefused(cluster_.AskInSession("n1", write, lost), Reason::kTokenLostHistory);
  ++lost.stamp;
  ExpectRefused(cluster_.AskInSession("n2", write, lost), Reason::kTokenLostHistory);
  const Token held = cluster_.AskInSession("n1", Get()).session;
  ExpectRefused(cluster_.AskInSession("n3", write, held), Reason::kTokenLostHistory);
  const protocol::WriteFate fate = FateIn(cluster_.Ask("n3", FateRequestFor(client.Name(1))));
  EXPECT_EQ(fate.kind, protocol::WriteFate::Kind::kRefused);
  EXPECT_EQ(fate.refusal, protocol::WriteFate::Refusal::kLostHistory);
}

TEST_F(Once, FateOfACommittedWriteHasItsIndex) {
  const RegisteredClient client = RegisterClient("n1");
  const uint64_t index = CommitIndexOf(cluster_.Ask("n1", PutWithId("1", client.Id(4, 1))));
  const protocol::WriteFate fate = FateIn(cluster_.Ask("n2", FateRequestFor(client.Name(4))));
  EXPECT_EQ(fate.kind, protocol::WriteFate::Kind::kCommitted);
  EXPECT_EQ(fate.commit_index, index);
}

TEST_F(Once, FateCancelsAWriteThatHasNotArrived) {
  const RegisteredClient client = RegisterClient("n1");
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(client.Name(4)))).kind,
            protocol::WriteFate::Kind::kCancelled);
  const ReplyBody late = cluster_.Ask("n3", PutWithId("4", client.Id(4, 1)));
  EXPECT_EQ(AsError(late).code, ErrorCode::kAborted);
  EXPECT_EQ(AsError(late).reason, Reason::kCancelled);
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "0");
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(client.Name(4)))).kind,
            protocol::WriteFate::Kind::kCancelled);
}

TEST_F(Once, FateOfAnUnknownWriterIsUnknown) {
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor({999, 4, 0}))).kind,
            protocol::WriteFate::Kind::kUnknown);
}

// n1 restarts and registers another writer. What the earlier one has not done will never happen.
TEST_F(Once, UnexecutedWriteOfAClosedWriterIsCancelled) {
  protocol::WriteId next = LastWriteOfN1();
  ++next.seq;
  cluster_.Restart("n1");
  cluster_.Write("n1", "x", "1");
  ASSERT_NE(LastWriteOfN1().writer, next.writer);
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(next.WithTag()))).kind,
            protocol::WriteFate::Kind::kCancelled);
}

TEST_F(Once, AFateThatAsksForItselfLearnsNothing) {
  protocol::WriteId own = LastWriteOfN1();
  ++own.seq;
  const protocol::WriteFate fate = FateIn(cluster_.Ask("n1", FateRequestFor(own.WithTag())));
  ASSERT_EQ(LastWriteOfN1().name(), own.name());
  EXPECT_EQ(fate.kind, protocol::WriteFate::Kind::kUnknown);
}

TEST_F(Once, ACutOffLeaderTellsNoFate) {
  CutOffLeader();
  cluster_.Send("n1", Put("1"));
  const int64_t asked = cluster_.Send("n1", FateRequestFor(LastWriteOfN1().WithTag()));
  cluster_.AdvanceTime(2000);
  EXPECT_EQ(cluster_.FindReplyBody(asked), nullptr);
}

// The write is in the log of a leader that was cut off. Its client gets an unknown outcome, asks
// the other nodes, and learns that the write will never happen. It does not, although its entry
// comes back.
TEST_F(Once, TheFateOfAnUncommittedWriteIsNotGuessed) {
  CutOffLeader();
  const int64_t asked = cluster_.Send("n1", Put("1"));
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }));
  const Error open = AsError(*cluster_.FindReplyBody(asked));
  EXPECT_EQ(open.code, ErrorCode::kIndefinite);
  ASSERT_TRUE(open.write_id);
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(*open.write_id))).kind,
            protocol::WriteFate::Kind::kCancelled);
  cluster_.Heal();
  cluster_.AdvanceTime(2000);
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "0");
}

TEST_F(Once, AWriteSurvivesTheLeadersDeathAndHappensOnce) {
  for (int delay = 0; delay < 8; ++delay) {
    const int64_t asked = cluster_.Send(
        cluster_.follower(),
        WriteRequest{
            protocol::Txn{{{protocol::TxnOp::Kind::kAppend, "\"l\"", std::to_string(delay)}}}, {}});
    cluster_.AdvanceTime(delay);
    const NodeId leader = cluster_.leader();
    cluster_.Kill(leader);
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }));
    EXPECT_TRUE(std::holds_alternative<TxnOk>(*cluster_.FindReplyBody(asked))) << delay;
    cluster_.Restart(leader);
    cluster_.AdvanceTime(1000);
  }
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "\"l\"")), "[0,1,2,3,4,5,6,7]");
}

// For a retry, "nothing was done" concerns only this attempt.
TEST_F(Once, FailedRetryLeavesTheFirstAttemptUndecided) {
  const RegisteredClient client = RegisterClient("n1");
  cluster_.Ask("n1", PutWithId("1", client.Id(1, 1)));
  cluster_.AdvanceTime(200);  // now n2 knows that it is committed, so it is no longer in n2's tail
  cluster_.Partition({{"n1"}, {"n2"}, {"n3"}});
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.node("n2").raft().leader().empty(); }));
  const Error retry = AsError(cluster_.Ask("n2", PutWithId("1", client.Id(1, 1))));
  EXPECT_EQ(retry.code, ErrorCode::kUnavailable);
  EXPECT_NE(retry.text.find("an earlier try"), std::string::npos) << retry.text;
  const Error fresh = AsError(cluster_.Ask("n2", Put("2")));
  EXPECT_EQ(fresh.text.find("earlier try"), std::string::npos) << fresh.text;
}

// n3 receives the log a second later than the other messages. The first answer to its request is
// lost, and then the outcome is forgotten. That it was forgotten does not mean that the write has
// not happened.
TEST_F(Once, FollowerAnswersFromItsLogIfTheLeaderForgotTheOutcome) {
  const RegisteredClient client = RegisterClient("n1");
  bool is_lost = false;
  cluster_.delays_for_message = [&](const PeerMessage& message) -> std::vector<Duration> {
    if (message.header.to.id != "n3") return {Duration{}};
    if (std::holds_alternative<PeerReply>(message.body) && !std::exchange(is_lost, true)) return {};
    const auto* const consensus = std::get_if<raft::Body>(&message.body);
    const bool of_log = consensus != nullptr && !raft::IsUrgent(*consensus);
    return {Duration::Millis(of_log ? 1'000 : 0)};
  };
  cluster_.AdvanceTime(3'000);
  const int64_t asked = cluster_.Send("n3", PutWithId("1", client.Id(1, 1)));
  cluster_.AdvanceTime(100);
  EXPECT_TRUE(is_lost);
  EXPECT_NE(CommitIndexOf(cluster_.Ask("n1", PutWithId("2", client.Id(2, 2)))), 0u);
  cluster_.AdvanceTime(5'000);
  ASSERT_NE(cluster_.FindReplyBody(asked), nullptr);
  EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(asked)), 0u)
      << AsError(*cluster_.FindReplyBody(asked)).text;
}

class OnceWithSnapshots : public Sessions {
 protected:
  OnceWithSnapshots() : OnceWithSnapshots(OftenTakingSnapshots()) {}
  explicit OnceWithSnapshots(Cluster::Setup setup) : Sessions(std::move(setup)) {}
  static Cluster::Setup OftenTakingSnapshots() {
    Cluster::Setup setup;
    setup.options.snapshot_log_bytes = 2'000;
    setup.options.raft.keep_log_bytes = 0;
    setup.options.raft.max_log_bytes = 1;
    return setup;
  }
  // Makes n1 replace its log by a snapshot, while n3 hears nothing.
  void Fill() {
    for (int i = 0; i < 100; ++i) cluster_.Write("n1", "y", "\"" + std::string(100, 'v') + "\"");
    EXPECT_GT(Log("n1").base().index, Log("n3").last_index());
  }
  // Sends a write to n3, which then receives a snapshot in place of its entry.
  ReplyBody AnswerAfterASnapshot(const RegisteredClient& client, uint64_t first_unanswered) {
    cluster_.should_drop = [](const PeerMessage& message) { return message.header.to.id == "n3"; };
    const int64_t asked = cluster_.Send("n3", PutWithId("1", client.Id(1, 1)));
    cluster_.AdvanceTime(100);
    EXPECT_NE(CommitIndexOf(cluster_.Ask("n1", PutWithId("2", client.Id(2, first_unanswered)))),
              0u);
    Fill();
    // Its requests reach nobody any more.
    cluster_.should_drop = [](const PeerMessage& message) {
      return message.header.from.id == "n3" && std::holds_alternative<PeerRequest>(message.body);
    };
    EXPECT_TRUE(
        cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }, 5'000));
    return cluster_.FindReplyBody(asked) == nullptr ? ReplyBody() : *cluster_.FindReplyBody(asked);
  }
};

TEST_F(OnceWithSnapshots, OutcomeIsAnsweredFromTheSnapshot) {
  EXPECT_NE(CommitIndexOf(AnswerAfterASnapshot(RegisterClient("n1"), 1)), 0u);
}

// A client would conclude from "forgotten" that its only attempt had no effect.
TEST_F(OnceWithSnapshots, OutcomeMissingFromTheSnapshotIsIndefinite) {
  const Error open = AsError(AnswerAfterASnapshot(RegisterClient("n1"), 2));
  EXPECT_EQ(open.code, ErrorCode::kIndefinite) << open.text;
  EXPECT_FALSE(open.reason);
  EXPECT_NE(open.text.find("may have happened"), std::string::npos) << open.text;
}

// n3 is sent a snapshot that ends before the client was registered.
TEST_F(OnceWithSnapshots, WriteOfAClientNewerThanTheSnapshotSucceeds) {
  cluster_.should_drop = [](const PeerMessage& message) { return message.header.to.id == "n3"; };
  Fill();
  const RegisteredClient client = RegisterClient("n1");
  const int64_t asked = cluster_.Send("n3", PutWithId("1", client.Id(1, 1)));
  // Only the log tells it the outcome.
  cluster_.should_drop = [](const PeerMessage& message) {
    return message.header.to.id == "n3" && std::holds_alternative<PeerReply>(message.body);
  };
  ASSERT_TRUE(
      cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }, 5'000));
  EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(asked)), 0u)
      << AsError(*cluster_.FindReplyBody(asked)).text;
}

// n3 may give one answer in a step, and the snapshot has the outcomes of three writes.
class OnceWithFewAnswers : public OnceWithSnapshots {
 protected:
  OnceWithFewAnswers() : OnceWithSnapshots(GivingOneAtATime()) {}
  static Cluster::Setup GivingOneAtATime() {
    Cluster::Setup setup = OftenTakingSnapshots();
    setup.options.reply_bytes_per_step = 1;
    return setup;
  }
};

TEST_F(OnceWithFewAnswers, DeferredOutcomesAreAnsweredLater) {
  const RegisteredClient client = RegisterClient("n1");
  cluster_.should_drop = [](const PeerMessage& message) { return message.header.to.id == "n3"; };
  std::vector<int64_t> asked;
  for (const uint64_t seq : {1, 2, 3}) {
    asked.push_back(cluster_.Send("n3", PutWithId("1", client.Id(seq, 1))));
  }
  cluster_.AdvanceTime(100);
  Fill();
  cluster_.should_drop = nullptr;
  cluster_.AdvanceTime(5'000);
  for (const int64_t one : asked) {
    ASSERT_NE(cluster_.FindReplyBody(one), nullptr);
    EXPECT_NE(CommitIndexOf(*cluster_.FindReplyBody(one)), 0u)
        << AsError(*cluster_.FindReplyBody(one)).text;
  }
}

// The snapshot has the outcomes of three writes, and n3 tells one of them at once. The others are
// forgotten before their next copies are in the log.
TEST_F(OnceWithFewAnswers, OutcomeForgottenBeforeItsReplyIsIndefinite) {
  const RegisteredClient client = RegisterClient("n1");
  cluster_.should_drop = [](const PeerMessage& message) { return message.header.to.id == "n3"; };
  std::vector<int64_t> asked;
  for (const uint64_t seq : {1, 2, 3}) {
    asked.push_back(cluster_.Send("n3", PutWithId("1", client.Id(seq, 1))));
  }
  cluster_.AdvanceTime(100);
  Fill();
  cluster_.should_drop = [](const PeerMessage& message) {
    return message.header.from.id == "n3" && std::holds_alternative<PeerRequest>(message.body);
  };
  ASSERT_TRUE(
      cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked[0]) != nullptr; }, 5'000));
  EXPECT_NE(CommitIndexOf(cluster_.Ask("n1", PutWithId("2", client.Id(4, 4)))), 0u);
  cluster_.should_drop = nullptr;
  ASSERT_TRUE(
      cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked[2]) != nullptr; }, 2'000));
  const Error open = AsError(*cluster_.FindReplyBody(asked[2]));
  EXPECT_EQ(open.code, ErrorCode::kIndefinite) << open.text;
  EXPECT_FALSE(open.reason) << "the client would send it again under another id";
}

// Writes at n1 that were answered with an unknown outcome.
class OpenOutcomes : public Sessions {
 protected:
  OpenOutcomes() = default;
  explicit OpenOutcomes(Cluster::Setup setup) : Sessions(std::move(setup)) {}
  // Sends a write that only n1 gets, so its outcome stays unknown. Returns its name.
  protocol::TaggedWriteName WriteThatStaysOpen() {
    CutOffLeader();
    const int64_t asked = cluster_.Send("n1", Put("1"));
    EXPECT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }));
    const Error open = AsError(*cluster_.FindReplyBody(asked));
    EXPECT_EQ(open.code, ErrorCode::kIndefinite);
    cluster_.Heal();
    cluster_.AdvanceTime(2'000);
    return open.write_id.value_or(protocol::TaggedWriteName());
  }
  // Returns first_unanswered in n1's next write.
  uint64_t FirstUnanswered() {
    EXPECT_NE(CommitIndexOf(cluster_.Write("n1", "x", "2")), 0u);
    const raft::Log& log = Log("n1");
    Index at = log.last_index();
    while (!std::holds_alternative<raft::Payload>(log.At(at)->body)) at = at.Prev();
    return kv::WriteIdOf(std::get<raft::Payload>(log.At(at)->body)).first_unanswered;
  }
};

TEST_F(OpenOutcomes, AreReleasedAfterATimeout) {
  const protocol::TaggedWriteName open = WriteThatStaysOpen();
  cluster_.AdvanceTime(500'000);
  EXPECT_EQ(FirstUnanswered(), open.seq);
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(open))).kind,
            protocol::WriteFate::Kind::kCancelled);
  cluster_.AdvanceTime(100'000);
  EXPECT_GT(FirstUnanswered(), open.seq + 1);
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(open))).kind,
            protocol::WriteFate::Kind::kUnknown);
}

// The outcome was released before the client asks. The answer must not be that it never happened.
TEST_F(OpenOutcomes, AreUnknownOnceReleased) {
  const protocol::TaggedWriteName open = WriteThatStaysOpen();
  cluster_.AdvanceTime(600'000);
  FirstUnanswered();
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(open))).kind,
            protocol::WriteFate::Kind::kUnknown);
}

// A write that was never forwarded keeps no outcomes.
TEST_F(OpenOutcomes, AreNotKeptForUnforwardedWrites) {
  cluster_.Partition({{"n1"}, {"n2"}, {"n3"}});
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.node("n1").raft().leader().empty(); }));
  EXPECT_EQ(AsError(cluster_.Ask("n1", Put("1"))).code, ErrorCode::kUnavailable);
  const protocol::WriteId before = LastWriteOfN1();
  cluster_.Heal();
  cluster_.AdvanceTime(2'000);
  EXPECT_EQ(FirstUnanswered(), before.seq + 2);
}

// The cluster remembers four writers of nodes, and little of what transactions have read.
class OpenOutcomesOfReads : public OpenOutcomes {
 protected:
  OpenOutcomesOfReads() : OpenOutcomes(WithLittleMemory()) {}
  static Cluster::Setup WithLittleMemory() {
    Cluster::Setup setup;
    setup.writer_limits = {.max_node_writers = 4, .max_outcome_bytes = 20'000};
    return setup;
  }
  size_t Writers() const { return cluster_.node("n2").machine().writers().nodes().size(); }
  static RequestBody ReadingY() {
    return WriteRequest{protocol::Txn{{{protocol::TxnOp::Kind::kRead, "y", ""}}}, {}};
  }
};

// The outcomes of all later writes at n1 are kept, since the first one is indeterminate. The
// others' writers are older than n1's.
TEST_F(OpenOutcomesOfReads, DoNotBreakTheWritesOfOtherNodes) {
  for (const char* node : {"n2", "n3"}) cluster_.Write(node, "x", "1");
  cluster_.Restart("n1");
  cluster_.Write("n1", "y", std::string(3'000, '1'));
  WriteThatStaysOpen();
  const size_t writers = Writers();
  for (int i = 0; i < 20; ++i) {
    EXPECT_TRUE(std::holds_alternative<TxnOk>(cluster_.Ask("n1", ReadingY()))) << i;
  }
  for (const char* node : {"n2", "n3"}) {
    EXPECT_NE(CommitIndexOf(cluster_.Write(node, "x", "3")), 0u);
  }
  EXPECT_EQ(Writers(), writers) << "none was forgotten";
}

// n3 registers a writer at each start, so that those of n1 and n2 are forgotten.
TEST_F(OpenOutcomesOfReads, ANodeWhoseWriterIsForgottenOpensAnother) {
  for (const char* node : {"n2", "n3"}) cluster_.Write(node, "x", "1");
  for (int i = 0; i < 4; ++i) {
    cluster_.Restart("n3");
    EXPECT_NE(CommitIndexOf(cluster_.Write("n3", "x", "2")), 0u);
  }
  for (const char* node : {"n1", "n2"}) {
    const ReplyBody reply = cluster_.Write(node, "x", "3");
    EXPECT_NE(CommitIndexOf(reply), 0u) << AsError(reply).text;
  }
}

// The transaction reads more than the cluster remembers. n3 receives the log a second later than
// the other messages, and the first answer to its request is lost.
TEST_F(OpenOutcomesOfReads, FollowerAnswersFromItsLogIfTheLeaderForgotTheReads) {
  cluster_.Write("n1", "y", std::string(25'000, '1'));
  bool is_lost = false;
  cluster_.delays_for_message = [&](const PeerMessage& message) -> std::vector<Duration> {
    if (message.header.to.id != "n3") return {Duration{}};
    if (std::holds_alternative<PeerReply>(message.body) && !std::exchange(is_lost, true)) return {};
    const auto* const consensus = std::get_if<raft::Body>(&message.body);
    const bool of_log = consensus != nullptr && !raft::IsUrgent(*consensus);
    return {Duration::Millis(of_log ? 1'000 : 0)};
  };
  cluster_.AdvanceTime(3'000);
  is_lost = false;
  const ReplyBody reply = cluster_.Ask("n3", ReadingY());
  EXPECT_TRUE(is_lost);
  EXPECT_TRUE(std::holds_alternative<TxnOk>(reply)) << AsError(reply).text;
}

// The same, but n3 is sent a snapshot in place of the entry.
class ReadsAfterASnapshot : public OnceWithSnapshots {
 protected:
  ReadsAfterASnapshot() : OnceWithSnapshots(WithLittleMemory()) {}
  static Cluster::Setup WithLittleMemory() {
    Cluster::Setup setup = OftenTakingSnapshots();
    setup.writer_limits = {.max_outcome_bytes = 20'000};
    return setup;
  }
};

TEST_F(ReadsAfterASnapshot, OnlyTheReadsAreReportedAsForgotten) {
  cluster_.Write("n3", "y", "1");  // so that it has a writer
  cluster_.Write("n1", "z", std::string(25'000, '1'));
  cluster_.AdvanceTime(1'000);
  cluster_.should_drop = [](const PeerMessage& message) { return message.header.to.id == "n3"; };
  const protocol::Txn txn{
      {{protocol::TxnOp::Kind::kRead, "z", ""}, {protocol::TxnOp::Kind::kWrite, "x", "7"}}};
  const int64_t asked = cluster_.Send("n3", WriteRequest{txn, {}});
  cluster_.AdvanceTime(100);
  Fill();
  cluster_.should_drop = nullptr;
  ASSERT_TRUE(
      cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }, 5'000));
  const Error error = AsError(*cluster_.FindReplyBody(asked));
  EXPECT_EQ(error.code, ErrorCode::kIndefinite);
  EXPECT_NE(error.text.find("was executed"), std::string::npos) << error.text;
  ASSERT_TRUE(error.write_id);
  EXPECT_EQ(FateIn(cluster_.Ask("n2", FateRequestFor(*error.write_id))).kind,
            protocol::WriteFate::Kind::kCommitted);
  EXPECT_EQ(ValueOf(cluster_.Read("n3", "x")), "7");
}

}  // namespace
}  // namespace tidemark::server::testing
