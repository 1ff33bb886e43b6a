// The rules for links, as n1 follows them. The test plays the processes at the other addresses.
#include "node/net/peers/links/links.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::net {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::Pair;
using ::testing::UnorderedElementsAre;

constexpr Duration kSecond = Duration::Millis(1'000);
const Member kN1{"n1", Incarnation(10)};
const Member kN2{"n2", Incarnation(20)};
const Member kOld3{"n3", Incarnation(30)};
const Member kNew3{"n3", Incarnation(31)};
const raft::Body kHeartbeat = raft::AppendEntries{.term = Term(1)};
const raft::Body kAcknowledgement = raft::AppendReply{.term = Term(1)};

raft::ConfiguredMember MemberAt(const Member& node, const std::string& address) {
  raft::ConfiguredMember member(node);
  member.peer_address = address;
  return member;
}

class LinksTest : public ::testing::Test {
 protected:
  struct Open {
    std::string host;
    ConnectionPurpose purpose;
  };

  LinksTest() { options_.cluster = {{"n1", {"a", kPeerPort}}, {"n3", {"old", kPeerPort}}}; }

  void Start() {
    links_ = std::make_unique<Links>(options_, now_, /*seed=*/1);
    Update();
  }
  void Update() {
    view_.configuration_position.index = view_.configuration_position.index.Next();
    view_.target_membership = &wanted_;
    links_->Update(now_, view_);
    Settle();
  }
  void Configure(std::vector<raft::ConfiguredMember> others, std::vector<Member> removed) {
    others.insert(others.begin(), kN1);
    configuration_ = {ClusterId(1), std::move(others)};
    configuration_.removed = {std::move(removed)};
    view_.configuration = &configuration_;
    view_.cluster = configuration_.cluster;
    if (links_ != nullptr) Update();
  }

  // From now on a new process listens at `host`.
  Hello& Launch(const Member& node, const std::string& host) {
    Hello& hello = running_[host] = {};
    hello.node = node;
    hello.boot_id = raft::BootId(++boots_);
    hello.peer_address = host;
    hello.level = raft::kFirstLevel;
    return hello;
  }
  // That process connects to n1.
  HelloReply CallFrom(const std::string& host) {
    HelloReply greeting = links_->OnIncomingHello(now_, running_.at(host));
    if (greeting.id) incoming_[greeting.id] = host;
    Settle();
    return greeting;
  }
  // Breaks all connections with `host`.
  void Break(const std::string& host) {
    std::vector<ConnectionId> broken;
    for (const auto& [id, open] : outgoing_) {
      broken.push_back(open.host == host ? id : ConnectionId());
    }
    for (const auto& [id, from] : incoming_) broken.push_back(from == host ? id : ConnectionId());
    for (const ConnectionId id : broken) {
      outgoing_.erase(id);
      incoming_.erase(id);
      links_->OnConnectionClosed(now_, id, "broken");
    }
    Settle();
  }
  void Kill(const std::string& host) {
    running_.erase(host);
    Break(host);
  }

  void Pass(Duration span) {
    const Time end = now_ + span;
    while (links_->deadline() <= end) {
      now_ = std::max(now_, links_->deadline());
      links_->ProcessTimeouts(now_);
      Settle();
    }
    now_ = end;
  }
  void Settle() {
    while (!links_->output()->empty()) {
      const LinkOutput out = std::exchange(*links_->output(), {});
      for (const server::Input& input : out.inputs) Emit(input);
      for (const LinkNotice& one : out.notices) {
        if (one.notice.level != logging::Level::kDebug) log_ += one.notice.text + "\n";
      }
      for (const DialRequest& call : out.dials) Answer(call);
      for (const ConnectionId id : out.closes) {
        outgoing_.erase(id);
        incoming_.erase(id);
      }
    }
  }
  void Answer(const DialRequest& call) {
    const std::string& host = call.address.host;
    if (call.hello.purpose == ConnectionPurpose::kMessages) called_.push_back(host);
    last_call_ = call;
    outgoing_[call.id] = {host, call.hello.purpose};
    if (silent_.contains(host)) return;
    if (running_.contains(host)) return links_->OnHelloReply(now_, call.id, running_[host]);
    outgoing_.erase(call.id);
    links_->OnConnectionClosed(now_, call.id, "refused");
  }
  void Emit(const server::Input& input) {
    if (const auto* connected = std::get_if<server::PeerConnected>(&input)) {
      info_ = connected->peer;
      EXPECT_TRUE(core_.emplace(connected->peer.node.id, connected->peer.node).second);
    } else {
      EXPECT_EQ(core_.erase(std::get<server::PeerDisconnected>(input).peer), 1u);
    }
  }

  // The connection that carries such a message; one to nowhere if it is dropped.
  Open CarrierOf(const Member& to, raft::Body body) {
    const std::optional<Route> route = links_->RouteOf({{kN1, to, {}}, std::move(body)});
    return route ? outgoing_.at(route->id) : Open{"nowhere", ConnectionPurpose::kMessages};
  }
  std::string Receiver(const Member& to, const raft::Body& body) {
    return CarrierOf(to, body).host;
  }

  LinkOptions options_;
  ServerView view_{.node = kN1, .boot_id = raft::BootId(1)};
  raft::Configuration configuration_;
  Membership wanted_;
  Time now_;
  std::unique_ptr<Links> links_;

  uint64_t boots_ = 1;
  std::map<std::string, Hello> running_;
  std::set<std::string> silent_;  // hosts at which calls are neither answered nor refused
  std::map<ConnectionId, Open> outgoing_;
  std::map<ConnectionId, std::string> incoming_;
  std::vector<std::string> called_;
  DialRequest last_call_;
  std::map<NodeId, Member> core_;  // whom the core takes to be connected
  raft::PeerInfo info_;            // what the core was told last
  std::string log_;
};

TEST_F(LinksTest, AProcessThatNamesAWildcardIsWhereItHasAnswered) {
  Hello& hello = Launch(kOld3, "old");
  hello.peer_address = "0.0.0.0:1";
  hello.client_address = "[::]:2";
  Start();
  EXPECT_EQ(info_.peer_address, "old:7412");
  EXPECT_EQ(info_.client_address, "old:2");
}

TEST_F(LinksTest, AStoredWildcardIsCalledButNotStoredAgain) {
  Launch(kN2, "0.0.0.0");
  Configure({MemberAt(kN2, "0.0.0.0")}, {});
  Start();
  EXPECT_EQ(Receiver(kN2, kHeartbeat), "0.0.0.0");
  EXPECT_EQ(info_.node, kN2);
  EXPECT_EQ(info_.peer_address, "");
}

TEST_F(LinksTest, AMemberWithAStoredWildcardIsFoundThroughAnother) {
  Launch(kN2, "b").peer_address = "0.0.0.0";
  Launch(kOld3, "old").member_addresses = {{"n2", "b"}};
  Configure({MemberAt(kN2, "0.0.0.0"), MemberAt(kOld3, "0.0.0.0")}, {});
  Start();
  Pass(kSecond);
  EXPECT_EQ(Receiver(kN2, kHeartbeat), "b");
  EXPECT_THAT(CallFrom("old").hello.member_addresses, Contains(Pair("n2", "b:7412")));
}

TEST_F(LinksTest, CallsEverybodyThatIsKnownAtEveryAddressInTurn) {
  Configure({MemberAt(kNew3, "b")}, {});
  configuration_.former = raft::FormerMembers{{MemberAt(kN2, "c")}};
  wanted_.members = {{"n4", MemberRole::kVoter, "d"}, {"n5", MemberRole::kVoter, "no:add:ress"}};
  Start();
  EXPECT_THAT(called_, UnorderedElementsAre("b", "c", "d"));
  Pass(kSecond);
  EXPECT_THAT(std::set(called_.begin(), called_.end()), ElementsAre("b", "c", "d", "old"));
}

TEST_F(LinksTest, CallsAProcessSoonThatHasStartedDuringACall) {
  Configure({MemberAt(kNew3, "new")}, {kOld3});
  silent_ = {"new", "old"};
  Start();
  Pass(kSecond * 3);
  ASSERT_EQ(called_.back(), "old");
  silent_.erase("old");
  Launch(kOld3, "old");
  CallFrom("old");
  Pass(kSecond);
  EXPECT_EQ(Receiver(kOld3, kAcknowledgement), "old");
}

TEST_F(LinksTest, StaysWithTheAddressThatWorks) {
  Configure({MemberAt(kOld3, "gone")}, {});
  Launch(kOld3, "old").peer_address = "gone";
  Start();
  Pass(kSecond * 5);
  EXPECT_THAT(std::exchange(called_, {}), ElementsAre("gone", "old"));
  Break("old");
  EXPECT_THAT(core_, IsEmpty());
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "nowhere");
  Pass(kSecond * 5);
  EXPECT_THAT(called_, ElementsAre("old"));
  EXPECT_THAT(core_, ElementsAre(Pair("n3", kOld3)));
}

