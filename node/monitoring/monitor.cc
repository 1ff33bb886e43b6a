#include "node/monitoring/monitor.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/process/names.h"
#include "common/text/one_line.h"
#include "node/monitoring/metrics.h"
#include "node/monitoring/probes.h"
#include "node/net/clients/request_counts.h"
#include "node/net/http/problem.h"
#include "node/net/http/translation.h"

namespace tidemark::monitoring {
namespace {

// However many live pages are open, their polls trigger metrics requests to the members at most
// this often.
constexpr Duration kBetweenAsks = Duration::Millis(250);
// An open live page polls every second. If there is no poll for this long, the cached metrics are
// discarded.
constexpr Duration kMaxPause = Duration::Millis(5'000);

// Returns why this node does not yet have its intended role (voter or learner) in the committed
// configuration, or an empty string. During joint consensus, both member lists must give it that
// role, because each has its own quorum.
std::string WhyNotAMember(const server::Server& server) {
  const raft::Raft& raft = server.raft();
  const WantedMember* const wanted = server.machine().membership().Find(server.node_id());
  const raft::Configuration* const committed = raft.log().ConfigurationAt(raft.commit_index());
  if (wanted == nullptr || committed == nullptr)
    return Concat(server.node_id(), " is not a member, or is being removed");
  const auto is_self = [&](const raft::ConfiguredMember& member) {
    return member.node == raft.self() && member.role == wanted->role;
  };
  if (std::ranges::any_of(committed->members, is_self) &&
      (!committed->former || std::ranges::any_of(committed->former->members, is_self))) {
    return "";
  }
  return Concat(server.node_id(), " is not a ",
                wanted->role == MemberRole::kVoter ? "voter" : "learner", " yet: `",
                NameOf(Program::kClient), " members` shows what is pending");
}

void FinishProbe(const Parts* parts, Readiness wanted, protocol::Reply&& reply,
                 http::Exchange* exchange) {
  std::optional<protocol::Error> failure;
  if (auto* const error = std::get_if<protocol::Error>(&reply.body)) {
    // Fail at once, so as not to queue another task for a server that is already overloaded.
    if (error->reason == protocol::Reason::kOverloaded) return exchange->Fail({503, *error});
    http::SetStaleHeader(error->bounds, exchange);
    if (error->code != protocol::ErrorCode::kKeyMissing) failure = std::move(*error);
  } else if (const auto* const ok = std::get_if<protocol::RywReadOk>(&reply.body)) {
    http::SetStaleHeader(ok->bounds, exchange);
  }
  // Look up the leader and the membership only after the probe's read has finished, so that both
  // are at least as recent as that read.
  parts->core->Put([parts, wanted, failure, resume = exchange->Suspend()] {
    const server::Server& server = parts->node->server();
    resume(
        [failure, cluster = server.raft().cluster(), leader = server.raft().leader(),
         why = wanted == Readiness::kMember ? WhyNotAMember(server) : ""](http::Exchange* resumed) {
          SetClusterHeaders(cluster, leader, resumed);
          if (failure) return resumed->Fail({503, *failure});
          if (why.empty()) return RespondWith("ready", resumed);
          resumed->Fail({503, {.code = protocol::ErrorCode::kUnavailable, .text = why}});
        });
  });
}

// Serves /readyz by issuing a real read that this node must serve itself, so the result agrees with
// what clients get.
void ServeReadiness(const Parts* parts, http::Exchange* exchange, Readiness wanted) {
  // Use at least 1 ms: with a staleness bound of zero, the read would wait for a leader until the
  // request timeout.
  const Duration bound = std::max(exchange->site().max_staleness, Duration::Millis(1));
  protocol::RywReadRequest read{
      .key = std::string(net::kProbedKey),
      .prefer_follower = true,
      .bounds = {bound, protocol::IfBehind::kWait, exchange->site().stale_if_error}};
  if (wanted == Readiness::kMember) read.bounds.stale_if_error.reset();
  exchange->Ask({.body = std::move(read)}, std::bind_front(FinishProbe, parts, wanted));
}

}  // namespace

Monitor::Monitor(Parts parts)
    : parts_(std::move(parts)),
      started_at_(net::Now()),
      replicas_({.other_members = [this] { return OtherMembers(); },
                 .own_reports = [this] { return parts_.node->server().replicas(net::Now()); },
                 .send_note = std::bind_front(&Monitor::SendNote, this),
                 .run_after = std::bind_front(&Monitor::RunAfter, this)}) {}

void Monitor::AddRoutes(std::vector<http::Route>* routes) {
  const auto metrics = [this] { return MetricsOfCore(Exposition::Form::kFull); };
  const auto page = [this](http::Exchange* exchange) { ServeCluster(exchange); };
  const auto reports = [this](OnReports done) { replicas_.Collect(std::move(done)); };
  const auto readiness = std::bind_front(ServeReadiness, &parts_);
  AddProbeRoutes(
      {parts_.core, parts_.security, parts_.directory, readiness, metrics, page, reports}, routes);
}

// Serves /live.json from the cached metrics, so a distant or silent member causes no delay.
void Monitor::ServeCluster(http::Exchange* exchange) {
  parts_.core->Put([this, resume = exchange->Suspend()] {
    const Time now = net::Now();
    // Use this node's metrics from the previous poll, so that they are as old as the peers'.
    // Fresher ones could show a follower ahead of its leader.
    const std::string own = now > asked_at_ + kMaxPause ? "" : own_;
    AskMembers(now);
    resume([json = ClusterJson(now, own.empty() ? own_ : own)](http::Exchange* resumed) {
      resumed->Respond(200, http::kJson, json);
    });
  });
}

std::string Monitor::MetricsOfCore(Exposition::Form form) const {
  const Time now = net::Now();
  Exposition out(form);
  ExposeUptime(now - started_at_, &out);
  ExposeServer(parts_.node->server(), now, &out);
  parts_.observer->Expose(now, &out);
  ExposeLongestStep(*parts_.longest_step_cpu, &out);
  ExposeClients(*parts_.clients, &out);
  ExposeSecurity(*parts_.security, &out);
  return out.Take();
}

std::vector<NodeId> Monitor::OtherMembers() const {
  const Membership& wanted = parts_.node->server().machine().membership();
  std::vector<NodeId> members;
  for (const NodeId& peer : parts_.node->server().raft().peer_ids()) {
    // Skip nodes that --cluster names but that have left the cluster.
    if (wanted.members.empty() || wanted.Find(peer) != nullptr) members.push_back(peer);
  }
  return members;
}

void Monitor::SendNote(const NodeId& peer, std::string note) const {
  parts_.peers->SendNote(parts_.node->server().raft().HeaderFor(peer), std::move(note));
}

void Monitor::RunAfter(Duration delay, net::Task task) const {
  parts_.clients->RunAfter(delay,
                           [core = parts_.core, task = std::move(task)] { core->Put(task); });
}

void Monitor::AskMembers(Time now) {
  if (now < asked_at_ + kBetweenAsks) return;
  if (now > std::exchange(asked_at_, now) + kMaxPause) heard_.clear();
  std::map<NodeId, Heard> members;
  for (const NodeId& peer : OtherMembers()) {
    Heard& heard = members[peer] = std::move(heard_[peer]);
    heard.asked_at = std::min(heard.asked_at, now);
    SendNote(peer, "");
  }
  heard_ = std::move(members);
  own_ = MetricsOfCore(Exposition::Form::kTerse);
}

void Monitor::HandleNote(const NodeId& peer, const std::string& note) {
  if (!parts_.node->server().raft().IsPeer(peer) || replicas_.HandleNote(peer, note)) return;
  if (note.empty()) {
    SendNote(peer, Concat(MetricsOfCore(Exposition::Form::kTerse), kOffersReports));
  } else if (const auto asked = heard_.find(peer); asked != heard_.end()) {
    asked->second = {.metrics = ManyLines(note)};
  }
}

std::string Monitor::ClusterJson(Time now, const std::string& own) const {
  const NodeId& self = parts_.node->server().node_id();
  std::map<NodeId, Heard> all = heard_;
  all[self] = {.metrics = own};
  std::string json = Concat(R"({"node": )", JsonString(self), R"(, "members": [)");
  const raft::Configuration* const configuration =
      parts_.node->server().raft().log().configuration();
  std::string_view before;
  for (const auto& [node, heard] : all) {
    // A member's silence includes the time for which it has been disconnected, because it may have
    // been down since before the page was opened.
    const Duration silent = std::max(now - std::min(heard.asked_at, now),
                                     parts_.peers->links().DisconnectedFor(now, node));
    const raft::ConfiguredMember* const member =
        configuration != nullptr ? configuration->Find(node) : nullptr;
    const bool votes = member != nullptr && member->votes();
    ConcatTo(&json, std::exchange(before, ", "), R"({"node": )", JsonString(node),
             R"(, "silent_ms": )", silent.ToMillis(), R"(, "metrics": )", JsonString(heard.metrics),
             R"(, "voter": )", votes ? "true" : "false", "}");
  }
  return json + "]}\n";
}

}  // namespace tidemark::monitoring
