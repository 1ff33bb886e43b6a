// One survivor's disk becomes a new cluster's, and the others come back empty. The clients of the
// old cluster continue with their tokens, their client ids and their repeated requests.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"

namespace tidemark::simulation {
namespace {

using server::testing::AsError;
using server::testing::Cluster;
using server::testing::CommitIndexOf;
using server::testing::FateIn;
using server::testing::FateRequestFor;
using server::testing::PutWithId;
using server::testing::RegisteredClient;

constexpr const char* kNodes[] = {"n1", "n2", "n3"};

// A client with a client id, and what it was told.
struct OldClient {
  RegisteredClient writer;
  std::optional<protocol::Session> token;
  uint64_t written_at = 0;  // the index of its write with seq 1
};

class Forced : public testing::TestWithParam<uint64_t> {
 protected:
  Forced() : cluster_({.seed = GetParam()}), random_(GetParam()) {
    cluster_.Write("n1", "x", "0");
    cluster_.AdvanceTime(200);
  }

  NodeId AnyNode() { return kNodes[random_.Between(0, 2)]; }

  OldClient Begin(const NodeId& node) {
    OldClient client;
    client.writer = server::testing::RegisterClientAt(&cluster_, node);
    const protocol::Reply reply = cluster_.AskInSession(node, PutWithId("1", client.writer.Id(1)));
    client.token = reply.session;
    client.written_at = CommitIndexOf(reply.body);
    return client;
  }

  // Does what storage::ForceNewCluster does to a directory. Releases before 0.16 did no more, so
  // logs like this one are in use. verification/restore/continuing_test.cc has the snapshot that
  // follows.
  void Force(const NodeId& survivor) {
    server::testing::MemoryDisk& disk = cluster_.disk(survivor);
    const server::RecoveredState found = disk.Recover();
    const raft::LogPosition last = found.log.empty() ? found.log_base : found.log.back()->position;
    const Term term = std::max(last.term, found.hard_state.term).Next();
    const Member self{survivor, disk.incarnation()};
    raft::ConfigurationEntry body;
    body.configuration.cluster = ClusterId(random_.NextIdentity32());
    body.configuration.members = {self};
    body.stamp = raft::TermStamp(random_.NextIdentity32());
    server::Output out;
    out.batch_number = 1;
    out.records.emplace_back(raft::HardState{term, self});
    out.records.emplace_back(
        std::make_shared<raft::Entry>(raft::Entry{{term, last.index.Next()}, std::move(body)}));
    disk.Perform(out);
  }

  // Continues with the survivor only, which was away while the lost operations happened.
  void GoOnWith(const NodeId& survivor) {
    for (const char* node : kNodes) cluster_.Kill(node);
    cluster_.Heal();
    Force(survivor);
    cluster_.Restart(survivor);
    for (const char* node : kNodes) {
      if (node != survivor) cluster_.Restart(node, /*wipe=*/true);
    }
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.leader() == survivor; }));
    cluster_.AdvanceTime(1'000);
  }

  Cluster cluster_;
  Random random_;
};

TEST_P(Forced, ClientsOfTheOldClusterGoOn) {
  const NodeId survivor = AnyNode();
  const std::string others = survivor == "n1" ? "n2" : "n1";
  std::vector<OldClient> kept;
  for (int i = 0; i < 4; ++i) kept.push_back(Begin(AnyNode()));
  cluster_.AdvanceTime(500);
  std::vector<std::vector<NodeId>> sides = {{survivor}, {}};
  for (const char* node : kNodes) {
    if (node != survivor) sides[1].push_back(node);
  }
  cluster_.Partition(sides);
  ASSERT_TRUE(cluster_.AdvanceUntil(
      [&] { return !cluster_.leader().empty() && cluster_.leader() != survivor; }));
  std::vector<OldClient> lost;
  for (int i = 0; i < 4; ++i) lost.push_back(Begin(others));
  GoOnWith(survivor);

  // New clients come until they have been given the indexes of the lost ones.
  std::vector<OldClient> fresh;
  while (fresh.empty() || fresh.back().writer.client_id < lost.back().writer.client_id) {
    fresh.push_back(Begin(AnyNode()));
    ASSERT_NE(fresh.back().written_at, 0u);
  }
  for (const std::vector<OldClient>* old : {&kept, &lost}) {
    for (const OldClient& client : *old) {
      ASSERT_NE(client.written_at, 0u);
      const protocol::Reply reply =
          cluster_.AskInSession(AnyNode(), server::testing::Get(), client.token);
      EXPECT_EQ(AsError(reply.body).reason, protocol::Reason::kTokenOtherCluster);
      EXPECT_FALSE(reply.session);
    }
  }
  for (const OldClient& client : kept) {
    EXPECT_EQ(CommitIndexOf(cluster_.Ask(AnyNode(), PutWithId("1", client.writer.Id(1)))),
              client.written_at);
    EXPECT_NE(CommitIndexOf(cluster_.Ask(AnyNode(), PutWithId("2", client.writer.Id(2)))), 0u);
  }
  for (const OldClient& client : lost) {
    for (const uint64_t seq : {1, 2}) {
      EXPECT_EQ(AsError(cluster_.Ask(AnyNode(), PutWithId("1", client.writer.Id(seq)))).reason,
                protocol::Reason::kOutcomeForgotten);
      EXPECT_EQ(FateIn(cluster_.Ask(AnyNode(), FateRequestFor(client.writer.Name(seq)))).kind,
                protocol::WriteFate::Kind::kUnknown);
    }
  }
  for (const OldClient& client : fresh) {
    EXPECT_EQ(CommitIndexOf(cluster_.Ask(AnyNode(), PutWithId("1", client.writer.Id(1)))),
              client.written_at);
    EXPECT_NE(CommitIndexOf(cluster_.Ask(AnyNode(), PutWithId("2", client.writer.Id(2)))), 0u);
  }
}

// The old cluster's entries come first, and they are more than fit into one message.
TEST_P(Forced, WhoJoinsTakesTheOldLogToo) {
  for (int i = 0; i < 1'200; ++i) cluster_.Write("n1", "y", Concat(i));
  const NodeId survivor = AnyNode();
  cluster_.AdvanceTime(500);
  GoOnWith(survivor);
  const Index last = cluster_.node(survivor).raft().log().last_index();
  ASSERT_GT(last, Index(1'200));
  cluster_.AdvanceTime(5'000);
  for (const char* node : kNodes) EXPECT_GE(cluster_.node(node).applied_index(), last) << node;
}

INSTANTIATE_TEST_SUITE_P(Seeds, Forced, testing::Range<uint64_t>(1, 21));

}  // namespace
}  // namespace tidemark::simulation
