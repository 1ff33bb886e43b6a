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
constexpr uint64_t kMaxItemOverheadBytes = 128;

check::KeyRange RangeOf(const protocol::Scan& scan) {
  check::KeyRange range;
  if (!scan.prefix.empty()) range.RestrictToPrefix(scan.prefix);
  if (!scan.start.empty()) range.RestrictToAtLeast(scan.start);
  if (!scan.end.empty()) range.RestrictToBelow(scan.end);
  if (!scan.after.empty()) {
    scan.reverse ? range.RestrictToBelow(scan.after) : range.RestrictToAbove(scan.after);
  }
  return range;
}

// Returns what is wrong with the page, or an empty text.
std::string FindPageError(const safety::ReferenceExecutor& reference, const protocol::Scan& scan,
                          uint64_t index, const protocol::Page& page, uint64_t max_bytes) {
  std::vector<std::string> keys = reference.KeysAt(RangeOf(scan), index);
  if (scan.reverse) std::ranges::reverse(keys);
  const std::string count_text = Concat(page.count, " of ", keys.size(), " keys");
  if (scan.count_only) {
    return page == protocol::Page{.count = keys.size()} ? "" : "counts " + count_text;
  }
  const size_t count = page.items.size();
  if (page.count != count || count > std::min(keys.size(), scan.limit)) return "has " + count_text;
  if (count == 0 && !keys.empty()) return "has " + count_text;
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
  if (count == keys.size()) return page.next_key.empty() ? "" : "is the last one, but names a next";
  if (page.next_key != keys[count - 1]) return Concat("has ", count_text, ", but no right `next`");
  bytes +=
      keys[count].size() + item_of(keys[count]).value.size() + (count + 1) * kMaxItemOverheadBytes;
  return count == scan.limit || bytes > max_bytes ? "" : Concat("has only ", count_text);
}

// Returns the changes that `watch` selects after index `after_index` and up to `last_index`.
std::vector<protocol::Change> ExpectedChanges(const safety::ReferenceExecutor& reference,
                                              const protocol::Watch& watch, uint64_t after_index,
                                              uint64_t last_index, uint64_t max_bytes) {
  check::KeyRange range;
  if (!watch.prefix.empty()) range.RestrictToPrefix(watch.prefix);
  std::vector<protocol::Change> changes;
  for (uint64_t index = after_index + 1; index <= last_index; ++index) {
    const size_t first_of_entry = changes.size();
    uint64_t bytes = 0;
    for (const auto& [key, kind] : reference.at(index).changes) {
      const std::optional<std::string>& value = reference.ValueAt(key, index);
      bytes += TxnOpAnswerBytes(key.size(), value ? value->size() : 0);
      if (watch.key.empty() ? !range.ContainsSortKey(check::SortKeyOf(key)) : key != watch.key) {
        continue;
      }
      changes.push_back({index, kind, key, value.value_or("")});
    }
    if (!watch.keys_only && bytes <= max_bytes) continue;
    for (size_t i = first_of_entry; i < changes.size(); ++i) changes[i].value.clear();
  }
  return changes;
}

std::string ChangeText(const protocol::Change& change) {
  constexpr const char* kKindPhrases[] = {"a write of ", "a delete of ", "the expiry of "};
  return Concat(kKindPhrases[static_cast<size_t>(change.kind)], change.key, " at index ",
                change.index, " with ", change.value.size(), " bytes");
}

// The changes of one entry may come in any order.
std::string FindChangesError(std::vector<protocol::Change> reported,
                             std::vector<protocol::Change> expected) {
  const auto by_index = [](const protocol::Change& a, const protocol::Change& b) {
    return a.index < b.index;
  };
  if (!std::ranges::is_sorted(reported, by_index)) {
    return "are not in the log's order";
  }
  for (std::vector<protocol::Change>* changes : {&reported, &expected}) {
    for (protocol::Change& change : *changes) change.since.reset();
    std::ranges::sort(*changes, [](const protocol::Change& a, const protocol::Change& b) {
      return std::tie(a.index, a.key) < std::tie(b.index, b.key);
    });
  }
  const auto [first_reported, first_expected] = std::ranges::mismatch(reported, expected);
  if (first_reported == reported.end()) {
    return first_expected == expected.end() ? "" : "lack " + ChangeText(*first_expected);
  }
  return Concat("have ", ChangeText(*first_reported), " where the log has ",
                first_expected == expected.end() ? "no more" : ChangeText(*first_expected));
}

}  // namespace

bool Clients::CheckListingHeader(const Call& call, check::Function function,
                                 const protocol::ReadBounds& bounds,
                                 const protocol::Session& position) {
  if (call.function != function || !AcceptReportedBounds(call, bounds)) {
    Fail(call, "answers fit", "got a reply of the wrong type, or with other bounds");
  } else if (!reference_executor_->term_history().WasEverValid(position)) {
    Fail(call, "sessions are true",
         Concat("was given a position at index ", position.index, " that is not in the log"));
  }
  return !safety_checker_->violation();
}

