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
using protocol::Condition;
using protocol::DataFull;
using protocol::Delete;
using protocol::Done;
using protocol::IndexMismatch;
using protocol::KeyMeta;
using protocol::KeyMissing;
using protocol::NotAList;
using protocol::Operation;
using protocol::Result;
using protocol::TooLarge;
using protocol::Txn;
using protocol::TxnDone;
using protocol::TxnOp;
using protocol::Write;

namespace {

std::optional<Result> TooLargeToPut(const std::string& key, const std::string& value,
                                    const Limits& limits) {
  if (key.size() > limits.key) return TooLarge{Limit::kKey, limits.key};
  if (value.size() > limits.value) return TooLarge{Limit::kValue, limits.value};
  return std::nullopt;
}

uint64_t DataBytes(const std::map<std::string, std::string>& data) {
  uint64_t sum = 0;
  for (const auto& [key, value] : data) sum += kDataBytesPerKey + key.size() + value.size();
  return sum;
}

std::optional<int64_t> AsInteger(const std::string& text) {
  const int64_t number = std::strtoll(text.c_str(), nullptr, 10);
  if (text != std::to_string(number) && text != "-0") return std::nullopt;
  return number;
}

}  // namespace

void ReferenceModel::ReachLevel(uint32_t level) {
  if (level < 2 || has_versions_) return;
  has_versions_ = true;
  for (const auto& [key, value] : data_) versions_[key] = {places_.size() - 1, {}, {}};
}

std::optional<KeyMeta> ReferenceModel::MetaOf(const std::string& key) const {
  if (versions_.count(key) == 0) return std::nullopt;
  const Version& version = versions_.at(key);
  KeyMeta meta{version.mod_index, places_[version.mod_index].stamp, version.ttl_ms};
  if (version.fixed_at_ms) {
    const uint64_t passed = clock_ms_ - *version.fixed_at_ms;
    meta.ttl_ms = passed < *version.ttl_ms ? *version.ttl_ms - passed : 1;
  }
  return meta;
}

std::optional<IndexMismatch> ReferenceModel::Mismatch(const Operation& operation) const {
  std::vector<std::pair<std::string, Condition>> conditions;
  if (const auto* one = std::get_if<Write>(&operation)) conditions = {{one->key, one->condition}};
  if (const auto* one = std::get_if<Delete>(&operation)) conditions = {{one->key, one->condition}};
  if (const auto* txn = std::get_if<Txn>(&operation)) {
    for (const TxnOp& op : txn->ops) {
      conditions.emplace_back(op.key, Condition());
      if (op.kind == TxnOp::Kind::kIfIndex) conditions.back().second.index = std::stoull(op.value);
    }
  }
  for (uint32_t at = 0; at < conditions.size(); ++at) {
    const auto& [key, condition] = conditions[at];
    const std::optional<KeyMeta> meta = MetaOf(key);
    const IndexMismatch mismatch{meta ? meta->mod_index : 0, at};
    if (condition.exists && !meta) return mismatch;
    if (condition.index && *condition.index != mismatch.mod_index) return mismatch;
    if (condition.stamp && *condition.stamp != meta->mod_stamp) return mismatch;
  }
  return std::nullopt;
}

// Makes the change, and takes it back if it is refused halfway.
Result ReferenceModel::ChangeKeys(const Operation& operation) {
  const auto* write = std::get_if<Write>(&operation);
  const bool too_large =
      write != nullptr && TooLargeToPut(write->key, write->value, cluster_limits_);
  if (const auto mismatch = Mismatch(operation); mismatch && !too_large) return *mismatch;
  const auto data = data_;
  const auto versions = versions_;
  Result result = Do(operation);
  const auto done = [&] {
    return std::holds_alternative<Done>(result) || std::holds_alternative<TxnDone>(result);
  };
  const uint64_t most = std::max(max_data_bytes_, DataBytes(data));
  if (done() && max_data_bytes_ != 0 && DataBytes(data_) > most) result = DataFull{max_data_bytes_};
  if (!done()) {
    data_ = data;
    versions_ = versions;
    changed_.clear();
  }
  std::erase_if(changed_, [&](const auto& change) {
    return !data.contains(change.first) && !data_.contains(change.first);
  });
  return result;
}

