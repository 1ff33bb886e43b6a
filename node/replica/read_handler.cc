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
constexpr Duration kAskAfter = Duration::Millis(2);
// Unless it sets `if_behind`, a non-linearizable read waits at most four round trips plus this
// margin before it may be forwarded. The margin allows for delays in a chain of replicas.
constexpr Duration kWaitMargin = Duration::Millis(20);
// Extra time that a read may wait for fresh data, on top of its max_wait and two round trips. Some
// reads wait longer; see EndsOfWaits.
constexpr Duration kFreshnessMargin = Duration::Millis(500);
// How long a linearizable long poll waits for a read index before it is forwarded. Forwarding is
// avoided, because the upstream would send the same changes once for each poll.
constexpr Duration kWatchAwaitsConfirmation = Duration::Millis(2'000);
constexpr Duration kRecallAfter = Duration::Millis(100);

}  // namespace

Reads::Reads(const Options* options, const server::StoreView* store,
             const server::ChangeHistory* changes, const server::ReplyPort& clients,
             const Upstreams* upstreams, Freshness* freshness, Subscription* subscription,
             Polls* polls, Forwards* forwards, server::LinkShare* share, LazyCopy* lazy)
    : options_(*options),
      store_(*store),
      changes_(*changes),
      clients_(clients),
      upstreams_(*upstreams),
      freshness_(*freshness),
      subscription_(*subscription),
      polls_(*polls),
      forwards_(*forwards),
      share_(*share),
      lazy_(lazy) {}

void Reads::Add(PendingRequest&& open) {
  const std::optional<Read> read = server::ReadIn(open.request.body);
  if (!read) return forwards_.Add(std::move(open));
  open.number = next_number_++;
  open.arrived = store_.now();
  open.to_confirm = freshness_.Arrival();
  if (!open.was_forwarded && !IsProbe(read->query)) {
    ++total_;
    if (lazy_ != nullptr && !open.poll && !IsLazy(*read) && !server::SeenBy(open.request))
      ++lazy_->report().without_token;
  }
  Decide(&open);
}

void Reads::Decide(PendingRequest* open) {
  if (open->LacksPosition()) {
    if (open->poll->start->has_present()) return AwaitLaterWrites(open);
    polls_.TakePositionIfOverdue(open);
  }
  const Read read = *server::ReadIn(open->request.body);
  if (!IsWithin(options_.prefix, read.query))
    return Forward(open, read, ForwardReason::kOtherPrefix);
  if (!HasCopyFor(*open, read)) return Forward(open, read, ForwardReason::kNoCopy);
  const std::optional<Index> need = NeedIn(store_, open->request, read);
  if (!need) return Forward(open, read, ForwardReason::kOtherHistory);
  // At a lazy replica (which serves outdated data on purpose), wait for a read index first, so that
  // the replica has caught up. Otherwise timing would decide whether the read gets outdated data or
  // is forwarded.
  if (const server::StepTime arrival = open->to_confirm; IsLazy(read)) {
    const Time until =
        std::min({open->arrived + options_.outage_after, freshness_.outage_at(), open->expires});
    if (store_.now() < until && freshness_.Confirm(arrival) == server::Confirmation::kPending)
      return by_confirmation_.Set(Enter(open, until), arrival);
  }

  const ReadBounds& bounds = *read.demand.bounds;
  const ReadDecision decision = DecideRead(SituationOf(*open, read.demand, *need));
  switch (decision.action) {
    case ReadDecision::Action::kServe:
      return Serve(open, read, *need, bounds);
    case ReadDecision::Action::kServeStale:
      return Serve(open, read, *need,
                   *server::StaleBounds(bounds, freshness_.FreshAsOf(), store_.now()));
    case ReadDecision::Action::kWaitForEntries:
    case ReadDecision::Action::kWaitForFreshness:
    case ReadDecision::Action::kWaitForConfirmation:
      return Await(decision.action, open, read, *need);
    case ReadDecision::Action::kForward:
      return Forward(open, read, decision.reason);
    case ReadDecision::Action::kRefuseBehind:
      subscription_.Hurry();
      return Refuse(open, Reason::kBehind,
                    Concat("has index ", store_.applied().value(), " and the read needs ",
                           need->value(), "; if_behind forbids asking the upstream"),
                    need);
    case ReadDecision::Action::kRefuseStale:
      return Refuse(
          open, Reason::kStale,
          Concat("cannot show that its copy is at most ", bounds.max_staleness->ToMillis(),
                 " ms old (max_staleness_ms): no upstream has confirmed that in time"));
  }
}

