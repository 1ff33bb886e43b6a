#include "client_cli/output/render.h"

#include <string>
#include <string_view>

#include "client/body.h"
#include "client_cli/output/explanation.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

using client::DecodeReply;
using client::Token;
using json::Json;

// Renders a reply as it is shown to a user who asked n2 with last_write_index 7 and got the answer
// after 3 ms.
std::string Shown(std::string_view body) { return RenderReply({"n2", 7, 3}, DecodeReply(body)); }

TEST(Render, Writes) {
  EXPECT_EQ(Shown(R"({"type": "write_ok", "commit_index": 7})"), "ok at index 7 (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "cas_ok", "commit_index": 8})"), "ok at index 8 (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "delete_ok", "commit_index": 9})"), "ok at index 9 (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "txn_ok", "txn": [["r", "x", null], ["append", "z", {"a": 1}]],
                     "commit_index": 9})"),
            R"(r "x" = null, append "z" {"a": 1}   ok at index 9 (n2, 3 ms))");
}

TEST(Render, WhoDidNotAnswerBefore) {
  EXPECT_EQ(RenderReply({"n2", 0, 3, "n1 ended"}, DecodeReply(R"({"type": "write_ok",
                                                        "commit_index": 7})")),
            "ok at index 7 (n2, 3 ms; n1 ended)");
}

TEST(Render, WhatCameOfAWrite) {
  EXPECT_EQ(Shown(R"({"type": "fate_ok", "outcome": "committed", "commit_index": 12})"),
            "it was committed at index 12 (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "fate_ok", "outcome": "refused", "code": 22})"),
            "it was refused: error 22, the value was different (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "fate_ok", "outcome": "refused", "code": 20})"),
            "it was refused: error 20, the key did not exist (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "fate_ok", "outcome": "refused", "code": 22,
                     "reason": "token_lost_history"})"),
            "it was refused: error 22, token_lost_history (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "fate_ok", "outcome": "cancelled"})"),
            "it did not happen and never will (cancelled): you can safely repeat it (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "fate_ok", "outcome": "unknown"})"),
            "its outcome is no longer known: it may have happened; `read` shows the current value "
            "(n2, 3 ms)");
}

TEST(Render, LinearizableRead) {
  EXPECT_EQ(Shown(R"({"type": "read_ok", "value": {"a": 1}})"),
            R"({"a": 1}   linearizable, asked n2, 3 ms)");
}

TEST(Render, ReadServedByAFollower) {
  EXPECT_EQ(Shown(R"({"type": "ryw_read_ok", "value": "new", "served_by": "n2",
                     "follower_applied_index": 9, "waited_ms": 0})"),
            R"("new"   served by n2 at index 9, waited 0 ms)");
  EXPECT_EQ(Shown(R"({"type": "ryw_read_ok", "value": "new", "served_by": "n2",
                     "follower_applied_index": 9, "waited_ms": 50})"),
            R"("new"   served by n2 at index 9, waited 50 ms until it had index 7)");
  EXPECT_EQ(Shown(R"({"type": "ryw_read_ok", "value": "new", "served_by": "n2",
                     "follower_applied_index": 9, "proved_index": 12, "waited_ms": 0,
                     "reason": "proved_by_token"})"),
            R"("new"   served by n2 at index 12, from its log: )"
            "your session token proves that this entry is committed");
  EXPECT_EQ(Shown(R"({"type": "ryw_read_ok", "value": "new", "served_by": "n2",
                     "follower_applied_index": 6, "proved_index": 7, "waited_ms": 50,
                     "reason": "proved_by_token"})"),
            R"("new"   served by n2 at index 7, waited 50 ms until it had index 7)");
}

std::string Explained(std::string_view explain) {
  return RenderExplanation(
      DecodeReply(Concat(R"({"type": "read_ok", "value": 1, "explain": )", explain, "}"))
          .explanation.value());
}

