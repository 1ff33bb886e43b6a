#include "harness/check/writes_by_value.h"

#include <algorithm>
#include <span>
#include <tuple>

#include "harness/check/list_text.h"
#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

void KeepEarliest(TextId key, int64_t time, absl::flat_hash_map<TextId, int64_t>* times) {
  if (time == kNever) return;
  int64_t& earliest = times->try_emplace(key, time).first->second;
  earliest = std::min(earliest, time);
}

}  // namespace

absl::flat_hash_set<TextId> FindListKeys(const History& history) {
  absl::flat_hash_set<TextId> list_keys, refused_append_keys, read_keys, overwritten_keys,
      empty_list_keys;
  for (const Operation& op : history.operations()) {
    if (op.function != Function::kTxn && IsUpdate(op)) overwritten_keys.insert(op.key);
    if (history.Text(op.value) == "[]") empty_list_keys.insert(op.key);
    for (const TxnStep& step : StepsOf(history, op)) {
      if (history.Text(step.value) == "[]") empty_list_keys.insert(step.key);
      switch (step.kind) {
        case TxnStep::Kind::kAppend:
          (op.outcome == Outcome::kFailed ? refused_append_keys : list_keys).insert(step.key);
          break;
        case TxnStep::Kind::kRead:
          read_keys.insert(step.key);
          break;
        case TxnStep::Kind::kWrite:
        case TxnStep::Kind::kAdd:
        case TxnStep::Kind::kDelete:
        case TxnStep::Kind::kSetTtl:
        case TxnStep::Kind::kSetTtlIfNone:
          overwritten_keys.insert(step.key);
          break;
        case TxnStep::Kind::kGet:
          break;
      }
    }
  }
  if (list_keys.empty() && refused_append_keys.empty()) return list_keys;
  read_keys.insert(refused_append_keys.begin(), refused_append_keys.end());
  for (const TextId key : read_keys) {
    if (!overwritten_keys.contains(key) ||
        (refused_append_keys.contains(key) && empty_list_keys.contains(key))) {
      list_keys.insert(key);
    }
  }
  return list_keys;
}

absl::flat_hash_set<TextId> FindAppendOnlyKeys(const History& history) {
  absl::flat_hash_set<TextId> keys = FindListKeys(history);
  if (keys.empty()) return keys;
  for (const Operation& op : history.operations()) {
    if (!HasSteps(op) && IsUpdate(op) && op.outcome != Outcome::kFailed) keys.erase(op.key);
    for (const TxnStep& step : StepsOf(history, op)) {
      if (!OnlyReads(step) && step.kind != TxnStep::Kind::kAppend) keys.erase(step.key);
    }
  }
  return keys;
}

WritesByValue::WritesByValue(const History& history)
    : history_(history), list_keys_(FindListKeys(history)) {
  const std::vector<Operation>& operations = history.operations();
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (IsObservedFailure(op)) continue;
    if (WritesValue(op)) AddWrite(op.key, ValueIdOf(op.key, op.value), i);
    if (op.function == Function::kDelete) AddWrite(op.key, kMissing, i);
    if (op.function == Function::kTxn && op.txn_id != 0) AddTxn(history.txn(op.txn_id - 1), i);
    if (op.outcome != Outcome::kFailed) {
      KeepEarliest(op.key, EarliestExpiry(history, op), &earliest_expiry_by_key_);
    }
  }
  const auto sort_key = [](const Write& write) {
    return std::tie(write.packed_key_value, write.operation);
  };
  std::ranges::sort(writes_, {}, sort_key);
  // A transaction may write the same value twice.
  writes_.erase(std::ranges::unique(writes_, {}, sort_key).begin(), writes_.end());
  sources_by_value_.reserve(std::min(writes_.size(), history.text_count()));
  for (size_t i = 0; i < writes_.size(); ++i) {
    Sources& sources =
        sources_by_value_.try_emplace(writes_[i].packed_key_value, Sources{i, 0}).first->second;
    if (++sources.count > 1) AccumulateSummary(writes_[i - 1], &writes_[i]);
  }
}

void WritesByValue::AccumulateSummary(const Write& previous, Write* write) const {
  const std::vector<Operation>& operations = history_.operations();
  const Operation& op = operations[write->operation];
  if (operations[previous.operation].session == op.session) {
    write->session_run_length = previous.session_run_length + 1;
  }
  write->highest_index = std::max(previous.highest_index, op.index);
  write->last_indexed_return = previous.last_indexed_return;
  write->last_unindexed_return = previous.last_unindexed_return;
  LatestReturn& latest_return =
      op.index != 0 ? write->last_indexed_return : write->last_unindexed_return;
  const Operation* const last =
      latest_return.operation ? &operations[*latest_return.operation] : nullptr;
  if (last == nullptr || last->returned < op.returned) {
    latest_return = {write->operation, false};
  } else if (last->returned == op.returned) {
    latest_return = {write->operation, latest_return.is_tied || last->session != op.session};
  }
}

bool WritesByValue::MeansMissing(TextId key, TextId value) const {
  return value == kMissing || (list_keys_.contains(key) && history_.Text(value) == "[]");
}

