// Nodes of two releases in one cluster: this one, and the next one, which speaks one more version
// of the frames (node/net/testing/next_release.h).
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/testing/await.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/net/testing/next_release.h"
#include "node/net/testing/peer_node.h"
#include "node/wire/peer/frame.h"
#include "node/wire/testing/sealed_frame.h"

namespace tidemark::net {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

struct Release {
  VersionRange versions;
  FrameCodec frames;
  raft::FeatureLevel newest_level;
};
const Release kOld{{wire::kOldestPeerVersion, wire::kNewestPeerVersion}, {}, raft::FeatureLevel(1)};
const Release kNew{kNextReleaseVersions, NextReleaseCodec(), raft::FeatureLevel(2)};

class NodeOfRelease : public PeerNode {
 public:
  NodeOfRelease(const NodeId& id, const Release& release) : PeerNode(id) {
    context.frame_codec = release.frames;
    link_options.hello.versions = release.versions;
    link_options.hello.newest_level = release.newest_level;
  }

  void ConnectTo(const NodeOfRelease& peer) {
    link_options.cluster = {{peer.node().id, peer.address()}};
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

const raft::Body kNotice = raft::CommitNotice{Term(1), {Term(1), Index(1)}};

struct TwoNodes {
  TwoNodes(const Release& first, const Release& second) : n1("n1", first), n2("n2", second) {
    n1.ConnectTo(n2);
    n2.ConnectTo(n1);
  }
  NodeOfRelease n1;
  NodeOfRelease n2;
};

TEST(Releases, SpeakTheOlderVersionWithAnOlderNodeInBothDirections) {
  TwoNodes pair(kNew, kOld);
  const NextVersionReadCounts before = NextVersionReadsSoFar();
  ASSERT_TRUE(pair.n1.Reaches(&pair.n2, kNotice));
  ASSERT_TRUE(pair.n2.Reaches(&pair.n1, kNotice));
  EXPECT_EQ(NextVersionReadsSoFar(), before);
}

TEST(Releases, CompressCommittedEntries) {
  const protocol::Command write{{1, 1, 1},
                                protocol::Write{"1", '"' + std::string(50'000, 'a') + '"'}};
  const auto entry = std::make_shared<const raft::Entry>(
      raft::Entry{{Term(1), Index(1)}, raft::Payload(kv::EncodeCommand(write))});
  std::atomic<size_t> bytes = 0;
  NodeOfRelease n1("n1", kNew);
  NodeOfRelease n2("n2", kOld);
  n1.context.on_catch_up = [&](Index, size_t, size_t sent) { bytes = sent; };
  n1.ConnectTo(n2);
  n2.ConnectTo(n1);
  ASSERT_TRUE(n1.Reaches(&n2, raft::AppendEntries{Term(1), {}, {entry}, Index(1)}));
  const auto body = std::get<raft::Body>(n2.Received<server::PeerMessage>()[0].body);
  EXPECT_EQ(*std::get<raft::AppendEntries>(body).entries[0], *entry);
  ASSERT_TRUE(Await([&] { return bytes > 0; }));
  EXPECT_LT(bytes, 1'000u);
}

TEST(Releases, SpeakTheNewerVersionIfBothKnowIt) {
  TwoNodes pair(kNew, kNew);
  const NextVersionReadCounts before = NextVersionReadsSoFar();
  ASSERT_TRUE(pair.n1.Reaches(&pair.n2, kNotice));
  EXPECT_GT(NextVersionReadsSoFar().fields, before.fields);
  EXPECT_GT(NextVersionReadsSoFar().kinds, before.kinds);
}

TEST(Releases, APingOvertakesWhatTheOtherThreadsAreBusyWith) {
  TwoNodes pair(kOld, kOld);
  const auto pinged = [&pair] {
    const size_t before = pair.n2.Received<server::PeerMessage>().size();
    pair.n1.Send({{{pair.n1.node(), pair.n2.node(), {}}, raft::Body(raft::Ping{})}});
    return Await([&] { return pair.n2.Received<server::PeerMessage>().size() > before; },
                 Duration::Millis(100));
  };
  // The other threads are needed until the connection is there.
  EXPECT_TRUE(Await([&] {
    std::promise<void> continues;
    const std::shared_future<void> done = continues.get_future().share();
    for (NodeOfRelease* node : {&pair.n1, &pair.n2}) {
      const auto busy = std::make_shared<std::promise<void>>();
      const std::future<void> is_busy = busy->get_future();
      node->shared_thread()->loop()->Post([busy, done] {
        busy->set_value();
        done.wait();
      });
      is_busy.wait();
    }
    const bool arrived = pinged() && pinged();  // the first may be one of an earlier attempt
    continues.set_value();
    return arrived;
  }));
}

TEST(Releases, WithoutACommonVersionNameEachOther) {
  Release newest = kNew;
  newest.versions = {kNextVersion, kNextVersion};
  TwoNodes pair(newest, kOld);
  const std::string reason =
      "n1 supports version 5 of the protocol between nodes, and n2 version 4: ";
  EXPECT_TRUE(pair.n1.Says(reason)) << "n2 refuses, and n1 repeats why";
  EXPECT_TRUE(pair.n2.Says(reason));
}

// The core decides with this which kinds of entries may be appended (docs/internals/consensus.md,
// levels).
TEST(Releases, SayWhichLevelTheyKnow) {
  TwoNodes pair(kNew, kOld);
  ASSERT_TRUE(pair.n1.AwaitInput<server::PeerConnected>());
  const raft::PeerInfo n2 = pair.n1.Received<server::PeerConnected>().front().peer;
  EXPECT_EQ(n2.node, pair.n2.node());
  EXPECT_EQ(n2.newest_level, raft::FeatureLevel(1));
  ASSERT_TRUE(pair.n2.AwaitInput<server::PeerConnected>());
  EXPECT_EQ(pair.n2.Received<server::PeerConnected>().front().peer.newest_level,
            raft::FeatureLevel(2));
}

// No node sends it. If one did, the older node would say what it does not know.
TEST(Releases, RefuseWhatTheyDoNotKnowByName) {
  const server::PeerMessage message{{{"n1", Incarnation(1)}, {"n2", {}}, {}}, kNotice};
  std::string frame;
  NextReleaseCodec().append(message, kNextVersion, &frame);
  EXPECT_EQ(wire::DecodeFrame(frame).status().message(), "version: expected 4 to 4, got 5");
  frame[5] = wire::kNewestPeerVersion;
  EXPECT_EQ(wire::DecodeFrame(wire::WithValidChecksum(frame)).status().message(),
            "kind: expected one of version 4, got 127");
}

}  // namespace
}  // namespace tidemark::net
