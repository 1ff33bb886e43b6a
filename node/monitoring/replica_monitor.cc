#include "node/monitoring/replica_monitor.h"

#include <optional>
#include <string>

#include "common/net/clock.h"
#include "node/monitoring/metrics.h"
#include "node/monitoring/probes.h"
#include "node/net/http/problem.h"

namespace tidemark::monitoring {
namespace {

void ExposeReplica(const ReplicaParts& parts, Time now, Exposition* out) {
  const replica::Copy* const copy = parts.replica->copy();
  const protocol::Session position = copy != nullptr ? *copy->position() : protocol::Session();
  const replica::Statistics all = parts.replica->statistics(now);
  ExposeInfo(parts.name, ClusterId(position.cluster), out);
  out->Metric("tidemark_role", "1 for the role of this process.").Add(1, {{"role", "replica"}});
  out->Metric("tidemark_applied_index", "The last entry that reads from the copy see.")
      .Add(position.index);
  if (copy != nullptr) ExposeKeys(*copy, out);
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
  ExposeReads(all.reads, out);
  out->Metric("tidemark_open_requests", "Requests that wait for their answer.")
      .Add(all.open_requests);
  out->Metric("tidemark_subscribers", "The read replicas that are fed from here.")
      .Add(all.subscribers);
}

// The probe is never forwarded. Otherwise a replica that only passes requests on would be ready.
void ServeReplicaReadiness(const ReplicaParts& parts, http::Exchange* exchange) {
  const http::Site& site = exchange->site();
  const protocol::ReadBounds bounds{.max_staleness = site.max_staleness,
                                    .stale_if_error = site.stale_if_error};
  parts.core->Put([replica = parts.replica, bounds, resume = exchange->Suspend()] {
    resume([why = replica->WhyNotReady(bounds, net::Now())](http::Exchange* resumed) {
      if (!why) return RespondWith("ready", resumed);
      resumed->Fail({503,
                     {.code = protocol::ErrorCode::kUnavailable,
                      .text = *why,
                      .reason = protocol::Reason::kStale}});
    });
  });
}

}  // namespace

void AddReplicaRoutes(const ReplicaParts& parts, std::vector<http::Route>* routes) {
  const auto readiness = [parts](http::Exchange* exchange) {
    ServeReplicaReadiness(parts, exchange);
  };
  const auto metrics = [parts, started_at = net::Now()] {
    const Time now = net::Now();
    Exposition out(Exposition::Form::kFull);
    ExposeUptime(now - started_at, &out);
    ExposeReplica(parts, now, &out);
    ExposeClients(*parts.clients, &out);
    ExposeSecurity(*parts.security, &out);
    return out.Take();
  };
  AddProbeRoutes({parts.core, parts.security, "", readiness, metrics}, routes);
}

}  // namespace tidemark::monitoring
