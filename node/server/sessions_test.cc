// Tests what a session in a reply guarantees, and when a session is refused.
#include "node/server/testing/sessions.h"

#include <cstdint>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/server/reads/verdict.h"
#include "node/server/testing/cluster.h"
#include "protocol/command.h"
#include "protocol/requests.h"

namespace tidemark::server::testing {

using protocol::ErrorCode;
using protocol::Reason;
using protocol::Reply;
using protocol::RequestBody;
using protocol::WriteRequest;

namespace {

TEST_F(Sessions, TokenNamesTheEntryOfTheReply) {
  const Reply wrote = cluster_.AskInSession("n2", Put("1"));
  ASSERT_TRUE(wrote.session);
  const protocol::Session& at = *wrote.session;
  EXPECT_EQ(at.index, CommitIndexOf(wrote.body));
  const raft::Log& log = cluster_.node("n1").raft().log();
  EXPECT_EQ(at.term, log.TermAt(Index(at.index)).value());
  EXPECT_EQ(at.cluster, cluster_.node("n1").raft().cluster().value());
  EXPECT_EQ(at.stamp, ConfigurationIn(*log.At(Index(1)))->stamp.value());
}

TEST_F(Sessions, EveryReplyThatReadTheStateCarriesAToken) {
  EXPECT_TRUE(cluster_.AskInSession("n1", Get()).session);
  EXPECT_TRUE(cluster_.AskInSession("n2", Get()).session);
  EXPECT_TRUE(cluster_.AskInSession("n2", RywGet()).session);
  EXPECT_TRUE(cluster_.AskInSession("n2", RywGet(0, false)).session);
  EXPECT_TRUE(cluster_.AskInSession("n1", RywGet()).session);
  const Reply mismatch =
      cluster_.AskInSession("n3", WriteRequest{protocol::Cas{"x", "9", "1"}, {}});
  EXPECT_EQ(AsError(mismatch.body).code, ErrorCode::kPreconditionFailed);
  EXPECT_TRUE(mismatch.session);
  const Reply missing = cluster_.AskInSession("n3", WriteRequest{protocol::Delete{"y"}, {}});
  EXPECT_EQ(AsError(missing.body).code, ErrorCode::kKeyMissing);
  EXPECT_TRUE(missing.session);
}

TEST_F(Sessions, TokenCoversEverythingInItsReply) {
  for (const char* node : {"n1", "n2", "n3"}) {
    for (const bool prefer_follower : {false, true}) {
      SCOPED_TRACE(node);
      const uint64_t index = CommitIndexOf(cluster_.AskInSession("n1", Put("1")).body);
      EXPECT_GE(cluster_.AskInSession(node, Get()).session->index, index);
      const RequestBody own = RywGet(index, prefer_follower);
      EXPECT_GE(cluster_.AskInSession(node, own).session->index, index);
    }
  }
}

TEST_F(Sessions, RequestWithoutASessionGetsNoToken) {
  for (const char* node : {"n1", "n2"}) {
    for (const RequestBody& body : {Put("1"), Get(), RywGet()}) {
      const int64_t msg_id = cluster_.Send(node, body);
      cluster_.AdvanceTime(1000);
      EXPECT_FALSE(cluster_.FindReply(msg_id)->session);
    }
  }
}

TEST_F(Sessions, ANewClusterIsBootstrappedForASessionToName) {
  Cluster cluster({});
  const Reply reply = cluster.AskInSession("n2", RywGet());
  EXPECT_EQ(AsError(reply.body).code, ErrorCode::kKeyMissing);
  EXPECT_TRUE(reply.session);
}

TEST_F(Sessions, AnotherClustersTokenIsRefused) {
  protocol::Session token = *cluster_.AskInSession("n1", Put("1")).session;
  cluster_.AdvanceTime(200);
  ++token.cluster;
  ExpectRefusedEverywhere(token, Reason::kTokenOtherCluster);
  token.index += 1000;
  ExpectRefusedEverywhere(token, Reason::kTokenOtherCluster);
}

TEST_F(Sessions, ATokenOfAnotherEntryIsRefused) {
  protocol::Session token = *cluster_.AskInSession("n1", Put("1")).session;
  cluster_.AdvanceTime(200);
  ++token.stamp;
  ExpectRefusedEverywhere(token, Reason::kTokenLostHistory);
  --token.stamp;
  ++token.term;
  ExpectRefusedEverywhere(token, Reason::kTokenLostHistory);
}

TEST_F(Sessions, ATokenBeyondAllThatIsCommittedIsRefused) {
  protocol::Session token = *cluster_.AskInSession("n1", Put("1")).session;
  cluster_.AdvanceTime(200);
  token.index += 1000;
  ExpectRefusedEverywhere(token, Reason::kTokenFromFuture);
}

TEST_F(Sessions, AVerdictComesWithinTwoRoundTrips) {
  protocol::Session token = *cluster_.AskInSession("n1", Put("1")).session;
  cluster_.AdvanceTime(200);
  token.index += 1000;
  const int64_t start = cluster_.now_ms();
  cluster_.AskInSession("n1", RywGet(), token);
  EXPECT_LE(cluster_.now_ms() - start, 2) << "one at the leader";
  const int64_t next = cluster_.now_ms();
  cluster_.AskInSession("n2", RywGet(), token);
  EXPECT_LE(cluster_.now_ms() - next, 4) << "two elsewhere";
}

// A leader that is cut off does not know what others have committed.
TEST_F(Sessions, PartitionedLeaderDoesNotRejectANewerToken) {
  CutOffLeader();
  cluster_.AdvanceTime(1000);
  const Token token = cluster_.AskInSession("n2", Put("1")).session;
  ASSERT_TRUE(token);
  const int64_t asked = cluster_.Send("n1", RywGet(), token);
  cluster_.AdvanceTime(2000);
  EXPECT_EQ(cluster_.FindReplyBody(asked), nullptr);
  cluster_.Heal();
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }));
  EXPECT_EQ(ValueOf(*cluster_.FindReplyBody(asked)), "1");
}