TEST_F(LinksTest, CallsAProcessThatHasMovedAtOnceAndRemembersWhere) {
  Configure({MemberAt(kOld3, "old")}, {});
  Start();
  Pass(kSecond * 60);
  Launch(kOld3, "moved");
  CallFrom("moved");
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "moved");
  Kill("moved");
  Pass(kSecond * 60);
  Launch(kOld3, "moved");
  Pass(kSecond * 2);
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "moved");
}

// The machine of the former n3 is repaired, and the member is restarted later.
TEST_F(LinksTest, ARemovedProcessIsToldSoAndGetsNothingOfTheMember) {
  Configure({MemberAt(kNew3, "new")}, {kOld3});
  Launch(kNew3, "new");
  Start();
  CallFrom("new");
  Launch(kOld3, "old");
  CallFrom("old");
  EXPECT_EQ(Receiver(kOld3, raft::RemovalNotice{Index(7)}), "old");
  EXPECT_EQ(Receiver(kNew3, kHeartbeat), "new");

  Kill("new");
  Pass(kSecond * 5);
  Launch(kNew3, "new");
  Pass(kSecond);
  for (const Member& to : {kNew3, kOld3, Member{"n3", {}}}) {
    EXPECT_EQ(Receiver(to, kHeartbeat), "new");
    EXPECT_EQ(Receiver(to, raft::RequestVote{}), "new");
  }
  EXPECT_THAT(core_, ElementsAre(Pair("n3", kNew3)));
}

