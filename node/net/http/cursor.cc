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
constexpr size_t kKeptBytes = 400;
constexpr size_t kShortestKey = kKeptBytes + 100;
constexpr uint64_t kKeysPerSearch = 100;

uint64_t HashOfKey(std::string_view key) { return SipHash24(SipKey(), key); }

// A parsed cursor. Its text form is HASH.LENGTH.BEGINNING.
struct Cursor {
  uint64_t hash = 0;
  size_t length = 0;      // length of the key's canonical JSON
  std::string beginning;  // a string key's prefix, as JSON; empty for other keys

  bool Names(std::string_view key) const { return key.size() == length && HashOfKey(key) == hash; }
  // Returns whether `key` could be the cursor's key: a string key must have the same beginning, and
  // any other key the same length. All such keys are adjacent (protocol/key_order.h).
  bool IsAlike(std::string_view key) const {
    return beginning.empty() ? !protocol::IsStringKey(key) && key.size() == length
                             : protocol::HasKeyPrefix(key, beginning);
  }
  // Returns a lower bound for the keys that match IsAlike(). Non-string keys sort by length, then
  // by bytes.
  std::string FirstAlike() const {
    return beginning.empty() ? Concat("-0.", std::string(length - 3, '0')) : beginning;
  }
};

std::optional<Cursor> ParseCursor(std::string_view text, uint64_t max_length) {
  const std::optional hash = ParseNumber<decltype(Cursor::hash)>(TakeUntil('.', &text));
  const std::optional length = ParseNumber<decltype(Cursor::length)>(TakeUntil('.', &text));
  if (!hash || !length || *length < kShortestKey) return std::nullopt;
  Cursor cursor{.hash = *hash, .length = *length};
  if (text.empty()) return cursor.length <= max_length ? std::optional(cursor) : std::nullopt;
  json::AppendQuoted(text, &cursor.beginning);
  return cursor;
}

class CursorSearch : public std::enable_shared_from_this<CursorSearch> {
 public:
  CursorSearch(Cursor cursor, protocol::ClientRequest request, Exchange::OnReply then)
      : cursor_(std::move(cursor)), request_(std::move(request)), then_(std::move(then)) {}

  void Start(Exchange* exchange) {
    std::string first = cursor_.FirstAlike();
    if (cursor_.Names(first)) return ContinueAfter(std::move(first), exchange);
    Search(std::move(first), exchange);
  }

 private:
  static protocol::Scan& ScanOf(protocol::ClientRequest* request) {
    return std::get<protocol::Scan>(std::get<protocol::ScanRequest>(request->body).scan);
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
    exchange->Ask(std::move(search),
                  [self = shared_from_this()](protocol::Reply&& reply, Exchange* again) {
                    self->Examine(std::move(reply), again);
                  });
  }

  void Examine(protocol::Reply reply, Exchange* exchange) {
    if (RespondIfError(&reply, exchange)) return;
    protocol::Page& page = std::get<protocol::ScanOk>(reply.body).page;
    for (protocol::PageItem& item : page.items) {
      if (!cursor_.IsAlike(item.key)) return ContinueWithAllAlike(std::move(item.key), exchange);
      if (cursor_.Names(item.key)) return ContinueAfter(std::move(item.key), exchange);
    }
    if (page.next.empty()) return ContinueWithAllAlike("", exchange);
    Search(std::move(page.next), exchange);
  }

  // Called if the cursor's key was deleted. Continues the scan with all keys that match IsAlike(),
  // so that none is skipped. `above` is the first key after them, or empty.
  void ContinueWithAllAlike(std::string above, Exchange* exchange) {
    ContinueAfter(ScanOf(&request_).reverse ? std::move(above) : cursor_.FirstAlike(), exchange);
  }

  void ContinueAfter(std::string key, Exchange* exchange) {
    ScanOf(&request_).after = std::move(key);
    exchange->Ask(std::move(request_), std::move(then_));
  }

  const Cursor cursor_;
  protocol::ClientRequest request_;
  Exchange::OnReply then_;
};

}  // namespace

std::optional<std::string> CursorFor(std::string_view key, std::string_view prefix) {
  std::string cursor = Concat(HashOfKey(key), ".", key.size(), ".");
  if (!protocol::IsStringKey(key))
    return key.size() < kShortestKey ? std::nullopt : std::optional(cursor);
  const std::optional<json::JsonScan> scan = json::ScanJson(key, /*max_depth=*/1);
  TM_ASSERT(scan.has_value());
  const std::string_view text = scan->root().string_value();
  if (text.size() < prefix.size() + kShortestKey) return std::nullopt;
  return cursor.append(text.substr(0, BoundaryAtOrAfter(text, prefix.size() + kKeptBytes)));
}

void AskAfterCursor(std::string_view cursor, protocol::ClientRequest request,
                    Exchange::OnReply then, Exchange* exchange) {
  std::optional<Cursor> parsed = ParseCursor(cursor, exchange->max_line_bytes());
  if (!parsed) {
    return exchange->Fail(
        Malformed(Concat("cursor: expected the cursor of a page, got ", Excerpt(cursor))));
  }
  std::make_shared<CursorSearch>(*std::move(parsed), std::move(request), std::move(then))
      ->Start(exchange);
}

}  // namespace tidemark::http
