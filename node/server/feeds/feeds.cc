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
constexpr size_t kMaxFreshnessQueries = 8 * kMaxSubscribers;
constexpr size_t kMaxFeedPrefixBytes = size_t{32} << 10;
// When all subscribers together have this many unacknowledged bytes, each may have only the minimum
// number of bytes in flight.
constexpr uint64_t kFeedBudgetBytes = 4 * protocol::kMaxFeedWindowBytes;
constexpr size_t kMaxKeysPerPage = 2'000;
constexpr size_t kMaxKeyPageBytes = size_t{256} << 10;
// A subscriber that is silent for this long is dropped, because Feeds is not told when a connection
// ends. A live subscriber sends a request at least once a second.
constexpr Duration kSubscriberTimeout = Duration::Millis(5'000);
// A subscriber's requests are not read while pages wait to be sent to it. So its timeout grows by
// the time to send those pages at this rate.
constexpr size_t kSlowestBytesPerSecond = size_t{16} << 10;
constexpr size_t kMaxTransferSeconds = 60;
constexpr Duration kFreshnessRetryInterval = Duration::Millis(50);
constexpr size_t kWorkBytesPerChange = 16;

// Returns the time for a subscriber's next page. Rounds up to a multiple of `delay`, so that
// subscribers with the same delay share one wake-up.
Time NextPageTime(Time now, Duration delay) {
  const Time soonest = now + protocol::kMinFeedPushInterval;
  return delay > Duration() ? std::max(soonest, Time{(now.us / delay.us + 1) * delay.us}) : soonest;
}

// Checks that the totals equal the sums over all subscribers. Otherwise part of the budget would
// leak.
void CheckSubscriberTotals(const auto& subscribers, size_t credit_count, size_t unacked_bytes) {
  TM_ASSERT(subscribers.size() <= kMaxSubscribers);
  for (const auto& [client, subscriber] : subscribers) {
    TM_ASSERT(subscriber.credits.size() <= protocol::kMaxFeedCredits);
    TM_ASSERT(subscriber.unacked_page_sizes.size() <= subscriber.pages_sent);
    TM_ASSERT(subscriber.unacked_page_sizes.empty() == (subscriber.unacked_bytes == 0));
    // After the first page, a subscriber must have a position, from which the next page continues.
    TM_ASSERT(subscriber.pages_sent == 0 ||
              (subscriber.subscription.since && subscriber.subscription.is_resuming));
    credit_count -= subscriber.credits.size();
    unacked_bytes -= subscriber.unacked_bytes;
  }
  TM_ASSERT(credit_count == 0);
  TM_ASSERT(unacked_bytes == 0);
}

}  // namespace

Feeds::Feeds(NodeId name, const StoreView* store, ChangeHistory* change_history,
             const ReplyPort& reply_port, FreshnessSource* freshness,
             std::optional<uint64_t> max_feed_bytes)
    : name_(std::move(name)),
      store_(*store),
      change_history_(*change_history),
      reply_port_(reply_port.ForClass(RequestClass::kFeed)),
      freshness_(*freshness),
      budget_bytes_(std::min(kFeedBudgetBytes, max_feed_bytes.value_or(kFeedBudgetBytes))) {}

Feeds::~Feeds() = default;

void Feeds::Add(ClientRef&& from, FeedRequest&& request) {
  // Take reports even without data, or the replicas that wait for it would look silent.
  if (request.kind == FeedRequest::Kind::kFreshness && !request.reports.empty()) {
    replica_reports_.Add(store_.now(), std::exchange(request.reports, {}));
  }
  if (!store_.has_versions() || !store_.has_keys()) {
    return reply_port_.Reply(std::move(from),
                             UnavailableError(Reason::kBehind, "has no data for a replica yet"));
  }
  if (const auto it = subscribers_.find(from.client); it != subscribers_.end()) {
    it->second.last_contact = store_.now();
  }
  switch (request.kind) {
    case FeedRequest::Kind::kSubscribe:
      return Subscribe(std::move(from), std::move(request));
    case FeedRequest::Kind::kCredit:
      return AddCredit(std::move(from), request);
    case FeedRequest::Kind::kFreshness:
      return AddFreshnessQuery(std::move(from), std::move(request));
    case FeedRequest::Kind::kReplicas:
      return ListReplicas(std::move(from), request);
  }
}