Result ReferenceModel::Do(const Operation& operation) {
  if (const auto* write = std::get_if<Write>(&operation)) {
    return Put(write->key, write->value, {.ttl_ms = write->ttl_ms}).value_or(Done{});
  }
  if (const auto* cas = std::get_if<Cas>(&operation)) {
    if (auto too_large = TooLargeToPut(cas->key, cas->to, cluster_limits_)) return *too_large;
    if (!data_.contains(cas->key) && !cas->create_if_not_exists) return KeyMissing{};
    if (data_.contains(cas->key) && data_.at(cas->key) != cas->from) {
      return CasMismatch{Quote(data_.at(cas->key))};
    }
    return Put(cas->key, cas->to, {}).value_or(Done{});
  }
  if (const auto* deletion = std::get_if<Delete>(&operation)) {
    if (!data_.contains(deletion->key)) return KeyMissing{};
    Erase(deletion->key, Change::Kind::kDelete);
    return Done{};
  }
  TxnDone done{std::get<Txn>(operation).ops};
  uint64_t answer = 0;
  for (TxnOp& op : done.ops) {
    if (const std::optional<Result> refusal = Do(&op)) return *refusal;
    const bool is_ttl = op.kind == TxnOp::Kind::kSetTtl || op.kind == TxnOp::Kind::kSetTtlIfNone;
    answer += AnswerBytesOf(op.key.size(), is_ttl ? 12 : op.value.size());
    if (answer > cluster_limits_.answer) return TooLarge{Limit::kAnswer, cluster_limits_.answer};
  }
  return done;
}

std::optional<Result> ReferenceModel::Do(TxnOp* op) {
  const std::string& key = op->key;
  const bool exists = data_.contains(key);
  const Version version = versions_.contains(key) ? versions_.at(key) : Version();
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
      if (auto too_large = TooLargeToPut(key, "", cluster_limits_)) return too_large;
      const std::string list = exists ? data_.at(key) : "[]";
      if (list.front() != '[') return NotAList{Quote(key)};
      const std::string inner = list.substr(1, list.size() - 2);
      return Put(key, "[" + inner + (inner.empty() ? "" : ",") + op->value + "]", {});
    }
    case TxnOp::Kind::kAdd: {
      if (auto too_large = TooLargeToPut(key, "", cluster_limits_)) return too_large;
      const std::optional<int64_t> before = AsInteger(exists ? data_.at(key) : "0");
      if (!before) return AddRefused{Quote(key), false};
      const int64_t added = std::stoll(op->value);
      if (added > 0 ? *before > INT64_MAX - added : *before < INT64_MIN - added) {
        return AddRefused{Quote(key), true};
      }
      op->value = std::to_string(*before + added);
      return Put(key, op->value, version);
    }
    case TxnOp::Kind::kDelete:
      op->value = exists ? data_.at(key) : "";
      if (exists) Erase(key, Change::Kind::kDelete);
      break;
    case TxnOp::Kind::kSetTtl:
    case TxnOp::Kind::kSetTtlIfNone:
      if (exists && (op->kind == TxnOp::Kind::kSetTtl || !version.ttl_ms)) {
        Changed(key, Change::Kind::kWrite, {.ttl_ms = std::stoull(op->value)});
      }
      op->value = exists ? std::to_string(*MetaOf(key)->ttl_ms) : "";
      break;
  }
  return std::nullopt;
}

std::optional<Result> ReferenceModel::Put(const std::string& key, const std::string& value,
                                          const Version& lifetime) {
  if (auto too_large = TooLargeToPut(key, value, cluster_limits_)) return too_large;
  data_[key] = value;
  Changed(key, Change::Kind::kWrite, lifetime);
  return std::nullopt;
}

void ReferenceModel::Erase(const std::string& key, Change::Kind kind) {
  data_.erase(key);
  Changed(key, kind, {});
}

// A key keeps the place of its first change in an entry, and gets the kind of its last.
void ReferenceModel::Changed(const std::string& key, Change::Kind kind, const Version& lifetime) {
  if (!has_versions_) return;
  versions_[key] = {places_.size() - 1, lifetime.ttl_ms, lifetime.fixed_at_ms};
  if (kind != Change::Kind::kWrite) versions_.erase(key);
  for (auto& [earlier, its_kind] : changed_) {
    if (earlier != key) continue;
    its_kind = kind;
    return;
  }
  changed_.emplace_back(key, kind);
}

// For keys that are digits, and fewer than a tick may deal with.
void ReferenceModel::Pass(uint64_t ms) {
  if (has_versions_) clock_ms_ += ms;
  std::vector<std::pair<uint64_t, std::string>> due;
  for (auto& [key, version] : versions_) {
    if (!version.ttl_ms) continue;
    if (!version.fixed_at_ms) version.fixed_at_ms = clock_ms_;
    const uint64_t deadline = *version.fixed_at_ms + *version.ttl_ms;
    if (deadline < clock_ms_) due.emplace_back(deadline, key);
  }
  std::sort(due.begin(), due.end());
  due.resize(std::min(due.size(), std::max<size_t>(1, cluster_limits_.answer / 161)));
  for (const auto& [deadline, key] : due) Erase(key, Change::Kind::kExpire);
}

}  // namespace tidemark::kv