uint32_t WritesByValue::ValueIdOf(TextId key, TextId value) const {
  if (MeansMissing(key, value)) return kMissing;
  if (!list_keys_.contains(key)) return value;
  const std::string_view text = history_.Text(value);
  const std::vector<ListElement> elements = SplitList(text);
  return ValueIdOf(elements.empty() ? text : elements.back().text);
}

uint32_t WritesByValue::ValueIdOf(std::string_view element) const {
  return ids_by_element_.try_emplace(element, static_cast<uint32_t>(ids_by_element_.size() + 1))
      .first->second;
}

std::optional<WritesByValue::Sources> WritesByValue::SourcesOf(uint32_t read, TextId key,
                                                               TextId value) const {
  const std::vector<Operation>& operations = history_.operations();
  const Operation& reader = operations[read];
  const uint32_t value_id = ValueIdOf(key, value);
  const auto& other_causes =
      value_id == kMissing ? earliest_expiry_by_key_ : earliest_unknown_add_by_key_;
  const auto cause = other_causes.find(key);
  if (cause != other_causes.end() && cause->second <= reader.returned) return std::nullopt;
  const auto sources = sources_by_value_.find(PackKeyValue(key, value_id));
  if (sources == sources_by_value_.end()) return Sources();
  const auto writes = std::span(writes_).subspan(sources->second.begin, sources->second.count);
  auto end = std::ranges::partition_point(writes, [&](const Write& write) {
    return operations[write.operation].invoked <= reader.returned;
  });
  // The order of the reader's own session breaks a tie in time.
  if (end != writes.begin() && operations[end[-1].operation].session == reader.session) {
    end = std::partition_point(end - end[-1].session_run_length, end, [&](const Write& write) {
      return !HappensBefore(history_, read, write.operation);
    });
  }
  return Sources{sources->second.begin, static_cast<size_t>(end - writes.begin())};
}

std::optional<uint32_t> WritesByValue::FindFailedWrite(uint32_t read, TextId key,
                                                       TextId value) const {
  const auto found = first_failed_write_.find(PackKeyValue(key, ValueIdOf(key, value)));
  if (found == first_failed_write_.end() || HappensBefore(history_, read, found->second)) {
    return std::nullopt;
  }
  return found->second;
}

void WritesByValue::MarkSeen(Sources sole_source, uint32_t read) {
  const std::vector<Operation>& operations = history_.operations();
  Write& write = writes_[sole_source.begin];
  if (!IsIndeterminate(operations[write.operation])) return;
  if (!write.seen_by || operations[read].returned < operations[*write.seen_by].returned) {
    write.seen_by = read;
  }
}

bool WritesByValue::EndsBefore(const LatestReturn& latest_return, uint32_t newer) const {
  if (!latest_return.operation) return true;
  const std::vector<Operation>& operations = history_.operations();
  return latest_return.is_tied
             ? operations[*latest_return.operation].returned < operations[newer].invoked
             : HappensBefore(history_, *latest_return.operation, newer);
}

bool WritesByValue::AllPrecede(Sources sources, uint32_t newer) const {
  if (sources.count == 0) return true;
  const std::vector<Operation>& operations = history_.operations();
  const auto is_lower = [&](uint64_t index) {
    return index != 0 && index < operations[newer].index;
  };
  const Write& first_write = writes_[sources.begin];
  const Write& last_write = writes_[sources.begin + sources.count - 1];
  return (HappensBefore(history_, first_write.seen_by.value_or(first_write.operation), newer) ||
          is_lower(operations[first_write.operation].index)) &&
         EndsBefore(last_write.last_unindexed_return, newer) &&
         (EndsBefore(last_write.last_indexed_return, newer) || is_lower(last_write.highest_index));
}

void WritesByValue::AddWrite(TextId key, uint32_t value_id, uint32_t operation) {
  if (history_.operations()[operation].outcome == Outcome::kFailed) {
    first_failed_write_.try_emplace(PackKeyValue(key, value_id), operation);
  } else {
    writes_.push_back({PackKeyValue(key, value_id), operation});
  }
}

void WritesByValue::AddTxn(const Transaction& txn, uint32_t operation) {
  const Operation& op = history_.operations()[operation];
  for (const TxnStep& step : txn) {
    const bool is_add = step.kind == TxnStep::Kind::kAdd;
    if (step.kind == TxnStep::Kind::kWrite || (is_add && Succeeded(op))) {
      AddWrite(step.key, ValueIdOf(step.key, step.value), operation);
    } else if (step.kind == TxnStep::Kind::kAppend) {
      AddWrite(step.key, ValueIdOf(history_.Text(step.value)), operation);
    }
    if (op.outcome == Outcome::kFailed) continue;
    if (is_add && !Succeeded(op)) KeepEarliest(step.key, op.invoked, &earliest_unknown_add_by_key_);
    if (Succeeded(op) && step.value == kMissing) continue;  // the step found no key
    if (step.kind == TxnStep::Kind::kDelete) AddWrite(step.key, kMissing, operation);
    if (SetsTtl(step)) {
      KeepEarliest(step.key, EarliestExpiry(op, step.operand), &earliest_expiry_by_key_);
    }
  }
}

}  // namespace tidemark::check
