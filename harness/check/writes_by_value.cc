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

absl::flat_hash_set<TextId> ListKeys(const History& history) {
  absl::flat_hash_set<TextId> appended, refused, read, set, empty;
  for (const Operation& op : history.operations()) {
    if (op.function != Function::kTxn && IsUpdate(op)) set.insert(op.key);
    if (history.Text(op.value) == "[]") empty.insert(op.key);
    for (const TxnStep& step : StepsOf(history, op)) {
      if (history.Text(step.value) == "[]") empty.insert(step.key);
      switch (step.kind) {
        case TxnStep::Kind::kAppend:
          (op.outcome == Outcome::kFailed ? refused : appended).insert(step.key);
          break;
        case TxnStep::Kind::kRead:
          read.insert(step.key);
          break;
        case TxnStep::Kind::kWrite:
        case TxnStep::Kind::kAdd:
        case TxnStep::Kind::kDelete:
        case TxnStep::Kind::kSetTtl:
        case TxnStep::Kind::kSetTtlIfNone:
          set.insert(step.key);
          break;
        case TxnStep::Kind::kGet:
          break;
      }
    }
  }
  if (appended.empty() && refused.empty()) return appended;
  read.insert(refused.begin(), refused.end());
  for (const TextId key : read) {
    if (!set.contains(key) || (refused.contains(key) && empty.contains(key))) appended.insert(key);
  }
  return appended;
}

absl::flat_hash_set<TextId> AppendOnlyKeys(const History& history) {
  absl::flat_hash_set<TextId> keys = ListKeys(history);
  if (keys.empty()) return keys;
  for (const Operation& op : history.operations()) {
    if (!HasSteps(op) && IsUpdate(op) && op.outcome != Outcome::kFailed) keys.erase(op.key);
    for (const TxnStep& step : StepsOf(history, op)) {
      if (!OnlyReads(step) && step.kind != TxnStep::Kind::kAppend) keys.erase(step.key);
    }
  }
  return keys;
}

Written::Written(const History& history) : history_(history), list_keys_(ListKeys(history)) {
  const std::vector<Operation>& operations = history.operations();
  for (uint32_t i = 0; i < operations.size(); ++i) {
    const Operation& op = operations[i];
    if (ObservedFailure(op)) continue;
    if (WritesValue(op)) AddWrite(op.key, NameOf(op.key, op.value), i);
    if (op.function == Function::kDelete) AddWrite(op.key, kMissing, i);
    if (op.function == Function::kTxn && op.txn != 0) AddTxn(history.txn(op.txn - 1), i);
    if (op.outcome != Outcome::kFailed)
      KeepEarliest(op.key, LivesUntil(history, op), &first_expiry_);
  }
  const auto place = [](const Write& write) { return std::tie(write.key_value, write.operation); };
  std::ranges::sort(writes_, {}, place);
  // A transaction may write the same value twice.
  writes_.erase(std::ranges::unique(writes_, {}, place).begin(), writes_.end());
  sources_.reserve(std::min(writes_.size(), history.texts()));
  for (size_t i = 0; i < writes_.size(); ++i) {
    Sources& all = sources_.try_emplace(writes_[i].key_value, Sources{i, 0}).first->second;
    if (++all.count > 1) SumUp(writes_[i - 1], &writes_[i]);
  }
}

void Written::SumUp(const Write& previous, Write* write) const {
  const std::vector<Operation>& operations = history_.operations();
  const Operation& op = operations[write->operation];
  if (operations[previous.operation].session == op.session)
    write->same_session = previous.same_session + 1;
  write->highest_index = std::max(previous.highest_index, op.index);
  write->end_with_index = previous.end_with_index;
  write->end_without_index = previous.end_without_index;
  End& end = op.index != 0 ? write->end_with_index : write->end_without_index;
  const Operation* const last = end.operation ? &operations[*end.operation] : nullptr;
  if (last == nullptr || last->returned < op.returned) {
    end = {write->operation, false};
  } else if (last->returned == op.returned) {
    end = {write->operation, end.is_shared || last->session != op.session};
  }
}

bool Written::IsNothing(TextId key, TextId value) const {
  return value == kMissing || (list_keys_.contains(key) && history_.Text(value) == "[]");
}

uint32_t Written::NameOf(TextId key, TextId value) const {
  if (IsNothing(key, value)) return kMissing;
  if (!list_keys_.contains(key)) return value;
  const std::string_view text = history_.Text(value);
  const std::vector<ListElement> elements = Elements(text);
  return NameOf(elements.empty() ? text : elements.back().text);
}

