// Routed calls and their probes, with modelled nodes in virtual time. The rules of the router alone
// are in clients/testing/routing_test.py.
#include "client/routing.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/core.h"
#include "client/reply.h"
#include "client/request_text.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

constexpr char kUnavailableNow[] = R"("type": "error", "code": 11)";
constexpr char kAccessRefused[] = R"("type": "error", "code": 10, "reason": "access_denied")";
constexpr char kNoHistory[] = R"("type": "error", "code": 11, "reason": "compacted")";

struct ModelNode {
  int64_t round_trip_ms = 0;
  bool is_down = false;
  bool is_silent = false;
  std::string error = {};      // its answer to all but `status`
  int64_t probe_waits_ms = 0;  // the read of a probe takes so much longer
  int64_t forwards_ms = 0;     // if not zero, another node serves reads, in so much more time
  int applied_index = 7;
  int calls = 0;
  int probes = 0;
};

class RoutedCalls : public ::testing::Test {
 protected:
  void Begin(Client::Route route, std::vector<ModelNode> nodes, uint64_t seed = 1) {
    nodes_ = std::move(nodes);
    events_.clear();
    core_.emplace(nodes_.size(), false);
    core_->UseRouting(route, seed);
  }
  uint64_t Start(Call call, int64_t timeout_ms = 12'000) {
    call.plan = {.deadline = After(timeout_ms),
                 .attempt_timeout = Duration::Millis(2'000),
                 .repeat = repeats_,
                 .is_routed = true};
    const uint64_t number = core_->Start(std::move(call), now_);
    CarryOut();
    return number;
  }
  AttemptsResult Await(uint64_t call) {
    while (!results_.contains(call)) Step(Time::Never());
    return results_.extract(call).mapped();
  }
  Call ReadCall(const ReadRequest& read = RywRead{"x"}) { return CallOf(read, &session_); }
  AttemptsResult Get(int64_t timeout_ms = 12'000) { return Await(Start(ReadCall(), timeout_ms)); }
  // Reads ten times a second. Returns the time of the slowest read.
  int64_t KeepReading(int64_t ms, const ReadRequest& read = RywRead{"x"}) {
    int64_t slowest = 0;
    for (const Time end = After(ms); now_ < end; Pass(100)) {
      const AttemptsResult result = Await(Start(ReadCall(read)));
      EXPECT_TRUE(result.decided);
      slowest = std::max(slowest, result.took.ToMillis());
    }
    return slowest;
  }
  uint64_t StartWatch() {
    Call call{.body = R"({"type": "changes"})"};
    call.awaits_history = true;
    return Start(std::move(call));
  }
  void Pass(int64_t ms) {
    for (const Time end = After(ms); now_ < end;) Step(end);
  }
  std::string Home() const {
    const Router& router = core_->routing()->router();
    return Concat(router.home(), " ", NameOf(router.reason()));
  }
  Time After(int64_t ms) const { return now_ + Duration::Millis(ms); }

  void Step(Time limit) {
    const Time event_at = events_.empty() ? Time::Never() : events_.begin()->first;
    now_ = std::max(now_, std::min({event_at, core_->NextTime(), limit}));
    if (event_at <= now_) {
      core_->Handle(events_.extract(events_.begin()).mapped(), now_);
    } else {
      core_->OnTime(now_);
    }
    CarryOut();
  }
  void CarryOut() {
    ClientCore::Output output = core_->TakeOutput();
    for (const size_t link : output.to_disconnect) {
      std::erase_if(events_, [link](const auto& event) {
        return std::visit([](const auto& one) { return one.endpoint; }, event.second) == link;
      });
      events_.insert({now_, Disconnected{link}});
    }
    for (const size_t link : output.to_connect) {
      const ModelNode& node = nodes_.at(EndpointOf(link));
      events_.insert({After(node.round_trip_ms),
                      node.is_down ? Event(Disconnected{link}) : Event(Connected{link})});
    }
    for (const ClientCore::Message& message : output.messages) Answer(message);
    for (CallResult& result : output.results) results_[result.call] = std::move(result.attempts);
  }
  void Answer(const ClientCore::Message& message) {
    const size_t link = message.endpoint;
    ModelNode& node = nodes_.at(EndpointOf(link));
    ++(IsProbeLink(link) ? node.probes : node.calls);
    if (node.is_down) events_.insert({now_, Disconnected{link}});
    if (node.is_down || node.is_silent) return;
    const json::Json request = *json::ParseJson(message.body);
    const std::string name = Concat("n", EndpointOf(link));
    int64_t ms = node.round_trip_ms;
    std::string members = node.error;
    if (StringOf(request, "type") == "status") {
      members = Concat(R"("type": "status_ok", "knows_level": 3, "node_id": ")", name,
                       R"(", "applied_index": )", node.applied_index);
    } else if (members.empty()) {
      const bool forwards = !IsProbeLink(link) && node.forwards_ms > 0;
      ms += IsProbeLink(link) ? node.probe_waits_ms : node.forwards_ms;
      members = Concat(R"("type": "ryw_read_ok", "value": 1, "served_by": ")",
                       forwards ? "leader" : name, "\"");
    }
    const std::string line =
        Concat(R"({"body": {"in_reply_to": )", *UintOf(request, "msg_id"), ", ", members, "}}");
    events_.insert({After(ms), LineReceived{link, line}});
  }

