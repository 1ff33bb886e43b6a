#include "node/server/link/answer_size_estimator.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <variant>

#include "common/base/hash.h"
#include "node/server/sizes.h"

namespace tidemark::server {
namespace {

// Overhead that AnswerBytes does not count: a frame's header, or the other fields of a JSON line.
constexpr int64_t kBytesAroundFrame = 64;
constexpr int64_t kBytesAroundLine = 150;
constexpr int64_t kBytesAroundKnownValue = 200;
constexpr int64_t kFirstGuessForKey = 8 << 10;
constexpr int64_t kFirstGuessForPage = 128 << 10;
// Once similar queries have an expected answer size, each answer changes that size by at most this
// factor. This limits the effect of a single huge answer on the estimates for similar queries.
constexpr int64_t kLargestCorrection = 4;
constexpr size_t kKnownSizes = 2'048;
constexpr Duration kSizeHoldsFor = Duration::Millis(30'000);
constexpr size_t kHashedBytes = 256;
// To guess the size of a batch read or a scan, at most this many local keys are sampled.
constexpr size_t kSampledKeys = 64;

// Returns by how many bytes AnswerBytes overestimates the size of `page` on the network.
// AnswerBytes counts each item's size in memory, which is larger than the item's JSON.
int64_t OvercountOf(const protocol::Page& page) {
  return static_cast<int64_t>(page.items.size() *
                              (sizeof(protocol::PageItem) - protocol::BytesAroundItem(false)));
}

uint64_t HashText(uint64_t hash, std::string_view text) {
  for (const char c : text.substr(0, kHashedBytes))
    hash = HashStep(hash, static_cast<unsigned char>(c));
  return HashStep(hash, text.size());
}

// Returns the key's first character and the letters after it, such as `"user` for `"user/17"`.
std::string_view FirstWord(std::string_view key) {
  const auto is_letter = [](char c) { return (c | ' ') >= 'a' && (c | ' ') <= 'z'; };
  size_t end = std::min<size_t>(1, key.size());
  while (end < key.size() && is_letter(key[end])) ++end;
  return key.substr(0, end);
}

// Returns an initial Guess for `query`. The Guess has a default answer size, a hash of the exact
// query, and a hash that similar queries share.
AnswerSizes::Guess FirstGuess(const Query& query) {
  const auto of = [&](int64_t bytes, uint64_t options, std::string_view key,
                      std::string_view more = {}) {
    const uint64_t family = HashText(HashStep(query.index() + 1, options), FirstWord(key));
    return AnswerSizes::Guess{bytes, HashFinish(HashText(HashText(family, key), more)),
                              HashFinish(family)};
  };
  return std::visit(
      Overloaded{[&](const KeyRead& get) { return of(kFirstGuessForKey, 0, *get.key); },
                 [&](const protocol::BatchRead* batch) {
                   AnswerSizes::Guess guess =
                       of(kFirstGuessForKey, 0, batch->keys.front(), batch->keys.back());
                   guess.keys = std::ssize(batch->keys);
                   guess.query = HashFinish(HashStep(guess.query, batch->keys.size()));
                   return guess;
                 },
                 [&](const protocol::Scan* scan) {
                   const uint64_t options =
                       scan->limit * 4 + (scan->keys_only ? 1 : 0) + (scan->count_only ? 2 : 0);
                   const int64_t keys = static_cast<int64_t>(scan->limit);
                   return of(std::min(kFirstGuessForPage, keys * kFirstGuessForKey), options,
                             scan->prefix.empty() ? scan->start : scan->prefix, scan->after);
                 },
                 [&](const protocol::Watch* watch) {
                   return of(kFirstGuessForPage, 0,
                             watch->key.empty() ? watch->prefix : watch->key);
                 }},
      query);
}

int64_t BytesOf(const kv::Item& item) {
  return static_cast<int64_t>(item.key().size() + item.text().size() +
                              protocol::BytesAroundItem(false));
}

// Estimates the answer's size in bytes from the local data, or returns nullopt if it cannot.
std::optional<int64_t> SizeIn(const StoreView& store, const Query& query) {
  const kv::Data& data = store.keyspace().data();
  using Bytes = std::optional<int64_t>;
  const auto of_key = [&](const KeyRead& get) {
    const kv::Item* const item = data.ItemOf(*get.key);
    return item != nullptr ? Bytes(std::ssize(item->text())) : Bytes();
  };
  const auto of_batch = [&](const protocol::BatchRead* batch) {
    int64_t bytes = 0;
    int64_t found = 0;
    for (size_t i = 0; i < std::min(batch->keys.size(), kSampledKeys); ++i) {
      const kv::Item* const item = data.ItemOf(batch->keys[i]);
      bytes += item != nullptr ? BytesOf(*item) : 0;
      found += item != nullptr ? 1 : 0;
    }
    return found > 0 ? Bytes(bytes * std::ssize(batch->keys) / found) : Bytes();
  };
  // Estimates a scan's size from its first few local keys. Any number of keys may follow them, so
  // the estimate is used only if they are the whole result, or already exceed the default guess.
  const auto of_scan = [&](const protocol::Scan* scan) {
    if (scan->keys_only || scan->count_only || !store.has_versions()) return Bytes();
    const auto items = data.Select(*scan, std::min<size_t>(scan->limit, kSampledKeys));
    int64_t bytes = 0;
    for (const kv::Item* const item : items) bytes += BytesOf(*item);
    const bool is_whole = !items.empty() && items.size() < kSampledKeys;
    return is_whole || bytes > kFirstGuessForPage ? Bytes(bytes) : Bytes();
  };
  return std::visit(
      Overloaded{of_key, of_batch, of_scan, [](const protocol::Watch*) { return Bytes(); }}, query);
}

}  // namespace

AnswerSize SizeOnLink(const ReadServed& served) {
  return {kBytesAroundFrame + static_cast<int64_t>(AnswerBytes(served)) -
              (served.page ? OvercountOf(*served.page) : 0),
          served.changes ? std::ssize(served.changes->changes) : 0};
}

AnswerSize SizeOnLink(const protocol::ReplyBody& reply) {
  const auto* const scanned = std::get_if<protocol::ScanOk>(&reply);
  const auto* const changed = std::get_if<protocol::ChangesOk>(&reply);
  const auto* const error = std::get_if<protocol::Error>(&reply);
  return {kBytesAroundLine + static_cast<int64_t>(AnswerBytes(reply)) -
              (scanned != nullptr ? OvercountOf(scanned->page) : 0),
          changed != nullptr ? std::ssize(changed->page.changes) : 0,
          error != nullptr && error->code != protocol::ErrorCode::kKeyMissing};
}

AnswerSizes::Guess AnswerSizes::GuessFor(const Query& query, const StoreView& store) const {
  Guess guess = FirstGuess(query);
  if (const Known* const same = Find(store.now(), guess.query)) {
    guess.bytes = same->bytes;
    guess.may_be_large = guess.bytes > kLargestSmallAnswer;
    return guess;
  }
  const Known* const family = Find(store.now(), guess.family);
  const int64_t usual = family != nullptr ? family->bytes * guess.keys : 0;
  const std::optional<int64_t> here = SizeIn(store, query);
  if (here) guess.bytes = kBytesAroundKnownValue + *here;
  // For a scan, the local size is only a lower bound, because the upstream may have many more keys
  // in the range. So a scan's guess also uses the sizes of the answers to similar queries.
  if (!here || std::holds_alternative<const protocol::Scan*>(query)) {
    guess.is_blind = usual == 0;
    guess.awaits_similar = guess.is_blind && family != nullptr;
    if (!here) guess.bytes = guess.is_blind ? guess.bytes * guess.keys : usual;
    guess.bytes = std::max(guess.bytes, usual);
  }
  guess.may_be_large = guess.is_blind || guess.bytes > kLargestSmallAnswer ||
                       (family != nullptr && store.now() < family->large_until);
  return guess;
}

void AnswerSizes::NoteAsked(Time now, const Guess& guess) {
  if (!guess.is_blind || Find(now, guess.family) != nullptr) return;
  known_.resize(kKnownSizes);
  known_[guess.family % kKnownSizes] = {guess.family, 0, now + kSizeHoldsFor};
}

void AnswerSizes::Note(Time now, const Guess& guess, int64_t bytes) {
  const Known* const found = Find(now, guess.family);
  Known family = found != nullptr ? *found : Known{guess.family};
  if (family.bytes == 0) family.bytes = (guess.is_blind ? bytes : guess.bytes) / guess.keys;
  family.bytes =
      std::max<int64_t>(1, std::clamp(bytes / guess.keys, family.bytes / kLargestCorrection,
                                      family.bytes * kLargestCorrection));
  family.until = now + kSizeHoldsFor;
  if (bytes > kLargestSmallAnswer) family.large_until = family.until;
  known_.resize(kKnownSizes);
  known_[guess.query % kKnownSizes] = {guess.query, bytes, family.until};
  known_[guess.family % kKnownSizes] = family;
}

const AnswerSizes::Known* AnswerSizes::Find(Time now, uint64_t hash) const {
  if (known_.empty()) return nullptr;
  const Known& known = known_[hash % kKnownSizes];
  return known.hash == hash && now < known.until ? &known : nullptr;
}

}  // namespace tidemark::server
