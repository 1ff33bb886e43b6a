// Tests routed calls and probes against simulated nodes in virtual time. The router's own rules are
// tested in clients/testing/router_test.py.
#include "client/routing/routing.h"

#include <algorithm>
#include <map>
#include <memory_resource>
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
constexpr char kOurs[] = "0000000a";
constexpr char kTheirs[] = "0000000b";

struct ModelNode {
  int64_t round_trip_ms = 0;
  bool is_down = false;
  bool is_silent = false;
  std::string error = {};      // its answer to all but `status`
  int64_t probe_waits_ms = 0;  // the read of a probe takes this much longer
  int64_t forwards_ms = 0;     // if not zero, another node serves reads, in this much more time
  int applied_index = 7;
  std::string cluster = {};      // if empty, the node reports no cluster id
  bool denies = false;           // refuses the access token, so no connection is made
  std::string write_error = {};  // if set, the node's answer to `open` and `write`
  int64_t lags_ms = 0;           // each read waits this long
  // Simulates a load balancer. If set, calls reach the node with this name, but probes do not.
  std::string calls_reach = {};
  std::string parent = {};  // the cluster from which this one was restored
  int calls = 0;
  int probes = 0;
  int writes = 0;
};

class RoutedCalls : public ::testing::Test {
 protected:
  void Begin(Client::Route route, std::vector<ModelNode> nodes, uint64_t seed = 1) {
    nodes_ = std::move(nodes);
    events_.clear();
    links_.clear();
    connects_ = 0;
    left_behind_.reset();
    results_.clear();
    session_.Reset();
    core_.emplace(nodes_.size(), false);
    core_->EnableRouting(route, seed);
  }
  uint64_t Start(Call call, int64_t timeout_ms = 12'000) {
    call.plan = {.endpoints = {0},
                 .deadline = After(timeout_ms),
                 .attempt_timeout = Duration::Millis(2'000),
                 .should_retry = repeats_,
                 .is_routed = is_routed_};
    const uint64_t number = core_->Start(std::move(call), now_);
    CarryOut();
    return number;
  }
  AttemptsResult Await(uint64_t call) {
    while (!results_.contains(call)) Step(Time::Never());
    return results_.extract(call).mapped();
  }
  Call ReadCall(const ReadRequest& read = RywRead{"x"}) { return MakeCall(read, &session_); }
  AttemptsResult Get(int64_t timeout_ms = 12'000) { return Await(Start(ReadCall(), timeout_ms)); }
  Call WriteCall() { return MakeCall(WriteRequest(Write{"x", 1}), &session_); }
  AttemptsResult Put() { return Await(Start(WriteCall())); }
  static bool IsOk(const AttemptsResult& result) {
    return result.has_final_reply && !IsError(result.reply->decoded);
  }
  // Reads ten times a second. Returns the time of the slowest read.
  int64_t KeepReading(int64_t ms, const ReadRequest& read = RywRead{"x"}) {
    int64_t slowest = 0;
    for (const Time end = After(ms); now_ < end; Pass(100)) {
      const AttemptsResult result = Await(Start(ReadCall(read)));
      EXPECT_TRUE(result.has_final_reply);
      slowest = std::max(slowest, result.duration.ToMillis());
    }
    return slowest;
  }
  uint64_t StartWatch() {
    Call call{.body = R"({"type": "changes"})"};
    call.awaits_change_history = true;
    return Start(std::move(call));
  }
  void Pass(int64_t ms) {
    for (const Time end = After(ms); now_ < end;) Step(end);
  }
  std::string Home() const {
    const Router& router = core_->routing()->router();
    return Concat(router.current_endpoint(), " ", NameOf(router.switch_reason()));
  }
  Time After(int64_t ms) const { return now_ + Duration::Millis(ms); }

  void Step(Time limit) {
    const Time event_at = events_.empty() ? Time::Never() : events_.begin()->first;
    now_ = std::max(now_, std::min({event_at, core_->NextDeadline(), limit}));
    if (event_at <= now_) {
      const Event event = events_.extract(events_.begin()).mapped();
      if (const auto* const made = std::get_if<Connected>(&event)) links_.insert(made->endpoint);
      if (const auto* const gone = std::get_if<Disconnected>(&event)) links_.erase(gone->endpoint);
      core_->HandleEvent(event, now_);
    } else {
      core_->ProcessTimeouts(now_);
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
      ++connects_;
      if (link == 0) left_behind_.reset();
      events_.insert({After(node.round_trip_ms), node.is_down || node.denies
                                                     ? Event(Disconnected{link, "", node.denies})
                                                     : Event(Connected{link})});
    }
    for (const ClientCore::Message& message : output.messages) Answer(message);
    for (CallResult& result : output.results) results_[result.call_id] = std::move(result.attempts);
  }
  void Answer(const ClientCore::Message& message) {
    const size_t link = message.endpoint;
    ModelNode& node = link == 0 && left_behind_ ? *left_behind_ : nodes_.at(EndpointOf(link));
    ++(IsProbeLink(link) ? node.probes : node.calls);
    if ((node.is_down || node.denies) && links_.erase(link) > 0) {
      events_.insert({now_, Disconnected{link}});
    }
    if (node.is_down || node.denies || node.is_silent) return;
    const json::Json request = *json::ParseJson(message.body);
    const std::string type = StringField(request, "type");
    const bool is_balanced = !IsProbeLink(link) && !node.calls_reach.empty();
    const std::string name = is_balanced ? node.calls_reach : Concat("n", EndpointOf(link));
    int64_t ms = node.round_trip_ms;
    std::string members = node.error;
    if (type == "status") {
      members = Concat(R"("type": "status_ok", "node_id": ")", name, R"(", "applied_index": )",
                       node.applied_index);
      if (!node.cluster.empty()) {
        ConcatTo(&members, R"(, "leader": "n0", "cluster": ")", node.cluster, "\"");
      }
    } else if (members.empty() && type == "scan") {
      const bool inherits = StringField(*request.Find("session"), "cluster") == node.parent;
      members = Concat(R"("type": "error", "code": 22, "reason": ")",
                       inherits ? "token_lost_history" : "token_other_cluster", "\"");
    } else if (members.empty() && (type == "open" || type == "write")) {
      node.writes += type == "write" && node.write_error.empty() ? 1 : 0;
      members = type == "open" ? R"("type": "open_ok", "client": 1, "key": "00000000000000ab")"
                               : R"("type": "write_ok", "commit_index": 4)";
      if (!node.write_error.empty()) members = node.write_error;
    } else if (members.empty()) {
      const bool forwards = !IsProbeLink(link) && node.forwards_ms > 0;
      ms += node.lags_ms + (IsProbeLink(link) ? node.probe_waits_ms : node.forwards_ms);
      members = Concat(R"("type": "ryw_read_ok", "value": 1, "follower_applied_index": 7, )",
                       R"("waited_ms": )", node.lags_ms, R"(, "served_by": ")",
                       forwards ? "leader" : name, "\"");
    }
    const bool is_served = members.contains("_ok");
    if (is_served && !node.cluster.empty() && request.Find("session") != nullptr) {
      ConcatTo(&members, R"(, "session": {"cluster": ")", node.cluster,
               R"(", "index": 7, "term": 1, "stamp": "00000001"})");
    }
    const std::string line =
        Concat(R"({"body": {"in_reply_to": )", *UintField(request, "msg_id"), ", ", members, "}}");
    events_.insert({After(ms), LineReceived{link, line}});
  }

  static constexpr Client::Route kOrdered = Client::Route::kOrdered;
  static constexpr Client::Route kNearest = Client::Route::kNearest;
  std::vector<ModelNode> nodes_;
  // Simulates a load balancer. If set, the open connection to endpoint 0 leads to this node.
  std::optional<ModelNode> left_behind_;
  bool repeats_ = true;
  bool is_routed_ = true;
  SessionState session_;
  std::optional<ClientCore> core_;
  std::multimap<Time, Event> events_;
  std::set<size_t> links_;  // the links that are connected
  int connects_ = 0;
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
  EXPECT_FALSE(Get().has_final_reply);
  EXPECT_EQ(Home(), "0 first");
}

