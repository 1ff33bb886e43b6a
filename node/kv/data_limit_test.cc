// Tests the limit for a cluster's data. The random test compares it with the reference model's.
#include <cstdint>
#include <string>

#include "gtest/gtest.h"
#include "node/kv/testing/store.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::Command;
using protocol::CommandResult;
using protocol::DataFull;
using protocol::Delete;
using protocol::Done;
using protocol::SetLimit;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Write;

namespace {

// Has the keys a and b, with values of four bytes, and room for two bytes more.
class DataLimit : public testing::Test {
 protected:
  static constexpr uint64_t kMax = 2 * (kKeyOverheadBytes + 5) + 2;

  DataLimit() {
    store_.Execute(SetLimit{kMax});
    store_.Execute(Write{"a", "1111"});
    store_.Execute(Write{"b", "[22]"});
  }

  const CommandResult full_ = DataFull{kMax};
  const CommandResult done_ = Done{};
  Store store_;
};

TEST_F(DataLimit, IsReachedButNotPassed) {
  EXPECT_EQ(store_.Execute(Write{"c", "1"}), full_);
  EXPECT_EQ(store_.Execute(Write{"a", "1234567"}), full_);
  EXPECT_EQ(store_.Execute(Cas{"a", "1111", "1234567"}), full_);
  EXPECT_EQ(store_.Execute(Txn{{{TxnOp::Kind::kAppend, "b", "33"}}}), full_);
  EXPECT_TRUE(store_->changed_keys().empty());
  EXPECT_EQ(store_.Execute(Write{"a", "123456"}), done_);
  EXPECT_EQ(store_->data_bytes(), kMax);
}

TEST_F(DataLimit, AllowsWritesThatDoNotGrowTheData) {
  store_.Execute(SetLimit{1});
  EXPECT_EQ(store_.Execute(Write{"a", "2222"}), done_);
  EXPECT_EQ(store_.Execute(Write{"a", "2"}), done_);
  EXPECT_EQ(store_.Execute(Write{"a", "22"}), CommandResult(DataFull{1}));
  const Txn exchange{{{TxnOp::Kind::kWrite, "a", "3333"}, {TxnOp::Kind::kWrite, "b", "3"}}};
  EXPECT_EQ(store_.Execute(exchange), CommandResult(TxnDone{exchange.ops}));
  EXPECT_EQ(store_.Execute(Delete{"a"}), done_);
}

TEST_F(DataLimit, ARefusalIsFinal) {
  const Command refused = store_.MakeNextCommand(Write{"c", "1"});
  ASSERT_EQ(store_.Apply(refused), full_);
  Command removal = store_.MakeNextCommand(SetLimit{0});
  removal.id.first_unanswered = 0;
  store_.Apply(removal);
  store_.ReloadFromSnapshot();
  EXPECT_EQ(store_.Apply(refused), full_);
  EXPECT_EQ(store_.Execute(Write{"c", "1"}), done_);
}

TEST_F(DataLimit, IsInSnapshotsForksAndTheHash) {
  store_.ReloadFromSnapshot();
  StateMachine fork(store_.get());
  const Command write = store_.MakeNextCommand(Write{"c", "1"});
  EXPECT_EQ(fork.Apply(write.id.seq, write).outcome.result, full_);

  Store without;
  without.Execute(SetLimit{0});
  without.Execute(Write{"a", "1111"});
  without.Execute(Write{"b", "[22]"});
  EXPECT_NE(without->Hash(), store_->Hash());
  without.Execute(SetLimit{0});
  store_.Execute(SetLimit{0});
  EXPECT_EQ(without->Hash(), store_->Hash());
}

}  // namespace
}  // namespace tidemark::kv
