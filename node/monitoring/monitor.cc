#include "node/monitoring/monitor.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "common/net/clock.h"
#include "common/text/one_line.h"
#include "node/monitoring/metrics.h"
#include "node/monitoring/page_files.h"
#include "node/net/clients/request_counts.h"
#include "node/net/http/problem.h"

namespace tidemark::monitoring {
namespace {

// However many pages are open.
constexpr Duration kBetweenAsks = Duration::Millis(250);
// A page asks each second. What was heard before such a pause is not shown.
constexpr Duration kMaxPause = Duration::Millis(5'000);

std::string JsonString(std::string_view text) {
  std::string quoted;
  json::AppendQuoted(text, &quoted);
  return quoted;
}

void RespondWith(std::string_view status, http::Exchange* exchange) {
  exchange->Respond(200, http::kJson,
                    Concat(R"({"status": ")", status, R"(", "node": )",
                           JsonString(exchange->site().node), "}\n"));
}

void FinishProbe(protocol::Reply&& reply, http::Exchange* exchange) {
  auto* const error = std::get_if<protocol::Error>(&reply.body);
  if (error == nullptr || error->code == protocol::ErrorCode::kKeyMissing) {
    return RespondWith("ready", exchange);
  }
  exchange->Fail({503, std::move(*error)});
}

// The probe is a read that this node has to serve itself, so no rule of its own can disagree with
// what clients get.
void ServeReadiness(http::Exchange* exchange) {
  // With a bound of zero it would wait for a leader for as long as any request may take.
  const Duration bound = std::max(exchange->site().max_staleness, Duration::Millis(1));
  protocol::RywReadRequest read{
      .key = std::string(net::kProbedKey),
      .prefer_follower = true,
      .bounds = {bound, protocol::IfBehind::kWait, exchange->site().stale_if_error}};
  exchange->Ask({.body = std::move(read)}, [](protocol::Reply&& reply, http::Exchange* answered) {
    const auto* const error = std::get_if<protocol::Error>(&reply.body);
    if (error == nullptr || error->reason != protocol::Reason::kLevelTooLow) {
      return FinishProbe(std::move(reply), answered);
    }
    // Until all members are upgraded, the reads of HTTP are linearizable.
    answered->Ask({.body = protocol::ReadRequest{std::string(net::kProbedKey)}}, FinishProbe);
  });
}

http::Route FileRoute(std::string_view path, std::string_view type, std::string_view text) {
  return {"GET", path, net::Access::kNone, {}, [type, text](http::Exchange* exchange) {
            exchange->headers()->append(
                "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
                "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
                "frame-ancestors 'none'\r\n");
            exchange->Respond(200, type, text);
          }};
}

}  // namespace

Monitor::Monitor(Parts parts) : parts_(std::move(parts)), started_at_(net::Now()) {}

void Monitor::AddRoutes(std::vector<http::Route>* routes) {
  using net::Access;
  const auto liveness = [this](http::Exchange* one) { ServeLiveness(one); };
  const auto metrics = [this](http::Exchange* one) { ServeMetrics(one); };
  constexpr http::RouteTraits kLiveness{.any_host = true, .for_monitoring = true};
  // A node that accepts no further client is not ready for one.
  constexpr http::RouteTraits kReadiness{.any_host = true};
  routes->insert(
      routes->end(),
      {{"GET", "/livez", Access::kNone, {}, liveness, kLiveness},
       {"GET", "/readyz", Access::kNone, {}, ServeReadiness, kReadiness},
       // haproxy probes with OPTIONS unless it is given a method, and at / unless it is given a
       // path.
       {"OPTIONS", "/livez", Access::kNone, {}, liveness, kLiveness},
       {"OPTIONS", "/readyz", Access::kNone, {}, ServeReadiness, kReadiness},
       {"OPTIONS", "/", Access::kNone, {}, ServeReadiness, kReadiness},
       {"GET", "/metrics", Access::kRead, {}, metrics, {.for_monitoring = true}},
       {"GET", "/live.json", Access::kRead, {}, [this](http::Exchange* one) { ServeCluster(one); }},
       FileRoute("/", "text/html; charset=utf-8", kLiveHtml),
       FileRoute("/live.css", "text/css; charset=utf-8", kLiveCss),
       FileRoute("/live.js", "text/javascript; charset=utf-8", kLiveJs)});
}

// The answer shows that the core makes steps.
void Monitor::ServeLiveness(http::Exchange* exchange) const {
  parts_.core->Put([resume = exchange->Suspend()] {
    resume([](http::Exchange* resumed) { RespondWith("alive", resumed); });
  });
}

void Monitor::ServeMetrics(http::Exchange* exchange) const {
  parts_.core->Put([this, resume = exchange->Suspend()] {
    resume([this, core = MetricsOfCore(Exposition::Form::kFull)](http::Exchange* resumed) {
      Exposition machine(Exposition::Form::kFull);
      ExposeMachine(parts_.directory, *parts_.security, &machine);
      resumed->Respond(200, "text/plain; version=0.0.4; charset=utf-8", core + machine.Take());
    });
  });
}

// It answers with what it has, so a distant or silent member delays nothing.
void Monitor::ServeCluster(http::Exchange* exchange) {
  parts_.core->Put([this, resume = exchange->Suspend()] {
    const Time now = net::Now();
    // Newer figures of its own would show a follower ahead of its leader.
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
  out.Metric("tidemark_uptime_seconds", "The time since the start.").Add(now - started_at_);
  ExposeServer(parts_.node->server(), now, &out);
  parts_.observer->Expose(now, &out);
  ExposeClients(*parts_.clients, &out);
  out.Metric("tidemark_reload_failed", "1 while a file of certificates or tokens is unusable.")
      .Add(parts_.security->reload_failed());
  return out.Take();
}

void Monitor::AskMembers(Time now) {
  if (now < asked_at_ + kBetweenAsks) return;
  if (now > std::exchange(asked_at_, now) + kMaxPause) heard_.clear();
  const raft::Raft& raft = parts_.node->server().raft();
  std::map<NodeId, Heard> members;
  for (const NodeId& peer : raft.peer_ids()) {
    // --cluster may name nodes that have left since.
    const Membership& wanted = parts_.node->server().machine().membership();
    if (!wanted.members.empty() && wanted.Find(peer) == nullptr) continue;
    Heard& heard = members[peer] = std::move(heard_[peer]);
    heard.asked_at = std::min(heard.asked_at, now);
    parts_.peers->SendNote(raft.HeaderFor(peer), "");
  }
  heard_ = std::move(members);
  own_ = MetricsOfCore(Exposition::Form::kTerse);
}

void Monitor::HandleNote(const NodeId& peer, const std::string& note) {
  const raft::Raft& raft = parts_.node->server().raft();
  if (note.empty() && raft.IsPeer(peer)) {
    parts_.peers->SendNote(raft.HeaderFor(peer), MetricsOfCore(Exposition::Form::kTerse));
  } else if (const auto asked = heard_.find(peer); !note.empty() && asked != heard_.end()) {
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
    const Duration silent = now - std::min(heard.asked_at, now);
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
