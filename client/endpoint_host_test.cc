#include "client/endpoint_host.h"

#include <sys/socket.h>
#include <unistd.h>

#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/testing/stopped_clock.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

// The test acts as the name server, and runs the event loop. It listens at 127.0.2.1 to 127.0.2.3,
// where it can also act as a node.
class HostTest : public ::testing::Test {
 protected:
  using Lines = std::vector<std::string>;

  HostTest() {
    for (const char* number : {"127.0.2.1", "127.0.2.2", "127.0.2.3"}) {
      sockets_.push_back(*net::Listen({number, 0}));
    }
    context_.io = {&loop_, buffer_};
    context_.options.max_reply_bytes = 1'000;
    context_.on_event = [this](const Event& event) {
      told_.push_back(std::visit(
          Overloaded{[](const Connected& one) { return Concat(one.endpoint, " connected"); },
                     [](const Disconnected& one) { return Concat(one.endpoint, ": ", one.detail); },
                     [](const LineReceived& one) { return one.line; },
                     [](const EndpointLost& one) { return Concat(one.endpoint, " is lost"); },
                     [](const EndpointFound& one) {
                       return Concat(one.endpoint, " is ", one.name.substr(0, one.name.rfind(':')));
                     }},
          event));
    };
    context_.on_line = [this](size_t /*link*/, std::string_view line) { told_.emplace_back(line); };
    context_.resolve = [this](const net::Address&, net::EventLoop::ResolveCallback done) {
      questions_.push_back(std::move(done));
    };
    host_.emplace(&context_, net::Address{"kv", 1});
  }
  ~HostTest() override {
    for (const net::ListeningSocket& one : sockets_) close(one.fd);
    if (node_ >= 0) close(node_);
  }

