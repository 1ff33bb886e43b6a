// The part of ClientCore that handles routed calls, whose endpoints the router chooses. It delays
// these calls until the router has made its choice, and keeps them from reaching the wrong cluster.
#include <memory>
#include <set>

#include "client/core.h"
#include "client/routing/routing.h"
#include "common/base/assert.h"

namespace tidemark::client {
namespace {

// A connection that has been idle for this long is closed when a routed call starts, unless the
// connection leads to the current endpoint.
constexpr Duration kMaxIdle = Duration::Millis(10'000);

bool AwaitsCluster(const Call& call) {
  return call.is_write || call.plan.is_write || call.awaits_cluster;
}

}  // namespace

void ClientCore::UseRouting(Client::Route route, uint64_t seed) {
  routing_ = std::make_unique<Routing>(endpoints_.size(), route, seed);
}

void ClientCore::Route(Running* call, Time now) {
  TM_ASSERT(routing_ != nullptr);
  if (endpoints_.front().state == LinkState::kConnected) routing_->OnLookedUp(now);
  const bool awaits_cluster = AwaitsCluster(call->call);
  routing_->OnCall(call->call.plan.deadline - call->call.wait - now, awaits_cluster, now, &output_);
  if (now >= closes_idle_at_) CloseIdleConnections(now);
  ContinueRouted(now);  // start waiting calls first, so that this call does not overtake them
  if (!routing_->Holds(awaits_cluster)) return Launch(call, now);
  if (routing_->awaits_lookup()) Connect(0);
  call->stage = Stage::kAwaitsRoute;
  await_route_.insert(call->number);
}

void ClientCore::ContinueRouted(Time now) {
  if (await_route_.empty() || routing_->Holds(/*awaits_cluster=*/false)) return;
  for (const uint64_t number : std::set<uint64_t>(await_route_)) {
    Running& call = calls_.at(number);
    if (routing_->Holds(AwaitsCluster(call.call))) continue;
    await_route_.erase(number);
    Launch(&call, now);
  }
}

void ClientCore::NoteEnd(const Running& call, Time now) {
  if (!call.call.plan.is_routed) return;
  for (const size_t endpoint : call.attempts->to_renew()) {
    endpoints_.at(endpoint).has_failed = true;
    closes_idle_at_ = now;
  }
  if (call.call.is_write) routing_->router().Wrote(now);
}

// Closes idle connections, so that a client does not end up connected to every endpoint.
void ClientCore::CloseIdleConnections(Time now) {
  closes_idle_at_ = now + Duration::Millis(1'000);
  for (size_t i = 0; i < endpoints_.size(); ++i) {
    const Endpoint& endpoint = endpoints_[i];
    if (endpoint.state != LinkState::kConnected || !endpoint.requests.empty()) continue;
    const bool is_unused = i != routing_->router().home() && now >= endpoint.used_at + kMaxIdle;
    if (is_unused || endpoint.has_failed) Close(i);
  }
}

// Returns whether `call` must skip `endpoint` if that endpoint turns out to be in another cluster.
// A call that bypasses the router never skips its first endpoint, which the user chose explicitly.
bool ClientCore::KeepsToCluster(const Running& call, size_t endpoint) const {
  if (routing_ == nullptr || !routing_->router().keeps_to_cluster()) return false;
  return call.call.plan.is_routed || endpoint != call.call.plan.endpoints.front();
}

bool ClientCore::IsForeign(const Running& call, size_t endpoint) const {
  const ClusterId cluster = endpoints_.at(endpoint).cluster;
  return KeepsToCluster(call, endpoint) && cluster && cluster != routing_->router().cluster();
}

// Returns whether the client must ask for the node's cluster id before sending the call. A node of
// another cluster is asked again, because a replica's cluster id changes when its upstream is
// restored from a backup.
bool ClientCore::MustIdentify(const Running& call, size_t endpoint, Time now) const {
  if (endpoints_.at(endpoint).is_identified) return IsForeign(call, endpoint);
  const Router& router = routing_->router();
  if (!routing_->wants_nearest()) return router.NeedsCheck(endpoint, now);
  return call.write || call.call.plan.is_write || router.Foreign(endpoint) ||
         router.NeedsCheck(endpoint, now);
}

}  // namespace tidemark::client
