// The versions of keys, and conditions on them.
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/commands/command_bytes.h"
#include "node/kv/testing/store.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::Command;
using protocol::CommandResult;
using protocol::Delete;
using protocol::Done;
using protocol::IndexMismatch;
using protocol::KeyMeta;
using protocol::KeyMissing;
using protocol::Operation;
using protocol::SeqReused;
using protocol::Tick;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Write;

namespace {

using OpKind = TxnOp::Kind;

TEST(KeyVersions, AreTheIndexOfTheLastChange) {
  Store store;
  store.Execute(Write{"a", "[]"});
  EXPECT_EQ(store->MetaOf("a"), (KeyMeta{3, Store::kStamp, {}}));
  store->BeginTerm(4, 2, 0x99);
  store.Execute(Cas{"a", "1", "2"});
  EXPECT_EQ(store->MetaOf("a"), (KeyMeta{3, Store::kStamp, {}})) << "the cas has failed";
  store.Execute(Txn{{{OpKind::kAppend, "a", "1"}}});
  EXPECT_EQ(store->MetaOf("a"), (KeyMeta{6, 0x99, {}}));
  store.Execute(Delete{"a"});
  EXPECT_EQ(store->MetaOf("a"), std::nullopt);
}

TEST(KeyVersions, DecideConditions) {
  Store store;
  EXPECT_EQ(store.Execute(Write{"a", "1", {.index = 0}}), CommandResult(Done{}));
  EXPECT_EQ(store.Execute(Write{"a", "2", {.index = 0}}), CommandResult(IndexMismatch{3}));
  EXPECT_EQ(store.Execute(Write{"a", "2", {.index = 3, .stamp = 1}}),
            CommandResult(IndexMismatch{3}));
  EXPECT_EQ(store.Execute(Delete{"a", {.index = 2}}), CommandResult(IndexMismatch{3}));
  EXPECT_EQ(store.Execute(Write{"b", "2", {.must_exist = true}}), CommandResult(IndexMismatch{0}));
  EXPECT_EQ(store->Get("a"), "1");
  EXPECT_EQ(store.Execute(Delete{"a", {.index = 3, .stamp = Store::kStamp}}),
            CommandResult(Done{}));
  EXPECT_EQ(store.Execute(Delete{"a", {.index = 3}}), CommandResult(IndexMismatch{0}));
  EXPECT_EQ(store.Execute(Delete{"a", {.index = 0}}), CommandResult(KeyMissing{}));
}

TEST(KeyVersions, ConditionsSeeVersionsFromBeforeTheTransaction) {
  Store store;
  store.Execute(Write{"a", "1"});
  const Txn txn{
      {{OpKind::kWrite, "a", "2"}, {OpKind::kIfIndex, "a", "3"}, {OpKind::kWrite, "a", "4"}}};
  EXPECT_EQ(store.Execute(txn), CommandResult(TxnDone{txn.ops}));
  EXPECT_EQ(store->changed_keys().size(), 1u);
  EXPECT_EQ(store.Execute(txn), CommandResult(IndexMismatch{4, 1}));
  EXPECT_TRUE(store->changed_keys().empty());
  EXPECT_EQ(store.Execute(Txn{{{OpKind::kIfIndex, "a", "4x"}}}),
            CommandResult(IndexMismatch{4, 0}));
}

TEST(KeyVersions, AnIdBelongsToOneCondition) {
  Store store;
  const Command first = store.MakeNextCommand(Write{"a", "1"});
  store.Apply(first);
  EXPECT_EQ(store.Apply({first.id, Write{"a", "1", {.index = 0}}}), CommandResult(SeqReused{}));
  EXPECT_EQ(store.Apply({first.id, Write{"a", "1", {}, 5}}), CommandResult(SeqReused{}));
}

// One replica has applied the writes, and the other has loaded them from a snapshot of level 1.
TEST(KeyVersions, BeginWithTheEntryThatRaisesTheLevel) {
  Store applied(1);
  Store loaded(1);
  for (Store* store : {&applied, &loaded}) store->Execute(Write{"a", "1"});
  loaded.ReloadFromSnapshot();
  for (Store* store : {&applied, &loaded}) {
    store->Execute(Write{"b", "1"});
    EXPECT_EQ((*store)->MetaOf("b"), std::nullopt);
    EXPECT_TRUE((*store)->changed_keys().empty());
    store->EnableKeyVersions();
    store->EnableKeyVersions();
    EXPECT_EQ((*store)->MetaOf("a"), (KeyMeta{5, Store::kStamp, {}}));
    EXPECT_EQ((*store)->MetaOf("b"), (KeyMeta{5, Store::kStamp, {}}));
  }
  EXPECT_EQ(applied->Hash(), loaded->Hash());
  loaded.ReloadFromSnapshot();
  EXPECT_EQ(loaded.Execute(Write{"a", "2", {.index = 5}}), CommandResult(Done{}));
}

// Release 3293cd5b has computed this number. Its snapshots store such hashes.
TEST(KeyVersions, AreNotInTheHashOfLevel1) {
  Store store(1);
  store.Execute(Write{"a", "[]"});
  store.Execute(Txn{{{OpKind::kAppend, "a", "1"}, {OpKind::kWrite, "b", "2"}}});
  store.Apply({{2, 5, 0}, Write{"c", "3"}});
  store.Apply({{2, 6, 0}, Delete{"b"}});
  EXPECT_EQ(store->Hash(), 0xf4a602e9c7bf624fu);
}

TEST(KeyVersions, AreInTheHashOfLevel2) {
  std::vector<Store> stores(2);
  for (size_t i = 0; i < 2; ++i) {
    stores[i].Execute(Write{i == 0 ? "a" : "b", "1"});
    stores[i].Execute(Write{i == 0 ? "b" : "a", "1"});
    stores[i].Execute(Delete{"c"});
  }
  EXPECT_NE(stores[0]->Hash(), stores[1]->Hash());
}

TEST(KeyVersions, NeedLevel2InTheLog) {
  const auto level = [](const Operation& operation) {
    return RequiredLevel(EncodeCommand({{1, 1}, operation}));
  };
  EXPECT_EQ(level(Write{"a", "1"}), 1u);
  EXPECT_EQ(level(Delete{"a"}), 1u);
  EXPECT_EQ(level(Txn{{{OpKind::kWrite, "a", "1"}}}), 1u);
  EXPECT_EQ(level(Write{"a", "1", {.index = 0}}), 2u);
  EXPECT_EQ(level(Write{"a", "1", {}, 1}), 2u);
  EXPECT_EQ(level(Delete{"a", {.must_exist = true}}), 2u);
  EXPECT_EQ(level(Txn{{{OpKind::kWrite, "a", "1"}, {OpKind::kIfIndex, "a", "1"}}}), 2u);
  EXPECT_EQ(RequiredLevel(EncodeCommand({{}, Tick{1}})), 2u);
}

TEST(KeyVersions, InvalidVersionsInASnapshotAreRejected) {
  const auto problem = [](std::optional<VersioningState> versions, const KeyVersion& version) {
    StateBuilder builder;
    absl::Status status =
        builder.Add(StateHeader{.last_applied = 9, .key_count = 1, .versioning = versions});
    if (status.ok()) status = builder.Add(KeyPart{"a", "1", version});
    const std::string message(status.message());
    return message.substr(!message.contains(": ") ? 0 : message.find(": ") + 2);
  };
  EXPECT_EQ(problem(VersioningState{3, 0}, {9, 0, 5}), "");
  EXPECT_EQ(problem(std::nullopt, {4}), "the state has no versions");
  EXPECT_EQ(problem(VersioningState{10, 0}, {}),
            "versions begin at 10, which is no entry of the state");
  EXPECT_EQ(problem(VersioningState{3, UINT64_MAX}, {}), "its clock is further than any can be");
  EXPECT_EQ(problem(VersioningState{3, 0}, {3}), "it is older than the versions");
  EXPECT_EQ(problem(VersioningState{3, 0}, {10}), "it lies behind the end of the state");
  EXPECT_EQ(problem(VersioningState{3, 0}, {4, 1, 1}), "its deadline is fixed, and is not");
  EXPECT_EQ(problem(VersioningState{3, 0}, {4, 0, UINT64_MAX}),
            "it lives longer than any key that expires");
}

}  // namespace
}  // namespace tidemark::kv
