// Tests batch reads, counters, updates, locks and stale reads with real nodes.
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <future>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "client/client.h"
#include "client/environment.h"
#include "cluster/testing/served_cluster.h"
#include "common/base/concat.h"
#include "common/testing/stopped_clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::client {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

template <typename Result>
auto Succeeded(Result result) {
  EXPECT_EQ(ErrorText(result), "");
  return std::get<0>(std::move(result));
}

void InThreads(int count, const std::function<void()>& work) {
  std::vector<std::jthread> threads;
  for (int i = 0; i < count; ++i) threads.emplace_back(work);
}

class OperationsTest : public ::testing::Test {
 protected:
  void SetUp() override { cluster_.StartAll({"--bootstrap", "--max-answer-bytes", "20000"}); }
  ReadOk Look(const Json& key) { return Succeeded(session_.Call(Read{key, true})); }

  cluster::ServedCluster cluster_{{"n1"}};
  Client client_{{.endpoints = cluster_.EndpointsOf({"n1"}), .timeout = milliseconds(60'000)}};
  Session session_ = client_.NewSession();
};

TEST_F(OperationsTest, ResultsTellAMissingKeyFromNull) {
  Succeeded(session_.Call(Txn{{{"w", "a", 1}, {"w", "null", nullptr}}}));
  EXPECT_THAT(Succeeded(session_.GetMany({{"null", "none", "a"}})).items,
              ElementsAre(Item{"null", Json()}, Item{"none"}, Item{"a", 1}));
  EXPECT_THAT(Succeeded(session_.GetMany({})).items, ElementsAre());
  EXPECT_THAT(ErrorText(session_.GetMany({std::vector<Json>(1'001)})), HasSubstr("not 1001"));
  const Txn txn{{{"delete", "null"}, {"delete", "null"}, {"set_ttl", "a", 60'000}}};
  EXPECT_THAT(
      Succeeded(session_.Call(txn)).operations,
      ElementsAre(Operation{"delete", "null", nullptr},
                  Operation{"delete", "null", Json::Missing()}, Operation{"set_ttl", "a", 60'000}));
}

TEST_F(OperationsTest, ACounterKeepsItsFirstLifetime) {
  EXPECT_EQ(Succeeded(session_.Increment("n", 5, hours(1))).value, 5);
  EXPECT_EQ(Succeeded(session_.Increment("n", -7, hours(9))).value, -2);
  EXPECT_LT(Look("n").meta->ttl.value(), hours(2));
  EXPECT_EQ(std::get<Failure>(session_.Increment("n", INT64_MIN)).reason, "overflow");
}

TEST_F(OperationsTest, ExactlyOneTakesAKey) {
  Succeeded(session_.Call(Write{"code", nullptr}));
  std::atomic<int> takers = 0;
  InThreads(64, [&] { takers += Succeeded(session_.Take("code")).value.has_value(); });
  EXPECT_EQ(takers, 1);
}

TEST_F(OperationsTest, AnUpdateBeginsAgainIfAnotherHasCreatedTheKey) {
  std::vector<std::optional<Json>> seen;
  const auto add_one = [&](std::optional<Json> old) {
    if (seen.empty()) Succeeded(session_.Call(Write{.key = "k", .value = 10, .ttl = hours(1)}));
    seen.push_back(old);
    return Json(old.value_or(0).AsInteger().value() + 1);
  };
  EXPECT_EQ(Succeeded(session_.Update("k", add_one)).value, Json(11));
  EXPECT_THAT(seen, ElementsAre(std::nullopt, Json(10)));
  const ReadOk updated = Look("k");
  EXPECT_TRUE(updated.meta->ttl);
  EXPECT_FALSE(Succeeded(session_.Update("k", [](const auto&) { return std::nullopt; })).value);
  EXPECT_EQ(Look("k").meta->mod_index, updated.meta->mod_index);
}

TEST_F(OperationsTest, APrefixIsDeletedAlthoughItsValuesExceedAnAnswer) {
  for (int i = 0; i < 12; ++i) {
    Txn txn;
    for (int j = 0; j < 100; ++j) txn.operations.push_back({"w", Concat("a/", i, "/", j), j});
    Succeeded(session_.Call(txn));
  }
  Succeeded(session_.Call(Write{"a/large", std::string(30'000, 'x')}));
  Succeeded(session_.Call(Write{"a0", 1}));
  EXPECT_EQ(std::get<Failure>(session_.DeletePrefix("")).kind, Failure::Kind::kInvalid);
  EXPECT_EQ(Succeeded(session_.DeletePrefix("a/")).count, 1'201U);
  EXPECT_EQ(Succeeded(session_.Count({})).count, 1U);
}

TEST_F(OperationsTest, UpdateLeavesAKeysExpiryWhereItWas) {
  constexpr int kTtlMs = 3'600'000;
  Succeeded(session_.Call(Txn{
      {{"w", "k", 0}, {"set_ttl", "k", kTtlMs}, {"w", "twin", 0}, {"set_ttl", "twin", kTtlMs}}}));
  // Go on until the cluster's clock has advanced several times.
  while (Look("twin").meta->ttl > milliseconds(kTtlMs - 1'500))
    Succeeded(session_.Update("k", [](const auto& old) { return old; }));
  const auto items = Succeeded(session_.Call(Scan{.meta = true})).items;
  ASSERT_EQ(items.size(), 2U);
  EXPECT_EQ(items[0].meta->ttl, items[1].meta->ttl);
}

TEST_F(OperationsTest, UpdateWithATtlReplacesTheOldOne) {
  Succeeded(session_.Call(Write{.key = "k", .value = 1, .ttl = hours(1)}));
  Succeeded(session_.Update("k", [](const auto& old) { return old; }, hours(3)));
  EXPECT_GT(Look("k").meta->ttl, hours(2));
}

TEST_F(OperationsTest, OneMoreWriteReleasesTheValueThatTakeHasDeleted) {
  const auto last_index = [&] {
    return Succeeded(session_.Call(Scan{.max_staleness = milliseconds(0)})).index;
  };
  for (const bool ends : {true, false}) {
    Succeeded(session_.Call(Write{"code", 1}));
    std::optional<Client> taker(std::in_place, Options{.endpoints = cluster_.EndpointsOf({"n1"})});
    const uint64_t taken = Succeeded(taker->NewSession().Take("code")).commit_index;
    while (!ends && last_index() == taken) std::this_thread::yield();
    taker.reset();
    EXPECT_GT(last_index(), taken);
  }
}

TEST_F(OperationsTest, WaitersOfOneClientQueueForALock) {
  constexpr uint64_t kWaiters = 20;
  HeldLock first = Succeeded(session_.Lock("lock", {.ttl = hours(1)}));
  std::atomic<uint64_t> blocked = 0;
  InThreads(kWaiters, [&] {
    bool is_counted = false;
    const auto count = [&](const std::string& /*why*/) {
      if (!std::exchange(is_counted, true) && ++blocked == kWaiters) first.Release();
    };
    Succeeded(client_.NewSession().Lock("lock", {.ttl = hours(1)}, {.on_blocked = count}));
  });
  EXPECT_LT(Succeeded(session_.Call(Write{"x", 1})).commit_index,
            first.fencing_token() + 5 * kWaiters);
}

TEST_F(OperationsTest, AForkedChildNeitherHoldsNorReleasesALock) {
  std::optional<HeldLock> held = Succeeded(session_.Lock("lock", {.ttl = hours(1)}));
  const pid_t child = fork();
  if (child == 0) {
    const bool lost = held->lost();
    held.reset();
    _exit(lost ? 0 : 1);
  }
  int status = -1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(held->Release(), "");
}

TEST_F(OperationsTest, HoldersOfALockTakeTurnsWithRisingTokens) {
  std::atomic<int> holders = 0;
  std::atomic<uint64_t> last_token = 0;
  InThreads(4, [&] {
    for (int i = 0; i < 5; ++i) {
      HeldLock held = Succeeded(client_.NewSession().Lock("lock", {.ttl = hours(1)}));
      EXPECT_EQ(++holders, 1);
      EXPECT_LT(last_token.exchange(held.fencing_token()), held.fencing_token());
      EXPECT_EQ(std::get<Failure>(session_.Lock("lock", {.max_wait = milliseconds(0)})).reason,
                "lock_held");
      --holders;
      EXPECT_EQ(held.Release(), "");
    }
  });
  EXPECT_FALSE(Look("lock").value);
}

TEST_F(OperationsTest, ALockIsRenewedUntilAnotherHasItsKey) {
  Watcher watcher = Succeeded(session_.Watch({.key = "lock"}));
  std::promise<std::string> loss;
  HeldLock held = Succeeded(
      session_.Lock("lock", {.ttl = hours(3), .on_lost = [&](auto why) { loss.set_value(why); }}));
  const auto skip_to_renewal = [] { net::StoppedClock().Advance(Duration::Millis(3'600'000)); };
  skip_to_renewal();
  for (size_t writes = 0; writes < 2;) writes += Succeeded(watcher.Next()).changes.size();
  EXPECT_FALSE(held.lost());
  Succeeded(session_.Call(Write{"lock", "another"}));
  skip_to_renewal();
  EXPECT_EQ(loss.get_future().get(), "its key was changed or deleted");
  EXPECT_TRUE(held.lost());
  EXPECT_EQ(held.Release(), "its key was changed or deleted");
  EXPECT_EQ(Look("lock").value, Json("another"));
}

TEST_F(OperationsTest, ALockIsLostIfNoNodeRenewsIt) {
  std::promise<std::string> loss;
  Succeeded(session_.Call(Write{"ready", 1}));  // a retry's pause needs a running clock
  net::StoppedClock clock;
  const HeldLock held = Succeeded(session_.Lock(
      "lock", {.ttl = milliseconds(1'000), .on_lost = [&](auto why) { loss.set_value(why); }}));
  cluster_.process("n1").Kill();
  clock.Resume();
  EXPECT_EQ(loss.get_future().get(), "it was not renewed in time");
}

TEST_F(OperationsTest, AClientWithoutOptionsReadsTheEnvironment) {
  Succeeded(session_.Call(Write{"x", 1}));
  setenv("TIDEMARK_CONNECT", cluster_.EndpointsOf({"n1"}).front().c_str(), 1);
  EXPECT_EQ(Succeeded(Client().NewSession().Call(Read{"x"})).value, Json(1));
  setenv("TIDEMARK_TOKEN_FILE", "/no/such/file", 1);
  EXPECT_THAT(ErrorText(Client().NewSession().Call(Read{"x"})), HasSubstr("/no/such/file"));
  unsetenv("TIDEMARK_TOKEN_FILE");
  unsetenv("TIDEMARK_CONNECT");
  EXPECT_THAT(OptionsFromEnvironment()->endpoints, ElementsAre("127.0.0.1:7411"));
  setenv("TIDEMARK_URL", "http://localhost:7410/", 1);
  EXPECT_TRUE(OptionsFromEnvironment().ok());
  setenv("TIDEMARK_URL", "db1:7410", 1);
  EXPECT_FALSE(OptionsFromEnvironment().ok());
  unsetenv("TIDEMARK_URL");
}

TEST(StaleIfError, ReadsGoOnWithoutAMajorityAndSaySo) {
  cluster::ServedCluster cluster({"n1", "n2"});
  cluster.StartAll({"--bootstrap"});
  Client client({.endpoints = cluster.EndpointsOf({"n1"}), .timeout = milliseconds(60'000)});
  Session session = client.NewSession();
  Succeeded(session.Call(Write{"x", 1}));
  Succeeded(session.Call(RywRead{.key = "x", .max_staleness = milliseconds(0)}));
  const Session fresh = session.StaleIfError(kAnyAge);
  Succeeded(Session(fresh).Call(RywRead{.key = "x", .max_staleness = hours(1)}));
  EXPECT_FALSE(fresh.stale_age());
  cluster.process("n2").Kill();
  const RywRead read{.key = "x", .max_staleness = milliseconds(1)};
  EXPECT_NE(ErrorText(session.Call(read, milliseconds(500))), "");
  Session reader = session.StaleIfError(hours(1));
  EXPECT_EQ(Succeeded(reader.Call(read)).value, Json(1));
  EXPECT_GT(reader.stale_age(), milliseconds(1));
  Session batch = session.StaleIfError(kAnyAge);
  Succeeded(batch.GetMany({.keys = {"x"}, .max_staleness = milliseconds(1)}));
  EXPECT_TRUE(batch.stale_age());
  EXPECT_FALSE(session.stale_age());
}

}  // namespace
}  // namespace tidemark::client
