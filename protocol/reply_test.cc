// Tests the exact bytes of replies.
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "common/base/time.h"
#include "common/json/json.h"
#include "gtest/gtest.h"
#include "protocol/command.h"
#include "protocol/reply_codec.h"
#include "protocol/requests.h"

namespace tidemark::protocol {

using json::Json;
using json::ParseJson;

namespace {

// A client reads all that the reply `text` says.
void ExpectReadable(const std::string& text) {
  const absl::StatusOr<Json> json = ParseJson(text);
  ASSERT_TRUE(json.ok()) << text;
  std::optional<Reply> read = ParseReply(*json->Find("body"));
  ASSERT_TRUE(read) << text;
  const ReplyLine line = ParseReplyLine(text);
  EXPECT_EQ(line.in_reply_to, 1);
  EXPECT_TRUE(line.reply && line.reply->body == read->body && line.reply->session == read->session)
      << text;
  read->to = {"c0", 1, read->session.has_value()};
  std::string again;
  AppendReply("n1", 0, *read, /*maelstrom_fields_only=*/false, &again);
  EXPECT_EQ(again, text);
}

std::string Text(ReplyBody body, bool stock = false) {
  std::string text;
  AppendReply("n1", 0, {{"c0", 1}, std::move(body)}, stock, &text);
  if (!stock) ExpectReadable(text);
  return text;
}

// Returns the reply to a request with a session.
std::string ToldInSession(ReplyBody body, bool stock = false) {
  std::string text;
  Reply reply{{"c0", 1, true}, std::move(body)};
  reply.session = Session{0x9f3a1c20, 12, 2, 0x5be1c09a};
  AppendReply("n1", 0, reply, stock, &text);
  ExpectReadable(text);
  return text;
}
constexpr std::string_view kSessionTold =
    R"(, "session": {"cluster": "9f3a1c20", "index": 12, "term": 2, "stamp": "5be1c09a"})";

std::string Expected(std::string_view type, std::string_view fields) {
  return Concat(R"({"src": "n1", "dest": "c0", "body": {"type": ")", type,
                R"(", "in_reply_to": 1, "msg_id": 0)", fields, "}}");
}

TEST(Reply, IsSpelledAsTheDocumentsSpellIt) {
  std::string init_ok;
  AppendInitOk("n1", 0, {"c0", 1}, &init_ok);
  EXPECT_EQ(init_ok, Expected("init_ok", ""));
  EXPECT_EQ(Text(EchoOk{R"({"a":[1,2]})"}), Expected("echo_ok", R"(, "echo": {"a": [1, 2]})"));
  EXPECT_EQ(Text(ReadOk{R"("a,b:c")"}), Expected("read_ok", R"(, "value": "a,b:c")"));
  EXPECT_EQ(Text(WriteOk{Index(10)}), Expected("write_ok", R"(, "commit_index": 10)"));
  EXPECT_EQ(Text(CasOk{Index(10)}), Expected("cas_ok", R"(, "commit_index": 10)"));
  EXPECT_EQ(Text(DeleteOk{Index(10)}), Expected("delete_ok", R"(, "commit_index": 10)"));
}

TEST(Reply, GivesTransactionsBackWithWhatTheyRead) {
  using Kind = TxnOp::Kind;
  EXPECT_EQ(Text(TxnOk{{{Kind::kRead, "1", "null"},
                        {Kind::kRead, "2", "[3,4]"},
                        {Kind::kAppend, "2", "4"},
                        {Kind::kWrite, "1", "-0"}},
                       Index(10)}),
            Expected("txn_ok", R"(, "txn": [["r", 1, null], ["r", 2, [3, 4]], ["append", 2, 4], )"
                               R"(["w", 1, -0]], "commit_index": 10)"));
  EXPECT_EQ(Text(TxnOk{{}, Index(10)}), Expected("txn_ok", R"(, "txn": [], "commit_index": 10)"));
}

TEST(Reply, SaysHowARywReadWasServed) {
  EXPECT_EQ(Text(RywReadOk{"\"new\"", ServedByFollower{"n2", Index(10), 50}}),
            Expected("ryw_read_ok", R"(, "value": "new", "served_by": "n2", )"
                                    R"("follower_applied_index": 10, "waited_ms": 50)"));
  auto by_leader = [](Reason reason) {
    return Text(RywReadOk{"\"new\"", ServedByLeader{"n1", reason}});
  };
  EXPECT_EQ(by_leader(Reason::kFollowerBehind),
            Expected("ryw_read_ok", R"(, "value": "new", "served_by": "n1", )"
                                    R"("reason": "follower_behind_redirected_to_leader")"));
  EXPECT_EQ(by_leader(Reason::kLeaderPreferred),
            Expected("ryw_read_ok", R"(, "value": "new", "served_by": "n1", )"
                                    R"("reason": "leader_preferred")"));
  EXPECT_EQ(by_leader(Reason::kServedByLeader),
            Expected("ryw_read_ok", R"(, "value": "new", "served_by": "n1", )"
                                    R"("reason": "served_by_leader")"));
}

