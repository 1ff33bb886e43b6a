#include "node/replica/read_handler.h"

#include <algorithm>
#include <utility>

#include "common/base/concat.h"
#include "node/server/refusals.h"
#include "protocol/error_phrases.h"

namespace tidemark::replica {

using protocol::ReadBounds;
using protocol::Reason;
using server::RequestClass;

namespace {

using Decision = protocol::Explanation::Decision;

// How long a read waits for a missing write before the replica sends a freshness query to speed it
// up. The write usually arrives sooner, and the query costs the leader a round of messages.
constexpr Duration kFreshnessQueryDelay = Duration::Millis(2);
// Unless it sets `if_behind`, a non-linearizable read waits at most four round trips plus this
// margin before it may be forwarded. The margin allows for delays in a chain of replicas.
constexpr Duration kWaitMargin = Duration::Millis(20);
// Extra time that a read may wait for fresh data, on top of its max_wait and two round trips. Some
// reads wait longer; see WaitDeadlines.
constexpr Duration kFreshnessMargin = Duration::Millis(500);
// How long a linearizable long poll waits for a read index before it is forwarded. Forwarding is
// avoided, because the upstream would send the same changes once for each poll.
constexpr Duration kPollReadIndexTimeout = Duration::Millis(2'000);
constexpr Duration kRecallDelay = Duration::Millis(100);

}  // namespace

ReadHandler::ReadHandler(const Options* options, const server::StoreView* store,
                         const server::ChangeHistory* change_history,
                         const server::ReplyPort& reply_port, const Upstreams* upstreams,
                         Freshness* freshness, Subscription* subscription,
                         PollTracker* poll_tracker, Forwarder* forwarder,
                         server::LinkThrottle* link_throttle, LazyCopy* lazy_copy)
    : options_(*options),
      store_(*store),
      change_history_(*change_history),
      reply_port_(reply_port),
      upstreams_(*upstreams),
      freshness_(*freshness),
      subscription_(*subscription),
      poll_tracker_(*poll_tracker),
      forwarder_(*forwarder),
      link_throttle_(*link_throttle),
      lazy_copy_(lazy_copy) {}

void ReadHandler::HandleRequest(PendingRequest&& pending) {
  const std::optional<Read> read = server::ReadIn(pending.request.body);
  if (!read) return forwarder_.Forward(std::move(pending));
  pending.number = next_request_id_++;
  pending.arrived_at = store_.now();
  pending.confirm_as_of = freshness_.CurrentStepTime();
  if (!pending.was_forwarded && !IsProbeRead(read->query)) {
    ++total_reads_;
    if (lazy_copy_ != nullptr && !pending.poll && !IsLazy(*read) &&
        !server::HighestSeenIndex(pending.request)) {
      ++lazy_copy_->report().without_token_count;
    }
  }
  Dispatch(&pending);
}

void ReadHandler::Dispatch(PendingRequest* pending) {
  if (pending->LacksStartPosition()) {
    if (pending->poll->start_tracker->has_first_page()) return AwaitLaterWrites(pending);
    poll_tracker_.UseFallbackStartIfOverdue(pending);
  }
  const Read read = *server::ReadIn(pending->request.body);
  if (!IsWithinPrefix(options_.prefix, read.query)) {
    return Forward(pending, read, ForwardReason::kOtherPrefix);
  }
  if (!HasCopyFor(*pending, read)) return Forward(pending, read, ForwardReason::kNoCopy);
  const std::optional<Index> min_index = MinIndexAtReplica(store_, pending->request, read);
  if (!min_index) return Forward(pending, read, ForwardReason::kOtherHistory);
  // At a lazy replica (which serves outdated data on purpose), wait for a read index first, so that
  // the replica has caught up. Otherwise timing would decide whether the read gets outdated data or
  // is forwarded.
  if (const server::StepTime arrival = pending->confirm_as_of; IsLazy(read)) {
    const Time wake_at = std::min(
        {pending->arrived_at + options_.outage_after, freshness_.outage_at(), pending->expires_at});
    if (store_.now() < wake_at &&
        freshness_.ConfirmFreshAsOf(arrival) == server::ConfirmationStatus::kPending) {
      return by_confirmation_.InsertOrUpdate(Enqueue(pending, wake_at), arrival);
    }
  }

  const ReadBounds& bounds = *read.requirements.bounds;
  const ReadDecision decision = DecideRead(SituationOf(*pending, read.requirements, *min_index));
  switch (decision.action) {
    case ReadDecision::Action::kServe:
      return Serve(pending, read, *min_index, bounds);
    case ReadDecision::Action::kServeStale:
      return Serve(pending, read, *min_index,
                   *server::BoundsForStaleReply(bounds, freshness_.FreshAsOf(), store_.now()));
    case ReadDecision::Action::kWaitForEntries:
    case ReadDecision::Action::kWaitForFreshness:
    case ReadDecision::Action::kWaitForConfirmation:
      return EnqueueWaiting(decision.action, pending, read, *min_index);
    case ReadDecision::Action::kForward:
      return Forward(pending, read, decision.reason);
    case ReadDecision::Action::kRefuseBehind:
      subscription_.RequestImmediatePush();
      return Refuse(pending, Reason::kBehind,
                    Concat("has index ", store_.applied_index().value(), " and the read needs ",
                           min_index->value(), "; if_behind forbids asking the upstream"),
                    min_index);
    case ReadDecision::Action::kRefuseStale:
      return Refuse(
          pending, Reason::kStale,
          Concat("cannot show that its copy is at most ", bounds.max_staleness->ToMillis(),
                 " ms old (max_staleness_ms): no upstream has confirmed that in time"));
  }
}

bool ReadHandler::HasCopyFor(const PendingRequest& pending, const Read& read) const {
  // While the replica reloads its data, the old copy gets no more changes. So that copy cannot
  // serve a long poll that starts at the latest log entry, or after the copy's last entry.
  if (pending.poll && subscription_.may_reload() && store_.now() < freshness_.outage_at()) {
    const server::Token& since = WatchIn(read.query)->since;
    if (pending.LacksStartPosition() || (since && since->index > store_.applied_index().value())) {
      return false;
    }
  }
  // Check that the cluster has enabled the features that this query needs. If keys have versions,
  // the feature level is at least kQueryFeatureLevel, even if the upstream has not reported it yet.
  const raft::FeatureLevel level = RequiredLevel(read.query);
  return store_.has_versions() &&
         (level == server::kQueryFeatureLevel || freshness_.feature_level() >= level.value());
}

server::WaitLimits<Time> ReadHandler::WaitDeadlines(
    const PendingRequest& pending, const server::ReadRequirements& requirements) const {
  const ReadBounds& bounds = *requirements.bounds;
  // The default time to wait for missing changes. A round trip may be added, since the changes can
  // take that long and forwarding would be no faster.
  Duration default_wait = options_.follower_wait;
  if (options_.wait_from_reply) default_wait.us += freshness_.min_round_trip().us;
  Duration wait = std::min(requirements.max_wait.value_or(default_wait),
                           Duration{freshness_.round_trip().us * 4 + kWaitMargin.us});
  if (bounds.max_staleness == Duration()) {
    // Forward a probe (a test read) without waiting: a downstream replica sends it to learn quickly
    // whether this replica can forward.
    const bool is_probe = IsProbeRead(server::ReadIn(pending.request.body)->query);
    wait = freshness_.is_renewing() && !is_probe ? freshness_.late_after() : Duration();
    const bool poll_can_wait = pending.poll && (!pending.LacksStartPosition() ||
                                                pending.poll->fallback_start_at != Time::Never());
    if (poll_can_wait && store_.now() < freshness_.waiting_since() + kFailoverTime) {
      wait = kPollReadIndexTimeout;
    }
    // Wait for at most half of the request timeout, to leave time for forwarding.
    wait = std::min({wait, requirements.max_wait.value_or(wait), options_.request_timeout / 2});
  }
  Time freshness_deadline = pending.arrived_at + requirements.max_wait.value_or(Duration()) +
                            kFreshnessMargin + freshness_.round_trip() * 2;
  if (!requirements.max_wait && !bounds.if_behind) {
    freshness_deadline =
        std::max(freshness_deadline,
                 std::min(freshness_.waiting_since(), pending.arrived_at) + kFailoverTime);
  }
  // A read with stale_if_error may get stale data once an outage is detected, so let it wait that
  // long. Detection starts with the next freshness query, which may be sent after the read arrived.
  if (bounds.stale_if_error) {
    freshness_deadline =
        std::max(freshness_deadline,
                 std::min(freshness_.outage_at(), pending.arrived_at + options_.outage_after * 2));
  }
  return {std::min(pending.arrived_at + wait, pending.expires_at),
          requirements.max_wait
              ? std::min(pending.arrived_at + *requirements.max_wait, pending.expires_at)
              : pending.expires_at,
          std::min(freshness_deadline, pending.expires_at)};
}

ReadSituation ReadHandler::SituationOf(const PendingRequest& pending,
                                       const server::ReadRequirements& requirements,
                                       Index min_index) {
  const Time now = store_.now();
  const ReadBounds& bounds = *requirements.bounds;
  const std::optional<Duration>& max_staleness = bounds.max_staleness;
  ReadSituation situation{
      .prefer_follower = requirements.prefer_follower,
      .if_behind = bounds.if_behind,
      .is_behind = min_index > store_.applied_index(),
      .is_fresh_as_of_arrival = freshness_.IsFreshAsOf(pending.arrived_at),
      .can_forward = upstreams_.can_forward(),
      .in_outage = now >= freshness_.outage_at(),
      .expired_waits = ExpiredLimits(now, WaitDeadlines(pending, requirements))};
  if (max_staleness == Duration()) {
    if (requirements.prefer_follower) {
      situation.confirmation = freshness_.ConfirmFreshAsOf(pending.confirm_as_of);
    }
  } else if (max_staleness) {
    situation.accepts_stale = bounds.stale_if_error.has_value();
    if (requirements.prefer_follower || situation.accepts_stale) {
      freshness_.KeepFreshFor(*max_staleness);
    }
    situation.is_fresh =
        freshness_.IsFreshAsOf(pending.arrived_at - server::WithClockDriftMargin(*max_staleness));
    situation.is_within_stale_if_error =
        !situation.is_fresh && server::BoundsForStaleReply(bounds, freshness_.FreshAsOf(), now);
  }
  return situation;
}

void ReadHandler::EnqueueWaiting(ReadDecision::Action action, PendingRequest* pending,
                                 const Read& read, Index min_index) {
  if (read.requirements.explain) SetExplanation(Decision::kWait, min_index, pending);
  const server::WaitLimits<Time> deadlines = WaitDeadlines(*pending, read.requirements);
  const auto enqueue = [&](auto... other_deadlines) {
    pending = Enqueue(pending, server::FirstTimeAfter(
                                   store_.now(), {deadlines.redirect_wait,
                                                  deadlines.client_max_wait, other_deadlines...}));
  };
  if (action == ReadDecision::Action::kWaitForFreshness) {
    const Time as_of = pending->arrived_at -
                       server::WithClockDriftMargin(*read.requirements.bounds->max_staleness);
    freshness_.RequestFreshAsOf(as_of);
    enqueue(deadlines.freshness_wait, freshness_.outage_at());
    by_freshness_.InsertOrUpdate(pending, as_of);
  } else if (action == ReadDecision::Action::kWaitForEntries) {
    if (store_.now() >= pending->arrived_at + kFreshnessQueryDelay) {
      freshness_.RequestFreshAsOf(pending->arrived_at);
    }
    enqueue(pending->arrived_at + kFreshnessQueryDelay);
    by_index_.InsertOrUpdate(pending, min_index);
    by_freshness_.InsertOrUpdate(pending, pending->arrived_at);
  } else {
    enqueue();
    by_confirmation_.InsertOrUpdate(pending, pending->confirm_as_of);
  }
}

// Fills in the reply's `explain` details. A replica has no log, so it reports its applied index in
// place of the log's index.
void ReadHandler::SetExplanation(Decision decision, Index min_index,
                                 PendingRequest* pending) const {
  const Index applied_index = store_.applied_index();
  pending->explanation = {decision,
                          applied_index,
                          min_index,
                          applied_index,
                          applied_index >= min_index,
                          freshness_.round_trip()};
}

bool ReadHandler::IsLazy(const Read& read) const {
  return lazy_copy_ != nullptr && WatchIn(read.query) == nullptr &&
         read.requirements.bounds->max_staleness != Duration();
}

const server::StoreView& ReadHandler::StateForRead(const PendingRequest& pending, const Read& read,
                                                   Index min_index) {
  if (!IsLazy(read) || (IsProbeRead(read.query) && min_index > lazy_copy_->applied_index())) {
    return store_;
  }
  std::optional<Time> min_fresh_as_of;
  if (const auto& bound = read.requirements.bounds->max_staleness) {
    min_fresh_as_of = pending.arrived_at - server::WithClockDriftMargin(*bound);
  }
  const server::StoreView* const state =
      lazy_copy_->StateForRead(pending.request.body, min_index, min_fresh_as_of);
  return state != nullptr ? *state : store_;
}

void ReadHandler::Serve(PendingRequest* pending, const Read& read, Index min_index,
                        const ReadBounds& bounds) {
  server::ReplyPort class_port = reply_port_.ForClass(RequestClassOf(read.query));
  if (class_port.is_budget_exhausted()) {
    return awaiting_reply_budget_.InsertOrUpdate(Enqueue(pending, Time::Never()),
                                                 class_port.request_class());
  }
  if (pending->poll) return ServePoll(pending, min_index);
  if (!pending->was_forwarded && IsCountedInMetrics(read.query)) {
    ++(pending->arrived_at == store_.now() ? counters_.served_at_once
                                           : counters_.served_after_wait);
    counters_.served_stale += bounds.stale ? 1 : 0;
    counters_.AddWait(store_.now() - pending->arrived_at);
  }
  // Record "served" in the reply's `explain` details, unless they already say that the read waited.
  if (read.requirements.explain &&
      (!pending->explanation || pending->explanation->decision != Decision::kWait)) {
    SetExplanation(Decision::kServe, min_index, pending);
  }
  size_t work_bytes = 0;
  server::ReadAnswer result =
      EvaluateQuery(read.query, StateForRead(*pending, read, min_index), {}, &work_bytes);
  class_port.SpendBudget(work_bytes);
  ReplyToClient(pending, read.query, &result, bounds);
}

void ReadHandler::ReplyToClient(PendingRequest* pending, const server::Query& query,
                                server::ReadAnswer* result, const ReadBounds& bounds) {
  const auto make_served_by = [&] {
    return protocol::ServedByFollower{options_.name, Index(result->session->index),
                                      (store_.now() - pending->arrived_at).ToMillis()};
  };
  const auto make_body = [&] {
    return MakeQueryReply(query, result, MakeVariant<protocol::ServedByNode>(make_served_by),
                          bounds, store_.keyspace().limits());
  };
  reply_port_.ForClass(RequestClassOf(query))
      .EmplaceReply(std::move(pending->request.from), make_body, result->session,
                    pending->explanation);
}

void ReadHandler::ServePoll(PendingRequest* pending, Index min_index) {
  Poll& poll = *pending->poll;
  const Read read = server::AsRead(pending->changes_request());
  const std::optional<Duration> max_staleness = read.requirements.bounds->max_staleness;
  if (pending->LacksStartPosition()) {
    const protocol::LogIndex start_index =
        std::max({min_index.value(), poll.start_tracker->EarliestStartIndex(),
                  max_staleness ? freshness_.fresh_index() : 0, change_history_.compacted_index()});
    if (!poll_tracker_.TrySetStartPosition(
            {.since = store_.keyspace().history().TokenAt(start_index)}, pending)) {
      return AwaitLaterWrites(pending);
    }
  }
  server::ChangeCursor cursor = ChangeCursorFor(read.query, change_history_, min_index);
  cursor.after_index =
      std::max({cursor.after_index, poll.seen_index,
                IsTokenApplied(store_, poll.unchanged_up_to) ? poll.unchanged_up_to->index : 0});
  size_t work_bytes = 0;
  server::ReadAnswer result = EvaluateQuery(read.query, store_, cursor, &work_bytes);
  if (result.compacted_index) return Forward(pending, read, ForwardReason::kCompacted);
  reply_port_.ForClass(RequestClass::kChanges).SpendBudget(work_bytes);
  poll.start_tracker.reset();
  protocol::ChangePage& page = *result.changes;
  Time wake_at = poll_tracker_.WaitDeadline(poll);
  if (!page.changes.empty() || !page.complete || store_.now() >= wake_at) {
    // Mark the page as incomplete if the replica's data no longer meets the staleness bound.
    if (max_staleness > Duration() &&
        !freshness_.IsFreshAsOf(store_.now() - server::WithClockDriftMargin(*max_staleness))) {
      page.complete = false;
    }
    return ReplyToClient(pending, read.query, &result, *read.requirements.bounds);
  }
  // How often to check the replica's freshness while this long poll waits. Check rarely for a
  // linearizable poll, because each check costs the leader a round of messages.
  const Duration interval =
      server::WatcherCheckInterval(max_staleness > Duration() ? *max_staleness : kFailoverTime);
  if (max_staleness) wake_at = std::min(wake_at, store_.now() + interval);
  pending = Enqueue(pending, wake_at);
  waiting_.AwaitChange(pending, &pending->changes_request().watch);
  polls_checked_up_to_ = page.since;
}

void ReadHandler::AwaitLaterWrites(PendingRequest* pending) {
  Poll& poll = *pending->poll;
  if (const std::optional<uint64_t> write_id = poll.start_tracker->AwaitedWrite()) {
    return by_awaited_write_.InsertOrUpdate(Enqueue(pending, poll.start_tracker->wait_deadline()),
                                            *write_id);
  }
  server::Token& since = pending->changes_request().watch.since =
      poll.start_tracker->StartPosition();
  poll.start_tracker.reset();
  if (!since) since = poll.position_at_arrival;
  if (since) return Dispatch(pending);
  reply_port_.Reply(std::move(pending->request.from), server::NoPositionError(options_.name));
}

void ReadHandler::Forward(PendingRequest* pending, const Read& read, ForwardReason reason) {
  if (!AdmitToLink(pending, read, reason)) return EnqueueThrottled(pending, read, reason);
  if (pending->poll) {
    const Duration remaining_wait =
        std::max(poll_tracker_.WaitDeadline(*pending->poll) - store_.now(), Duration());
    // Round up to whole milliseconds, so that the upstream does not end the wait early.
    pending->changes_request().max_wait = Duration::Millis((remaining_wait.us + 999) / 1000);
  }
  pending->copy_may_catch_up = reason != ForwardReason::kOtherPrefix &&
                               reason != ForwardReason::kCompacted &&
                               read.requirements.prefer_follower &&
                               read.requirements.bounds->if_behind != protocol::IfBehind::kRedirect;
  if (read.requirements.explain) {
    const Decision decision = reason == ForwardReason::kLeaderPreferred ? Decision::kLeaderPreferred
                                                                        : Decision::kRedirect;
    SetExplanation(upstreams_.forwarding_upstream() != nullptr ? decision : Decision::kNoLeader,
                   server::HighestSeenIndex(pending->request), pending);
  }
  if (!std::exchange(pending->was_forwarded, true) && !IsProbeRead(read.query)) {
    counters_.redirected += IsCountedInMetrics(read.query) ? 1 : 0;
    ++forwards_by_reason_[static_cast<size_t>(reason)];
  }
  forwarder_.Forward(std::move(*pending));
}

// Takes back forwarded reads that the replica's copy can now serve. On a saturated link, the copy
// may catch up long before their replies arrive.
void ReadHandler::RecallForwardedReads() {
  if (forwarder_.size() == 0 || store_.now() < next_recall_at_) return;
  next_recall_at_ = store_.now() + kRecallDelay;
  const auto can_serve = [this](const PendingRequest& pending) {
    if (!pending.copy_may_catch_up || store_.now() < pending.arrived_at + kRecallDelay) {
      return false;
    }
    const Read read = *server::ReadIn(pending.request.body);
    const auto min_index =
        HasCopyFor(pending, read) ? MinIndexAtReplica(store_, pending.request, read) : std::nullopt;
    return min_index && DecideRead(SituationOf(pending, read.requirements, *min_index)).action ==
                            ReadDecision::Action::kServe;
  };
  for (PendingRequest& pending : forwarder_.TakeIf(can_serve)) {
    pending.number = next_request_id_++;
    Dispatch(&pending);
  }
}

void ReadHandler::Refuse(PendingRequest* pending, Reason reason, const std::string& detail,
                         std::optional<Index> min_index) {
  const protocol::Error error{
      .code = protocol::ErrorCode::kUnavailable,
      .text = Concat(options_.name, " ", detail, "; ", protocol::phrases::kNothingDone,
                     " try again, or ask another node"),
      .reason = reason,
      .leader = freshness_.leader(),
      .applied_index = store_.applied_index(),
      .min_index = min_index};
  if (!pending->was_forwarded && IsCountedInMetrics(server::ReadIn(pending->request.body)->query)) {
    counters_.AddRefusal(error);
  }
  forwarder_.ReplyToClient(pending, {.body = error});
}

PendingRequest* ReadHandler::Enqueue(PendingRequest* pending, Time wake_at) {
  const size_t bytes = server::MemoryBytes(pending->request);
  pending = waiting_.Add(std::move(*pending), bytes);
  by_wake_time_.InsertOrUpdate(pending, wake_at);
  if (pending->poll) polls_by_client_.InsertOrUpdate(pending, pending->request.from.client);
  return pending;
}

// Removes `pending` from `waiting_`. If it is a poll that was waiting for a change, resets its
// arrival time to now.
std::unique_ptr<PendingRequest> ReadHandler::Remove(PendingRequest* pending) {
  if (pending->poll && waiting_.AwaitsChange(pending)) {
    pending->poll->unchanged_up_to = polls_checked_up_to_;
    pending->arrived_at = store_.now();
    if (store_.now() >= by_wake_time_.KeyOf(pending)) {
      pending->confirm_as_of = freshness_.CurrentStepTime();
    }
  }
  link_throttle_.CancelWaiting(static_cast<uint64_t>(pending->number));
  return waiting_.Remove(pending);
}

void ReadHandler::OnCopyAdvanced(const protocol::FeedOk& page) {
  if (watch_count() == 0) return;
  std::vector<std::unique_ptr<PendingRequest>> woken_polls;
  for (const protocol::FeedChange& change : page.changes) {
    for (const uint64_t request_id : waiting_.WatchersOf(change.key)) {
      woken_polls.push_back(Remove(waiting_.Find(static_cast<int64_t>(request_id))));
    }
  }
  polls_checked_up_to_ = page.position;
  for (const auto& pending : woken_polls) Dispatch(pending.get());
}

// Re-evaluates all waiting reads. Removes them all from the queue first, because requeuing one long
// poll advances `polls_checked_up_to_`. Polls still in the queue would then skip changes that they
// have not seen.
void ReadHandler::RedispatchAll() {
  std::vector<std::unique_ptr<PendingRequest>> removed;
  while (size() > 0) removed.push_back(Remove(waiting_.first()));
  for (const auto& pending : removed) Dispatch(pending.get());
}

void ReadHandler::OnRouteChanged() {
  for (PendingRequest* const pending : by_freshness_.InRange({INT64_MIN}, Time::Never())) {
    Redispatch(pending);
  }
}

void ReadHandler::WakeReadyReads() {
  RecallForwardedReads();
  for (const uint64_t write_id : poll_tracker_.TakeAnsweredWrites()) {
    while (PendingRequest* const pending = by_awaited_write_.Find(write_id)) Redispatch(pending);
  }
  // When a full reload becomes likely, re-evaluate the long polls that have no start point yet.
  // They are waiting for the replica's old data to catch up, which it will not do.
  if (!std::exchange(expects_reload_, subscription_.may_reload()) && expects_reload_) {
    for (PendingRequest* const pending : waiting_.All()) {
      if (pending->LacksStartPosition()) Redispatch(pending);
    }
  }
  if (size() == 0) return;
  for (const RequestClass request_class : server::kRequestClasses) {
    while (awaiting_reply_budget_.Find(request_class) != nullptr &&
           !reply_port_.ForClass(request_class).is_budget_exhausted()) {
      Redispatch(awaiting_reply_budget_.Find(request_class));
    }
  }
  const auto is_fresh = [this](Time time) { return freshness_.IsFreshAsOf(time); };
  const auto is_answered = [this](server::StepTime arrival) {
    return freshness_.ConfirmFreshAsOf(arrival) != server::ConfirmationStatus::kPending;
  };
  while (PendingRequest* const pending = by_index_.TakeUpTo(store_.applied_index())) {
    Redispatch(pending);
  }
  while (PendingRequest* const pending = by_freshness_.TakeIf(is_fresh)) Redispatch(pending);
  while (PendingRequest* const pending = by_confirmation_.TakeIf(is_answered)) Redispatch(pending);
  while (by_wake_time_.deadline() <= store_.now()) {
    Redispatch(by_wake_time_.Find(by_wake_time_.deadline()));
  }
  ReleaseThrottledReads();
}

void ReadHandler::EndWatchesOf(const std::string& client) {
  while (PendingRequest* const pending = polls_by_client_.Find(client)) {
    const int64_t request_id = pending->number;
    pending->poll->wait_deadline = store_.now();
    Redispatch(pending);
    if (PendingRequest* const still_waiting = waiting_.Find(request_id)) {
      Refuse(Remove(still_waiting).get(), Reason::kCancelled,
             "has ended the wait of a client that has left");
    }
  }
}

void ReadHandler::Drain() {
  if (!poll_tracker_.BeginDraining()) return;
  auto forwarded =
      forwarder_.TakeIf([](const PendingRequest& pending) { return pending.poll != nullptr; });
  RedispatchAll();
  for (PendingRequest& pending : forwarded) HandleRequest(std::move(pending));
}

void ReadHandler::Stop() {
  Drain();
  while (size() > 0) Refuse(Remove(waiting_.first()).get(), Reason::kTimedOut, "is shutting down");
}

Time ReadHandler::deadline() const {
  Time earliest = std::min(by_wake_time_.deadline(), link_throttle_.deadline());
  if (awaiting_reply_budget_.empty()) return earliest;
  for (const RequestClass request_class : server::kRequestClasses) {
    if (awaiting_reply_budget_.Find(request_class) != nullptr) {
      earliest = std::min(earliest, reply_port_.ForClass(request_class).next_reply_time());
    }
  }
  return earliest;
}

void ReadHandler::CheckInvariants() const {
  waiting_.CheckInvariants();
  for (const PendingRequest* const pending : waiting_.All()) {
    TM_ASSERT(awaiting_reply_budget_.Contains(pending) ||
              by_wake_time_.KeyOf(pending) <= pending->expires_at);
    TM_ASSERT(!by_index_.Contains(pending) || by_index_.KeyOf(pending) > store_.applied_index());
    TM_ASSERT(!waiting_.AwaitsChange(pending) || polls_checked_up_to_ == store_.session_token());
  }
}

}  // namespace tidemark::replica
