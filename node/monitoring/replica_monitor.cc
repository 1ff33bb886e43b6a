#include "node/monitoring/replica_monitor.h"

#include <memory>
#include <optional>
#include <string>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/text/one_line.h"
#include "node/monitoring/metrics.h"
#include "node/monitoring/probes.h"
#include "node/net/http/problem.h"
#include "node/net/http/translation.h"
#include "node/net/memory/memory_guard.h"

namespace tidemark::monitoring {
namespace {

// Writes the metric for how much data the replica's memory safely holds, assuming one copy of the
// data.
void ExposeCapacity(const replica::Copy& copy, uint64_t best, Exposition* out) {
  out->Metric("tidemark_data_capacity_bytes", "The data that this replica's memory safely holds.")
      .Add(net::CapacityInPlace(best / 2, copy.data_bytes(), copy.data().memory()));
}

void ExposeReplica(const ReplicaParts& parts, Time now, Exposition* out) {
  const replica::Copy* const copy = parts.replica->copy();
  const protocol::Session position = copy != nullptr ? *copy->position() : protocol::Session();
  const replica::Statistics all = parts.replica->statistics(now);
  ExposeInfo(parts.name, ClusterId(position.cluster), out);
  out->Metric("tidemark_role", "1 for the role of this process.").Add(1, {{"role", "replica"}});
  out->Metric("tidemark_applied_index", "The last entry that reads from the copy see.")
      .Add(position.index);
  if (copy != nullptr) ExposeKeys(*copy, out);
  if (copy != nullptr && parts.data_capacity) ExposeCapacity(*copy, parts.data_capacity(), out);
  out->Metric("tidemark_replica_has_copy", "1 if there is a complete copy.").Add(copy != nullptr);
  out->Metric("tidemark_replica_loading", "1 while a copy is loaded.").Add(all.loading);
  out->Metric("tidemark_replica_loads_total",
              "Loads of a whole copy. All but the first are reloads.")
      .Add(all.loads);
  out->Metric("tidemark_replica_upstream", "1 for the upstream that feeds this replica.");
  if (!all.upstream.empty()) out->Add(1, {{"upstream", all.upstream}});
  out->Metric("tidemark_replica_upstream_changes_total", "How often an upstream was left.")
      .Add(all.upstream_changes);
  out->Metric("tidemark_replica_lag_entries",
              "The entries that the upstream last had beyond the copy.")
      .Add(all.lag);
  out->Metric("tidemark_replica_age_seconds", "How old the copy is at most, if that is known.");
  if (all.age) out->Add(*all.age);
  out->Metric("tidemark_replica_forwards_total", "The requests that were sent on to an upstream.");
  out->Add(all.forwarded_reads, {{"kind", "read"}});
  out->Add(all.forwarded_writes, {{"kind", "write"}});
  out->Metric("tidemark_replica_forwarded_reads_total", "The forwarded reads, by the reason.");
  for (size_t i = 0; i < all.forward_reasons.size(); ++i) {
    out->Add(all.forward_reasons[i],
             {{"reason", replica::NameOf(static_cast<replica::ForwardReason>(i))}});
  }
  ExposeReads(all.reads, out);
  ExposeLink(parts.replica->link_status(), out);
  parts.steps->Expose("tidemark_step_seconds", "The time of a step, for which all reads wait.",
                      out);
  ExposeLongestStep(*parts.longest_step_cpu, out);
  out->Metric("tidemark_open_requests", "Requests that wait for their answer.")
      .Add(all.open_requests);
  out->Metric("tidemark_subscribers", "The read replicas that are fed from here.")
      .Add(all.subscribers);
}

std::string MetricsOfReplica(const ReplicaParts& parts, Time started_at, Exposition::Form form) {
  const Time now = net::Now();
  Exposition out(form);
  ExposeUptime(now - started_at, &out);
  ExposeReplica(parts, now, &out);
  ExposeClients(*parts.clients, &out);
  ExposeSecurity(*parts.security, &out);
  return out.Take();
}

protocol::ReadBounds DefaultBounds(const http::Site& site) {
  return {.max_staleness = site.max_staleness, .stale_if_error = site.stale_if_error};
}

// Serves a replica's /readyz from its local state. The probe is not forwarded upstream, where it
// would succeed even if the replica can serve no reads itself.
void ServeReplicaReadiness(const ReplicaParts& parts, http::Exchange* exchange, Readiness wanted) {
  protocol::ReadBounds bounds = DefaultBounds(exchange->site());
  if (wanted == Readiness::kMember) bounds.stale_if_error.reset();
  parts.core->Put([replica = parts.replica, bounds, resume = exchange->Suspend()] {
    const Time now = net::Now();
    const std::optional<std::string> why = replica->WhyNotReady(bounds, now);
    protocol::ReadBounds mark;
    if (!why && replica->WhyNotReady({.max_staleness = bounds.max_staleness}, now)) {
      mark.stale = protocol::Staleness{replica->statistics(now).age};
    }
    const replica::Copy* const copy = replica->copy();
    const ClusterId cluster(copy != nullptr ? copy->position()->cluster : 0);
    resume([why, mark, cluster, leader = replica->leader()](http::Exchange* resumed) {
      SetClusterHeaders(cluster, leader, resumed);
      http::SetStaleHeader(mark, resumed);
      resumed->headers()->append("Tidemark-Replica: true\r\n");
      if (!why) return RespondWith("ready", resumed);
      resumed->Fail({503,
                     {.code = protocol::ErrorCode::kUnavailable,
                      .text = *why,
                      .reason = protocol::Reason::kStale}});
    });
  });
}

// Serves a replica's /live.json. The replica is listed as the only member, because it has no data
// about the others.
void ServeReplicaPage(const ReplicaParts& parts, Time started_at, http::Exchange* exchange) {
  const protocol::ReadBounds bounds = DefaultBounds(exchange->site());
  parts.core->Put([parts, started_at, bounds, resume = exchange->Suspend()] {
    const std::string name = JsonString(parts.name);
    const std::string why = parts.replica->WhyNotReady(bounds, net::Now()).value_or("");
    const std::string metrics = MetricsOfReplica(parts, started_at, Exposition::Form::kTerse);
    resume([json = Concat(R"({"node": )", name, R"(, "members": [{"node": )", name,
                          R"(, "silent_ms": 0, "metrics": )", JsonString(metrics),
                          R"(, "voter": false, "not_ready": )", JsonString(OneLine(why, 1'000)),
                          "}]}\n")](http::Exchange* resumed) {
      resumed->Respond(200, http::kJson, json);
    });
  });
}

void ServeLazyReport(const ReplicaParts& parts, bool clears, http::Exchange* exchange) {
  parts.core->Put([parts, clears, resume = exchange->Suspend()] {
    resume([text = parts.lazy_report->ToText(parts.name)](http::Exchange* resumed) {
      resumed->Respond(200, "text/plain; charset=utf-8", text);
    });
    if (clears) *parts.lazy_report = {};
  });
}

}  // namespace

void AddReplicaRoutes(const ReplicaParts& parts, std::vector<http::Route>* routes) {
  const auto readiness = [parts](http::Exchange* exchange, Readiness wanted) {
    ServeReplicaReadiness(parts, exchange, wanted);
  };
  const Time started_at = net::Now();
  const auto metrics = [parts, started_at] {
    return MetricsOfReplica(parts, started_at, Exposition::Form::kFull);
  };
  const auto page = [parts, started_at](http::Exchange* exchange) {
    ServeReplicaPage(parts, started_at, exchange);
  };
  const auto reports = [replica = parts.replica](const OnReports& done) {
    done(std::make_shared<CollectedReports>(
        CollectedReports{.reports = replica->replicas(net::Now())}));
  };
  AddProbeRoutes({parts.core, parts.security, "", readiness, metrics, page, reports}, routes);
  if (parts.lazy_report == nullptr) return;
  for (const std::string_view method : {"GET", "DELETE"}) {
    const auto serve = [parts, clears = method == "DELETE"](http::Exchange* exchange) {
      ServeLazyReport(parts, clears, exchange);
    };
    routes->push_back({method, "/lazy-report", net::Access::kAdmin, {}, serve});
  }
}

}  // namespace tidemark::monitoring