bool Reads::HasCopyFor(const PendingRequest& open, const Read& read) const {
  // While the replica reloads its data, the old copy gets no more changes. So that copy cannot
  // serve a long poll that starts at the latest log entry, or after the copy's last entry.
  if (open.poll && subscription_.may_reload() && store_.now() < freshness_.outage_at()) {
    const server::Token& since = WatchIn(read.query)->since;
    if (open.LacksPosition() || (since && since->index > store_.applied().value())) return false;
  }
  // Check that the cluster has enabled the features that this query needs. If keys have versions,
  // the feature level is at least kQueryLevel, even if the upstream has not reported it yet.
  const raft::Level level = LevelFor(read.query);
  return store_.has_versions() &&
         (level == server::kQueryLevel || freshness_.level() >= level.value());
}

server::Waits<Time> Reads::EndsOfWaits(const PendingRequest& open,
                                       const server::Demand& demand) const {
  const ReadBounds& bounds = *demand.bounds;
  // The default time to wait for missing changes. A round trip may be added, since the changes can
  // take that long and forwarding would be no faster.
  Duration usual = options_.follower_wait;
  if (options_.wait_from_reply) usual.us += freshness_.shortest_round_trip().us;
  Duration wait = std::min(demand.max_wait.value_or(usual),
                           Duration{freshness_.round_trip().us * 4 + kWaitMargin.us});
  if (bounds.max_staleness == Duration()) {
    // Forward a probe (a test read) without waiting: a downstream replica sends it to learn quickly
    // whether this replica can forward.
    const bool is_probe = IsProbe(server::ReadIn(open.request.body)->query);
    wait = freshness_.renews() && !is_probe ? freshness_.late_after() : Duration();
    const bool misses_nothing =
        open.poll && (!open.LacksPosition() || open.poll->position_due != Time::Never());
    if (misses_nothing && store_.now() < freshness_.unrenewed_since() + kFailoverTime)
      wait = kWatchAwaitsConfirmation;
    // Wait for at most half of the request timeout, to leave time for forwarding.
    wait = std::min({wait, demand.max_wait.value_or(wait), options_.request_timeout / 2});
  }
  Time stale_at = open.arrived + demand.max_wait.value_or(Duration()) + kFreshnessMargin +
                  freshness_.round_trip() * 2;
  if (!demand.max_wait && !bounds.if_behind) {
    stale_at =
        std::max(stale_at, std::min(freshness_.unrenewed_since(), open.arrived) + kFailoverTime);
  }
  // A read with stale_if_error may get stale data once an outage is detected, so let it wait that
  // long. Detection starts with the next freshness query, which may be sent after the read arrived.
  if (bounds.stale_if_error) {
    stale_at = std::max(stale_at,
                        std::min(freshness_.outage_at(), open.arrived + options_.outage_after * 2));
  }
  return {std::min(open.arrived + wait, open.expires),
          demand.max_wait ? std::min(open.arrived + *demand.max_wait, open.expires) : open.expires,
          std::min(stale_at, open.expires)};
}

ReadSituation Reads::SituationOf(const PendingRequest& open, const server::Demand& demand,
                                 Index need) {
  const Time now = store_.now();
  const ReadBounds& bounds = *demand.bounds;
  const std::optional<Duration>& bound = bounds.max_staleness;
  ReadSituation situation{.prefer_follower = demand.prefer_follower,
                          .if_behind = bounds.if_behind,
                          .behind = need > store_.applied(),
                          .has_all_before_arrival = freshness_.IsFreshAsOf(open.arrived),
                          .can_forward = upstreams_.can_forward(),
                          .in_outage = now >= freshness_.outage_at(),
                          .ended = EndedBy(now, EndsOfWaits(open, demand))};
  if (bound == Duration()) {
    if (demand.prefer_follower) situation.confirmation = freshness_.Confirm(open.to_confirm);
  } else if (bound) {
    situation.accepts_stale = bounds.stale_if_error.has_value();
    if (demand.prefer_follower || situation.accepts_stale) freshness_.Expect(*bound);
    situation.fresh = freshness_.IsFreshAsOf(open.arrived - server::OnOwnClock(*bound));
    situation.stale_will_do =
        !situation.fresh && server::StaleBounds(bounds, freshness_.FreshAsOf(), now);
  }
  return situation;
}

