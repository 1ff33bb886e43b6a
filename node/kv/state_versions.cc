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
using protocol::Condition;
using protocol::Done;
using protocol::IndexMismatch;
using protocol::KeyMeta;
using protocol::kMaxTtlMs;
using protocol::LogIndex;
using protocol::Result;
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
constexpr uint64_t kAroundChange = 160;

// Processing one key takes about as long as applying a log entry of this many bytes.
constexpr uint64_t kWorkOfKey = 256;

class TickBudget {
 public:
  // Charges `item` to this clock tick's budget of keys and bytes, or returns false if it does not
  // fit.
  bool Takes(const Item& item) {
    const uint64_t bytes = bytes_ + item.key().size() + item.text().size();
    if (keys_ > 0 && (keys_ == kKeysPerTick || bytes > kBytesPerTick)) return false;
    ++keys_;
    bytes_ = bytes;
    return true;
  }
  uint64_t work() const { return keys_ * kWorkOfKey + bytes_; }

 private:
  size_t keys_ = 0;
  uint64_t bytes_ = 0;
};

// Parses the log index in a transaction's condition. Returns nullopt if a faulty peer sent a
// non-number.
std::optional<LogIndex> IndexIn(const std::string& text) { return ParseNumber<LogIndex>(text); }

}  // namespace

// Enables key versions if the cluster's feature `level` supports them. Existing keys are not
// rewritten: their version 0 is reported as this log entry's index. So this takes O(1), and gives
// the same versions on nodes that loaded a snapshot.
void StateMachine::ReachLevel(uint32_t level) {
  CheckBase();
  TM_ASSERT(last_applied_ > 0);
  if (level >= kLevelOfVersions && !versions_) versions_ = Versions{.from = last_applied_};
}

std::optional<KeyMeta> StateMachine::MetaOf(std::string_view key) const {
  CheckBase();
  const Item* item = data_.ItemOf(key);
  return item == nullptr ? std::nullopt : MetaOf(*item);
}

std::optional<IndexMismatch> StateMachine::Violated(std::string_view key,
                                                    const Condition& condition) const {
  const KeyMeta meta = MetaOf(key).value_or(KeyMeta());
  const bool holds = condition.index.value_or(meta.mod_index) == meta.mod_index &&
                     condition.stamp.value_or(meta.mod_stamp) == meta.mod_stamp &&
                     (!condition.exists || meta.mod_index != 0);
  if (holds) return std::nullopt;
  return IndexMismatch{meta.mod_index, 0};
}

std::optional<IndexMismatch> StateMachine::Violated(const Txn& txn) const {
  for (uint32_t at = 0; at < txn.ops.size(); ++at) {
    const TxnOp& op = txn.ops[at];
    if (op.kind != TxnOp::Kind::kIfIndex) continue;
    const LogIndex present = MetaOf(op.key).value_or(KeyMeta()).mod_index;
    if (IndexIn(op.value) != present) return IndexMismatch{present, at};
  }
  return std::nullopt;
}

// Advances the clock before assigning deadlines, so that time which passed before a key was written
// does not count against its TTL.
Result StateMachine::Execute(const Tick& tick) {
  if (!versions_) return Done{};
  versions_->clock_ms = std::min(clock_ms() + std::min(tick.elapsed_ms, kMaxTtlMs), kMaxClockMs);
  extra_work_ = FixDeadlines();
  extra_work_ += DeleteDueKeys();
  return Done{};
}

uint64_t StateMachine::FixDeadlines() {
  TickBudget budget;
  while (const Item* item = data_.FirstIn(ExpiryQueue::kNew)) {
    if (!budget.Takes(*item)) break;
    data_.FixDeadline(*item, clock_ms() + item->version().ttl_ms);
  }
  return budget.work();
}

// Deletes a key only when the clock is strictly past its deadline. The clock counts whole
// milliseconds, and may have been almost 1 ms behind when the deadline was set.
uint64_t StateMachine::DeleteDueKeys() {
  TickBudget budget;
  uint64_t answer_bytes = 0;
  while (const Item* item = data_.FirstIn(ExpiryQueue::kFixed)) {
    if (item->version().deadline_ms >= clock_ms()) break;
    const bool is_first = answer_bytes == 0;
    answer_bytes += item->key().size() + kAroundChange;
    if ((!is_first && answer_bytes > limits_.answer) || !budget.Takes(*item)) break;
    const std::string key(item->key());
    data_.Erase(key);
    NoteChange(key, Change::Kind::kExpire);
  }
  return budget.work();
}

LogIndex StateMachine::first_without_deadline() const {
  const Item* item = data_.FirstIn(ExpiryQueue::kNew);
  return item == nullptr ? 0 : item->version().mod_index;
}

std::optional<uint64_t> StateMachine::ms_until_due() const {
  const Item* item = data_.FirstIn(ExpiryQueue::kFixed);
  if (item == nullptr) return std::nullopt;
  return std::max(item->version().deadline_ms + 1, clock_ms()) - clock_ms();
}

}  // namespace tidemark::kv
