// Tests virtual and real worlds with fake nodes.
#include "cluster/world.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/real_world.h"
#include "cluster/temp_dir.h"
#include "cluster/testing/fake_node_path.h"
#include "cluster/virtual_world.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cluster {
namespace {

using Strings = std::vector<std::string>;

constexpr Duration kLong = Duration::Millis(120'000);  // only against a hang

WorldOptions ThreeNodes() {
  WorldOptions options;
  options.node_names = {"n1", "n2", "n3"};
  options.command = {FakeNodePath()};
  options.timeout = kLong;
  return options;
}

std::string Request(const std::string& to, std::string_view body) {
  return Concat(R"({"src": "c1", "dest": ")", to, R"(", "body": )", body, "}");
}

std::string Ask(const std::string& from, const std::string& peer) {
  return Request(from, Concat(R"({"type": "ask", "msg_id": 1, "peer": ")", peer, R"("})"));
}

class Cluster {
 public:
  explicit Cluster(std::unique_ptr<World> world) : world_(std::move(world)) {
    EXPECT_EQ(world_->StartAndInit({"n1", "n2", "n3"}), absl::OkStatus());
  }
  static Cluster Virtual(WorldOptions options = ThreeNodes()) {
    return Cluster(std::make_unique<VirtualWorld>(std::move(options)));
  }
  static Cluster Real(WorldOptions options = ThreeNodes()) {
    return Cluster(std::make_unique<RealWorld>(std::move(options)));
  }

  World* operator->() { return world_.get(); }

  void Send(const std::string& to, const std::string& line) {
    EXPECT_EQ(world_->Send(to, line), absl::OkStatus());
  }
  // Returns the next thing that is seen: "n1→c1 ask_ok at 2", "n1 exited …", or "nothing".
  std::string Next(Duration span = kLong) {
    const absl::Status polled = world_->AwaitOutput(span);  // at once if something was seen already
    EXPECT_EQ(polled, absl::OkStatus());
    if (world_->outputs().empty()) return "nothing";
    NodeOutput seen = world_->outputs().front();
    world_->outputs().pop_front();
    if (const auto* line = std::get_if<OutputLine>(&seen)) return line->text;
    const auto& exit = std::get<NodeExit>(seen);
    return Concat(exit.node, " ", exit.status.ToString());
  }
  // The same, but from `part` on, if `part` occurs in it.
  std::string NextFrom(std::string_view part, Duration span = kLong) {
    const std::string next = Next(span);
    const size_t at = next.find(part);
    return at == std::string::npos ? next : next.substr(at);
  }
  int64_t NowMs() const { return world_->Now().us / 1000; }

 private:
  std::unique_ptr<World> world_;
};

TEST(VirtualWorld, AQuestionTakesTwoDelays) {
  Cluster cluster = Cluster::Virtual();
  cluster.Send("n1", Ask("n1", "n2"));
  EXPECT_EQ(cluster.NextFrom("answered_by"), R"(answered_by": "n2", "at_ms": 2}})");
  EXPECT_EQ(cluster.NowMs(), 2);
}

TEST(VirtualWorld, NothingTakesAllTheTimeThereIs) {
  Cluster cluster = Cluster::Virtual();
  EXPECT_EQ(cluster.Next(Duration::Millis(1234)), "nothing");
  EXPECT_EQ(cluster.NowMs(), 1234);
}

TEST(VirtualWorld, ANodeThatDoesNotFollowTheClockCanBeKilled) {
  auto world = std::make_unique<VirtualWorld>(ThreeNodes());
  world->KillOnClockViolation();
  Cluster cluster(std::move(world));
  cluster.Send(
      "n1", Request("n1", R"({"type": "say", "line": )"
                          R"("{\"src\": \"n1\", \"dest\": \"harness\", \"body\": {\"a\": 1}}"})"));
  EXPECT_EQ(cluster.Next(), "n1 was killed by signal 9 (Killed)");
  cluster.Send("n2", Ask("n2", "n3"));
  EXPECT_EQ(cluster.NextFrom("answered_by"), R"(answered_by": "n3", "at_ms": 2}})");
}

