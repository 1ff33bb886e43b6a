// What Reads does with the reads that it would forward, but for which the link has no room.
#include <algorithm>

#include "node/replica/reads.h"

namespace tidemark::replica {
namespace {

// A replica below repeats the read. It would give up a connection that stays silent for longer.
constexpr Duration kLongestHoldForReplica = Duration::Millis(2'000);

// Whether such reads come in numbers just when the feed needs the link.
bool FollowsLag(ForwardReason reason) {
  switch (reason) {
    case ForwardReason::kNoToken:
    case ForwardReason::kBehind:
    case ForwardReason::kStale:
    case ForwardReason::kNoCopy:
    case ForwardReason::kCompacted:
      return true;
    case ForwardReason::kOtherPrefix:
    case ForwardReason::kOtherHistory:
    case ForwardReason::kLeaderPreferred:
      break;
  }
  return false;
}

}  // namespace

// A poll must get its position in time, and that answer is short.
bool Reads::IsThrottled(const OpenRequest& open, const Read& read, ForwardReason reason) const {
  const server::Demand& demand = read.demand;
  const bool client_chose = !demand.prefer_follower || demand.max_wait ||
                            demand.bounds->if_behind == protocol::IfBehind::kRedirect;
  return FollowsLag(reason) && !client_chose && !IsProbe(read.query) && !open.LacksPosition() &&
         !(open.poll && open.poll->is_quiet);
}

void Reads::UpdateThrottle() {
  const Upstream* const route = upstreams_.route();
  throttle_.Update({route != nullptr ? route->connection(route->Usable(Lane::kReads)) : 0,
                    subscription_.bytes_received(), subscription_.bytes_loaded(),
                    freshness_.link_has_backlog()});
}

void Reads::Hold(OpenRequest* open, const Read& read, ForwardReason reason,
                 const Throttle::Cost& cost) {
  const Time now = store_.now();
  const protocol::ReadBounds& bounds = *read.demand.bounds;
  const Index need = reason == ForwardReason::kNoCopy ? server::SeenBy(open->request)
                                                      : *NeedIn(store_, open->request, read);
  if (reason == ForwardReason::kStale && !open->poll && now >= freshness_.outage_at()) {
    if (const auto stale = server::StaleBounds(bounds, freshness_.FreshAsOf(), now))
      return Serve(open, read, need, *stale);
  }
  Time until = open->expires;
  if (open->request.hops > 0) until = std::min(until, open->arrived + kLongestHoldForReplica);
  if (now >= until) {
    return Refuse(open, protocol::Reason::kTimedOut,
                  "is behind, and the link to its upstream has no room for the read");
  }
  if (read.demand.explain) Explain(protocol::Explanation::Decision::kWait, need, open);
  open = Enter(open, until);
  held_.Set(open, {cost, -open->number});
  // It is served from the copy as soon as that can.
  if (reason == ForwardReason::kBehind && need > store_.applied()) by_index_.Set(open, need);
  if (reason == ForwardReason::kStale)
    by_freshness_.Set(open, open->arrived - server::OnOwnClock(*bounds.max_staleness));
  if (reason == ForwardReason::kNoToken &&
      freshness_.Confirm(open->to_confirm) == server::Confirmation::kPending) {
    by_confirmation_.Set(open, open->to_confirm);
  }
}

void Reads::ReleaseHeld() {
  if (held_.empty()) return;
  UpdateThrottle();
  const auto is_admitted = [this](const auto& key) { return throttle_.Admits(key.first); };
  while (OpenRequest* const open = held_.TakeIf(is_admitted)) DecideAgain(open);
}

}  // namespace tidemark::replica
