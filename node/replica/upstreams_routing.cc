// How Upstreams keeps its addresses and connections, and chooses where requests are forwarded.
#include <algorithm>
#include <tuple>
#include <variant>

#include "common/base/concat.h"
#include "common/base/hash.h"
#include "node/replica/upstreams.h"

namespace tidemark::replica {
namespace {

constexpr Duration kConnectionKeepTime = Duration::Millis(3'000);
constexpr Duration kUrgentDialInterval = Duration::Millis(500);

// Ranks addresses by rendezvous hashing, so that replicas spread evenly and a new address attracts
// only its share of them.
uint64_t AddressRank(const std::string& address, Incarnation self) {
  uint64_t hash = self.value();
  for (const char c : address) hash = HashStep(hash, static_cast<unsigned char>(c));
  return HashFinish(hash);
}

}  // namespace

void Upstreams::Handle(const HostResolved& resolved) {
  std::vector<std::string> new_addresses = resolved.addresses;
  for (Candidate& known : candidates_) {
    if (known.config_index() != resolved.upstream_index) continue;
    known.is_gone_from_dns = std::erase(new_addresses, known.address()) == 0;
    if (!known.address().empty()) continue;
    // This entry was only a placeholder for the unresolved name. The resolved addresses replace it.
    CloseAll(&known, "its name was resolved");
    if (phase_ == Phase::kAwaitingStatus || &known == current_) {
      for (Candidate& candidate : candidates_) candidate.Close(Channel::kFeed);
      current_ = nullptr;
      has_sent_fresh_data_ = false;
      phase_ = Phase::kPausing;
      phase_ends_at_ = store_.now();
      upstream_changed_ = true;
    }
  }
  for (const std::string& address : new_addresses) {
    candidates_.emplace_back(resolved.upstream_index, address, &port_).address_rank =
        AddressRank(address, self_.incarnation);
  }
  candidates_.sort([](const Candidate& a, const Candidate& b) {
    return std::tuple(a.config_index(), a.is_gone_from_dns, a.address_rank) <
           std::tuple(b.config_index(), b.is_gone_from_dns, b.address_rank);
  });
  UpdateRoute();
}

std::pair<Candidate*, Channel> Upstreams::FindByConnection(ConnectionId connection) {
  for (Candidate& candidate : candidates_) {
    if (const std::optional<Channel> channel = candidate.ChannelOf(connection)) {
      return {&candidate, *channel};
    }
  }
  return {};
}

bool Upstreams::Handle(const UpstreamReply& input) {
  const auto [from, channel] = FindByConnection(input.connection);
  if (from == nullptr) {
    return std::ranges::none_of(candidates_,
                                [&](Candidate& one) { return one.HandleReplyOnRetired(input); });
  }
  const bool is_status = from->IsStatusReply(input.reply);
  const bool was_handled = from->HandleReply(channel, input.reply);
  if (!is_status) return was_handled;
  if (from->is_awaiting_status()) {
    const auto* const error = std::get_if<protocol::Error>(&input.reply.body);
    Handle(ConnectionLost{input.connection, error ? error->text : "it has sent no status",
                          error && error->reason == protocol::Reason::kAccessDenied});
  } else {
    HandleStatus(from);
  }
  return true;
}

void Upstreams::Handle(const BytesArrived& bytes) {
  if (const auto [from, channel] = FindByConnection(bytes.connection); from != nullptr) {
    from->OnBytesReceived(channel);
  }
}

// Handles a lost connection. Unless access was denied, the upstream's other connections for
// requests stay open, because an upstream that is shutting down still answers the writes on them.
void Upstreams::Handle(const ConnectionLost& lost) {
  const auto [from, channel] = FindByConnection(lost.connection);
  if (from == nullptr) {
    for (Candidate& candidate : candidates_) CloseRetired(&candidate, lost);
    return;
  }
  const NextUpstream next_upstream =
      from->HasAnswered(channel) ? NextUpstream::kRetry : NextUpstream::kNext;
  Close(from, channel, lost.reason);
  if (IsForwardingChannel(channel) && (next_upstream == NextUpstream::kNext || lost.overloaded) &&
      !lost.access_denied && from->HasAnswered(Channel::kControl)) {
    return from->OnConnectionRefused();
  }
  from->ResetLeaderCheck();
  if (from != current_ || (phase_ == Phase::kAwaitingStatus && channel != Channel::kControl)) {
    return UpdateRoute();
  }
  if (lost.access_denied) return OnAccessDenied(lost.reason);
  LeaveCurrent(Event::Kind::kUpstreamLost,
               Concat(phase_ == Phase::kChosen ? "was lost: " : "cannot be used: ", lost.reason),
               next_upstream);
}

void Upstreams::RestartTimeouts() {
  for (Candidate& candidate : candidates_) candidate.RestartTimeouts();
}

// Closes the candidate's idle and dead connections. If the whole upstream hangs, closes them
// sooner, but only if another upstream can take over. Closing is costly, because it leaves the
// outcome of outstanding writes unknown.
void Upstreams::CloseIdleAndDead(Candidate* candidate) {
  if (IsUnused(*candidate) &&
      (candidate->is_gone_from_dns || port_.IsDue(candidate->keep_open_until))) {
    for (const Channel channel : kChannels) candidate->Close(channel);
    return;
  }
  for (const Channel channel : kChannels) {
    if (candidate->IsDead(channel, timeout_multiplier())) {
      Handle(ConnectionLost{candidate->connection(channel), "it does not answer"});
    }
  }
  if (IsUnused(*candidate) || !can_forward_ || forwarding_upstream_ == candidate ||
      !candidate->IsHung()) {
    return;
  }
  CloseAll(candidate, "it does not answer");
  if (candidate == current_) LeaveCurrent(Event::Kind::kUpstreamLost, "does not answer");
}

bool Upstreams::IsUnused(const Candidate& candidate) const {
  return &candidate != current_ && &candidate != forwarding_upstream_ &&
         candidate.pending_forwards == 0 && candidate.connection(Channel::kFeed) == 0;
}

void Upstreams::Close(Candidate* candidate, Channel channel, const std::string& reason) {
  if (candidate->connection(channel) != 0) {
    lost_connections_.push_back({candidate->connection(channel), reason});
  }
  candidate->Close(channel);
}

void Upstreams::CloseAll(Candidate* candidate, const std::string& reason) {
  for (const Channel channel : kChannels) Close(candidate, channel, reason);
}

void Upstreams::DisconnectIfUnused(Candidate* candidate) {
  if (!IsUnused(*candidate)) return;
  for (const Channel channel : kChannels) candidate->Close(channel);
}

// Whether the channel's connection may be replaced. False if it has outstanding writes while there
// is no upstream to forward to. New writes would then be queued, and could later overtake the
// outstanding ones.
bool Upstreams::MayRetire(const Candidate& candidate, Channel channel) const {
  return forwarding_upstream_ != nullptr || !candidate.HasPendingWrites(channel);
}

void Upstreams::CloseRetired(Candidate* candidate, const ConnectionLost& lost) {
  for (const ConnectionId id : candidate->CloseRetired(lost.connection)) {
    lost_connections_.push_back({id, id == lost.connection ? lost.reason : "it reaches no leader"});
  }
}

// Replaces each connection that reaches no leader, provided that another connection to the same
// address reaches one. Without that condition, each election would make all replicas reconnect.
void Upstreams::ReplaceFailedConnections(Candidate* candidate) {
  const bool is_current = candidate == current_upstream();
  if (!is_current && candidate != forwarding_upstream_) return;
  if (!(is_current && is_renewing_) && !candidate->ReachesLeaderOf(cluster_)) return;
  for (const Channel channel : kChannels) {
    if (channel == Channel::kFeed || !candidate->FailsConnectionCheck(channel, cluster_)) continue;
    const bool failed_before = candidate->IsUnprovenReplacement(channel);
    candidate->Replace(channel, store_.now() + options_.request_timeout, cluster_);
    if (channel == Channel::kControl) {
      candidate->failback_check.freshness_query_id = 0;
      control_changed_ = control_changed_ || is_current;
    }
    if (failed_before && is_current && candidates_.size() > 1) {
      return LeaveCurrent(Event::Kind::kUpstreamLost,
                          "reaches no leader on a new connection either");
    }
    should_report_recovery_ = true;
    port_.ReportEvent(Event::Kind::kUpstreamLost,
                      Concat("the upstream ", NameOf(*candidate),
                             " reaches no leader on a connection for requests, which is replaced"));
  }
  if (is_current && !is_renewing_ && candidate->FailsConnectionCheck(Channel::kFeed, cluster_)) {
    LeaveCurrent(Event::Kind::kUpstreamLost, "reaches no leader on the connection of the feed",
                 NextUpstream::kRetry);
  }
}

void Upstreams::MaybeReportRecovery() {
  if (!should_report_recovery_ || !is_renewing_ || IsRouteBroken()) return;
  should_report_recovery_ = false;
  port_.ReportEvent(Event::Kind::kFollowing,
                    Concat("follows ", current_name(), ", and forwards requests again"));
}

bool Upstreams::IsRouteBroken() const {
  return forwarding_upstream_ != nullptr && std::ranges::any_of(kChannels, [this](Channel channel) {
           return forwarding_upstream_->IsUnprovenReplacement(channel);
         });
}

bool Upstreams::CouldOvertake(const std::string& client) const {
  return std::ranges::any_of(
      candidates_, [&](const Candidate& candidate) { return candidate.HasRetiredWriteOf(client); });
}

bool Upstreams::KeepConnected(Candidate* candidate, Duration dial_interval) {
  candidate->keep_open_until =
      std::max(candidate->keep_open_until, store_.now() + kConnectionKeepTime);
  if (candidate->status()) return candidate->is_suitable;
  if (!candidate->is_awaiting_status() && port_.IsDue(candidate->redial_at)) {
    candidate->redial_at = store_.now() + dial_interval;
    candidate->RequestStatus();
  }
  return false;
}

// While freshness replies are late, checks whether the upstreams in use reach a leader. Checks the
// others too only if the one for forwarding is missing or suspect, so that a region's lagging
// replicas do not all contact the voters at once.
void Upstreams::CheckLeaders(Duration timeout) {
  if (is_renewing_ || !cluster_) return;
  const bool needs_new_route =
      forwarding_upstream_ == nullptr || forwarding_upstream_->is_suspect();
  for (Candidate& candidate : candidates_) {
    const bool is_needed =
        needs_new_route || &candidate == forwarding_upstream_ || &candidate == current_;
    if (!is_needed) continue;
    // Send the leader check without waiting for the status reply, to save a round trip.
    const bool is_open =
        KeepConnected(&candidate, kUrgentDialInterval) || candidate.is_awaiting_status();
    if (is_open && candidate.is_suitable) candidate.CheckLeader(timeout);
  }
}

// Chooses the forwarding upstream. Prefers the upstream that streams this replica's data, even if
// it is stale, because only it can throttle reads on its own link. A stale one must first have
// answered a freshness query, which proves that forwarding to it creates no cycle.
void Upstreams::UpdateRoute() {
  const auto reaches_leader = [this](const Candidate& candidate) {
    return candidate.status() && candidate.is_suitable && candidate.ReachesLeaderOf(cluster_);
  };
  Candidate* route = phase_ == Phase::kChosen ? current_ : nullptr;
  bool can_forward = true;
  if (route != nullptr && is_renewing_) {
    route->ClearSuspicion();
  } else if (route != nullptr && (has_sent_fresh_data_ || stale_at_attempt_ == attempt_count_) &&
             reaches_leader(*current_)) {
    route = current_;
  } else if (forwarding_upstream_ != nullptr && reaches_leader(*forwarding_upstream_) &&
             !ShouldAvoid(*forwarding_upstream_)) {
    route = forwarding_upstream_;
  } else if (const auto best = std::ranges::find_if(candidates_, reaches_leader);
             best != candidates_.end()) {
    route = &*best;
  } else {
    can_forward = false;
  }
  route_changed_ = route_changed_ || route != forwarding_upstream_ || can_forward != can_forward_;
  forwarding_upstream_ = route;
  can_forward_ = can_forward;
}

}  // namespace tidemark::replica