TEST(Reply, SaysWhatWasProvedByTheSession) {
  ServedByFollower proved{"n2", Index(10), 0, Index(12)};
  EXPECT_EQ(Text(RywReadOk{"1", proved}),
            Expected("ryw_read_ok", R"(, "value": 1, "served_by": "n2", )"
                                    R"("follower_applied_index": 10, "proved_index": 12, )"
                                    R"("waited_ms": 0, "reason": "proved_by_token")"));
  EXPECT_EQ(ToldInSession(RywReadOk{"1", proved}),
            Expected("ryw_read_ok",
                     Concat(R"(, "value": 1, "served_by": "n2", )",
                            R"("follower_applied_index": 10, "proved_index": 12, )",
                            R"("waited_ms": 0, "reason": "proved_by_token")", kSessionTold)));
}

TEST(Reply, EndsWithTheSession) {
  EXPECT_EQ(ToldInSession(ReadOk{"1"}),
            Expected("read_ok", Concat(R"(, "value": 1)", kSessionTold)));
  EXPECT_EQ(ToldInSession(WriteOk{Index(12)}),
            Expected("write_ok", Concat(R"(, "commit_index": 12)", kSessionTold)));
  EXPECT_EQ(ToldInSession(TxnOk{{}, Index(12)}),
            Expected("txn_ok", Concat(R"(, "txn": [], "commit_index": 12)", kSessionTold)));
  Error error;
  error.code = ErrorCode::kKeyMissing;
  error.text = "why";
  EXPECT_EQ(ToldInSession(error),
            Expected("error", Concat(R"(, "code": 20, "text": "why")", kSessionTold)));
}

TEST(Reply, NamesTheClientThatWasOpened) {
  EXPECT_EQ(Text(OpenOk{37, 0xab}),
            Expected("open_ok", R"(, "client": 37, "key": "00000000000000ab")"));
}

TEST(Reply, TellsTheFateOfAWrite) {
  using Kind = WriteFate::Kind;
  using Refusal = WriteFate::Refusal;
  auto fate = [](WriteFate fated) { return Text(FateOk{fated}); };
  EXPECT_EQ(fate({Kind::kCommitted, 12}),
            Expected("fate_ok", R"(, "outcome": "committed", "commit_index": 12)"));
  EXPECT_EQ(fate({Kind::kCancelled}), Expected("fate_ok", R"(, "outcome": "cancelled")"));
  EXPECT_EQ(fate({Kind::kUnknown}), Expected("fate_ok", R"(, "outcome": "unknown")"));
  for (const auto& [refusal, reported] : std::vector<std::pair<Refusal, std::string_view>>{
           {Refusal::kKeyMissing, R"(20)"},
           {Refusal::kCasMismatch, R"(22)"},
           {Refusal::kNotAList, R"(22, "reason": "not_a_list")"},
           {Refusal::kOtherCluster, R"(22, "reason": "token_other_cluster")"},
           {Refusal::kLostHistory, R"(22, "reason": "token_lost_history")"},
           {Refusal::kFromFuture, R"(22, "reason": "token_from_future")"},
           {Refusal::kTooLarge, R"(22, "reason": "too_large")"},
           {Refusal::kMembership, R"(22, "reason": "membership_refused")"},
       }) {
    EXPECT_EQ(fate({Kind::kRefused, 0, refusal}),
              Expected("fate_ok", Concat(R"(, "outcome": "refused", "code": )", reported)));
  }
  EXPECT_EQ(ToldInSession(FateOk{{Kind::kCancelled}}),
            Expected("fate_ok", Concat(R"(, "outcome": "cancelled")", kSessionTold)));
}

TEST(Reply, SaysWhichChangeOfTheMembersWasMade) {
  using Kind = ChangeMember::Kind;
  for (const auto& [kind, type] :
       std::vector<std::pair<Kind, std::string_view>>{{Kind::kAdd, "add_member_ok"},
                                                      {Kind::kRemove, "remove_member_ok"},
                                                      {Kind::kReplace, "replace_member_ok"},
                                                      {Kind::kPromote, "promote_ok"},
                                                      {Kind::kDemote, "demote_ok"}}) {
    EXPECT_EQ(Text(ChangeMemberOk{kind, Index(10)}), Expected(type, R"(, "commit_index": 10)"));
  }
  EXPECT_EQ(Text(TransferOk{"n3"}), Expected("transfer_leader_ok", R"(, "leader": "n3")"));
}

