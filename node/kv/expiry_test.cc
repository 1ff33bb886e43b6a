// What ticks do to a state (docs/internals/consensus.md, versions and expiry).
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/testing/store.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::Change;
using protocol::Command;
using protocol::CommandResult;
using protocol::Delete;
using protocol::Done;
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
  for (const ChangedKey& one : store->changed_keys()) {
    if (one.kind == Change::Kind::kExpire) keys += one.key;
  }
  return keys;
}

TEST(Expiry, CountsFromTheFirstTickAfterTheWrite) {
  Store store;
  store.Execute(Expiring("a", 100));
  EXPECT_EQ(store->MetaOf("a")->ttl_ms, 100u);
  store.AdvanceTime(900);
  store.AdvanceTime(60);
  ASSERT_TRUE(store->Get("a")) << "the 900 ms may have passed before the write";
  EXPECT_EQ(store->MetaOf("a")->ttl_ms, 40u);
  store.AdvanceTime(40);
  ASSERT_TRUE(store->Get("a")) << "100 whole milliseconds may be little more than 99";
  EXPECT_EQ(store->ms_until_next_expiry(), 1u);
  store.AdvanceTime(1);
  EXPECT_EQ(Expired(store), "a");
  EXPECT_EQ(store->Get("a"), std::nullopt);
  EXPECT_EQ(store->expiring_count(), 0u);
}

TEST(Expiry, DeletesByDeadlineAndThenByKey) {
  Store store;
  for (const char* key : {"d", "b", "c"}) store.Execute(Expiring(key, 5));
  store.Execute(Expiring("a", 6));
  store.Execute(Expiring("e", 4));
  store.AdvanceTime(0);
  store.AdvanceTime(10);
  EXPECT_EQ(Expired(store), "ebcda");
}

TEST(Expiry, EndsWithAnyOtherChange) {
  Store store;
  for (const char* key : {"a", "b", "c", "d", "e", "f"}) store.Execute(Expiring(key, 5));
  store.AdvanceTime(0);
  store.Execute(Write{"a", "[]"});
  store.Execute(Cas{"b", "[]", "[]"});
  store.Execute(Txn{{{TxnOp::Kind::kWrite, "c", "1"}, {TxnOp::Kind::kAppend, "d", "1"}}});
  store.Execute(Delete{"e"});
  store.Execute(Write{"e", "1"});
  store.AdvanceTime(10);
  EXPECT_EQ(Expired(store), "f");
  EXPECT_EQ(store->size(), 5u);
}

TEST(Expiry, IsRenewedByANewWriteAndNotByARepeatedOne) {
  Store store;
  store.Execute(Expiring("a", 10));
  const Command once = store.MakeNextCommand(Expiring("b", 10));
  store.Apply(once);
  store.AdvanceTime(0);
  store.AdvanceTime(8);
  EXPECT_EQ(store.Apply(once), CommandResult(Done{}));
  store.Execute(Expiring("a", 10));
  store.AdvanceTime(8);
  EXPECT_EQ(Expired(store), "b");
  store.AdvanceTime(11);
  EXPECT_EQ(Expired(store), "a");
}

TEST(Expiry, DealsWithAThousandKeysInATick) {
  Store store;
  for (int i = 0; i < 2500; ++i) store.Execute(Expiring(std::to_string(i), 5));
  store.AdvanceTime(0);
  EXPECT_EQ(store->first_index_without_deadline(), 1003u);
  EXPECT_GE(store->extra_work(), 256'000u);
  store.AdvanceTime(0);
  store.AdvanceTime(0);
  EXPECT_EQ(store->first_index_without_deadline(), 0u);
  for (const size_t left : {1500u, 500u, 0u}) {
    store.AdvanceTime(6);
    EXPECT_EQ(store->size(), left);
  }
}

TEST(Expiry, DealsWithFewLargeKeysInATick) {
  Store values;
  for (int i = 0; i < 6; ++i) {
    values.Execute(Expiring(std::to_string(i), 5, std::string(1'000'000, '1')));
  }
  values.AdvanceTime(0);
  EXPECT_EQ(values->first_index_without_deadline(), 7u);
  values.AdvanceTime(0);
  values.AdvanceTime(6);
  EXPECT_EQ(Expired(values), "0123");
  // The changes of one tick fit into an answer.
  Store keys(kKeyVersionsLevel, {.answer_bytes = 1000});
  for (const char letter : {'a', 'b', 'c'}) keys.Execute(Expiring(std::string(300, letter), 5));
  keys.AdvanceTime(0);
  keys.AdvanceTime(6);
  EXPECT_EQ(keys->size(), 1u);
}

TEST(Expiry, HappensInAForkAsInItsBase) {
  Store store;
  for (const char* key : {"a", "b", "c"}) store.Execute(Expiring(key, 5));
  store.AdvanceTime(0);
  store.Execute(Expiring("d", 5));
  const std::vector<Command> commands = {
      store.MakeNextCommand(Expiring("b", 50)), {{}, Tick{1}}, {{}, Tick{6}}};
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
  store.Execute(Expiring("a", 10));
  store.AdvanceTime(3);
  store.AdvanceTime(4);
  store.Execute(Expiring("b", 10));
  store.ReloadFromSnapshot();
  store.AdvanceTime(7);
  EXPECT_EQ(Expired(store), "a");
  EXPECT_EQ(store->MetaOf("b")->ttl_ms, 10u);
}

TEST(Expiry, LeavesACopyAsItWas) {
  Store store;
  store.Execute(Expiring("a", 10));
  store->BeginSnapshot();
  store.AdvanceTime(3);
  EXPECT_EQ(store.FinishSnapshot()->first_index_without_deadline(), 3u);
}

}  // namespace
}  // namespace tidemark::kv