TEST(VirtualWorld, RepliesAreThereWhenSendReturns) {
  Cluster cluster = Cluster::Virtual();
  cluster.Send("n1", Request("n1", R"({"type": "echo", "msg_id": 1, "echo": 5})"));
  ASSERT_EQ(cluster->outputs().size(), 1u);
  EXPECT_EQ(cluster.Next(),
            R"({"src": "n1", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1, )"
            R"("msg_id": 1, "echo": 5}})");
}

TEST(VirtualWorld, DeadlinesComeWhenTheyAreDueAndNotBefore) {
  Cluster cluster = Cluster::Virtual();
  cluster.Send("n1", Request("n1", R"({"type": "remind", "msg_id": 1, "ms": 50})"));
  EXPECT_EQ(cluster.Next(Duration::Millis(49)), "nothing");
  EXPECT_EQ(cluster.NextFrom("at_ms", Duration::Millis(1)), R"(at_ms": 50}})");
  EXPECT_EQ(cluster.NowMs(), 50);
}

TEST(VirtualWorld, AtOneMomentNodesActInTheOrderOfNames) {
  Cluster cluster = Cluster::Virtual();
  for (const char* node : {"n3", "n1", "n2"}) {
    cluster.Send(node, Request(node, R"({"type": "remind", "msg_id": 1, "ms": 5})"));
  }
  for (const char* node : {"n1", "n2", "n3"}) {
    EXPECT_EQ(cluster.Next().substr(0, 12), Concat(R"({"src": ")", node, "\""));
  }
}

TEST(VirtualWorld, ANodesClockStartsWithIt) {
  Cluster cluster = Cluster::Virtual();
  EXPECT_EQ(cluster->AdvanceTime(Duration::Millis(1000)), absl::OkStatus());
  EXPECT_EQ(cluster->Restart("n1", World::RestartData::kWipe), absl::OkStatus());
  EXPECT_EQ(cluster->Init("n1"), absl::OkStatus());
  cluster.Send("n1", Request("n1", R"({"type": "remind", "msg_id": 1, "ms": 7})"));
  EXPECT_EQ(cluster.NextFrom("at_ms"), R"(at_ms": 7}})");
  EXPECT_EQ(cluster.NowMs(), 1007);
}

TEST(VirtualWorld, EachStartHasASeedOfItsOwnAndTheSameEachTime) {
  auto seeds = [] {
    Cluster cluster = Cluster::Virtual();
    Strings found;
    const std::string start = R"({"type": "start", "msg_id": 1})";
    for (const char* node : {"n1", "n2"}) {
      cluster.Send(node, Request(node, start));
      found.push_back(cluster.NextFrom("seed"));
    }
    EXPECT_EQ(cluster->Restart("n1", World::RestartData::kKeep), absl::OkStatus());
    EXPECT_EQ(cluster->Init("n1"), absl::OkStatus());
    cluster.Send("n1", Request("n1", start));
    found.push_back(cluster.NextFrom("seed"));
    return found;
  };
  const Strings once = seeds();
  EXPECT_NE(once[0], once[1]);
  EXPECT_NE(once[0], once[2]);
  EXPECT_EQ(once, seeds());
}

TEST(VirtualWorld, APartitionSilencesAndHealingHelps) {
  Cluster cluster = Cluster::Virtual();
  ASSERT_EQ(cluster->Inject(Partition{{{"n1"}, {"n2", "n3"}}}), absl::OkStatus());
  cluster.Send("n1", Ask("n1", "n2"));
  EXPECT_EQ(cluster.Next(Duration::Millis(100)), "nothing");
  ASSERT_EQ(cluster->Inject(Heal{}), absl::OkStatus());
  cluster.Send("n1", Ask("n1", "n2"));
  EXPECT_EQ(cluster.NextFrom("at_ms"), R"(at_ms": 102}})");
}

