#include "harness/check/testing/random_history.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"

namespace tidemark::check {
namespace {

constexpr int kListKeyCount = 2;  // additional keys for appends

struct Version {
  uint64_t index;
  TextId value;
};

// Plays the sessions against one store. Each operation is invoked, takes effect at one moment and
// returns.
class HistoryGenerator {
 public:
  explicit HistoryGenerator(const RandomHistoryOptions& options)
      : options_(options), random_(options.seed), min_index_by_session_(options.session_count) {
    const int key_count = options.key_count + (options.with_appends ? kListKeyCount : 0);
    for (int i = 0; i < key_count; ++i) keys_.push_back(history_.Intern(Concat("\"k", i, "\"")));
    versions_by_key_.assign(key_count, {Version{0, kMissing}});
    history_.operations().reserve(options.operation_count);
  }

  History Generate() {
    for (int i = 0; i < options_.session_count; ++i) Schedule(i, EventKind::kInvoke, i);
    while (!events_.empty()) {
      const Event event = events_.top();
      events_.pop();
      now_ = event.time;
      HandleEvent(event);
    }
    for (Operation& op : history_.operations()) {
      op.invoked /= options_.clock_resolution;
      if (op.returned != kNever) op.returned /= options_.clock_resolution;
    }
    return std::move(history_);
  }

 private:
  enum class EventKind { kInvoke, kTakeEffect, kReturn };
  struct Event {
    int64_t time;
    EventKind kind;
    uint32_t subject;  // a session for kInvoke, else an operation
    bool operator>(const Event& other) const { return time > other.time; }
  };

  bool Chance(int percent) { return random_.Between(1, 100) <= percent; }
  void Schedule(int64_t time, EventKind kind, uint32_t subject) {
    events_.push({time, kind, subject});
  }

  void HandleEvent(const Event& event) {
    switch (event.kind) {
      case EventKind::kInvoke:
        if (static_cast<int>(history_.operations().size()) < options_.operation_count) {
          Invoke(event.subject);
        }
        return;
      case EventKind::kTakeEffect:
        return TakeEffect(&history_.operations()[event.subject]);
      case EventKind::kReturn:
        return Return(&history_.operations()[event.subject]);
    }
  }

  void Invoke(uint32_t session) {
    Operation op;
    op.session = session;
    op.function = RandomFunction();
    op.invoked = now_;
    op.returned = kNever;
    FillArguments(&op);
    const uint32_t operation_number = static_cast<uint32_t>(history_.operations().size());
    history_.Add(op);
    const bool is_update = op.function >= Function::kWrite && op.function <= Function::kTxn;
    const int64_t timeout = random_.Between(2, 40);
    if (is_update && Chance(options_.indeterminate_percent)) {
      if (Chance(50)) {
        Schedule(now_ + random_.Between(1, 3 * timeout), EventKind::kTakeEffect, operation_number);
      }
      Schedule(now_ + timeout + 1, EventKind::kInvoke, session);
      return;
    }
    Schedule(now_ + random_.Between(1, timeout - 1), EventKind::kTakeEffect, operation_number);
    history_.operations()[operation_number].outcome = Outcome::kOk;
    history_.operations()[operation_number].returned = now_ + timeout;
    Schedule(now_ + timeout, EventKind::kReturn, operation_number);
  }

  Function RandomFunction() {
    const int64_t percentile = random_.Between(1, 100);
    if (percentile <= 10 && options_.with_counters) return Function::kBatchRead;
    if (percentile > 85 && options_.with_counters) return Function::kTxn;
    if (percentile <= 30) return Function::kRead;
    if (percentile <= 50) return options_.with_ryw_reads ? Function::kRywRead : Function::kRead;
    if (percentile <= 55 && options_.with_deletes) return Function::kDelete;
    if (percentile <= 65) return Function::kCas;
    if (percentile <= 80 && options_.with_txns) return Function::kTxn;
    return Function::kWrite;
  }

  void FillArguments(Operation* op) {
    if (op->function == Function::kTxn) return FillTxn(op);
    if (op->function == Function::kBatchRead) return FillBatch(op);
    const size_t key = random_.Between(0, options_.key_count - 1);
    op->key = keys_[key];
    if (op->function == Function::kRywRead) op->min_index = min_index_by_session_[op->session];
    if (op->function != Function::kWrite && op->function != Function::kCas) return;
    op->value = NewValue();
    if (op->function == Function::kCas) {
      op->create_if_not_exists = Chance(30);
      const bool may_expect_current =
          CurrentValue(key) != kMissing || options_.with_cas_from_nothing;
      op->from = Chance(80) && may_expect_current ? CurrentValue(key) : NewValue();
    }
  }
  void FillTxn(Operation* op) {
    Transaction txn;
    for (int64_t steps_left = random_.Between(1, 4); steps_left > 0; --steps_left) {
      const bool is_list_key = options_.with_appends && Chance(50);
      const size_t key = is_list_key ? options_.key_count + random_.Between(0, kListKeyCount - 1)
                                     : random_.Between(0, options_.key_count - 1);
      if (!is_list_key && options_.with_counters && Chance(70)) {
        const bool is_add = Chance(70);
        txn.push_back({is_add ? TxnStep::Kind::kAdd : TxnStep::Kind::kDelete, keys_[key], kMissing,
                       is_add ? random_.Between(-1, 1) : 0});
        continue;
      }
      const auto update_kind = is_list_key ? TxnStep::Kind::kAppend : TxnStep::Kind::kWrite;
      const auto kind = Chance(50) ? TxnStep::Kind::kRead : update_kind;
      txn.push_back({kind, keys_[key], kind == TxnStep::Kind::kRead ? kMissing : NewValue()});
    }
    op->txn_id = history_.AddTxn(std::move(txn));
  }
  void FillBatch(Operation* op) {
    Transaction steps;
    for (const TextId key : keys_) steps.push_back({TxnStep::Kind::kGet, key});
    op->txn_id = history_.AddTxn(std::move(steps));
    history_.MutableDetails(op)->max_staleness = 0;
  }
  TextId NewValue() {
    return history_.Intern(Concat(options_.distinct_values > 0
                                      ? random_.Between(1, options_.distinct_values)
                                      : ++last_value_));
  }

