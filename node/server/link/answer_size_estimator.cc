#include "node/server/link/answer_size_estimator.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <variant>

#include "common/base/hash.h"
#include "node/server/sizes.h"

namespace tidemark::server {
namespace {

// Overhead that ReplyBytes does not count: a frame's header, or the other fields of a JSON line.
constexpr int64_t kFrameOverheadBytes = 64;
constexpr int64_t kLineOverheadBytes = 150;
constexpr int64_t kValueOverheadBytes = 200;
constexpr int64_t kDefaultKeyAnswerBytes = 8 << 10;
constexpr int64_t kDefaultPageBytes = 128 << 10;
// Once similar queries have an expected answer size, each answer changes that size by at most this
// factor. This limits the effect of a single huge answer on the estimates for similar queries.
constexpr int64_t kMaxCorrectionFactor = 4;
constexpr size_t kSizeCacheSlots = 2'048;
constexpr Duration kSizeCacheTtl = Duration::Millis(30'000);
constexpr size_t kMaxHashedBytes = 256;
// To estimate the size of a batch read or a scan, at most this many local keys are sampled.
constexpr size_t kMaxSampledKeys = 64;

// Returns by how many bytes ReplyBytes overestimates the size of `page` on the network.
// ReplyBytes counts each item's size in memory, which is larger than the item's JSON.
int64_t OverestimatedBytes(const protocol::Page& page) {
  return static_cast<int64_t>(page.items.size() *
                              (sizeof(protocol::PageItem) - protocol::ItemOverheadBytes(false)));
}

uint64_t HashText(uint64_t hash, std::string_view text) {
  for (const char c : text.substr(0, kMaxHashedBytes)) {
    hash = HashStep(hash, static_cast<unsigned char>(c));
  }
  return HashStep(hash, text.size());
}

// Returns the key's first character and the letters after it, such as `"user` for `"user/17"`.
std::string_view FirstWord(std::string_view key) {
  const auto is_letter = [](char c) { return (c | ' ') >= 'a' && (c | ' ') <= 'z'; };
  size_t end = std::min<size_t>(1, key.size());
  while (end < key.size() && is_letter(key[end])) ++end;
  return key.substr(0, end);
}

// Returns an initial Estimate for `query`. The Estimate has a default answer size, a hash of the
// exact query, and a hash that similar queries share.
AnswerSizeEstimator::Estimate DefaultEstimate(const Query& query) {
  const auto make_estimate = [&](int64_t bytes, uint64_t option_bits, std::string_view key,
                                 std::string_view second_key = {}) {
    const uint64_t family_hash = HashText(HashStep(query.index() + 1, option_bits), FirstWord(key));
    return AnswerSizeEstimator::Estimate{
        bytes, HashFinish(HashText(HashText(family_hash, key), second_key)),
        HashFinish(family_hash)};
  };
  return std::visit(
      Overloaded{[&](const KeyRead& key_read) {
                   return make_estimate(kDefaultKeyAnswerBytes, 0, *key_read.key);
                 },
                 [&](const protocol::BatchRead* batch) {
                   AnswerSizeEstimator::Estimate estimate = make_estimate(
                       kDefaultKeyAnswerBytes, 0, batch->keys.front(), batch->keys.back());
                   estimate.key_count = std::ssize(batch->keys);
                   estimate.query_hash =
                       HashFinish(HashStep(estimate.query_hash, batch->keys.size()));
                   return estimate;
                 },
                 [&](const protocol::Scan* scan) {
                   const uint64_t option_bits =
                       scan->limit * 4 + (scan->keys_only ? 1 : 0) + (scan->count_only ? 2 : 0);
                   const int64_t max_keys = static_cast<int64_t>(scan->limit);
                   return make_estimate(
                       std::min(kDefaultPageBytes, max_keys * kDefaultKeyAnswerBytes), option_bits,
                       scan->prefix.empty() ? scan->start : scan->prefix, scan->after);
                 },
                 [&](const protocol::Watch* watch) {
                   return make_estimate(kDefaultPageBytes, 0,
                                        watch->key.empty() ? watch->prefix : watch->key);
                 }},
      query);
}

int64_t BytesOf(const kv::Item& item) {
  return static_cast<int64_t>(item.key().size() + item.value().size() +
                              protocol::ItemOverheadBytes(false));
}

// Estimates the answer's size in bytes from the local data, or returns nullopt if it cannot.
std::optional<int64_t> EstimateFromLocalData(const StoreView& store, const Query& query) {
  const kv::ItemStore& data = store.keyspace().data();
  using MaybeBytes = std::optional<int64_t>;
  const auto key_bytes = [&](const KeyRead& key_read) {
    const kv::Item* const item = data.FindItem(*key_read.key);
    return item != nullptr ? MaybeBytes(std::ssize(item->value())) : MaybeBytes();
  };
  const auto batch_bytes = [&](const protocol::BatchRead* batch) {
    int64_t bytes = 0;
    int64_t found_count = 0;
    for (size_t i = 0; i < std::min(batch->keys.size(), kMaxSampledKeys); ++i) {
      const kv::Item* const item = data.FindItem(batch->keys[i]);
      bytes += item != nullptr ? BytesOf(*item) : 0;
      found_count += item != nullptr ? 1 : 0;
    }
    return found_count > 0 ? MaybeBytes(bytes * std::ssize(batch->keys) / found_count)
                           : MaybeBytes();
  };
  // Estimates a scan's size from its first few local keys. Any number of keys may follow them, so
  // the estimate is used only if they are the whole result, or already exceed the default estimate.
  const auto scan_bytes = [&](const protocol::Scan* scan) {
    if (scan->keys_only || scan->count_only || !store.has_versions()) return MaybeBytes();
    const auto items = data.Select(*scan, std::min<size_t>(scan->limit, kMaxSampledKeys));
    int64_t bytes = 0;
    for (const kv::Item* const item : items) bytes += BytesOf(*item);
    const bool is_complete = !items.empty() && items.size() < kMaxSampledKeys;
    return is_complete || bytes > kDefaultPageBytes ? MaybeBytes(bytes) : MaybeBytes();
  };
  return std::visit(Overloaded{key_bytes, batch_bytes, scan_bytes,
                               [](const protocol::Watch*) { return MaybeBytes(); }},
                    query);
}

}  // namespace

AnswerSize SizeOnLink(const ReadAnswer& answer) {
  return {kFrameOverheadBytes + static_cast<int64_t>(ReplyBytes(answer)) -
              (answer.page ? OverestimatedBytes(*answer.page) : 0),
          answer.changes ? std::ssize(answer.changes->changes) : 0};
}

AnswerSize SizeOnLink(const protocol::ReplyBody& reply) {
  const auto* const scan_reply = std::get_if<protocol::ScanOk>(&reply);
  const auto* const changes_reply = std::get_if<protocol::ChangesOk>(&reply);
  const auto* const error = std::get_if<protocol::Error>(&reply);
  return {kLineOverheadBytes + static_cast<int64_t>(ReplyBytes(reply)) -
              (scan_reply != nullptr ? OverestimatedBytes(scan_reply->page) : 0),
          changes_reply != nullptr ? std::ssize(changes_reply->page.changes) : 0,
          error != nullptr && error->code != protocol::ErrorCode::kKeyMissing};
}

AnswerSizeEstimator::Estimate AnswerSizeEstimator::EstimateFor(const Query& query,
                                                               const StoreView& store) const {
  Estimate estimate = DefaultEstimate(query);
  if (const CacheEntry* const exact_match = FindCached(store.now(), estimate.query_hash)) {
    estimate.bytes = exact_match->bytes;
    estimate.may_be_large = estimate.bytes > kMaxSmallAnswerBytes;
    return estimate;
  }
  const CacheEntry* const family_entry = FindCached(store.now(), estimate.family_hash);
  const int64_t family_bytes =
      family_entry != nullptr ? family_entry->bytes * estimate.key_count : 0;
  const std::optional<int64_t> local_bytes = EstimateFromLocalData(store, query);
  if (local_bytes) estimate.bytes = kValueOverheadBytes + *local_bytes;
  // For a scan, the local size is only a lower bound, because the upstream may have many more keys
  // in the range. So a scan's estimate also uses the sizes of the answers to similar queries.
  if (!local_bytes || std::holds_alternative<const protocol::Scan*>(query)) {
    estimate.is_size_unknown = family_bytes == 0;
    estimate.is_similar_in_flight = estimate.is_size_unknown && family_entry != nullptr;
    if (!local_bytes) {
      estimate.bytes =
          estimate.is_size_unknown ? estimate.bytes * estimate.key_count : family_bytes;
    }
    estimate.bytes = std::max(estimate.bytes, family_bytes);
  }
  estimate.may_be_large =
      estimate.is_size_unknown || estimate.bytes > kMaxSmallAnswerBytes ||
      (family_entry != nullptr && store.now() < family_entry->may_be_large_until);
  return estimate;
}

void AnswerSizeEstimator::OnQuerySent(Time now, const Estimate& estimate) {
  if (!estimate.is_size_unknown || FindCached(now, estimate.family_hash) != nullptr) return;
  cache_.resize(kSizeCacheSlots);
  cache_[estimate.family_hash % kSizeCacheSlots] = {estimate.family_hash, 0, now + kSizeCacheTtl};
}

void AnswerSizeEstimator::RecordAnswerSize(Time now, const Estimate& estimate, int64_t bytes) {
  const CacheEntry* const cached_entry = FindCached(now, estimate.family_hash);
  CacheEntry family_entry =
      cached_entry != nullptr ? *cached_entry : CacheEntry{estimate.family_hash};
  if (family_entry.bytes == 0) {
    family_entry.bytes = (estimate.is_size_unknown ? bytes : estimate.bytes) / estimate.key_count;
  }
  family_entry.bytes = std::max<int64_t>(
      1, std::clamp(bytes / estimate.key_count, family_entry.bytes / kMaxCorrectionFactor,
                    family_entry.bytes * kMaxCorrectionFactor));
  family_entry.expires_at = now + kSizeCacheTtl;
  if (bytes > kMaxSmallAnswerBytes) family_entry.may_be_large_until = family_entry.expires_at;
  cache_.resize(kSizeCacheSlots);
  cache_[estimate.query_hash % kSizeCacheSlots] = {estimate.query_hash, bytes,
                                                   family_entry.expires_at};
  cache_[estimate.family_hash % kSizeCacheSlots] = family_entry;
}

const AnswerSizeEstimator::CacheEntry* AnswerSizeEstimator::FindCached(Time now,
                                                                       uint64_t hash) const {
  if (cache_.empty()) return nullptr;
  const CacheEntry& entry = cache_[hash % kSizeCacheSlots];
  return entry.hash == hash && now < entry.expires_at ? &entry : nullptr;
}

}  // namespace tidemark::server
