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
constexpr size_t kWorkPerVisit = 16;
// The cost in bytes of a poll that finds no changes, chosen so that a few thousand polls fit into
// one step.
constexpr size_t kWorkPerWatch = 256;

bool IsBatch(const Query& query) { return std::holds_alternative<const BatchRead*>(query); }

bool HasItemsFor(const Query& query, const protocol::Page& page) {
  return !IsBatch(query) || page.items.size() == std::get<const BatchRead*>(query)->keys.size();
}

[[gnu::noinline]] protocol::Error BatchTooLarge(const std::string& key, const Limits& limits) {
  return {.code = protocol::ErrorCode::kPreconditionFailed,
          .text = Concat("keys: with key ", kv::Quote(key), " the answer would be larger than ",
                         limits.answer, " bytes, the limit of this cluster (",
                         NameOf(Limit::kAnswer), "): read fewer keys at once"),
          .reason = protocol::Reason::kTooLarge,
          .limit = protocol::TooLarge{Limit::kAnswer, limits.answer},
          .key = key};
}

}  // namespace

Query QueryIn(const protocol::Selection& selection) {
  return std::visit([](const auto& keys) { return Query(&keys); }, selection);
}

Query QueryIn(const ForwardRead& ask) {
  if (ask.watch) return &*ask.watch;
  return ask.scan ? QueryIn(*ask.scan) : KeyRead{&ask.key, ask.meta};
}

void SetQuery(const Query& query, ForwardRead* ask) {
  std::visit(Overloaded{[&](const KeyRead& get) {
                          ask->key = *get.key;
                          ask->meta = get.meta;
                        },
                        [&](const BatchRead* batch) { ask->scan = *batch; },
                        [&](const Scan* scan) { ask->scan = *scan; },
                        [&](const Watch* watch) { ask->watch = *watch; }},
             query);
}

raft::Level LevelFor(const Query& query) { return IsBatch(query) ? kBatchLevel : kQueryLevel; }

bool IsWithin(std::string_view prefix, const Query& query) {
  if (prefix.empty()) return true;
  const auto has = [prefix](std::string_view key) { return protocol::HasKeyPrefix(key, prefix); };
  return std::visit(
      Overloaded{
          [&](const KeyRead& get) { return has(*get.key); },
          [&](const BatchRead* batch) { return std::ranges::all_of(batch->keys, has); },
          // The keys with a given prefix are contiguous, so checking both ends of a range is
          // enough.
          [&](const Scan* scan) {
            return scan->prefix.empty() ? has(scan->start) && has(scan->end) : has(scan->prefix);
          },
          [&](const Watch* watch) { return has(watch->key.empty() ? watch->prefix : watch->key); }},
      query);
}

ChangesAfter ChangesFor(const Query& query, const ChangeHistory& history, Index present) {
  const Watch* const watch = WatchIn(query);
  if (watch == nullptr) return {};
  if (watch->since) return {&history, watch->since->index};
  return {&history, watch->from_start ? 0 : std::max(present.value(), history.horizon())};
}

// `flatten` inlines all calls, because every read passes through this function.
[[gnu::flatten]] ReadServed Evaluate(const Query& query, const StoreView& state,
                                     ChangesAfter changes, size_t* work) {
  TM_ASSERT(state.has_keys());
  const kv::Keyspace& keys = state.keyspace();
  ReadServed found;
  found.session = state.session();
  size_t visited = 0;
  const auto value = [&](const KeyRead& get) {
    const kv::Item* const item = keys.data().ItemOf(*get.key);
    if (item != nullptr) found.value.emplace(item->text());
    if (item != nullptr && get.meta) found.meta = keys.MetaOf(*item);
  };
  const auto changed = [&](const Watch* watch) {
    const auto& [history, after] = changes;
    if (after < history->horizon()) {
      found.compacted = Index(history->horizon());
    } else {
      found.changes = history->Page(*watch, after, keys, state.applied().value(), &visited);
    }
  };
  std::visit(Overloaded{value, [&](const BatchRead* batch) { found.page = keys.ReadBatch(*batch); },
                        [&](const Scan* scan) { found.page = keys.Scan(*scan); }, changed},
             query);
  if (found.page) visited = found.page->count;
  *work = visited * kWorkPerVisit + (WatchIn(query) != nullptr ? kWorkPerWatch : 0);
  return found;
}

[[gnu::flatten]] ReplyBody ReplyTo(const Query& query, ReadServed* found, protocol::Served&& served,
                                   const protocol::ReadBounds& bounds, const Limits& limits) {
  const auto value = [&](const KeyRead& get) -> ReplyBody {
    if (!found->value) {
      protocol::Error error = KeyMissing(*get.key);
      if (get.meta) error.mod_index = 0;
      if (get.is_plain) return error;
      error.served = std::move(served);
      error.bounds = bounds;
      return error;
    }
    if (get.is_plain) return protocol::ReadOk{*std::move(found->value), found->meta};
    return MakeVariant<ReplyBody>([&] {
      return protocol::RywReadOk{*std::move(found->value), std::move(served), found->meta, bounds};
    });
  };
  const auto page = [&]() -> ReplyBody {
    if (IsTooLarge(query, *found)) return BatchTooLarge(found->page->next, limits);
    return protocol::ScanOk{*std::move(found->page), *found->session, std::move(served), bounds,
                            IsBatch(query)};
  };
  const auto changed = [&](const Watch*) -> ReplyBody {
    if (found->compacted) return Compacted(served, *found->compacted);
    return protocol::ChangesOk{*std::move(found->changes), std::move(served), bounds};
  };
  return std::visit(Overloaded{value, [&](const BatchRead*) { return page(); },
                               [&](const Scan*) { return page(); }, changed},
                    query);
}

// Shortens a page to fit into one message. Its size is measured as JSON, because small items are
// several times larger in memory.
bool FitIntoMessage(ReadServed* served, const Limits& limits) {
  const size_t max_bytes = MaxPeerLineBytes(limits) / 3 * 2;
  if (!served->page) return AnswerBytes(*served) <= max_bytes;
  protocol::Page& page = *served->page;
  const auto bytes_of = [](const protocol::PageItem& item) {
    return protocol::BytesAroundItem(item.meta.has_value()) + item.key.size() + item.value.size();
  };
  size_t bytes = 0;
  for (const protocol::PageItem& item : page.items) bytes += bytes_of(item);
  // Count `page.next` too: it repeats the last key, which may be very long.
  while (bytes + page.next.size() > max_bytes && page.items.size() > 1) {
    bytes -= bytes_of(page.items.back());
    page.items.pop_back();
    page.count = page.items.size();
    page.next = page.items.back().key;
  }
  return bytes + page.next.size() <= max_bytes;
}

bool Answers(const ReadServed& served, const Query& query) {
  if (std::holds_alternative<KeyRead>(query)) return true;
  if (!served.session) return false;
  if (WatchIn(query) != nullptr) return served.changes || served.compacted;
  return served.page && (IsTooLarge(query, served) || HasItemsFor(query, *served.page));
}

bool Answers(const protocol::ScanOk& ok, const Query& query) {
  return ok.is_batch == IsBatch(query) && HasItemsFor(query, ok.page);
}

bool IsTooLarge(const Query& query, const ReadServed& found) {
  return IsBatch(query) && !found.page->next.empty();
}

}  // namespace tidemark::server
