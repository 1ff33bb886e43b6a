// Tests nodes whose disks were rolled back: how that is detected, and what they do until then. Also
// tests clusters in which all disks were restored from a backup. This cannot be detected, and
// numbers of registrations are then used a second time.
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/sessions.h"
#include "protocol/requests.h"

namespace tidemark::server::testing {

using protocol::Error;
using protocol::ReadOk;
using protocol::ReadRequest;
using protocol::Reason;
using protocol::ReplyBody;
using protocol::StatusOk;
using protocol::StatusRequest;
using protocol::TransferRequest;
using protocol::WriteRequest;

namespace {

class RolledBack : public Sessions {
 protected:
  RolledBack() = default;
  explicit RolledBack(Cluster::Setup setup) : Sessions(std::move(setup)) {}

  // Restarts `node` with an older copy of its disk.
  void PutBack(const NodeId& node, const MemoryDisk& before) {
    cluster_.Kill(node);
    cluster_.disk(node) = before;
  }
  bool HasGivenUp(const NodeId& node) const {
    return cluster_.node(node).raft().lost_entry().has_value();
  }
  // Checks that n2 has stopped, has marked its disk, and sends nothing more.
  void ExpectThatN2HasGivenUp() {
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return HasGivenUp("n2"); }, 5'000));
    const Index lost = cluster_.node("n2").raft().lost_entry()->index;
    EXPECT_EQ(cluster_.disk("n2").Recover().rolled_back.lost_entry.index, lost);
    EXPECT_FALSE(cluster_.node("n2").is_state_trusted());
    cluster_.on_send = [](const PeerMessage& message) { EXPECT_NE(message.header.from.id, "n2"); };
    const Error error = AsError(cluster_.Ask("n2", RywGet()));
    EXPECT_EQ(error.reason, Reason::kStateDiverged);
    EXPECT_EQ(AsError(cluster_.Ask("n2", Put("8"))).reason, Reason::kStateDiverged);
    cluster_.AdvanceTime(2'000);
  }
  // Returns the number of registrations of n2 in n3's log.
  int OpeningsOfN2() const {
    int count = 0;
    const raft::Log& log = Log("n3");
    for (Index at = log.first_index(); at <= log.last_index(); at = at.Next()) {
      const auto* body = std::get_if<raft::Payload>(&log.At(at)->body);
      if (body == nullptr) continue;
      const protocol::Command command = kv::DecodeTrusted(*body);
      const auto* opening = std::get_if<protocol::RegisterWriter>(&command.operation);
      count += opening != nullptr && opening->node == "n2" ? 1 : 0;
    }
    return count;
  }
};

// --- By what its leader knows -------------------------------------------------------------------

TEST_F(RolledBack, NodeStopsOnTheLeadersNotice) {
  const MemoryDisk before = cluster_.disk("n2");
  for (const char* value : {"1", "2", "3"}) cluster_.Write("n1", "a", value);
  cluster_.AdvanceTime(200);
  PutBack("n2", before);
  cluster_.Restart("n2");
  ExpectThatN2HasGivenUp();
  const auto status = std::get<StatusOk>(cluster_.Ask("n1", StatusRequest{}));
  EXPECT_TRUE(status.peers.front().rolled_back);
  EXPECT_FALSE(status.peers.front().counts_for_commit);
  EXPECT_FALSE(status.peers.back().rolled_back);
  EXPECT_NE(CommitIndexOf(cluster_.Write("n1", "a", "4")), 0u) << "n1 and n3 are a majority";
}

TEST_F(RolledBack, NodeRejoinsAfterAWipe) {
  const MemoryDisk before = cluster_.disk("n2");
  cluster_.Write("n1", "a", "1");
  cluster_.AdvanceTime(200);
  PutBack("n2", before);
  cluster_.Restart("n2");
  ExpectThatN2HasGivenUp();
  cluster_.on_send = nullptr;
  cluster_.Restart("n2", /*wipe=*/true);
  cluster_.AdvanceTime(300);
  EXPECT_TRUE(cluster_.node("n2").raft().is_unlisted());
  EXPECT_EQ(ValueOf(cluster_.RywRead("n2", "a", 1)), "1");
  cluster_.AdvanceTime(1'000);
  EXPECT_FALSE(cluster_.node("n2").raft().is_unlisted()) << "it is a member again";
}

TEST_F(RolledBack, NodeContinuesIfItsDiskIsRestoredBeforeTheNotice) {
  const MemoryDisk before = cluster_.disk("n2");
  cluster_.Write("n1", "a", "1");
  cluster_.AdvanceTime(200);
  const MemoryDisk right = cluster_.disk("n2");
  PutBack("n2", before);
  bool is_told = false;
  cluster_.should_drop = [&](const PeerMessage& message) {
    const auto* body = std::get_if<raft::Body>(&message.body);
    const bool word = body != nullptr && std::holds_alternative<raft::RollbackNotice>(*body);
    is_told = is_told || word;
    return word;
  };
  cluster_.Restart("n2");
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return is_told; }, 2'000));
  PutBack("n2", right);
  cluster_.should_drop = nullptr;
  cluster_.Restart("n2");
  cluster_.AdvanceTime(300);
  EXPECT_FALSE(cluster_.node("n2").raft().lost_entry());
  cluster_.Write("n1", "a", "2");
  cluster_.AdvanceTime(300);
  EXPECT_EQ(ValueOf(cluster_.Read("n2", "a")), "2") << "it is sent what it lacks";
  // It counts again in the next term.
  cluster_.Kill("n3");
  EXPECT_NE(CommitIndexOf(cluster_.Write("n1", "a", "3")), 0u);
}

// n1 leads in term T, and n2 has acknowledged its entries. In the next term n2 votes for n3 and
// commits x = 1 with it. n1 is cut off and does not know this. Then n2's disk is rolled back to a
// copy from term T, n1 gets a read, and hears from n2 again. The answer that shows the rollback
// must not confirm the read.
TEST(RolledBackAlone, TheProofDoesNotConfirmAStaleRead) {
  int played = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    Cluster cluster({.seed = seed});
    cluster.Write("n1", "x", "0");
    cluster.AdvanceTime(200);
    if (cluster.leader() != "n1") continue;
    const MemoryDisk before = cluster.disk("n2");
    cluster.Write("n1", "y", "0");
    cluster.AdvanceTime(100);
    // n2 must not start an election.
    cluster.should_drop = [](const PeerMessage& message) {
      const auto* body = std::get_if<raft::Body>(&message.body);
      return body != nullptr && std::holds_alternative<raft::RequestVote>(*body) &&
             message.header.from.id == "n2";
    };
    cluster.Partition({{"n1"}, {"n2", "n3"}});
    const bool elected = cluster.AdvanceUntil([&] {
      return cluster.node("n3").raft().is_leader() || !cluster.node("n1").raft().is_leader();
    });
    ASSERT_TRUE(elected);
    if (CommitIndexOf(cluster.Write("n3", "x", "1")) == 0) continue;
    if (!cluster.node("n1").raft().is_leader()) continue;
    cluster.Kill("n2");
    cluster.disk("n2") = before;
    cluster.Partition({{"n1", "n2"}, {"n3"}});
    cluster.Restart("n2");
    const raft::Raft& n1 = cluster.node("n1").raft();
    const int64_t read = cluster.Send("n1", ReadRequest{"x"});
    cluster.AdvanceUntil([&] { return cluster.node("n2").raft().lost_entry() || !n1.is_leader(); },
                         400);
    cluster.AdvanceTime(n1.is_leader() ? 20 : 0);
    // Otherwise n1 has stepped down before, and may get a vote that n2 has forgotten, which cannot
    // be detected.
    played += cluster.node("n2").raft().lost_entry().has_value() ? 1 : 0;
    const ReplyBody* answer = cluster.FindReplyBody(read);
    EXPECT_TRUE(answer == nullptr || !std::holds_alternative<ReadOk>(*answer)) << "seed " << seed;
  }
  EXPECT_GE(played, 3);
}

// --- By its own registrations -------------------------------------------------------------------

// n1, which knew what n2 had acknowledged, is gone. n2 finds a registration of its own in n3's
// entries, which its disk does not know.
TEST_F(RolledBack, ANodeFindsAnOpeningThatItDoesNotRemember) {
  const MemoryDisk before = cluster_.disk("n2");
  for (const char* value : {"1", "2", "3"}) cluster_.Write("n2", "a", value);
  cluster_.AdvanceTime(200);
  PutBack("n2", before);
  cluster_.Kill("n1");
  cluster_.Restart("n2");
  ExpectThatN2HasGivenUp();
}

// As above, but n2 gets a write at once. It registers a writer with number 1, which it has used
// before, and finds the earlier registration with another secret. Otherwise its first write would
// get the outcome of an earlier one.
TEST_F(RolledBack, ANodeDoesNotTakeItsPredecessorsWriterForItsOwn) {
  const MemoryDisk before = cluster_.disk("n2");
  for (const char* value : {"1", "2", "3"}) cluster_.Write("n2", "a", value);
  cluster_.AdvanceTime(200);
  PutBack("n2", before);
  cluster_.Kill("n1");
  cluster_.Restart("n2");
  const int64_t write = cluster_.Send("n2", WriteRequest{protocol::Write{"a", "1"}, {}});
  ExpectThatN2HasGivenUp();
  ASSERT_NE(cluster_.FindReplyBody(write), nullptr) << "nobody is left waiting";
  EXPECT_EQ(AsError(*cluster_.FindReplyBody(write)).reason, Reason::kStateDiverged);
  EXPECT_LE(OpeningsOfN2(), 2) << "its own, if it has left, is void";
}

TEST_F(RolledBack, LeaderStepsDownOnFindingAForgottenOpening) {
  const MemoryDisk before = cluster_.disk("n2");
  cluster_.Write("n2", "a", "1");
  cluster_.AdvanceTime(200);
  // n2 has everything except the number.
  MemoryDisk other = cluster_.disk("n2");
  other.RollBackRegistration(WriterRegistrationRecord());
  PutBack("n2", other);
  cluster_.Kill("n1");
  cluster_.should_drop = [](const PeerMessage& message) {
    const auto* body = std::get_if<raft::Body>(&message.body);
    return body != nullptr && std::holds_alternative<raft::RequestVote>(*body) &&
           message.header.from.id == "n3";
  };
  cluster_.Restart("n2");
  ExpectThatN2HasGivenUp();
  EXPECT_FALSE(cluster_.node("n2").raft().is_leader());
}

TEST_F(RolledBack, IntactNodeRecognizesItsOwnOpenings) {
  for (int boot_id = 0; boot_id < 5; ++boot_id) {
    cluster_.Write("n2", "a", "1");
    cluster_.Restart("n2");
  }
  cluster_.AdvanceTime(2'000);
  EXPECT_EQ(OpeningsOfN2(), 5);
  EXPECT_FALSE(cluster_.node("n2").raft().lost_entry());
}

Cluster::Setup WithSnapshots() {
  Cluster::Setup setup;
  setup.options.snapshot_log_bytes = 400;
  setup.options.raft.keep_log_bytes = 100;
  setup.options.raft.max_log_bytes = 800;
  return setup;
}
class RolledBackFar : public RolledBack {
 protected:
  RolledBackFar() : RolledBack(WithSnapshots()) {}
};

// n3's log no longer contains the registration, so n2 gets it in a snapshot.
TEST_F(RolledBackFar, ANodeFindsAnOpeningInTheSnapshotThatItIsSent) {
  const MemoryDisk before = cluster_.disk("n2");
  cluster_.Write("n2", "a", "1");
  cluster_.Kill("n2");
  for (int i = 0; i < 100; ++i) cluster_.Write("n3", "a", std::to_string(i));
  cluster_.AdvanceTime(200);
  cluster_.Kill("n1");
  cluster_.disk("n2") = before;
  cluster_.Restart("n2");
  ExpectThatN2HasGivenUp();
  EXPECT_GT(Log("n2").base().index, Index(50)) << "it was sent a snapshot";
}

// --- A committed entry that a leader contradicts ------------------------------------------------

TEST_F(RolledBack, DivergedNodeStaysQuarantinedAfterARestart) {
  cluster_.Write("n1", "a", "1");
  cluster_.AdvanceTime(200);
  const raft::Raft& n1 = cluster_.node("n1").raft();
  const raft::Raft& n2 = cluster_.node("n2").raft();
  const Index at = n2.commit_index();
  const auto other = std::make_shared<const raft::Entry>(
      raft::Entry{n2.log().At(at)->position, raft::NoOp{raft::TermStamp(7)}});
  const Index before = at.Prev();
  const raft::AppendEntries append{
      n1.term(), {n2.log().TermAt(before), before}, {other}, at, 1, n1.identity().boot_id};
  cluster_.Deliver("n2", {n1.HeaderFor("n2"), raft::Body(append)});
  EXPECT_FALSE(cluster_.node("n2").is_state_trusted());
  EXPECT_EQ(AsError(cluster_.Ask("n2", Get())).reason, Reason::kStateDiverged);
  EXPECT_EQ(cluster_.disk("n2").Recover().quarantine, QuarantineRecord{at});
  cluster_.Restart("n2");
  EXPECT_EQ(AsError(cluster_.Ask("n2", RywGet())).reason, Reason::kStateDiverged);
}

// --- All of them --------------------------------------------------------------------------------

// All disks are restored from copies, and another client gets a writer with the same index.
TEST_F(RolledBack, ClientsWithTheSameReissuedNumberStayDistinct) {
  const Cluster::DiskCopies copy = cluster_.CopyDisks();
  cluster_.RestoreDisks(copy);
  std::map<protocol::LogIndex, RegisteredClient> old;
  for (int i = 0; i < 10; ++i) {
    const RegisteredClient client = RegisterClient("n1");
    old[client.client_id] = client;
    cluster_.Ask("n1", PutWithId("1", client.Id(1)));
  }
  cluster_.RestoreDisks(copy);
  RegisteredClient fresh = RegisterClient("n1");
  while (!old.contains(fresh.client_id) && fresh.client_id < old.rbegin()->first) {
    fresh = RegisterClient("n1");
  }
  ASSERT_EQ(old.count(fresh.client_id), 1u);
  const RegisteredClient& former = old.at(fresh.client_id);

  const uint64_t index = CommitIndexOf(cluster_.Ask("n2", PutWithId("2", fresh.Id(1))));
  ASSERT_NE(index, 0u);
  EXPECT_EQ(AsError(cluster_.Ask("n1", PutWithId("2", former.Id(1)))).reason,
            Reason::kOutcomeForgotten)
      << "its retry is not answered with what the other's write came to";
  EXPECT_EQ(AsError(cluster_.Ask("n1", PutWithId("1", former.Id(2)))).reason,
            Reason::kOutcomeForgotten);
  EXPECT_EQ(FateIn(cluster_.Ask("n3", FateRequestFor(former.Name(3)))).kind,
            protocol::WriteFate::Kind::kUnknown);
  EXPECT_NE(CommitIndexOf(cluster_.Ask("n2", PutWithId("3", fresh.Id(2)))), 0u);
  EXPECT_NE(CommitIndexOf(cluster_.Ask("n2", PutWithId("4", fresh.Id(3)))), 0u);
  EXPECT_EQ(CommitIndexOf(cluster_.Ask("n2", PutWithId("2", fresh.Id(1)))), index);
}

// --- One disk, while another node is away -------------------------------------------------------

// n1 and n2 write x = 7 in term 2. Then n2 is cut off and n1 is rolled back, and n1 and n3 write x
// = 8 in term 2 again.
class TermTwice : public RolledBack {
 protected:
  void SetUp() override {
    cluster_.Kill("n3");
    const MemoryDisk before = cluster_.disk("n1");
    cluster_.Restart("n1");
    lost_ = *cluster_.AskInSession("n2", Put("7")).session;
    for (const char* value : {"1", "2"}) cluster_.Write("n2", "y", value);
    cluster_.AdvanceTime(200);
    cluster_.Partition({{"n1", "n3"}, {"n2"}});
    PutBack("n1", before);
    cluster_.Restart("n1");
    cluster_.Restart("n3");
    kept_ = *cluster_.AskInSession("n3", Put("8")).session;
    ASSERT_EQ(kept_.term, lost_.term);
    ASSERT_NE(kept_.stamp, lost_.stamp);
  }

  protocol::Session lost_;
  protocol::Session kept_;
};

TEST_F(TermTwice, TheNodeWithTheOtherHistoryServesNothing) {
  for (const char* value : {"1", "2", "3"}) cluster_.Write("n3", "z", value);
  cluster_.Ask("n3", TransferRequest{});
  kept_ = *cluster_.AskInSession("n3", Get(), kept_).session;
  cluster_.Heal();
  cluster_.AdvanceTime(100);
  for (const protocol::Session& token : {kept_, lost_}) {
    EXPECT_EQ(AsError(cluster_.AskInSession("n2", RywGet(), token).body).reason,
              Reason::kStateDiverged);
  }
  EXPECT_EQ(ValueOf(cluster_.AskInSession("n1", RywGet(), kept_).body), "8");
  ExpectRefused(cluster_.AskInSession("n1", RywGet(), lost_), Reason::kTokenLostHistory);
}

TEST_F(TermTwice, TheNodeWithTheOtherHistoryIsNotElected) {
  ASSERT_GT(Log("n2").last_position(), Log("n3").last_position());
  cluster_.AdvanceTime(1'000);
  cluster_.Kill("n1");
  cluster_.Heal();
  cluster_.AdvanceTime(5'000);
  EXPECT_FALSE(cluster_.node("n2").raft().is_leader());
  EXPECT_TRUE(cluster_.node("n3").is_state_trusted());
}

TEST_F(TermTwice, AReadIndexOfTheOtherHistoryServesNoRead) {
  // n2 knows who leads, and has not been sent anything that it could compare.
  cluster_.should_drop = [](const PeerMessage& message) {
    const bool compares = RaftMessageIn<raft::AppendEntries>(message) != nullptr ||
                          RaftMessageIn<raft::CommitNotice>(message) != nullptr;
    return compares && message.header.to.id == "n2";
  };
  cluster_.AdvanceTime(1'000);
  cluster_.Heal();
  cluster_.AdvanceTime(200);
  ASSERT_EQ(cluster_.node("n2").raft().leader(), cluster_.leader());
  ASSERT_GE(cluster_.node("n2").applied_index(), Log("n3").last_index());
  const int64_t read = cluster_.Send("n2", Get());
  cluster_.AdvanceTime(200);
  EXPECT_EQ(cluster_.FindReplyBody(read), nullptr);
}

}  // namespace
}  // namespace tidemark::server::testing
