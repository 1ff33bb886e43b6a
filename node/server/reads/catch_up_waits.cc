#include "node/server/reads/catch_up_waits.h"

#include <algorithm>

namespace tidemark::server {

CatchUpWaits::CatchUpWaits(const NodeView* node, PeerPort* peer_port, ForwardLimiter* limiter,
                           WaitingReads* waiting_reads)
    : node_(*node),
      limiter_(*limiter),
      waiting_reads_(*waiting_reads),
      reads_by_min_index_(waiting_reads->table()),
      catch_up_requests_(node, peer_port) {}

// Returns how long a read may wait for missing entries: four round trips. They usually arrive
// within half a round trip.
std::optional<Duration> CatchUpWaits::MaxWait() const {
  const std::optional<Duration> round_trip = forecast_.round_trip();
  if (!round_trip) return std::nullopt;
  return Duration{round_trip->us * 4 + Duration::Millis(1).us};
}

void CatchUpWaits::Add(PendingRywRead* read) {
  reads_by_min_index_.InsertOrUpdate(read, read->min_index);
  const std::optional<Duration> max_wait = MaxWait();
  if (max_wait && !read->HasBounds()) waiting_reads_.ShortenWait(read, node_.now() + *max_wait);
}

bool CatchUpWaits::OnCatchUpReply(uint64_t request_number, const CatchUpReply& reply) {
  const std::optional<Time> sent_at = catch_up_requests_.OnReply(request_number);
  // Ignore the reply to a request that was presumed lost, except with `wait_from_reply`, where
  // reads wait until some reply arrives.
  if (!sent_at && !node_.options().wait_from_reply) return false;
  std::optional<Duration> round_trip;
  if (sent_at) round_trip = node_.now() - *sent_at;
  limiter_.OnProbeReply(round_trip, reply.is_confirmed, reply.commit_index);
  // If the leader confirmed its leadership before it replied, halve the measured time, because that
  // took a second round trip.
  if (round_trip) {
    forecast_.RecordRoundTrip(reply.is_confirmed ? Duration{round_trip->us / 2} : *round_trip);
  }
  forecast_.RecordLeaderCommit(reply.commit_index);
  return true;
}

bool CatchUpWaits::OnLeaderCommitReported(Index commit_index) {
  if (!node_.options().wait_from_reply || commit_index <= node_.applied_index()) return false;
  const Duration default_wait = node_.options().follower_wait;
  commit_lag_.OnCommitReported(
      commit_index, node_.now() + std::min(default_wait, MaxWait().value_or(default_wait)));
  return true;
}

void CatchUpWaits::OnLeaderChanged() {
  catch_up_requests_.OnLeaderChanged();
  forecast_.OnLeaderChanged();
  commit_lag_.OnLeaderChanged();
}

}  // namespace tidemark::server