TEST(Reply, ListsTheMembers) {
  MembersOk ok{Index(7), true, "n1", {}};
  ok.members = {{"n1", MemberRole::kVoter, MemberRole::kVoter, "one:1", "one:2"},
                {"n2", MemberRole::kVoter, {}, "", ""},
                {"n3", MemberRole::kLearner, MemberRole::kVoter, "", ""},
                {"n4", {}, MemberRole::kLearner, "four:1", ""}};
  EXPECT_EQ(Text(ok),
            Expected("members_ok",
                     R"(, "changed_at": 7, "changing": true, "leader": "n1", "members": [)"
                     R"({"node": "n1", "role": "voter", "peer": "one:1", "client": "one:2"}, )"
                     R"({"node": "n2", "role": "voter", "wanted": "none"}, )"
                     R"({"node": "n3", "role": "learner", "wanted": "voter"}, )"
                     R"({"node": "n4", "role": "none", "wanted": "learner", "peer": "four:1"}])"));
  EXPECT_EQ(Text(MembersOk()),
            Expected("members_ok", R"(, "changed_at": 0, "changing": false, "members": [])"));
}

Explanation SomeExplanation() {
  Explanation explanation;
  explanation.decision = Explanation::Decision::kWait;
  explanation.applied_index = Index(9);
  explanation.min_index = Index(12);
  explanation.last_index = Index(12);
  explanation.entry_in_log = true;
  return explanation;
}

std::string Explained(const Explanation& explanation, ReplyBody body,
                      std::optional<Session> session = std::nullopt) {
  std::string text;
  const ClientRef to{"c0", 1, session.has_value()};
  AppendReply("n1", 0, {to, std::move(body), session, explanation}, false, &text);
  ExpectReadable(text);
  return text;
}

TEST(Explanation, SaysWhyThisNodeDecidedAsItDid) {
  Explanation explanation = SomeExplanation();
  EXPECT_EQ(
      Explained(explanation, ReadOk{"1"}),
      Expected("read_ok", R"(, "value": 1, "explain": {"decision": "wait", "applied_index": 9, )"
                          R"("need": 12, "last_index": 12, "entry_in_log": true, )"
                          R"("round_trip_us": null, "entries_per_second": null, )"
                          R"("expected_wait_us": null, "expected_redirect_us": null})"));
  explanation.round_trip = Duration{1500};
  explanation.entries_per_second = 100000;
  explanation.expected_wait = Duration{0};
  explanation.expected_redirect = Duration::Millis(2);
  explanation.last_index = Index(11);
  explanation.entry_in_log = false;
  EXPECT_EQ(Explained(explanation, ReadOk{"1"}, Session{0x9f3a1c20, 12, 2, 0x5be1c09a}),
            Expected("read_ok", Concat(R"(, "value": 1, "explain": {"decision": "wait", )",
                                       R"("applied_index": 9, "need": 12, "last_index": 11, )",
                                       R"("entry_in_log": false, "round_trip_us": 1500, )",
                                       R"("entries_per_second": 100000, "expected_wait_us": 0, )",
                                       R"("expected_redirect_us": 2000})", kSessionTold)));
}

TEST(Explanation, SpellsEveryDecision) {
  const std::vector<std::string_view> kSpelled = {
      "serve", "prove", "wait", "redirect", "leader_preferred", "lead", "no_leader"};
  for (size_t i = 0; i < kSpelled.size(); ++i) {
    Explanation explanation = SomeExplanation();
    explanation.decision = static_cast<Explanation::Decision>(i);
    EXPECT_NE(Explained(explanation, ReadOk{"1"})
                  .find(Concat(R"("explain": {"decision": ")", kSpelled[i], R"(", )")),
              std::string::npos);
  }
}

TEST(Reply, OfAStockWorkloadKeepsTheIndexWithinASession) {
  EXPECT_EQ(ToldInSession(WriteOk{Index(12)}, true),
            Expected("write_ok", Concat(R"(, "commit_index": 12)", kSessionTold)));
  EXPECT_EQ(ToldInSession(TxnOk{{}, Index(12)}, true),
            Expected("txn_ok", Concat(R"(, "txn": [], "commit_index": 12)", kSessionTold)));
  EXPECT_EQ(Text(FateOk{{WriteFate::Kind::kCommitted, 12}}, true),
            Expected("fate_ok", R"(, "outcome": "committed", "commit_index": 12)"));
}