TEST(Render, TheNumbersBehindADecision) {
  EXPECT_EQ(Shown(R"({"type": "ryw_read_ok", "value": "new", "served_by": "n2",
                     "follower_applied_index": 12, "waited_ms": 2, "explain": {"decision": "wait",
                     "applied_index": 9, "need": 12, "last_index": 13, "entry_in_log": true,
                     "round_trip_us": 2150, "entries_per_second": 12000,
                     "expected_wait_us": 250, "expected_redirect_us": 2400}})"),
            "\"new\"   served by n2 at index 12, waited 2 ms until it had index 7\n"
            "  decision: wait, because the missing entries are expected before an answer from the "
            "leader\n"
            "  needed: index 12, which is in its log; applied: 9; end of its log: 13\n"
            "  measured: round trip to the leader 2.1 ms; catch-up speed 12000 entries a second\n"
            "  expected: waiting here 0.2 ms; asking the leader 2.4 ms");
  EXPECT_EQ(Explained(R"({"decision": "no_leader", "applied_index": 9, "need": 12,
      "last_index": 9, "entry_in_log": false, "round_trip_us": null, "entries_per_second": null,
      "expected_wait_us": null, "expected_redirect_us": null})"),
            "  decision: no_leader, because it knows no leader and waits for one\n"
            "  needed: index 12, not in its log; applied: 9; end of its log: 9\n"
            "  measured: round trip to the leader not known; catch-up speed not known\n"
            "  expected: waiting here not known; asking the leader not known");
}

std::string Decision(std::string_view decision, std::string_view wait, std::string_view redirect) {
  const std::string shown =
      Explained(Concat(R"({"decision": ")", decision, R"(", "expected_wait_us": )", wait,
                       R"(, "expected_redirect_us": )", redirect, "}"));
  return shown.substr(0, shown.find('\n'));
}

TEST(Render, WhatIsNotKnownIsNotSaidToBeExpected) {
  constexpr char kUnknown[] =
      "  decision: wait, because the missing entries may still arrive, and it is not known yet "
      "when, or how fast the leader would answer";
  EXPECT_EQ(Decision("wait", "null", "null"), kUnknown);
  EXPECT_EQ(Decision("wait", "null", "2400"), kUnknown);
  EXPECT_EQ(Decision("redirect", "9000", "2400"),
            "  decision: redirect, because the leader is expected to answer before the missing "
            "entries arrive");
  for (const char* wait : {"null", "250"}) {
    EXPECT_EQ(Decision("redirect", wait, "2400"),
              "  decision: redirect, because the missing entries have not arrived in time");
  }
}

TEST(Render, EstimatesAreShownOnlyIfTheDecisionFollowsThem) {
  using Choice = protocol::Explanation::Decision;
  for (const Choice kind : {Choice::kWait, Choice::kRedirect}) {
    for (const int64_t wait_ms : {1, 9}) {
      protocol::Explanation explain;
      explain.decision = kind;
      explain.expected_wait = Duration::Millis(wait_ms);
      explain.expected_redirect = Duration::Millis(2);
      const std::string shown = RenderExplanation(explain);
      EXPECT_EQ(shown.contains("expected"), (kind == Choice::kWait) == (wait_ms == 1)) << shown;
    }
  }
}

TEST(Render, MembersInColumns) {
  EXPECT_EQ(Shown(R"({"type": "members_ok", "leader": "n2", "members": [
                     {"node": "n1", "role": "voter", "wanted": "none", "peer": "a:1"},
                     {"node": "n2", "role": "voter", "peer": "b:1"},
                     {"node": "n10", "role": "none", "wanted": "learner"},
                     {"node": "n4", "role": "learner", "wanted": "voter"}]})"),
            "n1   voter, leaves  nodes a:1\n"
            "n2   voter          nodes b:1  leads\n"
            "n10  joins as a learner\n"
            "n4   learner, becomes a voter");
  EXPECT_EQ(Shown(R"({"type": "members_ok", "members": []})"), "n2 knows no members yet");
  EXPECT_EQ(Shown(R"({"type": "transfer_leader_ok", "leader": "n3"})"), "n3 leads now (n2, 3 ms)");
}

TEST(Render, ReadServedByTheLeader) {
  EXPECT_EQ(Shown(R"({"type": "ryw_read_ok", "value": 1, "served_by": "n1",
                     "reason": "served_by_leader"})"),
            "1   served by n1 (the leader) at index 7 or later, 3 ms");
  EXPECT_EQ(Shown(R"({"type": "ryw_read_ok", "value": 1, "served_by": "n1",
                     "reason": "follower_behind_redirected_to_leader"})"),
            "1   served by n1 (the leader) at index 7 or later: n2 was behind and forwarded the "
            "read, 3 ms");
  EXPECT_EQ(Shown(R"({"type": "ryw_read_ok", "value": 1, "served_by": "n1",
                     "reason": "leader_preferred"})"),
            "1   served by n1 (the leader) at index 7 or later: n2 was asked to let the leader "
            "answer, 3 ms");
  EXPECT_EQ(RenderReply({"n1", 0, 3}, DecodeReply(R"({"type": "ryw_read_ok", "value": 1,
                                             "served_by": "n1", "reason": "served_by_leader"})")),
            "1   served by n1 (the leader), 3 ms");
}

