#include "node/kv/writers/outcome_eviction.h"

#include <cstdint>
#include <variant>

#include "common/base/described.h"
#include "gtest/gtest.h"
#include "node/kv/testing/store.h"

namespace tidemark::kv {
namespace {

class WriteResultEviction : public testing::Test {
 protected:
  static constexpr uint64_t kBits = 0xc1;

  // Opens a client and makes `count` writes with it. Each write increments the key "count". Returns
  // the client's id.
  protocol::LogIndex ClientWith(uint64_t count, uint64_t first_seq = 1, uint64_t stride = 1) {
    store_.Execute(protocol::RegisterClient{kBits});
    const protocol::LogIndex client = store_->last_applied();
    for (uint64_t i = 0; i < count; ++i) AddOne(client, first_seq + i * stride);
    return client;
  }
  protocol::CommandResult AddOne(protocol::LogIndex client, uint64_t seq) {
    const protocol::Txn add{{{protocol::TxnOp::Kind::kAdd, "count", "1"}}};
    return store_.Apply({{client, seq, 0, kBits}, add, /*has_client_write_id=*/true});
  }
  bool IsForgotten(protocol::LogIndex client, uint64_t seq) {
    return std::holds_alternative<protocol::OutcomeForgotten>(AddOne(client, seq));
  }
  void Drop(size_t count) {
    for (const protocol::WriteId& id : ChooseEvictionWriteIds(clients(), count)) {
      store_.Apply({id, protocol::Txn(), /*has_client_write_id=*/true});
    }
  }
  const WriterSet& clients() { return store_->writers().clients(); }

  Store store_;
};

TEST_F(WriteResultEviction, TheClientWithTheMostResultsLosesItsOldestFirst) {
  const protocol::LogIndex oldest = ClientWith(1'100);
  const protocol::LogIndex largest = ClientWith(3'000);
  const protocol::LogIndex second = ClientWith(2'000);
  Drop(2'000);
  EXPECT_TRUE(IsForgotten(largest, 1'975));
  EXPECT_FALSE(IsForgotten(largest, 1'976));
  EXPECT_TRUE(IsForgotten(second, 25));
  EXPECT_FALSE(IsForgotten(second, 26));
  EXPECT_FALSE(IsForgotten(oldest, 1));
  EXPECT_EQ(store_->Get("count"), "6100");
}

TEST_F(WriteResultEviction, EachClientKeepsItsNewestResultsRegardlessOfSequenceNumbers) {
  constexpr uint64_t kCount = 1'500;
  for (const uint64_t stride : {1, 7}) {
    for (const uint64_t first : {uint64_t{0}, uint64_t{1}, kMaxCount - kCount * stride}) {
      const protocol::LogIndex client = ClientWith(kCount, first, stride);
      for (int round = 0; round < 3; ++round) Drop(SIZE_MAX);
      EXPECT_EQ(clients().evictable_outcomes(), 0u);
      EXPECT_TRUE(IsForgotten(client, first + (kCount - 1'025) * stride));
      EXPECT_FALSE(IsForgotten(client, first + (kCount - 1'024) * stride));
      const protocol::CommandResult next = AddOne(client, first + kCount * stride);
      EXPECT_TRUE(std::holds_alternative<protocol::TxnDone>(next));
    }
  }
  EXPECT_EQ(store_->Get("count"), "9006");
}

TEST_F(WriteResultEviction, TheCountOfEvictableResultsIsRestoredFromASnapshot) {
  ClientWith(2'000);
  ClientWith(1'000);
  Drop(500);
  const uint64_t hash = store_->Hash();
  store_.ReloadFromSnapshot();
  EXPECT_EQ(store_->Hash(), hash);
  EXPECT_EQ(clients().evictable_outcomes(), 476u);
}

}  // namespace
}  // namespace tidemark::kv