// The new process says nothing before it hears a leader, and the leader knows only the former one.
TEST_F(LinksTest, ANameThatIsAddedAgainIsSoughtWhileTheRemovedProcessRuns) {
  Configure({MemberAt(kOld3, "old")}, {});
  Launch(kOld3, "old");
  Start();
  CallFrom("old");
  wanted_.members = {{"n3", MemberRole::kVoter, "new"}};
  Configure({}, {kOld3});
  Pass(kSecond * 5);
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "old");
  Launch(kNew3, "new");
  Pass(kSecond);
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "new");
  EXPECT_EQ(Receiver(kOld3, kAcknowledgement), "old") << "it may still lead";
  EXPECT_EQ(std::ranges::count(called_, "old"), 1);
}

TEST_F(LinksTest, ASecondProcessGetsItsAnswersButDoesNotDisplaceTheMember) {
  Configure({MemberAt(kOld3, "old")}, {});
  Launch(kNew3, "new");
  Start();
  CallFrom("new");
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "new") << "the member is down";
  Launch(kOld3, "old");
  CallFrom("old");
  EXPECT_EQ(Receiver(kNew3, kHeartbeat), "old");
  EXPECT_EQ(Receiver(kNew3, kAcknowledgement), "new") << "it may lead, and n1 be out of date";
  EXPECT_THAT(core_, ElementsAre(Pair("n3", kOld3)));
}

TEST_F(LinksTest, AMemberThatCannotAnswerDoesNotKeepOutItsSuccessor) {
  Configure({MemberAt(kOld3, "old")}, {});
  Launch(kOld3, "old");
  Launch(kNew3, "new");
  Start();
  CallFrom("new");
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "new");
}

