// What a node accepts from others that connect to it. The test plays them.
#include "node/net/peers/peer_port.h"

#include <future>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/testing/await.h"
#include "common/testing/client.h"
#include "common/testing/stopped_clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/testing/peer_node.h"

namespace tidemark::net {
namespace {

class PeerPortTest : public ::testing::Test {
 protected:
  void Listen() { n1_.Start(); }
  // Says hello as n2, and returns whether n1 answers.
  static bool SendHello(Client* n2, ConnectionPurpose purpose = ConnectionPurpose::kMessages) {
    std::string hello;
    AppendHello({.purpose = purpose, .node = kN2, .node_ids = {"n1", "n2"}}, &hello);
    n2->Send(hello);
    const auto complete = [](std::string_view received) {
      const auto parsed = ParseHello(received);
      return parsed.ok() && *parsed;
    };
    return complete(n2->ReadUntil(complete));
  }
  static std::string FrameOf(const Member& from, ClusterId cluster = {}) {
    const raft::CommitNotice notice{Term(1), {Term(1), Index(1)}};
    std::string frame;
    wire::AppendFrame({{from, {"n1", kSame}, cluster}, raft::Body(notice)},
                      wire::kNewestPeerVersion, &frame);
    return frame;
  }
  size_t heard() { return n1_.Received<server::PeerMessage>().size(); }
  bool AwaitMessages(size_t count) { return n1_.AwaitInput<server::PeerMessage>(count); }
  bool AwaitLog(std::string_view text) { return n1_.AwaitLog(text); }

  static constexpr Incarnation kSame{5};
  static inline const Member kN2{"n2", kSame};

  PeerNode n1_{"n1"};
  const uint16_t at_ = n1_.address().port;
};

TEST_F(PeerPortTest, ACallerThatNamesAWildcardIsCalledBackWhereItCameFrom) {
  PeerNode n2("n2");
  n2.link_options.hello.peer_address = ToString(Address{"0.0.0.0", n2.address().port});
  n2.link_options.cluster = {{"n1", n1_.address()}};
  Listen();
  n2.Start();
  EXPECT_TRUE(AwaitLog("connected to n2 at " + ToString(n2.address())));
}

TEST_F(PeerPortTest, AMessageMayArriveInParts) {
  Listen();
  Client n2(at_);
  ASSERT_TRUE(SendHello(&n2));
  std::string frames;
  for (int i = 0; i < 10; ++i) frames += FrameOf(kN2);
  const size_t part = frames.size() / 20 + 1;  // a bit more than half a frame
  for (size_t i = 0; i < frames.size(); i += part) n2.Send(frames.substr(i, part));
  EXPECT_TRUE(AwaitMessages(10));
}

// n2 had no cluster when it said hello, and bootstraps one.
TEST_F(PeerPortTest, AMessageOfAnotherClusterThanTheOneToJoinEndsTheConnection) {
  n1_.link_options.join_cluster = ClusterId(0xc);
  Listen();
  Client n2(at_);
  ASSERT_TRUE(SendHello(&n2));
  n2.Send(FrameOf(kN2) + FrameOf(kN2, ClusterId(0xc)));
  EXPECT_TRUE(AwaitMessages(2));
  n2.Send(FrameOf(kN2, ClusterId(0xb)));
  EXPECT_EQ(n2.ReadLine(), std::nullopt);
  EXPECT_TRUE(AwaitLog("it belongs to another cluster than the one in --join"));
  EXPECT_EQ(heard(), 2u);
}

TEST_F(PeerPortTest, AMessageInTheNameOfAnotherNodeEndsTheConnection) {
  Listen();
  for (const Member& other : {Member{"n3", kSame}, {"n2", Incarnation(6)}}) {
    Client n2(at_);
    ASSERT_TRUE(SendHello(&n2));
    n2.Send(FrameOf(other));
    EXPECT_EQ(n2.ReadLine(), std::nullopt);
    EXPECT_TRUE(AwaitLog("it sends messages of another node than n2"));
  }
  EXPECT_EQ(heard(), 0u);
}

TEST_F(PeerPortTest, WhoDoesNotSayHelloIsDisconnected) {
  n1_.link_options.handshake_timeout = Duration::Millis(50);
  Listen();
  StoppedClock clock;
  Client n2(at_);
  ASSERT_TRUE(SendHello(&n2));
  clock.Resume();
  Client silent(at_);
  EXPECT_EQ(silent.ReadLine(), std::nullopt);
  EXPECT_TRUE(AwaitLog("it has not said hello in time"));
  n2.Send(FrameOf(kN2));
  EXPECT_TRUE(AwaitMessages(1));
}

TEST_F(PeerPortTest, ConnectionsBeyondTheLimitAreClosed) {
  n1_.context.options.max_incoming_connections = 1;
  Listen();
  {
    Client first(at_);
    ASSERT_TRUE(SendHello(&first));
    Client second(at_);
    EXPECT_EQ(second.ReadLine(), std::nullopt);
    EXPECT_TRUE(AwaitLog("there are too many"));
    first.Send(FrameOf(kN2));
    EXPECT_TRUE(AwaitMessages(1));
  }
  EXPECT_TRUE(Await([&] {
    Client next(at_);
    return SendHello(&next);
  }));
}

// These may be anybody's, even if nodes must show certificates.
TEST_F(PeerPortTest, SilentConnectionsDoNotTakeTheLastPlaces) {
  n1_.context.options.max_incoming_connections = 3;
  Listen();
  Client member(at_);
  ASSERT_TRUE(SendHello(&member));
  const Client silent[] = {Client(at_), Client(at_)};
  Client n2(at_);
  EXPECT_TRUE(SendHello(&n2));
  EXPECT_TRUE(AwaitLog("there are too many connections to the port for nodes, and it has not"));
  for (Client* client : {&member, &n2}) client->Send(FrameOf(kN2));
  EXPECT_TRUE(AwaitMessages(2));
}

TEST_F(PeerPortTest, AConnectionEndsWhenTheHelloThatAnsweredItBecomesWrong) {
  Listen();
  Client n2(at_);
  ASSERT_TRUE(SendHello(&n2));
  n1_.BecomeAnotherIncarnation();
  EXPECT_TRUE(Await([&] { return !n2.Send(FrameOf(kN2)); }));
}

TEST_F(PeerPortTest, UrgentMessagesAreReadWhileTheOtherThreadsAreBusy) {
  Listen();
  Client n2(at_);
  ASSERT_TRUE(SendHello(&n2, ConnectionPurpose::kUrgent));
  std::promise<void> continues;
  n1_.shared_thread()->loop()->Post([done = continues.get_future().share()] { done.wait(); });
  n2.Send(FrameOf(kN2));
  EXPECT_TRUE(AwaitMessages(1));
  continues.set_value();
}

}  // namespace
}  // namespace tidemark::net
