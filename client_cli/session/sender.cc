#include "client_cli/session/sender.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "client/request_text.h"
#include "client_cli/calls/node_status.h"
#include "common/base/concat.h"

namespace tidemark::cli {

// Returns the reason for a switch of nodes. Some texts say "the previous node", since "using n2
// (failed)" would suggest that n2 has failed.
std::string_view DescribeSwitchReason(client::Router::SwitchReason reason) {
  using Reason = client::Router::SwitchReason;
  switch (reason) {
    case Reason::kFailed:
      return "the previous node failed";
    case Reason::kUnready:
      return "the previous node was not ready";
    case Reason::kForwards:
      return "the previous node forwarded its reads";
    case Reason::kCongested:
      return "the previous node was congested";
    case Reason::kFirst:
    case Reason::kNearest:
    case Reason::kReturned:
    case Reason::kFaster:
    case Reason::kSpread:
      break;
  }
  return client::NameOf(reason);
}

// --- The current node ---

size_t Sender::CurrentEndpoint() const {
  return IsRouted() ? caller_->routing()->router().current_endpoint() : current_endpoint_;
}

// An interactive prompt uses the router only with --route nearest. Otherwise it stays at one node,
// so that the user can examine that node.
bool Sender::IsRouted() const {
  const client::Routing* const routing = caller_->routing();
  return routing != nullptr && !is_node_chosen_by_user_ &&
         (!options_.has_prompt || routing->prefers_nearest());
}

void Sender::UseEndpoint(size_t endpoint) {
  current_endpoint_ = endpoint;
  is_node_chosen_by_user_ = true;
}

void Sender::PreferEndpoint(size_t endpoint) {
  if (!is_node_chosen_by_user_) current_endpoint_ = endpoint;
}

std::string Sender::SwitchIfNodeIsDown() {
  if (cluster_->IsRunning(current_node_name())) return "";
  const std::optional<size_t> other_endpoint = FindOtherRunningNode(current_endpoint_);
  if (!other_endpoint) return Concat("; no node is running: `restart ", current_node_name(), "`");
  current_endpoint_ = *other_endpoint;
  return Concat("; using ", current_node_name(), " now");
}

std::string Sender::SyncWithRouter() {
  const client::Routing* const routing = caller_->routing();
  if (!IsRouted() || !routing->prefers_nearest()) return "";
  for (size_t i = 0; i < node_names().size(); ++i) {
    if (!routing->NodeNameAt(i).empty()) cluster_->SetNodeName(i, routing->NodeNameAt(i));
  }
  const client::Router::SwitchReason reason = routing->router().switch_reason();
  const bool has_switched =
      std::exchange(reported_endpoint_, CurrentEndpoint()) != CurrentEndpoint();
  if (!has_switched || reason == client::Router::SwitchReason::kNearest) return "";
  return Concat("now using ", current_node_name(), " (", DescribeSwitchReason(reason), ")");
}

std::string Sender::AdviceIfUnreachable() const {
  std::string advice;
  if (!cluster_->IsRunning(current_node_name())) {
    ConcatTo(&advice, "; `restart ", current_node_name(), "` brings it back");
  }
  const std::optional<size_t> other_endpoint = FindOtherRunningNode(CurrentEndpoint());
  if (other_endpoint && !options_.is_single_command) {
    ConcatTo(&advice, advice.empty() ? "; " : ", ", "`use ", node_names()[*other_endpoint],
             "` continues with another node");
  }
  return advice;
}

std::optional<size_t> Sender::FindOtherRunningNode(size_t endpoint) const {
  for (const size_t other_endpoint : EndpointsStartingAt(endpoint)) {
    if (other_endpoint != endpoint && cluster_->IsRunning(node_names()[other_endpoint])) {
      return other_endpoint;
    }
  }
  return std::nullopt;
}

// --- Planning a call ---

std::vector<size_t> Sender::EndpointsStartingAt(size_t endpoint) const {
  std::vector<size_t> endpoints(node_names().size());
  std::ranges::iota(endpoints, size_t{0});
  std::ranges::rotate(endpoints, endpoints.begin() + static_cast<ptrdiff_t>(endpoint));
  return endpoints;
}

client::Call Sender::MakePlannedCall(std::string body) const {
  return MakePlannedCall(std::move(body), EndpointsInOrder(), timeout());
}

client::Call Sender::MakePlannedCall(std::string body, std::vector<size_t> endpoints,
                                     Duration timeout) const {
  client::Call call;
  call.body = std::move(body);
  return WithPlan(std::move(call), std::move(endpoints), timeout);
}

client::Call Sender::WithPlan(client::Call call, std::vector<size_t> endpoints,
                              Duration timeout) const {
  const bool is_routed = IsRouted() && endpoints == EndpointsInOrder();
  call.plan = caller_->MakePlan(endpoints, timeout);
  call.plan.is_routed = is_routed;
  call.plan.then_try_all_endpoints = call.plan.endpoints.size() == node_names().size();
  return call;
}

client::Call Sender::WithReadPlan(client::Call call) const {
  return WithReadPlan(std::move(call), timeout());
}

client::Call Sender::WithReadPlan(client::Call call, Duration timeout) const {
  const bool uses_only_current_node =
      !IsRouted() && (options_.has_prompt || is_node_chosen_by_user_);
  call = WithPlan(std::move(call),
                  uses_only_current_node ? std::vector{current_endpoint_} : EndpointsInOrder(),
                  timeout);
  if (is_node_chosen_by_user_) call.plan.then_try_all_endpoints = false;
  call.stale_if_error = options_.stale_if_error;
  // Another program would ignore the staleness bound that this adds.
  if (!node_implementation_.is_third_party()) client::RequireEarlierWrites(&call);
  return call;
}

// --- Running a call ---

client::AttemptsResult Sender::Run(client::Call call) const {
  return caller_->Run(std::move(call)).attempts;
}

client::CallResult Sender::CallAtMember(client::Call call) const {
  std::vector<size_t> replica_endpoints;
  bool was_any_uncertain = false;
  while (true) {
    const size_t old_node_count = node_names().size();
    client::CallResult result = caller_->Run(call);
    client::AttemptsResult& attempts = result.attempts;
    attempts.is_outcome_uncertain = was_any_uncertain |= attempts.is_outcome_uncertain;
    // A repeated write gets a new id, so it could take effect twice.
    if (is_node_chosen_by_user_ || attempts.was_cancelled || (call.is_write && was_any_uncertain)) {
      return result;
    }
    const auto* const error = ReplyAs<protocol::Error>(attempts);
    // Without `then_try_all_endpoints`, a call misses the further addresses to which a host name
    // resolves.
    const bool has_missed_endpoints =
        !replica_endpoints.empty() && !attempts.reply && node_names().size() > old_node_count;
    if (error != nullptr && error->code == protocol::ErrorCode::kNotSupported &&
        IsReadReplica(attempts.reply->endpoint)) {
      replica_endpoints.push_back(attempts.reply->endpoint);
    } else if (!has_missed_endpoints) {
      return result;
    }
    call.plan.then_try_all_endpoints = call.plan.is_routed = false;
    call.plan.endpoints = EndpointsInOrder();
    for (const size_t replica : replica_endpoints) call.plan.endpoints.Remove(replica);
    if (call.plan.endpoints.empty() || caller_->Now() >= call.plan.deadline) return result;
  }
}

bool Sender::IsReadReplica(size_t endpoint) const {
  if (!caller_->is_remote()) return false;
  const client::AttemptsResult attempts = Run(MakeStatusCall(endpoint, *caller_, options_.timeout));
  const auto* status = ReplyAs<protocol::StatusOk>(attempts);
  return status != nullptr && status->role == protocol::Role::kReplica;
}

void Sender::AwaitClusterChoice() const {
  if (!IsRouted() || !caller_->routing()->MustDelayCall(/*awaits_cluster=*/true)) return;
  client::Call call = MakePlannedCall(R"({"type": "status"})");
  call.awaits_cluster = true;
  caller_->Run(std::move(call));
}

}  // namespace tidemark::cli
