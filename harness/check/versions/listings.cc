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

std::string ChangeText(const History& history, const Item& change) {
  constexpr std::string_view kWords[] = {"a write of ", "a delete of ", "the expiry of "};
  return Concat(kWords[static_cast<size_t>(change.kind)], KeyText(history, change.key),
                change.value == kMissing ? "" : " = " + ValueText(history, change.value),
                " at index ", change.index);
}

void CheckCount(const History& history, uint32_t operation, const KeyLog& log, Findings* findings) {
  const Operation& op = history.operations()[operation];
  uint64_t min = 0;
  uint64_t max = 0;
  for (const KeyUpdates* updates : log.In(RangeOf(history, op))) {
    const auto may_be = [&](bool present) {
      return log.Judge(operation, updates->key, {.present = present}, op.index, op.index).fits();
    };
    min += may_be(false) ? 0 : 1;
    max += may_be(true) ? 1 : 0;
  }
  const uint64_t count = *history.details(op).count;
  if (count >= min && count <= max) return;
  findings->Add("scans", operation, [&] {
    return Compose(Describe(history, operation), " counted ", count,
                   ", but at its index there were ", count < min ? "at least " : "at most ",
                   count < min ? min : max);
  });
}

// Returns whether reads prove that `write` expired at a log index in (`since`, `until`].
bool ExpiredWithin(const KeyUpdate& write, uint64_t since, uint64_t until) {
  return write.first_missed && write.first_missed->index <= until &&
         std::max(write.index, write.last_seen.index) >= since;
}

// Finds the keys that a watcher may have to be told of, without visiting all keys of its range.
class ChangedKeys {
 public:
  ChangedKeys(const History& history, const KeyLog& log) : keys_(log.In(KeyRange())) {
    for (size_t place = 0; place < keys_.size(); ++place) {
      ranks_.push_back(RankOf(history.Text(keys_[place]->key)));
      for (const auto& [index, update] : keys_[place]->placed) {
        if (index != 0) events_.emplace_back(index, place);
        if (update.first_missed) events_.emplace_back(update.first_missed->index, place);
      }
    }
    std::ranges::sort(events_);
  }

  // Returns keys of `range` in key order, among them all that changed or were first missed at an
  // index from `since` to `until`.
  std::vector<const KeyUpdates*> In(const KeyRange& range, uint64_t since, uint64_t until) const {
    const auto low = std::ranges::lower_bound(ranks_, range.low());
    const auto high = std::partition_point(
        low, ranks_.end(), [&](const std::string& rank) { return range.HasRank(rank); });
    const auto first = std::ranges::lower_bound(events_, since, {}, &Event::first);
    const auto last = std::ranges::upper_bound(events_, until, {}, &Event::first);
    if (high - low <= last - first)
      return {keys_.begin() + (low - ranks_.begin()), keys_.begin() + (high - ranks_.begin())};
    std::set<size_t> places;
    for (auto event = first; event != last; ++event) {
      if (range.HasRank(ranks_[event->second])) places.insert(event->second);
    }
    std::vector<const KeyUpdates*> keys;
    keys.reserve(places.size());
    for (const size_t place : places) keys.push_back(keys_[place]);
    return keys;
  }

 private:
  using Event = std::pair<uint64_t, size_t>;  // a log index, and a position in `keys_`

  const std::vector<const KeyUpdates*> keys_;
  std::vector<std::string> ranks_;  // of `keys_`
  std::vector<Event> events_;       // sorted
};

void CheckReplyOfChanges(const History& history, uint32_t operation, const ChangedKeys& changed,
                         Findings* findings) {
  const Operation& op = history.operations()[operation];
  const Details& answer = history.details(op);
  const auto report = [&](const auto&... words) {
    findings->Add("changes", operation,
                  [&] { return Compose(Describe(history, operation), words...); });
  };
  // If the request had no `since`, the node chose the start, so infer it from the reply.
  const uint64_t since =
      answer.since.value_or(answer.items.empty() ? op.index : answer.items.front().index - 1);
  if (op.index < since) return report(" moves its position back, so changes will come twice");
  const KeyRange range = RangeOf(history, op);
  std::set<std::pair<uint64_t, TextId>> listed;
  uint64_t before = 0;
  for (const Item& change : answer.items) {
    const char* wrong = nullptr;
    if (change.index > op.index) wrong = " beyond its new position, so it will come again";
    if (change.index <= since) wrong = ", which its position had passed already";
    if (change.index < before) wrong = " after a later change";
    if (!listed.emplace(change.index, change.key).second) wrong = " twice";
    if (!range.HasRank(RankOf(history.Text(change.key)))) wrong = ", which it did not ask for";
    if (wrong != nullptr) return report(" was told of ", ChangeText(history, change), wrong);
    before = change.index;
  }
  for (const KeyUpdates* updates : changed.In(range, since, op.index)) {
    auto at = std::prev(updates->placed.upper_bound(since));
    for (; at != updates->placed.end() && at->first <= op.index; ++at) {
      const KeyUpdate& update = at->second;
      if (update.index > since && !listed.contains({update.index, updates->key})) {
        return report(" has a gap: it lacks ",
                      ChangeText(history, {update.kind, updates->key, update.value, update.index}));
      }
      if (!ExpiredWithin(update, since, op.index)) continue;
      return report(" has a gap: it lacks the expiry of ", KeyText(history, updates->key),
                    ", which was gone for ", Describe(history, update.first_missed->operation));
    }
  }
}

}  // namespace