void Feeds::Subscribe(ClientRef&& from, FeedRequest&& request) {
  if (const auto existing = subscribers_.find(from.client); existing != subscribers_.end()) {
    EndSubscription(existing, UnavailableError(Reason::kCancelled,
                                               "has got another subscription on this connection"));
  }
  if (subscribers_.size() >= kMaxSubscribers) {
    return reply_port_.Reply(
        std::move(from), UnavailableError(Reason::kOverloaded,
                                          Concat("has ", kMaxSubscribers, " subscribers already")));
  }
  if (request.prefix.size() > kMaxFeedPrefixBytes) {
    return reply_port_.Reply(std::move(from), Error{.text = Concat("prefix: a feed takes at most ",
                                                                   kMaxFeedPrefixBytes, " bytes")});
  }
  Subscriber& subscriber = subscribers_[from.client];
  subscriber.subscription = std::move(request);
  subscriber.subscription.reports.clear();
  subscriber.last_contact = store_.now();
  subscriber.credits.push_back(std::move(from));
  ++credit_count_;
}

// Handles a subscriber's request for another page (a credit). The request must name the
// subscription's key prefix, because the front end authorizes each request by its prefix.
void Feeds::AddCredit(ClientRef&& from, const FeedRequest& request) {
  const auto subscriber_it = subscribers_.find(from.client);
  if (subscriber_it == subscribers_.end() ||
      subscriber_it->second.subscription.prefix != request.prefix) {
    return reply_port_.Reply(std::move(from),
                             UnavailableError(Reason::kCancelled, "has no such subscription"));
  }
  Subscriber& subscriber = subscriber_it->second;
  if (subscriber.credits.size() >= protocol::kMaxFeedCredits) {
    return reply_port_.Reply(
        std::move(from),
        UnavailableError(Reason::kOverloaded, "has too many credits of this subscriber"));
  }
  subscriber.credits.push_back(std::move(from));
  ++credit_count_;
  subscriber.subscription.window_bytes = request.window_bytes;
  if (std::exchange(subscriber.subscription.max_age, request.max_age) > request.max_age) {
    subscriber.next_page_at = store_.now();
  }
  const uint64_t pages_in_flight =
      subscriber.pages_sent - std::min(request.received_pages, subscriber.pages_sent);
  while (subscriber.unacked_page_sizes.size() > pages_in_flight) {
    subscriber.unacked_bytes -= subscriber.unacked_page_sizes.front();
    unacked_bytes_ -= subscriber.unacked_page_sizes.front();
    subscriber.unacked_page_sizes.pop_front();
  }
}

void Feeds::AddFreshnessQuery(ClientRef&& from, FeedRequest&& request) {
  if (freshness_queries_.size() >= kMaxFreshnessQueries) {
    return reply_port_.Reply(
        std::move(from),
        UnavailableError(Reason::kOverloaded, "has too many pending queries from replicas"));
  }
  freshness_queries_.push_back({std::move(from), store_.now(), store_.now() - request.max_age});
  if (request.wants_confirmation) {
    freshness_queries_.back().confirm_as_of = freshness_.CurrentStepTime();
  }
}

// Replies with the list of read replicas. Only a client that may read all keys may see the list.
// The front end authorizes requests by their key prefix, so the prefix must be empty.
void Feeds::ListReplicas(ClientRef&& from, const FeedRequest& request) {
  if (!request.prefix.empty()) {
    return reply_port_.Reply(std::move(from),
                             Error{.text = "prefix: the list of replicas takes none"});
  }
  protocol::FreshnessOk reply = MakeFreshnessReply(store_.now());
  reply.replicas = replica_reports_.List(store_.now());
  reply_port_.Reply(std::move(from), std::move(reply));
}

protocol::FreshnessOk Feeds::MakeFreshnessReply(Time arrived_at) const {
  protocol::FreshnessOk reply{.position = *store_.session_token(),
                              .waited = store_.now() - arrived_at};
  if (const std::optional<Time> fresh_as_of = freshness_.FreshAsOf()) {
    reply.age = std::max(arrived_at - *fresh_as_of, Duration());
  }
  freshness_.DescribeSource(&reply);
  return reply;
}

bool Feeds::SendDueReplies() {
  deadline_ = Time::Never();
  if (subscribers_.empty() && freshness_queries_.empty()) return false;
  auto it = subscribers_.lower_bound(next_subscriber_);
  for (size_t remaining = subscribers_.size(); remaining > 0; --remaining) {
    if (it == subscribers_.end()) it = subscribers_.begin();
    if (reply_port_.is_budget_exhausted()) {
      next_subscriber_ = it->first;
      WakeAt(store_.now() + protocol::kMinFeedPushInterval);
      break;
    }
    const std::optional<Error> error = MaybeSendPage(&it->second);
    it = error ? EndSubscription(it, *error) : std::next(it);
  }
  CheckSubscriberTotals(subscribers_, credit_count_, unacked_bytes_);
  return AnswerFreshnessQueries();
}

