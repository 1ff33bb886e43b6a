// What PendingRywReads does for reads with a bound on their staleness only.
#include <algorithm>
#include <optional>

#include "node/server/reads/pending_ryw_reads.h"
#include "node/server/refusals.h"

namespace tidemark::server {

using protocol::Error;
using protocol::IfBehind;

// A linearizable read waits as long as a `read`, unless it asks for less. Others give a question
// time for one repetition.
void PendingRywReads::Bound(Read* read) {
  const std::optional<Duration>& bound = read->request.bounds.max_staleness;
  if (!bound) return;
  read->fresh_as_of = freshness_.RequiredFreshness(*bound);
  const bool may_be_stale = read->request.bounds.stale_if_error && *bound > Duration();
  if (read->request.prefer_follower || node_.leads() || may_be_stale) freshness_.Expect(*bound);
  // Also for a read that will not wait. Otherwise such reads would never find an outage, or its
  // end.
  if (may_be_stale && !freshness_.IsFreshAsOf(read->fresh_as_of)) {
    freshness_.Want(read->fresh_as_of);
    freshness_.DetectOutage();
  }
  const std::optional<Duration>& max_wait = read->request.max_wait;
  if (*bound == Duration() && !max_wait && read->request.bounds.if_behind != IfBehind::kFail)
    return;
  read->fresh_deadline = node_.now() + max_wait.value_or(Duration()) + node_.retry_interval() * 2;
  if (may_be_stale) read->fresh_deadline = std::max(read->fresh_deadline, freshness_.outage_at());
}

bool PendingRywReads::IsFreshFor(const Read& read) const {
  return !read.request.bounds.max_staleness || freshness_.IsFreshAsOf(read.fresh_as_of) ||
         BoundsIfStale(read);
}

std::optional<protocol::ReadBounds> PendingRywReads::BoundsIfStale(const Read& read) const {
  if (!read.request.bounds.stale_if_error || !freshness_.in_outage()) return std::nullopt;
  return StaleBounds(read.request.bounds, freshness_.FreshAsOf(), node_.now());
}

void PendingRywReads::MarkIfStale(Read* read) {
  if (!read->request.bounds.stale_if_error || freshness_.IsFreshAsOf(read->fresh_as_of)) return;
  if (const auto bounds = BoundsIfStale(*read)) {
    read->request.bounds = *bounds;
    counters_.served_stale += read->IsCounted() ? 1 : 0;
  }
}

// This goes on while the leader is asked to serve the read: whichever comes first answers it.
void PendingRywReads::AwaitFreshness(Pending* read) {
  if (IsFreshFor(*read) || !(read->request.prefer_follower || node_.leads())) return;
  by_freshness_.emplace(read->fresh_as_of, read->number);
  freshness_.Want(read->fresh_as_of);
  const protocol::ReadBounds& bounds = read->request.bounds;
  if (bounds.stale_if_error && bounds.max_staleness > Duration()) freshness_.DetectOutage();
  if (read->retry_at == Time::Never()) pending_.ScheduleRetry(read, node_.NextRetry());
}

void PendingRywReads::BecameFresh() {
  while (!by_freshness_.empty() && freshness_.IsFreshAsOf(by_freshness_.begin()->first)) {
    DecideAgain(pending_.Find(by_freshness_.extract(by_freshness_.begin()).value().second));
  }
}

Error PendingRywReads::Overdue(const Read& read) {
  const auto& [bound, if_behind, stale_if_error, stale] = read.request.bounds;
  if (!node_.log().empty() && if_behind == IfBehind::kWait && node_.applied() < read.need) {
    CountRefused(read, &counters_.behind);
    return Behind(node_, read.need);
  }
  if (bound <= Duration() || IsFreshFor(read)) return NoLeader(node_, read.need);
  CountRefused(read, &counters_.stale);
  return Stale(node_, *bound);
}

}  // namespace tidemark::server