KeyRange RangeOf(const History& history, const Operation& op) {
  const Details& details = history.details(op);
  KeyRange range;
  const auto keep = [&](void (KeyRange::*how)(std::string_view), TextId key) {
    if (key != kMissing) (range.*how)(history.Text(key));
  };
  keep(&KeyRange::KeepFrom, op.key);
  keep(&KeyRange::KeepUpTo, op.key);
  keep(&KeyRange::KeepPrefix, details.prefix);
  keep(&KeyRange::KeepFrom, details.start);
  keep(&KeyRange::KeepBelow, details.end);
  keep(details.reverse ? &KeyRange::KeepBelow : &KeyRange::KeepAbove, details.after);
  keep(details.reverse ? &KeyRange::KeepFrom : &KeyRange::KeepUpTo, details.next);
  return range;
}

void LearnChanges(const History& history, KeyLog* log, Findings* findings) {
  std::vector<std::pair<const Item*, uint32_t>> reported;
  for (uint32_t i = 0; i < history.operations().size(); ++i) {
    const Operation& op = history.operations()[i];
    if (op.function != Function::kChanges || !Ok(op)) continue;
    for (const Item& change : history.details(op).items) reported.emplace_back(&change, i);
  }
  std::stable_sort(reported.begin(), reported.end(),
                   [](const auto& a, const auto& b) { return a.first->index < b.first->index; });
  for (const auto& one : reported) {
    const Item& change = *one.first;
    const MatchResult fit = log->Learn(one.second, change);
    if (fit.fits()) continue;
    findings->Add(change.kind == Item::Kind::kExpire ? "expiry" : "changes", one.second, [&] {
      return Compose(Describe(history, one.second), " was told of ", ChangeText(history, change),
                     fit.kind == MatchResult::Kind::kExpiredEarly
                         ? log->EarlyText(*fit.update)
                         : Compose(", which cannot have happened: ", log->UpdateText(fit)));
    });
  }
}

void CheckPage(const History& history, uint32_t operation, KeyLog* log, Findings* findings) {
  const Operation& op = history.operations()[operation];
  const Details& page = history.details(op);
  if (page.count) return CheckCount(history, operation, *log, findings);
  const auto report = [&](std::string_view check, const auto&... words) {
    findings->Add(check, operation,
                  [&] { return Compose(Describe(history, operation), words...); });
  };
  const KeyRange range = RangeOf(history, op);
  std::set<TextId> listed;
  std::string before;
  for (const Item& item : page.items) {
    std::string rank = RankOf(history.Text(item.key));
    if (!range.HasRank(rank)) {
      return report("scans", " lists ", KeyText(history, item.key), ", which is not in its range");
    }
    if (!listed.empty() && (page.reverse ? rank >= before : rank <= before)) {
      return report("scans", " lists ", KeyText(history, item.key), " twice or out of order");
    }
    listed.insert(item.key);
    before = std::move(rank);
    const MatchResult fit = log->See(operation, item.key, {true, item.value, item.index}, op.index);
    if (fit.fits()) continue;
    return report(fit.update->kind == Item::Kind::kExpire ? "expiry" : "scans", " lists ",
                  KeyText(history, item.key),
                  " as it was not at that index: ", log->UpdateText(fit));
  }
  for (const KeyUpdates* updates : log->In(range)) {
    if (listed.contains(updates->key)) continue;
    const MatchResult fit = log->See(operation, updates->key, {}, op.index);
    if (fit.fits()) continue;
    const bool early = fit.kind == MatchResult::Kind::kExpiredEarly;
    return report(early ? "expiry" : "scans", " leaves out ", KeyText(history, updates->key),
                  early ? log->EarlyText(*fit.update) : Compose(": ", log->UpdateText(fit)));
  }
}

void CheckChanges(const History& history, const KeyLog& log, Findings* findings) {
  std::optional<ChangedKeys> changed;
  for (uint32_t i = 0; i < history.operations().size(); ++i) {
    const Operation& op = history.operations()[i];
    if (op.function != Function::kChanges || !Ok(op)) continue;
    if (!changed) changed.emplace(history, log);
    CheckReplyOfChanges(history, i, *changed, findings);
  }
}

}  // namespace tidemark::check