  size_t KeyNumber(TextId key) const { return key - keys_.front(); }
  TextId CurrentValue(size_t key) const { return versions_by_key_[key].back().value; }
  void SetValue(TextId key, TextId value) {
    versions_by_key_[KeyNumber(key)].push_back({last_index_, value});
  }

  void TakeEffect(Operation* op) {
    const bool is_read = op->function <= Function::kRywRead || op->function == Function::kBatchRead;
    if (!is_read) ++last_index_;
    const bool reports_index = op->outcome == Outcome::kOk ? !is_read || options_.report_read_index
                                                           : options_.report_indeterminate_index;
    if (reports_index) op->index = last_index_;
    op->carried = reports_index || op->function == Function::kRywRead;
    const TextId current = op->txn_id != 0 ? kMissing : CurrentValue(KeyNumber(op->key));
    switch (op->function) {
      case Function::kRead:
        op->value = current;
        return;
      case Function::kRywRead:
        return ReadStale(op);
      case Function::kWrite:
        return SetValue(op->key, op->value);
      case Function::kCas:
        return ApplyCas(op, current);
      case Function::kDelete:
        if (current != kMissing) return SetValue(op->key, kMissing);
        return FailWithObservation(op, kMissing);
      case Function::kTxn:
      case Function::kBatchRead:
        return ApplyTxn(op);
      case Function::kScan:
      case Function::kChanges:
        return;  // never drawn
    }
  }
  void ApplyCas(Operation* op, TextId current) {
    if (current == op->from || (current == kMissing && op->create_if_not_exists)) {
      return SetValue(op->key, op->value);
    }
    FailWithObservation(op, current);
  }
  // The failure of an indeterminate operation is never reported.
  static void FailWithObservation(Operation* op, TextId found) {
    if (op->outcome != Outcome::kOk) return;
    op->outcome = Outcome::kFailed;
    op->observed = true;
    op->value = found;
    op->found_nothing = op->function == Function::kCas && found == kMissing;
  }
  void ApplyTxn(Operation* op) {
    for (TxnStep& step : history_.txn(op->txn_id - 1)) {
      const TextId current = CurrentValue(KeyNumber(step.key));
      TextId result = current;
      if (step.kind == TxnStep::Kind::kDelete) SetValue(step.key, kMissing);
      if (step.kind == TxnStep::Kind::kAdd) {
        const int64_t before = current == kMissing ? 0 : std::stoll(history_.Text(current));
        result = history_.Intern(Concat(before + step.operand));
        SetValue(step.key, result);
      }
      if (step.value == kMissing && op->outcome == Outcome::kOk) step.value = result;
      if (step.kind == TxnStep::Kind::kWrite) SetValue(step.key, step.value);
      if (step.kind == TxnStep::Kind::kAppend) {
        SetValue(step.key, AppendToList(current, step.value));
      }
    }
  }
  TextId AppendToList(TextId list, TextId element) {
    if (list == kMissing) return history_.Intern(Concat("[", history_.Text(element), "]"));
    std::string text = history_.Text(list);
    text.pop_back();
    return history_.Intern(Concat(text, ",", history_.Text(element), "]"));
  }

  // Reads from a follower that has what the session needs, but may lack later writes.
  void ReadStale(Operation* op) {
    const std::vector<Version>& versions = versions_by_key_[KeyNumber(op->key)];
    op->index =
        random_.Between(static_cast<int64_t>(op->min_index), static_cast<int64_t>(last_index_));
    auto after = std::ranges::upper_bound(versions, op->index, {}, &Version::index);
    op->value = std::prev(after)->value;
  }

  void Return(const Operation* op) {
    min_index_by_session_[op->session] = std::max(min_index_by_session_[op->session], op->index);
    Schedule(now_ + random_.Between(1, 10), EventKind::kInvoke, op->session);
  }

  const RandomHistoryOptions options_;
  Random random_;
  History history_;
  std::vector<TextId> keys_;
  std::vector<std::vector<Version>> versions_by_key_;
  std::vector<uint64_t> min_index_by_session_;
  std::priority_queue<Event, std::vector<Event>, std::greater<>> events_;
  int64_t now_ = 0;
  uint64_t last_index_ = 0;
  int64_t last_value_ = 0;
};

}  // namespace

History RandomHistory(const RandomHistoryOptions& options) {
  return HistoryGenerator(options).Generate();
}

}  // namespace tidemark::check
