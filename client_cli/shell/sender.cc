#include "client_cli/shell/sender.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "client/request_text.h"
#include "client_cli/shell/node_status.h"
#include "common/base/concat.h"

namespace tidemark::cli {

// Returns the reason for a switch of nodes. Some texts say "the previous node", since "using n2
// (failed)" would suggest that n2 has failed.
std::string_view WhyRouted(client::Router::Reason reason) {
  using Reason = client::Router::Reason;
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

// --- The node in use ---

size_t Sender::InUse() const { return IsRouted() ? caller_->routing()->router().home() : in_use_; }

// An interactive prompt uses the router only with --route nearest. Otherwise it stays at one node,
// so that the user can examine that node.
bool Sender::IsRouted() const {
  const client::Routing* const routing = caller_->routing();
  return routing != nullptr && !chosen_ && (!options_.has_prompt || routing->wants_nearest());
}

void Sender::Use(size_t endpoint) {
  in_use_ = endpoint;
  chosen_ = true;
}

void Sender::Prefer(size_t endpoint) {
  if (!chosen_) in_use_ = endpoint;
}

std::string Sender::MoveOn() {
  if (cluster_->Runs(in_use())) return "";
  const std::optional<size_t> other = AnotherThatRuns(in_use_);
  if (!other) return Concat("; no node is running: `restart ", in_use(), "`");
  in_use_ = *other;
  return Concat("; using ", in_use(), " now");
}

std::string Sender::FollowRouter() {
  const client::Routing* const routing = caller_->routing();
  if (!IsRouted() || !routing->wants_nearest()) return "";
  for (size_t i = 0; i < nodes().size(); ++i) {
    if (!routing->NodeAt(i).empty()) cluster_->SetName(i, routing->NodeAt(i));
  }
  const client::Router::Reason reason = routing->router().reason();
  const bool has_moved = std::exchange(told_home_, InUse()) != InUse();
  if (!has_moved || reason == client::Router::Reason::kNearest) return "";
  return Concat("now using ", in_use(), " (", WhyRouted(reason), ")");
}

std::string Sender::WhatToDo() const {
  std::string text;
  if (!cluster_->Runs(in_use())) ConcatTo(&text, "; `restart ", in_use(), "` brings it back");
  const std::optional<size_t> other = AnotherThatRuns(InUse());
  if (other && !options_.one_command) {
    ConcatTo(&text, text.empty() ? "; " : ", ", "`use ", nodes()[*other],
             "` continues with another node");
  }
  return text;
}

std::optional<size_t> Sender::AnotherThatRuns(size_t endpoint) const {
  for (const size_t other : EndpointsFrom(endpoint)) {
    if (other != endpoint && cluster_->Runs(nodes()[other])) return other;
  }
  return std::nullopt;
}

// --- Planning a call ---

std::vector<size_t> Sender::EndpointsFrom(size_t endpoint) const {
  std::vector<size_t> endpoints(nodes().size());
  std::iota(endpoints.begin(), endpoints.end(), size_t{0});
  std::rotate(endpoints.begin(), endpoints.begin() + static_cast<ptrdiff_t>(endpoint),
              endpoints.end());
  return endpoints;
}

client::Call Sender::CallFor(std::string body) const {
  return CallFor(std::move(body), Endpoints(), timeout());
}

client::Call Sender::CallFor(std::string body, std::vector<size_t> endpoints,
                             Duration timeout) const {
  client::Call call;
  call.body = std::move(body);
  return Planned(std::move(call), std::move(endpoints), timeout);
}

client::Call Sender::Planned(client::Call call, std::vector<size_t> endpoints,
                             Duration timeout) const {
  const bool is_routed = IsRouted() && endpoints == Endpoints();
  call.plan = caller_->PlanFor(std::move(endpoints), timeout);
  call.plan.is_routed = is_routed;
  call.plan.then_all = call.plan.endpoints.size() == nodes().size();
  return call;
}

client::Call Sender::PlannedRead(client::Call call) const {
  return PlannedRead(std::move(call), timeout());
}

client::Call Sender::PlannedRead(client::Call call, Duration timeout) const {
  const bool stays = !IsRouted() && (options_.has_prompt || chosen_);
  call = Planned(std::move(call), stays ? std::vector{in_use_} : Endpoints(), timeout);
  if (chosen_) call.plan.then_all = false;
  call.stale_if_error = options_.stale_if_error;
  // A local cluster has no earlier writes, or Startup has caught up with them.
  if (options_.mode == Mode::kRemote) client::SeeEarlierWrites(&call);
  return call;
}

// --- Running a call ---

client::AttemptsResult Sender::Run(client::Call call) const {
  return caller_->Run(std::move(call)).attempts;
}

client::CallResult Sender::CallAtMember(client::Call call) const {
  std::vector<size_t> replicas;
  bool uncertain = false;
  while (true) {
    const size_t known = nodes().size();
    client::CallResult result = caller_->Run(call);
    client::AttemptsResult& attempts = result.attempts;
    attempts.uncertain = uncertain |= attempts.uncertain;
    // A repeated write gets a new id, so it could take effect twice.
    if (chosen_ || attempts.cancelled || (call.is_write && uncertain)) return result;
    const auto* const error = ReplyAs<protocol::Error>(attempts);
    // Without `then_all`, a call misses the further addresses to which a host name resolves.
    const bool has_missed = !replicas.empty() && !attempts.reply && nodes().size() > known;
    if (error != nullptr && error->code == protocol::ErrorCode::kNotSupported &&
        IsReadReplica(attempts.reply->endpoint)) {
      replicas.push_back(attempts.reply->endpoint);
    } else if (!has_missed) {
      return result;
    }
    call.plan.then_all = call.plan.is_routed = false;
    call.plan.endpoints = Endpoints();
    for (const size_t replica : replicas) std::erase(call.plan.endpoints, replica);
    if (call.plan.endpoints.empty() || caller_->Now() >= call.plan.deadline) return result;
  }
}

bool Sender::IsReadReplica(size_t endpoint) const {
  if (!caller_->is_remote()) return false;
  const client::AttemptsResult attempts = Run(StatusCall(endpoint, *caller_, options_.timeout));
  const auto* status = ReplyAs<protocol::StatusOk>(attempts);
  return status != nullptr && status->role == protocol::Role::kReplica;
}

void Sender::ChooseCluster() const {
  if (!IsRouted() || !caller_->routing()->Holds(/*awaits_cluster=*/true)) return;
  client::Call call = CallFor(R"({"type": "status"})");
  call.awaits_cluster = true;
  caller_->Run(std::move(call));
}

}  // namespace tidemark::cli
