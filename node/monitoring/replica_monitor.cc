#include "node/monitoring/replica_monitor.h"

#include <memory>
#include <optional>
#include <string>

#include "common/base/concat.h"
#include "common/net/clock.h"
#include "common/text/one_line.h"
#include "node/memory/memory_guard.h"
#include "node/monitoring/metrics.h"
#include "node/monitoring/probes.h"
#include "node/net/http/problem.h"
#include "node/net/http/translation.h"

namespace tidemark::monitoring {
namespace {

// Writes the metric for how much data the replica's memory safely holds, assuming one copy of the
// data.
void ExposeCapacity(const replica::LocalCopy& copy, uint64_t ideal_capacity, Exposition* out) {
  out->BeginMetric("tidemark_data_capacity_bytes",
                   "The data that this replica's memory safely holds.")
      .AddSample(net::CapacityForInPlaceLoad(ideal_capacity / 2, copy.data_bytes(),
                                             copy.data().memory_use()));
}

void ExposeReplica(const ReplicaComponents& components, Time now, Exposition* out) {
  const replica::LocalCopy* const copy = components.replica->copy();
  const protocol::Session position = copy != nullptr ? *copy->position() : protocol::Session();
  const replica::Statistics stats = components.replica->statistics(now);
  ExposeInfo(components.name, ClusterId(position.cluster), out);
  out->BeginMetric("tidemark_role", "1 for the role of this process.")
      .AddSample(1, {{"role", "replica"}});
  out->BeginMetric("tidemark_applied_index", "The last entry that reads from the copy see.")
      .AddSample(position.index);
  if (copy != nullptr) ExposeKeys(*copy, out);
  if (copy != nullptr && components.data_capacity) {
    ExposeCapacity(*copy, components.data_capacity(), out);
  }
  out->BeginMetric("tidemark_replica_has_copy", "1 if there is a complete copy.")
      .AddSample(copy != nullptr);
  out->BeginMetric("tidemark_replica_loading", "1 while a copy is loaded.")
      .AddSample(stats.is_loading);
  out->BeginMetric("tidemark_replica_loads_total",
                   "Loads of a whole copy. All but the first are reloads.")
      .AddSample(stats.completed_loads);
  out->BeginMetric("tidemark_replica_upstream", "1 for the upstream that feeds this replica.");
  if (!stats.upstream.empty()) out->AddSample(1, {{"upstream", stats.upstream}});
  out->BeginMetric("tidemark_replica_upstream_changes_total", "How often an upstream was left.")
      .AddSample(stats.upstream_changes);
  out->BeginMetric("tidemark_replica_lag_entries",
                   "The entries that the upstream last had beyond the copy, if there is one.");
  if (copy != nullptr) out->AddSample(stats.lag_entries);
  out->BeginMetric("tidemark_replica_age_seconds",
                   "How old the copy is at most, if that is known.");
  if (stats.age) out->AddSample(*stats.age);
  out->BeginMetric("tidemark_replica_forwards_total",
                   "The requests that were sent on to an upstream.");
  out->AddSample(stats.forwarded_reads, {{"kind", "read"}});
  out->AddSample(stats.forwarded_writes, {{"kind", "write"}});
  out->BeginMetric("tidemark_replica_forwarded_reads_total", "The forwarded reads, by the reason.");
  for (size_t i = 0; i < stats.forwards_by_reason.size(); ++i) {
    out->AddSample(stats.forwards_by_reason[i],
                   {{"reason", replica::NameOf(static_cast<replica::ForwardReason>(i))}});
  }
  ExposeReads(stats.reads, out);
  ExposeLink(components.replica->link_status(), out);
  components.step_histogram->Expose("tidemark_step_seconds",
                                    "The time of a step, for which all reads wait.", out);
  ExposeLongestStep(*components.longest_step_cpu, out);
  out->BeginMetric("tidemark_open_requests", "Requests that wait for their answer.")
      .AddSample(stats.pending_requests);
  out->BeginMetric("tidemark_subscribers", "The read replicas that are fed from here.")
      .AddSample(stats.subscriber_count);
}

std::string ReplicaMetrics(const ReplicaComponents& components, Time started_at,
                           Exposition::Form form) {
  const Time now = net::Now();
  Exposition out(form);
  ExposeUptime(now - started_at, &out);
  ExposeReplica(components, now, &out);
  ExposeClients(*components.client_port, &out);
  ExposeSecurity(*components.security, &out);
  return out.TakeText();
}

protocol::ReadBounds DefaultBounds(const http::HttpConfig& http_config) {
  return {.max_staleness = http_config.max_staleness, .stale_if_error = http_config.stale_if_error};
}

// Serves a replica's /readyz from its local state. The probe is not forwarded upstream, where it
// would succeed even if the replica can serve no reads itself.
void ServeReplicaReadiness(const ReplicaComponents& components, http::Exchange* exchange,
                           ReadinessKind kind) {
  protocol::ReadBounds bounds = DefaultBounds(exchange->http_config());
  if (kind == ReadinessKind::kIsMember) bounds.stale_if_error.reset();
  components.core_mailbox->Put(
      [replica = components.replica, bounds, resume = exchange->Suspend()] {
        const Time now = net::Now();
        const std::optional<std::string> reason = replica->NotReadyReason(bounds, now);
        protocol::ReadBounds staleness;
        if (!reason && replica->NotReadyReason({.max_staleness = bounds.max_staleness}, now)) {
          staleness.stale = protocol::Staleness{replica->statistics(now).age};
        }
        const replica::LocalCopy* const copy = replica->copy();
        const ClusterId cluster(copy != nullptr ? copy->position()->cluster : 0);
        resume([reason, staleness, cluster, leader = replica->leader()](http::Exchange* resumed) {
          SetClusterHeaders(cluster, leader, resumed);
          http::SetStaleHeader(staleness, resumed);
          resumed->headers()->append("Tidemark-Replica: true\r\n");
          if (!reason) return RespondHealthy("ready", resumed);
          resumed->Fail({503,
                         {.code = protocol::ErrorCode::kUnavailable,
                          .text = *reason,
                          .reason = protocol::Reason::kStale}});
        });
      });
}

// Serves a replica's /live.json. The replica is listed as the only member, because it has no data
// about the others.
void ServeReplicaPage(const ReplicaComponents& components, Time started_at,
                      http::Exchange* exchange) {
  const protocol::ReadBounds bounds = DefaultBounds(exchange->http_config());
  components.core_mailbox->Put([components, started_at, bounds, resume = exchange->Suspend()] {
    const std::string name = JsonString(components.name);
    const std::string reason = components.replica->NotReadyReason(bounds, net::Now()).value_or("");
    const std::string metrics = ReplicaMetrics(components, started_at, Exposition::Form::kTerse);
    resume([json = Concat(R"({"node": )", name, R"(, "members": [{"node": )", name,
                          R"(, "silent_ms": 0, "metrics": )", JsonString(metrics),
                          R"(, "voter": false, "not_ready": )", JsonString(OneLine(reason, 1'000)),
                          "}]}\n")](http::Exchange* resumed) {
      resumed->Respond(200, http::kJsonContentType, json);
    });
  });
}

void ServeLazyReport(const ReplicaComponents& components, bool should_clear,
                     http::Exchange* exchange) {
  components.core_mailbox->Put([components, should_clear, resume = exchange->Suspend()] {
    resume([text = components.lazy_report->ToText(components.name)](http::Exchange* resumed) {
      resumed->Respond(200, "text/plain; charset=utf-8", text);
    });
    if (should_clear) *components.lazy_report = {};
  });
}

}  // namespace

void AddReplicaRoutes(const ReplicaComponents& components, std::vector<http::Route>* routes) {
  const auto serve_readiness = [components](http::Exchange* exchange, ReadinessKind kind) {
    ServeReplicaReadiness(components, exchange, kind);
  };
  const Time started_at = net::Now();
  const auto core_metrics = [components, started_at] {
    return ReplicaMetrics(components, started_at, Exposition::Form::kFull);
  };
  const auto serve_page_data = [components, started_at](http::Exchange* exchange) {
    ServeReplicaPage(components, started_at, exchange);
  };
  const auto collect_reports = [replica = components.replica](const ReportsCallback& done) {
    done(std::make_shared<CollectedReports>(
        CollectedReports{.reports = replica->replica_reports(net::Now())}));
  };
  AddProbeRoutes({components.core_mailbox, components.security, "", serve_readiness, core_metrics,
                  serve_page_data, collect_reports},
                 routes);
  if (components.lazy_report == nullptr) return;
  for (const std::string_view method : {"GET", "DELETE"}) {
    const auto serve = [components, should_clear = method == "DELETE"](http::Exchange* exchange) {
      ServeLazyReport(components, should_clear, exchange);
    };
    routes->push_back({method, "/lazy-report", net::Access::kAdmin, {}, serve});
  }
}

}  // namespace tidemark::monitoring
