#include "node/server/reads/answer_sizes.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include "common/base/hash.h"
#include "node/server/sizes.h"

namespace tidemark::server {
namespace {

// Beside AnswerBytes: the header of a frame, or the fields of a line of JSON.
constexpr int64_t kBytesAroundFrame = 64;
constexpr int64_t kBytesAroundLine = 150;
constexpr int64_t kBytesAroundKnownValue = 200;
constexpr int64_t kFirstGuessForKey = 8 << 10;
constexpr int64_t kFirstGuessForKeyOfBatch = 2 << 10;
constexpr int64_t kFirstGuessForPage = 128 << 10;
// One answer moves the guess for similar queries by at most this factor, so that an outlier does
// not make them all count as large.
constexpr int64_t kLargestCorrection = 4;
constexpr size_t kKnownSizes = 2'048;
constexpr Duration kSizeHoldsFor = Duration::Millis(30'000);
constexpr size_t kHashedBytes = 256;

// AnswerBytes counts the memory of an item, which is more than its JSON.
int64_t OvercountOf(const protocol::Page& page) {
  return static_cast<int64_t>(page.items.size() *
                              (sizeof(protocol::PageItem) - protocol::BytesAroundItem(false)));
}

uint64_t HashText(uint64_t hash, std::string_view text) {
  for (const char c : text.substr(0, kHashedBytes))
    hash = HashStep(hash, static_cast<unsigned char>(c));
  return HashStep(hash, text.size());
}

// Such as `"user` of the key `"user/17"`.
std::string_view FirstWord(std::string_view key) {
  const auto is_letter = [](char c) { return (c | ' ') >= 'a' && (c | ' ') <= 'z'; };
  size_t end = std::min<size_t>(1, key.size());
  while (end < key.size() && is_letter(key[end])) ++end;
  return key.substr(0, end);
}

// The hashes, and the guess for a query that is like no other.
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
                       of(kFirstGuessForKeyOfBatch, 0, batch->keys.front(), batch->keys.back());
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

}  // namespace

AnswerSize SizeOnLink(const ReadServed& served) {
  return {kBytesAroundFrame + static_cast<int64_t>(AnswerBytes(served)) -
              (served.page ? OvercountOf(*served.page) : 0),
          served.changes ? std::ssize(served.changes->changes) : 0};
}

AnswerSize SizeOnLink(const protocol::ReplyBody& reply) {
  const auto* const scanned = std::get_if<protocol::ScanOk>(&reply);
  const auto* const changed = std::get_if<protocol::ChangesOk>(&reply);
  return {kBytesAroundLine + static_cast<int64_t>(AnswerBytes(reply)) -
              (scanned != nullptr ? OvercountOf(scanned->page) : 0),
          changed != nullptr ? std::ssize(changed->page.changes) : 0,
          std::holds_alternative<protocol::Error>(reply)};
}

AnswerSizes::Guess AnswerSizes::GuessFor(const Query& query, const StoreView& store) const {
  Guess guess = FirstGuess(query);
  const auto* const get = std::get_if<KeyRead>(&query);
  if (const std::optional<int64_t> same = Find(store.now(), guess.query)) {
    guess.bytes = *same;
  } else if (const auto value = get ? store.keyspace().data().Get(*get->key) : std::nullopt) {
    guess.bytes = kBytesAroundKnownValue + std::ssize(*value);
  } else {
    guess.bytes = Find(store.now(), guess.family).value_or(guess.bytes) * guess.keys;
  }
  return guess;
}

void AnswerSizes::Note(Time now, const Guess& guess, int64_t bytes) {
  const int64_t usual = Find(now, guess.family).value_or(guess.bytes / guess.keys);
  const int64_t corrected =
      std::clamp(bytes / guess.keys, usual / kLargestCorrection, usual * kLargestCorrection);
  known_.resize(kKnownSizes);
  known_[guess.query % kKnownSizes] = {guess.query, bytes, now + kSizeHoldsFor};
  known_[guess.family % kKnownSizes] = {guess.family, std::max<int64_t>(corrected, 1),
                                        now + kSizeHoldsFor};
}

std::optional<int64_t> AnswerSizes::Find(Time now, uint64_t hash) const {
  if (known_.empty()) return std::nullopt;
  const Known& known = known_[hash % kKnownSizes];
  return known.hash == hash && now < known.until ? std::optional(known.bytes) : std::nullopt;
}

}  // namespace tidemark::server