void Reads::Await(ReadDecision::Action what, PendingRequest* open, const Read& read, Index need) {
  if (read.demand.explain) Explain(Decision::kWait, need, open);
  const server::Waits<Time> ends = EndsOfWaits(*open, read.demand);
  const auto enter = [&](auto... also_at) {
    open = Enter(open, server::FirstAfter(store_.now(),
                                          {ends.before_redirect, ends.client_max, also_at...}));
  };
  if (what == ReadDecision::Action::kWaitForFreshness) {
    const Time as_of = open->arrived - server::OnOwnClock(*read.demand.bounds->max_staleness);
    freshness_.WantFreshAsOf(as_of);
    enter(ends.for_freshness, freshness_.outage_at());
    by_freshness_.Set(open, as_of);
  } else if (what == ReadDecision::Action::kWaitForEntries) {
    if (store_.now() >= open->arrived + kAskAfter) freshness_.WantFreshAsOf(open->arrived);
    enter(open->arrived + kAskAfter);
    by_index_.Set(open, need);
    by_freshness_.Set(open, open->arrived);
  } else {
    enter();
    by_confirmation_.Set(open, open->to_confirm);
  }
}

// Fills in the reply's `explain` details. A replica has no log, so it reports its applied index in
// place of the log's index.
void Reads::Explain(Decision decision, Index need, PendingRequest* open) const {
  const Index applied = store_.applied();
  open->explanation = {decision, applied, need, applied, applied >= need, freshness_.round_trip()};
}

bool Reads::IsLazy(const Read& read) const {
  return lazy_ != nullptr && WatchIn(read.query) == nullptr &&
         read.demand.bounds->max_staleness != Duration();
}

const server::StoreView& Reads::StateFor(const PendingRequest& open, const Read& read, Index need) {
  if (!IsLazy(read) || (IsProbe(read.query) && need > lazy_->applied())) return store_;
  std::optional<Time> oldest;
  if (const auto& bound = read.demand.bounds->max_staleness)
    oldest = open.arrived - server::OnOwnClock(*bound);
  const server::StoreView* const state = lazy_->StateFor(open.request.body, need, oldest);
  return state != nullptr ? *state : store_;
}

void Reads::Serve(PendingRequest* open, const Read& read, Index need, const ReadBounds& bounds) {
  server::ReplyPort port = clients_.For(ClassOf(read.query));
  if (port.output_full()) return postponed_.Set(Enter(open, Time::Never()), port.kind());
  if (open->poll) return ServePoll(open, need);
  if (!open->was_forwarded && IsCounted(read.query)) {
    ++(open->arrived == store_.now() ? counters_.at_once : counters_.waited);
    counters_.served_stale += bounds.stale ? 1 : 0;
    counters_.AddWait(store_.now() - open->arrived);
  }
  // Record "served" in the reply's `explain` details, unless they already say that the read waited.
  if (read.demand.explain && (!open->explanation || open->explanation->decision != Decision::kWait))
    Explain(Decision::kServe, need, open);
  size_t work = 0;
  server::ReadServed found = Evaluate(read.query, StateFor(*open, read, need), {}, &work);
  port.Spend(work);
  Reply(open, read.query, &found, bounds);
}

void Reads::Reply(PendingRequest* open, const server::Query& query, server::ReadServed* found,
                  const ReadBounds& bounds) {
  const auto served = [&] {
    return protocol::ServedByFollower{options_.name, Index(found->session->index),
                                      (store_.now() - open->arrived).ToMillis()};
  };
  const auto body = [&] {
    return ReplyTo(query, found, MakeVariant<protocol::Served>(served), bounds,
                   store_.keyspace().limits());
  };
  clients_.For(ClassOf(query))
      .ReplyWith(std::move(open->request.from), body, found->session, open->explanation);
}

void Reads::ServePoll(PendingRequest* open, Index need) {
  Poll& poll = *open->poll;
  const Read read = server::AsRead(open->changes());
  const std::optional<Duration> bound = read.demand.bounds->max_staleness;
  if (open->LacksPosition()) {
    const protocol::LogIndex present = std::max(
        {need.value(), poll.start->Earliest(), bound ? freshness_.index() : 0, changes_.horizon()});
    if (!polls_.BeginsWith({.since = store_.keyspace().history().At(present)}, open))
      return AwaitLaterWrites(open);
  }
  server::ChangesAfter after = ChangesFor(read.query, changes_, need);
  after.index = std::max(
      {after.index, poll.seen_to, HasApplied(store_, poll.quiet_to) ? poll.quiet_to->index : 0});
  size_t work = 0;
  server::ReadServed found = Evaluate(read.query, store_, after, &work);
  if (found.compacted) return Forward(open, read, ForwardReason::kCompacted);
  clients_.For(RequestClass::kChanges).Spend(work);
  poll.start.reset();
  protocol::ChangePage& page = *found.changes;
  Time until = polls_.WaitEnds(poll);
  if (!page.changes.empty() || !page.complete || store_.now() >= until) {
    // Mark the page as incomplete if the replica's data no longer meets the staleness bound.
    if (bound > Duration() && !freshness_.IsFreshAsOf(store_.now() - server::OnOwnClock(*bound)))
      page.complete = false;
    return Reply(open, read.query, &found, *read.demand.bounds);
  }
  // How often to check the replica's freshness while this long poll waits. Check rarely for a
  // linearizable poll, because each check costs the leader a round of messages.
  const Duration interval =
      server::WatcherCheckInterval(bound > Duration() ? *bound : kFailoverTime);
  if (bound) until = std::min(until, store_.now() + interval);
  open = Enter(open, until);
  waiting_.AwaitChange(open, &open->changes().watch);
  watched_to_ = page.since;
}