TEST(VirtualWorld, WhatIsSentToTheDeadIsLost) {
  Cluster cluster = Cluster::Virtual();
  EXPECT_EQ(cluster->Kill("n2"), absl::OkStatus());
  cluster.Send("n1", Ask("n1", "n2"));
  EXPECT_EQ(cluster.Next(Duration::Millis(100)), "nothing");
  EXPECT_TRUE(absl::IsFailedPrecondition(cluster->Send("n2", "{}")));
  EXPECT_TRUE(absl::IsFailedPrecondition(cluster->Kill("n2")));
}

TEST(VirtualWorld, WhatTheDeadHaveSentArrives) {
  Cluster cluster = Cluster::Virtual();
  cluster.Send("n1", Ask("n1", "n2"));
  EXPECT_EQ(cluster->AdvanceTime(Duration::Millis(1)), absl::OkStatus());
  EXPECT_EQ(cluster->Kill("n2"), absl::OkStatus());
  EXPECT_EQ(cluster.NextFrom("answered_by"), R"(answered_by": "n2", "at_ms": 2}})");
}

TEST(VirtualWorld, DataSurvivesARestartUnlessItIsWiped) {
  auto dir = TempDir::Create();
  ASSERT_TRUE(dir.ok());
  WorldOptions options = ThreeNodes();
  options.data_dir = dir->path();
  Cluster cluster = Cluster::Virtual(options);
  auto starts = [&cluster] {
    cluster.Send("n1", Request("n1", R"({"type": "start", "msg_id": 1})"));
    return cluster.NextFrom("starts");
  };
  EXPECT_EQ(starts(), R"(starts": 1, "args": []}})");
  EXPECT_EQ(cluster->Restart("n1", World::RestartData::kKeep), absl::OkStatus());
  EXPECT_EQ(cluster->Init("n1"), absl::OkStatus());
  EXPECT_EQ(starts(), R"(starts": 2, "args": []}})");
  EXPECT_EQ(cluster->Restart("n1", World::RestartData::kWipe), absl::OkStatus());
  EXPECT_EQ(cluster->Init("n1"), absl::OkStatus());
  EXPECT_EQ(starts(), R"(starts": 1, "args": []}})");
}

TEST(VirtualWorld, AnExitIsSeenBehindTheFatalMessage) {
  Cluster cluster = Cluster::Virtual();
  const std::string say = R"({"type": "say", "msg_id": 1, "line": "farewell"})";
  cluster.Send("n1", Concat(Request("n1", say), "\n",
                            Request("n1", R"({"type": "exit", "msg_id": 2, "status": 3})")));
  EXPECT_EQ(cluster.Next(), "farewell");
  EXPECT_EQ(cluster.Next(), "n1 exited with status 3");
  EXPECT_FALSE(cluster->IsRunning("n1"));
}

TEST(VirtualWorld, AtTheEndOfItsInputANodeExits) {
  Cluster cluster = Cluster::Virtual();
  EXPECT_EQ(cluster->CloseStdin("n2"), absl::OkStatus());
  EXPECT_EQ(cluster.Next(), "n2 exited with status 0");
}

TEST(VirtualWorld, ANodeThatHangsIsAnError) {
  WorldOptions options = ThreeNodes();
  options.timeout = Duration::Millis(50);
  // It hangs from its start, because a busy machine may delay any answer beyond so short a timeout.
  options.command = {"sh", "-c", "while read line; do :; done"};
  VirtualWorld world(options);
  absl::Status status = world.StartAndInit({"n1"});
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_NE(std::string(status.message()).find("said nothing"), std::string::npos) << status;
}

TEST(VirtualWorld, AProgramWithoutAVirtualClockIsAnError) {
  WorldOptions options = ThreeNodes();
  options.command = {"sh", "-c",
                     R"(read line; echo '{"src": "n1", "dest": "harness", "body": )"
                     R"({"type": "error", "in_reply_to": 1, "code": 10}}'; cat)"};
  VirtualWorld world(options);
  absl::Status status = world.StartAndInit({"n1"});
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_NE(std::string(status.message()).find("virtual clock"), std::string::npos) << status;
}