bool Feeds::AnswerFreshnessQueries() {
  if (freshness_queries_.empty()) return false;
  const std::optional<Time> fresh_as_of = freshness_.FreshAsOf();
  std::optional<Time> required_fresh_as_of;
  bool has_pending = false;
  for (FreshnessQuery& query : std::exchange(freshness_queries_, {})) {
    const Time expires_at = query.arrived_at + protocol::kFreshnessTimeout;
    const ConfirmationStatus confirmation = query.confirm_as_of
                                                ? freshness_.ConfirmFreshAsOf(*query.confirm_as_of)
                                                : ConfirmationStatus::kUnavailable;
    const bool is_pending = confirmation == ConfirmationStatus::kPending;
    has_pending = has_pending || is_pending;
    if ((is_pending || fresh_as_of < query.min_fresh_as_of) && store_.now() < expires_at) {
      if (!is_pending) {
        required_fresh_as_of =
            std::max(required_fresh_as_of.value_or(query.min_fresh_as_of), query.min_fresh_as_of);
      }
      WakeAt(std::min(expires_at, store_.now() + kFreshnessRetryInterval));
      freshness_queries_.push_back(std::move(query));
      continue;
    }
    protocol::FreshnessOk reply = MakeFreshnessReply(query.arrived_at);
    reply.is_confirmed = confirmation == ConfirmationStatus::kConfirmed;
    reply_port_.Reply(std::move(query.from), std::move(reply));
  }
  if (required_fresh_as_of) freshness_.RequestFreshAsOf(*required_fresh_as_of);
  return has_pending || required_fresh_as_of.has_value();
}

bool Feeds::HasWindowSpace(const Subscriber& subscriber) const {
  uint64_t window_bytes = subscriber.subscription.window_bytes != 0
                              ? subscriber.subscription.window_bytes
                              : protocol::kDefaultFeedWindowBytes;
  // Once the budget shared by all subscribers is used up, each gets only the minimum bytes in
  // flight. Until then each may use half of the budget, so that a hung one cannot use all of it.
  window_bytes = unacked_bytes_ >= budget_bytes_ ? 0 : std::min(window_bytes, budget_bytes_ / 2);
  return subscriber.unacked_bytes <
         std::clamp(window_bytes, protocol::kMinFeedWindowBytes, protocol::kMaxFeedWindowBytes);
}