TEST_F(LinksTest, BothIncarnationsOfAJointConfigurationGetTheirOwn) {
  Configure({MemberAt(kNew3, "new")}, {});
  configuration_.former = raft::FormerMembers{{MemberAt(kOld3, "old")}};
  Launch(kOld3, "old");
  Launch(kNew3, "new");
  Start();
  for (const char* host : {"old", "new"}) CallFrom(host);
  EXPECT_EQ(Receiver(kOld3, raft::RequestVote{}), "old");
  EXPECT_EQ(Receiver(kNew3, raft::RequestVote{}), "new");
}

TEST_F(LinksTest, OfTwoCopiesTheFirstKeepsItsMessagesAndBothAreReported) {
  Configure({MemberAt(kOld3, "old")}, {});
  Launch(kOld3, "old");
  Launch(kOld3, "copy");
  Start();
  for (const char* host : {"old", "copy"}) EXPECT_TRUE(CallFrom(host).id);
  Pass(kSecond * 9);
  EXPECT_THAT(log_, Not(HasSubstr("two processes"))) << "a restart looks the same";
  Pass(kSecond);
  EXPECT_THAT(std::exchange(log_, ""),
              HasSubstr("two processes run as n3, at copy:7412 and at old:7412"));
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "old");
  Kill("old");
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "copy");
  Pass(kSecond * 60);
  EXPECT_THAT(log_, Not(HasSubstr("two processes")));
}

TEST_F(LinksTest, ManyProcessesOfOneNameLeaveRoomForTheMember) {
  Configure({MemberAt(kOld3, "old")}, {});
  Start();
  for (uint64_t i = 0; i < 20; ++i) {
    Launch({"n3", Incarnation(100 + i)}, Concat("x", i));
    CallFrom(Concat("x", i));
  }
  Launch(kOld3, "old");
  CallFrom("old");
  Pass(kSecond * 30);
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "old");
  EXPECT_LE(outgoing_.size(), 9u);
}

TEST_F(LinksTest, ManyProcessesThatCannotBeReachedCostFewCalls) {
  Start();
  for (uint64_t i = 0; i < 100; ++i) {
    silent_.insert(Concat("x", i));
    Launch({"n3", Incarnation(100 + i)}, Concat("x", i));
    CallFrom(Concat("x", i));
  }
  EXPECT_LE(outgoing_.size(), 4u);
}

TEST_F(LinksTest, AllConnectionsAreReplacedWhenTheHelloBecomesWrong) {
  Launch(kOld3, "old");
  Start();
  const auto replaces = [this](const auto& change) {
    const ConnectionId in = CallFrom("old").id;
    const ConnectionId out = outgoing_.begin()->first;
    change();
    Update();
    EXPECT_EQ(incoming_.contains(in), outgoing_.contains(out));
    EXPECT_EQ(Receiver(kOld3, kHeartbeat), "old");
    return !incoming_.contains(in);
  };
  EXPECT_FALSE(replaces([this] { view_.cluster = ClusterId(1); })) << "its first cluster";
  EXPECT_TRUE(replaces([this] { view_.cluster = ClusterId(2); }));
  EXPECT_TRUE(replaces([this] { view_.boot_id = raft::BootId(99); }));
  EXPECT_TRUE(replaces([this] { view_.node.incarnation = Incarnation(11); }));
  EXPECT_EQ(last_call_.hello.node, view_.node);
}

// A node of the first release keeps the connections on which it has answered as a former process.
TEST_F(LinksTest, CallsAgainWhereAnotherProcessSaysThatItIs) {
  Configure({MemberAt(kOld3, "old")}, {});
  Launch(kOld3, "old");
  Start();
  Launch(kNew3, "old");
  CallFrom("old");
  EXPECT_THAT(core_, ElementsAre(Pair("n3", kNew3)));
}

TEST_F(LinksTest, ANodeThatHadDataDoesNotSayThatItBootstraps) {
  options_.hello.may_bootstrap = true;
  Launch(kOld3, "old").peer_address = "";
  running_["old"].may_bootstrap = true;
  running_["old"].node_ids = {"n3"};
  Start();
  EXPECT_THAT(CallFrom("old").hello.refusal, HasSubstr("the same --cluster"));
  view_.had_data = true;
  Update();
  EXPECT_EQ(CallFrom("old").hello.refusal, "");
}