TEST(VirtualWorld, TenMebibytesOfOutputDoNotDeadlock) {
  Cluster cluster = Cluster::Virtual();
  cluster.Send("n1", Request("n1", R"({"type": "flood", "msg_id": 1, "lines": 10240, )"
                                   R"("bytes": 1000})"));
  EXPECT_EQ(cluster->outputs().size(), 10241u);
}

TEST(VirtualWorld, ShowsPeersOnRequest) {
  Cluster cluster = Cluster::Virtual();
  cluster->set_shows_peer_messages(true);
  cluster.Send("n1", Ask("n1", "n2"));
  EXPECT_NE(cluster.Next().find(R"("question")"), std::string::npos);
  EXPECT_NE(cluster.Next().find(R"("answer")"), std::string::npos);
  EXPECT_NE(cluster.Next().find(R"("ask_ok")"), std::string::npos);
}

TEST(VirtualWorld, RunsThousandsOfEventsTheSameWayTwice) {
  auto run = [] {
    Cluster cluster = Cluster::Virtual();
    for (const char* node : {"n1", "n2", "n3"}) {
      cluster.Send(node, Request(node, R"({"type": "gossip", "msg_id": 1, "every_ms": 7})"));
    }
    cluster->set_shows_peer_messages(true);
    EXPECT_EQ(cluster->AdvanceTime(Duration::Millis(1000)), absl::OkStatus());
    Strings lines;
    for (const NodeOutput& seen : cluster->TakeOutputs()) {
      const OutputLine& line = std::get<OutputLine>(seen);
      lines.push_back(Concat(line.time.us, " ", line.text));
    }
    return lines;
  };
  const Strings once = run();
  EXPECT_EQ(once.size(), 3u + 2u * 3u * 142u);
  EXPECT_EQ(once, run());
}

TEST(World, RefusesAStrangersName) {
  VirtualWorld world(ThreeNodes());
  EXPECT_TRUE(absl::IsInvalidArgument(world.Start("n4")));
  EXPECT_TRUE(absl::IsFailedPrecondition(world.Restart("n1", World::RestartData::kKeep)));
}

TEST(World, SaysWhatCameInsteadOfInitOk) {
  WorldOptions options = ThreeNodes();
  options.command = {"sh", "-c", "echo hello; cat"};
  options.timeout = kLong;
  RealWorld world(options);
  absl::Status status = world.StartAndInit({"n1"});
  EXPECT_NE(std::string(status.message()).find("hello"), std::string::npos) << status;
}

TEST(RealWorld, DeliversBetweenNodes) {
  Cluster cluster = Cluster::Real();
  cluster.Send("n1", Ask("n1", "n3"));
  EXPECT_EQ(cluster.NextFrom("answered_by").substr(0, 19), R"(answered_by": "n3",)");
  EXPECT_GE(cluster.NowMs(), 2);
}

// n1 asks n2 before it answers its own init. By then, n2 must have got its init.
TEST(RealWorld, InitIsTheFirstThingThatANodeGets) {
  WorldOptions options;
  options.node_names = {"n1", "n2"};
  options.command = {"/bin/sh", "-c", R"(
    say() { printf '{"src": "%s", "dest": "%s", "body": {"type": "%s", "in_reply_to": 1}}\n' $*; }
    read -r first
    case "$first" in
      *'"node_id": "n1"'*) say n1 n2 ask; read -r answer; say n1 c0 init_ok;;
      *'"node_id": "n2"'*) say n2 c0 init_ok; read -r question; say n2 n1 answer;;
    esac
    read -r more)"};
  EXPECT_EQ(RealWorld(options).StartAndInit({"n1", "n2"}), absl::OkStatus());
}

