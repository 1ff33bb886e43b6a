#include "node/replica/throttle.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/server/sizes.h"

namespace tidemark::replica {

namespace {

// The window is what the link has brought in this time, so it doubles in each round trip while the
// link has room.
constexpr Duration kWindowPeriod = Duration::Millis(1'000);
constexpr int64_t kSmallestWindowBytes = 256 << 10;
// During a backlog, answers get one byte for so many of the feed, and a little more in any case.
constexpr int64_t kFeedBytesPerToken = 16;
constexpr int64_t kTokensPerSecond = 4 << 10;
constexpr int64_t kFirstTokens = 16 << 10;
constexpr int64_t kMaxTokens = 256 << 10;
// What a line has beside the value, such as the session token.
constexpr int64_t kBytesAroundAnswer = 256;
constexpr int64_t kFirstGuess = 4 << 10;
constexpr int64_t kFirstGuessForChange = 16 << 10;
constexpr int64_t kFirstGuessForPage = 64 << 10;

}  // namespace

Throttle::Throttle(const server::StoreView* store)
    : store_(*store), bytes_per_change_(kFirstGuessForChange) {
  for (const server::RequestClass kind : server::kRequestClasses)
    guessed_bytes_[kind] = kind == server::RequestClass::kRead ? kFirstGuess : kFirstGuessForPage;
}

void Throttle::Update(const Link& link) {
  if (link.connection != link_.connection) {
    in_flight_.clear();
    bytes_in_flight_ = 0;
  }
  const int64_t elapsed_ms = (store_.now() - updated_at_).ToMillis();
  updated_at_ = updated_at_ + Duration::Millis(elapsed_ms);
  if (link.has_backlog && link_.has_backlog) {
    const auto fed = static_cast<int64_t>(link.feed_bytes - link_.feed_bytes);
    // Keys come only while the changes keep up, so answers may then have half of the link.
    tokens_ += static_cast<int64_t>(link.load_bytes - link_.load_bytes);
    tokens_ += fed / kFeedBytesPerToken + elapsed_ms * kTokensPerSecond / 1'000;
    tokens_ = std::clamp(tokens_, -kMaxTokens, kMaxTokens);
  } else {
    tokens_ = kFirstTokens;
  }
  link_ = link;
  BeginPeriodIfDue();
}

void Throttle::BeginPeriodIfDue() {
  if (store_.now() < period_ends_) return;
  bytes_before_ = store_.now() < period_ends_ + kWindowPeriod ? bytes_now_ : 0;
  bytes_now_ = 0;
  period_ends_ = store_.now() + kWindowPeriod;
}

Throttle::Cost Throttle::CostOf(const server::Query& query) const {
  const server::RequestClass kind = ClassOf(query);
  const auto* const get = std::get_if<server::KeyRead>(&query);
  const auto value = get != nullptr ? store_.keyspace().data().Get(*get->key) : std::nullopt;
  if (!value) return {guessed_bytes_[kind], kind, /*is_guess=*/true};
  return {kBytesAroundAnswer + std::ssize(*value), kind};
}

bool Throttle::Admits(const Cost& cost) const {
  // Only an answer corrects a guess, so one large value must not shut out all further reads.
  const bool may_be_small = cost.is_guess && cost.kind == server::RequestClass::kRead;
  const int64_t needed = may_be_small ? std::min(cost.bytes, kFirstGuess) : cost.bytes;
  if (link_.has_backlog && needed > tokens_) return false;
  return bytes_in_flight_ == 0 || bytes_in_flight_ + cost.bytes <= window();
}

int64_t Throttle::window() const {
  return std::max({kSmallestWindowBytes, bytes_now_, bytes_before_});
}

uint64_t Throttle::ChangesPerPage() const {
  return static_cast<uint64_t>(std::max<int64_t>(1, window() / bytes_per_change_));
}

void Throttle::Sent(ConnectionId connection, int64_t request, const Cost& cost) {
  link_.connection = connection;
  in_flight_[request] = cost;
  bytes_in_flight_ += cost.bytes;
  tokens_ -= cost.bytes;
}

void Throttle::Answered(const protocol::Reply& reply) {
  const auto sent = in_flight_.extract(reply.to.request);
  if (!sent) return;
  const Cost& cost = sent.mapped();
  const int64_t bytes = kBytesAroundAnswer + static_cast<int64_t>(server::AnswerBytes(reply.body));
  bytes_in_flight_ -= cost.bytes;
  tokens_ += cost.bytes - bytes;
  BeginPeriodIfDue();
  bytes_now_ += bytes;
  if (const auto* ok = std::get_if<protocol::ChangesOk>(&reply.body);
      ok && !ok->page.changes.empty())
    bytes_per_change_ = bytes / std::ssize(ok->page.changes);
  int64_t& guess = guessed_bytes_[cost.kind];
  if (cost.is_guess) guess = std::max(bytes, guess - guess / 8);
}

}  // namespace tidemark::replica
