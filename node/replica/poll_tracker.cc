#include "node/replica/poll_tracker.h"

#include <algorithm>

namespace tidemark::replica {

constexpr Duration kLongestWaitForPosition = Duration::Millis(1'000);

void Polls::Arrived(PendingRequest* open) {
  protocol::ClientRequest& request = open->request;
  if (std::holds_alternative<protocol::WriteRequest>(request.body) &&
      writes_.Arrived(++last_write_))
    open->later_write = last_write_;
  if (!std::holds_alternative<protocol::ChangesRequest>(request.body)) return;
  Poll& poll = *(open->poll = std::make_unique<Poll>(&request, &writes_, &store_));
  open->expires = poll.wait_for_change_ends + options_.request_timeout;
  if (!poll.start || subscription_.may_reload() ||
      !freshness_.IsFreshAsOf(store_.now() - kFailoverTime))
    return;
  const std::optional<Index> need = NeedIn(store_, request, server::AsRead(open->changes()));
  if (!need) return;
  const server::Token& session = request.session;
  const bool is_ahead = *need > store_.applied() && session && session->index == need->value();
  poll.seen_to = need->value();
  poll.position_at_arrival = is_ahead ? session : store_.session();
  if (open->changes().max_wait <= Duration()) return;
  poll.position_due = store_.now() + std::min(freshness_.late_after(), kLongestWaitForPosition);
  // If the long poll has no start point by this deadline, it starts at `position_at_arrival`. Allow
  // that only if the replica's data is very recent, or the poll would report changes made long
  // before it arrived.
  if (freshness_.IsFreshAsOf(store_.now() - kLongestWaitForPosition))
    poll.begins_by = store_.now() + kLongestWaitForPosition;
}

bool Polls::BeginsWith(const protocol::ChangePage& page, PendingRequest* open) const {
  Poll& poll = *open->poll;
  poll.position_due = poll.begins_by = Time::Never();
  // Before it starts, a long poll may have to wait for the log indexes of writes that arrived after
  // it. Cap that wait only if the poll has a fallback start point (`position_at_arrival`).
  const bool has_other = poll.position_at_arrival && !poll.compacted;
  const Time until = has_other ? store_.now() + kLongestWaitForPosition : Time::Never();
  if (!poll.start->Accepts(page, std::min(until, open->expires))) return false;
  open->changes().watch.since = page.since;
  poll.start.reset();
  return true;
}

// Starts the long poll at `position_at_arrival` if finding the cluster's latest log entry takes too
// long. The poll may then report a change from just before it arrived, which is better than missing
// a later one.
bool Polls::TakePositionIfOverdue(PendingRequest* open) const {
  const Poll& poll = *open->poll;
  const bool is_useful = poll.position_due != Time::Never() && !subscription_.may_reload();
  const bool is_late = store_.now() >= poll.position_due || open->repeats > 0;
  if (store_.now() < poll.begins_by && !(is_useful && is_late)) return false;
  open->changes().watch.since = poll.position_at_arrival;
  return true;
}

bool Polls::GoesOn(PendingRequest* open, protocol::Reply* reply) const {
  Poll& poll = *open->poll;
  if (const auto* const error = std::get_if<protocol::Error>(&reply->body)) {
    if (error->reason == protocol::Reason::kCompacted) return GoesOnAfterCompacted(open, reply);
    // After a `compacted` error, the replica retried with a token of its own choice. If that token
    // is rejected too, give the client the original error.
    if (poll.compacted && error->code == protocol::ErrorCode::kPreconditionFailed)
      reply->body = *poll.compacted;
    return false;
  }
  protocol::ChangePage& page = std::get<protocol::ChangesOk>(reply->body).page;
  protocol::ChangesRequest& request = open->changes();
  if (open->LacksPosition()) {
    if (TakePositionIfOverdue(open) || !BeginsWith(page, open)) return true;
    return page.changes.empty() && request.max_wait > Duration();
  }
  poll.start.reset();
  const size_t seen =
      std::erase_if(page.changes, [&](const auto& one) { return one.index <= poll.seen_to; });
  const Duration has_waited = open->cost ? Duration() : kLongestForwardedWait;
  const bool has_time_left = request.max_wait > has_waited && page.complete;
  open->poll->is_quiet = page.changes.empty() && page.complete;
  if (!page.changes.empty() || (seen == 0 && !has_time_left)) return false;
  request.watch.since = page.since;
  request.watch.from_start = false;
  return true;
}

// Handles a `compacted` error from the upstream by trying the replica's own history, which may
// still have the changes.
bool Polls::GoesOnAfterCompacted(PendingRequest* open, protocol::Reply* reply) const {
  Poll& poll = *open->poll;
  protocol::Watch& watch = open->changes().watch;
  if (!watch.since) return false;
  poll.compacted = std::get<protocol::Error>(reply->body);
  const protocol::LogIndex refused = watch.since->index;
  if (poll.quiet_to && poll.quiet_to->index > refused) watch.since = poll.quiet_to;
  if (auto page = server::IsWithin(options_.prefix, &watch) ? KnownChanges(watch, store_, changes_)
                                                            : std::nullopt) {
    std::erase_if(page->changes, [&](const auto& one) { return one.index <= poll.seen_to; });
    const std::optional<Index> need =
        NeedIn(store_, open->request, server::AsRead(open->changes()));
    if (need && page->changes.empty()) {
      watch.since = page->since;
    } else if (need && *need <= store_.applied()) {
      *reply = ReplyOf(*std::move(page), *store_.session(), open);
      return false;
    }
  }
  if (watch.since->index > refused) return true;
  if (!poll.start || store_.now() >= poll.begins_by) return false;
  // The changes after `position_at_arrival` were compacted, so start the poll at the current log
  // position instead.
  watch.since = std::nullopt;
  poll.position_due = Time::Never();
  return true;
}

// Adjusts `reply` before it is sent. If a long poll fails as `unavailable` after making progress,
// the client may get an empty page with the newer `since` instead. Otherwise it would retry with
// its old `since`, which the replica may be unable to serve.
void Polls::Finish(PendingRequest* open, protocol::Reply* reply) {
  if (open->later_write != 0) writes_.Answered(open->later_write, reply->body, reply->session);
  const auto* const error = std::get_if<protocol::Error>(&reply->body);
  if (error == nullptr || error->code != protocol::ErrorCode::kUnavailable) return;
  if (!open->poll || !open->poll->clients_since) return;
  const protocol::Watch& watch = open->changes().watch;
  const server::Token& quiet_to = open->poll->quiet_to;
  const bool is_further = HasApplied(store_, quiet_to) && quiet_to->index > watch.since->index;
  const protocol::Session& since = is_further ? *quiet_to : *watch.since;
  const protocol::LogIndex old = open->poll->clients_since->index;
  const bool is_at_risk = draining_ || old < changes_.horizon() ||
                          since.index > store_.applied().value() ||
                          !server::IsWithin(options_.prefix, &watch);
  if (is_at_risk && old < since.index && server::SeenBy(open->request) <= Index(since.index))
    *reply = ReplyOf({.since = since}, since, open);
}

protocol::Reply Polls::ReplyOf(protocol::ChangePage page, const protocol::Session& state,
                               PendingRequest* open) const {
  const protocol::ServedByFollower served{options_.name, Index(state.index),
                                          (store_.now() - open->arrived).ToMillis()};
  return {{}, protocol::ChangesOk{std::move(page), served, open->changes().bounds}, state};
}

}  // namespace tidemark::replica