TEST_F(LinksTest, ARemovedNodeCallsNobody) {
  Launch(kOld3, "old");
  Start();
  view_.is_removed = true;
  Update();
  CallFrom("old");
  Pass(kSecond * 5);
  EXPECT_THAT(outgoing_, IsEmpty());
  EXPECT_THAT(core_, IsEmpty());
}

// Otherwise somebody who can only connect could use up the descriptors for the node's own files.
TEST_F(LinksTest, OnlyTheFirstStrangersAreCalledAndOnlyWhileTheyCall) {
  Start();
  for (int i = 99; i >= 0; --i) {
    Launch({Concat("x", i), Incarnation(1)}, Concat("host", i));
    CallFrom(Concat("host", i));
  }
  EXPECT_EQ(core_.size(), Links::kMaxUnknownPeers);
  EXPECT_TRUE(core_.contains("x99"));
  Kill("host99");
  EXPECT_EQ(core_.size(), Links::kMaxUnknownPeers) << "another one's turn";
  called_.clear();
  Pass(kSecond * 5);
  EXPECT_THAT(called_, Not(Contains("host99")));
}

// n1 is new, and was started with the address of n3 only. n2 leads.
TEST_F(LinksTest, BelievesOthersWhoTheMembersAreUntilItKnowsThem) {
  Launch(kOld3, "old").member_addresses = {{"n1", "a"}, {"n2", "b"}};
  Launch(kN2, "b");
  Start();
  EXPECT_EQ(Receiver(kN2, kAcknowledgement), "b");
  Configure({kOld3}, {});
  EXPECT_EQ(Receiver(kN2, kAcknowledgement), "nowhere");
}

TEST_F(LinksTest, NobodyNamesMoreMembersThanAClusterHas) {
  Hello& n3 = Launch(kOld3, "old");
  for (int i = 0; i < 101; ++i) n3.member_addresses[Concat("x", i)] = "b";
  Start();
  EXPECT_THAT(called_, ElementsAre("old"));
}

TEST_F(LinksTest, ANodeWithoutDataHasToAskAgainWhenTheMembersChange) {
  Configure({MemberAt(kOld3, "old")}, {});
  Launch(kOld3, "old");
  Launch({"n4", Incarnation(40)}, "d").level = {};
  Start();
  const ConnectionId of_member = CallFrom("old").id;
  EXPECT_THAT(CallFrom("d").hello.member_addresses, ElementsAre(Pair("n3", "old:7412")));
  Configure({MemberAt(kN2, "b"), MemberAt(kOld3, "old")}, {});
  EXPECT_THAT(incoming_, ElementsAre(Pair(of_member, "old")));
  EXPECT_THAT(CallFrom("d").hello.member_addresses, Contains(Pair("n2", "b:7412")));
}

TEST_F(LinksTest, ANodeWithoutDataCallsNoReportedMemberWhoseNameIsInvalid) {
  Launch(kOld3, "old").member_addresses = {{std::string(255, 'x'), "longest"},
                                           {std::string(256, 'x'), "long"},
                                           {std::string(size_t{128} << 10, 'x'), "huge"},
                                           {"", "empty"},
                                           {"n\n4", "control"}};
  Start();
  Pass(kSecond);
  EXPECT_THAT(std::set(called_.begin(), called_.end()), ElementsAre("longest", "old"));
}

TEST_F(LinksTest, RefusesWhoeverIsNotItsPeer) {
  Launch(kN2, "old");
  Start();
  Launch(kOld3, "old").refusal = "go away";
  Pass(kSecond);
  Launch(kOld3, "old").versions = {8, 9};
  Pass(kSecond);
  EXPECT_THAT(log_, AllOf(HasSubstr("the node there is n2"), HasSubstr("go away"),
                          HasSubstr("supports versions 8 to 9")));
  EXPECT_THAT(outgoing_, IsEmpty());
  EXPECT_THAT(links_->DescribeMissingPeers(now_),
              HasSubstr("n3 (no connection for 2 s: n3 supports"));
  Launch(kOld3, "old").may_bootstrap = true;
  Pass(kSecond);
  EXPECT_EQ(links_->DescribeMissingPeers(now_), "");
}