TEST(Render, ErrorsSayWhatToDo) {
  EXPECT_EQ(Shown(R"({"type": "error", "code": 22, "text": "key x holds 2, not 1"})"),
            "error 22: key x holds 2, not 1 (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "error", "code": 20, "text": "no x", "served_by": "n2",
                     "follower_applied_index": 9, "waited_ms": 0})"),
            "error 20: no x   served by n2 at index 9, waited 0 ms");
  EXPECT_EQ(Shown(R"({"type": "error", "code": 13, "text": "late", "reason": "timed_out"})"),
            "error 13: late (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "error", "code": 13, "text": "late", "reason": "timed_out",
                     "write_id": {"writer": 9, "seq": 3, "tag": "00000000000000ab"}})"),
            "error 13: late; `fate 9 3 00000000000000ab` shows its outcome (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "error", "code": 13, "text": "old", "reason": "outcome_forgotten",
                     "write_id": {"writer": 9, "seq": 3}})"),
            "error 13: old; `read` shows the current value (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "error", "code": 11, "text": "full", "reason": "overloaded",
                     "retry_after_ms": 40})"),
            "error 11: full; try again in 40 ms (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "error", "code": 12, "text": "no", "reason": "seq_reused"})"),
            "error 12: no; `session reset` gets a new client id (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "error", "code": 14, "text": "no", "reason": "cancelled"})"),
            "error 14: no; you can safely repeat it (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "error", "code": 11, "text": "no leader", "reason": "no_leader"})"),
            "error 11: no leader; `status` shows which nodes run and which one leads (n2, 3 ms)");
}

TEST(Render, WhatWouldBringBackALeaderIsTheClientsToSay) {
  const protocol::Reply error =
      DecodeReply(R"({"type": "error", "code": 11, "text": "no leader"})");
  RequestContext context{"n2", 7, 3};
  context.recovery_hint = "`heal` ends the partition";
  EXPECT_EQ(RenderReply(context, error),
            "error 11: no leader; `heal` ends the partition (n2, 3 ms)");
}

TEST(Render, RefusalsOfASessionSayWhatToDo) {
  EXPECT_EQ(Shown(R"({"type": "error", "code": 22, "text": "no", "reason": "token_lost_history"})"),
            "error 22: no; the cluster has lost data that this session has seen; `session reset` "
            "continues with the data that it has now (n2, 3 ms)");
  EXPECT_EQ(
      Shown(R"({"type": "error", "code": 22, "text": "no", "reason": "token_other_cluster"})"),
      "error 22: no; `session reset` begins a new session, `session TOKEN` uses an earlier one of "
      "this cluster (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "error", "code": 22, "text": "no", "reason": "token_from_future"})"),
            "error 22: no; `session reset` begins a new session (n2, 3 ms)");
}

TEST(Render, AServersAdviceOnFullDataIsKeptBecauseItKnowsTheMemory) {
  const std::string error = R"({"type": "error", "code": 22, "reason": "data_full", "text": ")";
  EXPECT_EQ(Shown(error + R"(nothing was done: `tidemark limit BYTES`, or more memory"})"),
            "error 22: nothing was done: `tidemark limit BYTES`, or more memory (n2, 3 ms)");
  EXPECT_EQ(Shown(error + R"(nothing was done: use set_limit"})"),
            "error 22: nothing was done; delete keys, or raise the limit with the command `limit` "
            "if the nodes have enough memory (n2, 3 ms)");
}

TEST(Render, Sessions) {
  EXPECT_EQ(RenderSession(Token{0x9f3a1c20, 12, 2, 0x5be1c09a}, 10),
            "9f3a1c20:12:2:5be1c09a   cluster 9f3a1c20 up to index 12, term 2");
  EXPECT_EQ(RenderSession(std::nullopt, 0), "no token yet: the first answer contains one");
  EXPECT_EQ(RenderSession(std::nullopt, 5),
            "no token, only an index: reads see everything up to it, but do not notice if the "
            "cluster has lost it");
}

TEST(Render, WhatALaterReleaseAddsDoesNoHarm) {
  EXPECT_EQ(Shown(R"({"type": "error", "code": 40, "text": "new", "reason": "new", "new": 1})"),
            "error 40: new (n2, 3 ms)");
  EXPECT_EQ(Shown(R"({"type": "fate_ok", "outcome": "refused", "code": 40, "reason": "new"})"),
            "it was refused (n2, 3 ms)");
}

