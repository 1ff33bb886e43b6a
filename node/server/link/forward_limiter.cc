#include "node/server/link/forward_limiter.h"

#include <algorithm>

#include "node/server/link/link_throttle.h"

namespace tidemark::server {
namespace {

// The retry of a forwarded read is delayed by one election timeout for every kBytesPerRetryInterval
// bytes in flight. Otherwise a retry would make the leader build a large answer again while the
// first answer is still being sent.
constexpr int64_t kBytesPerRetryInterval = 128 << 10;

// Limits a follower's forwarded reads with a LinkThrottle, and reports the follower's traffic to
// it.
class SharedLinkLimiter final : public ForwardLimiter {
 public:
  explicit SharedLinkLimiter(const NodeView* node) : node_(*node), throttle_(node) {}

  Decision DecideForward(const ReadToForward& read) override {
    const Options& options = node_.options();
    const Duration time_waited = node_.now() - std::min(read.first_forwarded_at, node_.now());
    // Do not resend the read while its first answer may still be queued on the link, because a
    // second answer would only lengthen the queue. This check needs the keep_fresh option, whose
    // regular probes detect when the link is idle.
    if (options.keep_fresh && throttle_.MayBeQueued(read.number)) {
      return {Decision::Action::kAwaitAnswer, node_.NextRetryTime()};
    }
    uint64_t max_changes = UINT64_MAX;
    if (!IsProbeRead(read.query)) {
      throttle_.OnRequestTimedOut(read.number);
      const LinkThrottle::ReadCost cost = read.lacks_position
                                              ? throttle_.CostOfInitialPoll(read.query, read.cause)
                                              : throttle_.CostOf(read.query, read.cause);
      if (!read.lacks_position && !throttle_.AdmitOrQueue(read.number, cost, read.arrived_at)) {
        return {};
      }
      throttle_.OnRequestSent(read.number, cost);
      max_changes = cost.max_changes;
    }
    // Compute when to retry. An answer may be much larger than estimated, so the delay is at least
    // the time that the read has already waited. This roughly doubles the delay with each try, up
    // to `max_delay`.
    const Duration transfer_delay =
        options.raft.election_timeout_min * (throttle_.bytes_in_flight() / kBytesPerRetryInterval);
    const Duration max_delay{options.request_timeout.us / 3};
    return {Decision::Action::kSend,
            node_.NextRetryTime() + std::min(std::max(transfer_delay, time_waited), max_delay),
            max_changes};
  }
  std::optional<uint64_t> TakeReleasedRead() override { return throttle_.TakeReleasedRead(); }
  void OnReadServed(uint64_t request_number, const ReadAnswer& answer) override {
    throttle_.OnAnswerReceived(request_number, SizeOnLink(answer));
  }
  void ForgetRead(uint64_t request_number) override {
    throttle_.CancelWaiting(request_number);
    throttle_.MarkLost(request_number);
  }
  void OnReadEnded(uint64_t request_number, bool timed_out) override {
    throttle_.CancelWaiting(request_number);
    if (timed_out) throttle_.OnRequestTimedOut(request_number);
  }

  void OnProbeReply(std::optional<Duration> round_trip, bool is_quorum_confirmed,
                    Index commit_index) override {
    if (!round_trip) return throttle_.OnProbeLate();
    IdleRoundTrip& baseline = is_quorum_confirmed ? idle_quorum_round_trip_ : idle_round_trip_;
    baseline.AddSample(node_.now(), *round_trip);
    throttle_.OnProbeReply(node_.now() - *round_trip, *round_trip, baseline, commit_index.value());
  }
  // Reports newly received log entries to LinkThrottle. The link counts as the bottleneck only if
  // all earlier entries are synced. Otherwise the leader may be waiting for this node's disk.
  void OnEntriesArrived(Index after_index) override {
    if (node_.is_leader()) return;
    const raft::Log& log = node_.log();
    throttle_.OnEntriesArrived(static_cast<int64_t>(log.BytesAfter(after_index)),
                               log.last_index().value(),
                               /*is_link_bottleneck=*/node_.raft().durable_index() >= after_index);
  }
  void OnSnapshotChunkArrived(size_t bytes) override {
    throttle_.OnSnapshotBytesArrived(static_cast<int64_t>(bytes));
  }
  // Measures the idle round-trip time anew, but only if the leader is a different node. When the
  // same leader returns after a stall, its replies are still queued, so a new measurement would be
  // too high.
  void OnLeaderChanged() override {
    throttle_.MarkAllLost();
    if (node_.leader().empty() || node_.leader() == measured_leader_) return;
    measured_leader_ = node_.leader();
    idle_round_trip_ = idle_quorum_round_trip_ = {};
  }
  Time deadline() const override { return throttle_.deadline(); }
  LinkStatus status() const override {
    return node_.is_leader() || node_.leader().empty() ? LinkStatus() : throttle_.status();
  }

 private:
  const NodeView& node_;
  LinkThrottle throttle_;
  NodeId measured_leader_;
  IdleRoundTrip idle_round_trip_;
  IdleRoundTrip idle_quorum_round_trip_;
};

// Forwards every read at once.
class PassThroughLimiter final : public ForwardLimiter {
 public:
  explicit PassThroughLimiter(const NodeView* node) : node_(*node) {}

  Decision DecideForward(const ReadToForward& /*read*/) override {
    return {Decision::Action::kSend, node_.NextRetryTime()};
  }
  std::optional<uint64_t> TakeReleasedRead() override { return std::nullopt; }
  void OnReadServed(uint64_t /*request_number*/, const ReadAnswer& /*served*/) override {}
  void ForgetRead(uint64_t /*request_number*/) override {}
  void OnReadEnded(uint64_t /*request_number*/, bool /*timed_out*/) override {}
  void OnProbeReply(std::optional<Duration> /*duration*/, bool /*confirmed*/,
                    Index /*commit_index*/) override {}
  void OnEntriesArrived(Index /*from*/) override {}
  void OnSnapshotChunkArrived(size_t /*bytes*/) override {}
  void OnLeaderChanged() override {}
  Time deadline() const override { return Time::Never(); }
  LinkStatus status() const override { return {}; }

 private:
  const NodeView& node_;
};

}  // namespace

std::unique_ptr<ForwardLimiter> NewForwardLimiter(const NodeView* node) {
  if (node->options().is_serve_mode()) return std::make_unique<SharedLinkLimiter>(node);
  return std::make_unique<PassThroughLimiter>(node);
}

}  // namespace tidemark::server
