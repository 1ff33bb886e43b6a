// Tests the library with a cluster of real processes.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "client/client.h"
#include "cluster/testing/served_cluster.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

const std::vector<std::string> kNodes = {"n1", "n2", "n3"};

class ClusterTest : public ::testing::Test {
 protected:
  void SetUp() override { cluster_.StartAll({"--bootstrap"}); }

  // Kills the leader and returns its name.
  std::string KillLeader() {
    const absl::StatusOr<std::string> leader = cluster_.AwaitLeader(kNodes);
    EXPECT_TRUE(leader.ok()) << leader.status();
    cluster_.process(*leader).Kill();
    return *leader;
  }

  cluster::ServedCluster cluster_{kNodes};
};

TEST_F(ClusterTest, ASessionSeesItsWritesAtEachNodeAndAfterTheLeaderWasKilled) {
  Client client({.endpoints = cluster_.EndpointsOf(kNodes)});
  Session session = client.NewSession();
  EXPECT_EQ(ErrorText(session.Call(Write{"x", "old"})), "");
  const std::string killed = KillLeader();
  EXPECT_EQ(ErrorText(session.Call(Write{"x", "new"})), "");
  cluster_.Start(killed);
  for (const std::string& node : kNodes) {
    Client other({.endpoints = cluster_.EndpointsOf({node})});
    const ReadResult read = other.ContinueSession(session.token())->Call(RywRead{"x"});
    ASSERT_EQ(ErrorText(read), "") << node;
    EXPECT_EQ(std::get<ReadOk>(read).value, Json("new")) << node;
  }
}

TEST_F(ClusterTest, TheNearestRouteAvoidsADeadNodeAndSaysWhereItIs) {
  const std::string dead = cluster_.EndpointsOf({KillLeader()}).front();
  std::vector<Client::RouteInUse> changes;
  Client::RouteInUse last;
  {
    Client client({.endpoints = cluster_.EndpointsOf(kNodes)}, Client::Route::kNearest);
    client.OnRouteChange([&changes](const Client::RouteInUse& now) { changes.push_back(now); });
    EXPECT_EQ(client.route().reason, "first");
    EXPECT_EQ(ErrorText(client.NewSession().Call(Write{"x", 1})), "");
    last = client.route();
  }
  EXPECT_NE(last.endpoint, dead);
  EXPECT_NE(last.reason, "first");
  ASSERT_FALSE(changes.empty());
  EXPECT_EQ(changes.front().reason, "nearest");
}

// How often each number is in the list that `key` holds.
std::map<int64_t, int> CountsIn(Session* session, const std::string& key) {
  const ReadResult read = session->Call(Read{key});
  EXPECT_EQ(ErrorText(read), "");
  std::string numbers = std::get<ReadOk>(read).value.value_or("[]").text();
  std::ranges::replace(numbers, ',', ' ');
  std::istringstream words(numbers.substr(1, numbers.size() - 2));
  std::map<int64_t, int> counts;
  for (int64_t number; words >> number;) ++counts[number];
  return counts;
}

TEST_F(ClusterTest, EachWriteTakesEffectOnceAlthoughTheLeaderIsKilled) {
  constexpr int kWrites = 300;
  Client client({.endpoints = cluster_.EndpointsOf(kNodes)});
  Session session = client.NewSession();
  EXPECT_EQ(ErrorText(session.Call(Txn{{{"append", "list", -1}}})), "");
  std::vector<std::future<WriteResult>> results;
  std::string killed;
  for (int i = 0; i < kWrites; ++i) {
    auto result = std::make_shared<std::promise<WriteResult>>();
    results.push_back(result->get_future());
    session.Start(Txn{{{"append", "list", i}}},
                  [result](WriteResult one) { result->set_value(std::move(one)); });
    if (i == kWrites / 2) killed = KillLeader();
  }
  for (std::future<WriteResult>& result : results) EXPECT_EQ(ErrorText(result.get()), "");
  const std::map<int64_t, int> counts = CountsIn(&session, "list");
  EXPECT_EQ(counts.size(), kWrites + 1u);
  for (const auto& [number, count] : counts) EXPECT_EQ(count, 1) << number;
}

// One thread's calls of each kind. Each value names its key and its round, so that a reply to any
// other request is noticed.
class MixedCaller {
 public:
  MixedCaller(Client* client, int number, std::atomic<uint64_t>* last_fencing_token)
      : session_(client->NewSession()),
        key_(Concat("key ", number)),
        last_fencing_token_(last_fencing_token) {}

  void RunRound(int round) {
    const Json value = Concat(key_, " in round ", round);
    WatchResult watch = session_.Watch({.key = key_});
    ASSERT_EQ(ErrorText(watch), "");
    ASSERT_EQ(ErrorText(session_.Call(Write{key_, value})), "");
    std::future<ReadResult> started = StartRead();
    ExpectValue(session_.Call(RywRead{key_}), value);
    ExpectValue(session_.Call(Read{key_}), value);
    ExpectValue(started.get(), value);
    const ChangesResult next = std::get<Watcher>(watch).Next();
    ASSERT_EQ(ErrorText(next), "");
    ASSERT_EQ(std::get<ChangesOk>(next).changes.size(), 1U);
    EXPECT_EQ(std::get<ChangesOk>(next).changes[0].value, value);
    const LockResult locked = session_.Lock("lock", {.ttl = std::chrono::hours(1)});
    ASSERT_EQ(ErrorText(locked), "");
    const uint64_t fencing_token = std::get<HeldLock>(locked).fencing_token();
    EXPECT_LT(last_fencing_token_->exchange(fencing_token), fencing_token);
  }