// The answer claims to be the state of the node that gave it.
void Clients::CheckCurrentPosition(Call* call, const protocol::Session& position,
                                   const protocol::Reply& reply, int64_t as_of_us) {
  if (position.index < MinIndexOf(*call) || reply.session.value_or(position) != position) {
    return Fail(*call, "read-your-writes",
                Concat("was served at index ", position.index, " but needed ", MinIndexOf(*call),
                       ", or its session names another state"));
  }
  CheckFreshness(*call, position.index, as_of_us);
  Session& session = TokenOwnerOf(*call);
  session.highest_seen_index = std::max(session.highest_seen_index, position.index);
}

void Clients::OnScanOk(Call* call, const protocol::ScanOk& ok, const protocol::Reply& reply) {
  if (ok.is_batch) return OnBatchReadOk(call, ok, reply);
  if (!CheckListingHeader(*call, check::Function::kScan, ok.bounds, ok.since)) return;
  ++counters_.scan_pages;
  const protocol::Scan& scan = call->store_options->scan;
  const std::string problem = FindPageError(*reference_executor_, scan, ok.since.index, ok.page,
                                            plan_.options.raft.limits.answer_bytes);
  if (!problem.empty()) {
    return Fail(*call, "scans", Concat("got a page at index ", ok.since.index, " that ", problem));
  }
  CheckCurrentPosition(call, ok.since, reply, call->invoked_us);
  check::OperationDetails& details = *history_.MutableDetails(&HistoryOperationOf(*call));
  if (scan.count_only) details.count = ok.page.count;
  if (!ok.page.next_key.empty()) details.next = history_.Intern(ok.page.next_key);
  for (const protocol::PageItem& item : ok.page.items) {
    RecordItem(protocol::Change::Kind::kWrite, item.key, item.value,
               item.meta && !plan_.store->upgrade_at_us ? item.meta->mod_index : 0, &details);
  }
  RememberPosition(ok.since);
  FinishCall(call, check::Outcome::kOk, ok.since.index);
}

void Clients::OnBatchReadOk(Call* call, const protocol::ScanOk& ok, const protocol::Reply& reply) {
  if (!CheckListingHeader(*call, check::Function::kBatchRead, ok.bounds, ok.since)) return;
  const protocol::BatchRead& batch = call->store_options->batch;
  const uint64_t index = ok.since.index;
  std::vector<protocol::PageItem> expected;
  uint64_t bytes = 0;
  for (const std::string& key : batch.keys) {
    const safety::ReferenceExecutor::Version& version = reference_executor_->VersionAt(key, index);
    expected.push_back({key, version.value.value_or("")});
    if (batch.meta && version.value) {
      expected.back().meta = reference_executor_->MetaAt(version, index);
    }
    bytes += key.size() + expected.back().value.size();
  }
  if (ok.page.items != expected || bytes > plan_.options.raft.limits.answer_bytes) {
    return Fail(
        *call, "scans",
        Concat("got other items than the state at index ", index, " has, or too many bytes"));
  }
  CheckCurrentPosition(call, ok.since, reply, call->invoked_us);
  check::Transaction steps;
  for (const auto& [key, value, meta] : ok.page.items) {
    steps.push_back(
        {check::TxnStep::Kind::kGet, history_.Intern(key),
         value.empty() ? check::kMissing : history_.Intern(value),
         meta && !plan_.store->upgrade_at_us ? static_cast<int64_t>(meta->mod_index) : 0});
  }
  HistoryOperationOf(*call).txn_id = history_.AddTxn(std::move(steps));
  RememberPosition(ok.since);
  FinishCall(call, check::Outcome::kOk, index);
}

void Clients::OnChangesOk(Call* call, const protocol::ChangesOk& ok, const protocol::Reply& reply,
                          int64_t sent_us) {
  const protocol::ChangePage& page = ok.page;
  if (!CheckListingHeader(*call, check::Function::kChanges, ok.bounds, page.since)) return;
  const std::optional<protocol::Session>& since = call->store_options->watch.since;
  if (since && !reference_executor_->term_history().WasEverValid(*since)) {
    return Fail(*call, "made-up tokens are refused", "was answered for a position of no history");
  }
  counters_.received_changes += page.changes.size();
  CheckChanges(*call, page);
  CheckPollWait(*call, page, sent_us);
  CheckCompleteFlag(call, ok, reply, sent_us);
  check::OperationDetails& details = *history_.MutableDetails(&HistoryOperationOf(*call));
  details.complete = page.complete;
  for (const protocol::Change& change : page.changes) {
    RecordItem(change.kind, change.key, change.value, change.index, &details);
  }
  RememberPosition(page.since);
  FinishCall(call, check::Outcome::kOk, page.since.index);
}

