#include "node/server/link/forward_limiter.h"

#include <algorithm>

#include "node/server/link/link_throttle.h"

namespace tidemark::server {
namespace {

// The retry of a forwarded read is delayed by one election timeout for every kBytesPerRetryInterval
// bytes in flight. Otherwise a retry would make the leader build a large answer again while the
// first answer is still being sent.
constexpr int64_t kBytesPerRetryInterval = 128 << 10;

// Limits a follower's forwarded reads with a LinkShare, and reports the follower's traffic to it.
class SharedLinkLimit final : public ForwardLimit {
 public:
  explicit SharedLinkLimit(const NodeView* node) : node_(*node), share_(node) {}

  Turn Forward(const Read& read) override {
    const Options& options = node_.options();
    const Duration waited = node_.now() - std::min(read.first_forwarded, node_.now());
    // Do not resend the read while its first answer may still be queued on the link, because a
    // second answer would only lengthen the queue. This check needs the keep_fresh option, whose
    // regular probes detect when the link is idle.
    if (options.keep_fresh && share_.MayBeQueued(read.number))
      return {Turn::Action::kAwaitAnswer, node_.NextRetry()};
    uint64_t max_changes = UINT64_MAX;
    if (!IsProbe(read.query)) {
      share_.Expired(read.number);
      const LinkShare::Cost cost = read.lacks_position
                                       ? share_.CostOfPosition(read.query, read.cause)
                                       : share_.CostOf(read.query, read.cause);
      if (!read.lacks_position && !share_.Admit(read.number, cost, read.arrived)) return {};
      share_.Sent(read.number, cost);
      max_changes = cost.max_changes;
    }
    // Compute when to retry. An answer may be much larger than estimated, so the delay is at least
    // the time that the read has already waited. This roughly doubles the delay with each try, up
    // to `longest`.
    const Duration for_bytes =
        options.raft.election_timeout_min * (share_.bytes_in_flight() / kBytesPerRetryInterval);
    const Duration longest{options.request_timeout.us / 3};
    return {Turn::Action::kAsk, node_.NextRetry() + std::min(std::max(for_bytes, waited), longest),
            max_changes};
  }
  std::optional<uint64_t> TakeNext() override { return share_.TakeNext(); }
  void Served(uint64_t number, const ReadServed& served) override {
    share_.Answered(number, SizeOnLink(served));
  }
  void Forget(uint64_t number) override {
    share_.Cancel(number);
    share_.Lost(number);
  }
  void Ended(uint64_t number, bool timed_out) override {
    share_.Cancel(number);
    if (timed_out) share_.Expired(number);
  }

  void Replied(std::optional<Duration> took, bool confirmed, Index committed) override {
    if (!took) return share_.ProbeIsLate();
    IdleRoundTrip& idle = confirmed ? idle_confirmed_ : idle_;
    idle.Measure(node_.now(), *took);
    share_.Probed(node_.now() - *took, *took, idle, committed.value());
  }
  // Reports newly received log entries to LinkShare. The link counts as the bottleneck only if all
  // earlier entries are synced. Otherwise the leader may be waiting for this node's disk.
  void EntriesArrived(Index from) override {
    if (node_.leads()) return;
    const raft::Log& log = node_.log();
    share_.EntriesArrived(static_cast<int64_t>(log.BytesAfter(from)), log.last_index().value(),
                          /*link_limits=*/node_.raft().durable_index() >= from);
  }
  void SnapshotArrived(size_t bytes) override { share_.StateArrived(static_cast<int64_t>(bytes)); }
  // Measures the idle round-trip time anew, but only if the leader is a different node. When the
  // same leader returns after a stall, its replies are still queued, so a new measurement would be
  // too high.
  void LeaderChanged() override {
    share_.LoseAll();
    if (node_.leader().empty() || node_.leader() == measured_leader_) return;
    measured_leader_ = node_.leader();
    idle_ = idle_confirmed_ = {};
  }
  Time deadline() const override { return share_.deadline(); }
  LinkStatus status() const override {
    return node_.leads() || node_.leader().empty() ? LinkStatus() : share_.status();
  }

 private:
  const NodeView& node_;
  LinkShare share_;
  NodeId measured_leader_;
  IdleRoundTrip idle_;
  IdleRoundTrip idle_confirmed_;
};

// Forwards every read at once.
class NoLimit final : public ForwardLimit {
 public:
  explicit NoLimit(const NodeView* node) : node_(*node) {}

  Turn Forward(const Read& /*read*/) override { return {Turn::Action::kAsk, node_.NextRetry()}; }
  std::optional<uint64_t> TakeNext() override { return std::nullopt; }
  void Served(uint64_t /*number*/, const ReadServed& /*served*/) override {}
  void Forget(uint64_t /*number*/) override {}
  void Ended(uint64_t /*number*/, bool /*timed_out*/) override {}
  void Replied(std::optional<Duration> /*took*/, bool /*confirmed*/, Index /*committed*/) override {
  }
  void EntriesArrived(Index /*from*/) override {}
  void SnapshotArrived(size_t /*bytes*/) override {}
  void LeaderChanged() override {}
  Time deadline() const override { return Time::Never(); }
  LinkStatus status() const override { return {}; }

 private:
  const NodeView& node_;
};

}  // namespace

std::unique_ptr<ForwardLimit> NewForwardLimit(const NodeView* node) {
  if (node->options().serves()) return std::make_unique<SharedLinkLimit>(node);
  return std::make_unique<NoLimit>(node);
}

}  // namespace tidemark::server
