#include "node/replica/freshness.h"

#include <utility>

#include "common/base/concat.h"

namespace tidemark::replica {

namespace {

constexpr Duration kMaxQueryInterval = Duration::Millis(1'000);
constexpr size_t kMaxPendingQueries = 8;
constexpr size_t kMaxClaims = 64;
constexpr size_t kMaxChainLength = 64;
// A freshness reply counts as late after this margin plus 1.5 times the usual reply time. The
// margin is shorter than an election at the upstream.
constexpr Duration kLateReplyMargin = Duration::Millis(100);
// Caps the measured reply times, so that slow replies during an election do not raise the threshold
// for lateness.
constexpr Duration kMaxUsualReplyLatency = Duration::Millis(400);
constexpr Duration kMinQueryGap{250};

// Returns the interval between freshness queries: a quarter of the staleness `bound`, within
// limits. A reply may show data one interval old, however long the chain of replicas is. The next
// reply comes one interval later, which leaves half of the bound as a margin.
Duration QueryIntervalFor(Duration bound) {
  return std::clamp(Duration{bound.us / server::kRenewalsPerBound}, server::kMinRenewalInterval,
                    kMaxQueryInterval);
}

}  // namespace

Freshness::Freshness(const Options* options, const server::StoreView* store, Incarnation self,
                     server::LinkThrottle* link_throttle)
    : options_(*options),
      store_(*store),
      link_throttle_(*link_throttle),
      waiting_since_(store->now()),
      late_after_(kLateReplyMargin) {
  AppendHex(self.value(), 16, &own_chain_id_);
}

void Freshness::SetUpstream(Upstream* upstream) {
  upstream_ = upstream;
  waiting_since_ = waiting_since();
  pending_queries_.clear();
  last_query_at_.reset();
  requested_as_of_.reset();
  upstream_chain_.clear();
  last_read_index_query_ = confirmed_query_number_;
  can_confirm_ = true;
  if (upstream == nullptr) has_renewed_ = false;
  if (upstream != nullptr) round_trip_.reset();
}

Duration Freshness::DefaultMaxAge() const {
  return options_.max_staleness == Duration() ? kMaxQueryInterval
                                              : QueryIntervalFor(options_.max_staleness);
}

Duration Freshness::QueryInterval() const {
  return store_.now() < tightest_bound_until_
             ? std::min(DefaultMaxAge(), QueryIntervalFor(tightest_bound_))
             : DefaultMaxAge();
}

void Freshness::KeepFreshFor(Duration bound) {
  if (bound > tightest_bound_ && store_.now() < tightest_bound_until_) return;
  tightest_bound_ = bound;
  tightest_bound_until_ = store_.now() + server::kRenewalPeriod;
}

void Freshness::RequestFreshAsOf(Time time) {
  if (!IsFreshAsOf(time) && requested_as_of_ < time) {
    required_as_of_ = std::max(required_as_of_.value_or(time), time);
  }
}

server::ConfirmationStatus Freshness::ConfirmFreshAsOf(server::StepTime arrival) {
  if (confirmed_query_number_ >= arrival.step_number) return server::ConfirmationStatus::kConfirmed;
  if (!can_confirm_) return server::ConfirmationStatus::kUnavailable;
  needed_query_number_ = std::max(needed_query_number_, arrival.step_number);
  return server::ConfirmationStatus::kPending;
}

void Freshness::MaybeSendQuery() {
  if (store_.now() >= NextQueryAt()) SendQuery();
  deadline_ = NextQueryAt();
}

Time Freshness::NextQueryAt() const {
  if (upstream_ == nullptr || pending_queries_.size() >= kMaxPendingQueries) return Time::Never();
  const bool needs_read_index = needed_query_number_ > last_read_index_query_;
  if (!last_query_at_ || (needs_read_index && pending_queries_.empty())) return store_.now();
  const Duration interval = QueryInterval();
  if (needs_read_index) {
    return *last_query_at_ + std::clamp(last_reply_latency_ / 4, kMinQueryGap, interval);
  }
  if (!required_as_of_) return *last_query_at_ + interval;
  return *last_query_at_ + std::clamp(round_trip() / 2, Duration::Millis(1), interval);
}

// Sends one freshness query for all waiting reads. It carries none of their session tokens, because
// one forged token would delay or fail them all.
void Freshness::SendQuery() {
  const Time now = store_.now();
  const Duration interval = QueryInterval();
  const Duration max_age =
      std::min(interval, now - std::exchange(required_as_of_, {}).value_or(now - interval));
  // Ask for a read index if a linearizable read needs one. Also keep asking after such a request
  // has failed, to notice when the upstream recovers.
  const bool needs_read_index = needed_query_number_ > last_read_index_query_ || !can_confirm_;
  const protocol::FeedRequest query{.kind = protocol::FeedRequest::Kind::kFreshness,
                                    .prefix = options_.prefix,
                                    .max_age = max_age,
                                    .wants_confirmation = needs_read_index};
  ++queries_sent_;
  if (needs_read_index) last_read_index_query_ = queries_sent_;
  pending_queries_[upstream_->Send(Channel::kFeed, {.body = query})] = {
      now, max_age, needs_read_index ? queries_sent_ : 0};
  last_query_at_ = now;
  requested_as_of_ = std::max(requested_as_of_.value_or(now - max_age), now - max_age);
  waiting_since_ = waiting_since();
}

bool Freshness::IsCycle(const protocol::FreshnessOk& reply) const {
  return std::ranges::count(reply.replica_chain, own_chain_id_) > 0 ||
         reply.replica_chain.size() >= kMaxChainLength;
}

void Freshness::MeasureRoundTrip(Time sent_at, const protocol::FreshnessOk& reply) {
  const Duration elapsed = store_.now() - sent_at;
  const Duration sample{elapsed.us - std::clamp(reply.waited, Duration(), elapsed).us};
  upstream_->idle_round_trip.AddSample(store_.now(), sample);
  // The link throttle estimates the cluster's write rate from the upstream's log index. Pass it the
  // index only if the upstream's data is recent, because a stale upstream would suggest a rate of
  // zero.
  const bool is_recent = reply.age && *reply.age <= kMaxQueryInterval;
  link_throttle_.OnProbeReply(sent_at + (elapsed - sample), sample, upstream_->idle_round_trip,
                              is_recent ? reply.position.index : 0);
  last_upstream_wait_ = elapsed - sample;
  // Initialize the round-trip time from an earlier status request, if there was one. `sample` may
  // be too high, because the first reply after subscribing can queue behind pages of data.
  if (!round_trip_) {
    min_round_trip_ = upstream_->status() ? upstream_->idle_round_trip.value() : sample;
  }
  min_round_trip_ = std::min(min_round_trip_, sample);
  round_trip_ = Duration{(round_trip_.value_or(sample).us * 7 + sample.us) / 8};
  last_reply_latency_ = std::min(elapsed, kMaxUsualReplyLatency);
  max_reply_latency_.AddSample(store_.now(), last_reply_latency_);
  const Duration usual_latency =
      std::max(min_round_trip_, max_reply_latency_.ValueAt(store_.now()));
  late_after_ = Duration{usual_latency.us * 3 / 2 + kLateReplyMargin.us};
}

Freshness::QueryResult Freshness::HandleReply(int64_t request_id, protocol::FreshnessOk&& reply) {
  const FreshnessQuery query = pending_queries_.extract(request_id).mapped();
  if (IsCycle(reply)) return QueryResult::kCycle;
  MeasureRoundTrip(query.sent_at, reply);
  if (query.read_index_query != 0) can_confirm_ = reply.is_confirmed;
  upstream_chain_ = std::move(reply.replica_chain);
  feature_level_ = reply.level;
  leader_ = std::move(reply.leader);
  upstream_index_ = reply.position.index;
  constexpr Duration kMaxAge = Duration::Millis(protocol::kMaxTtlMs);
  if (!reply.age || *reply.age < Duration() || *reply.age > kMaxAge) return QueryResult::kTooOld;
  // Count the age from when the query was sent, because the reply may have been delayed
  // arbitrarily.
  pending_claims_.push_back({reply.position, query.sent_at - *reply.age,
                             reply.is_confirmed ? query.read_index_query : 0});
  if (pending_claims_.size() > kMaxClaims) {
    pending_claims_.erase(pending_claims_.begin() + kMaxClaims / 2);
  }
  if (*reply.age > query.max_age) return QueryResult::kTooOld;
  const auto next_query = pending_queries_.upper_bound(request_id);
  waiting_since_ =
      next_query == pending_queries_.end() ? Time::Never() : next_query->second.sent_at;
  has_renewed_ = true;
  return QueryResult::kRenewed;
}

void Freshness::OnFeedBytesArrived() {
  if (pending_queries_.empty()) return;
  const Time reply_sent_at = pending_queries_.begin()->second.sent_at + last_upstream_wait_;
  if (upstream_->idle_round_trip.IndicatesQueueing(store_.now() - reply_sent_at)) {
    link_throttle_.OnProbeLate();
  }
}

void Freshness::OnCopyAdvanced(const LocalCopy& copy) {
  std::erase_if(pending_claims_, [&](const FreshnessClaim& claim) {
    if (copy.Includes(claim.position)) {
      if (!IsFreshAsOf(claim.fresh_as_of)) fresh_as_of_ = claim.fresh_as_of;
      confirmed_query_number_ = std::max(confirmed_query_number_, claim.read_index_query);
      fresh_index_ = std::max(fresh_index_, claim.position.index);
    }
    return claim.position.index <= copy.position()->index;
  });
}

void Freshness::Reset() {
  fresh_as_of_.reset();
  // Also reset `last_read_index_query_`, so that the discarded read index is requested again.
  confirmed_query_number_ = last_read_index_query_ = 0;
  fresh_index_ = 0;
  pending_claims_.clear();
}

void Freshness::DescribeSource(protocol::FreshnessOk* reply) const {
  reply->level = feature_level_;
  reply->leader = leader();
  reply->replica_chain = upstream_chain_;
  reply->replica_chain.push_back(own_chain_id_);
  std::ranges::sort(reply->replica_chain);
}

}  // namespace tidemark::replica
