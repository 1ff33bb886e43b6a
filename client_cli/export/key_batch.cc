#include "client_cli/export/key_batch.h"

#include <algorithm>
#include <chrono>
#include <unordered_set>

#include "client/request_text.h"
#include "common/base/concat.h"
#include "protocol/limits.h"

namespace tidemark::cli {

size_t KeyBatch::BytesOf(const client::Write& write) {
  constexpr size_t kMaxTtlDigits = 12;
  const size_t key = write.key.text().size();
  return AnswerBytesOf(key, write.value.text().size()) +
         (write.ttl ? AnswerBytesOf(key, kMaxTtlDigits) : 0) +
         (write.if_index ? AnswerBytesOf(key, 1) : 0);
}

void KeyBatch::Add(const KeyPlace& place, const client::Write& write) {
  const std::string& key = write.key.text();
  const std::string& value = write.value.text();
  if (!empty()) operations_ += ',';
  if_missing_ = write.if_index.has_value();
  if (if_missing_) ConcatTo(&operations_, R"(["if_index",)", key, ",0],");
  operations_ += R"(["w",)";
  const int64_t ttl_ms = write.ttl ? write.ttl->count() : 0;
  keys_.push_back({place, operations_.size(), key.size(), value.size(), ttl_ms});
  ConcatTo(&operations_, key, ",", value, "]");
  if (write.ttl) ConcatTo(&operations_, R"(,["set_ttl",)", key, ",", ttl_ms, "]");
  bytes_ += BytesOf(write);
}

client::Write KeyBatch::write(size_t i) const {
  const Key& one = keys_[i];
  client::Write write{
      client::Json::FromText(operations_.substr(one.at, one.key_bytes)),
      client::Json::FromText(operations_.substr(one.at + one.key_bytes + 1, one.value_bytes))};
  if (if_missing_) write.if_index = 0;
  if (one.ttl_ms > 0) write.ttl = std::chrono::milliseconds(one.ttl_ms);
  return write;
}

bool KeyBatch::SharesAKeyWith(const KeyBatch& other) const {
  std::unordered_set<std::string_view> own(size());
  for (const Key& key : keys_) own.insert(TextOf(key));
  return std::ranges::any_of(other.keys_,
                             [&](const Key& key) { return own.contains(other.TextOf(key)); });
}

client::Call KeyBatch::ToCall(client::SessionState* session) const {
  client::Call call = client::CallOf(client::Txn{}, session);
  call.body.insert(call.body.find("[]") + 1, operations_);
  call.ignores_operations = true;
  return call;
}

}  // namespace tidemark::cli
