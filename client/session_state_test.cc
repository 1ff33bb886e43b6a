#include "client/session_state.h"

#include <string>
#include <utility>

#include "client/body.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

constexpr uint32_t kHere = 0x9f3a1c20;
constexpr uint32_t kThere = 0x11111111;

Token At(uint64_t index, uint32_t cluster = kHere, uint64_t term = 2) {
  return {cluster, index, term, 0x5be1c09a};
}

// A reply that carries `token`.
protocol::Reply Ok(const Token& token,
                   std::string_view members = R"("type": "read_ok", "value": 1)") {
  protocol::Reply reply = DecodeReply(Concat("{", members, "}"));
  reply.session = token;
  return reply;
}

// Returns nullopt if the session has no token. It must not have several.
std::optional<Token> OnlyToken(const SessionState& session) {
  const std::optional<SessionPosition> seen = session.position();
  if (!seen) return std::nullopt;
  EXPECT_EQ(seen->tokens.size(), 1u) << ToText(*seen);
  return seen->tokens.back();
}

// Takes in the reply to a request that contained the session's token.
void Observe(const protocol::Reply& reply, SessionState* session) {
  session->UpdateFromReply(reply, OnlyToken(*session));
}

TEST(SessionState, BeginsWithNothing) {
  const SessionState session;
  EXPECT_EQ(OnlyToken(session), std::nullopt);
  EXPECT_EQ(session.last_write_index(), 0u);
  EXPECT_EQ(session.min_index(), 0u);
}

TEST(SessionState, KeepsTheLargestCommitIndex) {
  SessionState session;
  Observe(DecodeReply(R"({"type": "write_ok", "commit_index": 7})"), &session);
  EXPECT_EQ(session.last_write_index(), 7u);
  Observe(DecodeReply(R"({"type": "cas_ok", "commit_index": 5})"), &session);
  EXPECT_EQ(session.last_write_index(), 7u);
  Observe(DecodeReply(R"({"type": "txn_ok", "commit_index": 9, "txn": []})"), &session);
  EXPECT_EQ(session.last_write_index(), 9u);
}

TEST(SessionState, KeepsTheNewestToken) {
  SessionState session;
  Observe(Ok(At(7)), &session);
  EXPECT_EQ(OnlyToken(session), At(7));
  Observe(Ok(At(5)), &session);
  EXPECT_EQ(OnlyToken(session), At(7));
  Observe(Ok(At(9)), &session);
  EXPECT_EQ(OnlyToken(session), At(9));
}

TEST(SessionState, OfTwoTokensOfOneIndexBothStay) {
  SessionState session;
  Observe(Ok(At(7, kHere, 2)), &session);
  Observe(Ok(At(7, kHere, 3)), &session);
  EXPECT_EQ(session.position(), SessionPosition({At(7, kHere, 2), At(7, kHere, 3)}));
}

// The cluster was restored from a backup, and has written other entries since. The node that has
// answered did not see the session's token, so it could not refuse it.
TEST(SessionState, AnAnswerOfAnotherHistoryReplacesNoToken) {
  for (const uint64_t term : {3, 2}) {  // it may have reached the same term again
    SessionState session;
    Observe(Ok(At(7)), &session);
    const Token restored = {kHere, 9, term, 0x22222222};
    session.UpdateFromReply(Ok(restored), /*sent_token=*/std::nullopt);
    session.UpdateFromReply(Ok(restored), At(5));
    EXPECT_EQ(session.position(), SessionPosition({At(7), restored}));
  }
}

TEST(SessionState, WhatANodeHasComparedIsAdopted) {
  SessionState session;
  Observe(Ok(At(7)), &session);
  session.UpdateFromReply(Ok(At(8)), std::nullopt);
  EXPECT_EQ(OnlyToken(session), At(8)) << "it is of the same term";
  const Token next = {kHere, 9, 3, 0x22222222};
  session.UpdateFromReply(Ok(next), At(8));
  EXPECT_EQ(OnlyToken(session), next);
}

TEST(SessionState, AReadNeedsTheLargerOfBoth) {
  SessionState session;
  Observe(Ok(At(7)), &session);
  EXPECT_EQ(session.min_index(), 7u);
  Observe(DecodeReply(R"({"type": "write_ok", "commit_index": 9})"), &session);
  EXPECT_EQ(session.min_index(), 9u);
  EXPECT_EQ(OnlyToken(session), At(7));
}

TEST(SessionState, WhatFindsNothingHasSeenAsMuch) {
  SessionState session;
  Observe(Ok(At(7), R"("type": "error", "code": 20, "text": "no x")"), &session);
  EXPECT_EQ(session.min_index(), 7u);
  Observe(Ok(At(8), R"("type": "error", "code": 22, "text": "holds 2")"), &session);
  EXPECT_EQ(session.min_index(), 8u);
  Observe(Ok(At(9), R"("type": "error", "code": 22, "text": "", "reason": "not_a_list")"),
          &session);
  EXPECT_EQ(session.min_index(), 9u);
}

// A session that is refused must not adopt the history that refused it.
TEST(SessionState, ARefusalChangesNothing) {
  SessionState session;
  Observe(Ok(At(3)), &session);
  for (const char* refusal : {
           R"("type": "error", "code": 22, "reason": "token_other_cluster", "commit_index": 9)",
           R"("type": "error", "code": 22, "reason": "token_lost_history", "commit_index": 9)",
           R"("type": "error", "code": 22, "reason": "token_from_future", "commit_index": 9)",
           R"("type": "error", "code": 11, "reason": "no_leader", "commit_index": 9)",
           R"("type": "error", "code": 13, "reason": "timed_out", "commit_index": 9)",
           R"("type": "error", "code": 14, "reason": "cancelled", "commit_index": 9)",
       }) {
    Observe(Ok(At(9), refusal), &session);
    Observe(Ok(At(9, kThere), refusal), &session);
    EXPECT_EQ(OnlyToken(session), At(3)) << refusal;
    EXPECT_EQ(session.min_index(), 3u) << refusal;
  }
  EXPECT_TRUE(session.ContinueFrom(At(1, kThere))) << "nothing was kept of that cluster either";
}