 private:
  std::future<ReadResult> StartRead() {
    const auto result = std::make_shared<std::promise<ReadResult>>();
    std::future<ReadResult> future = result->get_future();
    session_.Start(RywRead{key_}, [result, caller = std::this_thread::get_id()](ReadResult read) {
      EXPECT_NE(std::this_thread::get_id(), caller);
      result->set_value(std::move(read));
    });
    return future;
  }
  static void ExpectValue(const ReadResult& read, const Json& value) {
    ASSERT_EQ(ErrorText(read), "");
    EXPECT_EQ(std::get<ReadOk>(read).value, value);
  }

  Session session_;
  const std::string key_;
  std::atomic<uint64_t>* const last_fencing_token_;
};

TEST_F(ClusterTest, EightThreadsOfOneClientGetTheirOwnRepliesThroughFailovers) {
  Client client({.endpoints = cluster_.EndpointsOf(kNodes), .timeout = std::chrono::minutes(5)});
  std::atomic<uint64_t> last_fencing_token = 0;
  std::atomic<int> rounds = 0;
  std::vector<std::jthread> threads;
  for (int number = 0; number < 8; ++number) {
    threads.emplace_back([&, number](const std::stop_token& stop) {
      MixedCaller caller(&client, number, &last_fencing_token);
      for (int round = 0; !stop.stop_requested(); ++round) {
        caller.RunRound(round);
        ++rounds;
        rounds.notify_one();
      }
    });
  }
  const auto await_rounds = [&rounds] {
    const int goal = rounds + 40;
    for (int seen = rounds; seen < goal; seen = rounds) rounds.wait(seen);
  };
  for (int failover = 0; failover < 2; ++failover) {
    await_rounds();
    const std::string killed = KillLeader();
    await_rounds();
    cluster_.Start(killed);
  }
}

TEST_F(ClusterTest, AWriteNeedsTheVersionThatItNames) {
  Client client({.endpoints = cluster_.EndpointsOf(kNodes)});
  Session session = client.NewSession();
  EXPECT_EQ(std::get<ReadOk>(session.Call(Read{"lock", true})).meta, Meta{});
  const Write lock{"lock", "me", 0, std::chrono::hours(1)};
  const uint64_t version = std::get<WriteOk>(session.Call(lock)).commit_index;
  const auto refused = std::get<Failure>(session.Call(lock));
  EXPECT_EQ(refused.kind, Failure::Kind::kConditionFailed);
  EXPECT_EQ(refused.key, Json("lock"));
  EXPECT_EQ(refused.mod_index, version);
  const auto read = std::get<ReadOk>(session.Call(RywRead{.key = "lock", .meta = true}));
  EXPECT_EQ(read.meta.value().mod_index, version);
  EXPECT_GT(read.meta.value().ttl, std::chrono::minutes(50));
  EXPECT_EQ(std::get<Failure>(session.Call(Delete{"lock", version + 1})).reason, "index_mismatch");
  EXPECT_EQ(ErrorText(session.Call(Txn{{{"if_index", "lock", version}, {"w", "x", 1}}})), "");
  EXPECT_EQ(ErrorText(session.Call(Delete{"lock", version})), "");
}

TEST_F(ClusterTest, PagesAndAWatcherGoOnWhenTheirNodeIsKilled) {
  Client client({.endpoints = cluster_.EndpointsOf(kNodes)});
  Session session = client.NewSession();
  EXPECT_EQ(ErrorText(session.Call(Txn{{{"w", "a1", 1}, {"w", "a2", 2}, {"w", "b", 3}}})), "");
  EXPECT_EQ(std::get<CountOk>(session.Count({.prefix = "a"})).count, 2u);
  Watcher from_now = std::get<Watcher>(session.Watch({.key = "a1"}));
  Scanner pages = session.Pages({.prefix = "a", .limit = 1});
  const auto first = std::get<ScanOk>(pages.Next());
  EXPECT_EQ(first.items, (std::vector<Item>{{"a1", 1}}));
  EXPECT_EQ(ErrorText(session.Call(Delete{"a1"})), "");
  cluster_.process(first.served_by).Kill();
  EXPECT_EQ(std::get<ScanOk>(pages.Next()).items, (std::vector<Item>{{"a2", 2}}));
  EXPECT_TRUE(pages.done());

  EXPECT_EQ(ErrorText(session.Call(Write{"a3", 3, {}, std::chrono::milliseconds(1)})), "");
  Watcher watcher =
      std::get<Watcher>(session.Watch({.prefix = "a", .since = pages.since(), .limit = 1}));
  for (const auto& [kind, key] : {std::pair(Change::Kind::kDelete, "a1"),
                                  {Change::Kind::kWrite, "a3"},
                                  {Change::Kind::kExpire, "a3"}}) {
    const auto next = std::get<ChangesOk>(watcher.Next());
    ASSERT_EQ(next.changes.size(), 1u);
    EXPECT_EQ(next.changes[0].kind, kind);
    EXPECT_EQ(next.changes[0].key, Json(key));
  }
  EXPECT_EQ(std::get<ChangesOk>(from_now.Next()).changes.at(0).kind, Change::Kind::kDelete);
  const Changes quiet{.max_wait = std::chrono::milliseconds(1)};
  EXPECT_TRUE(std::get<ChangesOk>(std::get<Watcher>(session.Watch(quiet)).Next()).changes.empty());
}

}  // namespace
}  // namespace tidemark::client