uint32_t Written::NameOf(std::string_view element) const {
  return names_.try_emplace(element, static_cast<uint32_t>(names_.size() + 1)).first->second;
}

std::optional<Written::Sources> Written::SourcesOf(uint32_t read, TextId key, TextId value) const {
  const std::vector<Operation>& operations = history_.operations();
  const Operation& reader = operations[read];
  const uint32_t name = NameOf(key, value);
  const auto& other_causes = name == kMissing ? first_expiry_ : first_unknown_sum_;
  const auto cause = other_causes.find(key);
  if (cause != other_causes.end() && cause->second <= reader.returned) return std::nullopt;
  const auto all = sources_.find(KeyValue(key, name));
  if (all == sources_.end()) return Sources();
  const auto writes = std::span(writes_).subspan(all->second.begin, all->second.count);
  auto end = std::ranges::partition_point(writes, [&](const Write& write) {
    return operations[write.operation].invoked <= reader.returned;
  });
  // The order of the reader's own session breaks a tie in time.
  if (end != writes.begin() && operations[end[-1].operation].session == reader.session) {
    end = std::partition_point(end - end[-1].same_session, end, [&](const Write& write) {
      return !Before(history_, read, write.operation);
    });
  }
  return Sources{all->second.begin, static_cast<size_t>(end - writes.begin())};
}

std::optional<uint32_t> Written::FailedWrite(uint32_t read, TextId key, TextId value) const {
  const auto found = failed_.find(KeyValue(key, NameOf(key, value)));
  if (found == failed_.end() || Before(history_, read, found->second)) return std::nullopt;
  return found->second;
}

void Written::NoteSeen(Sources only, uint32_t read) {
  const std::vector<Operation>& operations = history_.operations();
  Write& write = writes_[only.begin];
  if (!Indeterminate(operations[write.operation])) return;
  if (!write.seen_by || operations[read].returned < operations[*write.seen_by].returned)
    write.seen_by = read;
}

bool Written::EndsBefore(const End& end, uint32_t newer) const {
  if (!end.operation) return true;
  const std::vector<Operation>& operations = history_.operations();
  return end.is_shared ? operations[*end.operation].returned < operations[newer].invoked
                       : Before(history_, *end.operation, newer);
}

bool Written::AllPrecede(Sources sources, uint32_t newer) const {
  if (sources.count == 0) return true;
  const std::vector<Operation>& operations = history_.operations();
  const auto is_lower = [&](uint64_t index) {
    return index != 0 && index < operations[newer].index;
  };
  const Write& first = writes_[sources.begin];
  const Write& rest = writes_[sources.begin + sources.count - 1];
  return (Before(history_, first.seen_by.value_or(first.operation), newer) ||
          is_lower(operations[first.operation].index)) &&
         EndsBefore(rest.end_without_index, newer) &&
         (EndsBefore(rest.end_with_index, newer) || is_lower(rest.highest_index));
}

void Written::AddWrite(TextId key, uint32_t name, uint32_t operation) {
  if (history_.operations()[operation].outcome == Outcome::kFailed) {
    failed_.try_emplace(KeyValue(key, name), operation);
  } else {
    writes_.push_back({KeyValue(key, name), operation});
  }
}

void Written::AddTxn(const Transaction& txn, uint32_t operation) {
  const Operation& op = history_.operations()[operation];
  for (const TxnStep& step : txn) {
    const bool adds = step.kind == TxnStep::Kind::kAdd;
    if (step.kind == TxnStep::Kind::kWrite || (adds && Ok(op))) {
      AddWrite(step.key, NameOf(step.key, step.value), operation);
    } else if (step.kind == TxnStep::Kind::kAppend) {
      AddWrite(step.key, NameOf(history_.Text(step.value)), operation);
    }
    if (op.outcome == Outcome::kFailed) continue;
    if (adds && !Ok(op)) KeepEarliest(step.key, op.invoked, &first_unknown_sum_);
    if (Ok(op) && step.value == kMissing) continue;  // the step found no key
    if (step.kind == TxnStep::Kind::kDelete) AddWrite(step.key, kMissing, operation);
    if (SetsTtl(step)) KeepEarliest(step.key, LivesUntil(op, step.number), &first_expiry_);
  }
}

}  // namespace tidemark::check
