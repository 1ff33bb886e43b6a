// The fence, in the Links of several processes. Their hellos arrive in a random order.
#include "node/net/peers/links/fence.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/net/peers/links/links.h"

namespace tidemark::net {
namespace {

constexpr ClusterId kReplaced(0x01d);
constexpr ClusterId kSuccessor(0x4e3);
constexpr uint64_t kFenceSeeds = 60;

NodeId NameOfVoter(int number) { return Concat("n", number); }
Member Voter(int number) { return {NameOfVoter(number), Incarnation(number)}; }

raft::Configuration ConfigurationOf(ClusterId cluster, int first, int last) {
  raft::Configuration configuration{cluster, {}};
  configuration.level = raft::kFirstLevel;
  for (int i = first; i <= last; ++i) configuration.members.emplace_back(Voter(i));
  return configuration;
}

LinkOptions OptionsAmong(int voters) {
  LinkOptions options;
  for (int i = 1; i <= voters; ++i) options.cluster[NameOfVoter(i)] = {NameOfVoter(i), kPeerPort};
  return options;
}

// A cluster of n1, n2 and so on. A new cluster can be forced on its last voter.
class Deployment {
 public:
  Deployment(int voters, uint64_t seed)
      : voters_(voters),
        old_(ConfigurationOf(kReplaced, 1, voters)),
        new_(ConfigurationOf(kSuccessor, voters, voters)),
        random_(seed) {}

  void Start(int number) { Launch(number, old_, OptionsAmong(voters_)); }
  // Without its flag, the forced node names the replaced cluster only in its answers.
  void Force(bool has_flag) {
    LinkOptions options = OptionsAmong(voters_);
    if (has_flag) options.hello.replaced_cluster = kReplaced;
    options.replaced_clusters = {kReplaced};
    Launch(voters_, new_, std::move(options));
  }
  void Kill(int number) {
    const auto killed = running_.extract(NameOfVoter(number));
    if (killed.empty()) return;
    for (const auto& [id, other] : killed.mapped()->sockets) PostClose(other);
  }

