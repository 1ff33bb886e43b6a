#include "node/server/link/released/released_limit.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/server/link/released/read_window.h"
#include "node/server/link/released/token_bucket.h"
#include "node/server/sizes.h"

namespace tidemark::server {
namespace {

constexpr size_t kInitialScans = 4;
constexpr size_t kInitialReads = 128;
constexpr size_t kAnswerBytesPerInterval = size_t{128} << 10;
// Constants for estimating the size of a reply.
constexpr size_t kBytesAroundValue = 128;
constexpr size_t kLeastPageBytes = size_t{64} << 10;

class ReleasedLimit final : public ForwardLimit {
 public:
  explicit ReleasedLimit(const NodeView* node) : node_(*node) {}

  Turn Forward(const Read& read) override {
    const Options& options = node_.options();
    ReadWindow& window = windows_[read.kind];
    const Rules& rules = node_.rules();
    const size_t initial = read.kind == RequestClass::kScan ? kInitialScans : kInitialReads;
    const int64_t cost = CostOf(read, window);
    if (cost > 0 && !bucket_.Admits(node_.now(), cost)) return {.retry_at = node_.NextRetry()};
    if (rules.limits_reads_in_flight && !window.Admit(read.number, initial)) return {};
    bucket_.Spend(cost);
    const auto intervals = static_cast<int64_t>(window.bytes_in_flight() / kAnswerBytesPerInterval);
    Duration later = options.raft.election_timeout_min * intervals;
    if (rules.backs_off_forwarded_reads)
      later = std::max(later, node_.now() - std::min(read.first_forwarded, node_.now()));
    return {Turn::Action::kAsk, node_.NextRetry() + std::min(later, options.request_timeout / 3)};
  }
  // Returns all ready reads of one request class before it moves on to the next class.
  std::optional<uint64_t> TakeNext() override {
    for (; next_class_ < kRequestClasses.size(); ++next_class_) {
      ReadWindow& window = windows_[kRequestClasses[next_class_]];
      if (!std::exchange(has_expired_, true)) window.Expire(node_.now());
      if (const std::optional<uint64_t> next = window.TakeNext()) return next;
      has_expired_ = false;
    }
    next_class_ = 0;
    return std::nullopt;
  }
  void Served(uint64_t number, std::optional<RequestClass> kind,
              const ReadServed& served) override {
    if (!kind) {
      for (const RequestClass any : kRequestClasses)
        windows_[any].AnsweredLate(number, AnswerBytes(served), node_.now());
      return;
    }
    windows_[*kind].Answered(AnswerBytes(served));
    if (node_.rules().in_flight_until_answered) windows_[*kind].Remove(number);
  }
  void Forget(uint64_t number, RequestClass kind) override { windows_[kind].Remove(number); }
  void Ended(uint64_t number, RequestClass kind, std::optional<Time> retry_at) override {
    if (node_.rules().in_flight_until_answered && retry_at)
      windows_[kind].Abandon(number, *retry_at);
    windows_[kind].Remove(number);
  }

  void Replied(std::optional<Duration> took, bool confirmed, Index /*committed*/) override {
    if (node_.options().wait_from_reply) bucket_.Replied(node_.now(), took, confirmed);
  }
  void EntriesArrived(Index from) override {
    if (bucket_.is_full()) bucket_.EntriesArrived(node_.log().BytesAfter(from));
  }
  void SnapshotArrived(size_t bytes) override { bucket_.SnapshotArrived(bytes); }
  void LeaderChanged() override {
    bucket_.LeaderChanged(node_.leader());
    for (const RequestClass kind : kRequestClasses) windows_[kind].ForgetAbandoned();
  }
  Time deadline() const override { return Time::Never(); }

 private:
  // Returns the bytes to take from the token bucket, or zero if the bucket does not limit this
  // read.
  int64_t CostOf(const Read& read, const ReadWindow& window) const {
    if (!bucket_.is_full() || read.cause != ForwardCause::kLag || read.lacks_position) return 0;
    size_t bytes = kLeastPageBytes;
    if (const auto* const get = std::get_if<KeyRead>(&read.query)) {
      const auto value = node_.keyspace().data().Get(*get->key);
      if (value) return static_cast<int64_t>(kBytesAroundValue + value->size());
      bytes = kBytesAroundValue;
    }
    return static_cast<int64_t>(std::max(bytes, window.answer_bytes()));
  }

  const NodeView& node_;
  PerClass<ReadWindow> windows_;
  TokenBucket bucket_;
  size_t next_class_ = 0;
  // Whether TakeNext has already called Expire for the class `next_class_`. Reset when TakeNext
  // moves on to the next class.
  bool has_expired_ = false;
};

}  // namespace

std::unique_ptr<ForwardLimit> NewReleasedLimit(const NodeView* node) {
  return std::make_unique<ReleasedLimit>(node);
}

}  // namespace tidemark::server