TEST_F(RoutedCalls, TheRefusalOfAFallbackDoesNotEndACallThatTheFirstEndpointServes) {
  Begin(kOrdered, {{1'100}, {.error = kAccessRefused}, {}});
  EXPECT_FALSE(IsError(Get(3'000).reply->decoded));
  EXPECT_EQ(nodes_[1].calls, 1);
}

TEST_F(RoutedCalls, TheRefusalOfAFallbackCountsWhenTheFirstEndpointHasFailed) {
  for (const auto& [first, ms] :
       {std::pair(ModelNode{.is_silent = true}, 12'000), std::pair(ModelNode{1'500, true}, 1'500),
        std::pair(ModelNode{.round_trip_ms = 1'200, .error = kUnavailableNow}, 12'000)}) {
    Begin(kOrdered, {first, {.error = kAccessRefused}});
    const AttemptsResult result = Get();
    EXPECT_TRUE(result.has_final_reply);
    EXPECT_EQ(result.reply->endpoint, 1U);
    EXPECT_EQ(result.duration.ToMillis(), ms);
  }
}

// --- The nearest endpoint ---

TEST_F(RoutedCalls, DeadAndSilentEndpointsDelayOnlyTheFirstCallAndOnlyByTheMargin) {
  Begin(kNearest, {{.is_silent = true}, {.is_down = true}, {200}, {1}});
  EXPECT_EQ(Get().duration.ToMillis(), 3 + 15 + 2) << "a probe, the margin, and the read";
  EXPECT_EQ(KeepReading(200'000), 1);
  EXPECT_EQ(Home(), "3 nearest");
}

TEST_F(RoutedCalls, TheFirstCallGoesToAnEndpointThatAnswersIfNoneIsReady) {
  Begin(kNearest, {{.round_trip_ms = 1, .is_silent = true}, {.probe_waits_ms = 5'000}});
  const AttemptsResult result = Get(500);
  EXPECT_TRUE(result.has_final_reply);
  EXPECT_EQ(result.duration.ToMillis(), 100);
}

TEST_F(RoutedCalls, ACallThatWaitsForProbesCanBeCancelled) {
  Begin(kNearest, {{50}, {50}});
  const uint64_t cancelled = Start(ReadCall());
  const uint64_t other = Start(ReadCall());
  core_->Cancel(cancelled, now_);
  EXPECT_TRUE(Await(other).has_final_reply);
  EXPECT_TRUE(Await(cancelled).was_cancelled);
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
  EXPECT_EQ(core_->NextDeadline(), Time::Never());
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
    // A client leaves a slow endpoint at a random time within nine rounds of probes, so that
    // clients do not all switch at once. The test must wait longer in that case.
    const bool is_by_chance = fault.round_trip_ms > 0;
    KeepReading(is_by_chance ? 24'000 : 8'000);
    EXPECT_EQ(Home(), why);
    nodes_[0] = {1};
    KeepReading(is_by_chance ? 24'000 : 12'000);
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
  events_.insert({now_, EndpointFound{1, "kv/10.0.0.2"}});
  EXPECT_EQ(Await(call).reply->endpoint, 1U);
  EXPECT_EQ(nodes_[0].calls, 0);
}

TEST_F(RoutedCalls, TheClientDisconnectsFromAnAddressRemovedFromDns) {
  for (const Client::Route route : {kOrdered, kNearest}) {
    Begin(route, {{1}});
    Get();
    nodes_.push_back({80});
    core_->HandleEvent(EndpointFound{1, "kv/10.0.0.2"}, now_);
    KeepReading(5'000);
    EXPECT_EQ(Get().reply->endpoint, 0U);
    core_->HandleEvent(EndpointLost{0}, now_);
    EXPECT_EQ(Get().reply->endpoint, 1U);
    KeepReading(12'000);
    EXPECT_FALSE(links_.contains(0));
  }
}

TEST_F(RoutedCalls, FailoverPrefersAnotherAddressOfTheSameHost) {
  Begin(kOrdered, {{.is_down = true}, {}});
  nodes_.push_back({});
  core_->HandleEvent(EndpointFound{2, "kv/10.0.0.2", /*rank=*/0}, now_);
  EXPECT_EQ(Get().reply->endpoint, 2U);
  nodes_[0] = {};
  KeepReading(10'000);
  EXPECT_EQ(Home(), "2 failed");
  EXPECT_EQ(nodes_[0].probes + nodes_[1].calls, 0);
}

// --- What probes cost ---

TEST_F(RoutedCalls, ProbingFiftyAddressesCostsAboutAsMuchAsProbingFive) {
  Begin(kNearest, std::vector<ModelNode>(50, {.round_trip_ms = 1, .cluster = kOurs}));
  KeepReading(3'000);
  for (ModelNode& node : nodes_) node.probes = 0;
  connects_ = 0;
  constexpr int kSeconds = 600;
  for (int second = 0; second < kSeconds; ++second) {
    KeepReading(1'000);
    ASSERT_LE(links_.size(), 8U) << "those for calls included";
  }
  int requests = 0;
  for (const ModelNode& node : nodes_) requests += node.probes;
  EXPECT_LE(requests / 2, 3 * kSeconds);
  EXPECT_LE(connects_, kSeconds / 10 + kSeconds / 45) << "and one for calls at each draw";
}

TEST_F(RoutedCalls, TheClientRarelyReconnectsToAReachableEndpointThatCannotServe) {
  for (const ModelNode& unwell : {ModelNode{.error = kUnavailableNow},
                                  ModelNode{.probe_waits_ms = 3'000}, ModelNode{.denies = true}}) {
    Begin(kNearest, {{40}, unwell});
    KeepReading(40'000);
    EXPECT_EQ(Home(), "0 nearest") << "a late answer is not that of the next probe";
    EXPECT_LE(connects_, 2 + 5);
    nodes_[1] = {};
    KeepReading(40'000);
    EXPECT_EQ(Home(), "1 faster");
  }
}

// --- Which failures make the client switch endpoints ---

TEST_F(RoutedCalls, ReadsStayOnTheNearestEndpointWhenWritesFailOnAllNodes) {
  Begin(kNearest, {{1}, {40}, {80}});
  for (ModelNode& node : nodes_) node.write_error = kUnavailableNow;
  EXPECT_FALSE(Put().has_final_reply);
  EXPECT_EQ(KeepReading(5'000), 1);
}

TEST_F(RoutedCalls, WritesSucceedDespiteANearReplicaWithReadOnlyAccess) {
  Begin(kNearest, {{60}, {.round_trip_ms = 1, .write_error = kAccessRefused}});
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(IsOk(Put()));
    KeepReading(2'000);
  }
}

TEST_F(RoutedCalls, TheClientSkipsNodesThatDoNotYetKnowItsAccessToken) {
  Begin(kOrdered, {{.denies = true}, {.denies = true}, {}, {}});
  EXPECT_EQ(Get().reply->endpoint, 2U);
}

TEST_F(RoutedCalls, TheClientAsksNoOtherNodeAfterItsAccessTokenIsRevoked) {
  Begin(kOrdered, {{.denies = true}, {.denies = true}, {}, {}});
  ASSERT_EQ(Get().reply->endpoint, 2U);
  nodes_[2].denies = true;
  core_->HandleEvent(Disconnected{2}, now_);
  EXPECT_FALSE(Get().has_final_reply);
  EXPECT_EQ(nodes_[3].calls, 0);
}

TEST_F(RoutedCalls, TheClientLeavesAFollowerThatDelaysEveryRead) {
  Begin(kNearest, {{1}, {40}});
  KeepReading(1'000);
  nodes_[0].lags_ms = 1'200;
  KeepReading(8'000);
  EXPECT_EQ(Home(), "1 unready");
}

TEST_F(RoutedCalls, TheClientKeepsUsingALoadBalancerWhenDifferentNodesAnswer) {
  Begin(kNearest, {{.cluster = kOurs, .calls_reach = "other"}, {.cluster = kOurs}});
  nodes_[1].is_down = true;
  Get();
  nodes_[1].is_down = false;
  KeepReading(20'000);
  EXPECT_EQ(Home(), "0 nearest");
}

TEST_F(RoutedCalls, TheClientReconnectsToALoadBalancerAfterACallGetsNoAnswer) {
  Begin(kOrdered, {{.is_silent = true}});
  EXPECT_FALSE(Get().has_final_reply);
  nodes_[0] = {};
  repeats_ = false;
  EXPECT_TRUE(IsOk(Get()));
  EXPECT_EQ(connects_, 2);
}

// --- A bad connection to a load balancer ---

class BehindALoadBalancer : public RoutedCalls {
 protected:
  void LeaveBehind(const ModelNode& node) {
    Begin(kOrdered, {{.round_trip_ms = 10}});
    ASSERT_TRUE(IsOk(Put()));
    left_behind_ = node;
  }
  // Starts a call every 30 ms, so that the connection is never idle. Returns the calls' results.
  std::vector<AttemptsResult> Overlap(int64_t ms, bool writes, int64_t timeout_ms) {
    std::vector<uint64_t> calls;
    for (const Time end = After(ms); now_ < end; Pass(30)) {
      calls.push_back(Start(writes ? WriteCall() : ReadCall(), timeout_ms));
    }
    std::vector<AttemptsResult> results;
    results.reserve(calls.size());
    for (const uint64_t call : calls) results.push_back(Await(call));
    return results;
  }

  const ModelNode removed_{.round_trip_ms = 100, .error = kUnavailableNow};
  const ModelNode silent_{.is_silent = true};
};

TEST_F(BehindALoadBalancer, TheCallAfterAFailedOneGetsANewConnection) {
  for (const ModelNode& node : {removed_, silent_}) {
    for (const bool writes : {false, true}) {
      for (const bool repeats : {false, true}) {
        SCOPED_TRACE(Concat(node.error, writes ? " write" : " read", repeats ? " repeats" : ""));
        repeats_ = repeats;
        LeaveBehind(node);
        EXPECT_FALSE(Await(Start(writes ? WriteCall() : ReadCall(), 2'000)).has_final_reply);
        EXPECT_TRUE(IsOk(writes ? Put() : Get()));
        EXPECT_EQ(connects_, 2);
      }
    }
  }
}

TEST_F(BehindALoadBalancer, OneCallLeavesARemovedNode) {
  LeaveBehind(removed_);
  EXPECT_TRUE(IsOk(Put()));
}

TEST_F(BehindALoadBalancer, WritesLeaveANodeThatServesOnlyReads) {
  repeats_ = false;
  LeaveBehind({.write_error = kUnavailableNow});
  EXPECT_FALSE(Put().has_final_reply);
  EXPECT_TRUE(IsOk(Get()));
  EXPECT_EQ(connects_, 1);
  EXPECT_TRUE(IsOk(Put()));
}

TEST_F(BehindALoadBalancer, AConnectionThatIsNeverIdleIsReplaced) {
  for (const ModelNode& node : {removed_, silent_}) {
    for (const bool writes : {false, true}) {
      SCOPED_TRACE(Concat(node.error, writes ? " write" : " read"));
      LeaveBehind(node);
      Call poll = ReadCall();
      poll.long_poll_time = Duration::Millis(60'000);
      const uint64_t watch = Start(std::move(poll));
      const std::vector<AttemptsResult> results = Overlap(6'000, writes, 3'000);
      EXPECT_TRUE(std::all_of(results.begin() + 20, results.end(), IsOk));
      EXPECT_TRUE(IsOk(Await(watch)));
      EXPECT_EQ(connects_, 2);
    }
  }
}

// The application's default may be bounded, or not thread-safe.
TEST_F(BehindALoadBalancer, ANewConnectionTakesNothingFromTheDefaultMemoryResource) {
  LeaveBehind(removed_);
  std::pmr::memory_resource* const before =
      std::pmr::set_default_resource(std::pmr::null_memory_resource());
  EXPECT_NO_THROW(Put());
  std::pmr::set_default_resource(before);
  EXPECT_EQ(connects_, 2);
}

TEST_F(BehindALoadBalancer, AWriteOnAReplacedSilentConnectionMayHaveHappened) {
  LeaveBehind(silent_);
  nodes_[0] = removed_;
  const uint64_t read = Start(ReadCall(), 3'000);
  const uint64_t write = Start(WriteCall(), 4'000);
  Await(read);
  Get(500);
  EXPECT_TRUE(Await(write).is_outcome_uncertain);
  EXPECT_GT(nodes_[0].calls, 1);
}

TEST_F(BehindALoadBalancer, AnOutageCostsFewConnectionsAndLeavesNoWriteInDoubt) {
  LeaveBehind(removed_);
  nodes_[0] = removed_;
  // Only an attempt that is still open at the deadline may leave its write in doubt.
  for (const AttemptsResult& result : Overlap(30'000, /*writes=*/true, 3'800)) {
    const bool was_open = !result.problems.empty();
    EXPECT_TRUE(!result.is_outcome_uncertain || was_open);
  }
  EXPECT_GT(connects_, 5);
  EXPECT_LE(connects_, 1 + 34 / 2);
}

TEST_F(BehindALoadBalancer, CallsThatFailInTurnDoNotEachGetANewConnection) {
  repeats_ = false;
  LeaveBehind(removed_);
  nodes_[0] = removed_;
  for (const Time end = After(10'000); now_ < end;) EXPECT_FALSE(Get().has_final_reply);
  // An idle connection that has failed is also closed once a second.
  EXPECT_LE(connects_, 1 + 10 / 2 + 10);
}

TEST_F(BehindALoadBalancer, ACallThatTimesOutBehindASlowOneLeavesTheConnectionOpen) {
  LeaveBehind({.round_trip_ms = 8'000});
  const uint64_t slow = Start(ReadCall());
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(Get(1'000).has_final_reply);
  EXPECT_TRUE(IsOk(Await(slow)));
  EXPECT_EQ(connects_, 1);
}

TEST_F(BehindALoadBalancer, ThePromptAwaitsALateReplyUntilAFurtherCommandFails) {
  is_routed_ = repeats_ = false;
  for (const bool writes : {false, true}) {
    LeaveBehind(silent_);
    EXPECT_TRUE(Put().is_outcome_uncertain);
    EXPECT_FALSE((writes ? Put() : Get()).has_final_reply);
    EXPECT_EQ(connects_, 1);
    EXPECT_TRUE(IsOk(Get()));
  }
}

// --- One cluster ---

TEST_F(RoutedCalls, FailoverNeverSendsAWriteToAnotherCluster) {
  Begin(kNearest, {{.round_trip_ms = 1, .cluster = kTheirs},
                   {.round_trip_ms = 60, .cluster = kOurs},
                   {.round_trip_ms = 90, .cluster = kOurs}});
  EXPECT_TRUE(IsOk(Put()));
  const EndpointNames words{{"old", "n1", "n2"}};
  EXPECT_EQ(core_->routing()->TakeWarnings(words),
            std::vector<std::string>{"old is not used, because it belongs to the cluster 0000000b, "
                                     "and this client uses the cluster 0000000a"});
  nodes_[1].is_down = true;
  EXPECT_TRUE(IsOk(Put()));
  nodes_[2].write_error = kUnavailableNow;
  EXPECT_FALSE(Put().has_final_reply);
  EXPECT_EQ(nodes_[0].calls, 0);
  EXPECT_TRUE(core_->routing()->TakeWarnings(words).empty());
}

TEST_F(RoutedCalls, NoWriteGoesToAnAddressJustReassignedToAnotherCluster) {
  Begin(kNearest,
        {{.round_trip_ms = 1, .cluster = kOurs}, {.round_trip_ms = 60, .cluster = kOurs}});
  EXPECT_EQ(Put().reply->endpoint, 0U);
  nodes_[0] = {.cluster = kTheirs};
  core_->HandleEvent(Disconnected{0}, now_);
  EXPECT_EQ(Put().reply->endpoint, 1U);
  EXPECT_EQ(nodes_[0].writes, 0);
}

// Each call has a new session, so that no token protects it.
class TwoClusters : public RoutedCalls, public ::testing::WithParamInterface<Client::Route> {
 protected:
  void BeginAtOurs(const ModelNode& second) {
    Begin(GetParam(), {{.round_trip_ms = 1, .cluster = kOurs}, second});
    ASSERT_EQ(FreshPut().reply->endpoint, 0U);
  }
  AttemptsResult FreshPut() {
    session_.Reset();
    return Put();
  }
  void ReplaceNode(size_t endpoint, const ModelNode& node) {
    nodes_[endpoint] = node;
    for (const size_t link : {endpoint, ProbeLinkOf(endpoint)}) {
      if (links_.erase(link) > 0) core_->HandleEvent(Disconnected{link}, now_);
    }
    CarryOut();
  }
};

using TwoClustersInOrder = TwoClusters;

TEST_P(TwoClusters, NoCallFailsOverToAnUnrelatedClusterHoweverLongItsOwnIsDown) {
  for (const ModelNode& fault : {ModelNode{.is_down = true}, ModelNode{.is_silent = true},
                                 ModelNode{.error = kUnavailableNow, .cluster = kOurs}}) {
    BeginAtOurs({.round_trip_ms = 60, .cluster = kTheirs});
    nodes_[0] = fault;
    for (int i = 0; i < 10; ++i) {
      EXPECT_FALSE(FreshPut().has_final_reply);
      EXPECT_FALSE(Get().has_final_reply);
    }
    EXPECT_EQ(nodes_[1].writes, 0);
    nodes_[0] = {.cluster = kOurs};
    EXPECT_EQ(FreshPut().reply->endpoint, 0U);
  }
}

TEST_P(TwoClusters, ASuccessorAtAnotherAddressIsFollowed) {
  BeginAtOurs({.round_trip_ms = 60, .cluster = kTheirs});
  nodes_[0].is_down = true;
  EXPECT_FALSE(FreshPut().has_final_reply);
  nodes_[1] = {.cluster = "0000000c", .parent = kOurs};
  EXPECT_TRUE(IsOk(FreshPut()));
  EXPECT_EQ(nodes_[1].writes, 1);
}

TEST_P(TwoClusters, ANewClusterAtTheOldAddressIsFollowed) {
  BeginAtOurs({.round_trip_ms = 60, .cluster = kTheirs});
  nodes_[0] = {.cluster = "0000000c"};
  for (const size_t link : std::exchange(links_, {})) core_->HandleEvent(Disconnected{link}, now_);
  EXPECT_TRUE(IsOk(FreshPut()));
  EXPECT_EQ(nodes_[0].writes, 1);
}

TEST_P(TwoClusters, AStrangerAtOneAddressGetsNoCallWhileTheOwnClusterAnswersAtAnother) {
  BeginAtOurs({.round_trip_ms = 60, .cluster = kOurs});
  ReplaceNode(0, {.cluster = kTheirs});
  for (int i = 0; i < 10; ++i, Pass(2'000)) EXPECT_TRUE(IsOk(FreshPut()));
  nodes_[1].write_error = kUnavailableNow;
  EXPECT_FALSE(FreshPut().has_final_reply);
  EXPECT_EQ(nodes_[0].writes, 0);
  ReplaceNode(0, {.is_down = true});
  nodes_[1].write_error.clear();
  EXPECT_TRUE(IsOk(FreshPut()));
}

TEST_F(TwoClustersInOrder, ANewClusterAtOneAddressIsFollowedIfTheOthersDoNotAnswer) {
  for (const ModelNode& fault : {ModelNode{.is_down = true}, ModelNode{.is_silent = true}}) {
    Begin(kOrdered, {{.cluster = kOurs}, {.cluster = kOurs}});
    ASSERT_TRUE(IsOk(FreshPut()));
    ReplaceNode(1, fault);
    ReplaceNode(0, {.cluster = kTheirs});
    FreshPut();  // waits for a silent endpoint in vain
    EXPECT_TRUE(IsOk(FreshPut()));
    EXPECT_GT(nodes_[0].writes, 0);
  }
}

TEST_F(TwoClustersInOrder, AnEndpointThatWasDownBeforeTheStrangerCameIsAskedAgain) {
  Begin(kOrdered, {{.cluster = kOurs}, {.cluster = kOurs}});
  ASSERT_TRUE(IsOk(FreshPut()));
  ReplaceNode(0, {.is_down = true});
  ReplaceNode(1, {.is_down = true});
  EXPECT_FALSE(FreshPut().has_final_reply);
  ReplaceNode(0, {.cluster = kTheirs});
  ReplaceNode(1, {.cluster = kOurs});
  EXPECT_TRUE(IsOk(FreshPut()));
  EXPECT_EQ(nodes_[0].writes, 0);
}

TEST_P(TwoClusters, ANewClusterBehindTheOldNameIsFollowed) {
  BeginAtOurs({.round_trip_ms = 60, .cluster = kTheirs});
  nodes_.push_back({.cluster = "0000000c"});
  core_->HandleEvent(EndpointFound{2, "kv/10.0.0.2", /*rank=*/0}, now_);
  core_->HandleEvent(EndpointLost{0}, now_);
  EXPECT_TRUE(IsOk(FreshPut()));
  EXPECT_EQ(nodes_[2].writes, 1);
}

INSTANTIATE_TEST_SUITE_P(Routes, TwoClusters,
                         ::testing::Values(Client::Route::kOrdered, Client::Route::kNearest));

TEST_F(RoutedCalls, APlainListAsksForTheClusterOnlyAtItsFirstFailover) {
  Begin(kOrdered, {{.cluster = kOurs}, {.cluster = kOurs}});
  Get();
  Get();
  EXPECT_EQ(nodes_[0].calls, 2);
  nodes_[0].is_down = true;
  Get();
  Get();
  EXPECT_EQ(nodes_[1].calls, 1 + 2);
}

class OnANewConnection : public RoutedCalls {
 protected:
  OnANewConnection() {
    Begin(kNearest, {{.round_trip_ms = 1, .cluster = kOurs}, {.is_down = true}});
    EXPECT_TRUE(IsOk(Put()));
    core_->HandleEvent(Disconnected{0}, now_);
    nodes_[0].calls = nodes_[0].writes = 0;
  }
};

TEST_F(OnANewConnection, WritesShareOneQuestionForTheCluster) {
  const uint64_t first = Start(WriteCall());
  EXPECT_TRUE(IsOk(Put()));
  EXPECT_TRUE(IsOk(Await(first)));
  EXPECT_EQ(nodes_[0].calls, 1 + 2);
}

TEST_F(OnANewConnection, AWriteWhoseNodeNeverNamesItsClusterHadNoEffect) {
  nodes_[0].is_silent = true;
  EXPECT_FALSE(Put().is_outcome_uncertain);
  nodes_[0].is_silent = false;
  EXPECT_TRUE(IsOk(Put())) << "a lost question is asked again";
}

TEST_F(RoutedCalls, AWriteReachesTheRestoredClusterEvenIfOneOldNodeStaysDown) {
  Begin(kNearest, std::vector<ModelNode>(3, {.round_trip_ms = 1, .cluster = kOurs}));
  EXPECT_TRUE(IsOk(Put()));
  nodes_ = {{.cluster = kTheirs}, {.cluster = kTheirs}, {.is_down = true}};
  for (const size_t link : std::exchange(links_, {})) core_->HandleEvent(Disconnected{link}, now_);
  EXPECT_TRUE(IsOk(Put()));
}

// --- A watch whose changes one endpoint no longer has ---

TEST_F(RoutedCalls, AWatchWaitsOneTimeoutForAnEndpointThatMayHaveTheChanges) {
  for (const bool repeats : {true, false}) {
    repeats_ = repeats;
    Begin(kOrdered, {{.is_down = true}, {.round_trip_ms = 2'500, .error = kNoHistory}});
    const uint64_t call = StartWatch();
    Pass(15'000);
    nodes_[0] = {};
    EXPECT_FALSE(IsError(Await(call).reply->decoded));
  }
}

TEST_F(RoutedCalls, AWatchEndsIfThatEndpointStaysAway) {
  Begin(kOrdered, {{.error = kNoHistory}, {.error = kUnavailableNow}, {.is_down = true}});
  const AttemptsResult result = Await(StartWatch());
  EXPECT_EQ(FindError(result.reply->decoded)->reason, protocol::Reason::kCompacted);
  EXPECT_EQ(result.duration.ToMillis(), 12'000);
}

TEST_F(RoutedCalls, ASecondEndpointWithoutTheChangesDoesNotProlongAWatch) {
  Begin(kOrdered,
        {{.error = kNoHistory}, {.round_trip_ms = 100, .error = kNoHistory}, {.is_down = true}});
  EXPECT_EQ(Await(StartWatch()).duration.ToMillis(), 12'000);
}

TEST_F(RoutedCalls, ACallWithFewEndpointsRetriesThemAllAfterOnePause) {
  Begin(kOrdered, std::vector<ModelNode>(3, {.error = kUnavailableNow}));
  EXPECT_FALSE(Get(/*timeout_ms=*/30).has_final_reply);
  for (const ModelNode& node : nodes_) EXPECT_EQ(node.calls, 2);
}

TEST(RoutedAttempts, ARevokedTokenAtOneEndpointDoesNotEndAWriteThatMayHaveTakenEffect) {
  Router router(3, /*prefers_nearest=*/false, [] { return 0.0; });
  router.OnAccessGranted(1, CallKind::kWrite);
  const Time now = {};
  Attempts attempts({.endpoints = {0},
                     .deadline = now + Duration::Millis(9'000),
                     .attempt_timeout = Duration::Millis(1'000),
                     .is_write = true,
                     .is_routed = true},
                    now, &router, CallKind::kWrite);
  ASSERT_EQ(attempts.TakeNextEndpoint(now), 0u);
  attempts.OnSent(0);
  attempts.OnFailure({0, EndpointProblem::Kind::kDisconnected, ""}, now);
  ASSERT_EQ(attempts.TakeNextEndpoint(now), 1u);
  attempts.OnFailure({1, EndpointProblem::Kind::kDenied, ""}, now);
  EXPECT_EQ(attempts.TakeNextEndpoint(now), 2u);
}

TEST(RoutedAttempts, AnEndpointThatFailedOnlyAsAFallbackIsUsableAfterItsNextProbe) {
  Router router(3, /*prefers_nearest=*/true, [] { return 0.0; });
  const Time now = {};
  const auto probe = [&](size_t endpoint, int64_t ms) {
    router.OnProbeResult(endpoint, {ProbeResult::Health::kReady, Duration::Millis(ms)}, now);
  };
  for (const size_t endpoint : {0, 1, 2}) probe(endpoint, 1 + 50 * static_cast<int64_t>(endpoint));
  router.ChooseInitialEndpoint(now);
  router.OnAttemptFailed(1, now, Router::FailureKind::kBroken, now);
  probe(1, 51);
  EXPECT_EQ(router.RankEndpoints(now), (std::vector<size_t>{0, 1, 2}));
}

TEST_F(RoutedCalls, AWatchEndsAtOnceIfNoEndpointHasTheChanges) {
  Begin(kOrdered, {{.error = kNoHistory}, {.error = kNoHistory}});
  EXPECT_EQ(Await(StartWatch()).duration.ToMillis(), 0);
  EXPECT_EQ(Home(), "0 first");
}

}  // namespace
}  // namespace tidemark::client
