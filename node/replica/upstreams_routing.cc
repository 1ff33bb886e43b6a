// How Upstreams keeps its addresses and connections, and chooses where requests are forwarded.
#include <algorithm>
#include <tuple>
#include <variant>

#include "common/base/concat.h"
#include "common/base/hash.h"
#include "node/replica/upstreams.h"

namespace tidemark::replica {
namespace {

constexpr Duration kKeepsConnectionsFor = Duration::Millis(3'000);
constexpr Duration kBetweenUrgentDials = Duration::Millis(500);

// Ranks addresses by rendezvous hashing, so that replicas spread evenly and a new address attracts
// only its share of them.
uint64_t RankOf(const std::string& address, Incarnation self) {
  uint64_t hash = self.value();
  for (const char c : address) hash = HashStep(hash, static_cast<unsigned char>(c));
  return HashFinish(hash);
}

}  // namespace

void Upstreams::Handle(const Resolved& resolved) {
  std::vector<std::string> added = resolved.addresses;
  for (Candidate& known : all_) {
    if (known.entry() != resolved.upstream) continue;
    known.gone = std::erase(added, known.address()) == 0;
    if (!known.address().empty()) continue;
    // This entry was only a placeholder for the unresolved name. The resolved addresses replace it.
    CloseAll(&known, "its name was resolved");
    if (phase_ == Phase::kAsking || &known == at_) {
      for (Candidate& candidate : all_) candidate.Close(Lane::kFeed);
      at_ = nullptr;
      has_worked_ = false;
      phase_ = Phase::kPausing;
      phase_ends_ = store_.now();
      upstream_changed_ = true;
    }
  }
  for (const std::string& address : added)
    all_.emplace_back(resolved.upstream, address, &port_).rank = RankOf(address, self_.incarnation);
  all_.sort([](const Candidate& a, const Candidate& b) {
    return std::tuple(a.entry(), a.gone, a.rank) < std::tuple(b.entry(), b.gone, b.rank);
  });
  UpdateRoute();
}

std::pair<Candidate*, Lane> Upstreams::Find(ConnectionId connection) {
  for (Candidate& candidate : all_) {
    if (const std::optional<Lane> lane = candidate.LaneOf(connection)) return {&candidate, *lane};
  }
  return {};
}

bool Upstreams::Handle(const UpstreamReply& input) {
  const auto [from, lane] = Find(input.connection);
  if (from == nullptr)
    return std::ranges::none_of(all_, [&](Candidate& one) { return one.TakeAtRetired(input); });
  const bool is_status = from->IsStatus(input.reply);
  const bool is_taken = from->Take(lane, input.reply);
  if (!is_status) return is_taken;
  if (from->awaits_status()) {
    const auto* const error = std::get_if<protocol::Error>(&input.reply.body);
    Handle(ConnectionLost{input.connection, error ? error->text : "it has sent no status",
                          error && error->reason == protocol::Reason::kAccessDenied});
  } else {
    TakeStatus(from);
  }
  return true;
}

void Upstreams::Handle(const BytesArrived& bytes) {
  if (const auto [from, lane] = Find(bytes.connection); from != nullptr) from->Heard(lane);
}

// Handles a lost connection. Unless access was denied, the upstream's other connections for
// requests stay open, because an upstream that is shutting down still answers the writes on them.
void Upstreams::Handle(const ConnectionLost& lost) {
  const auto [from, lane] = Find(lost.connection);
  if (from == nullptr) {
    for (Candidate& candidate : all_) CloseRetired(&candidate, lost);
    return;
  }
  const NextUpstream next_upstream =
      from->HasAnswered(lane) ? NextUpstream::kRetry : NextUpstream::kNext;
  Close(from, lane, lost.why);
  if (IsOptional(lane) && (next_upstream == NextUpstream::kNext || lost.overloaded) &&
      !lost.access_denied && from->HasAnswered(Lane::kControl)) {
    return from->NoteRefused();
  }
  from->ForgetChecks();
  if (from != at_ || (phase_ == Phase::kAsking && lane != Lane::kControl)) return UpdateRoute();
  if (lost.access_denied) return Denied(lost.why);
  Leave(Event::Kind::kUpstreamLost,
        Concat(phase_ == Phase::kChosen ? "was lost: " : "cannot be used: ", lost.why),
        next_upstream);
}

void Upstreams::ForgiveSilence() {
  for (Candidate& candidate : all_) candidate.ForgiveSilence();
}

// Closes the candidate's idle and dead connections. If the whole upstream hangs, closes them
// sooner, but only if another upstream can take over. Closing is costly, because it leaves the
// outcome of outstanding writes unknown.
void Upstreams::Watch(Candidate* candidate) {
  if (IsUnused(*candidate) && (candidate->gone || port_.IsDue(candidate->needed_until))) {
    for (const Lane lane : kLanes) candidate->Close(lane);
    return;
  }
  for (const Lane lane : kLanes) {
    if (candidate->IsDead(lane, timeout_multiplier()))
      Handle(ConnectionLost{candidate->connection(lane), "it does not answer"});
  }
  if (IsUnused(*candidate) || !can_forward_ || route_ == candidate || !candidate->Hangs()) return;
  CloseAll(candidate, "it does not answer");
  if (candidate == at_) Leave(Event::Kind::kUpstreamLost, "does not answer");
}

bool Upstreams::IsUnused(const Candidate& candidate) const {
  return &candidate != at_ && &candidate != route_ && candidate.forwarded == 0 &&
         candidate.connection(Lane::kFeed) == 0;
}

void Upstreams::Close(Candidate* candidate, Lane lane, const std::string& why) {
  if (candidate->connection(lane) != 0) lost_.push_back({candidate->connection(lane), why});
  candidate->Close(lane);
}

void Upstreams::CloseAll(Candidate* candidate, const std::string& why) {
  for (const Lane lane : kLanes) Close(candidate, lane, why);
}

void Upstreams::Disconnect(Candidate* candidate) {
  if (!IsUnused(*candidate)) return;
  for (const Lane lane : kLanes) candidate->Close(lane);
}

// Whether the lane's connection may be replaced. False if it has outstanding writes while there is
// no upstream to forward to. New writes would then be queued, and could later overtake the
// outstanding ones.
bool Upstreams::MayRetire(const Candidate& candidate, Lane lane) const {
  return route_ != nullptr || !candidate.HasOpenWrites(lane);
}

void Upstreams::CloseRetired(Candidate* candidate, const ConnectionLost& lost) {
  for (const ConnectionId id : candidate->CloseRetired(lost.connection))
    lost_.push_back({id, id == lost.connection ? lost.why : "it reaches no leader"});
}

// Replaces each connection that reaches no leader, provided that another connection to the same
// address reaches one. Without that condition, each election would make all replicas reconnect.
void Upstreams::CheckConnections(Candidate* candidate) {
  const bool feeds = candidate == current_upstream();
  if (!feeds && candidate != route_) return;
  if (!(feeds && renews_) && !candidate->ReachesLeaderOf(cluster_)) return;
  for (const Lane lane : kLanes) {
    if (lane == Lane::kFeed || !candidate->FailsCheck(lane, cluster_)) continue;
    const bool fails_again = candidate->IsUnprovenReplacement(lane);
    candidate->Replace(lane, store_.now() + options_.request_timeout, cluster_);
    if (lane == Lane::kControl) {
      candidate->probation.query = 0;
      control_changed_ = control_changed_ || feeds;
    }
    if (fails_again && feeds && all_.size() > 1)
      return Leave(Event::Kind::kUpstreamLost, "reaches no leader on a new connection either");
    awaits_repair_ = true;
    port_.Report(Event::Kind::kUpstreamLost,
                 Concat("the upstream ", NameOf(*candidate),
                        " reaches no leader on a connection for requests, which is replaced"));
  }
  if (feeds && !renews_ && candidate->FailsCheck(Lane::kFeed, cluster_)) {
    Leave(Event::Kind::kUpstreamLost, "reaches no leader on the connection of the feed",
          NextUpstream::kRetry);
  }
}

void Upstreams::ReportRepair() {
  if (!awaits_repair_ || !renews_ || IsRouteBroken()) return;
  awaits_repair_ = false;
  port_.Report(Event::Kind::kFollows, Concat("follows ", name(), ", and forwards requests again"));
}

bool Upstreams::IsRouteBroken() const {
  return route_ != nullptr && std::ranges::any_of(kLanes, [this](Lane lane) {
           return route_->IsUnprovenReplacement(lane);
         });
}

bool Upstreams::CouldOvertake(const std::string& client) const {
  return std::ranges::any_of(all_,
                             [&](const Candidate& one) { return one.HasRetiredWriteOf(client); });
}

bool Upstreams::Reach(Candidate* candidate, Duration between_dials) {
  candidate->needed_until = std::max(candidate->needed_until, store_.now() + kKeepsConnectionsFor);
  if (candidate->status()) return candidate->suitable;
  if (!candidate->awaits_status() && port_.IsDue(candidate->redial_at)) {
    candidate->redial_at = store_.now() + between_dials;
    candidate->AskStatus();
  }
  return false;
}

// While freshness replies are late, checks whether the upstreams in use reach a leader. Checks the
// others too only if the one for forwarding is missing or suspect, so that a region's lagging
// replicas do not all contact the voters at once.
void Upstreams::CheckLeaders(Duration allowance) {
  if (renews_ || !cluster_) return;
  const bool searches = route_ == nullptr || route_->suspect();
  for (Candidate& candidate : all_) {
    const bool is_needed = searches || &candidate == route_ || &candidate == at_;
    if (!is_needed) continue;
    // Send the leader check without waiting for the status reply, to save a round trip.
    const bool is_open = Reach(&candidate, kBetweenUrgentDials) || candidate.awaits_status();
    if (is_open && candidate.suitable) candidate.CheckLeader(allowance);
  }
}

// Chooses the upstream for forwarded requests. Prefers the upstream that streams this replica's
// data, even if it is stale, because only it can throttle reads on its own link. A stale one must
// first have answered a freshness query, which proves that forwarding to it creates no cycle.
void Upstreams::UpdateRoute() {
  const auto reaches = [this](const Candidate& one) {
    return one.status() && one.suitable && one.ReachesLeaderOf(cluster_);
  };
  Candidate* route = phase_ == Phase::kChosen ? at_ : nullptr;
  bool can_forward = true;
  if (route != nullptr && renews_) {
    route->ClearSuspicion();
  } else if (route != nullptr && (has_worked_ || answered_stale_in_ == attempts_) &&
             reaches(*at_)) {
    route = at_;
  } else if (route_ != nullptr && reaches(*route_) && !Avoids(*route_)) {
    route = route_;
  } else if (const auto best = std::ranges::find_if(all_, reaches); best != all_.end()) {
    route = &*best;
  } else {
    can_forward = false;
  }
  route_changed_ = route_changed_ || route != route_ || can_forward != can_forward_;
  route_ = route;
  can_forward_ = can_forward;
}

}  // namespace tidemark::replica