TEST(Reply, OfAStockWorkloadHasNoKeyThatMaelstromDoesNotKnow) {
  EXPECT_EQ(Text(WriteOk{Index(10)}, true), Expected("write_ok", ""));
  EXPECT_EQ(Text(CasOk{Index(10)}, true), Expected("cas_ok", ""));
  EXPECT_EQ(Text(DeleteOk{Index(10)}, true), Expected("delete_ok", ""));
  EXPECT_EQ(Text(TxnOk{{}, Index(10)}, true), Expected("txn_ok", R"(, "txn": [])"));
  EXPECT_EQ(Text(ReadOk{"1"}, true), Expected("read_ok", R"(, "value": 1)"));
}

TEST(Reply, EscapesWhatNamesContain) {
  std::string text;
  AppendInitOk("n\"1\"", 7, {"c\n0", -5}, &text);
  EXPECT_EQ(text, R"({"src": "n\"1\"", "dest": "c\n0", "body": {"type": "init_ok", )"
                  R"("in_reply_to": -5, "msg_id": 7}})");
}

Error ErrorOf(ErrorCode code) {
  Error error;
  error.code = code;
  error.text = "why";
  return error;
}

TEST(ErrorReply, HasCodeAndText) {
  EXPECT_EQ(Text(ErrorOf(ErrorCode::kMalformed)),
            Expected("error", R"(, "code": 12, "text": "why")"));
}

TEST(ErrorReply, OfARywReadSaysHowItWasServed) {
  Error error = ErrorOf(ErrorCode::kKeyMissing);
  error.served = ServedByFollower{"n2", Index(10), 0};
  EXPECT_EQ(Text(error), Expected("error", R"(, "code": 20, "text": "why", "served_by": "n2", )"
                                           R"("follower_applied_index": 10, "waited_ms": 0)"));
  error.served = ServedByLeader{"n1", Reason::kLeaderPreferred};
  error.reason = Reason::kNoLeader;
  EXPECT_EQ(Text(error), Expected("error", R"(, "code": 20, "text": "why", "served_by": "n1", )"
                                           R"("reason": "leader_preferred")"));
}

TEST(ErrorReply, SaysWhatHelps) {
  Error error = ErrorOf(ErrorCode::kUnavailable);
  error.reason = Reason::kNoLeader;
  error.leader = "n3";
  error.applied_index = Index(4);
  error.min_index = Index(9);
  EXPECT_EQ(Text(error), Expected("error", R"(, "code": 11, "text": "why", "reason": "no_leader", )"
                                           R"("leader": "n3", "applied_index": 4, "need": 9)"));
}

TEST(ErrorReply, OfAProvedReadHasOneReason) {
  Error error = ErrorOf(ErrorCode::kKeyMissing);
  error.served = ServedByFollower{"n2", Index(10), 3, Index(12)};
  error.reason = Reason::kNoLeader;
  EXPECT_EQ(
      ToldInSession(error),
      Expected("error", Concat(R"(, "code": 20, "text": "why", "served_by": "n2", )",
                               R"("follower_applied_index": 10, "proved_index": 12, )",
                               R"("waited_ms": 3, "reason": "proved_by_token")", kSessionTold)));
  error.served = ServedByFollower{"n2", Index(10), 3};
  EXPECT_EQ(Text(error), Expected("error", R"(, "code": 20, "text": "why", "served_by": "n2", )"
                                           R"("follower_applied_index": 10, "waited_ms": 3, )"
                                           R"("reason": "no_leader")"));
}

TEST(ErrorReply, NamesTheWriteWhoseOutcomeIsOpen) {
  Error error = ErrorOf(ErrorCode::kIndefinite);
  error.reason = Reason::kTimedOut;
  error.write_id = TaggedWriteName{9, 0, 0xcd};
  EXPECT_EQ(Text(error), Expected("error", R"(, "code": 13, "text": "why", "reason": "timed_out", )"
                                           R"("write_id": {"writer": 9, "seq": 0, )"
                                           R"("tag": "00000000000000cd"})"));
}

TEST(ErrorReply, SaysWhenToTryAgain) {
  Error error = ErrorOf(ErrorCode::kUnavailable);
  error.reason = Reason::kOverloaded;
  error.retry_after_ms = 0;
  EXPECT_EQ(Text(error),
            Expected("error", R"(, "code": 11, "text": "why", "reason": "overloaded", )"
                              R"("retry_after_ms": 0)"));
}

