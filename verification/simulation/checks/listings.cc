// Compares the pages of scans, batch reads and changes with what the log produces.
#include <algorithm>
#include <span>
#include <tuple>
#include <variant>

#include "common/base/concat.h"
#include "verification/simulation/clients/clients.h"
#include "verification/simulation/replicas/replica_counters.h"
#include "verification/simulation/units.h"

namespace tidemark::simulation {
namespace {

// More than a page counts for a key besides its texts.
constexpr uint64_t kMaxAroundItem = 128;

check::KeyRange RangeOf(const protocol::Scan& scan) {
  check::KeyRange range;
  if (!scan.prefix.empty()) range.KeepPrefix(scan.prefix);
  if (!scan.start.empty()) range.KeepFrom(scan.start);
  if (!scan.end.empty()) range.KeepBelow(scan.end);
  if (!scan.after.empty()) scan.reverse ? range.KeepBelow(scan.after) : range.KeepAbove(scan.after);
  return range;
}

// Returns what is wrong with the page, or an empty text.
std::string FaultOfPage(const safety::ReferenceExecutor& reference, const protocol::Scan& scan,
                        uint64_t index, const protocol::Page& page, uint64_t max_bytes) {
  std::vector<std::string> keys = reference.KeysAt(RangeOf(scan), index);
  if (scan.reverse) std::reverse(keys.begin(), keys.end());
  const std::string of_all = Concat(page.count, " of ", keys.size(), " keys");
  if (scan.count_only)
    return page == protocol::Page{.count = keys.size()} ? "" : "counts " + of_all;
  const size_t count = page.items.size();
  if (page.count != count || count > std::min(keys.size(), scan.limit)) return "has " + of_all;
  if (count == 0 && !keys.empty()) return "has " + of_all;
  const auto item_of = [&](const std::string& key) {
    const safety::ReferenceExecutor::Version& version = reference.VersionAt(key, index);
    protocol::PageItem item{key, scan.keys_only ? "" : *version.value};
    if (scan.meta) item.meta = reference.MetaAt(version, index);
    return item;
  };
  uint64_t bytes = 0;
  for (size_t i = 0; i < count; ++i) {
    if (page.items[i].key != keys[i]) return Concat("has ", page.items[i].key, " for ", keys[i]);
    if (page.items[i] != item_of(keys[i])) return Concat("has another version of ", keys[i]);
    bytes += keys[i].size() + page.items[i].value.size();
  }
  if (count > 1 && bytes > max_bytes) return "exceeds the largest answer";
  if (count == keys.size()) return page.next.empty() ? "" : "is the last one, but names a next";
  if (page.next != keys[count - 1]) return Concat("has ", of_all, ", but no right `next`");
  bytes += keys[count].size() + item_of(keys[count]).value.size() + (count + 1) * kMaxAroundItem;
  return count == scan.limit || bytes > max_bytes ? "" : Concat("has only ", of_all);
}

// Returns the changes that `watch` selects after index `after` and up to `last`.
std::vector<protocol::Change> ChangesIn(const safety::ReferenceExecutor& reference,
                                        const protocol::Watch& watch, uint64_t after, uint64_t last,
                                        uint64_t max_bytes) {
  check::KeyRange range;
  if (!watch.prefix.empty()) range.KeepPrefix(watch.prefix);
  std::vector<protocol::Change> changes;
  for (uint64_t index = after + 1; index <= last; ++index) {
    const size_t first = changes.size();
    uint64_t bytes = 0;
    for (const auto& [key, kind] : reference.at(index).changes) {
      const std::optional<std::string>& value = reference.ValueAt(key, index);
      bytes += AnswerBytesOf(key.size(), value ? value->size() : 0);
      if (watch.key.empty() ? !range.HasRank(check::RankOf(key)) : key != watch.key) continue;
      changes.push_back({index, kind, key, value.value_or("")});
    }
    if (!watch.keys_only && bytes <= max_bytes) continue;
    for (size_t i = first; i < changes.size(); ++i) changes[i].value.clear();
  }
  return changes;
}

std::string ChangeText(const protocol::Change& change) {
  constexpr const char* kWords[] = {"a write of ", "a delete of ", "the expiry of "};
  return Concat(kWords[static_cast<size_t>(change.kind)], change.key, " at index ", change.index,
                " with ", change.value.size(), " bytes");
}

// The changes of one entry may come in any order.
std::string FaultOfChanges(std::vector<protocol::Change> reported,
                           std::vector<protocol::Change> right) {
  const auto by_index = [](const protocol::Change& a, const protocol::Change& b) {
    return a.index < b.index;
  };
  if (!std::is_sorted(reported.begin(), reported.end(), by_index))
    return "are not in the log's order";
  for (std::vector<protocol::Change>* changes : {&reported, &right}) {
    for (protocol::Change& change : *changes) change.since.reset();
    std::sort(changes->begin(), changes->end(),
              [](const protocol::Change& a, const protocol::Change& b) {
                return std::tie(a.index, a.key) < std::tie(b.index, b.key);
              });
  }
  const auto [wrong, due] =
      std::mismatch(reported.begin(), reported.end(), right.begin(), right.end());
  if (wrong == reported.end()) return due == right.end() ? "" : "lack " + ChangeText(*due);
  return Concat("have ", ChangeText(*wrong), " where the log has ",
                due == right.end() ? "no more" : ChangeText(*due));
}

}  // namespace

bool Clients::CheckListed(const Call& call, check::Function function,
                          const protocol::ReadBounds& bounds, const protocol::Session& position) {
  if (call.function != function || !TakeBounds(call, bounds)) {
    Fail(call, "answers fit", "got a reply of the wrong type, or with other bounds");
  } else if (!reference_->past().Held(position)) {
    Fail(call, "sessions are true",
         Concat("was given a position at index ", position.index, " that is not in the log"));
  }
  return !safety_checker_->violation();
}

// The answer claims to be the state of the node that gave it.
void Clients::CheckPresent(Call* call, const protocol::Session& position,
                           const protocol::Reply& reply, int64_t as_of_us) {
  if (position.index < Min(*call) || reply.session.value_or(position) != position) {
    return Fail(*call, "read-your-writes",
                Concat("was served at index ", position.index, " but needed ", Min(*call),
                       ", or its session names another state"));
  }
  CheckFresh(*call, position.index, as_of_us);
  Session& session = MemoryOf(*call);
  session.tidemark = std::max(session.tidemark, position.index);
}

void Clients::PageSeen(Call* call, const protocol::ScanOk& ok, const protocol::Reply& reply) {
  if (ok.is_batch) return BatchSeen(call, ok, reply);
  if (!CheckListed(*call, check::Function::kScan, ok.bounds, ok.since)) return;
  ++counters_.pages;
  const protocol::Scan& scan = call->extras->scan;
  const std::string fault =
      FaultOfPage(*reference_, scan, ok.since.index, ok.page, plan_.options.raft.limits.answer);
  if (!fault.empty()) {
    return Fail(*call, "scans", Concat("got a page at index ", ok.since.index, " that ", fault));
  }
  CheckPresent(call, ok.since, reply, call->invoked_us);
  check::Details& details = *history_.MutableDetails(&Recorded(*call));
  if (scan.count_only) details.count = ok.page.count;
  if (!ok.page.next.empty()) details.next = history_.Intern(ok.page.next);
  for (const protocol::PageItem& item : ok.page.items) {
    RecordItem(protocol::Change::Kind::kWrite, item.key, item.value,
               item.meta && !plan_.store->upgrade_us ? item.meta->mod_index : 0, &details);
  }
  NotePosition(ok.since);
  Finish(call, check::Outcome::kOk, ok.since.index);
}

void Clients::BatchSeen(Call* call, const protocol::ScanOk& ok, const protocol::Reply& reply) {
  if (!CheckListed(*call, check::Function::kBatchRead, ok.bounds, ok.since)) return;
  const protocol::BatchRead& batch = call->extras->batch;
  const uint64_t index = ok.since.index;
  std::vector<protocol::PageItem> right;
  uint64_t bytes = 0;
  for (const std::string& key : batch.keys) {
    const safety::ReferenceExecutor::Version& version = reference_->VersionAt(key, index);
    right.push_back({key, version.value.value_or("")});
    if (batch.meta && version.value) right.back().meta = reference_->MetaAt(version, index);
    bytes += key.size() + right.back().value.size();
  }
  if (ok.page.items != right || bytes > plan_.options.raft.limits.answer) {
    return Fail(
        *call, "scans",
        Concat("got other items than the state at index ", index, " has, or too many bytes"));
  }
  CheckPresent(call, ok.since, reply, call->invoked_us);
  check::Transaction steps;
  for (const auto& [key, value, meta] : ok.page.items) {
    steps.push_back({check::TxnStep::Kind::kGet, history_.Intern(key),
                     value.empty() ? check::kMissing : history_.Intern(value),
                     meta && !plan_.store->upgrade_us ? static_cast<int64_t>(meta->mod_index) : 0});
  }
  Recorded(*call).txn = history_.AddTxn(std::move(steps));
  NotePosition(ok.since);
  Finish(call, check::Outcome::kOk, index);
}

void Clients::ChangesSeen(Call* call, const protocol::ChangesOk& ok, const protocol::Reply& reply,
                          int64_t sent_us) {
  const protocol::ChangePage& page = ok.page;
  if (!CheckListed(*call, check::Function::kChanges, ok.bounds, page.since)) return;
  const std::optional<protocol::Session>& since = call->extras->watch.since;
  if (since && !reference_->past().Held(*since)) {
    return Fail(*call, "made-up tokens are refused", "was answered for a position of no history");
  }
  counters_.changes += page.changes.size();
  CheckChanges(*call, page);
  CheckWait(*call, page, sent_us);
  CheckComplete(call, ok, reply, sent_us);
  check::Details& details = *history_.MutableDetails(&Recorded(*call));
  details.complete = page.complete;
  for (const protocol::Change& change : page.changes) {
    RecordItem(change.kind, change.key, change.value, change.index, &details);
  }
  NotePosition(page.since);
  Finish(call, check::Outcome::kOk, page.since.index);
}

// `complete` claims that the page ends at the state of its server, and that this is fresh.
void Clients::CheckComplete(Call* call, const protocol::ChangesOk& ok, const protocol::Reply& reply,
                            int64_t sent_us) {
  const protocol::ChangePage& page = ok.page;
  const auto* const follower = std::get_if<protocol::ServedByFollower>(&ok.served);
  if (follower != nullptr) {
    const uint64_t applied = follower->follower_applied_index.value();
    // A page is also incomplete if it is too old, or takes the place of an error.
    const bool has_excuse = !page.complete && (ok.bounds.max_staleness > Duration() || !IsCalm());
    if (page.complete != (page.since.index == applied) && !has_excuse) {
      return Fail(*call, "changes",
                  Concat("got changes up to index ", page.since.index, " of ", applied,
                         page.complete ? " as complete" : " as incomplete"));
    }
  }
  if (!page.complete) return;
  // A bound counts back from the reply, except that none can be linearizable as of its reply.
  int64_t as_of_us = sent_us;
  if (ok.bounds.max_staleness == Duration()) {
    as_of_us = call->invoked_us;
    // A poll that has waited in vain is confirmed again. `waited_ms` counts from then, by a clock
    // that may be a tenth too slow.
    if (follower != nullptr && page.changes.empty())
      as_of_us = std::max(as_of_us, sent_us - (follower->waited_ms + 2) * kMs * 10 / 9);
  }
  CheckPresent(call, page.since, reply, as_of_us);
}

// The server chooses where the present is, but within limits.
uint64_t Clients::BeginningOf(const Call& poll, const protocol::ChangePage& page) const {
  uint64_t after = page.changes.empty() ? page.since.index : page.changes.front().index - 1;
  // It covers every later write through the same node or replica.
  for (const Call* const later : std::span(arrivals_).subspan(poll.arrival + 1)) {
    if (later->executed_at != 0 && later->arrivals == 1 && later->arrived_at == poll.arrived_at)
      after = std::min(after, later->executed_at - 1);
  }
  // It reports nothing that is older than its bound, unless some answer was overdue.
  if (IsCalm() && !IsReplica(poll.arrived_at) && !page.changes.empty())
    after = std::max(after, FreshIndex(poll, poll.invoked_us));
  return std::max(after, Min(poll));
}

void Clients::CheckChanges(const Call& call, const protocol::ChangePage& page) {
  const protocol::Watch& watch = call.extras->watch;
  const uint64_t last = page.since.index;
  uint64_t after = watch.since ? watch.since->index : 0;
  if (!watch.since && !watch.from_start) after = BeginningOf(call, page);
  const auto fail = [&](const std::string& text) {
    Fail(call, "changes", Concat("got changes from index ", after, " to ", last, " that ", text));
  };
  if (last < after) return fail("move its position back");
  const std::string fault = FaultOfChanges(
      page.changes, ChangesIn(*reference_, watch, after, last, plan_.options.raft.limits.answer));
  if (!fault.empty()) return fail(fault);
  if (page.changes.size() > watch.limit && page.changes[0].index != page.changes.back().index) {
    return fail("exceed its limit");
  }
  for (const protocol::Change& change : page.changes) {
    const bool right = change.since && change.since->index == change.index &&
                       reference_->past().Held(*change.since);
    if (watch.meta ? !right : change.since.has_value()) return fail("have a wrong position");
  }
}

// A watcher waits until there is a change, and no longer.
void Clients::CheckWait(const Call& call, const protocol::ChangePage& page, int64_t sent_us) {
  if (safety_checker_->violation()) return;
  const int64_t waited_us = sent_us - call.invoked_us;
  if (page.changes.empty()) {
    const bool clocks_are_right = !time_.rates_differ && time_.jumped_us == 0;
    if (!page.complete || !clocks_are_right || waited_us >= call.extras->waits.us) return;
    return Fail(call, "changes", Concat("was told after ", waited_us / kMs, " ms of no change"));
  }
  const int64_t changed_us = committed_us_[page.changes.front().index - 1];
  if (IsCalm() && changed_us > call.invoked_us && sent_us - changed_us > kCalmDelayUs) {
    Fail(call, "calm", Concat("was told of a change ", (sent_us - changed_us) / kMs, " ms late"));
  }
}

void Clients::RecordItem(protocol::Change::Kind kind, const std::string& key,
                         const std::string& value, uint64_t index, check::Details* details) {
  details->items.push_back({static_cast<check::Item::Kind>(kind), history_.Intern(key),
                            value.empty() ? check::kMissing : history_.Intern(value), index});
}

}  // namespace tidemark::simulation
