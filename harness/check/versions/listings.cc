#include "harness/check/versions/listings.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/concat.h"
#include "harness/check/describe.h"
#include "harness/check/operation.h"

namespace tidemark::check {
namespace {

std::string ChangeText(const History& history, const ListingItem& change) {
  constexpr std::string_view kKindPhrases[] = {"a write of ", "a delete of ", "the expiry of "};
  return Concat(kKindPhrases[static_cast<size_t>(change.kind)], KeyText(history, change.key),
                change.value == kMissing ? "" : " = " + ValueText(history, change.value),
                " at index ", change.index);
}

void CheckScanCount(const History& history, uint32_t operation, const KeyLog& log,
                    Findings* findings) {
  const Operation& op = history.operations()[operation];
  uint64_t min_count = 0;
  uint64_t max_count = 0;
  for (const KeyUpdates* updates : log.UpdatesInRange(KeyRangeOf(history, op))) {
    const auto may_be = [&](bool present) {
      return log.Match(operation, updates->key, {.is_present = present}, op.index, op.index)
          .matches();
    };
    min_count += may_be(false) ? 0 : 1;
    max_count += may_be(true) ? 1 : 0;
  }
  const uint64_t count = *history.details(op).count;
  if (count >= min_count && count <= max_count) return;
  findings->Add("scans", operation, [&] {
    return Compose(Describe(history, operation), " counted ", count,
                   ", but at its index there were ", count < min_count ? "at least " : "at most ",
                   count < min_count ? min_count : max_count);
  });
}

// Returns whether reads prove that `write` expired at a log index in (`since`, `until`].
bool ExpiredWithin(const KeyUpdate& write, uint64_t since, uint64_t until) {
  return write.first_seen_missing && write.first_seen_missing->index <= until &&
         std::max(write.index, write.last_seen.index) >= since;
}

// Finds the keys that a watcher may have to be told of, without visiting all keys of its range.
class ChangedKeys {
 public:
  ChangedKeys(const History& history, const KeyLog& log) : keys_(log.UpdatesInRange(KeyRange())) {
    for (size_t position = 0; position < keys_.size(); ++position) {
      sort_keys_.push_back(SortKeyOf(history.Text(keys_[position]->key)));
      for (const auto& [index, update] : keys_[position]->placed) {
        if (index != 0) events_.emplace_back(index, position);
        if (update.first_seen_missing) {
          events_.emplace_back(update.first_seen_missing->index, position);
        }
      }
    }
    std::ranges::sort(events_);
  }

  // Returns keys of `range` in key order, among them all that changed or were first missed at an
  // index from `since` to `until`.
  std::vector<const KeyUpdates*> CandidatesInRange(const KeyRange& range, uint64_t since,
                                                   uint64_t until) const {
    const auto keys_begin = std::ranges::lower_bound(sort_keys_, range.begin_sort_key());
    const auto keys_end = std::partition_point(
        keys_begin, sort_keys_.end(),
        [&](const std::string& sort_key) { return range.ContainsSortKey(sort_key); });
    const auto events_begin = std::ranges::lower_bound(events_, since, {}, &Event::first);
    const auto events_end = std::ranges::upper_bound(events_, until, {}, &Event::first);
    if (keys_end - keys_begin <= events_end - events_begin) {
      return {keys_.begin() + (keys_begin - sort_keys_.begin()),
              keys_.begin() + (keys_end - sort_keys_.begin())};
    }
    std::set<size_t> positions;
    for (auto event = events_begin; event != events_end; ++event) {
      if (range.ContainsSortKey(sort_keys_[event->second])) positions.insert(event->second);
    }
    std::vector<const KeyUpdates*> keys;
    keys.reserve(positions.size());
    for (const size_t position : positions) keys.push_back(keys_[position]);
    return keys;
  }

 private:
  using Event = std::pair<uint64_t, size_t>;  // a log index, and a position in `keys_`

