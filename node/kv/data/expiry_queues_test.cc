// All nodes must expire keys in the same order, so loading a snapshot must build the same expiry
// queues as applying the original writes.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/kv/testing/store.h"

namespace tidemark::kv {
namespace {

// Returns a key in one of four formats. Together they cover both cases of sorting: keys that differ
// within a few bytes after their common prefix, and keys that need a full comparison.
std::string KeyOfFamily(uint64_t family, uint64_t number) {
  switch (family) {
    case 0:
      return Concat(R"("session/)", number, R"(")");
    case 1:
      return Concat(R"("session/with/a/long/common/part/)", number, R"(")");
    case 2:
      return Concat(R"("session/)", number % 10, number % 3 == 0 ? R"(\n)" : R"(\")", number,
                    R"(")");
    default:
      return Concat(number);
  }
}

// Copies `original` the way a starting node loads its snapshot. Most keys go through
// StateBuilder::QueueKey. Every hundredth goes through StateBuilder::Add, which a real node uses
// for a key that spans two blocks of the snapshot file.
std::shared_ptr<StateMachine> LoadedUnsorted(StateMachine* original) {
  std::vector<StatePart> parts;
  original->BeginSnapshot();
  original->NextSnapshotParts(SIZE_MAX, &parts);
  StateBuilder builder;
  for (size_t i = 0; i < parts.size(); ++i) {
    const auto* const key = std::get_if<KeyPart>(&parts[i]);
    EXPECT_TRUE(
        (key != nullptr && i % 100 != 0 ? builder.QueueKey(*key) : builder.Add(parts[i])).ok());
    EXPECT_TRUE(i % 1'000 != 0 || builder.AddQueuedKeys(RunSequentially).ok());
  }
  EXPECT_TRUE(builder.AddQueuedKeys(RunSequentially).ok());
  return builder.FinishUnsorted(RunSequentially).value();
}

TEST(LoadedDeadlines, KeysExpireInTheSameOrderAfterLoadingASnapshot) {
  using Kind = protocol::TxnOp::Kind;
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    Random random(seed);
    Store store;
    for (int entry = 0; entry < 12; ++entry) {
      protocol::Txn txn;
      for (uint64_t left = 1 + random.Next() % 1'000; left > 0; --left) {
        const std::string key = KeyOfFamily(random.Next() % (1 + seed % 4), random.Next() % 50'000);
        txn.ops.push_back({Kind::kWrite, key, "1"});
        const uint64_t ttl_ms = 1'000 + random.Next() % (seed <= 4 ? 2 : 500);
        if (left % 10 != 0) txn.ops.push_back({Kind::kSetTtl, key, Concat(ttl_ms)});
      }
      store.Execute(txn);
      if (entry < 9) store.AdvanceTime(random.Next() % 2);
    }
    const std::shared_ptr<StateMachine> loaded = LoadedUnsorted(store.get());
    ASSERT_EQ(loaded->expiring_count(), store->expiring_count());
    // The test skips EndLoad on purpose. A starting node also replays the Tick entries of its log,
    // which expire keys, before it calls EndLoad.
    while (store->expiring_count() > 0) {
      store.AdvanceTime(300);
      loaded->Apply(store->last_applied(), {{}, protocol::Tick{300}});
      ASSERT_TRUE(std::ranges::equal(loaded->changed_keys(), store->changed_keys()))
          << "seed " << seed;
      ASSERT_EQ(loaded->Hash(), store->Hash()) << "seed " << seed;
    }
  }
}

}  // namespace
}  // namespace tidemark::kv
