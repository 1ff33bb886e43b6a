#include "node/replica/reads.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "common/base/concat.h"
#include "node/server/reads/listing.h"
#include "node/server/reads/staleness.h"
#include "node/server/replies.h"
#include "node/server/sizes.h"

namespace tidemark::replica {

using protocol::ChangesRequest;
using protocol::IfBehind;
using protocol::ReadBounds;
using protocol::Reason;
using protocol::RywReadRequest;
using protocol::ScanRequest;
using server::RequestClass;

namespace {

constexpr uint32_t kLevelOfBatches = 3;
// The feed usually brings a write within this time of its reply. After it, the upstream is asked to
// catch up, which costs the leader a round of messages.
constexpr Duration kAskAfter = Duration::Millis(2);
// A read waits for four round trips and this, since each replica of a chain adds its own delay.
constexpr Duration kWaitMargin = Duration::Millis(20);
// How long a read waits for freshness beyond its max_wait. It covers a change of the upstream.
constexpr Duration kFreshnessMargin = Duration::Millis(500);
// A watcher with a bound is decided again once in that time, within these limits, so that it learns
// of a replica that is cut off.
constexpr Duration kSoonestCheck = Duration::Millis(500);
constexpr Duration kLatestCheck = Duration::Millis(4'000);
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
             Freshness* freshness, Forwards* forwards)
    : options_(*options),
      store_(*store),
      changes_(*changes),
      clients_(clients),
      freshness_(*freshness),
      forwards_(*forwards) {}

void Reads::Add(OpenRequest&& open) {
  Read read{std::move(open), store_.now(), store_.applied()};
  if (const std::optional<Wait> wait = Decide(&read)) Enter(next_number_++, std::move(read), *wait);
}

std::optional<Reads::Wait> Reads::Decide(Read* read) {
  const std::optional<Demand> demand = DemandWithin(options_.prefix, read->request.body);
  if (!demand || !store_.has_versions()) return Forward(read);
  const std::optional<Duration>& bound = demand->bounds->max_staleness;
  const bool is_too_new = demand->is_batch && freshness_.level() < kLevelOfBatches;
  // In an outage no leader would serve a read that prefers one.
  const bool may_stay =
      demand->prefer_follower || (bound && demand->bounds->stale_if_error && !freshness_.renews());
  if (bound == Duration() || !may_stay || is_too_new) return Forward(read);
  const std::optional<Index> need = NeedIn(store_, read->request, *demand);
  if (!need) return Forward(read);
  if (*need > store_.applied()) return DecideAhead(read, *demand, *need);
  if (!bound) return Serve(read, *demand, *need, *demand->bounds);

  freshness_.Expect(*bound);
  const Time required = read->arrived - server::OnOwnClock(*bound);
  if (freshness_.IsFreshAsOf(required)) return Serve(read, *demand, *need, *demand->bounds);
  if (store_.now() >= freshness_.outage_at()) {
    const auto stale = server::StaleBounds(*demand->bounds, freshness_.FreshAsOf(), store_.now());
    if (stale) return Serve(read, *demand, *need, *stale);
  }
  return DecideUnconfirmed(read, *demand, required);
}

Time Reads::ForwardAt(const Read& read, const Demand& demand) const {
  const Duration useful{freshness_.round_trip().us * 4 + kWaitMargin.us};
  return read.arrived + std::min(demand.max_wait.value_or(options_.follower_wait), useful);
}

std::optional<Reads::Wait> Reads::DecideAhead(Read* read, const Demand& demand, Index need) {
  const std::optional<IfBehind>& if_behind = demand.bounds->if_behind;
  // A copy that is fresh as of the read's arrival has all that a client can have seen, so the read
  // is to get a verdict.
  if (if_behind == IfBehind::kRedirect || freshness_.IsFreshAsOf(read->arrived))
    return Forward(read);
  Time until = ForwardAt(*read, demand);
  if (if_behind == IfBehind::kWait) {
    until =
        demand.max_wait ? std::min(read->arrived + *demand.max_wait, read->expires) : read->expires;
  }
  if (if_behind == IfBehind::kFail || store_.now() >= until) {
    if (!if_behind) return Forward(read);
    return Refuse(read, Reason::kBehind,
                  Concat("has index ", store_.applied().value(), " and the read needs ",
                         need.value(), "; if_behind forbids asking the upstream"));
  }
  if (const Time ask_at = read->arrived + kAskAfter; store_.now() < ask_at) {
    until = std::min(until, ask_at);
  } else {
    freshness_.WantFreshAsOf(read->arrived);
  }
  return Wait{Wait::For::kIndex, until, need, read->arrived};
}

// An upstream that renews nothing would only let the read wait, and could not answer it in an
// outage if it is down.
std::optional<Reads::Wait> Reads::DecideUnconfirmed(Read* read, const Demand& demand,
                                                    Time required) {
  const ReadBounds& bounds = *demand.bounds;
  Time until = read->arrived + demand.max_wait.value_or(Duration()) + kFreshnessMargin +
               freshness_.round_trip() * 2;
  // An outage counts from a question, which may have left after the read has arrived.
  const Time longest = read->arrived + options_.outage_after * 2;
  if (bounds.stale_if_error) until = std::max(until, std::min(freshness_.outage_at(), longest));
  until = std::min(until, read->expires);
  const bool may_forward = !bounds.if_behind || bounds.if_behind == IfBehind::kRedirect;
  const Time forward_at =
      bounds.if_behind ? read->arrived : std::min(ForwardAt(*read, demand), until);
  if (may_forward && store_.now() >= forward_at && freshness_.renews()) return Forward(read);
  const bool is_cut_off = store_.now() >= freshness_.outage_at();
  const bool has_waited = demand.max_wait && store_.now() >= read->arrived + *demand.max_wait;
  if (store_.now() >= until ||
      (is_cut_off && (has_waited || bounds.if_behind == IfBehind::kFail))) {
    return Refuse(read, Reason::kStale,
                  Concat("cannot show that its copy is at most ", bounds.max_staleness->ToMillis(),
                         " ms old (max_staleness_ms): no upstream has confirmed that in time"));
  }
  freshness_.WantFreshAsOf(required);
  if (may_forward && store_.now() < forward_at) until = forward_at;
  return Wait{Wait::For::kFreshness, until, Index(), required};
}

std::optional<Reads::Wait> Reads::Serve(Read* read, const Demand& demand, Index need,
                                        const ReadBounds& bounds) {
  protocol::ClientRequest& request = read->request;
  server::ReplyPort port = clients_.For(ClassOf(request.body));
  if (port.output_full()) return Wait{Wait::For::kBudget, Time::Never()};
  const Duration waited = store_.now() - read->arrived;
  protocol::Served served =
      protocol::ServedByFollower{options_.name, store_.applied(), waited.ToMillis()};
  if (demand.watch != nullptr) return ServeChanges(read, need, std::move(served));
  if (IsCounted(*read)) {
    ++(waited == Duration() ? counters_.at_once : counters_.waited);
    counters_.served_stale += bounds.stale ? 1 : 0;
    counters_.AddWait(waited);
  }
  std::optional<protocol::Explanation> explanation;
  if (demand.explain) {
    using Decision = protocol::Explanation::Decision;
    explanation = {waited == Duration() ? Decision::kServe : Decision::kWait,
                   store_.applied(),
                   need,
                   store_.applied(),
                   /*entry_in_log=*/true,
                   freshness_.round_trip()};
  }
  const auto body = [&] {
    const auto* const scan = std::get_if<ScanRequest>(&request.body);
    if (scan == nullptr) {
      return ValueReply(store_.keyspace(), std::get<RywReadRequest>(request.body),
                        std::move(served), bounds);
    }
    size_t work = 0;
    server::ReadServed found = server::ListKeys(store_, scan->scan, &work);
    port.Spend(work);
    return server::ScanReply(scan->scan, std::move(found), std::move(served), bounds,
                             store_.keyspace().limits());
  };
  port.ReplyWith(std::move(request.from), body, store_.session(), explanation);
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
  const protocol::LogIndex after = std::max(watch.since ? watch.since->index : 0, read->quiet_to);
  if (after < changes_.horizon()) return Forward(read);
  server::ReplyPort port = clients_.For(RequestClass::kChanges);
  size_t visited = 0;
  protocol::ChangePage page =
      changes_.Page(watch, after, store_.keyspace(), store_.applied().value(), &visited);
  port.Spend(kWorkPerWatch + visited * kWorkPerVisit);
  if (Time until = WatchEnds(*read);
      page.changes.empty() && page.complete && store_.now() < until) {
    if (bound) {
      until = std::min(until, store_.now() + std::clamp(*bound, kSoonestCheck, kLatestCheck));
    }
    return Wait{Wait::For::kChange, until};
  }
  // The bound of a complete reply counts back from when it is sent.
  if (bound && !freshness_.IsFreshAsOf(store_.now() - server::OnOwnClock(*bound)))
    page.complete = false;
  port.Reply(std::move(read->request.from),
             protocol::ChangesOk{std::move(page), std::move(served), request.bounds},
             store_.session());
  return std::nullopt;
}

Time Reads::WatchEnds(const Read& read) const {
  return draining_ ? store_.now() : read.expires - options_.request_timeout;
}

std::optional<Reads::Wait> Reads::Forward(Read* read) {
  if (auto* const changes = std::get_if<ChangesRequest>(&read->request.body)) {
    changes->max_wait = std::max(WatchEnds(*read) - store_.now(), Duration());
    // Whole milliseconds are sent. Less would end the wait early.
    changes->max_wait = Duration::Millis((changes->max_wait.us + 999) / 1000);
  }
  counters_.redirected += IsCounted(*read) ? 1 : 0;
  forwards_.Add(std::move(*read));
  return std::nullopt;
}

std::optional<Reads::Wait> Reads::Refuse(Read* read, Reason reason, const std::string& why) {
  if (IsCounted(*read)) ++(reason == Reason::kStale ? counters_.stale : counters_.behind);
  clients_.Reply(
      std::move(read->request.from),
      protocol::Error{.code = protocol::ErrorCode::kUnavailable,
                      .text = Concat(options_.name, " ", why,
                                     "; nothing was done: try again, or ask another node"),
                      .reason = reason,
                      .applied_index = store_.applied()});
  return std::nullopt;
}

// Health checks and the judging of tokens read the key "".
bool Reads::IsCounted(const Read& read) const {
  const auto* const one = std::get_if<RywReadRequest>(&read.request.body);
  return one != nullptr ? std::string_view(one->key) != R"("")"
                        : std::holds_alternative<ScanRequest>(read.request.body);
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
    case Wait::For::kChange:
      by_key_.Add(WatchOf(read), number);
      watched_to_ = store_.applied().value();
      break;
    case Wait::For::kBudget:
      postponed_[ClassOf(read.request.body)].insert(number);
  }
  bytes_ += server::HeldBytes(read.request);
  watches_ += std::holds_alternative<ChangesRequest>(read.request.body) ? 1 : 0;
  waiting_.emplace(number, std::move(read));
}

Reads::Read Reads::Remove(uint64_t number) {
  Read read = std::move(waiting_.extract(number).mapped());
  by_time_.erase({read.wait.until, number});
  by_index_.erase({read.wait.index, number});
  by_freshness_.erase({read.wait.fresh_as_of, number});
  postponed_[ClassOf(read.request.body)].erase(number);
  if (read.wait.what == Wait::For::kChange) {
    by_key_.Remove(WatchOf(read), number);
    read.quiet_to = watched_to_;
    read.arrived = store_.now();
  }
  bytes_ -= server::HeldBytes(read.request);
  watches_ -= std::holds_alternative<ChangesRequest>(read.request.body) ? 1 : 0;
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
    if (watches_ == 0) break;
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

void Reads::Advance() {
  if (waiting_.empty()) return;
  for (const RequestClass kind : server::kRequestClasses) {
    while (!postponed_[kind].empty() && !clients_.For(kind).output_full())
      DecideAgain(*postponed_[kind].begin());
  }
  while (!by_index_.empty() && by_index_.begin()->first <= store_.applied())
    DecideAgain(by_index_.begin()->second);
  while (!by_freshness_.empty() && freshness_.IsFreshAsOf(by_freshness_.begin()->first))
    DecideAgain(by_freshness_.begin()->second);
  while (!by_time_.empty() && by_time_.begin()->first <= store_.now())
    DecideAgain(by_time_.begin()->second);
}

void Reads::Drain() {
  if (std::exchange(draining_, true)) return;
  std::vector<OpenRequest> forwarded = forwards_.TakeWatches();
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
