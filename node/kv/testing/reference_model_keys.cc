// What the reference model does with keys, their values and their versions.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <variant>

#include "node/kv/commands/abbreviate.h"
#include "node/kv/testing/reference_model.h"

namespace tidemark::kv {

using protocol::AddRefused;
using protocol::Cas;
using protocol::CasMismatch;
using protocol::Change;
using protocol::CommandResult;
using protocol::Condition;
using protocol::DataFull;
using protocol::Delete;
using protocol::Done;
using protocol::IndexMismatch;
using protocol::KeyMeta;
using protocol::KeyMissing;
using protocol::NotAList;
using protocol::Operation;
using protocol::TooLarge;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Write;

namespace {

std::optional<CommandResult> FindPutError(const std::string& key, const std::string& value,
                                          const Limits& limits) {
  if (key.size() > limits.key_bytes) return TooLarge{Limit::kKey, limits.key_bytes};
  if (value.size() > limits.value_bytes) return TooLarge{Limit::kValue, limits.value_bytes};
  return std::nullopt;
}

uint64_t DataBytes(const std::map<std::string, std::string>& data) {
  uint64_t sum = 0;
  for (const auto& [key, value] : data) sum += kKeyOverheadBytes + key.size() + value.size();
  return sum;
}

std::optional<int64_t> AsInteger(const std::string& text) {
  const int64_t number = std::strtoll(text.c_str(), nullptr, 10);
  if (text != std::to_string(number) && text != "-0") return std::nullopt;
  return number;
}

}  // namespace

void ReferenceModel::RaiseLevel(uint32_t level) {
  if (level < 2 || has_versions_) return;
  has_versions_ = true;
  for (const auto& [key, value] : data_) versions_[key] = {terms_by_index_.size() - 1, {}, {}};
}

std::optional<KeyMeta> ReferenceModel::MetaOf(const std::string& key) const {
  if (!versions_.contains(key)) return std::nullopt;
  const ModelKeyVersion& version = versions_.at(key);
  KeyMeta meta{version.mod_index, terms_by_index_[version.mod_index].stamp, version.ttl_ms};
  if (version.ttl_start_ms) {
    const uint64_t elapsed_ms = clock_ms_ - *version.ttl_start_ms;
    meta.ttl_ms = elapsed_ms < *version.ttl_ms ? *version.ttl_ms - elapsed_ms : 1;
  }
  return meta;
}

std::optional<IndexMismatch> ReferenceModel::FindFailedCondition(const Operation& operation) const {
  std::vector<std::pair<std::string, Condition>> conditions;
  if (const auto* write = std::get_if<Write>(&operation)) {
    conditions = {{write->key, write->condition}};
  }
  if (const auto* deletion = std::get_if<Delete>(&operation)) {
    conditions = {{deletion->key, deletion->condition}};
  }
  if (const auto* txn = std::get_if<Txn>(&operation)) {
    for (const TxnOp& op : txn->ops) {
      conditions.emplace_back(op.key, Condition());
      if (op.kind == TxnOp::Kind::kIfIndex) conditions.back().second.index = std::stoull(op.value);
    }
  }
  for (uint32_t op_index = 0; op_index < conditions.size(); ++op_index) {
    const auto& [key, condition] = conditions[op_index];
    const std::optional<KeyMeta> meta = MetaOf(key);
    const IndexMismatch mismatch{meta ? meta->mod_index : 0, op_index};
    if (condition.must_exist && !meta) return mismatch;
    if (condition.index && *condition.index != mismatch.mod_index) return mismatch;
    if (condition.stamp && *condition.stamp != meta->mod_stamp) return mismatch;
  }
  return std::nullopt;
}

// Makes the change, and takes it back if it is refused halfway.
CommandResult ReferenceModel::ChangeKeys(const Operation& operation) {
  const auto* write = std::get_if<Write>(&operation);
  const bool too_large =
      write != nullptr && FindPutError(write->key, write->value, cluster_limits_);
  if (const auto mismatch = FindFailedCondition(operation); mismatch && !too_large) {
    return *mismatch;
  }
  const auto old_data = data_;
  const auto old_versions = versions_;
  CommandResult result = ApplyOperation(operation);
  const auto has_succeeded = [&] {
    return std::holds_alternative<Done>(result) || std::holds_alternative<TxnDone>(result);
  };
  const uint64_t max_bytes = std::max(max_data_bytes_, DataBytes(old_data));
  if (has_succeeded() && max_data_bytes_ != 0 && DataBytes(data_) > max_bytes) {
    result = DataFull{max_data_bytes_};
  }
  if (!has_succeeded()) {
    data_ = old_data;
    versions_ = old_versions;
    changed_keys_.clear();
  }
  std::erase_if(changed_keys_, [&](const auto& change) {
    return !old_data.contains(change.first) && !data_.contains(change.first);
  });
  return result;
}

CommandResult ReferenceModel::ApplyOperation(const Operation& operation) {
  if (const auto* write = std::get_if<Write>(&operation)) {
    return Put(write->key, write->value, {.ttl_ms = write->ttl_ms}).value_or(Done{});
  }
  if (const auto* cas = std::get_if<Cas>(&operation)) {
    if (auto too_large = FindPutError(cas->key, cas->to, cluster_limits_)) return *too_large;
    if (!data_.contains(cas->key) && !cas->create_if_not_exists) return KeyMissing{};
    if (data_.contains(cas->key) && data_.at(cas->key) != cas->from) {
      return CasMismatch{Abbreviate(data_.at(cas->key))};
    }
    return Put(cas->key, cas->to, {}).value_or(Done{});
  }
  if (const auto* deletion = std::get_if<Delete>(&operation)) {
    if (!data_.contains(deletion->key)) return KeyMissing{};
    Erase(deletion->key, Change::Kind::kDelete);
    return Done{};
  }
  TxnDone txn_result{std::get<Txn>(operation).ops};
  uint64_t answer_bytes = 0;
  for (TxnOp& op : txn_result.ops) {
    if (const std::optional<CommandResult> refusal = ApplyOperation(&op)) return *refusal;
    const bool is_ttl = op.kind == TxnOp::Kind::kSetTtl || op.kind == TxnOp::Kind::kSetTtlIfNone;
    answer_bytes += TxnOpAnswerBytes(op.key.size(), is_ttl ? 12 : op.value.size());
    if (answer_bytes > cluster_limits_.answer_bytes) {
      return TooLarge{Limit::kAnswer, cluster_limits_.answer_bytes};
    }
  }
  return txn_result;
}

std::optional<CommandResult> ReferenceModel::ApplyOperation(TxnOp* op) {
  const std::string& key = op->key;
  const bool exists = data_.contains(key);
  const ModelKeyVersion version = versions_.contains(key) ? versions_.at(key) : ModelKeyVersion();
  switch (op->kind) {
    case TxnOp::Kind::kIfIndex:
      break;
    case TxnOp::Kind::kRead:
      op->value = exists ? data_.at(key) : "null";
      break;
    case TxnOp::Kind::kWrite:
      return Put(key, op->value, {});
    case TxnOp::Kind::kWriteKeepTtl:
      return Put(key, op->value, version);
    case TxnOp::Kind::kAppend: {
      if (auto too_large = FindPutError(key, "", cluster_limits_)) return too_large;
      const std::string list = exists ? data_.at(key) : "[]";
      if (list.front() != '[') return NotAList{Abbreviate(key)};
      const std::string elements = list.substr(1, list.size() - 2);
      return Put(key, "[" + elements + (elements.empty() ? "" : ",") + op->value + "]", {});
    }
    case TxnOp::Kind::kAdd: {
      if (auto too_large = FindPutError(key, "", cluster_limits_)) return too_large;
      const std::optional<int64_t> old_value = AsInteger(exists ? data_.at(key) : "0");
      if (!old_value) return AddRefused{Abbreviate(key), false};
      const int64_t addend = std::stoll(op->value);
      if (addend > 0 ? *old_value > INT64_MAX - addend : *old_value < INT64_MIN - addend) {
        return AddRefused{Abbreviate(key), true};
      }
      op->value = std::to_string(*old_value + addend);
      return Put(key, op->value, version);
    }
    case TxnOp::Kind::kDelete:
      op->value = exists ? data_.at(key) : "";
      if (exists) Erase(key, Change::Kind::kDelete);
      break;
    case TxnOp::Kind::kSetTtl:
    case TxnOp::Kind::kSetTtlIfNone:
      if (exists && (op->kind == TxnOp::Kind::kSetTtl || !version.ttl_ms)) {
        RecordChange(key, Change::Kind::kWrite, {.ttl_ms = std::stoull(op->value)});
      }
      op->value = exists ? std::to_string(*MetaOf(key)->ttl_ms) : "";
      break;
  }
  return std::nullopt;
}

std::optional<CommandResult> ReferenceModel::Put(const std::string& key, const std::string& value,
                                                 const ModelKeyVersion& expiry) {
  if (auto too_large = FindPutError(key, value, cluster_limits_)) return too_large;
  data_[key] = value;
  RecordChange(key, Change::Kind::kWrite, expiry);
  return std::nullopt;
}

void ReferenceModel::Erase(const std::string& key, Change::Kind kind) {
  data_.erase(key);
  RecordChange(key, kind, {});
}

// A key keeps the place of its first change in an entry, and gets the kind of its last.
void ReferenceModel::RecordChange(const std::string& key, Change::Kind kind,
                                  const ModelKeyVersion& expiry) {
  if (!has_versions_) return;
  versions_[key] = {terms_by_index_.size() - 1, expiry.ttl_ms, expiry.ttl_start_ms};
  if (kind != Change::Kind::kWrite) versions_.erase(key);
  for (auto& [changed_key, changed_kind] : changed_keys_) {
    if (changed_key != key) continue;
    changed_kind = kind;
    return;
  }
  changed_keys_.emplace_back(key, kind);
}

// For keys that are digits, and fewer than a tick may deal with.
void ReferenceModel::AdvanceTime(uint64_t elapsed_ms) {
  if (has_versions_) clock_ms_ += elapsed_ms;
  std::vector<std::pair<uint64_t, std::string>> expired_keys;
  for (auto& [key, version] : versions_) {
    if (!version.ttl_ms) continue;
    if (!version.ttl_start_ms) version.ttl_start_ms = clock_ms_;
    const uint64_t deadline = *version.ttl_start_ms + *version.ttl_ms;
    if (deadline < clock_ms_) expired_keys.emplace_back(deadline, key);
  }
  std::ranges::sort(expired_keys);
  expired_keys.resize(
      std::min(expired_keys.size(), std::max<size_t>(1, cluster_limits_.answer_bytes / 161)));
  for (const auto& [deadline, key] : expired_keys) Erase(key, Change::Kind::kExpire);
}

}  // namespace tidemark::kv
