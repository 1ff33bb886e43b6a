// Tests a WaitingCaller with fake nodes, which say what a test tells them to say, and when.
#include "client_cli/calls/waiting_caller.h"

#include <signal.h>

#include <string>
#include <vector>

#include "client/describe.h"
#include "client/reply.h"
#include "client_cli/local/cluster_clock.h"
#include "client_cli/local/local_cluster.h"
#include "client_cli/local/local_nodes.h"
#include "client_cli/local/session_transcript.h"
#include "client_cli/terminal/prompt_loop.h"
#include "client_cli/terminal/signals.h"
#include "cluster/real_world.h"
#include "cluster/testing/fake_node_path.h"
#include "common/base/concat.h"
#include "common/base/time.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

const std::vector<std::string> kNodes = {"n1", "n2"};

cluster::WorldOptions Options() {
  cluster::WorldOptions options;
  options.node_names = kNodes;
  options.command = {cluster::FakeNodePath()};
  return options;
}

class WaitingCallerTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(world_.StartAndInit(kNodes).ok()); }

  uint64_t Start(size_t endpoint, std::string body, int64_t timeout_ms = 60'000) {
    const Duration timeout = Duration::Millis(timeout_ms);
    client::Call call;
    call.body = std::move(body);
    call.plan = {{endpoint}, caller_.Now() + timeout, timeout};
    return caller_.Start(std::move(call));
  }
  // A request that the node answers after this time.
  uint64_t Remind(size_t endpoint, int64_t ms) {
    return Start(endpoint,
                 Concat(R"({"type": "remind", "ms": )", ms, R"(, "echo": "", "as": "echo_ok"})"));
  }
  std::string ProblemOf(const client::CallResult& result) {
    return client::DescribeProblems(result.attempts, {kNodes, "is not running", "ended"});
  }

  cluster::RealWorld world_{Options()};
  Signals signals_;
  SessionTranscript transcript_{{}, nullptr};
  RealClusterClock pace_{&world_};
  LocalNodes nodes_{&world_, &pace_, kNodes, Duration::Millis(1), &transcript_};
  CallDriver calls_{&nodes_, kNodes.size()};
  PromptLoop prompt_loop_{&calls_, &signals_, /*interrupt_ends_session=*/true};
  WaitingCaller caller_{&calls_, &prompt_loop_};
};

TEST_F(WaitingCallerTest, ResultsCanBeAwaitedInAnyOrder) {
  const uint64_t slow = Remind(0, 30);
  const uint64_t quick = Start(1, R"({"type": "echo", "echo": "quick"})");
  EXPECT_EQ(client::StringField(caller_.Await(quick).attempts.reply->ParseBody(), "echo"), "quick");
  EXPECT_TRUE(caller_.Await(slow).attempts.has_final_reply);
}

TEST_F(WaitingCallerTest, ANodeThatEndsAnswersNoMore) {
  EXPECT_EQ(ProblemOf(caller_.Await(Start(0, R"({"type": "exit", "status": 3})"))),
            "n1 ended before it answered");
  EXPECT_EQ(nodes_.TakeExits().size(), 1u);
  EXPECT_EQ(ProblemOf(caller_.Await(Start(0, R"({"type": "echo"})"))), "n1 is not running");
}

TEST_F(WaitingCallerTest, AKilledNodeIsNotRunning) {
  EXPECT_TRUE(caller_.Await(Remind(0, 0)).attempts.has_final_reply);
  EXPECT_TRUE(nodes_.Kill("n1").ok());
  EXPECT_FALSE(nodes_.Kill("n1").ok());
  EXPECT_EQ(ProblemOf(caller_.Await(Remind(0, 0))), "n1 is not running");
  EXPECT_TRUE(nodes_.Restart("n1", cluster::World::RestartData::kKeep).ok());
  EXPECT_TRUE(caller_.Await(Remind(0, 0)).attempts.has_final_reply);
}

TEST_F(WaitingCallerTest, TheDeadlineEndsTheWait) {
  const Time before = caller_.Now();  // the call's own count begins after its deadline is set
  const client::CallResult result =
      caller_.Await(Start(0, R"({"type": "say", "line": "no answer"})", 5));
  EXPECT_GE(caller_.Now() - before, Duration::Millis(5));
  EXPECT_TRUE(ProblemOf(result).starts_with("n1 has not answered within "));
}

TEST_F(WaitingCallerTest, ASlowCallIsReportedOnce) {
  std::vector<size_t> slow;
  caller_.set_slow_call_callback([&](const std::vector<size_t>& endpoints) {
    slow.append_range(endpoints);
    // The callback may carry out calls itself.
    EXPECT_TRUE(
        caller_.Await(Start(1, R"({"type": "echo", "echo": "?"})")).attempts.has_final_reply);
  });
  caller_.Await(Remind(0, 10));
  EXPECT_TRUE(slow.empty());
  caller_.Await(Remind(0, 2200));
  EXPECT_EQ(slow, std::vector<size_t>{0});
}

TEST_F(WaitingCallerTest, AnInterruptWhileSlownessIsReportedEndsTheSlowCall) {
  caller_.set_slow_call_callback([&](const std::vector<size_t>&) {
    raise(SIGTERM);
    EXPECT_TRUE(caller_.Await(Remind(1, 60'000)).attempts.was_cancelled);
  });
  EXPECT_TRUE(caller_.Await(Remind(0, 60'000)).attempts.was_cancelled);
}

TEST_F(WaitingCallerTest, OnlyTheUnansweredRequestsOfTheCurrentCommandAreNamed) {
  for (const size_t endpoint : {0, 1}) {
    ASSERT_TRUE(caller_.Await(Remind(endpoint, 0)).attempts.has_final_reply);
  }
  Start(0, R"({"type": "earlier"})");
  nodes_.BeginCommand();
  EXPECT_EQ(nodes_.DescribeUnansweredRequests(), "");
  Start(0, R"({"type": "a"})");
  Start(0, R"({"type": "a"})");
  Start(1, R"({"type": "b"})");
  EXPECT_EQ(nodes_.DescribeUnansweredRequests(), "the requests `a` and `b`");
  EXPECT_EQ(nodes_.DescribeUnansweredRequests("n2"), "the request `b`");
  LocalCluster(&world_, &nodes_, &transcript_, kNodes, "", "", "", nullptr)
      .OnCommandTyped("the next command");
  EXPECT_EQ(nodes_.DescribeUnansweredRequests(), "");
}

TEST_F(WaitingCallerTest, TidemarksNodesAreNotSuspectedOfLackingARequest) {
  for (const char* type : {"open_ok", "status_ok", "scan_ok"}) {
    LocalNodes nodes(&world_, &pace_, kNodes, Duration::Millis(1), &transcript_);
    nodes.Connect(0);
    nodes.Send({{0, R"({"type": "a", "msg_id": 1})"}});
    EXPECT_EQ(nodes.DescribeUnansweredRequests(), "the request `a`");
    world_.outputs().emplace_back(cluster::OutputLine{
        Time(), "n1", "c1",
        Concat(R"({"src": "n1", "dest": "c1", "body": {"type": ")", type, "\"}}")});
    nodes.TakeEvents();
    EXPECT_EQ(nodes.DescribeUnansweredRequests(), "") << type;
  }
}

}  // namespace
}  // namespace tidemark::cli
