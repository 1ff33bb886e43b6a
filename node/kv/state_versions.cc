// Key versions, conditional writes and expiry, which need cluster feature level 2
// (docs/internals/consensus.md, versions and expiry).
#include <algorithm>
#include <optional>
#include <string>

#include "common/base/assert.h"
#include "common/base/parse_number.h"
#include "node/kv/state_machine.h"

namespace tidemark::kv {

using protocol::Change;
using protocol::CommandResult;
using protocol::Condition;
using protocol::Done;
using protocol::IndexMismatch;
using protocol::KeyMeta;
using protocol::kMaxTtlMs;
using protocol::LogIndex;
using protocol::Tick;
using protocol::Txn;
using protocol::TxnOp;

namespace {

// The most keys and bytes that one clock tick may assign deadlines to. The same limits apply
// separately to deleting expired keys. At least one key is processed. All nodes must use the same
// numbers, so changing them needs a new feature level.
constexpr size_t kKeysPerTick = 1'000;
constexpr uint64_t kBytesPerTick = uint64_t{4} << 20;
// The bytes counted per change in a watch reply, besides its key. Used to limit the keys that
// expire at once, because one log entry's changes must fit in one reply.
constexpr uint64_t kChangeOverheadBytes = 160;

// Processing one key takes about as long as applying a log entry of this many bytes.
constexpr uint64_t kWorkPerKey = 256;

class TickBudget {
 public:
  // Charges `item` to this clock tick's budget of keys and bytes, or returns false if it does not
  // fit.
  bool TryCharge(const Item& item) {
    const uint64_t new_total_bytes = bytes_ + item.key().size() + item.value().size();
    if (key_count_ > 0 && (key_count_ == kKeysPerTick || new_total_bytes > kBytesPerTick)) {
      return false;
    }
    ++key_count_;
    bytes_ = new_total_bytes;
    return true;
  }
  uint64_t work() const { return key_count_ * kWorkPerKey + bytes_; }

 private:
  size_t key_count_ = 0;
  uint64_t bytes_ = 0;
};

// Parses the log index in a transaction's condition. Returns nullopt if a faulty peer sent a
// non-number.
std::optional<LogIndex> ParseLogIndex(const std::string& text) {
  return ParseNumber<LogIndex>(text);
}

}  // namespace

// Enables key versions if the cluster's feature `level` supports them. Existing keys are not
// rewritten: their version 0 is reported as this log entry's index. So this takes O(1), and gives
// the same versions on nodes that loaded a snapshot.
void StateMachine::RaiseLevel(uint32_t level) {
  AssertBaseUnchanged();
  TM_ASSERT(last_applied_ > 0);
  if (level >= kKeyVersionsLevel && !versioning_) {
    versioning_ = VersioningState{.enabled_at_index = last_applied_};
  }
}

std::optional<KeyMeta> StateMachine::MetaOf(std::string_view key) const {
  AssertBaseUnchanged();
  const Item* item = data_.FindItem(key);
  return item == nullptr ? std::nullopt : MetaOf(*item);
}

std::optional<IndexMismatch> StateMachine::FindFailedCondition(std::string_view key,
                                                               const Condition& condition) const {
  const KeyMeta meta = MetaOf(key).value_or(KeyMeta());
  const bool is_satisfied = condition.index.value_or(meta.mod_index) == meta.mod_index &&
                            condition.stamp.value_or(meta.mod_stamp) == meta.mod_stamp &&
                            (!condition.must_exist || meta.mod_index != 0);
  if (is_satisfied) return std::nullopt;
  return IndexMismatch{meta.mod_index, 0};
}

std::optional<IndexMismatch> StateMachine::FindFailedCondition(const Txn& txn) const {
  for (uint32_t op_index = 0; op_index < txn.ops.size(); ++op_index) {
    const TxnOp& op = txn.ops[op_index];
    if (op.kind != TxnOp::Kind::kIfIndex) continue;
    const LogIndex mod_index = MetaOf(op.key).value_or(KeyMeta()).mod_index;
    if (ParseLogIndex(op.value) != mod_index) return IndexMismatch{mod_index, op_index};
  }
  return std::nullopt;
}

// Advances the clock before assigning deadlines, so that time which passed before a key was written
// does not count against its TTL.
CommandResult StateMachine::Execute(const Tick& tick) {
  if (!versioning_) return Done{};
  versioning_->clock_ms = std::min(clock_ms() + std::min(tick.elapsed_ms, kMaxTtlMs), kMaxClockMs);
  extra_work_ = AssignDeadlines();
  extra_work_ += DeleteExpiredKeys();
  return Done{};
}

uint64_t StateMachine::AssignDeadlines() {
  TickBudget budget;
  while (const Item* item = data_.FirstExpiring(ExpiryQueue::kAwaitingDeadline)) {
    if (!budget.TryCharge(*item)) break;
    data_.AssignDeadline(*item, clock_ms() + item->version().ttl_ms);
  }
  return budget.work();
}

// Deletes a key only when the clock is strictly past its deadline. The clock counts whole
// milliseconds, and may have been almost 1 ms behind when the deadline was set.
uint64_t StateMachine::DeleteExpiredKeys() {
  TickBudget budget;
  uint64_t answer_bytes = 0;
  while (const Item* item = data_.FirstExpiring(ExpiryQueue::kHasDeadline)) {
    if (item->version().deadline_ms >= clock_ms()) break;
    const bool is_first = answer_bytes == 0;
    answer_bytes += item->key().size() + kChangeOverheadBytes;
    if ((!is_first && answer_bytes > limits_.answer_bytes) || !budget.TryCharge(*item)) break;
    const std::string key(item->key());
    data_.Erase(key);
    RecordChange(key, Change::Kind::kExpire);
  }
  return budget.work();
}

LogIndex StateMachine::first_index_without_deadline() const {
  const Item* item = data_.FirstExpiring(ExpiryQueue::kAwaitingDeadline);
  return item == nullptr ? 0 : item->version().mod_index;
}

std::optional<uint64_t> StateMachine::ms_until_next_expiry() const {
  const Item* item = data_.FirstExpiring(ExpiryQueue::kHasDeadline);
  if (item == nullptr) return std::nullopt;
  return std::max(item->version().deadline_ms + 1, clock_ms()) - clock_ms();
}

}  // namespace tidemark::kv