  net::Endpoint At(size_t node) const { return sockets_.at(node - 1).endpoint; }
  net::Endpoint OverIpv6(size_t node) const {
    return net::LookUp({Concat("::ffff:127.0.2.", node), At(node).port()})->front();
  }
  // Connects `link`, and returns the number of the node that has got the connection.
  size_t ConnectToOneOf(const std::vector<net::Endpoint>& found, size_t link = 0) {
    if (node_ >= 0) close(node_);
    host_->Connect(link);
    Answer(found);
    RunUntil([&] { return !told_.empty() && told_.back() == Concat(link, " connected"); });
    told_.clear();
    size_t node = 0;
    RunUntil([&] {
      node = node % sockets_.size() + 1;
      return (node_ = accept(sockets_[node - 1].fd, nullptr, nullptr)) >= 0;
    });
    return node;
  }
  void RunUntil(const std::function<bool()>& done) {
    for (int turns = 0; !done() && turns < 3'000; ++turns) loop_.RunOne(Duration::Millis(10));
  }
  void Answer(const absl::StatusOr<std::vector<net::Endpoint>>& found) {
    RunUntil([this] { return !questions_.empty(); });
    ASSERT_EQ(questions_.size(), 1u);
    std::exchange(questions_, {}).front()(found);
  }
  Lines Told(size_t count) {
    RunUntil([&] { return told_.size() >= count; });
    return std::exchange(told_, {});
  }
  void ConnectToFirstAndLeave() {
    host_->Connect(0);
    Answer(std::vector{At(1)});
    host_->Disconnect(0);
    told_.clear();
  }
  void ConnectToFirstAndStay() {
    host_->Connect(0);
    Answer(std::vector{At(1)});
    ASSERT_EQ(Told(1), Lines{"0 connected"});
    RunUntil([this] { return (node_ = accept(sockets_[0].fd, nullptr, nullptr)) >= 0; });
  }
  void NodeSays(const std::string& members) {
    const std::string line = Concat(R"({"body": {)", members, "}}\n");
    ASSERT_EQ(send(node_, line.data(), line.size(), 0), std::ssize(line));
    ASSERT_EQ(Told(1).size(), 1u);
  }
  // Returns the next bytes that the node receives, or "" if the connection is closed first.
  std::string NodeGets() {
    char bytes[100];
    ssize_t count = -1;
    RunUntil([&] { return (count = recv(node_, bytes, sizeof bytes, MSG_DONTWAIT)) >= 0; });
    return count < 0 ? "no end" : std::string(bytes, static_cast<size_t>(count));
  }
  void Pass(Duration time) {
    bool has_passed = false;
    loop_.RunAfter(time, [&has_passed] { has_passed = true; });
    RunUntil([&] { return has_passed; });
  }
  // Connects, and stays idle until the addresses are so old that requests must wait for a look-up.
  void StayIdleForLong() {
    context_.address_cache_ttl = Duration::Millis(1);
    ConnectToFirstAndStay();
    Pass(Duration::Millis(2));
    Pass(Duration::Millis(2));
  }

  static constexpr char kForgotten[] =
      R"("type": "error", "code": 13, "reason": "outcome_forgotten")";
  static constexpr char kRequest[] = "{\"body\": {}}\n";
  int node_ = -1;
  std::vector<net::ListeningSocket> sockets_;
  std::vector<char> buffer_ = std::vector<char>(100);
  net::EventLoop loop_;
  HostContext context_;
  std::optional<EndpointHost> host_;
  std::vector<net::EventLoop::ResolveCallback> questions_;
  Lines told_;
};

TEST_F(HostTest, EachAddressIsAnEndpointAndNewOnesTakeThePlacesOfOldOnes) {
  host_->Connect(0);
  Answer(std::vector{At(2), At(1)});
  EXPECT_EQ(Told(3), (Lines{"0 is kv/127.0.2.2", "1 is kv/127.0.2.1", "0 connected"}));
  host_->Connect(1);
  Answer(std::vector{At(3), At(2)});
  EXPECT_EQ(Told(2), (Lines{"1 is kv/127.0.2.3", "1 connected"}));
  host_->Disconnect(1);
  host_->Connect(1);
  Answer(std::vector{At(2)});
  EXPECT_EQ(Told(3), (Lines{"1: ", "1 is lost", "1: kv no longer has this address"}));
}

TEST_F(HostTest, TheTwoAddressesOfLocalhostAreOneEndpoint) {
  host_->Connect(0);
  Answer(std::vector{net::LookUp({"::1", 0})->front(), At(1)});  // nobody listens at port 0
  EXPECT_EQ(Told(1), Lines{"0 connected"});
}

TEST_F(HostTest, TheOtherIpFamilyComesFirstAfterAConnectionWithoutAReply) {
  const std::vector found{OverIpv6(1), At(2)};
  ASSERT_EQ(ConnectToOneOf(found), 1u);
  shutdown(node_, SHUT_RDWR);
  Told(1);
  ASSERT_EQ(ConnectToOneOf(found), 2u);
  NodeSays(R"("type": "read_ok")");
  host_->Disconnect(0);
  EXPECT_EQ(ConnectToOneOf(found), 2u);
}

TEST_F(HostTest, OneFailedNodeOfSeveralDoesNotChangeTheIpFamily) {
  const std::vector found{OverIpv6(1), OverIpv6(2), At(2), At(3)};
  ASSERT_EQ(ConnectToOneOf(found), 1u);
  host_->Disconnect(0);
  EXPECT_EQ(ConnectToOneOf(found), 1u);
}

TEST_F(HostTest, TheNameIsLookedUpAgainIfItsNodeIsSilent) {
  host_->Connect(0);
  Answer(std::vector{At(1)});
  EXPECT_EQ(Told(1), Lines{"0 connected"});
  host_->Send({0, "{}"});
  Answer(std::vector{At(2)});
  EXPECT_EQ(Told(2), (Lines{"1 is kv/127.0.2.2", "0 is lost"}));
}

TEST_F(HostTest, ARequestTriggersANewLookupOnceTheAddressesAreOld) {
  context_.address_cache_ttl = Duration::Millis(1);
  const size_t probes = ProbeLinkOf(0);
  host_->Connect(probes);
  Answer(std::vector{At(1)});
  Told(1);
  RunUntil([&] {
    host_->Send({probes, "{}"});
    return !questions_.empty();
  });
  Answer(std::vector{At(1), At(2)});
  EXPECT_EQ(Told(1), Lines{"1 is kv/127.0.2.2"});
}

TEST_F(HostTest, TheLastAddressIsUsedWhileTheNameServerIsSilent) {
  ConnectToFirstAndLeave();
  host_->Connect(0);
  EXPECT_EQ(Told(1), Lines{"0 connected"});
}

TEST_F(HostTest, TheLastKnownAddressIsUsedIfADnsLookupFails) {
  ConnectToFirstAndLeave();
  host_->Connect(0);
  Answer(absl::UnavailableError("try again"));
  EXPECT_EQ(Told(1), Lines{"0 connected"});
  host_->Disconnect(0);
  host_->Connect(0);
  Answer(absl::NotFoundError("no such name"));
  EXPECT_EQ(Told(2), (Lines{"0: ", "0 connected"}));
}

TEST_F(HostTest, AnAddressRemovedFromDnsIsNotUsedIfTheNameServerThenFails) {
  ConnectToFirstAndStay();
  host_->Send({0, "{}"});
  Answer(std::vector{At(2)});
  host_->Disconnect(0);
  Told(3);
  host_->Connect(0);
  Answer(absl::UnavailableError("try again"));
  EXPECT_EQ(Told(1), Lines{"0: try again"});
}

TEST_F(HostTest, ALongIdleClientSendsNothingToAnAddressRemovedFromDns) {
  context_.max_lookup_wait = Duration::Millis(60'000);
  StayIdleForLong();
  host_->Send({0, "{}"});
  Answer(std::vector{At(2)});
  EXPECT_EQ(Told(3), (Lines{"1 is kv/127.0.2.2", "0 is lost", "0: "}));
  EXPECT_EQ(NodeGets(), "");
}

TEST_F(HostTest, ALongIdleClientKeepsItsConnectionIfDnsIsUnchanged) {
  context_.max_lookup_wait = Duration::Millis(60'000);
  StayIdleForLong();
  host_->Send({0, "{}"});
  Answer(std::vector{At(1)});
  EXPECT_EQ(NodeGets(), kRequest);
}

TEST_F(HostTest, ARejectedClientIdTriggersADnsLookupBeforeTheNextRequest) {
  context_.max_lookup_wait = Duration::Millis(60'000);
  ConnectToFirstAndStay();
  NodeSays(kForgotten);
  host_->Send({0, "{}"});
  Answer(std::vector{At(2)});
  EXPECT_EQ(Told(3), (Lines{"1 is kv/127.0.2.2", "0 is lost", "0: "}));
  EXPECT_EQ(NodeGets(), "");
}

TEST_F(HostTest, AHangingNameServerDelaysRequestsOnlyBriefly) {
  ConnectToFirstAndStay();
  NodeSays(kForgotten);
  host_->Send({0, "{}"});
  EXPECT_EQ(NodeGets(), kRequest);
}

TEST_F(HostTest, ATokenFromAnotherClusterTriggersANewDnsLookup) {
  ConnectToFirstAndStay();
  NodeSays(R"("type": "error", "code": 22, "reason": "token_other_cluster")");
  host_->Send({0, "{}"});
  NodeSays(R"("type": "ryw_read_ok")");
  Answer(std::vector{At(2)});
  EXPECT_EQ(Told(2), (Lines{"1 is kv/127.0.2.2", "0 is lost"}));
}

TEST_F(HostTest, TheLinkOfProbesFollowsItsEndpointToAnotherAddress) {
  const size_t probes = ProbeLinkOf(0);
  host_->Connect(probes);
  Answer(std::vector{At(1)});
  EXPECT_EQ(Told(1), Lines{Concat(probes, " connected")});
  host_->Connect(0);
  Answer(std::vector{At(2)});
  EXPECT_EQ(Told(3), (Lines{Concat(probes, ": "), "0 is kv", "0 connected"}));
}

// A name whose nodes have an address of each IP family. The test moves the clock.
class TwoIpFamilies : public HostTest {
 protected:
  static constexpr char kServed[] = R"("type": "read_ok")";

  // Like ConnectToOneOf, but the connection ends without a reply.
  size_t FailAtOneOf(const std::vector<net::Endpoint>& found, size_t link = 0) {
    const size_t node = ConnectToOneOf(found, link);
    host_->Disconnect(link);
    return node;
  }
  size_t EndpointsAfter(int64_t ms) {
    for (; ms > 0; ms -= 250) {
      clock_.Advance(Duration::Millis(250));
      loop_.RunOne(Duration());
    }
    return context_.hosts_by_endpoint.size();
  }

  const net::StoppedClock clock_;
  const std::vector<net::Endpoint> one_node_{OverIpv6(1), At(2)};
  const std::vector<net::Endpoint> two_nodes_{OverIpv6(1), OverIpv6(2), At(2), At(3)};
};

TEST_F(TwoIpFamilies, ChangePlacesOnlyWhenEveryEndpointHasFailedAnew) {
  EXPECT_EQ(FailAtOneOf(two_nodes_, 0), 1u);
  EXPECT_EQ(FailAtOneOf(two_nodes_, 1), 2u);
  // Which IPv4 address belongs to endpoint 0 depends on the ports.
  for (int i = 0; i < 2; ++i) EXPECT_NE(FailAtOneOf(two_nodes_, 0), 1u);
}

TEST_F(TwoIpFamilies, KeepTheirPlacesIfAFailedEndpointHasRecovered) {
  FailAtOneOf(two_nodes_, 0);
  ConnectToOneOf(two_nodes_, 0);
  NodeSays(kServed);
  host_->Disconnect(0);
  FailAtOneOf(two_nodes_, 1);
  EXPECT_EQ(ConnectToOneOf(two_nodes_, 0), 1u);
}

// A reply on an old connection does not show that the address still serves new ones.
TEST_F(TwoIpFamilies, ChangePlacesEvenIfAnOlderConnectionStillGetsReplies) {
  ConnectToOneOf(two_nodes_, 0);
  NodeSays(kServed);
  const int older = std::exchange(node_, -1);
  FailAtOneOf(two_nodes_, ProbeLinkOf(0));
  close(std::exchange(node_, older));
  told_.clear();
  NodeSays(kServed);
  host_->Disconnect(0);
  FailAtOneOf(two_nodes_, 1);
  EXPECT_NE(ConnectToOneOf(two_nodes_, 0), 1u);
}

TEST_F(TwoIpFamilies, ChangePlacesWithoutWaitingForAnEndpointThatWasRemovedFromDns) {
  FailAtOneOf(two_nodes_);
  FailAtOneOf(one_node_);
  EXPECT_EQ(ConnectToOneOf(one_node_), 2u);
}

TEST_F(TwoIpFamilies, ChangePlacesOnceIfTwoConnectionsToOneAddressFail) {
  ConnectToOneOf(one_node_, ProbeLinkOf(0));
  const int probed = std::exchange(node_, -1);
  FailAtOneOf(one_node_);
  host_->Disconnect(ProbeLinkOf(0));
  close(probed);
  EXPECT_EQ(ConnectToOneOf(one_node_), 2u);
}

TEST_F(TwoIpFamilies, ChangePlacesIfAnotherServiceAnswers) {
  ConnectToOneOf(one_node_);
  ASSERT_EQ(send(node_, "hello\n", 6, 0), 6);
  ASSERT_EQ(Told(1), Lines{"hello"});
  host_->Disconnect(0);
  EXPECT_EQ(ConnectToOneOf(one_node_), 2u);
}

TEST_F(TwoIpFamilies, AreSeparatedForGoodIfNoRequestIsServed) {
  ASSERT_EQ(ConnectToOneOf(one_node_), 1u);
  host_->Send({0, "{}"});
  NodeSays(R"("type": "error", "code": 11, "text": "removed")");
  EXPECT_EQ(EndpointsAfter(1'250), 1u);
  ASSERT_EQ(EndpointsAfter(250), 2u);
  EXPECT_TRUE(context_.unserved_time_by_link.empty());
  host_->Disconnect(0);
  EXPECT_EQ(ConnectToOneOf(one_node_, 1), 2u);
}

TEST_F(TwoIpFamilies, AreSeparatedNoLaterBecauseAConnectionWithErrorsWasReplaced) {
  ASSERT_EQ(ConnectToOneOf(one_node_), 1u);
  NodeSays(R"("type": "error", "code": 11, "text": "removed")");
  EXPECT_EQ(EndpointsAfter(750), 1u);
  host_->Disconnect(0);
  ASSERT_EQ(ConnectToOneOf(one_node_), 1u);
  EXPECT_EQ(EndpointsAfter(750), 2u);
}

TEST_F(TwoIpFamilies, AreSeparatedSoThatTheNewEndpointGetsTheUnusedAddress) {
  FailAtOneOf(one_node_);
  ASSERT_EQ(ConnectToOneOf(one_node_), 2u);
  ASSERT_EQ(EndpointsAfter(1'500), 2u);
  host_->Disconnect(0);
  EXPECT_EQ(ConnectToOneOf(one_node_, 1), 1u);
}

TEST_F(TwoIpFamilies, AreSeparatedLaterIfThereAreOtherEndpoints) {
  ConnectToOneOf(two_nodes_);
  EXPECT_EQ(EndpointsAfter(4'750), 2u);
  EXPECT_EQ(EndpointsAfter(250), 4u);
}

TEST_F(TwoIpFamilies, AreSeparatedNoSoonerBecauseAnotherNameWaitsToo) {
  ConnectToOneOf(one_node_);
  EndpointHost other(&context_, {"other", 1});
  other.Connect(1);
  Answer(one_node_);
  EXPECT_EQ(EndpointsAfter(4'750), 2u);
  EXPECT_EQ(EndpointsAfter(250), 4u);
}

TEST_F(TwoIpFamilies, AreSeparatedWithoutTheAddressesThatWereRemovedFromDns) {
  ConnectToOneOf(one_node_);
  host_->Send({0, "{}"});
  EndpointsAfter(1'000);
  Answer(std::vector{At(3)});
  ASSERT_EQ(Told(2), (Lines{"1 is kv/127.0.2.3", "0 is lost"}));
  EXPECT_EQ(EndpointsAfter(5'000), 2u);
  EXPECT_EQ(told_, Lines{});
}

TEST_F(TwoIpFamilies, StayTogetherAsLongAsRequestsAreServed) {
  ConnectToOneOf(one_node_);
  for (int request = 0; request < 2; ++request) {
    host_->Send({0, "{}"});
    NodeSays(kServed);
  }
  EXPECT_EQ(EndpointsAfter(2'000), 1u);
  host_->Send({0, "{}"});
  EXPECT_EQ(EndpointsAfter(2'000), 2u);
}

TEST_F(TwoIpFamilies, StayTogetherWhileANodeHoldsARequestOnPurpose) {
  ConnectToOneOf(one_node_);
  NodeSays(kServed);
  host_->Send({0, R"({"max_wait_ms": 9000})"});
  EXPECT_EQ(EndpointsAfter(2'000), 1u);
}

TEST_F(TwoIpFamilies, StayTogetherAfterTheConnectionHasEnded) {
  FailAtOneOf(one_node_);
  host_->Send({0, "{}"});
  EXPECT_EQ(EndpointsAfter(2'000), 1u);
}

TEST_F(TwoIpFamilies, StayTogetherIfTheNameHadOneAddressWhileItsNodeWasSilent) {
  ConnectToOneOf({At(2)});
  EndpointsAfter(2'000);
  host_->Disconnect(0);
  ConnectToOneOf(one_node_);
  EXPECT_EQ(context_.hosts_by_endpoint.size(), 1u);
}

TEST_F(TwoIpFamilies, AreNotLookedUpAgainAfterALongPollWasServed) {
  ConnectToOneOf(one_node_);
  NodeSays(kServed);
  host_->Send({0, R"({"max_wait_ms": 9000})"});
  NodeSays(kServed);
  EndpointsAfter(2'000);
  EXPECT_TRUE(questions_.empty());
}

TEST_F(TwoIpFamilies, AreNotBothTriedByAnEndpointThatWasConnectingWhenTheyWereSeparated) {
  context_.options.token = "secret";  // the connection is not ready until a node accepts this
  context_.hosts_by_endpoint.clear();
  host_.emplace(&context_, net::Address{"kv", 1});
  host_->Connect(0);
  Answer(one_node_);
  EndpointsAfter(context_.options.connect_timeout.ToMillis());
  EXPECT_EQ(told_, (Lines{"1 is kv/127.0.2.2", "0: no answer"}));
}

}  // namespace
}  // namespace tidemark::client
