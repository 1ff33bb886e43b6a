#include "node/net/http/cursor.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/parse_number.h"
#include "common/base/siphash.h"
#include "common/base/utf8.h"
#include "common/json/json.h"
#include "common/json/scan.h"
#include "node/net/http/header_values.h"
#include "node/net/http/translation.h"
#include "protocol/key_order.h"

namespace tidemark::http {
namespace {

// How many bytes of a string key, beyond the scan's prefix, a cursor keeps. URL escaping can triple
// them.
constexpr size_t kCursorKeyBytes = 400;
constexpr size_t kMinKeyBytesForCursor = kCursorKeyBytes + 100;
constexpr uint64_t kKeysPerSearch = 100;

uint64_t HashOfKey(std::string_view key) { return SipHash24(SipKey(), key); }

// A parsed cursor. Its text form is HASH.LENGTH.BEGINNING.
struct Cursor {
  uint64_t key_hash = 0;
  size_t key_length = 0;   // length of the key's canonical JSON
  std::string key_prefix;  // a string key's prefix, as JSON; empty for other keys

  bool MatchesKey(std::string_view key) const {
    return key.size() == key_length && HashOfKey(key) == key_hash;
  }
  // Returns whether `key` could be the cursor's key: a string key must have the same beginning, and
  // any other key the same length. All such keys are adjacent (protocol/key_order.h).
  bool CouldMatchKey(std::string_view key) const {
    return key_prefix.empty() ? !protocol::IsStringKey(key) && key.size() == key_length
                              : protocol::HasKeyPrefix(key, key_prefix);
  }
  // Returns a lower bound for the keys that match CouldMatchKey(). Non-string keys sort by length,
  // then by bytes.
  std::string FirstPossibleMatch() const {
    return key_prefix.empty() ? Concat("-0.", std::string(key_length - 3, '0')) : key_prefix;
  }
};

std::optional<Cursor> ParseCursor(std::string_view text, uint64_t max_length) {
  const std::optional hash = ParseNumber<decltype(Cursor::key_hash)>(TakeUntil('.', &text));
  const std::optional length = ParseNumber<decltype(Cursor::key_length)>(TakeUntil('.', &text));
  if (!hash || !length || *length < kMinKeyBytesForCursor) return std::nullopt;
  Cursor cursor{.key_hash = *hash, .key_length = *length};
  if (text.empty()) return cursor.key_length <= max_length ? std::optional(cursor) : std::nullopt;
  json::AppendQuoted(text, &cursor.key_prefix);
  return cursor;
}

class CursorSearch : public std::enable_shared_from_this<CursorSearch> {
 public:
  CursorSearch(Cursor cursor, protocol::ClientRequest request, Exchange::ReplyCallback on_reply)
      : cursor_(std::move(cursor)), request_(std::move(request)), on_reply_(std::move(on_reply)) {}

  void Start(Exchange* exchange) {
    std::string lower_bound = cursor_.FirstPossibleMatch();
    if (cursor_.MatchesKey(lower_bound)) return ContinueAfter(std::move(lower_bound), exchange);
    Search(std::move(lower_bound), exchange);
  }

 private:
  static protocol::Scan& ScanOf(protocol::ClientRequest* request) {
    return std::get<protocol::Scan>(std::get<protocol::ScanRequest>(request->body).selection);
  }

  // Scans the keys after `after` for the cursor's key. Stays within the request's range, which may
  // be all that the client may read.
  void Search(std::string after, Exchange* exchange) {
    protocol::ClientRequest search = request_;
    const protocol::Scan& range = ScanOf(&request_);
    ScanOf(&search) = {.prefix = range.prefix,
                       .start = range.start,
                       .end = range.end,
                       .after = std::move(after),
                       .limit = kKeysPerSearch,
                       .keys_only = true};
    exchange->Submit(std::move(search),
                     [self = shared_from_this()](protocol::Reply&& reply, Exchange* resumed) {
                       self->HandleSearchReply(std::move(reply), resumed);
                     });
  }

  void HandleSearchReply(protocol::Reply reply, Exchange* exchange) {
    if (RespondIfError(&reply, exchange)) return;
    protocol::Page& page = std::get<protocol::ScanOk>(reply.body).page;
    for (protocol::PageItem& item : page.items) {
      if (!cursor_.CouldMatchKey(item.key)) {
        return ContinueWithAllCandidates(std::move(item.key), exchange);
      }
      if (cursor_.MatchesKey(item.key)) return ContinueAfter(std::move(item.key), exchange);
    }
    if (page.next_key.empty()) return ContinueWithAllCandidates("", exchange);
    Search(std::move(page.next_key), exchange);
  }

  // Called if the cursor's key was deleted. Continues the scan with all keys that match
  // CouldMatchKey(), so that none is skipped. `next_key` is the first key after them, or empty.
  void ContinueWithAllCandidates(std::string next_key, Exchange* exchange) {
    ContinueAfter(ScanOf(&request_).reverse ? std::move(next_key) : cursor_.FirstPossibleMatch(),
                  exchange);
  }

  void ContinueAfter(std::string key, Exchange* exchange) {
    ScanOf(&request_).after = std::move(key);
    exchange->Submit(std::move(request_), std::move(on_reply_));
  }

  const Cursor cursor_;
  protocol::ClientRequest request_;
  Exchange::ReplyCallback on_reply_;
};

}  // namespace

std::optional<std::string> MakeCursor(std::string_view key, std::string_view prefix) {
  std::string cursor = Concat(HashOfKey(key), ".", key.size(), ".");
  if (!protocol::IsStringKey(key)) {
    return key.size() < kMinKeyBytesForCursor ? std::nullopt : std::optional(cursor);
  }
  const std::optional<json::JsonScan> scan = json::ScanJson(key, /*max_depth=*/1);
  TM_ASSERT(scan.has_value());
  const std::string_view text = scan->root().string_value();
  if (text.size() < prefix.size() + kMinKeyBytesForCursor) return std::nullopt;
  return cursor.append(text.substr(0, BoundaryAtOrAfter(text, prefix.size() + kCursorKeyBytes)));
}

void ScanAfterCursor(std::string_view cursor, protocol::ClientRequest request,
                     Exchange::ReplyCallback on_reply, Exchange* exchange) {
  std::optional<Cursor> parsed = ParseCursor(cursor, exchange->max_line_bytes());
  if (!parsed) {
    return exchange->Fail(
        Malformed(Concat("cursor: expected the cursor of a page, got ", QuotedExcerpt(cursor))));
  }
  std::make_shared<CursorSearch>(*std::move(parsed), std::move(request), std::move(on_reply))
      ->Start(exchange);
}

}  // namespace tidemark::http