  // Delivers any one thing that is under way, or lets time pass.
  void Step() {
    if (pending_.empty() || Draw(1, 10) == 1) {
      now_ = now_ + Duration::Millis(Draw(1, 40));
      for (const auto& [name, node] : running_) node->links->ProcessTimeouts(now_);
    } else {
      const auto next = pending_.begin() + Draw(0, static_cast<int>(pending_.size()) - 1);
      const std::function<void()> event = std::move(*next);
      pending_.erase(next);
      event();
    }
    for (const auto& [name, node] : running_) CarryOut(node.get());
  }
  bool RunUntil(const std::function<bool()>& done) {
    const Time end = now_ + Duration::Millis(5'000);
    while (!done() && now_ < end) Step();
    return done();
  }
  int Draw(int least, int most) { return static_cast<int>(random_.Between(least, most)); }

  bool Reaches(int from, int to) {
    if (!running_.contains(NameOfVoter(from))) return false;
    Running& sender = At(from);
    const std::optional<Route> route =
        sender.links->RouteOf({{Voter(from), Voter(to), {}}, raft::Body(raft::RequestVote{})});
    return route && IsOpen(sender.sockets.at(route->id));
  }
  // With how many voters, itself included, this one can exchange messages.
  int Partners(int number) {
    int count = 1;
    for (int i = 1; i <= voters_; ++i) count += Reaches(number, i) && Reaches(i, number) ? 1 : 0;
    return count;
  }
  bool IsFenced(int number) { return !At(number).links->FenceReason().empty(); }
  bool successor_was_heard() const { return successor_was_heard_; }

 private:
  struct End {
    NodeId node;
    raft::BootId boot_id;
    ConnectionId id;
  };
  struct Running {
    ServerView view;
    std::unique_ptr<Links> links;
    std::map<ConnectionId, End> sockets;  // the other ends
  };

  Running& At(int number) { return *running_.at(NameOfVoter(number)); }
  Running* Find(const End& end) {
    const auto found = running_.find(end.node);
    const bool runs = found != running_.end() && found->second->view.boot_id == end.boot_id;
    return runs ? found->second.get() : nullptr;
  }
  bool IsOpen(const End& end) {
    return Find(end) != nullptr && Find(end)->sockets.contains(end.id);
  }

  void Launch(int number, const raft::Configuration& configuration, LinkOptions options) {
    Kill(number);
    auto& node = running_[NameOfVoter(number)] = std::make_unique<Running>();
    node->view = {.node = Voter(number),
                  .boot_id = raft::BootId(++boots_),
                  .cluster = configuration.cluster,
                  .configuration = &configuration};
    node->links = std::make_unique<Links>(std::move(options), now_, random_.Next());
    node->links->Update(now_, node->view);
  }

  void CarryOut(Running* node) {
    const LinkOutput out = std::exchange(*node->links->output(), {});
    for (const DialRequest& call : out.dials) {
      const End caller{node->view.node.id, node->view.boot_id, call.id};
      node->sockets[call.id] = {};
      pending_.emplace_back([this, caller, call] { Greet(caller, call); });
    }
    for (const ConnectionId id : out.closes) {
      if (const auto socket = node->sockets.extract(id)) PostClose(socket.mapped());
    }
  }
  void Greet(const End& caller, const DialRequest& call) {
    const auto found = running_.find(call.address.host);
    if (found == running_.end()) return PostClose(caller);
    Running& callee = *found->second;
    successor_was_heard_ |= call.hello.replaced_cluster == kReplaced;
    const HelloReply greeting = callee.links->OnIncomingHello(now_, call.hello);
    if (greeting.id) callee.sockets[greeting.id] = caller;
    const End accepted{found->first, callee.view.boot_id, greeting.id};
    pending_.emplace_back([this, caller, accepted, answer = greeting.hello] {
      if (!IsOpen(caller)) return PostClose(accepted);
      Find(caller)->sockets[caller.id] = accepted;
      successor_was_heard_ |= answer.replaced_cluster == kReplaced;
      Find(caller)->links->OnHelloReply(now_, caller.id, answer);
      if (!IsOpen(accepted)) PostClose(caller);
    });
  }
  void PostClose(const End& end) {
    pending_.emplace_back([this, end] {
      if (!IsOpen(end)) return;
      Find(end)->sockets.erase(end.id);
      Find(end)->links->OnConnectionClosed(now_, end.id, "closed");
    });
  }

  const int voters_;
  const raft::Configuration old_;
  const raft::Configuration new_;
  Random random_;
  Time now_;
  uint64_t boots_ = 0;
  std::map<NodeId, std::unique_ptr<Running>> running_;
  std::vector<std::function<void()>> pending_;
  bool successor_was_heard_ = false;
};

TEST(FenceTest, OldNodesThatWorkTogetherAreAllFencedOnceTheyReachTheSuccessor) {
  for (uint64_t seed = 1; seed <= kFenceSeeds; ++seed) {
    const int voters = seed % 2 == 0 ? 3 : 5;
    Deployment all(voters, seed);
    for (int i = 1; i < voters; ++i) all.Start(i);
    ASSERT_TRUE(all.RunUntil([&] { return all.Partners(1) == voters - 1; })) << "seed " << seed;
    all.Force(/*has_flag=*/seed % 4 < 2);
    for (int i = 1; i < voters; ++i) {
      ASSERT_TRUE(all.RunUntil([&] { return all.IsFenced(i); })) << "seed " << seed;
    }
    all.Kill(voters);
    all.Start(1);
    ASSERT_FALSE(all.RunUntil([&] { return all.Partners(1) > 1 || !all.IsFenced(2); }))
        << "seed " << seed;
  }
}

// The old nodes are a bare majority, so it is enough that one of them has heard the successor.
TEST(FenceTest, OldNodesFindNoMajorityOnceOneHasHeardTheSuccessor) {
  for (uint64_t seed = 1; seed <= kFenceSeeds; ++seed) {
    const int voters = seed % 2 == 0 ? 3 : 5;
    const int majority = voters / 2 + 1;
    Deployment all(voters, seed);
    const int forced_before = all.Draw(1, majority);
    for (int i = 1; i <= majority; ++i) {
      if (i == forced_before) all.Force(/*has_flag=*/seed % 4 < 2);
      all.Start(i);
      for (int steps = all.Draw(0, 30); steps > 0; --steps) all.Step();
    }
    ASSERT_TRUE(all.RunUntil([&] { return all.successor_was_heard(); })) << "seed " << seed;
    if (all.Draw(0, 1) == 1) all.Kill(voters);
    const auto has_majority = [&] {
      int most = 0;
      for (int i = 1; i <= majority; ++i) most = std::max(most, all.Partners(i));
      return most >= majority;
    };
    ASSERT_FALSE(all.RunUntil(has_majority)) << "seed " << seed;
  }
}

// Production has replaced n3 by another machine, and a copy of n3's directory was forced in a
// drill.
TEST(FenceTest, AForcedNodeWithoutItsFlagNamesTheReplacedClusterInNoCall) {
  const raft::Configuration configuration = ConfigurationOf(kSuccessor, 3, 3);
  LinkOptions options = OptionsAmong(3);
  options.replaced_clusters = {kReplaced};
  Links links(std::move(options), Time(), /*seed=*/1);
  links.Update(Time(), {.node = Voter(3),
                        .boot_id = raft::BootId(1),
                        .cluster = kSuccessor,
                        .configuration = &configuration});
  ASSERT_EQ(links.output()->dials.size(), 2u);
  for (const DialRequest& call : links.output()->dials) EXPECT_FALSE(call.hello.replaced_cluster);
}

// n1 of the old cluster has just started. The test plays n2 and n3.
class FenceOfOneNodeTest : public ::testing::Test {
 protected:
  void Start() {
    links_.Update(now_, view_);
    calls_ = std::exchange(links_.output()->dials, {});
  }
  static Hello HelloOfVoter(int number, ClusterId cluster) {
    return {.node = Voter(number),
            .boot_id = raft::BootId(1),
            .cluster = cluster,
            .level = raft::kFirstLevel};
  }
  static Hello Successor() {
    Hello hello = HelloOfVoter(3, kSuccessor);
    hello.replaced_cluster = kReplaced;
    return hello;
  }
  bool IsFenced() const { return !links_.FenceReason().empty(); }
  std::string Logged() {
    std::string text;
    for (const LinkNotice& one : links_.output()->notices) ConcatTo(&text, one.notice.text, "\n");
    return text;
  }

