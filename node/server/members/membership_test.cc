// Operators change the members of a cluster while clients use it (docs/internals/consensus.md,
// membership).
#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/server.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server::testing {

using protocol::ChangeMemberOk;
using protocol::ClientRequest;
using protocol::EchoRequest;
using protocol::Error;
using protocol::ErrorCode;
using protocol::MembersOk;
using protocol::MembersRequest;
using protocol::MemberState;
using protocol::PeerProgress;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::RequestBody;
using protocol::StatusOk;
using protocol::StatusRequest;
using protocol::TransferOk;
using protocol::TransferRequest;
using protocol::WriteRequest;

namespace {

using Changes = protocol::ChangeMember::Kind;

// n1, n2 and n3, with n1 as the leader. x is "0".
class Members : public Sessions {
 protected:
  using Sessions::Sessions;

  static RequestBody ChangeOf(Changes kind, const NodeId& node, const NodeId& by = "",
                              bool force = false) {
    protocol::ChangeMember change;
    change.kind = kind;
    change.node = node;
    change.replacement = by;
    change.force = force;
    return WriteRequest{std::move(change)};
  }
  void ExpectDone(const NodeId& asked, Changes kind, const NodeId& node, const NodeId& by = "") {
    const ReplyBody reply = cluster_.Ask(asked, ChangeOf(kind, node, by));
    ASSERT_TRUE(std::holds_alternative<ChangeMemberOk>(reply)) << AsError(reply).text;
    EXPECT_EQ(std::get<ChangeMemberOk>(reply).change, kind);
  }
  void ExpectRefusal(const NodeId& asked, const RequestBody& request, Reason reason,
                     const std::string& text) {
    const ReplyBody reply = cluster_.Ask(asked, request, 1'000);
    EXPECT_EQ(AsError(reply).reason, reason) << AsError(reply).text;
    EXPECT_NE(AsError(reply).text.find(text), std::string::npos) << AsError(reply).text;
  }
  // The committed configuration of the leader: "n1 n2 (n4)" has two voters and a learner.
  std::string Configuration() const {
    const NodeId leader = cluster_.leader();
    if (leader.empty()) return "";
    const raft::Raft& raft = cluster_.node(leader).raft();
    const raft::Configuration* configuration = raft.log().ConfigurationAt(raft.commit_index());
    if (configuration == nullptr || configuration->former) return "";
    std::string text;
    for (const raft::ConfiguredMember& member : configuration->members) {
      text += text.empty() ? "" : " ";
      text += member.is_voter() ? member.node.id : "(" + member.node.id + ")";
    }
    return text;
  }
  void Await(const std::string& configuration) {
    EXPECT_TRUE(cluster_.AdvanceUntil([&] { return Configuration() == configuration; }, 20'000))
        << Configuration();
  }
  void AwaitRemovalOf(const NodeId& node) {
    EXPECT_TRUE(cluster_.AdvanceUntil(
        [&] { return cluster_.node(node).raft().removal_index() > Index(); }, 5'000));
  }
  void ExpectWrites(const NodeId& node) {
    EXPECT_NE(CommitIndexOf(cluster_.Write(node, "y", "1")), 0u);
  }
};

TEST_F(Members, BecomeFiveAndThreeAgain) {
  cluster_.Join("n4");
  cluster_.Join("n5");
  ExpectDone("n1", Changes::kAdd, "n4");
  ExpectDone("n2", Changes::kAdd, "n5");
  Await("n1 n2 n3 n4 n5");
  cluster_.Kill("n2");
  cluster_.Kill("n3");
  ExpectWrites("n4");
  EXPECT_EQ(ValueOf(cluster_.Read("n5", "x")), "0");
  cluster_.Restart("n2");
  cluster_.Restart("n3");
  cluster_.AdvanceTime(500);
  ExpectDone("n4", Changes::kRemove, "n4");
  ExpectDone("n1", Changes::kRemove, "n5");
  Await("n1 n2 n3");
  AwaitRemovalOf("n4");
  AwaitRemovalOf("n5");
  cluster_.Kill("n3");
  ExpectWrites("n2");
}

TEST_F(Members, AreReplaced) {
  cluster_.Kill("n3");
  cluster_.Join("n4");
  ExpectDone("n1", Changes::kReplace, "n3", "n4");
  Await("n1 n2 n4");
  cluster_.Kill("n2");
  ExpectWrites("n4");
  EXPECT_EQ(ValueOf(cluster_.Read("n4", "x")), "0");
}

TEST_F(Members, AbsentReplacementCanBeReplaced) {
  cluster_.Kill("n3");
  ExpectDone("n1", Changes::kReplace, "n3", "n4");
  cluster_.AdvanceTime(1'000);
  cluster_.Join("n5");
  ExpectDone("n1", Changes::kReplace, "n4", "n5");
  Await("n1 n2 n5");
  cluster_.AdvanceTime(200);
  const ReplyBody reply = cluster_.Ask("n2", MembersRequest{});
  ASSERT_TRUE(std::holds_alternative<MembersOk>(reply));
  EXPECT_FALSE(std::get<MembersOk>(reply).is_changing);
  EXPECT_EQ(std::get<MembersOk>(reply).members.size(), 3u);
}

// n3 is added again before it has left.
TEST_F(Members, LeavingMemberCanReplaceAnAbsentOne) {
  ExpectDone("n1", Changes::kAdd, "n4");
  cluster_.Send("n1", ChangeOf(Changes::kRemove, "n3"));
  cluster_.Send("n1", ChangeOf(Changes::kReplace, "n4", "n3"));
  cluster_.AdvanceTime(5'000);
  const ReplyBody reply = cluster_.Ask("n1", MembersRequest{});
  ASSERT_TRUE(std::holds_alternative<MembersOk>(reply));
  EXPECT_FALSE(std::get<MembersOk>(reply).is_changing);
  EXPECT_EQ(std::get<MembersOk>(reply).members.size(), 3u);
  EXPECT_EQ(cluster_.node("n1").machine().membership().Find("n4"), nullptr);
  EXPECT_LT(cluster_.node("n1").raft().log().last_index(), Index(20));
}

TEST_F(Members, LeaderCanBeRemoved) {
  ExpectDone("n1", Changes::kRemove, "n1");
  Await("n2 n3");
  AwaitRemovalOf("n1");
  EXPECT_NE(cluster_.leader(), "n1");
  ExpectWrites("n2");
  ExpectRefusal("n1", Get(), Reason::kRemoved, "was removed from the cluster");
  ExpectRefusal("n1", TransferRequest{}, Reason::kRemoved, "was removed from the cluster");
}

// n3 is busy, and receives everything in one step.
TEST_F(Members, LearnOfTheirRemovalTogetherWithOtherEntries) {
  std::vector<Input> for_n3;
  cluster_.should_drop = [&](const PeerMessage& message) {
    if (message.header.to.id != "n3") return false;
    for_n3.emplace_back(message);
    return true;
  };
  ExpectDone("n1", Changes::kRemove, "n3");
  Await("n1 n2");
  cluster_.Write("n1", "x", "1");
  cluster_.should_drop = nullptr;
  cluster_.DeliverTogether("n3", std::move(for_n3));
  EXPECT_NE(cluster_.node("n3").raft().removal_index(), Index());
  cluster_.Restart("n3");
  EXPECT_NE(cluster_.node("n3").raft().removal_index(), Index());
  ExpectRefusal("n3", Get(), Reason::kRemoved, "empty its directory");
  EXPECT_FALSE(std::get<StatusOk>(cluster_.Ask("n3", StatusRequest{})).is_diverged);
}

TEST_F(Members, LearnOfTheirRemovalAfterTheyWereDown) {
  cluster_.Join("n4");
  protocol::ChangeMember learner;
  learner.node = "n4";
  learner.role = MemberRole::kLearner;
  cluster_.Ask("n1", WriteRequest{learner});
  Await("n1 n2 n3 (n4)");
  cluster_.Kill("n4");
  cluster_.Kill("n3");
  ExpectDone("n1", Changes::kRemove, "n4");
  ExpectDone("n1", Changes::kRemove, "n3");
  Await("n1 n2");
  cluster_.AdvanceTime(2'000);
  cluster_.Restart("n3");
  cluster_.Restart("n4");
  AwaitRemovalOf("n3");
  AwaitRemovalOf("n4");
}

// --- Nodes without their data --------------------------------------------------------------------

TEST_F(Members, AreReadmittedAfterAWipe) {
  const MemoryDisk former = cluster_.disk("n3");
  cluster_.Restart("n3", /*wipe=*/true);
  EXPECT_TRUE(cluster_.AdvanceUntil([&] {
    const raft::Raft& n1 = cluster_.node("n1").raft();
    const raft::Configuration& committed = *n1.log().ConfigurationAt(n1.commit_index());
    return !committed.former && committed.Contains(cluster_.node("n3").raft().self());
  }));
  cluster_.Kill("n2");
  ExpectWrites("n3");
  // Its former disk is back.
  cluster_.Restart("n2");
  cluster_.Kill("n3");
  cluster_.disk("n3") = former;
  cluster_.Restart("n3");
  AwaitRemovalOf("n3");
  ExpectWrites("n2");
}

Cluster::Setup OftenTakingSnapshots() {
  Cluster::Setup setup;
  setup.options.snapshot_log_bytes = 2'000;
  setup.options.raft.keep_log_bytes = 0;
  return setup;
}

class MembersWithSnapshots : public Members {
 protected:
  MembersWithSnapshots() : Members(OftenTakingSnapshots()) {}
  void Fill() {
    for (int i = 0; i < 100; ++i) {
      cluster_.Write("n1", "k" + std::to_string(i), "\"" + std::string(100, 'v') + "\"");
    }
  }
};

TEST_F(MembersWithSnapshots, AreRestoredFromTheSnapshot) {
  ExpectDone("n1", Changes::kAdd, "n4");
  cluster_.AdvanceTime(1'000);  // the log keeps what n4 lacks while n4 may answer
  Fill();
  EXPECT_GT(cluster_.node("n1").raft().log().base().index, Index(1));
  for (const char* node : {"n1", "n2", "n3"}) cluster_.Kill(node);
  for (const char* node : {"n1", "n2", "n3"}) cluster_.Restart(node);
  cluster_.Join("n4");
  Await("n1 n2 n3 n4");
  EXPECT_EQ(ValueOf(cluster_.Read("n4", "k7")), "\"" + std::string(100, 'v') + "\"");
}

// An operator changes his mind while n4 is still being sent the snapshot.
TEST_F(MembersWithSnapshots, ReturnThoughTheyHadNoDataWhenTheyLeft) {
  Fill();
  cluster_.should_drop = [](const PeerMessage& message) {
    return RaftMessageIn<raft::InstallSnapshot>(message) != nullptr;
  };
  cluster_.Join("n4");
  ExpectDone("n1", Changes::kAdd, "n4");
  Await("n1 n2 n3 (n4)");
  ExpectDone("n1", Changes::kRemove, "n4");
  Await("n1 n2 n3");
  cluster_.AdvanceTime(2'000);
  cluster_.should_drop = nullptr;
  ExpectDone("n1", Changes::kAdd, "n4");
  Await("n1 n2 n3 n4");
}

// n1 has added n2 and removed it again. It is started again, and knows only that the first of these
// is committed.
class RecoveringLeader : public ::testing::Test {
 protected:
  RecoveringLeader() : server_(SparingOptions(), kStart, Before(), Time()) {}

  static Options SparingOptions() {
    Options options;
    options.reply_bytes_per_step = 1;
    return options;
  }
  static RecoveredState Before() {
    const raft::Configuration configuration{
        ClusterId(9), {kStart.identity.self}, Limits(), raft::kNewestLevel};
    RecoveredState recovered;
    recovered.hard_state = {Term(1), kStart.identity.self};
    const auto append = [&](auto body) {
      const raft::LogPosition at{Term(1), Index(recovered.log.size() + 1)};
      recovered.log.push_back(std::make_shared<raft::Entry>(raft::Entry{at, std::move(body)}));
    };
    const auto change = [](uint64_t seq, Changes kind) {
      protocol::ChangeMember one;
      one.kind = kind;
      one.node = "n2";
      return kv::EncodeCommand({{2, seq, 1}, std::move(one)});
    };
    append(raft::ConfigurationEntry{configuration, raft::TermStamp(7), {}});
    append(kv::EncodeCommand({{}, protocol::RegisterWriter{"n9", 7, 1}}));
    append(change(1, Changes::kAdd));
    append(change(2, Changes::kRemove));
    recovered.commit_index = Index(3);
    return recovered;
  }
  // Everything is on disk.
  void Step(std::vector<Input> inputs = {}) {
    inputs.insert(inputs.begin(), BatchPersisted{sequence_});
    sequence_ = server_.Step(Time{1}, inputs).batch_number;
  }

  inline static const StartParameters kStart{
      {{"n1", Incarnation(1)}, {"n1"}, raft::BootId(1)}, 1, 1};
  Server server_;
  uint64_t sequence_ = 0;
};

TEST_F(RecoveringLeader, DefersMembershipChangesUntilTheLogIsApplied) {
  Step();
  Step();
  ASSERT_TRUE(server_.raft().is_leader());
  // The long answer leaves no time to apply the rest.
  std::vector<Input> inputs;
  inputs.emplace_back(ClientRequest{{"c1", 1}, EchoRequest{"\"a long text\""}, {}});
  Step(std::move(inputs));
  ASSERT_EQ(server_.raft().commit_index(), Index(5));
  ASSERT_EQ(server_.applied_index(), Index(3));
  EXPECT_TRUE(server_.raft().peers().empty()) << "n2 was removed";
  Step();
  EXPECT_EQ(server_.applied_index(), Index(5));
  EXPECT_TRUE(server_.raft().peers().empty());
}

// --- Another leader ------------------------------------------------------------------------------

TEST_F(Members, FollowerForwardsALeadershipTransfer) {
  EXPECT_EQ(cluster_.Ask("n2", TransferRequest{"n3"}), ReplyBody(TransferOk{"n3"}));
  EXPECT_EQ(cluster_.leader(), "n3");
  const ReplyBody reply = cluster_.Ask("n3", TransferRequest{});
  ASSERT_TRUE(std::holds_alternative<TransferOk>(reply)) << AsError(reply).text;
  EXPECT_NE(cluster_.leader(), "n3");
  EXPECT_EQ(cluster_.leader(), std::get<TransferOk>(reply).leader);
}

TEST_F(Members, ImpossibleLeadershipTransferIsRejected) {
  cluster_.Kill("n3");
  cluster_.AdvanceTime(1'000);
  for (const char* asked : {"n1", "n2"}) {
    for (const char* to : {"n3", "n9"}) {
      const Error error = AsError(cluster_.Ask(asked, TransferRequest{to}, 1'000));
      EXPECT_EQ(error.code, ErrorCode::kPreconditionFailed);
      EXPECT_NE(error.text.find("has no vote, or does not answer"), std::string::npos)
          << error.text;
    }
  }
}

// --- Clients that wait ---------------------------------------------------------------------------

TEST_F(Members, WaitingClientIsAnsweredAfterTheChange) {
  cluster_.Join("n4");
  const struct {
    Changes kind;
    NodeId node;
    NodeId by;
    std::string after;
  } steps[] = {{Changes::kAdd, "n4", "", "n1 n2 n3 n4"},
               {Changes::kDemote, "n4", "", "n1 n2 n3 (n4)"},
               {Changes::kPromote, "n4", "", "n1 n2 n3 n4"},
               {Changes::kRemove, "n2", "", "n1 n3 n4"}};
  for (const auto& step : steps) {
    RequestBody change = ChangeOf(step.kind, step.node, step.by);
    std::get<WriteRequest>(change).wait_for_completion = true;
    const ReplyBody reply = cluster_.Ask("n3", change);
    ASSERT_TRUE(std::holds_alternative<ChangeMemberOk>(reply)) << AsError(reply).text;
    EXPECT_FALSE(std::get<ChangeMemberOk>(reply).is_changing);
    EXPECT_EQ(Configuration(), step.after);
  }
}

// The followers do not get the configuration that ends the change, and the leader may fail.
TEST_F(Members, AreStillChangingUntilTheConfigurationIsCommitted) {
  cluster_.should_drop = [](const PeerMessage& message) {
    const auto* append = RaftMessageIn<raft::AppendEntries>(message);
    return append != nullptr && std::ranges::any_of(append->entries, [](const auto& entry) {
             const raft::ConfigurationEntry* change = raft::ConfigurationIn(*entry);
             return change != nullptr && !change->configuration.former;
           });
  };
  RequestBody change = ChangeOf(Changes::kRemove, "n2");
  std::get<WriteRequest>(change).wait_for_completion = true;
  const ReplyBody reply = cluster_.Ask("n1", change);
  ASSERT_TRUE(std::holds_alternative<ChangeMemberOk>(reply)) << AsError(reply).text;
  EXPECT_TRUE(std::get<ChangeMemberOk>(reply).is_changing);
}

// Nobody else tells the client of a node that leaves that it has left.
TEST_F(Members, HaveLeftWhenTheirOwnClientIsAnswered) {
  for (const NodeId leaving : {"n1", "n3"}) {
    RequestBody change = ChangeOf(Changes::kRemove, leaving);
    std::get<WriteRequest>(change).wait_for_completion = true;
    const ReplyBody reply = cluster_.Ask(leaving, change);
    ASSERT_TRUE(std::holds_alternative<ChangeMemberOk>(reply)) << AsError(reply).text;
    EXPECT_FALSE(std::get<ChangeMemberOk>(reply).is_changing) << leaving;
  }
}

// n4 does not run.
TEST_F(Members, ReplyReportsAnUnfinishedChangeAfterTheWait) {
  RequestBody change = ChangeOf(Changes::kAdd, "n4");
  std::get<WriteRequest>(change).wait_for_completion = true;
  const ReplyBody reply = cluster_.Ask("n2", change);
  ASSERT_TRUE(std::holds_alternative<ChangeMemberOk>(reply)) << AsError(reply).text;
  EXPECT_TRUE(std::get<ChangeMemberOk>(reply).is_changing);
}

// --- Refusals ------------------------------------------------------------------------------------

TEST_F(Members, InvalidChangesAreRejected) {
  ExpectRefusal("n1", ChangeOf(Changes::kAdd, "n2"), Reason::kMembershipRefused,
                "n2 is a member already");
  ExpectRefusal("n2", ChangeOf(Changes::kReplace, "n1", "n3"), Reason::kMembershipRefused,
                "n3 is a member already");
  ExpectRefusal("n2", ChangeOf(Changes::kRemove, "n9"), Reason::kMembershipRefused,
                "the cluster has no member n9");
  ExpectDone("n1", Changes::kDemote, "n2");
  ExpectDone("n1", Changes::kDemote, "n3");
  ExpectRefusal("n1", ChangeOf(Changes::kRemove, "n1"), Reason::kMembershipRefused,
                "n1 is the only voter");
}

// n3 is down.
TEST_F(Members, RemovalThatWouldLoseTheQuorumIsRejected) {
  cluster_.Kill("n3");
  cluster_.AdvanceTime(1'000);
  for (const char* asked : {"n1", "n2"}) {
    ExpectRefusal(asked, ChangeOf(Changes::kRemove, "n2"), Reason::kNoQuorum,
                  "most of the voters that are left would not answer");
  }
  const ReplyBody forced = cluster_.Ask("n1", ChangeOf(Changes::kRemove, "n2", "", true));
  EXPECT_TRUE(std::holds_alternative<ChangeMemberOk>(forced)) << AsError(forced).text;
  cluster_.AdvanceTime(2'000);
  EXPECT_EQ(Configuration(), "n1 n2 n3");
  ExpectWrites("n1");
  cluster_.Restart("n3");
  Await("n1 n3");
}

// n2 was demoted and promoted again, and n3 is down.
TEST_F(Members, RepeatedRequestChangesNothing) {
  const RegisteredClient client = RegisterClient("n1");
  RequestBody request = ChangeOf(Changes::kDemote, "n2");
  std::get<WriteRequest>(request).client_write_id = client.Id(1);
  const ReplyBody first = cluster_.Ask("n1", request);
  ASSERT_TRUE(std::holds_alternative<ChangeMemberOk>(first)) << AsError(first).text;
  Await("n1 (n2) n3");
  ExpectDone("n1", Changes::kPromote, "n2");
  Await("n1 n2 n3");
  cluster_.Kill("n3");
  cluster_.AdvanceTime(1'000);
  for (const char* asked : {"n1", "n2"}) {
    const ReplyBody again = cluster_.Ask(asked, request);
    ASSERT_TRUE(std::holds_alternative<ChangeMemberOk>(again)) << AsError(again).text;
    EXPECT_EQ(std::get<ChangeMemberOk>(again).commit_index,
              std::get<ChangeMemberOk>(first).commit_index);
  }
  EXPECT_EQ(Configuration(), "n1 n2 n3");
}

// n1 has appended the configuration without n3. If n1 ended now, n2 would still need n3.
TEST_F(Members, RemovalCompletesAtCommit) {
  ExpectDone("n1", Changes::kRemove, "n3");
  const raft::Raft& n1 = cluster_.node("n1").raft();
  ASSERT_TRUE(cluster_.AdvanceUntil([&] {
    const raft::Configuration& latest = *n1.log().configuration();
    return !latest.former && latest.Find("n3") == nullptr;
  }));
  ASSERT_GT(n1.log().configuration_index(), n1.commit_index());
  const MembersOk before = std::get<MembersOk>(cluster_.Ask("n1", MembersRequest{}));
  EXPECT_TRUE(before.is_changing);
  EXPECT_EQ(before.members.size(), 3u);
  Await("n1 n2");
  const MembersOk after = std::get<MembersOk>(cluster_.Ask("n1", MembersRequest{}));
  EXPECT_FALSE(after.is_changing);
  EXPECT_EQ(after.members.size(), 2u);
}

TEST_F(Members, AreListedWithTheirIntendedRoles) {
  ExpectDone("n1", Changes::kAdd, "n4");
  cluster_.AdvanceTime(500);
  const ReplyBody reply = cluster_.Ask("n2", MembersRequest{});
  ASSERT_TRUE(std::holds_alternative<MembersOk>(reply));
  const auto& members = std::get<MembersOk>(reply);
  EXPECT_TRUE(members.is_changing);
  EXPECT_EQ(members.leader, "n1");
  ASSERT_EQ(members.members.size(), 4u);
  EXPECT_EQ(members.members[3], (MemberState{"n4", {}, MemberRole::kVoter, "", ""}));
}

// n1 appends the joint configuration that promotes n4, and nobody gets it. The first entry of the
// next leader reaches n4 alone. Then n1 needs the vote of n4, which has the newest log.
TEST_F(Members, ElectALearnerThatBlocksEveryOtherElection) {
  cluster_.Join("n4");
  ExpectDone("n1", Changes::kAdd, "n4");
  Await("n1 n2 n3 n4");
  ExpectDone("n1", Changes::kDemote, "n4");
  Await("n1 n2 n3 (n4)");
  cluster_.AdvanceTime(200);
  cluster_.should_drop = [&](const PeerMessage& message) {
    const raft::Header& header = message.header;
    if (header.from.id == "n1" || header.to.id == "n1") {
      return Log("n1").configuration()->former.has_value();
    }
    return RaftMessageIn<raft::AppendEntries>(message) != nullptr && header.to.id != "n4";
  };
  ExpectDone("n1", Changes::kPromote, "n4");
  const NodeId second = AwaitSuccessor();
  cluster_.AdvanceTime(5);
  cluster_.Kill(second);
  cluster_.should_drop = nullptr;
  ASSERT_GT(Log("n4").last_position(), Log("n1").last_position());
  ExpectWrites("n1");
}

class ReadmitsOnRequest : public Members {
 protected:
  ReadmitsOnRequest() : Members({.options = {.raft = {.readmit = false}}}) {
    cluster_.Restart("n3", /*wipe=*/true);
    cluster_.AdvanceTime(1'017);
  }
  bool Counts(const NodeId& node) {
    return !std::get<StatusOk>(cluster_.Ask(node, StatusRequest{})).is_unlisted;
  }
};

TEST_F(ReadmitsOnRequest, SequentialRemoveAndAddReadmitANode) {
  ExpectDone("n2", Changes::kRemove, "n3");
  ExpectDone("n2", Changes::kAdd, "n3");
  cluster_.AdvanceTime(3'000);
  EXPECT_TRUE(Counts("n3"));
}

TEST_F(ReadmitsOnRequest, ConcurrentRemoveAndAddReadmitANode) {
  cluster_.Send("n1", ChangeOf(Changes::kRemove, "n3"));
  cluster_.Send("n1", ChangeOf(Changes::kAdd, "n3"));
  cluster_.AdvanceTime(3'000);
  EXPECT_TRUE(Counts("n3"));
}

TEST_F(Members, StatusShowsAWipedNodeAsNonVotingUntilReadmitted) {
  cluster_.should_drop = [](const PeerMessage& message) {
    const auto* append = RaftMessageIn<raft::AppendEntries>(message);
    return append != nullptr && !append->entries.empty() && message.header.to.id == "n3";
  };
  cluster_.Restart("n3", /*wipe=*/true);
  cluster_.AdvanceTime(1'000);
  ASSERT_TRUE(Log("n3").empty());
  EXPECT_EQ(std::get<MembersOk>(cluster_.Ask("n1", MembersRequest{})).members.back().role,
            std::nullopt);
  cluster_.should_drop = nullptr;
  const auto has_its_place = [&] {
    return Configuration() == "n1 n2 n3" &&
           Log("n1").configuration()->Contains(cluster_.node("n3").raft().self());
  };
  const auto status = [&] { return std::get<StatusOk>(cluster_.Ask("n3", StatusRequest{})); };
  const auto changing = [&] {
    return std::get<MembersOk>(cluster_.Ask("n1", MembersRequest{})).is_changing;
  };
  for (int ms = 0; ms < 5'000 && !has_its_place(); ++ms) {
    ASSERT_TRUE(status().is_unlisted && status().is_learner && changing()) << ms;
    cluster_.AdvanceTime(1);
  }
  cluster_.AdvanceTime(100);
  EXPECT_FALSE(status().is_unlisted || status().is_learner || changing());
}

TEST_F(Members, StatusShowsLearners) {
  ExpectDone("n1", Changes::kDemote, "n3");
  cluster_.AdvanceTime(500);
  for (const char* node : {"n1", "n2", "n3"}) {
    const auto status = std::get<StatusOk>(cluster_.Ask(node, StatusRequest{}));
    EXPECT_EQ(status.is_learner, status.node.id == "n3");
    EXPECT_FALSE(status.is_unlisted);
  }
}

// The joint configuration has the new role already. n2 knows that it is committed, and does not get
// the one after it.
TEST_F(Members, ChangeIsUnfinishedDuringJointConsensus) {
  cluster_.should_drop = [&](const PeerMessage& message) {
    const auto* append = RaftMessageIn<raft::AppendEntries>(message);
    return append != nullptr && !append->entries.empty() && message.header.to.id == "n2" &&
           Log("n2").configuration()->former.has_value();
  };
  RequestBody request = ChangeOf(Changes::kDemote, "n3");
  std::get<WriteRequest>(request).wait_for_completion = true;
  const int64_t change = cluster_.Send("n2", std::move(request));
  ASSERT_TRUE(cluster_.AdvanceUntil([&] {
    return !Log("n1").configuration()->Find("n3")->is_voter() && !Log("n1").configuration()->former;
  }));
  const raft::LogPosition joint = Log("n2").configuration_position();
  cluster_.Deliver("n2", PeerMessage{cluster_.node("n1").raft().HeaderFor("n2"),
                                     raft::Body(raft::CommitNotice{joint.term, joint})});
  cluster_.AdvanceTime(1'000);
  ASSERT_TRUE(Log("n2").configuration()->former);
  ASSERT_EQ(cluster_.node("n2").applied_index(), joint.index);
  EXPECT_EQ(cluster_.FindReplyBody(change), nullptr);
  cluster_.should_drop = nullptr;
  cluster_.AdvanceTime(500);
  ASSERT_NE(cluster_.FindReplyBody(change), nullptr);
  EXPECT_FALSE(std::get<ChangeMemberOk>(*cluster_.FindReplyBody(change)).is_changing);
}

TEST_F(Members, TwoVotersNeedBothForReadsAndWrites) {
  ExpectDone("n1", Changes::kRemove, "n3");
  Await("n1 n2");
  cluster_.AdvanceTime(200);
  cluster_.Kill("n2");
  const Index committed = cluster_.node("n1").raft().commit_index();
  const int64_t write = cluster_.Send("n1", Put("1"));
  const int64_t read = cluster_.Send("n1", Get());
  cluster_.AdvanceTime(600);
  EXPECT_FALSE(cluster_.node("n1").raft().is_leader());
  cluster_.AdvanceTime(5'000);
  EXPECT_EQ(cluster_.leader(), "");
  EXPECT_EQ(cluster_.node("n1").raft().commit_index(), committed);
  EXPECT_EQ(cluster_.FindReplyBody(write), nullptr);
  EXPECT_EQ(cluster_.FindReplyBody(read), nullptr);
}

TEST_F(Members, StatusShowsExactIndexes) {
  const Index written(CommitIndexOf(cluster_.Write("n1", "x", "1")));
  cluster_.AdvanceTime(200);
  CutOffLeader();
  cluster_.Send("n1", Put("2"));
  cluster_.AdvanceTime(10);
  for (const char* node : {"n1", "n2"}) {
    const auto status = std::get<StatusOk>(cluster_.Ask(node, StatusRequest{}));
    EXPECT_EQ(status.applied_index, written);
    EXPECT_EQ(status.commit_index, written);
    EXPECT_EQ(status.last_index, status.node.id == "n1" ? written.Next() : written);
    EXPECT_EQ(status.term, Term(1));
    for (const PeerProgress& peer : status.peers) EXPECT_EQ(peer.match_index, written);
  }
}

}  // namespace
}  // namespace tidemark::server::testing