void Reads::AwaitLaterWrites(PendingRequest* open) {
  Poll& poll = *open->poll;
  if (const std::optional<uint64_t> write = poll.start->AwaitedWrite())
    return by_write_.Set(Enter(open, poll.start->until()), *write);
  server::Token& since = open->changes().watch.since = poll.start->Position();
  poll.start.reset();
  if (!since) since = poll.position_at_arrival;
  if (since) return Decide(open);
  clients_.Reply(std::move(open->request.from), server::NoPosition(options_.name));
}

void Reads::Forward(PendingRequest* open, const Read& read, ForwardReason reason) {
  if (!Admit(open, read, reason)) return Hold(open, read, reason);
  if (open->poll) {
    const Duration left = std::max(polls_.WaitEnds(*open->poll) - store_.now(), Duration());
    // Round up to whole milliseconds, so that the upstream does not end the wait early.
    open->changes().max_wait = Duration::Millis((left.us + 999) / 1000);
  }
  open->copy_may_catch_up = reason != ForwardReason::kOtherPrefix &&
                            reason != ForwardReason::kCompacted && read.demand.prefer_follower &&
                            read.demand.bounds->if_behind != protocol::IfBehind::kRedirect;
  if (read.demand.explain) {
    const Decision decision = reason == ForwardReason::kLeaderPreferred ? Decision::kLeaderPreferred
                                                                        : Decision::kRedirect;
    Explain(upstreams_.route() != nullptr ? decision : Decision::kNoLeader,
            server::SeenBy(open->request), open);
  }
  if (!std::exchange(open->was_forwarded, true) && !IsProbe(read.query)) {
    counters_.redirected += IsCounted(read.query) ? 1 : 0;
    ++forward_reasons_[static_cast<size_t>(reason)];
  }
  forwards_.Add(std::move(*open));
}

// Takes back forwarded reads that the replica's copy can now serve. On a saturated link, the copy
// may catch up long before their replies arrive.
void Reads::RecallForwarded() {
  if (forwards_.size() == 0 || store_.now() < next_recall_) return;
  next_recall_ = store_.now() + kRecallAfter;
  const auto can_serve = [this](const PendingRequest& open) {
    if (!open.copy_may_catch_up || store_.now() < open.arrived + kRecallAfter) return false;
    const Read read = *server::ReadIn(open.request.body);
    const auto need = HasCopyFor(open, read) ? NeedIn(store_, open.request, read) : std::nullopt;
    return need &&
           DecideRead(SituationOf(open, read.demand, *need)).action == ReadDecision::Action::kServe;
  };
  for (PendingRequest& open : forwards_.TakeIf(can_serve)) {
    open.number = next_number_++;
    Decide(&open);
  }
}

void Reads::Refuse(PendingRequest* open, Reason reason, const std::string& why,
                   std::optional<Index> need) {
  const protocol::Error error{
      .code = protocol::ErrorCode::kUnavailable,
      .text = Concat(options_.name, " ", why, "; ", protocol::phrases::kNothingDone,
                     " try again, or ask another node"),
      .reason = reason,
      .leader = freshness_.leader(),
      .applied_index = store_.applied(),
      .need = need};
  if (!open->was_forwarded && IsCounted(server::ReadIn(open->request.body)->query))
    counters_.AddRefusal(error);
  forwards_.Reply(open, {.body = error});
}

PendingRequest* Reads::Enter(PendingRequest* open, Time until) {
  const size_t bytes = server::HeldBytes(open->request);
  open = waiting_.Add(std::move(*open), bytes);
  by_time_.Set(open, until);
  if (open->poll) polls_by_client_.Set(open, open->request.from.client);
  return open;
}

