#include "node/replica/poll_tracker.h"

#include <algorithm>

namespace tidemark::replica {

constexpr Duration kMaxWaitForPosition = Duration::Millis(1'000);

void PollTracker::OnRequestArrived(PendingRequest* pending) {
  protocol::ClientRequest& request = pending->request;
  if (std::holds_alternative<protocol::WriteRequest>(request.body) &&
      writes_after_polls_.OnWriteArrived(++last_write_id_)) {
    pending->later_write_id = last_write_id_;
  }
  if (!std::holds_alternative<protocol::ChangesRequest>(request.body)) return;
  Poll& poll = *(pending->poll = std::make_unique<Poll>(&request, &writes_after_polls_, &store_));
  pending->expires_at = poll.wait_deadline + options_.request_timeout;
  if (!poll.start_tracker || !freshness_.IsFreshAsOf(store_.now() - kFailoverTime)) return;
  const std::optional<Index> min_index =
      MinIndexAtReplica(store_, request, server::AsRead(pending->changes_request()));
  if (!min_index) return;
  const server::Token& session = request.session;
  const bool is_token_ahead =
      *min_index > store_.applied_index() && session && session->index == min_index->value();
  poll.seen_index = min_index->value();
  poll.position_at_arrival = is_token_ahead ? session : store_.session_token();
  if (pending->changes_request().max_wait <= Duration()) return;
  poll.fallback_start_at = store_.now() + std::min(freshness_.late_after(), kMaxWaitForPosition);
  // If the long poll has no start point by this deadline, it starts at `position_at_arrival`. Allow
  // that only if the replica's data is very recent, or the poll would report changes made long
  // before it arrived.
  if (freshness_.IsFreshAsOf(store_.now() - kMaxWaitForPosition)) {
    poll.start_deadline = store_.now() + kMaxWaitForPosition;
  }
}

bool PollTracker::TrySetStartPosition(const protocol::ChangePage& page,
                                      PendingRequest* pending) const {
  Poll& poll = *pending->poll;
  poll.fallback_start_at = poll.start_deadline = Time::Never();
  // Before it starts, a long poll may have to wait for the log indexes of writes that arrived after
  // it. Cap that wait only if the poll has a fallback start point (`position_at_arrival`).
  const bool has_fallback = poll.position_at_arrival && !poll.compacted_error;
  const Time until = has_fallback ? store_.now() + kMaxWaitForPosition : Time::Never();
  if (!poll.start_tracker->TryAcceptPage(page, std::min(until, pending->expires_at))) return false;
  pending->changes_request().watch.since = page.since;
  poll.start_tracker.reset();
  return true;
}

// Starts the long poll at `position_at_arrival` if finding the cluster's latest log entry takes too
// long. The poll may then report a change from just before it arrived, which is better than missing
// a later one.
bool PollTracker::UseFallbackStartIfOverdue(PendingRequest* pending) const {
  const Poll& poll = *pending->poll;
  const bool can_use_fallback =
      poll.fallback_start_at != Time::Never() && !subscription_.may_reload();
  const bool is_late = store_.now() >= poll.fallback_start_at || pending->retry_count > 0;
  if (store_.now() < poll.start_deadline && !(can_use_fallback && is_late)) return false;
  pending->changes_request().watch.since = poll.position_at_arrival;
  return true;
}

bool PollTracker::ContinueAfterReply(PendingRequest* pending, protocol::Reply* reply) const {
  Poll& poll = *pending->poll;
  if (const auto* const error = std::get_if<protocol::Error>(&reply->body)) {
    if (error->reason == protocol::Reason::kCompacted) {
      return ContinueAfterCompacted(pending, reply);
    }
    // After a `compacted` error, the replica retried with a token of its own choice. If that token
    // is rejected too, give the client the original error.
    if (poll.compacted_error && error->code == protocol::ErrorCode::kPreconditionFailed) {
      reply->body = *poll.compacted_error;
    }
    return false;
  }
  protocol::ChangePage& page = std::get<protocol::ChangesOk>(reply->body).page;
  protocol::ChangesRequest& request = pending->changes_request();
  if (pending->LacksStartPosition()) {
    if (UseFallbackStartIfOverdue(pending) || !TrySetStartPosition(page, pending)) return true;
    return page.changes.empty() && request.max_wait > Duration();
  }
  poll.start_tracker.reset();
  const size_t num_already_seen = std::erase_if(
      page.changes, [&](const auto& change) { return change.index <= poll.seen_index; });
  const Duration max_upstream_wait = pending->link_cost ? Duration() : kMaxForwardedPollWait;
  const bool has_time_left = request.max_wait > max_upstream_wait && page.complete;
  pending->poll->has_no_changes_yet = page.changes.empty() && page.complete;
  if (!page.changes.empty() || (num_already_seen == 0 && !has_time_left)) return false;
  request.watch.since = page.since;
  request.watch.from_start = false;
  return true;
}

// Handles a `compacted` error from the upstream by trying the replica's own history, which may
// still have the changes.
bool PollTracker::ContinueAfterCompacted(PendingRequest* pending, protocol::Reply* reply) const {
  Poll& poll = *pending->poll;
  protocol::Watch& watch = pending->changes_request().watch;
  if (!watch.since) return false;
  poll.compacted_error = std::get<protocol::Error>(reply->body);
  const protocol::LogIndex refused_index = watch.since->index;
  if (poll.unchanged_up_to && poll.unchanged_up_to->index > refused_index) {
    watch.since = poll.unchanged_up_to;
  }
  if (auto page = server::IsWithinPrefix(options_.prefix, &watch)
                      ? ReadLocalChanges(watch, store_, change_history_)
                      : std::nullopt) {
    std::erase_if(page->changes,
                  [&](const auto& change) { return change.index <= poll.seen_index; });
    const std::optional<Index> min_index =
        MinIndexAtReplica(store_, pending->request, server::AsRead(pending->changes_request()));
    if (min_index && page->changes.empty()) {
      watch.since = page->since;
    } else if (min_index && *min_index <= store_.applied_index()) {
      *reply = MakeReply(*std::move(page), *store_.session_token(), pending);
      return false;
    }
  }
  if (watch.since->index > refused_index) return true;
  if (!poll.start_tracker || store_.now() >= poll.start_deadline) return false;
  // The changes after `position_at_arrival` were compacted, so start the poll at the current log
  // position instead.
  watch.since = std::nullopt;
  poll.fallback_start_at = Time::Never();
  return true;
}

// Adjusts `reply` before it is sent. If a long poll fails as `unavailable` after making progress,
// the client may get an empty page with the newer `since` instead. Otherwise it would retry with
// its old `since`, which the replica may be unable to serve.
void PollTracker::FinalizeReply(PendingRequest* pending, protocol::Reply* reply) {
  if (pending->later_write_id != 0) {
    writes_after_polls_.OnWriteAnswered(pending->later_write_id, reply->body, reply->session);
  }
  const auto* const error = std::get_if<protocol::Error>(&reply->body);
  if (error == nullptr || error->code != protocol::ErrorCode::kUnavailable) return;
  if (!pending->poll || !pending->poll->original_since) return;
  const protocol::Watch& watch = pending->changes_request().watch;
  const server::Token& unchanged_up_to = pending->poll->unchanged_up_to;
  const bool has_newer_position =
      IsTokenApplied(store_, unchanged_up_to) && unchanged_up_to->index > watch.since->index;
  const protocol::Session& since = has_newer_position ? *unchanged_up_to : *watch.since;
  const protocol::LogIndex client_index = pending->poll->original_since->index;
  const bool retry_may_fail = is_draining_ || client_index < change_history_.compacted_index() ||
                              since.index > store_.applied_index().value() ||
                              !server::IsWithinPrefix(options_.prefix, &watch);
  if (retry_may_fail && client_index < since.index &&
      server::HighestSeenIndex(pending->request) <= Index(since.index)) {
    *reply = MakeReply({.since = since}, since, pending);
  }
}

protocol::Reply PollTracker::MakeReply(protocol::ChangePage page, const protocol::Session& position,
                                       PendingRequest* pending) const {
  const protocol::ServedByFollower served{options_.name, Index(position.index),
                                          (store_.now() - pending->arrived_at).ToMillis()};
  return {{},
          protocol::ChangesOk{std::move(page), served, pending->changes_request().bounds},
          position};
}

}  // namespace tidemark::replica
