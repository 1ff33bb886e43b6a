// Lifetimes keep running through an outage, and end no earlier because of it
// (docs/internals/consensus.md, expiry through an outage).
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/server/testing/sessions.h"

namespace tidemark::server::testing {
namespace {

constexpr uint64_t kNewYear2027Us = uint64_t{1'798'761'600} * 1'000'000;
constexpr int64_t kYearMs = int64_t{365} * 86'400'000;

class Outages : public Sessions {
 protected:
  explicit Outages(std::vector<NodeId> node_ids = {"n1", "n2", "n3"})
      : Sessions(
            Cluster::Setup{.node_ids = std::move(node_ids), .options = {.counts_outages = true}}) {
    cluster_.on_start = [this](const NodeId& node, StartParameters* parameters) {
      parameters->time_of_day_us = TimeOfDayAt(node);
      parameters->log_written_by_us = log_written_by_us_[node];
    };
  }

  static protocol::RequestBody Expiring(uint64_t ttl_ms, const std::string& key = "x") {
    return protocol::WriteRequest{protocol::Write{key, "1", {}, ttl_ms}, {}};
  }
  bool IsMissing(const NodeId& node, const std::string& key = "x") {
    const protocol::ReplyBody reply = cluster_.Read(node, key);
    if (std::holds_alternative<protocol::ReadOk>(reply)) return false;
    EXPECT_EQ(AsError(reply).code, protocol::ErrorCode::kKeyMissing) << AsError(reply).text;
    return true;
  }

  uint64_t TimeOfDayAt(const NodeId& node) {
    return kNewYear2027Us + static_cast<uint64_t>(cluster_.now_ms() + clock_error_ms_[node]) * 1000;
  }
  void Stop(const std::vector<NodeId>& nodes) {
    for (const NodeId& node : nodes) {
      log_written_by_us_[node] = TimeOfDayAt(node);
      cluster_.Kill(node);
    }
  }
  void Start(const std::vector<NodeId>& nodes) {
    for (const NodeId& node : nodes) cluster_.Restart(node);
    ConnectAndElectFirst(nodes);
  }
  void ConnectAndElectFirst(const std::vector<NodeId>& nodes) {
    for (const NodeId& node : nodes) {
      for (const NodeId& peer : nodes) {
        if (peer != node) ReportClock(peer, node);
      }
    }
    cluster_.should_drop = [first = nodes.front()](const PeerMessage& message) {
      return RaftMessageIn<raft::RequestVote>(message) && message.header.from.id != first;
    };
    ASSERT_TRUE(cluster_.AdvanceUntil([&] { return cluster_.leader() == nodes.front(); }));
  }
  void ReportClock(const NodeId& from, const NodeId& to) {
    const Time written_by = cluster_.node(from).log_written_by().value();
    const int64_t log_age_us = std::max<int64_t>(0, cluster_.now_ms() * 1000 - written_by.us);
    const ClockReport report{TimeOfDayAt(from), static_cast<uint64_t>(log_age_us)};
    cluster_.DeliverTogether(to, {PeerConnected{.peer = {.node = cluster_.node(from).raft().self()},
                                                .clock_report = report}});
  }

  std::map<NodeId, int64_t> clock_error_ms_;
  std::map<NodeId, uint64_t> log_written_by_us_;
};

TEST_F(Outages, AnElectionDoesNotExtendALifetime) {
  const int64_t sent = cluster_.now_ms();
  cluster_.Ask("n1", Expiring(5'000));
  cluster_.AdvanceTime(900);
  cluster_.Kill("n1");
  const NodeId successor = AwaitSuccessor();
  cluster_.AdvanceUntil([&] { return !cluster_.node(successor).machine().Get("x"); });
  EXPECT_GE(cluster_.now_ms() - sent, 5'000);
  EXPECT_LE(cluster_.now_ms() - sent, 5'050);
}

TEST_F(Outages, ReadsThatHaveWaitedForALeaderMissTheKey) {
  cluster_.Ask("n1", Expiring(2'000));
  cluster_.Partition({{"n1"}, {"n2"}, {"n3"}});
  cluster_.AdvanceTime(4'000);
  const protocol::RywReadRequest bounded{
      .key = "x", .prefer_follower = true, .bounds = {.max_staleness = Duration::Millis(1'000)}};
  std::vector<int64_t> reads;
  for (const char* node : {"n1", "n2", "n3"}) {
    reads.push_back(cluster_.Send(node, Get()));
    reads.push_back(cluster_.Send(node, bounded));
  }
  cluster_.Heal();
  cluster_.AdvanceTime(5'000);
  for (const int64_t read : reads) {
    ASSERT_NE(cluster_.FindReplyBody(read), nullptr);
    EXPECT_EQ(AsError(*cluster_.FindReplyBody(read)).code, protocol::ErrorCode::kKeyMissing);
  }
}

TEST_F(Outages, AWriteFindsALockFreeBehindThousandsOfDueKeys) {
  for (int i = 0; i < 3'500; ++i) cluster_.Send("n1", Expiring(2'000, std::to_string(i)));
  cluster_.AdvanceTime(100);
  cluster_.Ask("n1", Expiring(2'000));
  cluster_.AdvanceTime(100);
  cluster_.Partition({{"n1"}, {"n2"}, {"n3"}});
  cluster_.AdvanceTime(4'000);
  cluster_.Heal();
  const protocol::WriteRequest take{protocol::Write{"x", "2", {.index = 0}}, {}};
  EXPECT_NE(CommitIndexOf(cluster_.Ask("n2", take)), 0u);
}

TEST_F(Outages, OneEventCountsTheKeysThatAnOutageHasExpired) {
  std::vector<KeysExpiredInOutage> reports;
  cluster_.on_output = [&](const Output& out) {
    for (const Event& event : out.events) {
      if (const auto* report = std::get_if<KeysExpiredInOutage>(&event)) reports.push_back(*report);
    }
  };
  for (int i = 0; i < 2'500; ++i) cluster_.Send("n1", Expiring(30'000, std::to_string(i)));
  cluster_.Ask("n1", Expiring(600'000));
  cluster_.AdvanceTime(100);
  // The first outage expires no key.
  for (const int64_t outage_ms : {5'000, 60'000}) {
    Stop({"n1", "n2", "n3"});
    cluster_.AdvanceTime(outage_ms);
    Start({"n1", "n2", "n3"});
    EXPECT_FALSE(IsMissing("n1"));
    cluster_.AdvanceTime(100);
  }
  cluster_.on_output = nullptr;
  ASSERT_EQ(reports.size(), 1u);
  EXPECT_EQ(reports[0].key_count, 2'500u);
  EXPECT_NEAR(reports[0].length.ToMillis(), 60'000, 2'000);
}

TEST_F(Outages, AFollowerThatHasHungDatesOldEntriesBeforeItsHang) {
  cluster_.Ask("n1", Expiring(3'000));
  cluster_.AdvanceTime(900);  // the next tick is due before the leader steps down
  cluster_.Pause("n2");
  cluster_.Pause("n3");
  cluster_.Send("n1", Expiring(60'000, "y"));
  cluster_.AdvanceTime(7'000);
  cluster_.Kill("n1");
  cluster_.Resume("n2");
  cluster_.Resume("n3");
  EXPECT_TRUE(IsMissing("n2"));
  EXPECT_FALSE(IsMissing("n2", "y"));
}

TEST_F(Outages, AFollowerThatHasHungConfirmsTheOutageOfARestartedLeader) {
  Stop({"n3"});
  cluster_.Ask("n1", Expiring(5'000));
  cluster_.AdvanceTime(100);
  cluster_.Pause("n2");
  cluster_.Send("n1", Expiring(60'000, "y"));
  cluster_.AdvanceTime(100);
  Stop({"n1"});
  cluster_.AdvanceTime(10'000);
  cluster_.Resume("n2");
  cluster_.Restart("n1");
  ConnectAndElectFirst({"n1", "n2"});
  EXPECT_TRUE(IsMissing("n1"));
  EXPECT_FALSE(IsMissing("n1", "y"));
}

TEST_F(Outages, AFollowerThatHasHungDoesNotDateAWriteByATickOfKeysThatAreGone) {
  clock_error_ms_["n1"] = -60'000;
  cluster_.Ask("n1", Expiring(100, "y"));
  cluster_.AdvanceTime(1'000);
  cluster_.Pause("n2");
  cluster_.AdvanceTime(60'000);
  Stop({"n3"});
  cluster_.Send("n1", Expiring(30'000));
  cluster_.AdvanceTime(100);
  Stop({"n1"});
  clock_error_ms_["n1"] = 0;
  cluster_.Resume("n2");
  cluster_.Restart("n1");
  ConnectAndElectFirst({"n1", "n2"});
  EXPECT_FALSE(IsMissing("n1"));
}

TEST_F(Outages, TimeBeforeAWriteDoesNotCountAgainstIt) {
  cluster_.AdvanceTime(60'000);
  // After its restart, the leader's first tick does not cover the idle time.
  Stop({"n1"});
  Start({"n1"});
  cluster_.should_drop = nullptr;
  cluster_.Ask("n1", Expiring(5'000));
  cluster_.AdvanceTime(100);
  cluster_.Kill("n1");
  EXPECT_FALSE(IsMissing(AwaitSuccessor()));
}

TEST_F(Outages, AWriteWithoutADeadlineYetCountsFromBeforeTheOutage) {
  cluster_.Ask("n1", Expiring(60'000, "y"));
  cluster_.Ask("n1", Expiring(2'000));
  ASSERT_NE(cluster_.node("n1").machine().first_index_without_deadline(), 0u);
  Stop({"n1", "n2", "n3"});
  cluster_.AdvanceTime(10'000);
  Start({"n1", "n2", "n3"});
  EXPECT_TRUE(IsMissing("n2"));
  EXPECT_FALSE(IsMissing("n2", "y"));
}

TEST_F(Outages, AClockThatIsAheadExpiresNoKeyEvenBesideAPeerWithAnOldLog) {
  Stop({"n3"});
  cluster_.AdvanceTime(120'000);
  cluster_.Ask("n1", Expiring(60'000));
  cluster_.AdvanceTime(100);
  Stop({"n1", "n2"});
  clock_error_ms_["n1"] = kYearMs;
  Start({"n1", "n3"});
  EXPECT_FALSE(IsMissing("n1"));
}

TEST_F(Outages, AClockThatWasBehindExpiresNoKey) {
  clock_error_ms_["n1"] = -86'400'000;
  cluster_.Ask("n1", Expiring(60'000));
  cluster_.AdvanceTime(100);
  Stop({"n1", "n2", "n3"});
  clock_error_ms_["n1"] = 0;
  Start({"n1", "n2"});
  EXPECT_FALSE(IsMissing("n1"));
}

TEST_F(Outages, AClockThatWasBehindExpiresNoKeyEvenBesideAPeerWithAnOldLog) {
  Stop({"n3"});
  cluster_.AdvanceTime(120'000);
  clock_error_ms_["n1"] = -3'600'000;
  cluster_.Ask("n1", Expiring(60'000));
  cluster_.AdvanceTime(100);
  Stop({"n1", "n2"});
  clock_error_ms_["n1"] = 0;
  Start({"n1", "n3"});
  EXPECT_FALSE(IsMissing("n1"));
}

TEST_F(Outages, TheTimeInWhichTheLeadersClockStoodStillDoesNotCountAgainstALaterWrite) {
  std::optional<PeerMessage> heartbeat;
  cluster_.on_send = [&](const PeerMessage& message) {
    if (RaftMessageIn<raft::AppendEntries>(message) && message.header.to.id == "n2")
      heartbeat = message;
  };
  const Index written(CommitIndexOf(cluster_.Ask("n1", Expiring(60'000, "y"))));
  cluster_.AdvanceTime(500);
  protocol::Command lock = kv::DecodeTrusted(
      std::get<raft::Payload>(cluster_.node("n2").raft().log().At(written)->body));
  ++lock.id.seq;
  lock.operation = protocol::Write{"x", "1", {}, 5'000};
  cluster_.Kill("n1");
  cluster_.Kill("n3");
  // The test goes on as n1, whose machine was paused.
  const auto append = [&](const protocol::Command& command) {
    const raft::Raft& n2 = cluster_.node("n2").raft();
    const raft::Entry entry{{n2.term(), n2.log().last_index().Next()}, kv::EncodeCommand(command)};
    PeerMessage message = heartbeat.value();
    message.body =
        raft::Body(raft::AppendEntries{.term = n2.term(),
                                       .prev = n2.log().last_position(),
                                       .entries = {std::make_shared<const raft::Entry>(entry)}});
    cluster_.DeliverTogether("n2", {std::move(message)});
    ASSERT_EQ(n2.log().last_index(), entry.position.index);
  };
  cluster_.AdvanceTime(15'000);
  append(lock);
  append({.operation = protocol::Tick{500}});
  cluster_.AdvanceTime(1'000);
  append({.operation = protocol::Tick{1'000}});
  cluster_.Restart("n3");
  EXPECT_FALSE(IsMissing("n2"));
}

TEST_F(Outages, TheTimeOfDayDoesNotCountWithoutAPeersReport) {
  cluster_.Ask("n1", Expiring(60'000));
  cluster_.AdvanceTime(100);
  Stop({"n1", "n2", "n3"});
  for (const char* node : {"n1", "n2", "n3"}) {
    clock_error_ms_[node] = kYearMs;
    cluster_.Restart(node);
  }
  EXPECT_FALSE(IsMissing("n1"));
}

TEST_F(Outages, ALeaderServesReadsAlthoughItsFollowersDisksTakeNoTick) {
  cluster_.Ask("n1", Expiring(2'000));
  cluster_.AdvanceTime(100);
  Stop({"n1", "n2", "n3"});
  cluster_.AdvanceTime(10'000);
  cluster_.disk("n2").free_bytes = raft::kReservedDiskBytes;
  Start({"n1", "n2"});
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "x")), "1");
}

// To n2, and by the time of n1's log, a lock that is delayed by 15 seconds looks the same as one
// that n1 takes after its clock has stood still for that long.
class OutagesAfterTheLeadersClockStoodStill : public Outages {
 protected:
  OutagesAfterTheLeadersClockStoodStill() {
    Stop({"n3"});
    cluster_.Ask("n1", Expiring(60'000, "y"));
    cluster_.AdvanceTime(100);
    cluster_.should_drop = [this](const PeerMessage& message) {
      if (message.header.to.id == "n2") delayed_.emplace_back(message);
      return true;
    };
    cluster_.Send("n1", Expiring(5'000));
    cluster_.AdvanceTime(100);
    Stop({"n1"});
    cluster_.should_drop = nullptr;
  }

  void HangFollower(int64_t ms) {
    cluster_.Pause("n2");
    cluster_.AdvanceTime(ms);
    cluster_.Resume("n2");
  }
  void DeliverLockAndRestartLeader() {
    cluster_.DeliverTogether("n2", std::move(delayed_));
    cluster_.Restart("n1");
    ConnectAndElectFirst({"n1", "n2"});
  }

  std::vector<Input> delayed_;
};

TEST_F(OutagesAfterTheLeadersClockStoodStill, AFollowerThatHungLongAgoDeniesTheOutage) {
  HangFollower(2'000);
  cluster_.AdvanceTime(13'000);
  DeliverLockAndRestartLeader();
  EXPECT_FALSE(IsMissing("n1"));
}

TEST_F(OutagesAfterTheLeadersClockStoodStill, AFollowerThatHasJustHungBrieflyDeniesTheOutage) {
  cluster_.AdvanceTime(13'000);
  HangFollower(2'000);
  DeliverLockAndRestartLeader();
  EXPECT_FALSE(IsMissing("n1"));
}

class OutagesOfASoleVoter : public Outages {
 protected:
  OutagesOfASoleVoter() : Outages({"n1"}) {
    cluster_.Ask("n1", Expiring(60'000, "y"));
    cluster_.Ask("n1", Expiring(2'000));
    cluster_.AdvanceTime(100);
  }
};

TEST_F(OutagesOfASoleVoter, ARestartCountsByTheTimeOfDay) {
  Stop({"n1"});
  cluster_.AdvanceTime(10'000);
  Start({"n1"});
  EXPECT_TRUE(IsMissing("n1"));
  EXPECT_FALSE(IsMissing("n1", "y"));
}

TEST_F(OutagesOfASoleVoter, ALogFrom1970ExpiresNoKey) {
  Stop({"n1"});
  log_written_by_us_["n1"] = 100'000'000;
  Start({"n1"});
  EXPECT_FALSE(IsMissing("n1"));
}

TEST_F(OutagesOfASoleVoter, TheFirstReadAfterASuspensionMissesTheKey) {
  cluster_.Pause("n1");
  cluster_.AdvanceTime(3'000);
  const int64_t read = cluster_.Send(
      "n1",
      protocol::RywReadRequest{.key = "x", .bounds = {.max_staleness = Duration::Millis(10)}});
  cluster_.Resume("n1");
  cluster_.AdvanceTime(100);
  ASSERT_NE(cluster_.FindReplyBody(read), nullptr);
  EXPECT_EQ(AsError(*cluster_.FindReplyBody(read)).code, protocol::ErrorCode::kKeyMissing);
}

TEST_F(OutagesOfASoleVoter, AFullDiskDelaysNoRead) {
  cluster_.disk("n1").free_bytes = 0;
  cluster_.Read("n1", "y");
  cluster_.Pause("n1");
  cluster_.AdvanceTime(10'000);
  cluster_.Resume("n1");
  const int64_t resumed = cluster_.now_ms();
  EXPECT_EQ(ValueOf(cluster_.Read("n1", "y")), "1");
  EXPECT_EQ(cluster_.now_ms(), resumed);
}

}  // namespace
}  // namespace tidemark::server::testing
