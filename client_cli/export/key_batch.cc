#include "client_cli/export/key_batch.h"

#include <algorithm>
#include <chrono>
#include <unordered_set>

#include "client/request_text.h"
#include "common/base/concat.h"
#include "protocol/limits.h"

namespace tidemark::cli {

size_t KeyBatch::EstimateBytes(const client::Write& write) {
  constexpr size_t kMaxTtlDigits = 12;
  const size_t key_bytes = write.key.text().size();
  return TxnOpAnswerBytes(key_bytes, write.value.text().size()) +
         (write.ttl ? TxnOpAnswerBytes(key_bytes, kMaxTtlDigits) : 0) +
         (write.if_index ? TxnOpAnswerBytes(key_bytes, 1) : 0);
}

void KeyBatch::Add(const ImportLocation& location, const client::Write& write) {
  const std::string& key = write.key.text();
  const std::string& value = write.value.text();
  if (!empty()) operations_json_ += ',';
  if_missing_ = write.if_index.has_value();
  if (if_missing_) ConcatTo(&operations_json_, R"(["if_index",)", key, ",0],");
  operations_json_ += R"(["w",)";
  const int64_t ttl_ms = write.ttl ? write.ttl->count() : 0;
  entries_.push_back({location, operations_json_.size(), key.size(), value.size(), ttl_ms});
  ConcatTo(&operations_json_, key, ",", value, "]");
  if (write.ttl) ConcatTo(&operations_json_, R"(,["set_ttl",)", key, ",", ttl_ms, "]");
  estimated_bytes_ += EstimateBytes(write);
}

client::Write KeyBatch::write(size_t i) const {
  const KeyEntry& entry = entries_[i];
  client::Write write{
      client::Json::FromText(operations_json_.substr(entry.key_offset, entry.key_bytes)),
      client::Json::FromText(
          operations_json_.substr(entry.key_offset + entry.key_bytes + 1, entry.value_bytes))};
  if (if_missing_) write.if_index = 0;
  if (entry.ttl_ms > 0) write.ttl = std::chrono::milliseconds(entry.ttl_ms);
  return write;
}

bool KeyBatch::SharesAKeyWith(const KeyBatch& other) const {
  std::unordered_set<std::string_view> our_keys(size());
  for (const KeyEntry& entry : entries_) our_keys.insert(KeyTextOf(entry));
  return std::ranges::any_of(other.entries_, [&](const KeyEntry& entry) {
    return our_keys.contains(other.KeyTextOf(entry));
  });
}

client::Call KeyBatch::ToCall(client::SessionState* session) const {
  client::Call call = client::MakeCall(client::Txn{}, session);
  call.body.insert(call.body.find("[]") + 1, operations_json_);
  call.ignores_txn_results = true;
  return call;
}

}  // namespace tidemark::cli