  const std::vector<const KeyUpdates*> keys_;
  std::vector<std::string> sort_keys_;  // of `keys_`
  std::vector<Event> events_;           // sorted
};

void CheckChangesReply(const History& history, uint32_t operation, const ChangedKeys& changed_keys,
                       Findings* findings) {
  const Operation& op = history.operations()[operation];
  const OperationDetails& reply = history.details(op);
  const auto report = [&](const auto&... pieces) {
    findings->Add("changes", operation,
                  [&] { return Compose(Describe(history, operation), pieces...); });
  };
  // If the request had no `since`, the node chose the start, so infer it from the reply.
  const uint64_t since =
      reply.since.value_or(reply.items.empty() ? op.index : reply.items.front().index - 1);
  if (op.index < since) return report(" moves its position back, so changes will come twice");
  const KeyRange range = KeyRangeOf(history, op);
  std::set<std::pair<uint64_t, TextId>> listed_changes;
  uint64_t previous_index = 0;
  for (const ListingItem& change : reply.items) {
    const char* problem = nullptr;
    if (change.index > op.index) problem = " beyond its new position, so it will come again";
    if (change.index <= since) problem = ", which its position had passed already";
    if (change.index < previous_index) problem = " after a later change";
    if (!listed_changes.emplace(change.index, change.key).second) problem = " twice";
    if (!range.ContainsSortKey(SortKeyOf(history.Text(change.key)))) {
      problem = ", which it did not ask for";
    }
    if (problem != nullptr) return report(" was told of ", ChangeText(history, change), problem);
    previous_index = change.index;
  }
  for (const KeyUpdates* updates : changed_keys.CandidatesInRange(range, since, op.index)) {
    auto it = std::prev(updates->placed.upper_bound(since));
    for (; it != updates->placed.end() && it->first <= op.index; ++it) {
      const KeyUpdate& update = it->second;
      if (update.index > since && !listed_changes.contains({update.index, updates->key})) {
        return report(" has a gap: it lacks ",
                      ChangeText(history, {update.kind, updates->key, update.value, update.index}));
      }
      if (!ExpiredWithin(update, since, op.index)) continue;
      return report(" has a gap: it lacks the expiry of ", KeyText(history, updates->key),
                    ", which was gone for ",
                    Describe(history, update.first_seen_missing->operation));
    }
  }
}

}  // namespace

KeyRange KeyRangeOf(const History& history, const Operation& op) {
  const OperationDetails& details = history.details(op);
  KeyRange range;
  const auto restrict_by = [&](void (KeyRange::*narrow)(std::string_view), TextId key) {
    if (key != kMissing) (range.*narrow)(history.Text(key));
  };
  restrict_by(&KeyRange::RestrictToAtLeast, op.key);
  restrict_by(&KeyRange::RestrictToAtMost, op.key);
  restrict_by(&KeyRange::RestrictToPrefix, details.prefix);
  restrict_by(&KeyRange::RestrictToAtLeast, details.start);
  restrict_by(&KeyRange::RestrictToBelow, details.end);
  restrict_by(details.reverse ? &KeyRange::RestrictToBelow : &KeyRange::RestrictToAbove,
              details.after);
  restrict_by(details.reverse ? &KeyRange::RestrictToAtLeast : &KeyRange::RestrictToAtMost,
              details.next);
  return range;
}

void AddReportedChanges(const History& history, KeyLog* log, Findings* findings) {
  std::vector<std::pair<const ListingItem*, uint32_t>> reported_changes;
  for (uint32_t i = 0; i < history.operations().size(); ++i) {
    const Operation& op = history.operations()[i];
    if (op.function != Function::kChanges || !Succeeded(op)) continue;
    for (const ListingItem& change : history.details(op).items) {
      reported_changes.emplace_back(&change, i);
    }
  }
  std::ranges::stable_sort(reported_changes, [](const auto& a, const auto& b) {
    return a.first->index < b.first->index;
  });
  for (const auto& report : reported_changes) {
    const ListingItem& change = *report.first;
    const MatchResult match = log->AddReportedChange(report.second, change);
    if (match.matches()) continue;
    findings->Add(
        change.kind == ListingItem::Kind::kExpire ? "expiry" : "changes", report.second, [&] {
          return Compose(
              Describe(history, report.second), " was told of ", ChangeText(history, change),
              match.kind == MatchResult::Kind::kExpiredEarly
                  ? log->DescribeEarlyExpiry(*match.update)
                  : Compose(", which cannot have happened: ", log->DescribeMismatch(match)));
        });
  }
}

void CheckScanPage(const History& history, uint32_t operation, KeyLog* log, Findings* findings) {
  const Operation& op = history.operations()[operation];
  const OperationDetails& page = history.details(op);
  if (page.count) return CheckScanCount(history, operation, *log, findings);
  const auto report = [&](std::string_view check, const auto&... pieces) {
    findings->Add(check, operation,
                  [&] { return Compose(Describe(history, operation), pieces...); });
  };
  const KeyRange range = KeyRangeOf(history, op);
  std::set<TextId> listed_keys;
  std::string previous_sort_key;
  for (const ListingItem& item : page.items) {
    std::string sort_key = SortKeyOf(history.Text(item.key));
    if (!range.ContainsSortKey(sort_key)) {
      return report("scans", " lists ", KeyText(history, item.key), ", which is not in its range");
    }
    if (!listed_keys.empty() &&
        (page.reverse ? sort_key >= previous_sort_key : sort_key <= previous_sort_key)) {
      return report("scans", " lists ", KeyText(history, item.key), " twice or out of order");
    }
    listed_keys.insert(item.key);
    previous_sort_key = std::move(sort_key);
    const MatchResult match =
        log->MatchAndRecord(operation, item.key, {true, item.value, item.index}, op.index);
    if (match.matches()) continue;
    return report(match.update->kind == ListingItem::Kind::kExpire ? "expiry" : "scans", " lists ",
                  KeyText(history, item.key),
                  " as it was not at that index: ", log->DescribeMismatch(match));
  }
  for (const KeyUpdates* updates : log->UpdatesInRange(range)) {
    if (listed_keys.contains(updates->key)) continue;
    const MatchResult match = log->MatchAndRecord(operation, updates->key, {}, op.index);
    if (match.matches()) continue;
    const bool expired_early = match.kind == MatchResult::Kind::kExpiredEarly;
    return report(expired_early ? "expiry" : "scans", " leaves out ",
                  KeyText(history, updates->key),
                  expired_early ? log->DescribeEarlyExpiry(*match.update)
                                : Compose(": ", log->DescribeMismatch(match)));
  }
}

void CheckChanges(const History& history, const KeyLog& log, Findings* findings) {
  std::optional<ChangedKeys> changed_keys;
  for (uint32_t i = 0; i < history.operations().size(); ++i) {
    const Operation& op = history.operations()[i];
    if (op.function != Function::kChanges || !Succeeded(op)) continue;
    if (!changed_keys) changed_keys.emplace(history, log);
    CheckChangesReply(history, i, *changed_keys, findings);
  }
}

}  // namespace tidemark::check
