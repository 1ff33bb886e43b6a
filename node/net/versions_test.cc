// Nodes of two releases in one cluster. The newer one speaks versions 1 and 2 of the frames, the
// older one only version 1 (node/net/testing/next_release.h).
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/testing/await.h"
#include "node/net/testing/next_release.h"
#include "node/net/testing/peer_node.h"
#include "node/wire/peer/frame.h"
#include "node/wire/testing/sealed_frame.h"

namespace tidemark::net {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

struct Release {
  Versions versions;
  FrameCodec frames;
  raft::Level newest_level;
};
const Release kOld{{1, 1}, {}, raft::Level(1)};
const Release kNew{kVersionsOfNextRelease, CodecOfNextRelease(), raft::Level(2)};

class NodeOfRelease : public PeerNode {
 public:
  NodeOfRelease(const raft::NodeId& id, const Release& release) : PeerNode(id) {
    context.frames = release.frames;
    links.hello.versions = release.versions;
    links.hello.newest_level = release.newest_level;
  }

  void ConnectTo(const NodeOfRelease& peer) {
    links.cluster = {{peer.node().id, peer.address()}};
    Start();
  }
  // Sends a message until the other node has received it, since it is dropped before there is a
  // connection.
  bool Reaches(NodeOfRelease* peer, const raft::Body& body) {
    return Await([&] {
      Send({{{node(), peer->node(), {}}, body}});
      return !peer->Received<server::PeerMessage>().empty();
    });
  }
  bool Says(const std::string& text) { return AwaitLog(text); }
};

const raft::Body kNotice = raft::CommitNotice{raft::Term(1), {raft::Term(1), raft::Index(1)}};

struct Pair {
  Pair(const Release& first, const Release& second) : n1("n1", first), n2("n2", second) {
    n1.ConnectTo(n2);
    n2.ConnectTo(n1);
  }
  NodeOfRelease n1;
  NodeOfRelease n2;
};

TEST(Releases, SpeakTheOlderVersionWithAnOlderNodeInBothDirections) {
  Pair pair(kNew, kOld);
  const ReadOfVersion2 before = ReadSoFar();
  ASSERT_TRUE(pair.n1.Reaches(&pair.n2, kNotice));
  ASSERT_TRUE(pair.n2.Reaches(&pair.n1, kNotice));
  EXPECT_EQ(ReadSoFar(), before);
}

TEST(Releases, SpeakTheNewerVersionIfBothKnowIt) {
  Pair pair(kNew, kNew);
  const ReadOfVersion2 before = ReadSoFar();
  ASSERT_TRUE(pair.n1.Reaches(&pair.n2, kNotice));
  EXPECT_GT(ReadSoFar().fields, before.fields);
  EXPECT_GT(ReadSoFar().kinds, before.kinds);
}

TEST(Releases, WithoutACommonVersionNameEachOther) {
  Release newest = kNew;
  newest.versions = {2, 2};
  Pair pair(newest, kOld);
  const std::string reason =
      "n1 supports version 2 of the protocol between nodes, and n2 version 1: update the older";
  EXPECT_TRUE(pair.n1.Says(reason)) << "n2 refuses, and n1 repeats why";
  EXPECT_TRUE(pair.n2.Says(reason));
}

// The core decides with this which kinds of entries may be appended (docs/consensus.md, levels).
TEST(Releases, SayWhichLevelTheyKnow) {
  Pair pair(kNew, kOld);
  ASSERT_TRUE(pair.n1.AwaitInput<server::PeerConnected>());
  const raft::PeerInfo n2 = pair.n1.Received<server::PeerConnected>().front().peer;
  EXPECT_EQ(n2.node, pair.n2.node());
  EXPECT_EQ(n2.newest_level, raft::Level(1));
  ASSERT_TRUE(pair.n2.AwaitInput<server::PeerConnected>());
  EXPECT_EQ(pair.n2.Received<server::PeerConnected>().front().peer.newest_level, raft::Level(2));
}

// No node sends it. If one did, the older node would say what it does not know.
TEST(Releases, RefuseWhatTheyDoNotKnowByName) {
  const server::PeerMessage message{{{"n1", raft::Incarnation(1)}, {"n2", {}}, {}}, kNotice};
  std::string frame;
  CodecOfNextRelease().append(message, 2, &frame);
  EXPECT_EQ(wire::DecodeFrame(frame).status().message(), "version: expected 1 to 1, got 2");
  frame[5] = 1;
  EXPECT_EQ(wire::DecodeFrame(wire::Sealed(frame)).status().message(),
            "kind: expected one of version 1, got 127");
}

}  // namespace
}  // namespace tidemark::net
