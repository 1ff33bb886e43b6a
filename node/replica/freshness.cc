#include "node/replica/freshness.h"

#include <utility>

#include "common/base/concat.h"

namespace tidemark::replica {

namespace {

// A quarter of a bound passes between two questions, and the upstream may be another quarter old.
// Its age includes the whole chain, so the rest is left at any depth.
constexpr int64_t kQuestionsPerBound = 4;
constexpr Duration kShortestInterval = Duration::Millis(10);
constexpr Duration kLongestInterval = Duration::Millis(1'000);
constexpr Duration kExpectsFor = Duration::Millis(5'000);
constexpr size_t kMaxOpenQuestions = 8;
constexpr size_t kMaxClaims = 64;
constexpr size_t kLongestChain = 64;
// An election at the upstream takes longer than this.
constexpr Duration kAnswerIsLate = Duration::Millis(100);

}  // namespace

Freshness::Freshness(const Options* options, const server::StoreView* store, Incarnation self,
                     OutputPort* port)
    : options_(*options), store_(*store), port_(*port), unrenewed_since_(store->now()) {
  AppendHex(self.value(), 16, &self_);
}

void Freshness::Use(ConnectionId connection) {
  connection_ = connection;
  unrenewed_since_ = unrenewed_since();
  asked_.clear();
  last_asked_.reset();
  asked_for_.reset();
  chain_.clear();
  if (connection != 0) round_trip_.reset();
}

Duration Freshness::Interval() const {
  Duration bound = options_.max_staleness;
  if (bound == Duration()) bound = kLongestInterval * kQuestionsPerBound;
  if (store_.now() < expected_until_) bound = std::min(bound, expected_);
  return std::clamp(Duration{bound.us / kQuestionsPerBound}, kShortestInterval, kLongestInterval);
}

void Freshness::Expect(Duration bound) {
  if (bound > expected_ && store_.now() < expected_until_) return;
  expected_ = bound;
  expected_until_ = store_.now() + kExpectsFor;
}

void Freshness::WantFreshAsOf(Time time) {
  if (!IsFreshAsOf(time) && asked_for_ < time) wanted_ = std::max(wanted_.value_or(time), time);
}

// All that wait share one question, which has none of their tokens. Otherwise one made-up token
// would hold up or fail them all.
void Freshness::Advance() {
  deadline_ = Time::Never();
  if (connection_ == 0 || asked_.size() >= kMaxOpenQuestions) return;
  const Time now = store_.now();
  const Duration interval = Interval();
  const Duration soonest = std::clamp(Duration{round_trip().us / 2}, Duration::Millis(1), interval);
  if (!last_asked_ || now >= *last_asked_ + (wanted_ ? soonest : interval)) {
    const Duration max_age =
        std::min(interval, now - std::exchange(wanted_, {}).value_or(now - interval));
    const protocol::FeedRequest question{.kind = protocol::FeedRequest::Kind::kFreshness,
                                         .prefix = options_.prefix,
                                         .max_age = max_age};
    asked_[port_.Send(connection_, {.body = question})] = {now, max_age};
    last_asked_ = now;
    asked_for_ = std::max(asked_for_.value_or(now - max_age), now - max_age);
    unrenewed_since_ = unrenewed_since();
  }
  deadline_ = *last_asked_ + (wanted_ ? soonest : interval);
}

Freshness::Finding Freshness::Answered(int64_t request, protocol::FreshnessOk&& answer) {
  const Question question = asked_.extract(request).mapped();
  if (std::ranges::count(answer.chain, self_) > 0 || answer.chain.size() >= kLongestChain) {
    return Finding::kCycle;
  }
  const Duration took = store_.now() - question.asked_at;
  const Duration sample{took.us - std::clamp(answer.waited, Duration(), took).us};
  round_trip_ = Duration{(round_trip_.value_or(sample).us * 7 + sample.us) / 8};
  chain_ = std::move(answer.chain);
  level_ = answer.level;
  leader_ = std::move(answer.leader);
  upstream_index_ = answer.position.index;
  constexpr Duration kOldest = Duration::Millis(protocol::kMaxTtlMs);
  if (!answer.age || *answer.age < Duration() || *answer.age > kOldest) return Finding::kTooOld;
  // From the question, not from the answer: nobody knows how long that was under way.
  claims_.push_back({answer.position, question.asked_at - *answer.age});
  if (claims_.size() > kMaxClaims) claims_.erase(claims_.begin() + kMaxClaims / 2);
  if (*answer.age > question.max_age) return Finding::kTooOld;
  const auto later = asked_.upper_bound(request);
  unrenewed_since_ = later == asked_.end() ? Time::Never() : later->second.asked_at;
  return Finding::kRenewed;
}

void Freshness::Confirm(const Copy& copy) {
  std::erase_if(claims_, [&](const Claim& claim) {
    if (copy.Covers(claim.position) && !IsFreshAsOf(claim.as_of)) {
      fresh_as_of_ = claim.as_of;
      index_ = claim.position.index;
    }
    return claim.position.index <= copy.position()->index;
  });
}

void Freshness::Forget() {
  fresh_as_of_.reset();
  index_ = 0;
  claims_.clear();
}

bool Freshness::renews() const {
  return connection_ != 0 && store_.now() < unrenewed_since() + round_trip() * 2 + kAnswerIsLate;
}

void Freshness::DescribeSource(protocol::FreshnessOk* answer) const {
  answer->level = level_;
  answer->leader = leader();
  answer->chain = chain_;
  answer->chain.push_back(self_);
  std::ranges::sort(answer->chain);
}

}  // namespace tidemark::replica
