#include "client_cli/calls/write_delivery.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client_cli/calls/testing/fake_caller.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

using client::DisconnectReaction;
using client::ReplyReaction;
using client::SilentReaction;
using Lines = std::vector<std::string>;

constexpr char kOpenOk[] = R"({"type": "open_ok", "client": 37, "key": "00000000000000ab"})";
constexpr char kTimedOut[] = R"({"type": "error", "code": 13, "text": "late",
                                 "reason": "timed_out", "write_id": {"writer": 37, "seq": 1,
                                              "tag": "9e1c5122b32d0564"}})";
constexpr char kForgotten[] =
    R"({"type": "error", "code": 13, "text": "forgotten", "reason": "outcome_forgotten"})";
constexpr char kNoLeader[] =
    R"({"type": "error", "code": 11, "text": "no leader", "reason": "no_leader"})";

std::string WriteOk(int index) {
  return Concat(R"({"type": "write_ok", "commit_index": )", index,
                R"(, "session": {"cluster": "9f3a1c20", "index": )", index,
                R"(, "term": 2, "stamp": "5be1c09a"}})");
}
std::string FateOk(std::string_view outcome) {
  return Concat(R"({"type": "fate_ok", "outcome": ")", outcome, R"("})");
}

// A session with three fake nodes and a timeout of 900 ms; records what the user is told.
class DeliveryTest : public ::testing::Test, private OutcomeReporter {
 protected:
  // Carries out `write x 1`, asking n1 first.
  ExitStatus Write() { return delivery_.Deliver("write x 1", client::Write{"x", 1}, {0, 1, 2}); }
  // Gets a client id for the write that is to follow.
  void OpenClientId() {
    nodes_.AddReactions("n1", {ReplyReaction{0, kOpenOk}, ReplyReaction{0, WriteOk(4)}});
    EXPECT_EQ(Write(), kOk);
    reported_.clear();
    nodes_.TakeSentRequests();
  }

  FakeCaller caller_;
  client::FakeEndpoints& nodes_ = caller_.fake_endpoints;
  client::SessionState session_;
  const client::EndpointNames words_ = {{"n1", "n2", "n3"}, "is not running", "ended"};
  NodeImplementation kind_{&session_};
  UnsettledWrites unsettled_writes_;
  WriteDelivery delivery_{&caller_, &session_,         this, &words_, Duration::Millis(900),
                          &kind_,   &unsettled_writes_};
  Lines reported_;
  std::optional<client::WriteId> unsettled_;  // the write named by the last failure

 private:
  void ReportReply(const RequestContext& context, const client::Reply& reply) override {
    reported_.push_back(RenderReply(context, reply.decoded));
  }
  void ReportFailure(std::string_view reason, const std::string& text,
                     const std::optional<client::WriteId>& unsettled_write) override {
    reported_.push_back(Concat(reason, ": ", text));
    unsettled_ = unsettled_write;
  }
};

TEST_F(DeliveryTest, ACallTakesInTheSession) {
  nodes_.AddReactions("n1", {ReplyReaction{5, kOpenOk}, ReplyReaction{5, WriteOk(4)},
                             ReplyReaction{5, WriteOk(5)}});
  EXPECT_EQ(Write(), kOk);
  nodes_.TakeSentRequests();
  EXPECT_EQ(Write(), kOk);
  EXPECT_EQ(nodes_.TakeSentRequests(),
            (Lines{R"(10 n1 <- {"once": {"client": 37, "seq": 2, "key": "00000000000000ab", )"
                   R"("first_unanswered": 2}, "type": "write", "key": "x", "value": 1, )"
                   R"("session": {"cluster": "9f3a1c20", "index": 4, "term": 2, )"
                   R"("stamp": "5be1c09a"}})"}));
  EXPECT_EQ(reported_, (Lines{"ok at index 4 (n1, 10 ms)", "ok at index 5 (n1, 5 ms)"}));
  EXPECT_EQ(session_.min_index(), 5u);
}

TEST_F(DeliveryTest, NamesTheNodesThatDidNotAnswer) {
  OpenClientId();
  nodes_.AddReactions("n1", {DisconnectReaction{10}});
  nodes_.AddReactions("n3", {ReplyReaction{20, WriteOk(5)}});
  EXPECT_EQ(Write(), kOk);
  EXPECT_EQ(reported_, Lines{"ok at index 5 (n3, 475 ms; n1 ended, n2 did not answer)"});
}

TEST_F(DeliveryTest, ARefusalIsAnOutcome) {
  OpenClientId();
  nodes_.AddReactions(
      "n1", {ReplyReaction{2, R"({"type": "error", "code": 22, "text": "holds 2, not 1"})"}});
  EXPECT_EQ(Write(), kFailed);
  EXPECT_EQ(reported_, Lines{"error 22: holds 2, not 1 (n1, 2 ms)"});
}

