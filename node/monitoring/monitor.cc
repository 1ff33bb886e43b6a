#include "node/monitoring/monitor.h"

#include <algorithm>
#include <ctime>
#include <functional>
#include <map>
#include <optional>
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
#include "protocol/health/health.h"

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
      view_{.self = parts_.node->server().node_id(), .started_at = net::Now()},
      self_check_({.why_no_read = [this] { return WhyNoRead(); },
                   .run_soon = [this](net::Task task) { parts_.core->Put(std::move(task)); },
                   .run_after = std::bind_front(&Monitor::RunAfter, this)}),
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
    if (now >= next_ask_at_) AskMembers(now);
    for (auto& [member, heard] : view_.members) {
      if (member != view_.self)
        heard.disconnected_for = parts_.peers->links().DisconnectedFor(now, member);
    }
    resume([json = LivePageJson(view_, now)](http::Exchange* resumed) {
      resumed->Respond(200, http::kJson, json);
    });
  });
}

std::string Monitor::MetricsOfCore(Exposition::Form form) const {
  const Time now = net::Now();
  Exposition out(form);
  ExposeUptime(now - view_.started_at, &out);
  ExposeServer(parts_.node->server(), now, &out);
  parts_.observer->Expose(now, &out);
  ExposeLongestStep(*parts_.longest_step_cpu, &out);
  ExposeClients(*parts_.clients, &out);
  ExposeSecurity(*parts_.security, &out);
  return out.Take();
}

std::vector<NodeId> Monitor::OtherMembers() const {
  const Membership& wanted = parts_.node->server().machine().membership();
  const raft::Configuration* const configuration =
      parts_.node->server().raft().log().configuration();
  std::vector<NodeId> members;
  for (const NodeId& peer : parts_.node->server().raft().peer_ids()) {
    // Skip nodes that --cluster names but that have left the cluster.
    if (wanted.members.empty() || wanted.Find(peer) != nullptr ||
        (configuration != nullptr && configuration->Find(peer) != nullptr)) {
      members.push_back(peer);
    }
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
  std::map<NodeId, Heard> earlier = std::exchange(view_.members, {});
  if (now > discard_at_) earlier.clear();
  next_ask_at_ = now + kBetweenAsks;
  discard_at_ = now + kMaxPause;
  for (const NodeId& peer : OtherMembers()) {
    Heard& heard = view_.members[peer] = std::move(earlier[peer]);
    heard.asked_at = std::min(heard.asked_at, now);
    SendNote(peer, "");
  }
  // This node's answer is shown at the next poll, like those of its peers. A fresher one could show
  // a follower ahead of its leader.
  Heard& own = view_.members[view_.self] = std::move(earlier[view_.self]);
  if (own.metrics.empty()) own.metrics = MetricsOfCore(Exposition::Form::kTerse);
  Answer([this](std::string note) { Hear(view_.self, std::move(note)); });
}

// Without a leader, a read would wait until its timeout, and delay a shutdown.
std::string Monitor::WhyNoRead() const {
  const server::Server& server = parts_.node->server();
  if (!server.fence_reason().empty()) return server.fence_reason();
  return server.raft().leader().empty() ? protocol::kKnowsNoLeader : "";
}

void Monitor::Answer(std::function<void(std::string)> done) {
  self_check_.Run([this, done = std::move(done)](CheckResult result) {
    if (auto* const status = std::get_if<protocol::StatusOk>(&result.status)) {
      status->certificates = parts_.security->CertificatesAt(std::time(nullptr));
    }
    done(Concat(MetricsOfCore(Exposition::Form::kTerse), EncodeCheck(result), kOffersReports));
  });
}

void Monitor::Hear(const NodeId& member, std::string note) {
  const auto asked = view_.members.find(member);
  if (asked == view_.members.end()) return;
  std::optional<CheckResult> check = TakeCheck(&note);
  asked->second = {.metrics = ManyLines(note), .check = std::move(check)};
}

void Monitor::HandleNote(const NodeId& peer, const std::string& note) {
  if (!parts_.node->server().raft().IsPeer(peer) || replicas_.HandleNote(peer, note)) return;
  if (!note.empty()) return Hear(peer, note);
  Answer([this, peer](std::string answer) { SendNote(peer, std::move(answer)); });
}

}  // namespace tidemark::monitoring
