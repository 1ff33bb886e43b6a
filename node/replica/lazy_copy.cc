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

bool ScanSelects(const protocol::Scan& scan, const std::string& key) {
  using protocol::KeyLess;
  return (scan.prefix.empty() || protocol::HasKeyPrefix(key, scan.prefix)) &&
         (scan.start.empty() || !KeyLess(key, scan.start)) &&
         (scan.end.empty() || KeyLess(key, scan.end)) &&
         (scan.after.empty() ||
          (scan.reverse ? KeyLess(key, scan.after) : KeyLess(scan.after, key)));
}

bool IsSelected(const protocol::Selection& selection, const std::string& key) {
  return std::visit(Overloaded{[&](const protocol::Scan& scan) { return ScanSelects(scan, key); },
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
  std::string text = Concat("Outdated reads at the lazy replica ", replica, ": ", outdated, "\n");
  for (const OutdatedRead& read : latest) {
    ConcatTo(&text, "  ", read.key, " was read with ",
             read.need ? Concat("a token of index ", read.need.value())
                       : std::string("the token new (index 0)"),
             ", and missed the write at index ", read.missed, "\n");
  }
  if (expired > 0) {
    ConcatTo(&text, "Reads of expired keys, which stay until the replica catches up: ", expired,
             "\n");
  }
  return Concat(text, "Reads without a token, which are correct but cost a trip to the leader: ",
                without_token, "\n");
}

void LazyCopy::Follow(const Copy* current) {
  current_ = current;
  copy_ = current == nullptr ? nullptr : current->Clone();
  view_.set_keyspace(copy_.get());
  view_.set_applied(Index(current == nullptr ? 0 : current->position()->index));
  queue_.clear();
  queued_bytes_ = 0;
  fresh_as_of_.reset();
}

// Queues `page`, so that reads keep seeing the older state. If the age of that state is unknown,
// applies `page` at once, because the state could not meet any staleness bound.
void LazyCopy::Queue(const protocol::FeedOk& page) {
  const size_t bytes = sizeof(Queued) + server::AnswerBytes(protocol::ReplyBody(page));
  queue_.push_back({page, fresh_as_of_.value_or(Time()), bytes});
  queued_bytes_ += bytes;
  ApplyUpTo(fresh_as_of_ ? applied().value() : page.position.index);
  while (queued_bytes_ > max_queued_bytes_) ApplyUpTo(queue_.front().page.position.index);
}

// Applies the queued changes up to `index`. A whole page cannot fail to apply, because the
// replica's current copy has already accepted it.
void LazyCopy::ApplyUpTo(protocol::LogIndex index) {
  for (; !queue_.empty() && queue_.front().page.position.index <= index; queue_.pop_front()) {
    TM_ASSERT(copy_->Apply(queue_.front().page, nullptr).ok());
    queued_bytes_ -= queue_.front().bytes;
  }
  if (copy_->position()->index < index) {
    protocol::FeedOk& rest = queue_.front().page;
    protocol::FeedOk part{.after = std::exchange(rest.after, index),
                          .position = current_->history().At(index),
                          .changes = TakeUpTo(index, &rest.changes),
                          .ticks = TakeUpTo(index, &rest.ticks),
                          .header = rest.header};
    // Apply the first part of the page. That can fail if the upstream sent contradictory lists of
    // terms. In that case, reset to the replica's up-to-date data.
    if (!copy_->Apply(part, nullptr).ok()) return Follow(current_);
  }
  view_.set_applied(Index(copy_->position()->index));
}

const server::StoreView* LazyCopy::StateFor(const protocol::RequestBody& read, Index need,
                                            std::optional<Time> oldest) {
  const auto next = std::ranges::find_if(
      queue_, [need](const Queued& one) { return one.page.position.index > need.value(); });
  if (next != queue_.end() && next->fresh_as_of < oldest) return nullptr;
  ApplyUpTo(need.value());
  NoteIfOutdated(read, need);
  return &view_;
}

void LazyCopy::NoteIfOutdated(const protocol::RequestBody& read, Index need) {
  const auto* const scan = std::get_if<protocol::ScanRequest>(&read);
  const protocol::FeedChange* missed = nullptr;
  bool has_expired = false;
  for (const Queued& queued : queue_) {
    for (const protocol::FeedChange& change : queued.page.changes) {
      if (scan != nullptr ? IsSelected(scan->scan, change.key)
                          : change.key == std::get<protocol::RywReadRequest>(read).key) {
        if (change.kind == protocol::Change::Kind::kExpire) {
          has_expired = true;
        } else {
          missed = &change;
        }
      }
    }
  }
  if (missed == nullptr) {
    report_.expired += has_expired ? 1 : 0;
    return;
  }
  ++report_.outdated;
  report_.latest.push_back({OneLine(missed->key, 200), need, missed->index});
  if (report_.latest.size() > kMaxListedReads) report_.latest.pop_front();
}

}  // namespace tidemark::replica