// n1 speaks to n2 at once. n2 repeats to the client what it reads.
TEST(RealWorld, ANodeHearsItsPeersOnlyAfterItsFirstAnswer) {
  WorldOptions options;
  options.node_names = {"n1", "n2"};
  options.message_delay = Duration();
  options.holds_messages_until_init = true;
  options.command = {"/bin/sh", "-c", R"(
    [ "$0" = n2 ] || printf '{"src": "n1", "dest": "%s", "body": {}}\n' n2 c1
    while read -r line; do echo "read $line"; done)"};
  RealWorld world(options);
  ASSERT_EQ(world.Start("n2", {"n2"}), absl::OkStatus());
  ASSERT_EQ(world.Start("n1", {"n1"}), absl::OkStatus());
  const auto next = [&] {
    EXPECT_EQ(world.AwaitOutput(kLong), absl::OkStatus());
    const std::vector<NodeOutput> seen = world.TakeOutputs();
    return seen.empty() ? "" : std::get<OutputLine>(seen[0]).text;
  };
  next();
  ASSERT_EQ(world.AdvanceTime(Duration()), absl::OkStatus());
  ASSERT_EQ(world.Send("n2", "init"), absl::OkStatus());
  EXPECT_EQ(next(), "read init");
  EXPECT_EQ(next(), R"(read {"src": "n1", "dest": "n2", "body": {}})");
}

TEST(VirtualWorld, GivesUpOnANodeThatKeepsTalkingButIgnoresTheClock) {
  WorldOptions options;
  options.node_names = {"n1"};
  options.timeout = Duration::Millis(100);
  options.command = {"/bin/sh", "-c", "while :; do echo heartbeat; done"};
  EXPECT_TRUE(absl::IsUnavailable(VirtualWorld(options).StartAndInit({"n1"})));
}

TEST(RealWorld, APartitionSilencesAndHealingHelps) {
  Cluster cluster = Cluster::Real();
  ASSERT_EQ(cluster->Inject(Partition{{{"n1"}}}), absl::OkStatus());
  cluster.Send("n1", Ask("n1", "n2"));
  EXPECT_EQ(cluster.Next(Duration::Millis(30)), "nothing");
  ASSERT_EQ(cluster->Inject(Heal{}), absl::OkStatus());
  cluster.Send("n1", Ask("n1", "n2"));
  EXPECT_NE(cluster.Next(), "nothing");
}

TEST(RealWorld, SeesAnExit) {
  Cluster cluster = Cluster::Real();
  cluster.Send("n2", Request("n2", R"({"type": "exit", "status": 4})"));
  EXPECT_EQ(cluster.Next(), "n2 exited with status 4");
  EXPECT_EQ(cluster->Restart("n2", World::RestartData::kKeep), absl::OkStatus());
  EXPECT_EQ(cluster->Init("n2"), absl::OkStatus());
}

// Returns what is reported if the shell runs `script` as the node, and has `timeout_ms` for it.
std::string ReportOfInit(const std::string& script, int64_t timeout_ms) {
  WorldOptions options;
  options.node_names = {"n1"};
  options.command = {"/bin/sh", "-c", script};
  options.timeout = Duration::Millis(timeout_ms);
  return std::string(RealWorld(options).StartAndInit({"n1"}).message());
}

TEST(RealWorld, TellsHowAnAnswerToInitIsNotSeen) {
  const std::string_view buffered =
      "n1 did not answer init. If it printed init_ok, it must also flush its output";
  EXPECT_EQ(ReportOfInit("read -r init; read -r more", 10), buffered);
  std::string report(buffered);
  for (int64_t ms = 50; report == buffered && ms < 20'000; ms *= 2) {  // until the shell is faster
    report = ReportOfInit("read -r init; printf '{init_ok}'; read -r more", ms);
  }
  EXPECT_EQ(report, "n1 did not answer init, but printed this without a newline: {init_ok}");
}

TEST(RealWorld, TimePassesWhileANodeIsPaused) {
  WorldOptions options = ThreeNodes();
  RealWorld world(options);
  ASSERT_EQ(world.StartAndInit({"n1"}), absl::OkStatus());
  ASSERT_EQ(world.Pause("n1"), absl::OkStatus());
  ASSERT_EQ(world.Send("n1", Request("n1", R"({"type": "echo", "msg_id": 1, "echo": 1})")),
            absl::OkStatus());
  ASSERT_EQ(world.Resume("n1"), absl::OkStatus());
  ASSERT_EQ(world.AwaitOutput(kLong), absl::OkStatus());
  EXPECT_EQ(world.TakeOutputs().size(), 1u);
}

}  // namespace
}  // namespace tidemark::cluster
