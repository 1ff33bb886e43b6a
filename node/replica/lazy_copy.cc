#include "node/replica/lazy_copy.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"
#include "common/base/overloaded.h"
#include "common/text/one_line.h"
#include "node/server/sizes.h"
#include "protocol/key_order.h"

namespace tidemark::replica {
namespace {

constexpr size_t kMaxListedReads = 100;

bool ScanIncludesKey(const protocol::Scan& scan, const std::string& key) {
  using protocol::KeyLess;
  return (scan.prefix.empty() || protocol::HasKeyPrefix(key, scan.prefix)) &&
         (scan.start.empty() || !KeyLess(key, scan.start)) &&
         (scan.end.empty() || KeyLess(key, scan.end)) &&
         (scan.after.empty() ||
          (scan.reverse ? KeyLess(key, scan.after) : KeyLess(scan.after, key)));
}

bool SelectionIncludesKey(const protocol::KeySelection& selection, const std::string& key) {
  return std::visit(
      Overloaded{[&](const protocol::Scan& scan) { return ScanIncludesKey(scan, key); },
                 [&](const protocol::BatchRead& batch) {
                   return std::ranges::count(batch.keys, key) > 0;
                 }},
      selection);
}

template <typename Entry>
std::vector<Entry> TakeUpTo(protocol::LogIndex index, std::vector<Entry>* entries) {
  const auto end = std::ranges::upper_bound(*entries, index, {}, &Entry::index);
  std::vector<Entry> taken(std::make_move_iterator(entries->begin()), std::make_move_iterator(end));
  entries->erase(entries->begin(), end);
  return taken;
}

}  // namespace

std::string LazyReport::ToText(const NodeId& replica) const {
  std::string text =
      Concat("Outdated reads at the lazy replica ", replica, ": ", outdated_count, "\n");
  for (const OutdatedRead& read : latest_reads) {
    ConcatTo(&text, "  ", read.key, " was read with ",
             read.min_index ? Concat("a token of index ", read.min_index.value())
                            : std::string("the token new (index 0)"),
             ", and missed the write at index ", read.missed_index, "\n");
  }
  if (expired_count > 0) {
    ConcatTo(&text,
             "Reads of expired keys, which stay until the replica catches up: ", expired_count,
             "\n");
  }
  return Concat(text, "Reads without a token, which are correct but cost a trip to the leader: ",
                without_token_count, "\n");
}

void LazyCopy::ResetTo(const LocalCopy* current) {
  current_copy_ = current;
  lagging_copy_ = current == nullptr ? nullptr : current->Clone();
  view_.set_keyspace(lagging_copy_.get());
  view_.set_applied_index(Index(current == nullptr ? 0 : current->position()->index));
  queue_.clear();
  queued_bytes_ = 0;
  fresh_as_of_.reset();
}

// Queues `page`, so that reads keep seeing the older state. If the age of that state is unknown,
// applies `page` at once, because the state could not meet any staleness bound.
void LazyCopy::EnqueuePage(const protocol::FeedOk& page) {
  const size_t bytes = sizeof(QueuedPage) + server::ReplyBytes(protocol::ReplyBody(page));
  queue_.push_back({page, fresh_as_of_.value_or(Time()), bytes});
  queued_bytes_ += bytes;
  ApplyUpTo(fresh_as_of_ ? applied_index().value() : page.position.index);
  while (queued_bytes_ > max_queued_bytes_) ApplyUpTo(queue_.front().page.position.index);
}

// Applies the queued changes up to `index`. A whole page cannot fail to apply, because the
// replica's current copy has already accepted it.
void LazyCopy::ApplyUpTo(protocol::LogIndex index) {
  for (; !queue_.empty() && queue_.front().page.position.index <= index; queue_.pop_front()) {
    TM_ASSERT(lagging_copy_->Apply(queue_.front().page, nullptr).ok());
    queued_bytes_ -= queue_.front().bytes;
  }
  if (lagging_copy_->position()->index < index) {
    protocol::FeedOk& remainder = queue_.front().page;
    protocol::FeedOk first_part{.after_index = std::exchange(remainder.after_index, index),
                                .position = current_copy_->history().TokenAt(index),
                                .changes = TakeUpTo(index, &remainder.changes),
                                .ticks = TakeUpTo(index, &remainder.ticks),
                                .header = remainder.header};
    // Apply the first part of the page. That can fail if the upstream sent contradictory lists of
    // terms. In that case, reset to the replica's up-to-date data.
    if (!lagging_copy_->Apply(first_part, nullptr).ok()) return ResetTo(current_copy_);
  }
  view_.set_applied_index(Index(lagging_copy_->position()->index));
}

const server::StoreView* LazyCopy::StateForRead(const protocol::RequestBody& read, Index min_index,
                                                std::optional<Time> min_fresh_as_of) {
  const auto first_unapplied = std::ranges::find_if(queue_, [min_index](const QueuedPage& queued) {
    return queued.page.position.index > min_index.value();
  });
  if (first_unapplied != queue_.end() && first_unapplied->fresh_as_of < min_fresh_as_of) {
    return nullptr;
  }
  ApplyUpTo(min_index.value());
  RecordIfOutdated(read, min_index);
  return &view_;
}

void LazyCopy::RecordIfOutdated(const protocol::RequestBody& read, Index min_index) {
  const auto* const scan = std::get_if<protocol::ScanRequest>(&read);
  const protocol::FeedChange* missed_change = nullptr;
  bool has_expired = false;
  for (const QueuedPage& queued : queue_) {
    for (const protocol::FeedChange& change : queued.page.changes) {
      if (scan != nullptr ? SelectionIncludesKey(scan->selection, change.key)
                          : change.key == std::get<protocol::RywReadRequest>(read).key) {
        if (change.kind == protocol::Change::Kind::kExpire) {
          has_expired = true;
        } else {
          missed_change = &change;
        }
      }
    }
  }
  if (missed_change == nullptr) {
    report_.expired_count += has_expired ? 1 : 0;
    return;
  }
  ++report_.outdated_count;
  report_.latest_reads.push_back(
      {OneLine(missed_change->key, 200), min_index, missed_change->index});
  if (report_.latest_reads.size() > kMaxListedReads) report_.latest_reads.pop_front();
}

}  // namespace tidemark::replica