  static constexpr Client::Route kOrdered = Client::Route::kOrdered;
  static constexpr Client::Route kNearest = Client::Route::kNearest;
  std::vector<ModelNode> nodes_;
  bool repeats_ = true;
  SessionState session_;
  std::optional<ClientCore> core_;
  std::multimap<Time, Event> events_;
  std::map<uint64_t, AttemptsResult> results_;
  Time now_;
};

// --- A plain list ---

TEST_F(RoutedCalls, APlainListSendsNothingButCallsToItsFirstEndpoint) {
  Begin(kOrdered, {{80}, {1}});
  KeepReading(10'000);
  EXPECT_EQ(Home(), "0 first");
  EXPECT_EQ(nodes_[0].probes + nodes_[1].probes + nodes_[1].calls, 0);
}

TEST_F(RoutedCalls, APlainListPaysOnceForAFaultAndReturnsAfterIt) {
  for (const ModelNode& fault : {ModelNode{.is_down = true}, ModelNode{.is_silent = true},
                                 ModelNode{.error = kUnavailableNow}}) {
    Begin(kOrdered, {fault, {80}, {80}});
    EXPECT_EQ(Get().reply->endpoint, 1U);
    EXPECT_EQ(KeepReading(30'000), 80);
    EXPECT_EQ(Home(), "1 failed");
    nodes_[0] = {};
    KeepReading(2'500);
    EXPECT_EQ(Home(), "0 returned");
  }
}

TEST_F(RoutedCalls, ASlowAttemptThatWinsIsNoFailure) {
  Begin(kOrdered, {{1'100}, {1'100}});
  EXPECT_EQ(Get(3'000).reply->endpoint, 0U);
  EXPECT_EQ(Home(), "0 first");
}

TEST_F(RoutedCalls, ATimeoutAtAllEndpointsLeavesTheHomeWhereItIs) {
  Begin(kOrdered, {{.is_silent = true}, {.is_silent = true}, {.is_silent = true}});
  EXPECT_FALSE(Get().decided);
  EXPECT_EQ(Home(), "0 first");
}

TEST_F(RoutedCalls, TheRefusalOfAFallbackDoesNotEndACallThatTheFirstEndpointServes) {
  Begin(kOrdered, {{1'100}, {.error = kAccessRefused}, {}});
  EXPECT_FALSE(IsError(Get(3'000).reply->typed));
  EXPECT_EQ(nodes_[1].calls, 1);
}

TEST_F(RoutedCalls, TheRefusalOfAFallbackCountsWhenTheFirstEndpointHasFailed) {
  for (const auto& [first, ms] :
       {std::pair(ModelNode{.is_silent = true}, 12'000), std::pair(ModelNode{1'500, true}, 1'500),
        std::pair(ModelNode{.round_trip_ms = 1'200, .error = kUnavailableNow}, 2'400)}) {
    Begin(kOrdered, {first, {.error = kAccessRefused}});
    const AttemptsResult result = Get();
    EXPECT_TRUE(result.decided);
    EXPECT_EQ(result.reply->endpoint, 1U);
    EXPECT_EQ(result.took.ToMillis(), ms);
  }
}

// --- The nearest endpoint ---

TEST_F(RoutedCalls, DeadAndSilentEndpointsDelayOnlyTheFirstCallAndOnlyByTheMargin) {
  Begin(kNearest, {{.is_silent = true}, {.is_down = true}, {200}, {1}});
  EXPECT_EQ(Get().took.ToMillis(), 3 + 15 + 2) << "a probe, the margin, and the read";
  EXPECT_EQ(KeepReading(200'000), 1);
  EXPECT_EQ(Home(), "3 nearest");
}

TEST_F(RoutedCalls, TheFirstCallGoesToAnEndpointThatAnswersIfNoneIsReady) {
  Begin(kNearest, {{.round_trip_ms = 1, .is_silent = true}, {.probe_waits_ms = 5'000}});
  const AttemptsResult result = Get(500);
  EXPECT_TRUE(result.decided);
  EXPECT_EQ(result.took.ToMillis(), 100);
}

TEST_F(RoutedCalls, ACallThatWaitsForProbesCanBeCancelled) {
  Begin(kNearest, {{50}, {50}});
  const uint64_t cancelled = Start(ReadCall());
  const uint64_t other = Start(ReadCall());
  core_->Cancel(cancelled, now_);
  EXPECT_TRUE(Await(other).decided);
  EXPECT_TRUE(Await(cancelled).cancelled);
  EXPECT_EQ(nodes_[0].calls + nodes_[1].calls, 1);
}

TEST_F(RoutedCalls, ClientsSpreadOverEndpointsThatAreEquallyNear) {
  std::set<size_t> homes;
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Begin(kNearest, {{1}, {40}, {2}, {4}}, seed);
    homes.insert(Get().reply->endpoint);
  }
  EXPECT_EQ(homes, (std::set<size_t>{0, 2, 3}));
}

TEST_F(RoutedCalls, AnIdleClientSendsNothing) {
  Begin(kNearest, {{1}, {80}, {.is_silent = true}});
  Get();
  Pass(2'000);
  EXPECT_EQ(core_->NextTime(), Time::Never());
  EXPECT_TRUE(events_.empty());
}

TEST_F(RoutedCalls, TheNearEndpointIsLeftWhileItIsUnwell) {
  for (const auto& [fault, why] : {std::pair(ModelNode{500}, "1 faster"),
                                   std::pair(ModelNode{.probe_waits_ms = 5'000}, "1 unready"),
                                   std::pair(ModelNode{.applied_index = 0}, "1 unready"),
                                   std::pair(ModelNode{.forwards_ms = 80}, "1 forwards")}) {
    Begin(kNearest, {{1}, {80}});
    KeepReading(1'000);
    nodes_[0] = fault;
    KeepReading(8'000);
    EXPECT_EQ(Home(), why);
    nodes_[0] = {1};
    KeepReading(12'000);
    EXPECT_EQ(Home(), "0 faster") << why;
  }
}

TEST_F(RoutedCalls, ReadsThatAskForTheLeaderDoNotCountAsForwarded) {
  for (const ReadRequest& read : std::vector<ReadRequest>{
           Read{"x"}, RywRead{.key = "x", .prefer_follower = false},
           RywRead{.key = "x", .max_staleness = std::chrono::milliseconds(0)}}) {
    Begin(kNearest, {{.forwards_ms = 80}, {80}});
    KeepReading(8'000, read);
    EXPECT_EQ(Home(), "0 nearest");
  }
}

TEST_F(RoutedCalls, AReplicaThatForwardsTheEmptyKeyIsStillNear) {
  Begin(kNearest, {{40}, {.round_trip_ms = 1, .probe_waits_ms = 80}});
  KeepReading(10'000);
  EXPECT_EQ(Home(), "1 nearest");
}

TEST_F(RoutedCalls, OneEndpointNeedsNoProbes) {
  Begin(kNearest, {{10}});
  EXPECT_EQ(KeepReading(5'000), 20);
  EXPECT_EQ(nodes_[0].probes, 0);
}

TEST_F(RoutedCalls, TheFirstCallGoesToTheNearestAddressOfAName) {
  Begin(kNearest, {{80}});
  const uint64_t call = Start(ReadCall());
  nodes_.push_back({1});
  events_.insert({now_, Found{1, "kv/10.0.0.2"}});
  EXPECT_EQ(Await(call).reply->endpoint, 1U);
  EXPECT_EQ(nodes_[0].calls, 0);
}

// --- A watch whose changes one endpoint no longer has ---

TEST_F(RoutedCalls, AWatchWaitsOneTimeoutForAnEndpointThatMayHaveTheChanges) {
  for (const bool repeats : {true, false}) {
    repeats_ = repeats;
    Begin(kOrdered, {{.is_down = true}, {.round_trip_ms = 2'500, .error = kNoHistory}});
    const uint64_t call = StartWatch();
    Pass(15'000);
    nodes_[0] = {};
    EXPECT_FALSE(IsError(Await(call).reply->typed));
  }
}

TEST_F(RoutedCalls, AWatchEndsIfThatEndpointStaysAway) {
  Begin(kOrdered, {{.error = kNoHistory}, {.error = kUnavailableNow}, {.is_down = true}});
  const AttemptsResult result = Await(StartWatch());
  EXPECT_EQ(ErrorIn(result.reply->typed)->reason, protocol::Reason::kCompacted);
  EXPECT_EQ(result.took.ToMillis(), 12'000);
}

TEST_F(RoutedCalls, AWatchEndsAtOnceIfNoEndpointHasTheChanges) {
  Begin(kOrdered, {{.error = kNoHistory}, {.error = kNoHistory}});
  EXPECT_EQ(Await(StartWatch()).took.ToMillis(), 0);
  EXPECT_EQ(Home(), "0 first");
}

}  // namespace
}  // namespace tidemark::client