TEST(SessionState, AnswersThatSayNothingOfItChangeNothing) {
  SessionState session;
  session.ResetToIndex(3);
  Observe(DecodeReply(R"({"type": "ryw_read_ok", "value": 1, "follower_applied_index": 12})"),
          &session);
  Observe(DecodeReply(R"({"type": "write_ok", "commit_index": "9"})"), &session);
  Observe(DecodeReply(R"({"type": "write_ok", "commit_index": -9})"), &session);
  Observe(DecodeReply(R"({"type": "write_ok", "session": {"cluster": "9f3a1c20", "index": 9}})"),
          &session);
  EXPECT_EQ(session.min_index(), 3u);
  EXPECT_EQ(OnlyToken(session), std::nullopt);
}

// --- Other clusters ---

// No node has all that this session has seen. It is refused until its user chooses a cluster.
TEST(SessionState, AnAnswerOfAnotherClusterIsKeptBeside) {
  SessionState session;
  Observe(Ok(At(7)), &session);
  Observe(Ok(At(20, kThere), R"("type": "write_ok", "commit_index": 20)"), &session);
  EXPECT_EQ(session.position(), SessionPosition({At(7), At(20, kThere)}));
  EXPECT_FALSE(session.ContinueFrom(At(5)));
  EXPECT_EQ(session.position(), SessionPosition(At(7)));
  EXPECT_FALSE(session.ContinueFrom(At(5, kThere)));
  EXPECT_EQ(OnlyToken(session), At(20, kThere));
  EXPECT_EQ(session.last_write_index(), 20u);
}

TEST(SessionState, TakesOverATokenAndComesBack) {
  SessionState session;
  Observe(Ok(At(7), R"("type": "write_ok", "commit_index": 7)"), &session);
  EXPECT_TRUE(session.ContinueFrom(At(4, kThere)));
  EXPECT_EQ(OnlyToken(session), At(4, kThere));
  EXPECT_EQ(session.last_write_index(), 0u) << "that write was in the other cluster";
  EXPECT_FALSE(session.ContinueFrom(At(6)));
  EXPECT_EQ(OnlyToken(session), At(7));
  EXPECT_EQ(session.last_write_index(), 7u);
}

TEST(SessionState, KeepsWhatItHasSeenAcrossARestore) {
  // The backup ends at 40, so the second of the old tokens is lost.
  const Token restored = At((uint64_t{1} << 32) + 42, kThere, 3);
  for (const Token& old : {At(40), At(45)}) {
    for (const auto& [first, second] : {std::pair(old, restored), std::pair(restored, old)}) {
      SessionState session;
      session.ContinueFrom(first);
      session.ContinueFrom(second);
      EXPECT_EQ(session.position(), SessionPosition({old, restored}));
    }
  }
}

TEST(SessionState, TakingOverNeverWeakensIt) {
  SessionState session;
  EXPECT_TRUE(session.ContinueFrom(At(7)));
  EXPECT_FALSE(session.ContinueFrom(At(5)));
  EXPECT_EQ(OnlyToken(session), At(7));
  EXPECT_TRUE(session.ContinueFrom(At(8)));
  EXPECT_EQ(OnlyToken(session), At(8));
  EXPECT_TRUE(session.ContinueFrom(At(6, kHere, 3))) << "it may be of another history";
  EXPECT_EQ(session.position(), SessionPosition({At(6, kHere, 3), At(8)}));
  session.ResetToIndex(9);
  EXPECT_TRUE(session.ContinueFrom(At(8)));
  EXPECT_EQ(session.last_write_index(), 9u);
}

// Two writes of one session were under way when the leader changed.
TEST(SessionState, AnotherOneContinuesFromAllThatWasSeen) {
  SessionState session;
  Observe(Ok(At(7)), &session);
  session.UpdateFromReply(Ok(At(11)), At(7));
  session.UpdateFromReply(Ok(At(13, kHere, 3)), At(7));
  SessionState next;
  EXPECT_TRUE(next.ContinueFrom(*session.position()));
  EXPECT_EQ(next.position(), SessionPosition({At(11), At(13, kHere, 3)}));
  EXPECT_EQ(next.min_index(), 13u);
  EXPECT_FALSE(next.ContinueFrom(SessionPosition(At(11), 12)));
  EXPECT_TRUE(next.ContinueFrom(SessionPosition(At(11), 14)));
  EXPECT_EQ(next.min_index(), 14u);
}

TEST(SessionState, BeginsAnew) {
  SessionState session;
  Observe(Ok(At(7), R"("type": "write_ok", "commit_index": 7)"), &session);
  session.ContinueFrom(At(4, kThere));
  session.Reset();
  EXPECT_EQ(session.min_index(), 0u);
  for (uint32_t cluster : {kHere, kThere}) {
    EXPECT_TRUE(session.ContinueFrom(At(1, cluster))) << "of no cluster anything is left";
    EXPECT_EQ(session.min_index(), 1u);
  }
  session.ResetToIndex(5);
  EXPECT_EQ(OnlyToken(session), std::nullopt);
  EXPECT_EQ(session.min_index(), 5u);
}

}  // namespace
}  // namespace tidemark::client
