#include "node/server/reads/query.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/in_place.h"
#include "node/kv/commands/abbreviate.h"
#include "node/server/refusals.h"
#include "node/server/replies.h"
#include "node/server/sizes.h"
#include "protocol/key_order.h"

namespace tidemark::server {

using protocol::BatchRead;
using protocol::ReplyBody;
using protocol::Scan;
using protocol::Watch;

namespace {

// Looking at a key or a change takes about as long as copying and sending this many bytes.
constexpr size_t kWorkBytesPerVisit = 16;
// The cost in bytes of a poll that finds no changes, chosen so that a few thousand polls fit into
// one step.
constexpr size_t kWorkBytesPerWatch = 256;

bool IsBatch(const Query& query) { return std::holds_alternative<const BatchRead*>(query); }

bool HasItemsFor(const Query& query, const protocol::Page& page) {
  return !IsBatch(query) || page.items.size() == std::get<const BatchRead*>(query)->keys.size();
}

[[gnu::noinline]] protocol::Error BatchTooLargeError(const std::string& key, const Limits& limits) {
  return {
      .code = protocol::ErrorCode::kPreconditionFailed,
      .text = Concat("keys: with key ", kv::Abbreviate(key), " the answer would be larger than ",
                     limits.answer_bytes, " bytes, the limit of this cluster (",
                     NameOf(Limit::kAnswer), "): read fewer keys at once"),
      .reason = protocol::Reason::kTooLarge,
      .limit = protocol::TooLarge{Limit::kAnswer, limits.answer_bytes},
      .key = key};
}

}  // namespace

Query QueryIn(const protocol::KeySelection& selection) {
  return std::visit([](const auto& keys) { return Query(&keys); }, selection);
}

Query QueryIn(const ForwardRead& request) {
  if (request.watch) return &*request.watch;
  return request.scan ? QueryIn(*request.scan) : KeyRead{&request.key, request.meta};
}

void SetQuery(const Query& query, ForwardRead* request) {
  std::visit(Overloaded{[&](const KeyRead& key_read) {
                          request->key = *key_read.key;
                          request->meta = key_read.meta;
                        },
                        [&](const BatchRead* batch) { request->scan = *batch; },
                        [&](const Scan* scan) { request->scan = *scan; },
                        [&](const Watch* watch) { request->watch = *watch; }},
             query);
}

raft::FeatureLevel RequiredLevel(const Query& query) {
  return IsBatch(query) ? kBatchReadLevel : kQueryFeatureLevel;
}

bool IsWithinPrefix(std::string_view prefix, const Query& query) {
  if (prefix.empty()) return true;
  const auto has_prefix = [prefix](std::string_view key) {
    return protocol::HasKeyPrefix(key, prefix);
  };
  return std::visit(Overloaded{[&](const KeyRead& key_read) { return has_prefix(*key_read.key); },
                               [&](const BatchRead* batch) {
                                 return std::ranges::all_of(batch->keys, has_prefix);
                               },
                               // The keys with a given prefix are contiguous, so checking both ends
                               // of a range is enough.
                               [&](const Scan* scan) {
                                 return scan->prefix.empty()
                                            ? has_prefix(scan->start) && has_prefix(scan->end)
                                            : has_prefix(scan->prefix);
                               },
                               [&](const Watch* watch) {
                                 return has_prefix(watch->key.empty() ? watch->prefix : watch->key);
                               }},
                    query);
}

ChangeCursor ChangeCursorFor(const Query& query, const ChangeHistory& history,
                             Index current_index) {
  const Watch* const watch = WatchIn(query);
  if (watch == nullptr) return {};
  if (watch->since) return {&history, watch->since->index};
  return {&history,
          watch->from_start ? 0 : std::max(current_index.value(), history.compacted_index())};
}

// `flatten` inlines all calls, because every read passes through this function.
[[gnu::flatten]] ReadAnswer EvaluateQuery(const Query& query, const StoreView& store,
                                          ChangeCursor cursor, size_t* work_bytes) {
  TM_ASSERT(store.has_keys());
  const kv::Keyspace& keyspace = store.keyspace();
  ReadAnswer answer;
  answer.session = store.session_token();
  size_t visited_count = 0;
  const auto read_key = [&](const KeyRead& key_read) {
    const kv::Item* const item = keyspace.data().FindItem(*key_read.key);
    if (item != nullptr) answer.value.emplace(item->value());
    if (item != nullptr && key_read.meta) answer.meta = keyspace.MetaOf(*item);
  };
  const auto read_changes = [&](const Watch* watch) {
    const auto& [history, after_index] = cursor;
    if (after_index < history->compacted_index()) {
      answer.compacted_index = Index(history->compacted_index());
    } else {
      answer.changes = history->ReadPage(*watch, after_index, keyspace,
                                         store.applied_index().value(), &visited_count);
    }
  };
  std::visit(
      Overloaded{read_key,
                 [&](const BatchRead* batch) { answer.page = keyspace.ReadBatch(*batch); },
                 [&](const Scan* scan) { answer.page = keyspace.Scan(*scan); }, read_changes},
      query);
  if (answer.page) visited_count = answer.page->count;
  *work_bytes =
      visited_count * kWorkBytesPerVisit + (WatchIn(query) != nullptr ? kWorkBytesPerWatch : 0);
  return answer;
}

[[gnu::flatten]] ReplyBody MakeQueryReply(const Query& query, ReadAnswer* answer,
                                          protocol::ServedByNode&& served_by,
                                          const protocol::ReadBounds& bounds,
                                          const Limits& limits) {
  const auto key_reply = [&](const KeyRead& key_read) -> ReplyBody {
    if (!answer->value) {
      protocol::Error error = KeyMissingError(*key_read.key);
      if (key_read.meta) error.mod_index = 0;
      if (key_read.is_plain_read) return error;
      error.served = std::move(served_by);
      error.bounds = bounds;
      return error;
    }
    if (key_read.is_plain_read) return protocol::ReadOk{*std::move(answer->value), answer->meta};
    return MakeVariant<ReplyBody>([&] {
      return protocol::RywReadOk{*std::move(answer->value), std::move(served_by), answer->meta,
                                 bounds};
    });
  };
  const auto page_reply = [&]() -> ReplyBody {
    if (IsTruncatedBatch(query, *answer)) return BatchTooLargeError(answer->page->next_key, limits);
    return protocol::ScanOk{*std::move(answer->page), *answer->session, std::move(served_by),
                            bounds, IsBatch(query)};
  };
  const auto changes_reply = [&](const Watch*) -> ReplyBody {
    if (answer->compacted_index) return CompactedError(served_by, *answer->compacted_index);
    return protocol::ChangesOk{*std::move(answer->changes), std::move(served_by), bounds};
  };
  return std::visit(Overloaded{key_reply, [&](const BatchRead*) { return page_reply(); },
                               [&](const Scan*) { return page_reply(); }, changes_reply},
                    query);
}

// Shortens a page to fit into one message. Its size is measured as JSON, because small items are
// several times larger in memory.
bool FitIntoMessage(ReadAnswer* answer, const Limits& limits) {
  const size_t max_bytes = MaxPeerLineBytes(limits) / 3 * 2;
  if (!answer->page) return ReplyBytes(*answer) <= max_bytes;
  protocol::Page& page = *answer->page;
  const auto bytes_of = [](const protocol::PageItem& item) {
    return protocol::ItemOverheadBytes(item.meta.has_value()) + item.key.size() + item.value.size();
  };
  size_t bytes = 0;
  for (const protocol::PageItem& item : page.items) bytes += bytes_of(item);
  // Count `page.next_key` too: it repeats the last key, which may be very long.
  while (bytes + page.next_key.size() > max_bytes && page.items.size() > 1) {
    bytes -= bytes_of(page.items.back());
    page.items.pop_back();
    page.count = page.items.size();
    page.next_key = page.items.back().key;
  }
  return bytes + page.next_key.size() <= max_bytes;
}

bool IsValidAnswer(const ReadAnswer& answer, const Query& query) {
  if (std::holds_alternative<KeyRead>(query)) return true;
  if (!answer.session) return false;
  if (WatchIn(query) != nullptr) return answer.changes || answer.compacted_index;
  return answer.page && (IsTruncatedBatch(query, answer) || HasItemsFor(query, *answer.page));
}

bool IsValidAnswer(const protocol::ScanOk& scan_reply, const Query& query) {
  return scan_reply.is_batch == IsBatch(query) && HasItemsFor(query, scan_reply.page);
}

bool IsTruncatedBatch(const Query& query, const ReadAnswer& answer) {
  return IsBatch(query) && !answer.page->next_key.empty();
}

}  // namespace tidemark::server