TEST(ErrorReply, HasItsKeysInOneOrder) {
  Error error = ErrorOf(ErrorCode::kKeyMissing);
  error.served = ServedByFollower{"n2", Index(10), 3};
  error.reason = Reason::kTooLarge;
  error.limit = {Limit::kValue, 70};
  error.leader = "n3";
  error.applied_index = Index(4);
  error.min_index = Index(9);
  error.write_id = TaggedWriteName{9, 3, 0xcd};
  error.retry_after_ms = 7;
  std::string text = Explained(SomeExplanation(), error, Session{1, 2, 3, 4});
  size_t behind = 0;
  for (std::string_view key :
       {"type", "in_reply_to", "msg_id", "code", "text", "served_by", "follower_applied_index",
        "waited_ms", "reason", "limit", "limit_bytes", "leader", "applied_index", "need",
        "write_id", "retry_after_ms", "explain", "session"}) {
    size_t at = text.find(Concat("\"", key, "\": "), behind);
    ASSERT_NE(at, std::string::npos) << key << " in " << text;
    behind = at;
  }
}

TEST(Reason, IsSpelledForEveryOne) {
  const std::vector<std::string_view> kSpelled = {
      "follower_behind_redirected_to_leader",
      "leader_preferred",
      "served_by_leader",
      "proved_by_token",
      "token_other_cluster",
      "token_lost_history",
      "token_from_future",
      "no_leader",
      "not_bootstrapped",
      "timed_out",
      "overloaded",
      "not_initialized",
      "already_initialized",
      "outcome_forgotten",
      "seq_reused",
      "cancelled",
      "no_room",
      "state_diverged",
      "not_a_list",
      "too_large",
      "membership_refused",
      "no_quorum",
      "removed",
      "access_denied",
  };
  for (size_t i = 0; i < kSpelled.size(); ++i) {
    EXPECT_EQ(EnumName(static_cast<Reason>(i)), kSpelled[i]);
  }
}

TEST(Status, SaysEverythingAboutAFollowerOfNoCluster) {
  StatusOk status;
  status.node = {"n1", Incarnation(0xa1)};
  EXPECT_EQ(
      Text(status),
      Expected(
          "status_ok",
          R"(, "node_id": "n1", "incarnation": "00000000000000a1", "cluster": null, )"
          R"("role": "follower", "unlisted": false, "learner": false, "term": 0, "leader": null, )"
          R"("last_index": 0, "commit_index": 0, "applied_index": 0, "peers": [], )"
          R"("version": "0.18.0", "uptime_ms": 0, "rejected_messages": 0)"));
}

TEST(Status, SaysEverythingAboutALeader) {
  StatusOk status{{"n1", Incarnation(0xfedcba9876543210)},
                  ClusterId(0x9f3a1c20),
                  Role::kLeader,
                  true,
                  Term(3),
                  "n1",
                  Index(12),
                  Index(11),
                  Index(10),
                  {{{"n2", Incarnation(2)}, Index(9), true}, {{"n3", {}}, Index(0), false}},
                  12345,
                  6,
                  Index(8),
                  true,
                  {"n4"}};
  EXPECT_EQ(
      Text(status),
      Expected(
          "status_ok",
          R"(, "node_id": "n1", "incarnation": "fedcba9876543210", "cluster": "9f3a1c20", )"
          R"("role": "leader", "unlisted": true, "learner": false, "term": 3, "leader": "n1", )"
          R"("last_index": 12, "commit_index": 11, "applied_index": 10, "peers": [)"
          R"({"node_id": "n2", "incarnation": "0000000000000002", "match_index": 9, "counts": true}, )"
          R"({"node_id": "n3", "incarnation": null, "match_index": 0, "counts": false}], )"
          R"("version": "0.18.0", "uptime_ms": 12345, "rejected_messages": 6, )"
          R"("snapshot_index": 8, "diverged": true, "bootstrap_awaits": ["n4"])"));
}

TEST(AdvanceOk, SaysTheTimeAndTheNextDeadline) {
  std::string text;
  AppendAdvanceOk("n1", {"harness", 7}, 50, 60, &text);
  EXPECT_EQ(text, R"({"src": "n1", "dest": "harness", "body": {"type": "advance_ok", )"
                  R"("in_reply_to": 7, "now_ms": 50, "next_ms": 60}})");
  text.clear();
  AppendAdvanceOk("n1", {"harness", 7}, 50, std::nullopt, &text);
  EXPECT_EQ(text, R"({"src": "n1", "dest": "harness", "body": {"type": "advance_ok", )"
                  R"("in_reply_to": 7, "now_ms": 50}})");
}

}  // namespace
}  // namespace tidemark::protocol