constexpr std::string_view kLeader = R"({"type": "status_ok", "node_id": "n1", "role": "leader",
    "unlisted": false, "term": 2, "leader": "n1", "last_index": 12, "commit_index": 7,
    "applied_index": 7, "uptime_ms": 12345, "peers": [
      {"node_id": "n2", "match_index": 7, "counts": true},
      {"node_id": "n3", "match_index": 0, "counts": false}]})";
constexpr std::string_view kFollower = R"({"type": "status_ok", "node_id": "n2",
    "role": "follower", "unlisted": false, "term": 2, "leader": "n1", "last_index": 7,
    "commit_index": 7, "applied_index": 7, "uptime_ms": 50, "peers": []})";
constexpr std::string_view kUnlisted = R"({"type": "status_ok", "node_id": "n2",
    "role": "follower", "unlisted": true, "term": 2, "leader": null, "last_index": 7,
    "commit_index": 7, "applied_index": 7, "uptime_ms": 50, "peers": []})";

TEST(Render, StatusInColumns) {
  EXPECT_EQ(RenderStatus({{"n1", DecodeReply(kLeader), ""},
                          {"n2", DecodeReply(kFollower), ""},
                          {"n3", {}, "dead"}}),
            "n1  leader    term 2  last 12  commit 7  applied 7  up 12.3 s  peers n2 at 7, n3 at 0 "
            "(no vote)\n"
            "n2  follower  term 2  last 7   commit 7  applied 7  up 0.0 s   leader n1\n"
            "n3  dead");
  EXPECT_EQ(RenderStatus({{"n2", DecodeReply(kUnlisted), ""}}),
            "n2  unlisted  term 2  last 7  commit 7  applied 7  up 0.0 s  knows no leader");
  EXPECT_EQ(RenderStatus({}), "");
}

TEST(Render, StatusShowsWhichNodesAreUpdated) {
  const auto row = [](const std::string& node, int64_t uptime_ms, std::string_view version) {
    return NodeStatus{node,
                      DecodeReply(Concat(R"({"type": "status_ok", "role": "follower", "term": 2,
        "last_index": 7, "commit_index": 7, "applied_index": 7, "leader": "n1", "uptime_ms": )",
                                         uptime_ms, R"(, "version": ")", version, R"("})")),
                      ""};
  };
  constexpr int64_t kHour = 3'600'000;
  EXPECT_EQ(
      RenderStatus({row("n2", 50 * kHour, "0.1.0"), row("n3", kHour, "0.2.0")}),
      "n2  follower  term 2  last 7  commit 7  applied 7  up 2 days  version 0.1.0  leader n1\n"
      "n3  follower  term 2  last 7  commit 7  applied 7  up 60 min  version 0.2.0  leader n1");
  EXPECT_EQ(RenderStatus({row("n2", 47 * kHour, "0.1.0")}),
            "n2  follower  term 2  last 7  commit 7  applied 7  up 47 h  leader n1");
}

TEST(Render, Groups) {
  EXPECT_EQ(RenderGroups({{"n1"}, {"n2", "n3"}}), "n1 | n2 n3");
  EXPECT_EQ(RenderGroups({{"n1"}}), "n1");
}

TEST(Render, TheClientsOwn) {
  EXPECT_EQ(RenderClientJson({{"type", Json::String("use_ok")}, {"node", Json::String("n2")}}),
            R"({"type": "use_ok", "node": "n2"})");
}

TEST(Render, ALowIndexIsStaleUnlessTheReadWasForwardedToAnotherNode) {
  const auto is_stale = [](const char* server, std::string_view reason) {
    const std::string body = Concat(R"({"follower_applied_index": 6, "served_by": ")", server,
                                    R"(", "reason": ")", reason, "\"}");
    return IndexOfStaleRead({"n2", 7}, *json::ParseJson(body)).has_value();
  };
  EXPECT_TRUE(is_stale("n1", ""));
  for (const auto reason :
       {protocol::Reason::kFollowerBehind, protocol::Reason::kLeaderPreferred}) {
    EXPECT_FALSE(is_stale("n1", protocol::EnumName(reason)));
    EXPECT_TRUE(is_stale("n2", protocol::EnumName(reason)));
  }
}

TEST(Render, AStaleReadIsNotSaidToBeProved) {
  EXPECT_EQ(RenderReply({.node = "n2", .min_index = 7, .is_stale = true},
                        DecodeReply(R"({"type": "ryw_read_ok", "value": 1, "served_by": "n2",
                                  "follower_applied_index": 2, "proved_index": 6, "waited_ms": 0})")),
            "1   served by n2 at index 6, waited 0 ms; STALE: the read asked for index 7");
}

}  // namespace
}  // namespace tidemark::cli
