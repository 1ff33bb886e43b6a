#include "node/server/feeds/feeds.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/assert.h"
#include "common/base/concat.h"

namespace tidemark::server {

using protocol::ClientRef;
using protocol::Error;
using protocol::FeedOk;
using protocol::FeedRequest;
using protocol::Reason;

namespace {

constexpr size_t kMaxSubscribers = 1'024;
constexpr size_t kMaxQueries = 8 * kMaxSubscribers;
constexpr size_t kMaxFeedTextBytes = size_t{32} << 10;
// When all subscribers together have this many unacknowledged bytes, each may have only the minimum
// number of bytes in flight.
constexpr uint64_t kFeedBudgetBytes = 4 * protocol::kMaxFeedWindow;
constexpr size_t kKeysPerLoad = 2'000;
constexpr size_t kBytesPerLoad = size_t{256} << 10;
// A subscriber that is silent for this long is dropped, because Feeds is not told when a connection
// ends. A live subscriber sends a request at least once a second.
constexpr Duration kSubscriberTimeout = Duration::Millis(5'000);
// A subscriber's requests are not read while pages wait to be sent to it. So its timeout grows by
// the time to send those pages at this rate.
constexpr size_t kSlowestBytesPerSecond = size_t{16} << 10;
constexpr size_t kMaxSecondsForPages = 60;
constexpr Duration kAskAgainAfter = Duration::Millis(50);
constexpr size_t kWorkPerChange = 16;

// Returns the time for a subscriber's next page. Rounds up to a multiple of `delay`, so that
// subscribers with the same delay share one wake-up.
Time NextPushAfter(Time now, Duration delay) {
  const Time soonest = now + protocol::kFeedInterval;
  return delay > Duration() ? std::max(soonest, Time{(now.us / delay.us + 1) * delay.us}) : soonest;
}

// Checks that the totals equal the sums over all subscribers. Otherwise part of the budget would
// leak.
void CheckSubscribers(const auto& subscribers, size_t credits, size_t unacknowledged_bytes) {
  TM_ASSERT(subscribers.size() <= kMaxSubscribers);
  for (const auto& [client, subscriber] : subscribers) {
    TM_ASSERT(subscriber.credits.size() <= protocol::kMaxFeedCredits);
    TM_ASSERT(subscriber.unacknowledged.size() <= subscriber.sent);
    TM_ASSERT(subscriber.unacknowledged.empty() == (subscriber.unacknowledged_bytes == 0));
    // After the first page, a subscriber must have a position, from which the next page continues.
    TM_ASSERT(subscriber.sent == 0 || (subscriber.wants.since && subscriber.wants.resumes));
    credits -= subscriber.credits.size();
    unacknowledged_bytes -= subscriber.unacknowledged_bytes;
  }
  TM_ASSERT(credits == 0);
  TM_ASSERT(unacknowledged_bytes == 0);
}

}  // namespace

Feeds::Feeds(NodeId name, const StoreView* store, ChangeHistory* history, const ReplyPort& clients,
             FreshnessSource* freshness, std::optional<uint64_t> max_feed_bytes)
    : name_(std::move(name)),
      store_(*store),
      history_(*history),
      clients_(clients.For(RequestClass::kFeed)),
      freshness_(*freshness),
      budget_bytes_(std::min(kFeedBudgetBytes, max_feed_bytes.value_or(kFeedBudgetBytes))) {}

Feeds::~Feeds() = default;

void Feeds::Add(ClientRef&& from, FeedRequest&& request) {
  if (!store_.has_versions() || !store_.has_keys()) {
    return clients_.Reply(std::move(from),
                          Unavailable(Reason::kBehind, "has no data for a replica yet"));
  }
  if (const auto known = subscribers_.find(from.client); known != subscribers_.end()) {
    known->second.heard_at = store_.now();
  }
  switch (request.kind) {
    case FeedRequest::Kind::kSubscribe:
      return Subscribe(std::move(from), std::move(request));
    case FeedRequest::Kind::kCredit:
      return AddCredit(std::move(from), request);
    case FeedRequest::Kind::kFreshness:
      return AddQuery(std::move(from), std::move(request));
    case FeedRequest::Kind::kReplicas:
      return ListReplicas(std::move(from), request);
  }
}

void Feeds::Subscribe(ClientRef&& from, FeedRequest&& request) {
  if (const auto former = subscribers_.find(from.client); former != subscribers_.end()) {
    End(former, Unavailable(Reason::kCancelled, "has got another subscription on this connection"));
  }
  if (subscribers_.size() >= kMaxSubscribers) {
    return clients_.Reply(
        std::move(from),
        Unavailable(Reason::kOverloaded, Concat("has ", kMaxSubscribers, " subscribers already")));
  }
  if (request.prefix.size() > kMaxFeedTextBytes) {
    return clients_.Reply(std::move(from), Error{.text = Concat("prefix: a feed takes at most ",
                                                                kMaxFeedTextBytes, " bytes")});
  }
  Subscriber& subscriber = subscribers_[from.client];
  subscriber.wants = std::move(request);
  subscriber.wants.reports.clear();
  subscriber.heard_at = store_.now();
  subscriber.credits.push_back(std::move(from));
  ++credits_;
}

// Handles a subscriber's request for another page (a credit). The request must name the
// subscription's key prefix, because the front end authorizes each request by its prefix.
void Feeds::AddCredit(ClientRef&& from, const FeedRequest& request) {
  const auto found = subscribers_.find(from.client);
  if (found == subscribers_.end() || found->second.wants.prefix != request.prefix) {
    return clients_.Reply(std::move(from),
                          Unavailable(Reason::kCancelled, "has no such subscription"));
  }
  Subscriber& subscriber = found->second;
  if (subscriber.credits.size() >= protocol::kMaxFeedCredits) {
    return clients_.Reply(std::move(from), Unavailable(Reason::kOverloaded,
                                                       "has too many credits of this subscriber"));
  }
  subscriber.credits.push_back(std::move(from));
  ++credits_;
  subscriber.wants.window = request.window;
  if (std::exchange(subscriber.wants.max_age, request.max_age) > request.max_age)
    subscriber.next_push = store_.now();
  const uint64_t in_flight = subscriber.sent - std::min(request.received, subscriber.sent);
  while (subscriber.unacknowledged.size() > in_flight) {
    subscriber.unacknowledged_bytes -= subscriber.unacknowledged.front();
    unacknowledged_bytes_ -= subscriber.unacknowledged.front();
    subscriber.unacknowledged.pop_front();
  }
}

void Feeds::AddQuery(ClientRef&& from, FeedRequest&& request) {
  if (!request.reports.empty()) reports_.Add(store_.now(), std::move(request.reports));
  if (queries_.size() >= kMaxQueries) {
    return clients_.Reply(std::move(from), Unavailable(Reason::kOverloaded,
                                                       "has too many open questions of replicas"));
  }
  queries_.push_back({std::move(from), store_.now(), store_.now() - request.max_age});
  if (request.confirm) queries_.back().to_confirm = freshness_.Arrival();
}

// Replies with the list of read replicas. Only a client that may read all keys may see the list.
// The front end authorizes requests by their key prefix, so the prefix must be empty.
void Feeds::ListReplicas(ClientRef&& from, const FeedRequest& request) {
  if (!request.prefix.empty()) {
    return clients_.Reply(std::move(from),
                          Error{.text = "prefix: the list of replicas takes none"});
  }
  protocol::FreshnessOk answer = AnswerTo(store_.now());
  answer.replicas = reports_.List(store_.now());
  clients_.Reply(std::move(from), std::move(answer));
}

protocol::FreshnessOk Feeds::AnswerTo(Time arrived) const {
  protocol::FreshnessOk answer{.position = *store_.session(), .waited = store_.now() - arrived};
  if (const std::optional<Time> fresh_as_of = freshness_.FreshAsOf())
    answer.age = std::max(arrived - *fresh_as_of, Duration());
  freshness_.DescribeSource(&answer);
  return answer;
}

bool Feeds::Advance() {
  deadline_ = Time::Never();
  if (subscribers_.empty() && queries_.empty()) return false;
  auto at = subscribers_.lower_bound(first_);
  for (size_t left = subscribers_.size(); left > 0; --left) {
    if (at == subscribers_.end()) at = subscribers_.begin();
    if (clients_.output_full()) {
      first_ = at->first;
      WakeAt(store_.now() + protocol::kFeedInterval);
      break;
    }
    const std::optional<Error> error = Push(&at->second);
    at = error ? End(at, *error) : std::next(at);
  }
  CheckSubscribers(subscribers_, credits_, unacknowledged_bytes_);
  return AnswerQueries();
}

bool Feeds::AnswerQueries() {
  if (queries_.empty()) return false;
  const std::optional<Time> fresh_as_of = freshness_.FreshAsOf();
  std::optional<Time> wanted;
  bool has_asked = false;
  for (FreshnessQuery& query : std::exchange(queries_, {})) {
    const Time expires = query.arrived + protocol::kFreshnessTimeout;
    const Confirmation confirmation =
        query.to_confirm ? freshness_.Confirm(*query.to_confirm) : Confirmation::kUnavailable;
    const bool is_pending = confirmation == Confirmation::kPending;
    has_asked = has_asked || is_pending;
    if ((is_pending || fresh_as_of < query.needs) && store_.now() < expires) {
      if (!is_pending) wanted = std::max(wanted.value_or(query.needs), query.needs);
      WakeAt(std::min(expires, store_.now() + kAskAgainAfter));
      queries_.push_back(std::move(query));
      continue;
    }
    protocol::FreshnessOk answer = AnswerTo(query.arrived);
    answer.confirmed = confirmation == Confirmation::kConfirmed;
    clients_.Reply(std::move(query.from), std::move(answer));
  }
  if (wanted) freshness_.WantFreshAsOf(*wanted);
  return has_asked || wanted.has_value();
}

bool Feeds::HasCapacity(const Subscriber& subscriber) const {
  uint64_t window = subscriber.wants.window != 0 ? subscriber.wants.window : protocol::kFeedWindow;
  // Once the budget shared by all subscribers is used up, each gets only the minimum bytes in
  // flight. Until then each may use half of the budget, so that a hung one cannot use all of it.
  window = unacknowledged_bytes_ >= budget_bytes_ ? 0 : std::min(window, budget_bytes_ / 2);
  return subscriber.unacknowledged_bytes <
         std::clamp(window, protocol::kMinFeedWindow, protocol::kMaxFeedWindow);
}

std::optional<Error> Feeds::Push(Subscriber* subscriber) {
  const auto seconds = static_cast<int64_t>(
      std::min(subscriber->unacknowledged_bytes / kSlowestBytesPerSecond, kMaxSecondsForPages));
  const Time expires =
      subscriber->heard_at + kSubscriberTimeout + Duration::Millis(1'000) * seconds;
  if (store_.now() >= expires)
    return Unavailable(Reason::kTimedOut, "has not heard of this subscriber");
  WakeAt(expires);
  const FeedRequest& wants = subscriber->wants;
  const protocol::LogIndex applied = store_.applied().value();
  if (wants.since) {
    // Check that the subscriber's last token (`since`) belongs to the local log history. A mismatch
    // gets a retryable error, because the local data may be what is outdated.
    const protocol::Verdict verdict = store_.keyspace().history().Judge(*wants.since, applied);
    if (verdict == protocol::Verdict::kFromFuture) return std::nullopt;
    if (verdict != protocol::Verdict::kHolds)
      return Unavailable(Reason::kBehind, "has another history");
  }
  const bool has_news = subscriber->sent == 0 || wants.loads || wants.since->index < applied;
  if (!has_news || subscriber->credits.empty() || !HasCapacity(*subscriber)) return std::nullopt;
  if (store_.now() >= subscriber->next_push) return SendPage(subscriber);
  // The next page is due at `next_push`, but set the timer `max_age` later unless changes are left
  // over. Under steady writes, a write's step sends the page first, which saves a wake-up.
  const bool has_backlog = subscriber->next_push == store_.now() + Duration{1};
  WakeAt(subscriber->next_push + (has_backlog ? Duration() : wants.max_age));
  return std::nullopt;
}

// Sends a subscriber its next page of changes. A subscriber that is still copying the data also
// gets more keys, but only if the page reaches the applied index. So its copy always reflects a
// single state.
std::optional<Error> Feeds::SendPage(Subscriber* subscriber) {
  FeedRequest& wants = subscriber->wants;
  const protocol::LogIndex applied = store_.applied().value();
  FeedOk page{.after = wants.resumes ? wants.since->index : applied};
  size_t visited = 0;
  std::optional<protocol::LogIndex> end;
  if (page.after >= history_.horizon()) {
    end = history_.Feed(wants.prefix, wants.deltas, store_.keyspace(), applied, &page, &visited);
  }
  clients_.Spend(visited * kWorkPerChange);
  if (!end) {
    return Error{.code = protocol::ErrorCode::kPreconditionFailed,
                 .text = Concat(name_, " no longer has all changes after index ", page.after,
                                " (--change-history-bytes)"),
                 .reason = Reason::kCompacted};
  }
  page.position = store_.keyspace().history().At(*end);
  if (page.complete && wants.loads) AddKeys(&wants, &page);
  AddHeader(subscriber, &page);
  wants.since = page.position;
  wants.resumes = true;
  subscriber->next_push =
      page.complete ? NextPushAfter(store_.now(), wants.max_age) : store_.now() + Duration{1};
  if (!page.complete) WakeAt(subscriber->next_push);

  protocol::ReplyBody body = std::move(page);
  ++subscriber->sent;
  subscriber->unacknowledged_bytes += subscriber->unacknowledged.emplace_back(AnswerBytes(body));
  unacknowledged_bytes_ += subscriber->unacknowledged.back();
  clients_.Reply(std::move(subscriber->credits.front()), std::move(body));
  subscriber->credits.pop_front();
  --credits_;
  return std::nullopt;
}

void Feeds::AddKeys(FeedRequest* wants, FeedOk* page) const {
  const kv::Keyspace& keyspace = store_.keyspace();
  const std::vector<const kv::Item*> items =
      keyspace.data().Select({.prefix = wants->prefix, .after = wants->after}, kKeysPerLoad + 1);
  const uint64_t max_bytes = std::min<uint64_t>(kBytesPerLoad, keyspace.limits().answer);
  size_t bytes = 0;
  for (const kv::Item* const item : items) {
    if (page->keys.size() == kKeysPerLoad || bytes > max_bytes) break;
    const kv::KeyVersion version = item->version();
    page->keys.push_back({keyspace.MetaOf(*item)->mod_index, protocol::Change::Kind::kWrite,
                          std::string(item->key()), std::string(item->text()), version.ttl_ms,
                          version.deadline_ms});
    bytes += ChangeBytes(item->key().size(), item->text().size(), /*meta=*/false);
  }
  page->complete = page->loaded = page->keys.size() == items.size();
  wants->loads = !page->loaded;
  wants->after = page->loaded ? "" : page->keys.back().key;
}

void Feeds::AddHeader(Subscriber* subscriber, FeedOk* page) const {
  const kv::Keyspace& keyspace = store_.keyspace();
  const kv::History& history = keyspace.history();
  const uint64_t hash = history.Hash(0);
  if (subscriber->sent > 0 && subscriber->history_hash == hash &&
      subscriber->limits == keyspace.limits()) {
    return;
  }
  subscriber->history_hash = hash;
  subscriber->limits = keyspace.limits();
  page->header = {.limits = keyspace.limits(), .clock_ms = keyspace.clock_ms()};
  for (const kv::TermRun& run : history.terms()) {
    page->header->terms.push_back({history.cluster(), run.first, run.term, run.stamp});
  }
  for (const kv::Parent& parent : history.parents()) {
    page->header->parents.push_back({parent.cluster, parent.last});
  }
}

void Feeds::EndAll(const std::string& why) { EndAllWith(Unavailable(Reason::kCancelled, why)); }

void Feeds::EndAllWith(const Error& error) {
  while (!subscribers_.empty()) End(subscribers_.begin(), error);
  for (FreshnessQuery& query : std::exchange(queries_, {})) {
    clients_.Reply(std::move(query.from), Error(error));
  }
  deadline_ = Time::Never();
}

Feeds::Subscribers::iterator Feeds::End(Subscribers::iterator subscriber, const Error& error) {
  for (ClientRef& credit : subscriber->second.credits)
    clients_.Reply(std::move(credit), Error(error));
  unacknowledged_bytes_ -= subscriber->second.unacknowledged_bytes;
  credits_ -= subscriber->second.credits.size();
  return subscribers_.erase(subscriber);
}

Error Feeds::Unavailable(Reason reason, const std::string& why) const {
  return {
      .code = protocol::ErrorCode::kUnavailable, .text = Concat(name_, " ", why), .reason = reason};
}

void Feeds::WakeAt(Time time) { deadline_ = std::min(deadline_, time); }

}  // namespace tidemark::server