// Removes `open` from `waiting_`. If it is a poll that was waiting for a change, resets its arrival
// time to now.
std::unique_ptr<PendingRequest> Reads::Remove(PendingRequest* open) {
  if (open->poll && waiting_.AwaitsChange(open)) {
    open->poll->quiet_to = watched_to_;
    open->arrived = store_.now();
    if (store_.now() >= by_time_.KeyOf(open)) open->to_confirm = freshness_.Arrival();
  }
  share_.Cancel(static_cast<uint64_t>(open->number));
  return waiting_.Remove(open);
}

void Reads::CopyAdvanced(const protocol::FeedOk& page) {
  if (watches() == 0) return;
  std::vector<std::unique_ptr<PendingRequest>> woken;
  for (const protocol::FeedChange& change : page.changes) {
    for (const uint64_t number : waiting_.Watching(change.key))
      woken.push_back(Remove(waiting_.Find(static_cast<int64_t>(number))));
  }
  watched_to_ = page.position;
  for (const auto& open : woken) Decide(open.get());
}

// Re-evaluates all waiting reads. Removes them all from the queue first, because requeuing one long
// poll advances `watched_to_`. Polls still in the queue would then skip changes that they have not
// seen.
void Reads::DecideAll() {
  std::vector<std::unique_ptr<PendingRequest>> all;
  while (size() > 0) all.push_back(Remove(waiting_.first()));
  for (const auto& open : all) Decide(open.get());
}

void Reads::RouteChanged() {
  for (PendingRequest* const open : by_freshness_.Between({INT64_MIN}, Time::Never()))
    DecideAgain(open);
}

void Reads::Advance() {
  RecallForwarded();
  for (const uint64_t write : polls_.TakeAnsweredWrites()) {
    while (PendingRequest* const open = by_write_.Find(write)) DecideAgain(open);
  }
  // When a full reload becomes likely, re-evaluate the long polls that have no start point yet.
  // They are waiting for the replica's old data to catch up, which it will not do.
  if (!std::exchange(expects_reload_, subscription_.may_reload()) && expects_reload_) {
    for (PendingRequest* const open : waiting_.All()) {
      if (open->LacksPosition()) DecideAgain(open);
    }
  }
  if (size() == 0) return;
  for (const RequestClass kind : server::kRequestClasses) {
    while (postponed_.Find(kind) != nullptr && !clients_.For(kind).output_full())
      DecideAgain(postponed_.Find(kind));
  }
  const auto is_fresh = [this](Time time) { return freshness_.IsFreshAsOf(time); };
  const auto is_answered = [this](server::StepTime arrival) {
    return freshness_.Confirm(arrival) != server::Confirmation::kPending;
  };
  while (PendingRequest* const open = by_index_.TakeUpTo(store_.applied())) DecideAgain(open);
  while (PendingRequest* const open = by_freshness_.TakeIf(is_fresh)) DecideAgain(open);
  while (PendingRequest* const open = by_confirmation_.TakeIf(is_answered)) DecideAgain(open);
  while (by_time_.deadline() <= store_.now()) DecideAgain(by_time_.Find(by_time_.deadline()));
  ReleaseHeld();
}

void Reads::EndWatchesOf(const std::string& client) {
  while (PendingRequest* const open = polls_by_client_.Find(client)) {
    const int64_t number = open->number;
    open->poll->wait_for_change_ends = store_.now();
    DecideAgain(open);
    if (PendingRequest* const waits = waiting_.Find(number)) {
      Refuse(Remove(waits).get(), Reason::kCancelled,
             "has ended the wait of a client that has left");
    }
  }
}

void Reads::Drain() {
  if (!polls_.Drain()) return;
  auto forwarded =
      forwards_.TakeIf([](const PendingRequest& open) { return open.poll != nullptr; });
  DecideAll();
  for (PendingRequest& open : forwarded) Add(std::move(open));
}

void Reads::Stop() {
  Drain();
  while (size() > 0) Refuse(Remove(waiting_.first()).get(), Reason::kTimedOut, "is shutting down");
}

Time Reads::deadline() const {
  Time first = std::min(by_time_.deadline(), share_.deadline());
  if (postponed_.empty()) return first;
  for (const RequestClass kind : server::kRequestClasses) {
    if (postponed_.Find(kind) != nullptr) first = std::min(first, clients_.For(kind).next_step());
  }
  return first;
}

void Reads::CheckInvariants() const {
  waiting_.CheckInvariants();
  for (const PendingRequest* const open : waiting_.All()) {
    TM_ASSERT(postponed_.Has(open) || by_time_.KeyOf(open) <= open->expires);
    TM_ASSERT(!by_index_.Has(open) || by_index_.KeyOf(open) > store_.applied());
    TM_ASSERT(!waiting_.AwaitsChange(open) || watched_to_ == store_.session());
  }
}

}  // namespace tidemark::replica
