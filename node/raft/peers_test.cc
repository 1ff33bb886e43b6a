// The nodes that a node talks to: those that the configuration in force names, and those that its
// start was told of.
#include <memory>
#include <vector>

#include "gtest/gtest.h"
#include "node/raft/testing/members.h"
#include "node/raft/testing/node_under_test.h"

namespace tidemark::raft {
namespace {

EntryRef ConfigurationWith(std::vector<ConfiguredMember> members) {
  ConfigurationEntry entry{{kCluster, std::move(members)}, TermStamp(1)};
  return std::make_shared<const Entry>(Entry{{Term(1), Index(1)}, entry});
}

TEST(Peers, IncludeConfiguredMembersUnknownAtStartup) {
  NodeUnderTest node(1, {ConfigurationWith({kN1, kN2, kN4})});
  EXPECT_EQ(node.raft().peer_ids(), (std::vector<NodeId>{"n2", "n3", "n4"}));
  node.Elect();
  node.Persist();
  node.Receive(kN4, MakeAppendReply(Term(2), 1, AppendAccepted{Index(2)}));
  EXPECT_EQ(node.raft().commit_index(), Index(2));
}

TEST(Peers, NonVotersAreReplicatedToButNotInTheQuorum) {
  NodeUnderTest node(1, {ConfigurationWith({kN1, kN2, kN4})});
  node.Elect();
  node.Persist();
  EXPECT_EQ(node.CountMessages<AppendEntries>(), 3u);
  node.Receive(kN3, MakeAppendReply(Term(2), 1, AppendAccepted{Index(2)}));
  EXPECT_EQ(node.raft().commit_index(), Index());
}

TEST(Peers, UnknownNodeOfAnotherClusterIsIgnored) {
  NodeUnderTest node(1, {ConfigurationWith({kN1, kN2, kN3})});
  node.Receive(kN4, MakeAppendEntries(2, At(1, 1), {}), ClusterId(0xdef));
  EXPECT_EQ(node.raft().term(), Term(1));
  EXPECT_EQ(node.message_count(), 0u);
}

// n4 has become a member in an entry that this node does not have yet.
TEST(Peers, AreNodesOfTheirCluster) {
  NodeUnderTest node(1, {ConfigurationWith({kN1, kN2, kN3})});
  node.Receive(kN4, MakeAppendEntries(2, At(1, 1), {}));
  EXPECT_EQ(node.raft().leader(), "n4");
}

// It would ignore the leader of its own cluster otherwise.
TEST(Peers, EmptyNodeFollowsALeaderOfAnyCluster) {
  NodeUnderTest node(0, {});
  node.Receive(kN2, NewerTerm{Term(1)}, ClusterId(0xdef));
  node.Receive(kN4, MakeAppendEntries(2, At(0, 0), {BootstrapEntry()}));
  EXPECT_EQ(node.raft().leader(), "n4");
  EXPECT_EQ(node.raft().cluster(), kCluster);
}

}  // namespace
}  // namespace tidemark::raft
