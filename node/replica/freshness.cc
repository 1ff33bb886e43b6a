#include "node/replica/freshness.h"

#include <utility>

#include "common/base/concat.h"

namespace tidemark::replica {

namespace {

constexpr Duration kLongestInterval = Duration::Millis(1'000);
constexpr size_t kMaxOpenQueries = 8;
constexpr size_t kMaxClaims = 64;
constexpr size_t kLongestChain = 64;
// A freshness reply counts as late after this margin plus 1.5 times the usual reply time. The
// margin is shorter than an election at the upstream.
constexpr Duration kAnswerIsLate = Duration::Millis(100);
// Caps the measured reply times, so that slow replies during an election do not raise the threshold
// for lateness.
constexpr Duration kLongestUsualAnswer = Duration::Millis(400);
constexpr Duration kShortestGap{250};

// Returns the interval between freshness queries: a quarter of the staleness `bound`, within
// limits. A reply may show data one interval old, however long the chain of replicas is. The next
// reply comes one interval later, which leaves half of the bound as a margin.
Duration IntervalFor(Duration bound) {
  return std::clamp(Duration{bound.us / server::kRenewalsPerBound}, server::kShortestRenewal,
                    kLongestInterval);
}

}  // namespace

Freshness::Freshness(const Options* options, const server::StoreView* store, Incarnation self,
                     server::LinkShare* share)
    : options_(*options),
      store_(*store),
      share_(*share),
      unrenewed_since_(store->now()),
      late_after_(kAnswerIsLate) {
  AppendHex(self.value(), 16, &self_);
}

void Freshness::Use(Upstream* upstream) {
  upstream_ = upstream;
  unrenewed_since_ = unrenewed_since();
  asked_.clear();
  last_asked_.reset();
  asked_for_.reset();
  chain_.clear();
  confirmation_asked_ = confirmed_;
  confirms_ = true;
  if (upstream == nullptr) has_renewed_ = false;
  if (upstream != nullptr) round_trip_.reset();
}

Duration Freshness::UsualMaxAge() const {
  return options_.max_staleness == Duration() ? kLongestInterval
                                              : IntervalFor(options_.max_staleness);
}

Duration Freshness::Interval() const {
  return store_.now() < expected_until_ ? std::min(UsualMaxAge(), IntervalFor(expected_))
                                        : UsualMaxAge();
}

void Freshness::Expect(Duration bound) {
  if (bound > expected_ && store_.now() < expected_until_) return;
  expected_ = bound;
  expected_until_ = store_.now() + server::kRenewsFor;
}

void Freshness::WantFreshAsOf(Time time) {
  if (!IsFreshAsOf(time) && asked_for_ < time) wanted_ = std::max(wanted_.value_or(time), time);
}

server::Confirmation Freshness::Confirm(server::StepTime arrival) {
  if (confirmed_ >= arrival.step) return server::Confirmation::kConfirmed;
  if (!confirms_) return server::Confirmation::kUnavailable;
  confirmation_wanted_ = std::max(confirmation_wanted_, arrival.step);
  return server::Confirmation::kPending;
}

void Freshness::Advance() {
  if (store_.now() >= NextQueryAt()) Ask();
  deadline_ = NextQueryAt();
}

Time Freshness::NextQueryAt() const {
  if (upstream_ == nullptr || asked_.size() >= kMaxOpenQueries) return Time::Never();
  const bool confirms = confirmation_wanted_ > confirmation_asked_;
  if (!last_asked_ || (confirms && asked_.empty())) return store_.now();
  const Duration interval = Interval();
  if (confirms) return *last_asked_ + std::clamp(last_answer_time_ / 4, kShortestGap, interval);
  if (!wanted_) return *last_asked_ + interval;
  return *last_asked_ + std::clamp(round_trip() / 2, Duration::Millis(1), interval);
}

// Sends one freshness query for all waiting reads. It carries none of their session tokens, because
// one forged token would delay or fail them all.
void Freshness::Ask() {
  const Time now = store_.now();
  const Duration interval = Interval();
  const Duration max_age =
      std::min(interval, now - std::exchange(wanted_, {}).value_or(now - interval));
  // Ask for a read index if a linearizable read needs one. Also keep asking after such a request
  // has failed, to notice when the upstream recovers.
  const bool confirm = confirmation_wanted_ > confirmation_asked_ || !confirms_;
  const protocol::FeedRequest query{.kind = protocol::FeedRequest::Kind::kFreshness,
                                    .prefix = options_.prefix,
                                    .max_age = max_age,
                                    .confirm = confirm};
  ++queries_;
  if (confirm) confirmation_asked_ = queries_;
  asked_[upstream_->Send(Lane::kFeed, {.body = query})] = {now, max_age, confirm ? queries_ : 0};
  last_asked_ = now;
  asked_for_ = std::max(asked_for_.value_or(now - max_age), now - max_age);
  unrenewed_since_ = unrenewed_since();
}

bool Freshness::IsCycle(const protocol::FreshnessOk& answer) const {
  return std::ranges::count(answer.chain, self_) > 0 || answer.chain.size() >= kLongestChain;
}

void Freshness::Measure(Time asked_at, const protocol::FreshnessOk& answer) {
  const Duration took = store_.now() - asked_at;
  const Duration sample{took.us - std::clamp(answer.waited, Duration(), took).us};
  upstream_->idle_round_trip.Measure(store_.now(), sample);
  // The bandwidth limiter estimates the cluster's write rate from the upstream's log index. Pass it
  // the index only if the upstream's data is recent, because a stale upstream would suggest a rate
  // of zero.
  const bool is_recent = answer.age && *answer.age <= kLongestInterval;
  share_.Probed(asked_at + (took - sample), sample, upstream_->idle_round_trip,
                is_recent ? answer.position.index : 0);
  last_waited_ = took - sample;
  // Initialize the round-trip time from an earlier status request, if there was one. `sample` may
  // be too high, because the first reply after subscribing can queue behind pages of data.
  if (!round_trip_)
    shortest_round_trip_ = upstream_->status() ? upstream_->idle_round_trip.value() : sample;
  shortest_round_trip_ = std::min(shortest_round_trip_, sample);
  round_trip_ = Duration{(round_trip_.value_or(sample).us * 7 + sample.us) / 8};
  last_answer_time_ = std::min(took, kLongestUsualAnswer);
  answer_time_.Add(store_.now(), last_answer_time_);
  const Duration usual = std::max(shortest_round_trip_, answer_time_.At(store_.now()));
  late_after_ = Duration{usual.us * 3 / 2 + kAnswerIsLate.us};
}

Freshness::Finding Freshness::Answered(int64_t request, protocol::FreshnessOk&& answer) {
  const FreshnessQuery query = asked_.extract(request).mapped();
  if (IsCycle(answer)) return Finding::kCycle;
  Measure(query.asked_at, answer);
  if (query.confirms != 0) confirms_ = answer.confirmed;
  chain_ = std::move(answer.chain);
  level_ = answer.level;
  leader_ = std::move(answer.leader);
  upstream_index_ = answer.position.index;
  constexpr Duration kOldest = Duration::Millis(protocol::kMaxTtlMs);
  if (!answer.age || *answer.age < Duration() || *answer.age > kOldest) return Finding::kTooOld;
  // Count the age from when the query was sent, because the reply may have been delayed
  // arbitrarily.
  claims_.push_back(
      {answer.position, query.asked_at - *answer.age, answer.confirmed ? query.confirms : 0});
  if (claims_.size() > kMaxClaims) claims_.erase(claims_.begin() + kMaxClaims / 2);
  if (*answer.age > query.max_age) return Finding::kTooOld;
  const auto later = asked_.upper_bound(request);
  unrenewed_since_ = later == asked_.end() ? Time::Never() : later->second.asked_at;
  has_renewed_ = true;
  return Finding::kRenewed;
}

void Freshness::FeedArrived() {
  if (asked_.empty()) return;
  const Time left_upstream = asked_.begin()->second.asked_at + last_waited_;
  if (upstream_->idle_round_trip.HasQueued(store_.now() - left_upstream)) share_.ProbeIsLate();
}

void Freshness::TakeCovered(const Copy& copy) {
  std::erase_if(claims_, [&](const Claim& claim) {
    if (copy.Covers(claim.position)) {
      if (!IsFreshAsOf(claim.as_of)) fresh_as_of_ = claim.as_of;
      confirmed_ = std::max(confirmed_, claim.confirms);
      index_ = std::max(index_, claim.position.index);
    }
    return claim.position.index <= copy.position()->index;
  });
}

void Freshness::Forget() {
  fresh_as_of_.reset();
  // Also reset `confirmation_asked_`, so that the discarded read index is requested again.
  confirmed_ = confirmation_asked_ = 0;
  index_ = 0;
  claims_.clear();
}

void Freshness::DescribeSource(protocol::FreshnessOk* answer) const {
  answer->level = level_;
  answer->leader = leader();
  answer->chain = chain_;
  answer->chain.push_back(self_);
  std::ranges::sort(answer->chain);
}

}  // namespace tidemark::replica
