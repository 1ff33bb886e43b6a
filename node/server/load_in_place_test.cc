// Tests a follower that lacks the memory for two states, and so drops its keys to load a snapshot.
#include <algorithm>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "node/server/testing/cluster.h"
#include "node/server/testing/queries.h"
#include "protocol/requests.h"

namespace tidemark::server::testing {
namespace {

// n3 has x = "0". The others have x = "1", and a snapshot that n3 needs.
class LoadInPlace : public Queries {
 protected:
  static Cluster::Setup WithSmallLogs() {
    Cluster::Setup setup;
    setup.options.snapshot_log_bytes = 4'000;
    setup.options.snapshot_state_percent = 100;
    setup.options.raft.keep_log_bytes = 1'000;
    setup.options.raft.max_log_bytes = 8'000;
    setup.options.raft.log_on_disk = true;
    return setup;
  }

  LoadInPlace() : Queries(WithSmallLogs()), old_position_(CurrentPosition()) {
    cluster_.Write("n3", "x", "0");  // lets n3 register as a writer before it is cut off
    cluster_.disk("n3").two_states_fit = false;
    cluster_.disk("n3").snapshot_loads_hang = true;
    cluster_.Partition({{"n1", "n2"}, {"n3"}});
    cluster_.AdvanceTime(3'000);
    cluster_.Write("n1", "x", "1");
    WriteUntilSnapshot();
    WriteUntilSnapshot();
  }

  const Server& Loader() const { return cluster_.node("n3"); }
  void WriteUntilSnapshot() {
    const raft::Raft& leader = cluster_.node("n1").raft();
    for (const Index old = leader.snapshot_index(); leader.snapshot_index() == old;) {
      Set("filler", JsonString(std::string(1'000, 'v')));
    }
  }
  void BeginLoad() {
    cluster_.Heal();
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return !Loader().has_keys(); }));
  }
  // The inputs by which a leader of the next term, n2, makes `node` drop its keys within one step.
  std::vector<Input> SuddenSnapshotFor(const NodeId& node, raft::LogPosition last = {}) {
    cluster_.disk(node).two_states_fit = false;
    cluster_.disk(node).snapshot_loads_hang = true;
    const raft::Raft& sender = cluster_.node("n2").raft();
    raft::Snapshot snapshot = *sender.snapshot();
    snapshot.last_included = {sender.term().Next(), sender.commit_index().Plus(100)};
    if (last.index) snapshot.last_included = last;
    snapshot.file_bytes = 1;
    const raft::InstallSnapshot install{sender.term().Next(), 1, {snapshot, 0, "x"}};
    return {PeerMessage{sender.HeaderFor(node), raft::Body(install)}, SnapshotStored{snapshot}};
  }
  std::vector<LoadDecision> DecisionsFor(const std::vector<Input>& inputs) {
    std::vector<LoadDecision> decisions;
    cluster_.on_output = [&](const Output& out) {
      for (const LoadDecision& decision : out.load_decisions) decisions.push_back(decision);
    };
    cluster_.DeliverTogether("n3", inputs);
    cluster_.on_output = nullptr;
    return decisions;
  }
  void EndLoad() { cluster_.DeliverTogether("n3", cluster_.disk("n3").LoadReceivedSnapshot()); }
  bool CatchesUp() {
    return cluster_.AdvanceUntil([&] {
      return Loader().machine().Hash() == cluster_.node(cluster_.leader()).machine().Hash();
    });
  }

  const protocol::Session old_position_;
};

TEST_F(LoadInPlace, TheNodeFreesItsOldDataBeforeLoadingTheSnapshot) {
  bool frees = false;
  cluster_.on_output = [&](const Output& out) {
    if (!out.load_decisions.empty()) frees = out.replaced_state != nullptr;
  };
  BeginLoad();
  cluster_.AdvanceTime(1'000);
  EXPECT_TRUE(frees);
  EXPECT_EQ(Loader().machine().size(), 0u);
  EXPECT_FALSE(Loader().is_ready());
  const raft::Raft& leader = cluster_.node("n1").raft();
  EXPECT_LT(leader.peers().back().match_index(), leader.snapshot_index());
  EndLoad();
  EXPECT_TRUE(CatchesUp());
  EXPECT_TRUE(Loader().is_ready());
}

TEST_F(LoadInPlace, TheLoadingNodeForwardsReadsItCouldPreviouslyServeLocally) {
  BeginLoad();
  EXPECT_EQ(ValueOf(cluster_.Ask("n3", RywGet())), "1");
  EXPECT_EQ(ValueOf(cluster_.AskInSession("n3", RywGet(), old_position_).body), "1");
  EXPECT_EQ(ValueOf(cluster_.Ask("n3", GetWithBounds(StalenessWithin(60'000)))), "1");
  ExpectUnavailable(cluster_.Ask("n3", GetWithBounds({.if_behind = protocol::IfBehind::kFail})),
                    protocol::Reason::kBehind);
}

TEST_F(LoadInPlace, AReadWaitingForFreshnessIsServedOnlyAfterTheLoad) {
  cluster_.should_drop = [](const PeerMessage& message) {
    return IsPeerReply<ReadIndexReply>(message);
  };
  protocol::RywReadRequest read = GetWithBounds(StalenessWithin(1'000, protocol::IfBehind::kWait));
  read.max_wait = Duration::Millis(8'000);
  const int64_t asked = cluster_.Send("n3", read);
  BeginLoad();
  cluster_.should_drop = nullptr;
  cluster_.AdvanceTime(1'000);
  EXPECT_EQ(cluster_.FindReplyBody(asked), nullptr);
  EndLoad();
  EXPECT_EQ(ValueOf(AwaitReply(asked)), "1");
}

TEST_F(LoadInPlace, ALinearizableReadWaitsUntilTheSnapshotIsLoaded) {
  BeginLoad();
  PeerRequest peer_request;
  cluster_.should_drop = [&](const PeerMessage& message) {
    if (!IsPeerRequest<ReadIndexRequest>(message)) return false;
    peer_request = std::get<PeerRequest>(message.body);
    return true;
  };
  const int64_t asked = cluster_.Send("n3", Get());
  cluster_.Deliver("n3", {cluster_.node("n1").raft().HeaderFor("n3"),
                          PeerReply{peer_request.boot_id, peer_request.number,
                                    ReadIndexReply{Loader().applied_index(), {}}}});
  EXPECT_EQ(cluster_.FindReplyBody(asked), nullptr);
  EndLoad();
  EXPECT_EQ(ValueOf(AwaitReply(asked)), "1");
}

TEST_F(LoadInPlace, TheLoadingNodeRelaysTheLeadersCompactedErrorToAWatcher) {
  BeginLoad();
  PeerRequest peer_request;
  cluster_.should_drop = [&](const PeerMessage& message) {
    if (!IsPeerRequest<ForwardRead>(message)) return false;
    peer_request = std::get<PeerRequest>(message.body);
    return true;
  };
  const int64_t asked = cluster_.Send("n3", ChangesRequestFor("", old_position_));
  ASSERT_TRUE(cluster_.AdvanceUntil([&] { return peer_request.number != 0; }));
  cluster_.Deliver("n3", {cluster_.node("n1").raft().HeaderFor("n3"),
                          PeerReply{peer_request.boot_id, peer_request.number,
                                    ReadAnswer{.session = old_position_,
                                               .compacted_index = Loader().applied_index()}}});
  EXPECT_EQ(AsError(AwaitReply(asked, 10)).reason, protocol::Reason::kCompacted);
}

TEST_F(LoadInPlace, TheLoadingNodeForwardsWrites) {
  BeginLoad();
  EXPECT_GT(CommitIndexOf(cluster_.Write("n3", "x", "2")), 0u);
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "2");
}

TEST_F(LoadInPlace, ANodeThatLoadsASnapshotVotesButDoesNotStartElections) {
  BeginLoad();
  const Index last = Loader().raft().log().last_index();
  cluster_.on_send = [](const PeerMessage& message) {
    EXPECT_FALSE(message.header.from.id == "n3" &&
                 RaftMessageIn<raft::RequestVote>(message) != nullptr);
  };
  cluster_.Partition({{"n1"}, {"n2"}, {"n3"}});
  cluster_.AdvanceTime(3'000);
  cluster_.Kill("n1");
  cluster_.Heal();
  EXPECT_EQ(AwaitSuccessor(), "n2");
  const int64_t write = cluster_.Send("n2", Put("2"));
  cluster_.AdvanceTime(1'000);
  EXPECT_EQ(cluster_.FindReplyBody(write), nullptr) << "the quorum needs the node that loads";
  EXPECT_EQ(Loader().raft().log().last_index(), last);
}

TEST_F(LoadInPlace, TheNodeLoadsOnlyOnceEvenIfTheLeaderTakesNewerSnapshots) {
  int loads = 0;
  cluster_.on_output = [&](const Output& out) { loads += out.load_decisions.empty() ? 0 : 1; };
  BeginLoad();
  for (int i = 0; i < 3; ++i) {
    cluster_.AdvanceTime(20'000);
    WriteUntilSnapshot();
  }
  EndLoad();
  EXPECT_TRUE(CatchesUp());
  EXPECT_EQ(loads, 1);
}

TEST_F(LoadInPlace, TheLeaderRetainsItsLogForALoadingNodeUpToTenMinutes) {
  BeginLoad();
  WriteUntilSnapshot();
  const raft::Raft& leader = cluster_.node("n1").raft();
  cluster_.AdvanceTime(590'000);
  EXPECT_LT(leader.disk_log_base(), leader.snapshot_index());
  cluster_.AdvanceTime(20'000);
  EXPECT_EQ(leader.disk_log_base(), std::min(leader.snapshot_index(), leader.log().base().index));
}

TEST_F(LoadInPlace, TheNodeRequestsARestartIfTheSnapshotFileIsDamaged) {
  BeginLoad();
  cluster_.disk("n3").DamageReceivedSnapshot();
  EXPECT_FALSE(Loader().must_restart());
  EndLoad();
  EXPECT_TRUE(Loader().must_restart());
  cluster_.Kill("n3");
  cluster_.disk("n3").snapshot_loads_hang = false;
  cluster_.Restart("n3");
  EXPECT_TRUE(CatchesUp());
}

TEST_F(LoadInPlace, TheNodeKeepsItsDataIfAnUnexpectedSnapshotIsStored) {
  bool load = true;
  cluster_.on_output = [&](const Output& out) {
    if (!out.load_decisions.empty()) load = out.load_decisions.front().should_load;
  };
  cluster_.DeliverTogether("n3", {SnapshotStored{*cluster_.node("n1").raft().snapshot()}});
  EXPECT_FALSE(load);
  EXPECT_EQ(ValueOf(cluster_.Ask("n3", RywGet())), "0");
}

TEST_F(LoadInPlace, ASnapshotThatIsStoredTwiceGetsOneDecision) {
  const std::vector<LoadDecision> decisions = DecisionsFor(SuddenSnapshotFor("n3"));
  ASSERT_EQ(decisions.size(), 1u);
  EXPECT_TRUE(DecisionsFor({SnapshotStored{decisions[0].snapshot}}).empty());
}

TEST_F(LoadInPlace, ASecondLoadDoesNotBeginDuringTheFirst) {
  BeginLoad();
  EXPECT_FALSE(DecisionsFor(SuddenSnapshotFor("n3")).at(0).should_load);
}

TEST_F(LoadInPlace, TheFailureOfAnotherSnapshotDoesNotEndTheLoad) {
  BeginLoad();
  cluster_.DeliverTogether("n3", {SnapshotReceived{raft::Snapshot(), nullptr, "damaged"}});
  EXPECT_FALSE(Loader().must_restart());
}

TEST_F(LoadInPlace, TheNodeAbandonsItsOwnSnapshotAndBeginsNoneWithoutKeys) {
  cluster_.disk("n1").delays_slice_acks = true;
  Set("large", JsonString(std::string(100'000, 'v')));
  const Server& node = cluster_.node("n1");
  ASSERT_TRUE(node.machine().is_snapshotting());
  const raft::Snapshot old = *node.raft().snapshot();
  cluster_.DeliverTogether("n1", SuddenSnapshotFor("n1"));
  ASSERT_FALSE(node.has_keys());
  // This makes a new snapshot due.
  cluster_.DeliverTogether("n1", {SnapshotChunkRead{{old, 0, ""}, true}});
  cluster_.AdvanceTime(100);
  EXPECT_EQ(node.raft().snapshot(), old);
}

TEST_F(LoadInPlace, FeedsEndAndNoneBeginsDuringTheLoad) {
  const protocol::FeedRequest request{.since = CurrentPosition()};
  const int64_t feed = cluster_.Send("n3", request);
  cluster_.DeliverTogether("n3", SuddenSnapshotFor("n3"));
  ExpectUnavailable(AwaitReply(feed, 0), protocol::Reason::kCancelled);
  ExpectUnavailable(cluster_.Ask("n3", protocol::FeedRequest()), protocol::Reason::kBehind);
}

TEST_F(LoadInPlace, AWaitingWatcherDoesNotSleepThroughTheLoad) {
  const protocol::ReadBounds bounds = StalenessWithin(60'000, protocol::IfBehind::kFail);
  const int64_t watch =
      cluster_.Send("n1", ChangesRequestFor("", CurrentPosition(), 60'000, bounds));
  cluster_.AdvanceTime(100);
  cluster_.DeliverTogether("n1", SuddenSnapshotFor("n1"));
  ExpectUnavailable(AwaitReply(watch, 0), protocol::Reason::kBehind);
}

TEST_F(LoadInPlace, AReadThatAlreadyWaitsNeedsTheSnapshotToo) {
  protocol::RywReadRequest read = GetWithBounds(StalenessWithin(1'000, protocol::IfBehind::kWait));
  read.max_wait = Duration::Millis(100);
  const int64_t asked = cluster_.Send("n3", read);
  cluster_.DeliverTogether("n3", SuddenSnapshotFor("n3"));
  ExpectUnavailable(AwaitReply(asked), protocol::Reason::kBehind);
}

TEST_F(LoadInPlace, ASessionProvesNoReadWithoutKeys) {
  protocol::Session token = CurrentPosition();
  CutOffLeader();
  cluster_.Send("n1", protocol::WriteRequest{protocol::Write{"y", "1"}});
  token.index = Log("n1").last_index().value();
  cluster_.DeliverTogether("n1", SuddenSnapshotFor("n1", Log("n1").last_position()));
  const protocol::RywReadRequest read = GetWithBounds({.if_behind = protocol::IfBehind::kFail});
  ExpectUnavailable(cluster_.AskInSession("n1", read, token).body, protocol::Reason::kBehind);
}

TEST_F(LoadInPlace, TheHistoryIsEmptyDuringTheLoad) {
  BeginLoad();
  cluster_.DeliverTogether("n3", {ChangeHistoryLimit{1}});
  EndLoad();
  EXPECT_TRUE(CatchesUp());
}

TEST_F(LoadInPlace, ReadsAreNotComparedWithTheDroppedKeys) {
  BeginLoad();
  EXPECT_EQ(ValueOf(cluster_.Ask("n3", RywGet())), "1");
  const int64_t waiting =
      cluster_.Send("n3", GetWithBounds({.if_behind = protocol::IfBehind::kWait}));
  EndLoad();
  EXPECT_EQ(ValueOf(AwaitReply(waiting)), "1");
  EXPECT_EQ(Loader().read_counters().stale_reads_prevented, 0u);
}

TEST_F(LoadInPlace, EntriesThatAreCommittedDuringTheLoadAreNotApplied) {
  CutOffLeader();
  cluster_.Send("n1", Put("2"));
  cluster_.DeliverTogether("n1", SuddenSnapshotFor("n1"));
  const Server& node = cluster_.node("n1");
  const raft::LogPosition last = Log("n1").last_position();
  const raft::AppendEntries commit{node.raft().term(), last, {}, last.index};
  cluster_.Deliver("n1", {cluster_.node("n2").raft().HeaderFor("n1"), raft::Body(commit)});
  ASSERT_EQ(node.raft().commit_index(), last.index);
  EXPECT_LT(node.applied_index(), last.index);
}

TEST_F(LoadInPlace, AFormerLeaderDoesNotServePostponedReadsWithoutKeys) {
  cluster_.Write("n1", "x", std::string(900'000, '1'));
  std::vector<Input> inputs = SuddenSnapshotFor("n1");
  for (uint64_t number = 1; number <= 5; ++number) {
    inputs.insert(inputs.begin(), PeerMessage{cluster_.node("n2").raft().HeaderFor("n1"),
                                              PeerRequest{1, number, ForwardRead{"x"}}});
  }
  int served = 0;
  cluster_.on_send = [&](const PeerMessage& message) {
    served += IsPeerReply<ReadAnswer>(message);
  };
  cluster_.DeliverTogether("n1", inputs);
  cluster_.AdvanceTime(10);
  EXPECT_EQ(served, 2) << "as many as one step answers";
}

TEST_F(LoadInPlace, TheLeaderDoesNotRetainItsLogForALoadingNodeThatIsSilent) {
  BeginLoad();
  WriteUntilSnapshot();
  cluster_.Kill("n3");
  cluster_.AdvanceTime(60'000);
  const raft::Raft& leader = cluster_.node("n1").raft();
  EXPECT_EQ(leader.disk_log_base(), std::min(leader.snapshot_index(), leader.log().base().index));
}

using WithBackpressure = Queries;

TEST_F(WithBackpressure, ALeaderDelaysDirectAndForwardedWritesButServesReads) {
  cluster_.Write("n2", "x", "1");
  cluster_.DeliverTogether("n1", {Backpressure{true}});
  const int64_t own = cluster_.Send("n1", Put("2"));
  const int64_t forwarded = cluster_.Send("n2", Put("2"));
  cluster_.AdvanceTime(2'000);
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "1");
  cluster_.DeliverTogether("n1", {Backpressure{false}});
  EXPECT_GT(CommitIndexOf(AwaitReply(own, 10)), 0u);
  EXPECT_GT(CommitIndexOf(AwaitReply(forwarded, 10)), 0u);
}

TEST_F(WithBackpressure, AFollowerStopsAppendingWithoutBlockingCommitsOnOtherNodes) {
  cluster_.DeliverTogether("n3", {Backpressure{true}});
  const Index written(CommitIndexOf(cluster_.Write("n1", "x", "1")));
  cluster_.AdvanceTime(1'000);
  EXPECT_LT(Log("n3").last_index(), written);
  cluster_.DeliverTogether("n3", {Backpressure{false}});
  EXPECT_TRUE(
      cluster_.AdvanceUntil([&] { return cluster_.node("n3").applied_index() >= written; }, 500));
}

}  // namespace
}  // namespace tidemark::server::testing
