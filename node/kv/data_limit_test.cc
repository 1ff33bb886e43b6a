// Tests the limit for a cluster's data. The random test compares it with the reference model's.
#include <cstdint>
#include <string>

#include "gtest/gtest.h"
#include "node/kv/testing/store.h"
#include "protocol/command.h"

namespace tidemark::kv {

using protocol::Cas;
using protocol::Command;
using protocol::DataFull;
using protocol::Delete;
using protocol::Done;
using protocol::Result;
using protocol::SetLimit;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Write;

namespace {

// Has the keys a and b, with values of four bytes, and room for two bytes more.
class DataLimit : public testing::Test {
 protected:
  static constexpr uint64_t kMax = 2 * (kDataBytesPerKey + 5) + 2;

  DataLimit() {
    store_.Do(SetLimit{kMax});
    store_.Do(Write{"a", "1111"});
    store_.Do(Write{"b", "[22]"});
  }

  const Result full_ = DataFull{kMax};
  const Result done_ = Done{};
  Store store_;
};

TEST_F(DataLimit, IsReachedButNotPassed) {
  EXPECT_EQ(store_.Do(Write{"c", "1"}), full_);
  EXPECT_EQ(store_.Do(Write{"a", "1234567"}), full_);
  EXPECT_EQ(store_.Do(Cas{"a", "1111", "1234567"}), full_);
  EXPECT_EQ(store_.Do(Txn{{{TxnOp::Kind::kAppend, "b", "33"}}}), full_);
  EXPECT_TRUE(store_->changed().empty());
  EXPECT_EQ(store_.Do(Write{"a", "123456"}), done_);
  EXPECT_EQ(store_->data_bytes(), kMax);
}

TEST_F(DataLimit, AllowsWritesThatDoNotGrowTheData) {
  store_.Do(SetLimit{1});
  EXPECT_EQ(store_.Do(Write{"a", "2222"}), done_);
  EXPECT_EQ(store_.Do(Write{"a", "2"}), done_);
  EXPECT_EQ(store_.Do(Write{"a", "22"}), Result(DataFull{1}));
  const Txn exchange{{{TxnOp::Kind::kWrite, "a", "3333"}, {TxnOp::Kind::kWrite, "b", "3"}}};
  EXPECT_EQ(store_.Do(exchange), Result(TxnDone{exchange.ops}));
  EXPECT_EQ(store_.Do(Delete{"a"}), done_);
}

TEST_F(DataLimit, ARefusalIsFinal) {
  const Command refused = store_.Next(Write{"c", "1"});
  ASSERT_EQ(store_.Apply(refused), full_);
  Command removal = store_.Next(SetLimit{0});
  removal.id.first_unanswered = 0;
  store_.Apply(removal);
  store_.Reload();
  EXPECT_EQ(store_.Apply(refused), full_);
  EXPECT_EQ(store_.Do(Write{"c", "1"}), done_);
}

TEST_F(DataLimit, IsInSnapshotsForksAndTheHash) {
  store_.Reload();
  StateMachine fork(store_.get());
  const Command write = store_.Next(Write{"c", "1"});
  EXPECT_EQ(fork.Apply(write.id.seq, write).outcome.result, full_);

  Store without;
  without.Do(SetLimit{0});
  without.Do(Write{"a", "1111"});
  without.Do(Write{"b", "[22]"});
  EXPECT_NE(without->Hash(), store_->Hash());
  without.Do(SetLimit{0});
  store_.Do(SetLimit{0});
  EXPECT_EQ(without->Hash(), store_->Hash());
}

}  // namespace
}  // namespace tidemark::kv