// The entry of a cut-off node at the token's index may still be replaced by the one that the token
// names.
TEST_F(Sessions, UncommittedEntryInvalidatesNoToken) {
  const protocol::Session own = ForgeTokenForN1OnlyEntry();
  CutOffLeader();
  const Token token = cluster_.AskInSession("n2", Get()).session;
  ASSERT_GE(token->index, own.index);
  const int64_t asked = cluster_.Send("n1", RywGet(), TokenAt("n2", Index(own.index)));
  cluster_.AdvanceTime(1000);
  EXPECT_EQ(cluster_.FindReplyBody(asked), nullptr);
  cluster_.Heal();
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.FindReplyBody(asked) != nullptr; }));
  EXPECT_EQ(ValueOf(*cluster_.FindReplyBody(asked)), "0");
}

TEST_F(Sessions, TokenOfTheWritesOwnIndexIsRejected) {
  protocol::Session token = *cluster_.AskInSession("n1", Put("1")).session;
  ++token.index;
  ASSERT_GT(token.index, Log("n1").last_index().value());
  ExpectRefused(cluster_.AskInSession("n1", Put("2"), token), Reason::kTokenFromFuture);
  EXPECT_EQ(Log("n1").last_index().value(), token.index) << "it was to stand at that very index";
}

// All disks are restored from old copies, and the cluster reaches the same term and index again
// with other data.
TEST_F(Sessions, TokensOfALostHistoryAreRefusedAfterARestore) {
  const Token before = cluster_.AskInSession("n1", Put("1")).session;
  cluster_.AdvanceTime(200);
  const Cluster::DiskCopies copy = cluster_.CopyDisks();
  cluster_.RestoreDisks(copy);
  std::vector<protocol::Session> lost;
  for (int i = 0; i < 5; ++i) lost.push_back(*cluster_.AskInSession("n2", Put("2")).session);
  cluster_.RestoreDisks(copy);
  for (int i = 0; i < 20; ++i) cluster_.AskInSession("n3", Put("3"));
  cluster_.AdvanceTime(200);
  ASSERT_EQ(cluster_.node("n1").raft().term().value(), lost.front().term)
      << "the stamps are all that tells the two histories apart";
  for (const protocol::Session& token : lost) {
    ExpectRefusedEverywhere(token, Reason::kTokenLostHistory);
  }
  EXPECT_EQ(ValueOf(cluster_.AskInSession("n1", RywGet(), before).body), "3");
}

}  // namespace
}  // namespace tidemark::server::testing
