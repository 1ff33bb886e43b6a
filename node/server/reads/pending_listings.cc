// What PendingRywReads does for scans and requests for changes only.
#include <algorithm>
#include <memory>
#include <utility>

#include "node/server/reads/pending_ryw_reads.h"
#include "node/server/refusals.h"

namespace tidemark::server {

using protocol::ChangesOk;
using protocol::ChangesRequest;
using protocol::ClientRef;
using protocol::IfBehind;
using protocol::ReadBounds;
using protocol::RywReadRequest;
using protocol::ScanRequest;

namespace {

// In bytes of the AnswerBudget. One write may wake thousands that go on to wait for a read index.
constexpr size_t kWorkPerWoken = 256;

}  // namespace

void PendingRywReads::Add(ClientRef&& from, ScanRequest&& request, const Token& token) {
  auto& [scan, last_write_index, prefer_follower, max_wait, explain, bounds] = request;
  Add(std::move(from),
      {"", last_write_index, prefer_follower, max_wait, explain, /*meta=*/false, bounds}, token,
      std::make_unique<Listing>(Listing{.scan = std::move(scan)}));
}

void PendingRywReads::Add(ClientRef&& from, ChangesRequest&& request, const Token& token) {
  auto& [watch, last_write_index, max_wait, bounds] = request;
  RywReadRequest rules{.last_write_index = last_write_index, .prefer_follower = true};
  rules.bounds = bounds;
  // A watcher would take a stale `complete` for a fresh one.
  rules.bounds.stale_if_error.reset();
  if (bounds.if_behind == IfBehind::kWait && max_wait > Duration()) rules.max_wait = max_wait;
  if (!watch.since) rules.last_write_index = std::max(last_write_index, node_.applied());
  const Time until = node_.now() + std::min(max_wait, kMaxWaitForChanges);
  Add(std::move(from), std::move(rules), token,
      std::make_unique<Listing>(Listing{.watch = std::move(watch), .until = until}));
}

void PendingRywReads::ServeListing(Read* read, protocol::Served&& served) {
  const Listing& listing = *read->listing;
  const std::optional<Duration>& bound = read->request.bounds.max_staleness;
  const Index now = bound ? std::max(read->need, freshness_.read_index()) : read->need;
  size_t work = 0;
  ReadServed found = listing.scan ? ListKeys(node_, *listing.scan, &work)
                                  : ListChanges(node_, history_, *listing.watch, now, &work);
  PortFor(*read).Spend(work);
  const bool is_fresh = bound.value_or(Duration()) == Duration() ||
                        freshness_.IsFreshAsOf(freshness_.RequiredFreshness(*bound));
  ReplyListing(read, std::move(found), std::move(served), is_fresh);
}

void PendingRywReads::ReplyListing(Read* read, ReadServed&& found, protocol::Served&& served,
                                   bool is_fresh) {
  const ReadBounds& bounds = read->request.bounds;
  if (read->listing->scan) {
    const Token session = found.session;
    return Reply(read,
                 ScanReply(*read->listing->scan, std::move(found), std::move(served), bounds,
                           node_.state().limits()),
                 session);
  }
  if (found.compacted) return Reply(read, Compacted(served, *found.compacted));
  protocol::ChangePage& page = *found.changes;
  const bool may_wait = node_.now() < read->listing->until && !draining_;
  if (page.changes.empty() && page.complete && may_wait) return AwaitChange(read, page.since);
  page.complete = page.complete && is_fresh;
  Reply(read, ChangesOk{std::move(page), std::move(served), bounds}, found.session);
}

void PendingRywReads::AwaitChange(Read* read, const protocol::Session& since) {
  if (!MayWatch(*read)) return Reply(read, TooManyWatchers(node_));
  Listing& listing = *read->listing;
  listing.has_waited = true;
  listing.watch->since = since;
  listing.watch->from_start = false;
  read->request.max_wait.reset();
  const Duration bound = read->request.bounds.max_staleness.value_or(Duration());
  // A follower that stays behind would not see the change.
  const bool is_behind = since.index > node_.applied().value();
  Time wake_at = listing.until;
  if (bound > Duration() || is_behind) {
    wake_at = std::min(wake_at, node_.now() + WatcherCheckInterval(bound));
  }
  watchers_.Add(
      {std::move(read->from), std::move(read->request), read->token, std::move(read->listing)},
      wake_at);
}

bool PendingRywReads::MayWatch(const Read& read) {
  if (read.listing->has_waited) return true;
  const bool has_bytes = watchers_.text_bytes() + watch_bytes_ < node_.options().max_waiting_bytes;
  if (has_bytes && watches() < node_.options().max_waiting_changes) return true;
  read.listing->has_waited = watchers_.Evict(has_bytes ? 0 : read.listing->TextBytes());
  return read.listing->has_waited;
}

void PendingRywReads::DecideWoken() {
  ReplyPort port = clients_.For(RequestClass::kChanges);
  while (watchers_.HasWoken() && !port.output_full()) {
    port.Spend(kWorkPerWoken);
    Watcher woken = watchers_.TakeWoken();
    Add(std::move(woken.from), std::move(woken.request), woken.token, std::move(woken.listing));
  }
}

void PendingRywReads::Drain() {
  draining_ = true;
  watchers_.WakeAll();
}

}  // namespace tidemark::server
