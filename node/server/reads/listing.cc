#include "node/server/reads/listing.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "node/kv/commands/quote.h"
#include "node/server/node_view.h"
#include "node/server/sizes.h"

namespace tidemark::server {
namespace {

// To look at a key or a change takes about as long as to copy and send so many bytes.
constexpr size_t kWorkPerVisit = 16;
// The same for a request for changes that finds none, so that few thousand of them share a step.
constexpr size_t kWorkPerWatch = 256;
// A page of so few keys costs no more than the read of a long value, so it does not queue with
// scans.
constexpr size_t kSmallPage = 100;

bool HasBatchReply(const protocol::Selection& selection) {
  return std::visit(Overloaded{[](const protocol::Scan&) { return false; },
                               [](const protocol::BatchRead&) { return true; }},
                    selection);
}

bool HasItemsFor(const protocol::Selection& selection, const protocol::Page& page) {
  return std::visit(Overloaded{[&](const protocol::Scan&) { return true; },
                               [&](const protocol::BatchRead& batch) {
                                 return page.items.size() == batch.keys.size();
                               }},
                    selection);
}

}  // namespace

size_t Listing::TextBytes() const {
  if (watch) return watch->key.size() + watch->prefix.size();
  return HeldBytes(*scan);
}

raft::Level LevelFor(const protocol::Selection& selection) {
  return std::visit(Overloaded{[](const protocol::Scan&) { return kQueryLevel; },
                               [](const protocol::BatchRead&) { return kBatchLevel; }},
                    selection);
}

RequestClass ClassOf(const protocol::Selection& selection) {
  const bool is_large = std::visit(
      Overloaded{
          [](const protocol::Scan& scan) { return scan.count_only || scan.limit > kSmallPage; },
          [](const protocol::BatchRead& batch) { return batch.keys.size() > kSmallPage; }},
      selection);
  return is_large ? RequestClass::kScan : RequestClass::kRead;
}

RequestClass ClassOf(const std::optional<protocol::Selection>& scan,
                     const std::optional<protocol::Watch>& watch) {
  if (watch) return RequestClass::kChanges;
  return scan ? ClassOf(*scan) : RequestClass::kRead;
}

// A page counts as its JSON does. In memory, small items take several times as much.
bool FitIntoMessage(ReadServed* served, const Limits& limits) {
  const size_t max_bytes = MaxPeerLineBytes(limits) / 3 * 2;
  if (!served->page) return AnswerBytes(*served) <= max_bytes;
  protocol::Page& page = *served->page;
  const auto bytes_of = [](const protocol::PageItem& item) {
    return protocol::BytesAroundItem(item.meta.has_value()) + item.key.size() + item.value.size();
  };
  size_t bytes = 0;
  for (const protocol::PageItem& item : page.items) bytes += bytes_of(item);
  // `next` repeats the last key, which may be very long.
  while (bytes + page.next.size() > max_bytes && page.items.size() > 1) {
    bytes -= bytes_of(page.items.back());
    page.items.pop_back();
    page.count = page.items.size();
    page.next = page.items.back().key;
  }
  return bytes + page.next.size() <= max_bytes;
}

bool Answers(const ReadServed& served, const Listing& listing) {
  if (!served.session) return false;
  if (!listing.scan) return served.changes || served.compacted;
  return served.page &&
         (IsTooLarge(*listing.scan, *served.page) || HasItemsFor(*listing.scan, *served.page));
}

bool Answers(const protocol::ScanOk& ok, const protocol::Selection& selection) {
  return ok.is_batch == HasBatchReply(selection) && HasItemsFor(selection, ok.page);
}

bool IsTooLarge(const protocol::Selection& selection, const protocol::Page& page) {
  return std::visit(Overloaded{[&](const protocol::Scan&) { return false; },
                               [&](const protocol::BatchRead&) { return !page.next.empty(); }},
                    selection);
}

protocol::ReplyBody ScanReply(const protocol::Selection& selection, ReadServed&& found,
                              protocol::Served&& served, const protocol::ReadBounds& bounds,
                              const Limits& limits) {
  if (!IsTooLarge(selection, *found.page)) {
    return protocol::ScanOk{*std::move(found.page), *found.session, std::move(served), bounds,
                            HasBatchReply(selection)};
  }
  return protocol::Error{.code = protocol::ErrorCode::kPreconditionFailed,
                         .text = Concat("keys: with key ", kv::Quote(found.page->next),
                                        " the answer would be larger than ", limits.answer,
                                        " bytes, the limit of this cluster (",
                                        NameOf(Limit::kAnswer), "): read fewer keys at once"),
                         .reason = protocol::Reason::kTooLarge,
                         .limit = protocol::TooLarge{Limit::kAnswer, limits.answer},
                         .key = std::move(found.page->next)};
}

ReadServed ListKeys(const StoreView& node, const protocol::Selection& selection, size_t* work) {
  ReadServed served{.session = node.session()};
  served.page = std::visit(
      Overloaded{
          [&](const protocol::Scan& scan) { return node.keyspace().Scan(scan); },
          [&](const protocol::BatchRead& batch) { return node.keyspace().ReadBatch(batch); }},
      selection);
  *work = served.page->count * kWorkPerVisit;
  return served;
}

ReadServed ListChanges(const StoreView& node, const ChangeHistory& history,
                       const protocol::Watch& watch, Index now, size_t* work) {
  ReadServed served{.session = node.session()};
  protocol::LogIndex after = watch.from_start ? 0 : std::max(now.value(), history.horizon());
  if (watch.since) after = watch.since->index;
  size_t visited = 0;
  if (after < history.horizon()) {
    served.compacted = Index(history.horizon());
  } else {
    served.changes = history.Page(watch, after, node.keyspace(), node.applied().value(), &visited);
  }
  *work = kWorkPerWatch + visited * kWorkPerVisit;
  return served;
}

}  // namespace tidemark::server
