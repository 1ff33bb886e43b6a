// What PendingRywReads does for requests for changes only.
#include <algorithm>
#include <utility>

#include "node/server/reads/pending_ryw_reads.h"
#include "node/server/refusals.h"

namespace tidemark::server {

void PendingRywReads::AddPoll(protocol::ClientRequest* request) {
  auto poll = std::make_unique<Poll>(request, &later_writes_, &node_);
  if (!node_.Follows(raft::Behavior::kRelease06)) poll->start.reset();
  auto& changes = std::get<protocol::ChangesRequest>(request->body);
  if (!changes.watch.since)
    changes.last_write_index = std::max(changes.last_write_index, node_.applied());
  Add(request, AsRead(changes), std::move(poll));
}

void PendingRywReads::ServePoll(OpenRead* read, protocol::Served&& served) {
  const std::optional<Duration>& bound = read->bound();
  const Index present = bound ? std::max(read->need, freshness_.read_index()) : read->need;
  ChangesAfter after = ChangesFor(read->query, history_, present);
  // A write that is still open is not applied here, so it comes after the present.
  if (const PollStart* const start = read->poll->start.get()) {
    after.index = start->BeforeWrites(after.index);
    if (after.index < history_.horizon()) return Fail(read, NoPosition(node_.self()));
  }
  size_t work = 0;
  ReadServed found = Evaluate(read->query, node_, after, &work);
  PortFor(*read).Spend(work);
  const bool is_fresh =
      bound <= Duration() || freshness_.IsFreshAsOf(freshness_.RequiredFreshness(*bound));
  ReplyOrAwaitChange(read, &found, std::move(served), is_fresh);
}

void PendingRywReads::LeaderServedPoll(OpenRead* read, ReadServed* found,
                                       protocol::Served&& served) {
  PollStart* const start = read->poll->start.get();
  if (start != nullptr && found->changes && !start->Accepts(*found->changes, node_.NextRetry()))
    return AwaitLaterWrites(read);
  // A leader that has restarted may have fewer changes than this node.
  if (found->compacted && *found->compacted <= node_.applied() &&
      node_.Follows(raft::Behavior::kRelease06)) {
    auto page = KnownChanges(read->changes().watch, node_, history_);
    if (page && page->changes.empty()) return RepeatFrom(page->since, Remove(read).get());
    if (page && read->need > node_.applied()) {
      // The poll is served when this node has caught up, so a timeout must not blame the leader.
      read->was_sent_to_leader = false;
      return;
    }
    if (page) *found = {.session = node_.session(), .changes = std::move(page)};
    if (!found->compacted) served = ServedHere(*read);
  }
  const Duration half{read->bound().value_or(Duration()).us / 2};
  const bool in_time =
      half == Duration() || node_.now() - read->first_forwarded <= OnOwnClock(half);
  ReplyOrAwaitChange(Remove(read).get(), found, std::move(served), in_time);
}

// If the writes take too long, the answer to the repeated question ends the wait.
void PendingRywReads::AwaitLaterWrites(OpenRead* read) {
  const PollStart& start = *read->poll->start;
  if (const std::optional<uint64_t> write = start.AwaitedWrite())
    return by_write_.Set(read, *write);
  if (const Token since = start.Position()) return RepeatFrom(*since, Remove(read).get());
  Fail(Remove(read).get(), NoPosition(node_.self()));
}

void PendingRywReads::RepeatFrom(const protocol::Session& since, OpenRead* read) {
  read->changes().watch.since = since;
  read->poll->start.reset();
  Add(read->request, *read, std::move(read->poll));
}

void PendingRywReads::ReplyOrAwaitChange(OpenRead* read, ReadServed* found,
                                         protocol::Served&& served, bool is_fresh) {
  std::optional<protocol::ChangePage>& page = found->changes;
  Time wake_at = read->poll->wait_for_change_ends;
  const bool is_quiet = !found->compacted && page->changes.empty() && page->complete;
  if (!is_quiet || node_.now() >= wake_at || draining_) {
    if (page && !is_fresh) page->complete = false;
    return Reply(read, found, std::move(served), *read->demand.bounds);
  }
  if (!MayWatch(*read)) return Fail(read, TooManyWatchers(node_));
  read->poll->has_place = true;
  read->poll->start.reset();
  read->changes().watch.since = page->since;
  read->changes().watch.from_start = false;
  read->changes().max_wait = Duration();
  const Duration bound = read->bound().value_or(Duration());
  // A follower that stays behind would not see the change.
  if (bound > Duration() || page->since.index > node_.applied().value())
    wake_at = std::min(wake_at, node_.now() + WatcherCheckInterval(bound));
  watchers_.Add({std::move(*read->request), std::move(read->poll)}, wake_at);
}

// After an error, a watcher would ask again from its old position. If that may be compacted by
// then, the watcher is first told how far nothing has changed.
void PendingRywReads::GiveUp(OpenRead* read, protocol::Error&& error) {
  if (read->poll && read->poll->clients_since && node_.Follows(raft::Behavior::kRelease06)) {
    const protocol::Session since = *read->changes().watch.since;
    const protocol::LogIndex old = read->poll->clients_since->index;
    const bool is_at_risk =
        draining_ || old < std::max(history_.horizon(), node_.raft().snapshot_index().value());
    if (is_at_risk && old < since.index && read->need <= node_.applied()) {
      ReadServed found{.session = node_.session(), .changes = {{.since = since}}};
      return Reply(read, &found, ServedHere(*read), *read->demand.bounds);
    }
  }
  Fail(read, std::move(error));
}

bool PendingRywReads::MayWatch(const OpenRead& read) {
  if (read.poll->has_place) return true;
  const Options& options = node_.options();
  const bool has_bytes =
      watchers_.text_bytes() + waiting_.polls().bytes < options.max_waiting_bytes;
  if (has_bytes && watches() < options.max_waiting_changes) return true;
  const protocol::Watch& watch = read.changes().watch;
  read.poll->has_place = watchers_.Evict(has_bytes ? 0 : watch.key.size() + watch.prefix.size());
  return read.poll->has_place;
}

void PendingRywReads::DecideWoken() {
  // In bytes of the AnswerBudget. One write may wake thousands that go on to wait for a read index.
  constexpr size_t kWorkPerWoken = 256;
  ReplyPort port = clients_.For(RequestClass::kChanges);
  while (watchers_.HasWoken() && !port.output_full()) {
    port.Spend(kWorkPerWoken);
    const std::unique_ptr<Watcher> woken = watchers_.TakeWoken();
    Add(&woken->request, *ReadIn(woken->request.body), std::move(woken->poll));
  }
}

void PendingRywReads::Drain() {
  draining_ = true;
  watchers_.WakeAll();
}

}  // namespace tidemark::server
