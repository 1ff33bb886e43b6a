#include "client_cli/shell/cluster_prober.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "client/request_text.h"
#include "client_cli/shell/write_delivery.h"
#include "common/net/address.h"

namespace tidemark::cli {
namespace {

// The timeout for the extra request. It needs two more round trips than `status`: a follower asks
// the leader, which asks a majority.
constexpr Duration kRequestTimeout = kStatusTimeout * 2;
// The overall timeout per endpoint. Connecting has its own timeout, but DNS may hang too.
constexpr Duration kEndpointTimeout = Duration::Millis(10'000);

// Appends the addresses of the members that none of `probes` has reached.
void AddUnreachedMembers(const std::vector<Probe>& probes, std::vector<net::Address>* addresses) {
  const Probe* const informed = NewestMembersView(probes);
  if (informed == nullptr) return;
  for (const protocol::MemberState& member : informed->members->members) {
    auto address = net::ParseAddress(member.client_address, net::kClientPort);
    const Probe* const probe = ProbeOf(member, probes);
    if ((probe != nullptr && !IsFormerMachine(*probe, member)) || !address.ok()) continue;
    if (std::ranges::count(*addresses, *address) == 0) addresses->push_back(*std::move(address));
  }
}

}  // namespace

RollCall::RollCall(WaitingCaller* caller, ClusterControl* cluster, std::string request,
                   std::optional<Duration> timeout)
    : caller_(caller),
      cluster_(cluster),
      request_(std::move(request)),
      timeout_(timeout),
      begun_at_(caller->Now()) {}

// Adds endpoints for the members. Waits at most half of the timeout for the member lists, so that
// there is time to query the new endpoints even if a node hangs.
void RollCall::ReachMembers() {
  if (!caller_->is_remote()) return;
  CollectProbes(timeout_ ? begun_at_ + Duration{timeout_->us / 2} : Time::Never());
  if (round_.interrupted) return;
  std::vector<net::Address> addresses;
  AddUnreachedMembers(round_.probes, &addresses);
  for (const ClusterId cluster : ClustersOfMembers(round_.probes)) {
    AddUnreachedMembers(ProbesFor(cluster, round_.probes), &addresses);
  }
  const size_t expected = cluster_->nodes().size() + addresses.size();
  for (net::Address& address : addresses) caller_->AddAddress(std::move(address));
  while (cluster_->nodes().size() < expected && !round_.interrupted) {
    round_.interrupted = !caller_->PauseUntil(caller_->Now() + Duration::Millis(1));
  }
}

Round RollCall::Finish() {
  CollectProbes(Time::Never());
  for (size_t i = 0; i < asked_.size() && !request_.empty(); ++i) {
    const std::optional<protocol::StatusOk>& status = round_.probes[i].status;
    const bool knows_leader = status && !status->leader.empty();
    round_.answers.push_back(
        Await(asked_[i].request, LimitOf(i, knows_leader ? kRequestTimeout : kStatusTimeout)));
  }
  return std::move(round_);
}

void RollCall::AskNewEndpoints() {
  while (asked_.size() < cluster_->nodes().size()) {
    const size_t endpoint = asked_.size();
    const Time now = caller_->Now();
    const Time deadline = timeout_ ? begun_at_ + *timeout_ : now + kEndpointTimeout;
    const auto ask = [&](std::string body) {
      return caller_->Start({std::move(body), {{endpoint}, deadline, deadline - now}});
    };
    asked_.push_back({now, ask(R"({"type": "status"})"), ask(client::TextOf(client::ListMembers{})),
                      request_.empty() ? 0 : ask(request_)});
    round_.probes.push_back({cluster_->nodes()[endpoint]});
  }
}

void RollCall::CollectProbes(Time limit) {
  for (size_t i = 0; i < cluster_->nodes().size(); ++i) {
    AskNewEndpoints();  // a host name may resolve to several addresses
    if (asked_[i].has_probe) continue;
    const auto ends_in_time = [&](uint64_t call) {
      round_.interrupted =
          round_.interrupted || !caller_->WaitForEnd(call, [limit] { return limit; });
      return caller_->HasEnded(call);
    };
    if (limit == Time::Never() ||
        (ends_in_time(asked_[i].status) && ends_in_time(asked_[i].members))) {
      TakeProbe(i);
    }
  }
}

void RollCall::TakeProbe(size_t endpoint) {
  const WaitingCaller::Limit limit = LimitOf(endpoint, kStatusTimeout);
  const client::AttemptsResult status = Await(asked_[endpoint].status, limit);
  const client::AttemptsResult members = Await(asked_[endpoint].members, limit);
  asked_[endpoint].has_probe = true;
  Probe probe{cluster_->nodes()[endpoint]};
  if (const auto* ok = ReplyAs<protocol::StatusOk>(status); ok != nullptr && !ok->node.id.empty()) {
    cluster_->SetName(endpoint, ok->node.id);
    probe = {ok->node.id, *ok};
  }
  const std::string_view reason = ReasonOf(status);
  probe.refuses = !probe.status && (status.reply || reason == "denied" || reason == "disconnected");
  if (const auto* ok = ReplyAs<protocol::MembersOk>(members)) probe.members = *ok;
  const auto* const error = ReplyAs<protocol::Error>(members);
  probe.removed = error != nullptr && error->reason == protocol::Reason::kRemoved;
  round_.probes[endpoint] = std::move(probe);
}

WaitingCaller::Limit RollCall::LimitOf(size_t endpoint, Duration patience) const {
  return [this, endpoint, patience] {
    const Time since = std::max(asked_[endpoint].asked_at, caller_->ConnectedAt(endpoint));
    return timeout_ || since == Time::Never() ? Time::Never() : since + patience;
  };
}

client::AttemptsResult RollCall::Await(uint64_t call, const WaitingCaller::Limit& limit) {
  if (round_.interrupted) caller_->Cancel(call);
  client::AttemptsResult attempts = caller_->AwaitUntil(call, limit).attempts;
  round_.interrupted |= attempts.cancelled;
  round_.reached |= attempts.sent > 0 || ReasonOf(attempts) == "denied";
  return attempts;
}

}  // namespace tidemark::cli