  raft::Configuration configuration_ = ConfigurationOf(kReplaced, 1, 3);
  ServerView view_{.node = Voter(1),
                   .boot_id = raft::BootId(1),
                   .cluster = kReplaced,
                   .configuration = &configuration_};
  Time now_;
  Links links_{OptionsAmong(3), now_, /*seed=*/1};
  std::vector<DialRequest> calls_;  // of n2 and n3
};

TEST_F(FenceOfOneNodeTest, TheLogNamesTheSuccessorAndTheWaysOut) {
  Start();
  links_.OnIncomingHello(now_, Successor());
  EXPECT_THAT(Logged(), ::testing::AllOf(
                            ::testing::HasSubstr("an operator has forced the new cluster "
                                                 "000004e3 in place of 0000001d, as n3 reports"),
                            ::testing::HasSubstr("--join=000004e3"),
                            ::testing::HasSubstr("restart all fenced nodes of cluster 0000001d")));
}

TEST_F(FenceOfOneNodeTest, TheSuccessorsRefusalOfACallFencesToo) {
  Start();
  Hello refusal = Successor();
  refusal.refusal = "another cluster";
  links_.OnHelloReply(now_, calls_.at(1).id, refusal);
  EXPECT_TRUE(IsFenced());
}

TEST_F(FenceOfOneNodeTest, AHelloThatDoesNotFitItsCertificateDoesNotFence) {
  Start();
  links_.OnIncomingHello(now_, Successor(), "wrong certificate");
  links_.OnHelloReply(now_, calls_.at(1).id, Successor(), "wrong certificate");
  EXPECT_FALSE(IsFenced());
}

TEST_F(FenceOfOneNodeTest, ARestoredClusterAndTheSuccessorOfAnotherOneFenceNobody) {
  Start();
  for (const ClusterId replaces : {ClusterId(), ClusterId(7)}) {
    Hello hello = Successor();
    hello.replaced_cluster = replaces;
    links_.OnIncomingHello(now_, hello);
    EXPECT_FALSE(IsFenced());
  }
}

TEST_F(FenceOfOneNodeTest, NeitherACallNorAnAnswerOfAMemberEndsTheFence) {
  Start();
  links_.OnIncomingHello(now_, Successor());
  const Hello n2 = HelloOfVoter(2, kReplaced);
  EXPECT_FALSE(links_.OnIncomingHello(now_, n2).id);
  links_.OnHelloReply(now_, calls_.at(0).id, n2);
  EXPECT_FALSE(links_.RouteOf({{Voter(1), Voter(2), {}}, raft::Body(raft::RequestVote{})}));
  EXPECT_TRUE(IsFenced());
}

TEST_F(FenceOfOneNodeTest, TheCallBeforeAForceIsRefusedWithTheClusterAndChangesNothing) {
  Start();
  const HelloReply greeting =
      links_.OnIncomingHello(now_, {.versions = kProbeVersions, .node = {"n3"}});
  EXPECT_FALSE(greeting.id);
  EXPECT_THAT(greeting.hello.refusal, ::testing::HasSubstr("--force-new-cluster"));
  EXPECT_EQ(greeting.hello.cluster, kReplaced);
  EXPECT_TRUE(greeting.hello.level);
  EXPECT_TRUE(links_.output()->empty());
  EXPECT_FALSE(IsFenced());
}

TEST_F(FenceOfOneNodeTest, OnlyARemovedNodeOfAnotherClusterIsToldThatItsClusterWasReplaced) {
  configuration_.removed = {{Voter(4)}};
  Start();
  const auto replaced_cluster_for = [this](const Hello& caller) {
    return links_.OnIncomingHello(now_, caller).hello.replaced_cluster;
  };
  EXPECT_EQ(replaced_cluster_for(HelloOfVoter(4, ClusterId(7))), ClusterId(7));
  EXPECT_FALSE(replaced_cluster_for(HelloOfVoter(4, kReplaced)));
  EXPECT_FALSE(replaced_cluster_for(HelloOfVoter(5, ClusterId(7))));
}

TEST_F(FenceOfOneNodeTest, ANodeWithoutDataIsNotFenced) {
  view_.configuration = nullptr;
  Start();
  links_.OnIncomingHello(now_, Successor());
  EXPECT_FALSE(IsFenced());
}

}  // namespace
}  // namespace tidemark::net
