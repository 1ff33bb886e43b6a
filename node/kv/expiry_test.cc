// What ticks do to a state (docs/internals/consensus.md, versions and expiry).
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/testing/store.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::Change;
using protocol::Command;
using protocol::Delete;
using protocol::Done;
using protocol::Result;
using protocol::Tick;
using protocol::Txn;
using protocol::TxnOp;
using protocol::Write;

namespace {

Write Expiring(std::string key, uint64_t ttl_ms, std::string value = "[]") {
  return {std::move(key), std::move(value), {}, ttl_ms};
}

std::string Expired(Store& store) {
  std::string keys;
  for (const ChangedKey& one : store->changed()) {
    if (one.kind == Change::Kind::kExpire) keys += one.key;
  }
  return keys;
}

TEST(Expiry, CountsFromTheFirstTickAfterTheWrite) {
  Store store;
  store.Do(Expiring("a", 100));
  EXPECT_EQ(store->MetaOf("a")->ttl_ms, 100u);
  store.Pass(900);
  store.Pass(60);
  ASSERT_TRUE(store->Get("a")) << "the 900 ms may have passed before the write";
  EXPECT_EQ(store->MetaOf("a")->ttl_ms, 40u);
  store.Pass(40);
  ASSERT_TRUE(store->Get("a")) << "100 whole milliseconds may be little more than 99";
  EXPECT_EQ(store->ms_until_due(), 1u);
  store.Pass(1);
  EXPECT_EQ(Expired(store), "a");
  EXPECT_EQ(store->Get("a"), std::nullopt);
  EXPECT_EQ(store->expiring(), 0u);
}

TEST(Expiry, DeletesByDeadlineAndThenByKey) {
  Store store;
  for (const char* key : {"d", "b", "c"}) store.Do(Expiring(key, 5));
  store.Do(Expiring("a", 6));
  store.Do(Expiring("e", 4));
  store.Pass(0);
  store.Pass(10);
  EXPECT_EQ(Expired(store), "ebcda");
}

TEST(Expiry, EndsWithAnyOtherChange) {
  Store store;
  for (const char* key : {"a", "b", "c", "d", "e", "f"}) store.Do(Expiring(key, 5));
  store.Pass(0);
  store.Do(Write{"a", "[]"});
  store.Do(Cas{"b", "[]", "[]"});
  store.Do(Txn{{{TxnOp::Kind::kWrite, "c", "1"}, {TxnOp::Kind::kAppend, "d", "1"}}});
  store.Do(Delete{"e"});
  store.Do(Write{"e", "1"});
  store.Pass(10);
  EXPECT_EQ(Expired(store), "f");
  EXPECT_EQ(store->size(), 5u);
}

TEST(Expiry, IsRenewedByANewWriteAndNotByARepeatedOne) {
  Store store;
  store.Do(Expiring("a", 10));
  const Command once = store.Next(Expiring("b", 10));
  store.Apply(once);
  store.Pass(0);
  store.Pass(8);
  EXPECT_EQ(store.Apply(once), Result(Done{}));
  store.Do(Expiring("a", 10));
  store.Pass(8);
  EXPECT_EQ(Expired(store), "b");
  store.Pass(11);
  EXPECT_EQ(Expired(store), "a");
}

TEST(Expiry, DealsWithAThousandKeysInATick) {
  Store store;
  for (int i = 0; i < 2500; ++i) store.Do(Expiring(std::to_string(i), 5));
  store.Pass(0);
  EXPECT_EQ(store->first_without_deadline(), 1003u);
  EXPECT_GE(store->extra_work(), 256'000u);
  store.Pass(0);
  store.Pass(0);
  EXPECT_EQ(store->first_without_deadline(), 0u);
  for (const size_t left : {1500u, 500u, 0u}) {
    store.Pass(6);
    EXPECT_EQ(store->size(), left);
  }
}

TEST(Expiry, DealsWithFewLargeKeysInATick) {
  Store values;
  for (int i = 0; i < 6; ++i)
    values.Do(Expiring(std::to_string(i), 5, std::string(1'000'000, '1')));
  values.Pass(0);
  EXPECT_EQ(values->first_without_deadline(), 7u);
  values.Pass(0);
  values.Pass(6);
  EXPECT_EQ(Expired(values), "0123");
  // The changes of one tick fit into an answer.
  Store keys(kLevelOfVersions, {.answer = 1000});
  for (const char letter : {'a', 'b', 'c'}) keys.Do(Expiring(std::string(300, letter), 5));
  keys.Pass(0);
  keys.Pass(6);
  EXPECT_EQ(keys->size(), 1u);
}

TEST(Expiry, HappensInAForkAsInItsBase) {
  Store store;
  for (const char* key : {"a", "b", "c"}) store.Do(Expiring(key, 5));
  store.Pass(0);
  store.Do(Expiring("d", 5));
  const std::vector<Command> commands = {
      store.Next(Expiring("b", 50)), {{}, Tick{1}}, {{}, Tick{6}}};
  StateMachine fork(store.get());
  for (const Command& command : commands) fork.Apply(fork.last_applied() + 1, command);
  EXPECT_EQ(fork.size(), 1u);
  EXPECT_TRUE(fork.Get("b"));
  EXPECT_EQ(store->size(), 4u);
  const uint64_t hash = fork.Hash();
  for (const Command& command : commands) store.Apply(command);
  EXPECT_EQ(store->Hash(), hash);
}

TEST(Expiry, GoesOnAfterASnapshot) {
  Store store;
  store.Do(Expiring("a", 10));
  store.Pass(3);
  store.Pass(4);
  store.Do(Expiring("b", 10));
  store.Reload();
  store.Pass(7);
  EXPECT_EQ(Expired(store), "a");
  EXPECT_EQ(store->MetaOf("b")->ttl_ms, 10u);
}

TEST(Expiry, LeavesACopyAsItWas) {
  Store store;
  store.Do(Expiring("a", 10));
  store->BeginCopy();
  store.Pass(3);
  EXPECT_EQ(store.FinishCopy()->first_without_deadline(), 3u);
}

}  // namespace
}  // namespace tidemark::kv