TEST_F(DeliveryTest, ARefusedSessionKeepsWhatItHas) {
  OpenClientId();
  nodes_.AddReactions("n1",
                      {ReplyReaction{1, R"({"type": "error", "code": 22, "text": "another history",
                                    "reason": "token_lost_history"})"}});
  EXPECT_EQ(Write(), kFailed);
  EXPECT_EQ(session_.min_index(), 4u);
}

TEST_F(DeliveryTest, WhatIsForgottenStaysUnknown) {
  OpenClientId();
  nodes_.AddReactions("n1", {DisconnectReaction{1}});
  nodes_.AddReactions("n2", {ReplyReaction{1, kForgotten}});
  EXPECT_EQ(Write(), kOutcomeUnknown);
  EXPECT_EQ(reported_,
            Lines{"error 13: forgotten; `read` shows the current value (n2, 2 ms; n1 ended)"});
}

// --- Nothing is written ---

TEST_F(DeliveryTest, WithoutAClientIdNothingIsWritten) {
  for (const char* name : {"n1", "n2", "n3"}) {
    nodes_.AddReactions(name, {ReplyReaction{1, kNoLeader}});
  }
  EXPECT_EQ(Write(), kFailed);
  EXPECT_EQ(
      reported_,
      Lines{"error 11: no leader; nothing was written: the client had only asked for "
            "a client id so far; `status` shows which nodes run and which one leads (n3, 3 ms)"});
}

TEST_F(DeliveryTest, WhatNoRequestCanSayIsNotSent) {
  EXPECT_EQ(delivery_.Deliver("txn", client::Txn{{{"read", "x"}}}, {0, 1, 2}), kFailed);
  EXPECT_EQ(reported_,
            Lines{R"(syntax: an operation must be one of "r", "w", "append", "if_index", )"
                  R"("add", "delete", "set_ttl", "set_ttl_if_none", "w_keep_ttl", not "read")"});
}

TEST_F(DeliveryTest, NobodyGivesAClientId) {
  EXPECT_EQ(Write(), kFailed);
  EXPECT_EQ(reported_,
            Lines{"no_answer: n1, n2 and n3 have not answered within 900 ms; nothing was written"});
  EXPECT_EQ(unsettled_, std::nullopt);
}

TEST_F(DeliveryTest, NoNodeRuns) {
  for (const char* name : {"n1", "n2", "n3"}) nodes_.SetReachable(name, false);
  EXPECT_EQ(Write(), kUnreachable);
  EXPECT_EQ(reported_,
            Lines{"unreachable: n1 is not running, n2 is not running, n3 is not running; "
                  "nothing was written"});
}

TEST_F(DeliveryTest, NoNodeProposedIt) {
  OpenClientId();
  for (const char* name : {"n1", "n2", "n3"}) {
    nodes_.AddReactions(name, {ReplyReaction{1, R"({"type": "error", "code": 11, "text": "too many",
                                      "reason": "overloaded", "retry_after_ms": 50})"}});
  }
  EXPECT_EQ(Write(), kFailed);
  EXPECT_EQ(reported_, Lines{"error 11: too many; try again in 50 ms (n3, 3 ms)"});
}

// --- The fate of a write ---

TEST_F(DeliveryTest, AnUnknownOutcomeIsAskedFor) {
  OpenClientId();
  nodes_.AddReactions("n1", {DisconnectReaction{1}});
  nodes_.AddReactions("n2", {ReplyReaction{1, kNoLeader},
                             ReplyReaction{1, R"({"type": "fate_ok", "outcome": "committed",
                                    "commit_index": 9})"}});
  nodes_.AddReactions("n3", {ReplyReaction{1, kNoLeader}, ReplyReaction{1, kNoLeader}});
  EXPECT_EQ(Write(), kOk);
  EXPECT_EQ(nodes_.TakeSentRequests().back(),
            R"(3 n2 <- {"type": "fate", "write_id": {"writer": 37, "seq": 2, )"
            R"("tag": "9a1045623fd07089"}, "session": {"cluster": "9f3a1c20", "index": 4, )"
            R"("term": 2, "stamp": "5be1c09a"}})");
  EXPECT_EQ(reported_,
            (Lines{"disconnected: n1 ended before it answered, n2 answered \"no leader\"; "
                   "asking for its outcome",
                   "it was committed at index 9 (n2, 4 ms)"}));
  EXPECT_EQ(session_.last_write_index(), 9u);
}

TEST_F(DeliveryTest, TheErrorWithAnUnknownOutcomeIsTold) {
  OpenClientId();
  for (const char* name : {"n1", "n2", "n3"}) {
    nodes_.AddReactions(name, {ReplyReaction{1, kTimedOut}});
  }
  nodes_.AddReactions(
      "n1", {ReplyReaction{1, R"({"type": "fate_ok", "outcome": "refused", "code": 20})"}});
  EXPECT_EQ(Write(), kFailed);
  EXPECT_EQ(reported_,
            (Lines{"error 13: late; `fate 37 1 9e1c5122b32d0564` shows its outcome (n3, 3 ms)",
                   "it was refused: error 20, the key did not exist (n1, 4 ms)"}));
}

TEST_F(DeliveryTest, AnErrorWithAnUnknownCodeIsNoOutcome) {
  OpenClientId();
  for (const char* name : {"n1", "n2", "n3"}) {
    nodes_.AddReactions(name,
                        {ReplyReaction{1, R"({"type": "error", "code": 40, "text": "new"})"}});
  }
  nodes_.AddReactions("n1", {ReplyReaction{1, FateOk("committed")}});
  EXPECT_EQ(Write(), kOk);
  EXPECT_EQ(reported_.at(0), "error 40: new (n3, 3 ms)");
}

// A program must not take the session's token for the values.
TEST_F(DeliveryTest, AFateDoesNotTellWhatWasRead) {
  OpenClientId();
  nodes_.AddReactions("n1", {DisconnectReaction{1}});
  nodes_.AddReactions("n2", {ReplyReaction{1, kNoLeader}, ReplyReaction{1, FateOk("committed")}});
  nodes_.AddReactions("n3", {ReplyReaction{1, kNoLeader}});
  EXPECT_EQ(delivery_.Deliver("txn r x", client::Txn{{{"r", "x"}}}, {0, 1, 2}), kOutcomeUnknown);
  EXPECT_EQ(
      reported_.back(),
      "values_not_known: what the transaction has read is not known; `read` shows the current "
      "values");
}

TEST_F(DeliveryTest, NoNodeTellsItsFate) {
  OpenClientId();
  EXPECT_EQ(Write(), kOutcomeUnknown);
  EXPECT_EQ(
      reported_,
      (Lines{"no_answer: n1, n2 and n3 have not answered within 900 ms; asking for its outcome",
             "fate_not_known: its outcome is not known yet: n1, n2 and n3 have not answered within "
             "900 ms; `fate 37 2 9a1045623fd07089` asks again"}));
  EXPECT_EQ(unsettled_->seq, 2u);
}

TEST_F(DeliveryTest, TheClusterDoesNotRememberItsFate) {
  OpenClientId();
  nodes_.AddReactions("n1", {SilentReaction{}, ReplyReaction{1, FateOk("unknown")}});
  EXPECT_EQ(Write(), kOutcomeUnknown);
  EXPECT_EQ(reported_.back(),
            "its outcome is no longer known: it may have happened; `read` shows the current value "
            "(n1, 901 ms)");
}

TEST_F(DeliveryTest, EveryNodeEnds) {
  OpenClientId();
  for (const char* name : {"n1", "n2", "n3"}) nodes_.AddReactions(name, {DisconnectReaction{1}});
  EXPECT_EQ(Write(), kOutcomeUnknown);
  EXPECT_EQ(reported_,
            (Lines{"disconnected: n1, n2 and n3 ended before they answered; asking for its outcome",
                   "fate_not_known: its outcome is not known yet: n1 is not running, n2 is not "
                   "running, n3 is not running; `fate 37 2 9a1045623fd07089` asks again"}));
}

TEST_F(DeliveryTest, AnInterruptionLeavesItUnsettled) {
  OpenClientId();
  nodes_.AddReactions("n1", {ReplyReaction{60, WriteOk(7)}});
  nodes_.CancelAt(50);
  EXPECT_EQ(Write(), kOutcomeUnknown);
  EXPECT_EQ(reported_,
            Lines{"interrupted: stopped waiting for n1 after 50 ms; it may or may not have "
                  "happened: `fate 37 2 9a1045623fd07089` shows which"});
  EXPECT_EQ(nodes_.TakeSentRequests().size(), 1u) << "nobody waits: its fate is not asked for";
  nodes_.AdvanceUntilIdle();
  const std::vector<client::LateReply> late = nodes_.TakeLateReplies();
  ASSERT_EQ(late.size(), 1u);
  EXPECT_EQ(unsettled_writes_.TakeLateReplyMessage(late[0], words_),
            "late answer to write x 1: ok at index 7 (n1, 60 ms)");
}

TEST_F(DeliveryTest, AnInterruptedQuestionForTheFateNamesTheAwaitedNode) {
  OpenClientId();
  for (const char* name : {"n1", "n2", "n3"}) {
    nodes_.AddReactions(name, {ReplyReaction{1, kTimedOut}});
  }
  nodes_.AddReactions("n1", {ReplyReaction{1, kNoLeader}});
  nodes_.CancelAt(50);
  EXPECT_EQ(Write(), kOutcomeUnknown);
  EXPECT_TRUE(reported_.back().starts_with("interrupted: ")) << reported_.back();
  EXPECT_NE(reported_.back().find("stopped waiting for n2"), std::string::npos) << reported_.back();
}

// n1 may have proposed the write before it ended. That n2 did nothing must not be told as the
// write's outcome.
TEST_F(DeliveryTest, ALateReplyAboutOneOfSeveralCopiesIsNotTold) {
  OpenClientId();
  nodes_.AddReactions("n1", {DisconnectReaction{10}});
  nodes_.AddReactions("n2", {ReplyReaction{60, kNoLeader}});
  nodes_.CancelAt(50);
  EXPECT_EQ(Write(), kOutcomeUnknown);
  nodes_.AdvanceUntilIdle();
  EXPECT_TRUE(nodes_.TakeLateReplies().empty());
}

}  // namespace
}  // namespace tidemark::cli
