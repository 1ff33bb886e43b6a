#include "client/results.h"

#include <string>
#include <utility>
#include <variant>

#include "client/testing/fake_endpoints.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

const EndpointNames kEndpoints = {{"n1", "n2", "n3"}};
constexpr char kOpened[] = R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})";

class ResultsTest : public ::testing::Test {
 protected:
  CallResult Run(bool is_write) {
    const Duration timeout = Duration::Millis(900);
    return endpoints_.Run(
        {R"({"type": "it"})", {{0, 1, 2}, endpoints_.TimeAfter(900), timeout}, is_write});
  }
  WriteResult Write() { return ToWriteResult(Run(true), kEndpoints); }
  ReadResult Read() { return ToReadResult(Run(false), kEndpoints); }
  FateResult AskFate() { return ToFateResult(Run(false), kEndpoints); }
  void OpenClientId() {
    endpoints_.AddReactions(
        "n1", {ReplyReaction{0, kOpened}, ReplyReaction{0, R"({"type": "write_ok"})"}});
    EXPECT_TRUE(std::holds_alternative<WriteOk>(Write()));
  }
  // What becomes of a write that n1 refuses.
  Failure Refused(const std::string& error) {
    endpoints_.AddReactions("n1", {ReplyReaction{0, error}});
    return std::get<Failure>(Write());
  }

  FakeEndpoints endpoints_{3};
};

TEST_F(ResultsTest, RefusalsByKind) {
  using Kind = Failure::Kind;
  OpenClientId();
  EXPECT_EQ(Refused(R"({"type": "error", "code": 12, "text": "body.key: …"})").kind,
            Kind::kInvalid);
  EXPECT_EQ(Refused(R"({"type": "error", "code": 10})").kind, Kind::kAccessDenied);
  EXPECT_EQ(Refused(R"({"type": "error", "code": 14})").kind, Kind::kCancelled);
  EXPECT_EQ(Refused(R"({"type": "error", "code": 20})").kind, Kind::kNoSuchKey);
  EXPECT_EQ(Refused(R"({"type": "error", "code": 22})").kind, Kind::kConditionFailed);
  EXPECT_EQ(Refused(R"({"type": "error", "code": 22, "reason": "data_full"})").kind,
            Failure::Kind::kInvalid);
  EXPECT_EQ(Refused(R"({"type": "error", "code": 22, "reason": "too_large"})").kind,
            Kind::kInvalid);
  EXPECT_EQ(Refused(R"({"type": "error", "code": 22, "reason": "token_lost_history"})").kind,
            Kind::kHistoryLost);
}

TEST_F(ResultsTest, AWriteThatWasNotSent) {
  EXPECT_EQ(ErrorText(Write()),
            "n1, n2 and n3 have not answered within 900 ms; nothing was written, because the "
            "client has no id to write with yet");
}

TEST_F(ResultsTest, AWriteThatNobodyCanDo) {
  OpenClientId();
  for (const char* name : {"n1", "n2", "n3"}) {
    endpoints_.AddReactions(
        name, {ReplyReaction{0, R"({"type": "error", "code": 11, "text": "no leader"})"}});
  }
  const WriteResult result = Write();
  EXPECT_EQ(std::get<Failure>(result).kind, Failure::Kind::kUnavailable);
  EXPECT_EQ(ErrorText(result), "no leader");
}

TEST_F(ResultsTest, AWriteWhoseOutcomeIsUnknown) {
  OpenClientId();
  const Unsettled unsettled = std::get<Unsettled>(Write());
  EXPECT_EQ(unsettled.write.seq, 2u);
  EXPECT_EQ(unsettled.text,
            "it is unknown whether the write took effect: n1, n2 and n3 have not answered within "
            "900 ms; ask for its fate");
}

