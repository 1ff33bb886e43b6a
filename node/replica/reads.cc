#include "node/replica/reads.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "node/server/node_view.h"
#include "node/server/reads/listing.h"
#include "node/server/reads/staleness.h"
#include "node/server/replies.h"
#include "node/server/sizes.h"

namespace tidemark::replica {

using protocol::ChangesRequest;
using protocol::ReadBounds;
using protocol::Reason;
using protocol::RywReadRequest;
using protocol::ScanRequest;
using server::RequestClass;

namespace {

using Decision = protocol::Explanation::Decision;

// The feed usually brings a write within this time of its reply. After it, the upstream is asked to
// catch up, which costs the leader a round of messages.
constexpr Duration kAskAfter = Duration::Millis(2);
// A read waits for four round trips and this, since each replica of a chain adds its own delay.
constexpr Duration kWaitMargin = Duration::Millis(20);
// How long a read waits for freshness beyond its max_wait.
constexpr Duration kFreshnessMargin = Duration::Millis(500);
// Forwarded watchers fetch each value once each, so they wait longer for a confirmation.
constexpr Duration kWatchAwaitsConfirmation = Duration::Millis(2'000);
constexpr Duration kLongestWaitForPosition = Duration::Millis(1'000);
constexpr Duration kRecallAfter = Duration::Millis(100);
// In bytes of the AnswerBudget.
constexpr size_t kWorkPerWatch = 256;
constexpr size_t kWorkPerVisit = 16;

RequestClass ClassOf(const protocol::RequestBody& request) {
  if (std::holds_alternative<ChangesRequest>(request)) return RequestClass::kChanges;
  const auto* const scan = std::get_if<ScanRequest>(&request);
  return scan != nullptr ? server::ClassOf(scan->scan) : RequestClass::kRead;
}

const protocol::Watch& WatchOf(const OpenRequest& open) {
  return std::get<ChangesRequest>(open.request.body).watch;
}

protocol::ReplyBody ValueReply(const kv::Keyspace& keyspace, const protocol::ReadRequest& read) {
  if (const kv::Item* const item = keyspace.data().ItemOf(read.key)) {
    return protocol::ReadOk{std::string(item->text()),
                            read.meta ? keyspace.MetaOf(*item) : std::nullopt};
  }
  protocol::Error error = server::KeyMissing(read.key);
  if (read.meta) error.mod_index = 0;
  return error;
}

protocol::ReplyBody ValueReply(const kv::Keyspace& keyspace, const RywReadRequest& read,
                               protocol::Served&& served, const ReadBounds& bounds) {
  if (const kv::Item* const item = keyspace.data().ItemOf(read.key)) {
    return protocol::RywReadOk{std::string(item->text()), std::move(served),
                               read.meta ? keyspace.MetaOf(*item) : std::nullopt, bounds};
  }
  protocol::Error error = server::KeyMissing(read.key);
  error.served = std::move(served);
  error.bounds = bounds;
  if (read.meta) error.mod_index = 0;
  return error;
}

}  // namespace

Reads::Reads(const Options* options, const server::StoreView* store,
             const server::ChangeHistory* changes, const server::ReplyPort& clients,
             const Upstreams* upstreams, Freshness* freshness, Forwards* forwards, LazyCopy* lazy)
    : options_(*options),
      store_(*store),
      changes_(*changes),
      clients_(clients),
      upstreams_(*upstreams),
      freshness_(*freshness),
      forwards_(*forwards),
      lazy_(lazy) {}

void Reads::Add(OpenRequest&& open) {
  if (!DemandWithin("", open.request.body)) return forwards_.Add(std::move(open));
  open.arrived = store_.now();
  open.to_confirm = freshness_.Arrival();
  Read read{std::move(open), store_.applied()};
  if (!read.was_forwarded) {
    total_ += IsProbe(read.request.body) ? 0 : 1;
    if (lazy_ != nullptr && !IsProbe(read.request.body)) {
      const Demand demand = *DemandWithin("", read.request.body);
      lazy_->report().without_token +=
          demand.watch == nullptr && !IsLazy(demand) && !NeedOf(read.request);
    }
    if (read.PollWithoutPosition() != nullptr) NotePosition(&read);
  }
  if (const std::optional<Wait> wait = Decide(&read)) Enter(next_number_++, std::move(read), *wait);
}

bool Reads::HasCopyFor(const Demand& demand) const {
  const raft::Level level =
      demand.scan != nullptr ? server::LevelFor(*demand.scan) : server::kQueryLevel;
  // A copy with versions proves kQueryLevel, even before an upstream has told the level.
  return store_.has_versions() &&
         (level == server::kQueryLevel || freshness_.level() >= level.value());
}

// On a full link, the feed can bring a value long before all the replies that contain it.
void Reads::RecallForwarded() {
  if (forwards_.size() == 0 || store_.now() < next_recall_) return;
  next_recall_ = store_.now() + kRecallAfter;
  const auto can_serve = [this](const OpenRequest& open) {
    if (!open.copy_may_catch_up || store_.now() < open.arrived + kRecallAfter) return false;
    const Demand demand = *DemandWithin("", open.request.body);
    const std::optional<Index> need =
        HasCopyFor(demand) ? NeedIn(store_, open.request, demand) : std::nullopt;
    return need && DecideRead(SituationOf(open, demand, *need, DeadlinesOf(open, demand))).action ==
                       ReadDecision::Action::kServe;
  };
  for (OpenRequest& open : forwards_.TakeIf(can_serve)) {
    Read read{std::move(open), store_.applied()};
    if (const std::optional<Wait> wait = Decide(&read))
      Enter(next_number_++, std::move(read), *wait);
  }
}

void Reads::NotePosition(Read* poll) const {
  if (!freshness_.IsFreshAsOf(store_.now() - kFailoverTime)) return;
  const std::optional<Index> need =
      NeedIn(store_, poll->request, *DemandWithin("", poll->request.body));
  if (!need) return;
  const std::optional<protocol::Session>& session = poll->request.session;
  const bool is_ahead = *need > store_.applied() && session && session->index == need->value();
  poll->seen_to = need->value();
  poll->position_at_arrival = is_ahead ? session : store_.session();
  poll->position_due = store_.now() + std::min(freshness_.late_after(), kLongestWaitForPosition);
}

std::optional<Reads::Wait> Reads::Decide(Read* read) {
  read->TakePositionIfOverdue(store_.now());
  const std::optional<Demand> demand = DemandWithin(options_.prefix, read->request.body);
  if (!demand) return Forward(read, ForwardReason::kOtherPrefix);
  if (!HasCopyFor(*demand)) return Forward(read, ForwardReason::kNoCopy);
  const std::optional<Index> need = NeedIn(store_, read->request, *demand);
  if (!need) return Forward(read, ForwardReason::kOtherHistory);
  // Otherwise the speed of the feed would decide whether the read is forwarded, or found outdated.
  if (IsLazy(*demand)) {
    const Time until =
        std::min({read->arrived + options_.outage_after, freshness_.outage_at(), read->expires});
    if (store_.now() < until &&
        freshness_.Confirm(read->to_confirm) == server::Confirmation::kPending) {
      return Wait{Wait::For::kConfirmation, until};
    }
  }

  const ReadBounds& bounds = *demand->bounds;
  const Deadlines deadlines = DeadlinesOf(*read, *demand);
  const ReadDecision decision = DecideRead(SituationOf(*read, *demand, *need, deadlines));
  switch (decision.action) {
    case ReadDecision::Action::kServe:
      return Serve(read, *demand, *need, bounds);
    case ReadDecision::Action::kServeStale:
      return Serve(read, *demand, *need,
                   *server::StaleBounds(bounds, freshness_.FreshAsOf(), store_.now()));
    case ReadDecision::Action::kWaitForEntries:
      return Await(Wait::For::kIndex, read, *demand, *need, deadlines);
    case ReadDecision::Action::kWaitForFreshness:
      return Await(Wait::For::kFreshness, read, *demand, *need, deadlines);
    case ReadDecision::Action::kWaitForConfirmation:
      return Await(Wait::For::kConfirmation, read, *demand, *need, deadlines);
    case ReadDecision::Action::kRefuseBehind:
      return Refuse(read, Reason::kBehind,
                    Concat("has index ", store_.applied().value(), " and the read needs ",
                           need->value(), "; if_behind forbids asking the upstream"),
                    need);
    case ReadDecision::Action::kRefuseStale:
      return Refuse(
          read, Reason::kStale,
          Concat("cannot show that its copy is at most ", bounds.max_staleness->ToMillis(),
                 " ms old (max_staleness_ms): no upstream has confirmed that in time"));
    case ReadDecision::Action::kForward:
      break;
  }
  return Forward(read, decision.reason);
}

Reads::Deadlines Reads::DeadlinesOf(const OpenRequest& read, const Demand& demand) const {
  const ReadBounds& bounds = *demand.bounds;
  Duration wait = std::min(demand.max_wait.value_or(options_.follower_wait),
                           Duration{freshness_.round_trip().us * 4 + kWaitMargin.us});
  if (bounds.max_staleness == Duration()) {
    // A replica below sends a probe to learn quickly whether this one can forward.
    wait =
        freshness_.renews() && !IsProbe(read.request.body) ? freshness_.late_after() : Duration();
    if (demand.watch != nullptr && store_.now() < freshness_.unrenewed_since() + kFailoverTime)
      wait = kWatchAwaitsConfirmation;
    // The upstream needs time too.
    wait =
        std::min({wait, demand.max_wait.value_or(wait), Duration{options_.request_timeout.us / 2}});
  }
  Time expired = read.arrived + demand.max_wait.value_or(Duration()) + kFreshnessMargin +
                 freshness_.round_trip() * 2;
  if (!demand.max_wait && !bounds.if_behind) {
    expired =
        std::max(expired, std::min(freshness_.unrenewed_since(), read.arrived) + kFailoverTime);
  }
  // An outage counts from a question, which may have left after the read has arrived.
  if (bounds.stale_if_error) {
    expired = std::max(expired,
                       std::min(freshness_.outage_at(), read.arrived + options_.outage_after * 2));
  }
  return {std::min(read.arrived + wait, read.expires),
          demand.max_wait ? std::min(read.arrived + *demand.max_wait, read.expires) : read.expires,
          std::min(expired, read.expires)};
}

ReadSituation Reads::SituationOf(const OpenRequest& read, const Demand& demand, Index need,
                                 const Deadlines& deadlines) {
  const Time now = store_.now();
  const ReadBounds& bounds = *demand.bounds;
  const std::optional<Duration>& bound = bounds.max_staleness;
  ReadSituation situation{.prefer_follower = demand.prefer_follower,
                          .if_behind = bounds.if_behind,
                          .behind = need > store_.applied(),
                          .has_all_before_arrival = freshness_.IsFreshAsOf(read.arrived),
                          .can_forward = upstreams_.can_forward(),
                          .in_outage = now >= freshness_.outage_at(),
                          .wait_over = now >= deadlines.wait_over,
                          .max_wait_over = now >= deadlines.max_wait_over,
                          .wait_expired = now >= deadlines.wait_expired};
  if (bound == Duration()) {
    situation.confirmation = demand.prefer_follower ? freshness_.Confirm(read.to_confirm)
                                                    : server::Confirmation::kUnavailable;
  } else if (bound) {
    situation.accepts_stale = bounds.stale_if_error.has_value();
    if (demand.prefer_follower || situation.accepts_stale) freshness_.Expect(*bound);
    situation.fresh = freshness_.IsFreshAsOf(read.arrived - server::OnOwnClock(*bound));
    situation.stale_will_do =
        !situation.fresh && server::StaleBounds(bounds, freshness_.FreshAsOf(), now);
  }
  return situation;
}

Reads::Wait Reads::Await(Wait::For what, Read* read, const Demand& demand, Index need,
                         const Deadlines& deadlines) {
  if (demand.explain) Explain(Decision::kWait, need, read);
  Wait wait{what, Time::Never(), need, read->arrived};
  const auto wake_at = [&](Time time) {
    if (time > store_.now()) wait.until = std::min(wait.until, time);
  };
  wake_at(deadlines.wait_over);
  wake_at(deadlines.max_wait_over);
  if (what == Wait::For::kFreshness) {
    wait.fresh_as_of = read->arrived - server::OnOwnClock(*demand.bounds->max_staleness);
    freshness_.WantFreshAsOf(wait.fresh_as_of);
    wake_at(deadlines.wait_expired);
    wake_at(freshness_.outage_at());
  } else if (what == Wait::For::kIndex) {
    if (store_.now() >= read->arrived + kAskAfter) freshness_.WantFreshAsOf(read->arrived);
    wake_at(read->arrived + kAskAfter);
  }
  return wait;
}

// A replica has no log, so its copy stands for that.
void Reads::Explain(Decision decision, Index need, Read* read) const {
  const Index applied = store_.applied();
  read->explanation = {decision, applied, need, applied, applied >= need, freshness_.round_trip()};
}

bool Reads::IsLazy(const Demand& demand) const {
  return lazy_ != nullptr && demand.watch == nullptr && demand.bounds->max_staleness != Duration();
}

const server::StoreView& Reads::StateFor(const Read& read, const Demand& demand, Index need) {
  if (!IsLazy(demand) || (IsProbe(read.request.body) && need > lazy_->applied())) return store_;
  std::optional<Time> oldest;
  if (const auto& bound = demand.bounds->max_staleness)
    oldest = read.arrived - server::OnOwnClock(*bound);
  const server::StoreView* const state = lazy_->StateFor(read.request.body, need, oldest);
  return state != nullptr ? *state : store_;
}

std::optional<Reads::Wait> Reads::Serve(Read* read, const Demand& demand, Index need,
                                        const ReadBounds& bounds) {
  protocol::ClientRequest& request = read->request;
  server::ReplyPort port = clients_.For(ClassOf(request.body));
  if (port.output_full()) return Wait{Wait::For::kBudget, Time::Never()};
  const server::StoreView& state = StateFor(*read, demand, need);
  const Duration waited = store_.now() - read->arrived;
  protocol::Served served =
      protocol::ServedByFollower{options_.name, state.applied(), waited.ToMillis()};
  if (demand.watch != nullptr) return ServeChanges(read, need, std::move(served));
  if (IsCounted(*read)) {
    ++(waited == Duration() ? counters_.at_once : counters_.waited);
    counters_.served_stale += bounds.stale ? 1 : 0;
    counters_.AddWait(waited);
  }
  // If the read has waited, the reason for that is the explanation.
  if (demand.explain && (!read->explanation || read->explanation->decision != Decision::kWait))
    Explain(Decision::kServe, need, read);
  const auto body = [&] {
    if (const auto* const plain = std::get_if<protocol::ReadRequest>(&request.body))
      return ValueReply(state.keyspace(), *plain);
    const auto* const scan = std::get_if<ScanRequest>(&request.body);
    if (scan == nullptr) {
      return ValueReply(state.keyspace(), std::get<RywReadRequest>(request.body), std::move(served),
                        bounds);
    }
    size_t work = 0;
    server::ReadServed found = server::ListKeys(state, scan->scan, &work);
    port.Spend(work);
    return server::ScanReply(scan->scan, std::move(found), std::move(served), bounds,
                             state.keyspace().limits());
  };
  port.ReplyWith(std::move(request.from), body, state.session(), read->explanation);
  return std::nullopt;
}

// The request keeps its own `since` while it waits. If the copy's history is lost meanwhile, the
// client must not get a verdict for a position that it has never seen.
std::optional<Reads::Wait> Reads::ServeChanges(Read* read, Index need, protocol::Served&& served) {
  auto& request = std::get<ChangesRequest>(read->request.body);
  protocol::Watch& watch = request.watch;
  const std::optional<Duration>& bound = request.bounds.max_staleness;
  if (!watch.since && !watch.from_start) {
    const protocol::LogIndex now = std::max({need.value(), read->applied_at_first.value(),
                                             bound ? freshness_.index() : 0, changes_.horizon()});
    watch.since = store_.keyspace().history().At(now);
  }
  const protocol::LogIndex after =
      std::max({watch.since ? watch.since->index : 0, read->quiet_to, read->seen_to});
  if (after < changes_.horizon()) return Forward(read, ForwardReason::kCompacted);
  server::ReplyPort port = clients_.For(RequestClass::kChanges);
  size_t visited = 0;
  protocol::ChangePage page =
      changes_.Page(watch, after, store_.keyspace(), store_.applied().value(), &visited);
  port.Spend(kWorkPerWatch + visited * kWorkPerVisit);
  if (Time until = WatchEnds(*read);
      page.changes.empty() && page.complete && store_.now() < until) {
    if (bound) {
      // Each check of a linearizable watcher costs the leader a round of messages.
      const Duration interval =
          server::WatcherCheckInterval(*bound > Duration() ? *bound : kFailoverTime);
      until = std::min(until, store_.now() + interval);
    }
    return Wait{Wait::For::kChange, until};
  }
  // The bound of a complete reply counts back from when it is sent, unless it is zero.
  if (bound > Duration() && !freshness_.IsFreshAsOf(store_.now() - server::OnOwnClock(*bound)))
    page.complete = false;
  port.Reply(std::move(read->request.from),
             protocol::ChangesOk{std::move(page), std::move(served), request.bounds},
             store_.session());
  return std::nullopt;
}

Time Reads::WatchEnds(const Read& read) const {
  return draining_ ? store_.now() : read.expires - options_.request_timeout;
}

std::optional<Reads::Wait> Reads::Forward(Read* read, ForwardReason reason) {
  if (auto* const changes = std::get_if<ChangesRequest>(&read->request.body)) {
    changes->max_wait = std::max(WatchEnds(*read) - store_.now(), Duration());
    // Whole milliseconds are sent. Less would end the wait early.
    changes->max_wait = Duration::Millis((changes->max_wait.us + 999) / 1000);
  }
  const Demand demand = *DemandWithin("", read->request.body);
  read->copy_may_catch_up = reason != ForwardReason::kOtherPrefix &&
                            reason != ForwardReason::kCompacted && demand.prefer_follower &&
                            demand.bounds->if_behind != protocol::IfBehind::kRedirect;
  if (demand.explain) {
    const Decision decision = reason == ForwardReason::kLeaderPreferred ? Decision::kLeaderPreferred
                                                                        : Decision::kRedirect;
    Explain(upstreams_.route() != nullptr ? decision : Decision::kNoLeader, NeedOf(read->request),
            read);
  }
  counters_.redirected += IsCounted(*read) ? 1 : 0;
  if (!std::exchange(read->was_forwarded, true) && !IsProbe(read->request.body))
    ++forward_reasons_[static_cast<size_t>(reason)];
  forwards_.Add(std::move(*read));
  return std::nullopt;
}

std::optional<Reads::Wait> Reads::Refuse(Read* read, Reason reason, const std::string& why,
                                         std::optional<Index> need) {
  if (IsCounted(*read)) ++(reason == Reason::kStale ? counters_.stale : counters_.behind);
  clients_.Reply(
      std::move(read->request.from),
      protocol::Error{.code = protocol::ErrorCode::kUnavailable,
                      .text = Concat(options_.name, " ", why,
                                     "; nothing was done: try again, or ask another node"),
                      .reason = reason,
                      .leader = freshness_.leader(),
                      .applied_index = store_.applied(),
                      .need = need},
      std::nullopt, read->explanation);
  return std::nullopt;
}

bool Reads::IsCounted(const Read& read) const {
  const protocol::RequestBody& body = read.request.body;
  return !read.was_forwarded && !IsProbe(body) &&
         (std::holds_alternative<RywReadRequest>(body) ||
          std::holds_alternative<ScanRequest>(body));
}

void Reads::Enter(uint64_t number, Read&& read, const Wait& wait) {
  read.wait = wait;
  by_time_.emplace(wait.until, number);
  switch (wait.what) {
    case Wait::For::kIndex:
      by_index_.emplace(wait.index, number);
      [[fallthrough]];
    case Wait::For::kFreshness:
      by_freshness_.emplace(wait.fresh_as_of, number);
      break;
    case Wait::For::kConfirmation:
      by_confirmation_.emplace(read.to_confirm, number);
      break;
    case Wait::For::kChange:
      by_key_.Add(WatchOf(read), number);
      watched_to_ = store_.applied().value();
      break;
    case Wait::For::kBudget:
      postponed_[ClassOf(read.request.body)].insert(number);
  }
  bytes_ += server::HeldBytes(read.request);
  if (std::holds_alternative<ChangesRequest>(read.request.body))
    watches_.emplace(read.request.from.client, number);
  waiting_.emplace(number, std::move(read));
}

Reads::Read Reads::Remove(uint64_t number) {
  Read read = std::move(waiting_.extract(number).mapped());
  by_time_.erase({read.wait.until, number});
  by_index_.erase({read.wait.index, number});
  by_freshness_.erase({read.wait.fresh_as_of, number});
  by_confirmation_.erase({read.to_confirm, number});
  postponed_[ClassOf(read.request.body)].erase(number);
  if (read.wait.what == Wait::For::kChange) {
    by_key_.Remove(WatchOf(read), number);
    read.quiet_to = watched_to_;
    read.arrived = store_.now();
    if (store_.now() >= read.wait.until) read.to_confirm = freshness_.Arrival();
  }
  bytes_ -= server::HeldBytes(read.request);
  watches_.erase({read.request.from.client, number});
  return read;
}

void Reads::DecideAgain(uint64_t number) {
  Read read = Remove(number);
  if (const std::optional<Wait> wait = Decide(&read)) Enter(number, std::move(read), *wait);
}

void Reads::CopyAdvanced(const protocol::FeedOk& page) {
  std::vector<std::pair<uint64_t, Read>> woken;
  std::vector<uint64_t> numbers;
  for (const protocol::FeedChange& change : page.changes) {
    if (watches_.empty()) break;
    numbers.clear();
    by_key_.Find(change.key, &numbers);
    for (const uint64_t number : numbers) woken.emplace_back(number, Remove(number));
  }
  watched_to_ = page.position.index;
  for (auto& [number, read] : woken) {
    if (const std::optional<Wait> wait = Decide(&read)) Enter(number, std::move(read), *wait);
  }
}

void Reads::DecideAll() {
  std::vector<std::pair<uint64_t, Read>> all;
  while (!waiting_.empty()) {
    const uint64_t number = waiting_.begin()->first;
    all.emplace_back(number, Remove(number));
  }
  for (auto& [number, read] : all) {
    if (const std::optional<Wait> wait = Decide(&read)) Enter(number, std::move(read), *wait);
  }
}

void Reads::RouteChanged() {
  std::vector<uint64_t> numbers;
  numbers.reserve(by_freshness_.size());
  for (const auto& [time, number] : by_freshness_) numbers.push_back(number);
  for (const uint64_t number : numbers) DecideAgain(number);
}

void Reads::Advance() {
  RecallForwarded();
  if (waiting_.empty()) return;
  for (const RequestClass kind : server::kRequestClasses) {
    while (!postponed_[kind].empty() && !clients_.For(kind).output_full())
      DecideAgain(*postponed_[kind].begin());
  }
  while (!by_index_.empty() && by_index_.begin()->first <= store_.applied())
    DecideAgain(by_index_.begin()->second);
  while (!by_freshness_.empty() && freshness_.IsFreshAsOf(by_freshness_.begin()->first))
    DecideAgain(by_freshness_.begin()->second);
  while (!by_confirmation_.empty() &&
         freshness_.Confirm(by_confirmation_.begin()->first) != server::Confirmation::kPending) {
    DecideAgain(by_confirmation_.begin()->second);
  }
  while (!by_time_.empty() && by_time_.begin()->first <= store_.now())
    DecideAgain(by_time_.begin()->second);
}

void Reads::EndWatchesOf(const std::string& client) {
  for (auto at = watches_.lower_bound({client, 0}); at != watches_.end() && at->first == client;) {
    Read read = Remove(at++->second);
    read.expires = std::min(read.expires, store_.now() + options_.request_timeout);
    if (Decide(&read))
      Refuse(&read, Reason::kCancelled, "has ended the wait of a client that has left");
  }
}

void Reads::Drain() {
  if (std::exchange(draining_, true)) return;
  std::vector<OpenRequest> forwarded = forwards_.TakeIf([](const OpenRequest& open) {
    return std::holds_alternative<ChangesRequest>(open.request.body);
  });
  DecideAll();
  for (OpenRequest& open : forwarded) Add(std::move(open));
}

void Reads::Stop() {
  Drain();
  while (!waiting_.empty()) {
    Read read = Remove(waiting_.begin()->first);
    Refuse(&read, Reason::kTimedOut, "is shutting down");
  }
}

Time Reads::deadline() const {
  Time first = by_time_.empty() ? Time::Never() : by_time_.begin()->first;
  for (const RequestClass kind : server::kRequestClasses) {
    if (!postponed_[kind].empty()) first = std::min(first, clients_.For(kind).next_step());
  }
  return first;
}

}  // namespace tidemark::replica