std::optional<Error> Feeds::MaybeSendPage(Subscriber* subscriber) {
  const auto transfer_seconds = static_cast<int64_t>(
      std::min(subscriber->unacked_bytes / kSlowestBytesPerSecond, kMaxTransferSeconds));
  const Time expires_at =
      subscriber->last_contact + kSubscriberTimeout + Duration::Millis(1'000) * transfer_seconds;
  if (store_.now() >= expires_at) {
    return UnavailableError(Reason::kTimedOut, "has not heard of this subscriber");
  }
  WakeAt(expires_at);
  const FeedRequest& subscription = subscriber->subscription;
  const protocol::LogIndex applied_index = store_.applied_index().value();
  if (subscription.since) {
    // Check that the subscriber's last token (`since`) belongs to the local log history. A mismatch
    // gets a retryable error, because the local data may be what is outdated.
    const protocol::Verdict verdict =
        store_.keyspace().history().ValidateToken(*subscription.since, applied_index);
    if (verdict == protocol::Verdict::kFromFuture) return std::nullopt;
    if (verdict != protocol::Verdict::kValid) {
      return UnavailableError(Reason::kBehind, "has another history");
    }
  }
  const bool has_new_data = subscriber->pages_sent == 0 || subscription.is_loading ||
                            subscription.since->index < applied_index;
  if (!has_new_data || subscriber->credits.empty() || !HasWindowSpace(*subscriber)) {
    return std::nullopt;
  }
  if (store_.now() >= subscriber->next_page_at) return SendPage(subscriber);
  // The next page is due at `next_page_at`, but set the timer `max_age` later unless changes are
  // left over. Under steady writes, a write's step sends the page first, which saves a wake-up.
  const bool has_backlog = subscriber->next_page_at == store_.now() + Duration{1};
  WakeAt(subscriber->next_page_at + (has_backlog ? Duration() : subscription.max_age));
  return std::nullopt;
}

// Sends a subscriber its next page of changes. A subscriber that is still copying the data also
// gets more keys, but only if the page reaches the applied index. So its copy always reflects a
// single state.
std::optional<Error> Feeds::SendPage(Subscriber* subscriber) {
  FeedRequest& subscription = subscriber->subscription;
  const protocol::LogIndex applied_index = store_.applied_index().value();
  FeedOk page{.after_index = subscription.is_resuming ? subscription.since->index : applied_index};
  size_t visited_changes = 0;
  std::optional<protocol::LogIndex> end_index;
  if (page.after_index >= change_history_.compacted_index()) {
    end_index =
        change_history_.FillFeedPage(subscription.prefix, subscription.accepts_deltas,
                                     store_.keyspace(), applied_index, &page, &visited_changes);
  }
  reply_port_.SpendBudget(visited_changes * kWorkBytesPerChange);
  if (!end_index) {
    return Error{.code = protocol::ErrorCode::kPreconditionFailed,
                 .text = Concat(name_, " no longer has all changes after index ", page.after_index,
                                " (--change-history-bytes)"),
                 .reason = Reason::kCompacted};
  }
  page.position = store_.keyspace().history().TokenAt(*end_index);
  if (page.is_caught_up && subscription.is_loading) AddKeys(&subscription, &page);
  AddHeader(subscriber, &page);
  subscription.since = page.position;
  subscription.is_resuming = true;
  subscriber->next_page_at = page.is_caught_up ? NextPageTime(store_.now(), subscription.max_age)
                                               : store_.now() + Duration{1};
  if (!page.is_caught_up) WakeAt(subscriber->next_page_at);

  protocol::ReplyBody body = std::move(page);
  ++subscriber->pages_sent;
  subscriber->unacked_bytes += subscriber->unacked_page_sizes.emplace_back(ReplyBytes(body));
  unacked_bytes_ += subscriber->unacked_page_sizes.back();
  reply_port_.Reply(std::move(subscriber->credits.front()), std::move(body));
  subscriber->credits.pop_front();
  --credit_count_;
  return std::nullopt;
}

void Feeds::AddKeys(FeedRequest* subscription, FeedOk* page) const {
  const kv::Keyspace& keyspace = store_.keyspace();
  const std::vector<const kv::Item*> items = keyspace.data().Select(
      {.prefix = subscription->prefix, .after = subscription->after_key}, kMaxKeysPerPage + 1);
  const uint64_t max_bytes = std::min<uint64_t>(kMaxKeyPageBytes, keyspace.limits().answer_bytes);
  size_t page_bytes = 0;
  for (const kv::Item* const item : items) {
    if (page->keys.size() == kMaxKeysPerPage || page_bytes > max_bytes) break;
    const kv::KeyVersion version = item->version();
    page->keys.push_back({keyspace.MetaOf(*item)->mod_index, protocol::Change::Kind::kWrite,
                          std::string(item->key()), std::string(item->value()), version.ttl_ms,
                          version.deadline_ms});
    page_bytes += ChangeBytes(item->key().size(), item->value().size(), /*meta=*/false);
  }
  page->is_caught_up = page->ends_load = page->keys.size() == items.size();
  subscription->is_loading = !page->ends_load;
  subscription->after_key = page->ends_load ? "" : page->keys.back().key;
}

void Feeds::AddHeader(Subscriber* subscriber, FeedOk* page) const {
  const kv::Keyspace& keyspace = store_.keyspace();
  const kv::TermHistory& history = keyspace.history();
  const uint64_t hash = history.Hash(0);
  if (subscriber->pages_sent > 0 && subscriber->history_hash == hash &&
      subscriber->limits == keyspace.limits()) {
    return;
  }
  subscriber->history_hash = hash;
  subscriber->limits = keyspace.limits();
  page->header = {.limits = keyspace.limits(), .clock_ms = keyspace.clock_ms()};
  for (const kv::TermRun& run : history.terms()) {
    page->header->terms.push_back({history.cluster(), run.first_index, run.term, run.stamp});
  }
  for (const kv::ParentCluster& parent : history.parents()) {
    page->header->parents.push_back({parent.cluster, parent.last_index});
  }
}

void Feeds::CancelAll(const std::string& detail) {
  FailAll(UnavailableError(Reason::kCancelled, detail));
}

void Feeds::FailAll(const Error& error) {
  while (!subscribers_.empty()) EndSubscription(subscribers_.begin(), error);
  for (FreshnessQuery& query : std::exchange(freshness_queries_, {})) {
    reply_port_.Reply(std::move(query.from), Error(error));
  }
  deadline_ = Time::Never();
}

Feeds::Subscribers::iterator Feeds::EndSubscription(Subscribers::iterator subscriber,
                                                    const Error& error) {
  for (ClientRef& credit : subscriber->second.credits) {
    reply_port_.Reply(std::move(credit), Error(error));
  }
  unacked_bytes_ -= subscriber->second.unacked_bytes;
  credit_count_ -= subscriber->second.credits.size();
  return subscribers_.erase(subscriber);
}

Error Feeds::UnavailableError(Reason reason, const std::string& detail) const {
  return {.code = protocol::ErrorCode::kUnavailable,
          .text = Concat(name_, " ", detail),
          .reason = reason};
}

void Feeds::WakeAt(Time time) { deadline_ = std::min(deadline_, time); }

}  // namespace tidemark::server