// With pauses of 20, 40, 80 ms and so on, of which each may be half as long.
TEST_F(LinksTest, CallsLessAndLessOftenEvenIfThePeerSaysHelloEachTime) {
  for (const bool says_hello : {false, true}) {
    called_.clear();
    if (says_hello) Launch(kOld3, "old");
    Start();
    for (int ms = 0; ms < 1'000; ++ms) {
      Break("old");
      Pass(Duration::Millis(1));
    }
    EXPECT_GE(called_.size(), 6u);
    EXPECT_LE(called_.size(), 8u);
  }
}

// Connecting, TLS and the hellos take three round trips.
TEST_F(LinksTest, ACallMayTakeLongWhileTheNextOneIsMade) {
  silent_ = {"old"};
  Start();
  const ConnectionId first = last_call_.id;
  Pass(kSecond * 5);
  EXPECT_EQ(called_.size(), 2u);
  silent_.clear();
  links_->OnHelloReply(now_, first, Launch(kOld3, "old"));
  Settle();
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "old");
  EXPECT_EQ(outgoing_.size(), 3u) << "for messages, urgent messages and snapshots";
}

TEST_F(LinksTest, GivesUpWhoDoesNotSayHello) {
  silent_ = {"old"};
  Start();
  Pass(kSecond * 60);
  EXPECT_THAT(log_, HasSubstr("no connection to n3 at old:7412: it does not answer"));
  EXPECT_LE(outgoing_.size(), 10u);
}

TEST_F(LinksTest, SignsOfLifeAndVotesHaveAConnectionOfTheirOwn) {
  Launch(kOld3, "old");
  Start();
  for (const raft::Body& body : {raft::Body(raft::Ping{}), {raft::Pong{}}, {raft::Vote{}}}) {
    EXPECT_EQ(CarrierOf(kOld3, body).purpose, ConnectionPurpose::kUrgent);
  }
  EXPECT_EQ(CarrierOf(kOld3, kHeartbeat).purpose, ConnectionPurpose::kMessages)
      << "it follows entries";
  links_->OnConnectionClosed(
      now_, links_->RouteOf({{kN1, kOld3, {}}, raft::Body(raft::Ping{})})->id, "broken");
  EXPECT_EQ(Receiver(kOld3, raft::Ping{}), "old") << "late is better than never";
  Pass(kSecond);
  EXPECT_EQ(CarrierOf(kOld3, raft::Ping{}).purpose, ConnectionPurpose::kUrgent);
}

TEST_F(LinksTest, SnapshotsHaveAConnectionOfTheirOwnToTheSameProcess) {
  Launch(kOld3, "old");
  Start();
  const auto break_it = [this] {
    ASSERT_EQ(last_call_.hello.purpose, ConnectionPurpose::kSnapshots);
    outgoing_.erase(last_call_.id);
    links_->OnConnectionClosed(now_, last_call_.id, "broken");
  };
  break_it();
  EXPECT_EQ(Receiver(kOld3, raft::InstallSnapshot{}), "nowhere");
  EXPECT_EQ(Receiver(kOld3, kHeartbeat), "old");
  Pass(kSecond);
  EXPECT_EQ(CarrierOf(kOld3, raft::InstallSnapshot{}).purpose, ConnectionPurpose::kSnapshots);
  break_it();
  Launch(kNew3, "old");
  Pass(kSecond);
  EXPECT_THAT(core_, ElementsAre(Pair("n3", kNew3)));
}

TEST_F(LinksTest, EachMembersSnapshotLoadingModeIsRememberedAfterItDisconnects) {
  options_.hello.loads_in_place = true;
  Configure({MemberAt(kOld3, "old")}, {});
  Start();
  EXPECT_EQ(links_->AllLoadInPlace(), std::nullopt);
  Launch(kOld3, "old");
  CallFrom("old");
  EXPECT_EQ(links_->AllLoadInPlace(), false);
  Kill("old");
  Launch(kOld3, "old").loads_in_place = true;
  CallFrom("old");
  Kill("old");
  EXPECT_EQ(links_->AllLoadInPlace(), true);
}

}  // namespace
}  // namespace tidemark::net