TEST_F(ResultsTest, AnUnknownOutcomeNamesEachEarlierRefusalOnceWithoutItsAdvice) {
  OpenClientId();
  for (const char* name : {"n1", "n2"}) {
    endpoints_.AddReactions(name, {ReplyReaction{0, R"({"type": "error", "code": 11,
        "text": "disk full: nothing was done. Try again"})"}});
  }
  EXPECT_EQ(std::get<Unsettled>(Write()).text,
            "it is unknown whether the write took effect: n3 has not answered within 900 ms, n1 "
            "answered \"disk full\"; ask for its fate");
  endpoints_.AddReactions("n1", {ReplyReaction{0, R"({"type": "error", "code": 11,
      "text": "disk full; nothing was done: try again"})"}});
  endpoints_.AddReactions("n2",
                          {ReplyReaction{0, R"({"type": "error", "code": 13, "text": "late"})"}});
  endpoints_.AddReactions(
      "n3", {ReplyReaction{0, R"({"type": "error", "code": 10, "text": "no access"})"}});
  EXPECT_EQ(std::get<Unsettled>(Write()).text,
            "it is unknown whether the write took effect: late (n1 answered \"disk full\", n3 "
            "answered \"no access\"); ask for its fate");
}

TEST_F(ResultsTest, AnUnknownOutcomeNeverQuotesThatNothingWasDone) {
  OpenClientId();
  endpoints_.AddReactions("n1", {ReplyReaction{0, R"({"type": "error", "code": 11,
      "text": "no room: nothing was done; try again"})"}});
  EXPECT_EQ(std::get<Unsettled>(Write()).text,
            "it is unknown whether the write took effect: n2 and n3 have not answered within 900 "
            "ms, n1 answered \"no room\"; ask for its fate");
}

TEST_F(ResultsTest, AFailureNamesEachOtherReasonOnce) {
  OpenClientId();
  const auto refuses = [this](const std::string& name, const std::string& reason) {
    endpoints_.AddReactions(
        name,
        {ReplyReaction{0, R"({"type": "error", "code": 11, "retry_after_ms": 5000, "reason": ")" +
                              reason + R"(", "text": ")" + reason + " at " + name + R"("})"}});
  };
  refuses("n1", "disk_full");
  refuses("n2", "timed_out");
  refuses("n3", "timed_out");
  EXPECT_EQ(std::get<Failure>(Write()).text, "timed_out at n3 (n1 answered \"disk_full at n1\")");
}

TEST_F(ResultsTest, AFailureNamesTheLatestTextOfAnEndpointsEarlierReason) {
  const auto refusal = [](const std::string& reason, const std::string& text) {
    return ReplyReaction{0, R"({"type": "error", "code": 11, "retry_after_ms": 10, "reason": ")" +
                                reason + R"(", "text": ")" + text + R"("})"};
  };
  endpoints_.AddReactions("n1", {refusal("overloaded", "busy"), refusal("overloaded", "still busy"),
                                 refusal("timed_out", "late")});
  const CallResult result = endpoints_.Run(
      {R"({"type": "it"})",
       {{0}, endpoints_.TimeAfter(900), Duration::Millis(900), /*should_retry=*/true}});
  EXPECT_EQ(SummarizeProblems(result.attempts, kEndpoints),
            "n1 did not answer, n1 answered \"still busy\"");
}

TEST_F(ResultsTest, ARefusalThatDecidesTheRequestNamesNoEarlierError) {
  endpoints_.AddReactions("n1",
                          {ReplyReaction{0, R"({"type": "error", "code": 11, "text": "busy"})"}});
  endpoints_.AddReactions("n2",
                          {ReplyReaction{0, R"({"type": "error", "code": 20, "text": "no key"})"}});
  const AttemptsResult attempts = Run(/*is_write=*/false).attempts;
  EXPECT_EQ(attempts.errors.size(), 1u);
  EXPECT_EQ(SummarizeProblems(attempts, kEndpoints), "");
}

TEST_F(ResultsTest, AWriteWhoseOutcomeIsForgotten) {
  OpenClientId();
  endpoints_.AddReactions("n1", {DisconnectReaction{0}});
  endpoints_.AddReactions(
      "n2", {ReplyReaction{0, R"({"type": "error", "code": 13, "reason": "outcome_forgotten",
                                     "text": "read the key to see"})"}});
  EXPECT_EQ(ErrorText(Write()),
            "it is unknown whether the write took effect: read the key to see (n1 disconnected)");
}

TEST_F(ResultsTest, Reads) {
  endpoints_.AddReactions(
      "n1", {ReplyReaction{0, R"({"type": "ryw_read_ok", "value": null, "served_by": "n2",
                                     "explain": {"need": 3}})"},
             ReplyReaction{0, R"({"type": "error", "code": 20, "served_by": "n3"})"}});
  const ReadOk found = std::get<ReadOk>(Read());
  EXPECT_EQ(found.value, Json());
  EXPECT_EQ(found.served_by, "n2");
  EXPECT_EQ(found.explanation, R"({"need":3})");
  const ReadOk missing = std::get<ReadOk>(Read());
  EXPECT_EQ(missing.value, std::nullopt);
  EXPECT_EQ(missing.served_by, "n3");
  EXPECT_EQ(ErrorText(Read()), "n1, n2 and n3 have not answered within 900 ms");
}

TEST_F(ResultsTest, Members) {
  endpoints_.AddReactions(
      "n1", {ReplyReaction{0, R"({"type": "members_ok", "changed_at": 9, "changing": true,
      "leader": "n2", "members": [
          {"node": "n1", "role": "voter", "wanted": "none", "peer": "a:1", "client": "a:2"},
          {"node": "n2", "role": "learner"}, {"node": "n3", "role": "none", "wanted": "voter"}]})"}});
  const MembersResult result = ToMembersResult(Run(false), kEndpoints);
  ASSERT_TRUE(std::holds_alternative<MembersOk>(result)) << ErrorText(result);
  const MembersOk& ok = std::get<MembersOk>(result);
  EXPECT_EQ(ok.leader, "n2");
  EXPECT_EQ(ok.changed_at, 9u);
  EXPECT_TRUE(ok.changing);
  ASSERT_EQ(ok.members.size(), 3u);
  EXPECT_EQ(ok.members[0].role, Role::kVoter);
  EXPECT_EQ(ok.members[0].wanted, std::nullopt);
  EXPECT_EQ(ok.members[0].peer_address, "a:1");
  EXPECT_EQ(ok.members[0].client_address, "a:2");
  EXPECT_EQ(ok.members[1].wanted, Role::kLearner);
  EXPECT_EQ(ok.members[2].role, std::nullopt);
  EXPECT_EQ(ok.members[2].wanted, Role::kVoter);
}

TEST_F(ResultsTest, ATransferNamesTheNewLeader) {
  endpoints_.AddReactions("n1",
                          {ReplyReaction{0, R"({"type": "transfer_leader_ok", "leader": "n3"})"}});
  EXPECT_EQ(std::get<TransferOk>(ToTransferResult(Run(false), kEndpoints)).leader, "n3");
}

TEST_F(ResultsTest, ATransferWithAnOpenOutcomeMayStillHappen) {
  const auto failure = [this] {
    return std::get<Failure>(ToTransferResult(Run(false), kEndpoints));
  };
  const ReplyReaction refuses{0, R"({"type": "error", "code": 22, "text": "n3 has no vote"})"};
  endpoints_.AddReactions(
      "n1", {refuses, ReplyReaction{0, R"({"type": "error", "code": 13})"}, SilentReaction{}});
  endpoints_.AddReactions("n2", {refuses, refuses});
  EXPECT_FALSE(failure().may_still_happen);
  EXPECT_TRUE(failure().may_still_happen) << "that n2 refuses says nothing about n1";
  EXPECT_TRUE(failure().may_still_happen) << "n1 is silent";
  EXPECT_EQ(
      failure().text,
      "n1, n2 and n3 have not answered within 900 ms; the leadership may still be handed over");
}

TEST_F(ResultsTest, AFateWithoutAnAnswerMayStillCancelItsWrite) {
  EXPECT_TRUE(std::get<Failure>(AskFate()).may_still_happen);
  EXPECT_FALSE(std::get<Failure>(Read()).may_still_happen);
}

TEST_F(ResultsTest, Fates) {
  using Outcome = FateOk::Outcome;
  const auto fate = [this](const char* reply) {
    endpoints_.AddReactions("n1", {ReplyReaction{0, reply}});
    return std::get<FateOk>(AskFate());
  };
  EXPECT_EQ(fate(R"({"type": "fate_ok", "outcome": "committed", "commit_index": 9})").commit_index,
            9u);
  EXPECT_EQ(fate(R"({"type": "fate_ok", "outcome": "refused"})").outcome, Outcome::kRefused);
  EXPECT_EQ(fate(R"({"type": "fate_ok", "outcome": "cancelled"})").outcome, Outcome::kCancelled);
  EXPECT_EQ(fate(R"({"type": "fate_ok", "outcome": "unknown"})").outcome, Outcome::kUnknown);
  EXPECT_EQ(ErrorText(AskFate()), "n1, n2 and n3 have not answered within 900 ms; ask again");
}

}  // namespace
}  // namespace tidemark::client
