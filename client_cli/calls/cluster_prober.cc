#include "client_cli/calls/cluster_prober.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "client/request_text.h"
#include "client_cli/calls/write_delivery.h"
#include "common/net/address.h"

namespace tidemark::cli {
namespace {

// The timeout for the extra request. It needs two more round trips than `status`: a follower asks
// the leader, which asks a majority.
constexpr Duration kExtraRequestTimeout = kStatusTimeout * 2;
// The overall timeout per endpoint. Connecting has its own timeout, but DNS may hang too.
constexpr Duration kEndpointTimeout = Duration::Millis(10'000);

// Appends the addresses of the members that none of `probes` has reached.
void AddUnreachedMembers(const std::vector<HealthProbe>& probes,
                         std::vector<net::Address>* addresses) {
  const HealthProbe* const newest_view = FindNewestMembersView(probes);
  if (newest_view == nullptr) return;
  for (const protocol::MemberState& member : newest_view->members->members) {
    auto address = net::ParseAddress(member.client_address, net::kClientPort);
    const HealthProbe* const probe = FindProbeFor(member, probes);
    if ((probe != nullptr && !IsFormerMachine(*probe, member)) || !address.ok()) continue;
    if (std::ranges::count(*addresses, *address) == 0) addresses->push_back(*std::move(address));
  }
}

}  // namespace

ClusterProber::ClusterProber(WaitingCaller* caller, ClusterControl* cluster,
                             std::string extra_request, std::optional<Duration> overall_timeout)
    : caller_(caller),
      cluster_(cluster),
      extra_request_(std::move(extra_request)),
      overall_timeout_(overall_timeout),
      started_at_(caller->Now()) {}

// Adds endpoints for the members. Waits at most half of the timeout for the member lists, so that
// there is time to query the new endpoints even if a node hangs.
void ClusterProber::AddMemberEndpoints() {
  if (!caller_->is_remote()) return;
  CollectProbes(overall_timeout_ ? started_at_ + Duration{overall_timeout_->us / 2}
                                 : Time::Never());
  if (result_.was_interrupted) return;
  std::vector<net::Address> addresses;
  AddUnreachedMembers(result_.probes, &addresses);
  for (const ClusterId cluster : ClustersOfMembers(result_.probes)) {
    AddUnreachedMembers(FilterByCluster(cluster, result_.probes), &addresses);
  }
  const size_t expected_node_count = cluster_->node_names().size() + addresses.size();
  for (net::Address& address : addresses) caller_->AddAddress(std::move(address));
  while (cluster_->node_names().size() < expected_node_count && !result_.was_interrupted) {
    result_.was_interrupted = !caller_->PauseUntil(caller_->Now() + Duration::Millis(1));
  }
}

ClusterProbeResult ClusterProber::Finish() {
  CollectProbes(Time::Never());
  for (size_t i = 0; i < calls_by_endpoint_.size() && !extra_request_.empty(); ++i) {
    const std::optional<protocol::StatusOk>& status = result_.probes[i].status;
    const bool knows_leader = status && !status->leader.empty();
    result_.extra_request_results.push_back(
        AwaitCall(calls_by_endpoint_[i].extra_call_id,
                  MakeDeadline(i, knows_leader ? kExtraRequestTimeout : kStatusTimeout)));
  }
  return std::move(result_);
}

void ClusterProber::QueryNewEndpoints() {
  while (calls_by_endpoint_.size() < cluster_->node_names().size()) {
    const size_t endpoint = calls_by_endpoint_.size();
    const Time now = caller_->Now();
    const Time deadline =
        overall_timeout_ ? started_at_ + *overall_timeout_ : now + kEndpointTimeout;
    const auto start_call = [&](std::string body) {
      return caller_->Start({std::move(body), {{endpoint}, deadline, deadline - now}});
    };
    calls_by_endpoint_.push_back({now, start_call(R"({"type": "status"})"),
                                  start_call(client::SerializeRequest(client::ListMembers{})),
                                  extra_request_.empty() ? 0 : start_call(extra_request_)});
    result_.probes.push_back({cluster_->node_names()[endpoint]});
  }
}

void ClusterProber::CollectProbes(Time deadline) {
  for (size_t i = 0; i < cluster_->node_names().size(); ++i) {
    QueryNewEndpoints();  // a host name may resolve to several addresses
    if (calls_by_endpoint_[i].has_probe) continue;
    const auto ends_in_time = [&](uint64_t call_id) {
      result_.was_interrupted = result_.was_interrupted ||
                                !caller_->WaitForCallEnd(call_id, [deadline] { return deadline; });
      return caller_->HasEnded(call_id);
    };
    if (deadline == Time::Never() || (ends_in_time(calls_by_endpoint_[i].status_call_id) &&
                                      ends_in_time(calls_by_endpoint_[i].members_call_id))) {
      AwaitProbe(i);
    }
  }
}

void ClusterProber::AwaitProbe(size_t endpoint) {
  const WaitingCaller::DeadlineFunction get_deadline = MakeDeadline(endpoint, kStatusTimeout);
  const client::AttemptsResult status_attempts =
      AwaitCall(calls_by_endpoint_[endpoint].status_call_id, get_deadline);
  const client::AttemptsResult members_attempts =
      AwaitCall(calls_by_endpoint_[endpoint].members_call_id, get_deadline);
  calls_by_endpoint_[endpoint].has_probe = true;
  HealthProbe probe{cluster_->node_names()[endpoint]};
  if (const auto* ok = ReplyAs<protocol::StatusOk>(status_attempts);
      ok != nullptr && !ok->node.id.empty()) {
    cluster_->SetNodeName(endpoint, ok->node.id);
    probe = {ok->node.id, *ok};
  }
  const std::string_view reason = NoReplyReason(status_attempts);
  probe.rejects_client =
      !probe.status && (status_attempts.reply || reason == "denied" || reason == "disconnected");
  if (const auto* ok = ReplyAs<protocol::MembersOk>(members_attempts)) probe.members = *ok;
  const auto* const error = ReplyAs<protocol::Error>(members_attempts);
  probe.is_removed = error != nullptr && error->reason == protocol::Reason::kRemoved;
  result_.probes[endpoint] = std::move(probe);
}

WaitingCaller::DeadlineFunction ClusterProber::MakeDeadline(size_t endpoint,
                                                            Duration step_timeout) const {
  return [this, endpoint, step_timeout] {
    const Time step_started_at =
        std::max(calls_by_endpoint_[endpoint].started_at, caller_->ConnectedAt(endpoint));
    return overall_timeout_ || step_started_at == Time::Never() ? Time::Never()
                                                                : step_started_at + step_timeout;
  };
}

client::AttemptsResult ClusterProber::AwaitCall(
    uint64_t call_id, const WaitingCaller::DeadlineFunction& get_deadline) {
  if (result_.was_interrupted) caller_->Cancel(call_id);
  client::AttemptsResult attempts = caller_->AwaitUntil(call_id, get_deadline).attempts;
  result_.was_interrupted |= attempts.was_cancelled;
  result_.was_any_reached |= attempts.sent_count > 0 || NoReplyReason(attempts) == "denied";
  return attempts;
}

}  // namespace tidemark::cli
