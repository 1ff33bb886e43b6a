// Tests the limit for what clients' transactions have read. The random test compares it with the
// reference model's.
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "node/kv/testing/store.h"
#include "protocol/command.h"

namespace tidemark::kv {
namespace {

// Three clients have each read 1,000 bytes in a transaction that also counts them.
class KeptReadsLimit : public testing::Test {
 protected:
  KeptReadsLimit() {
    store_.Execute(protocol::Write{"large", std::string(1'000, '1')});
    for (int i = 0; i < 3; ++i) AddClient();
  }

  void AddClient() {
    store_.Execute(protocol::RegisterClient{});
    const protocol::Txn txn{
        {{protocol::TxnOp::Kind::kRead, "large", ""}, {protocol::TxnOp::Kind::kAdd, "count", "1"}}};
    sent_.push_back({{store_->last_applied(), 1, 1}, txn, /*has_client_write_id=*/true});
    store_.Apply(sent_.back());
  }

  // Retries all transactions. One letter each: its reads are kept, or forgotten.
  std::string Retry() {
    std::string answers;
    for (const protocol::Command& command : sent_) {
      const protocol::CommandResult result = store_.Apply(command);
      answers += std::holds_alternative<protocol::TxnDone>(result)          ? 'k'
                 : std::holds_alternative<protocol::ReadsForgotten>(result) ? 'f'
                                                                            : '?';
    }
    return answers;
  }

  Store store_;
  std::vector<protocol::Command> sent_;
};

TEST_F(KeptReadsLimit, DropsTheOldestValuesAndExecutesNothingTwice) {
  EXPECT_EQ(Retry(), "kkk");
  store_.Execute(protocol::LimitKeptReads{2'500});
  EXPECT_EQ(Retry(), "fkk");
  AddClient();
  EXPECT_EQ(Retry(), "ffkk");
  EXPECT_EQ(store_->Get("count"), "4");
}

TEST_F(KeptReadsLimit, HoldsAfterASnapshotUntilItIsRemoved) {
  store_.Execute(protocol::LimitKeptReads{1'500});
  store_.ReloadFromSnapshot();
  AddClient();
  EXPECT_EQ(Retry(), "fffk");
  store_.Execute(protocol::LimitKeptReads{0});
  AddClient();
  EXPECT_EQ(Retry(), "fffkk");
}

TEST_F(KeptReadsLimit, IsInTheHash) {
  // The second command takes the place of the first one's outcome.
  const auto hash_with = [](uint64_t limit) {
    Store store;
    store.Execute(protocol::LimitKeptReads{limit});
    store.Execute(protocol::Write{"a", "1"});
    return store->Hash();
  };
  EXPECT_NE(hash_with(0), hash_with(1));
}

}  // namespace
}  // namespace tidemark::kv