// `complete` claims that the page ends at the state of its server, and that this is fresh.
void Clients::CheckCompleteFlag(Call* call, const protocol::ChangesOk& ok,
                                const protocol::Reply& reply, int64_t sent_us) {
  const protocol::ChangePage& page = ok.page;
  const auto* const follower = std::get_if<protocol::ServedByFollower>(&ok.served);
  if (follower != nullptr) {
    const uint64_t applied_index = follower->follower_applied_index.value();
    // A page is also incomplete if it is too old, or takes the place of an error.
    const bool may_be_incomplete =
        !page.complete && (ok.bounds.max_staleness > Duration() || !IsFaultFree());
    if (page.complete != (page.since.index == applied_index) && !may_be_incomplete) {
      return Fail(*call, "changes",
                  Concat("got changes up to index ", page.since.index, " of ", applied_index,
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
    if (follower != nullptr && page.changes.empty()) {
      as_of_us = std::max(as_of_us, sent_us - (follower->waited_ms + 2) * kMillisecondUs * 10 / 9);
    }
  }
  CheckCurrentPosition(call, page.since, reply, as_of_us);
}

// The server chooses where the present is, but within limits.
uint64_t Clients::InferPollStart(const Call& poll, const protocol::ChangePage& page) const {
  uint64_t start_index = page.changes.empty() ? page.since.index : page.changes.front().index - 1;
  // It covers every later write through the same node or replica.
  for (const Call* const later_call :
       std::span(arrivals_).subspan(poll.last_arrival_position + 1)) {
    if (later_call->effect_index != 0 && later_call->arrival_count == 1 &&
        later_call->last_endpoint == poll.last_endpoint) {
      start_index = std::min(start_index, later_call->effect_index - 1);
    }
  }
  // It reports nothing that is older than its bound, unless some answer was overdue.
  if (IsFaultFree() && !IsReplica(poll.last_endpoint) && !page.changes.empty()) {
    start_index = std::max(start_index, MinFreshIndex(poll, poll.invoked_us));
  }
  return std::max(start_index, MinIndexOf(poll));
}

void Clients::CheckChanges(const Call& call, const protocol::ChangePage& page) {
  const protocol::Watch& watch = call.store_options->watch;
  const uint64_t last_index = page.since.index;
  uint64_t after_index = watch.since ? watch.since->index : 0;
  if (!watch.since && !watch.from_start) after_index = InferPollStart(call, page);
  const auto fail = [&](const std::string& text) {
    Fail(call, "changes",
         Concat("got changes from index ", after_index, " to ", last_index, " that ", text));
  };
  if (last_index < after_index) return fail("move its position back");
  const std::string problem = FindChangesError(
      page.changes, ExpectedChanges(*reference_executor_, watch, after_index, last_index,
                                    plan_.options.raft.limits.answer_bytes));
  if (!problem.empty()) return fail(problem);
  if (page.changes.size() > watch.limit && page.changes[0].index != page.changes.back().index) {
    return fail("exceed its limit");
  }
  for (const protocol::Change& change : page.changes) {
    const bool is_correct = change.since && change.since->index == change.index &&
                            reference_executor_->term_history().WasEverValid(*change.since);
    if (watch.meta ? !is_correct : change.since.has_value()) return fail("have a wrong position");
  }
}

// A watcher waits until there is a change, and no longer.
void Clients::CheckPollWait(const Call& call, const protocol::ChangePage& page, int64_t sent_us) {
  if (safety_checker_->violation()) return;
  const int64_t waited_us = sent_us - call.invoked_us;
  if (page.changes.empty()) {
    const bool clocks_are_exact = !true_time_.rates_differ && true_time_.total_jumps_us == 0;
    if (!page.complete || !clocks_are_exact || waited_us >= call.store_options->max_wait.us) return;
    return Fail(call, "changes",
                Concat("was told after ", waited_us / kMillisecondUs, " ms of no change"));
  }
  const int64_t changed_us = commit_times_us_[page.changes.front().index - 1];
  if (IsFaultFree() && changed_us > call.invoked_us &&
      sent_us - changed_us > kMaxFaultFreeDelayUs) {
    Fail(call, "calm",
         Concat("was told of a change ", (sent_us - changed_us) / kMillisecondUs, " ms late"));
  }
}

void Clients::RecordItem(protocol::Change::Kind kind, const std::string& key,
                         const std::string& value, uint64_t index,
                         check::OperationDetails* details) {
  details->items.push_back({static_cast<check::ListingItem::Kind>(kind), history_.Intern(key),
                            value.empty() ? check::kMissing : history_.Intern(value), index});
}

}  // namespace tidemark::simulation
