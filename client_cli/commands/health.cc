#include "client_cli/commands/health.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/reply.h"
#include "client_cli/calls/cluster_prober.h"
#include "client_cli/calls/write_delivery.h"
#include "client_cli/output/health.h"
#include "client_cli/output/replicas.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

// Returns why the node did not serve the read, or an empty string if it did.
std::string ReadFailureReason(const client::AttemptsResult& attempts,
                              const client::EndpointNames& endpoint_names) {
  if (!attempts.reply) return client::DescribeProblems(attempts, endpoint_names);
  if (client::WasEvaluated(attempts.reply->decoded)) return "";
  return client::ErrorTextOf(attempts.reply->decoded);
}

bool IsDenied(const client::AttemptsResult& attempts) {
  if (!attempts.reply) return NoReplyReason(attempts) == "denied";
  const protocol::Error* const error = client::FindError(attempts.reply->decoded);
  return error != nullptr && error->reason == protocol::Reason::kAccessDenied;
}

std::string ReportsFailureReason(const client::AttemptsResult& attempts,
                                 const client::EndpointNames& endpoint_names) {
  if (!attempts.reply) return client::DescribeProblems(attempts, endpoint_names);
  const protocol::Error* const error = client::FindError(attempts.reply->decoded);
  if (error != nullptr && error->reason == protocol::Reason::kAccessDenied) {
    return "it shows them only with an access token or a certificate that may read all keys";
  }
  return client::ErrorTextOf(attempts.reply->decoded);
}

std::vector<HealthProbe> MembersWithoutReports(const std::vector<HealthProbe>& probes) {
  const HealthProbe* const newest_view = FindNewestMembersView(probes);
  if (newest_view == nullptr) {
    return {{.name = "the members", .problem = "no node has sent the list of members"}};
  }
  std::vector<HealthProbe> silent_members;
  for (const protocol::MemberState& member : newest_view->members->members) {
    const HealthProbe* const probe = FindProbeFor(member, probes);
    const std::string problem = probe == nullptr ? protocol::kNoEndpointProblem : probe->problem;
    if (!problem.empty()) silent_members.push_back({.name = member.node, .problem = problem});
  }
  return silent_members;
}

}  // namespace

void RunHealth(const NodeFinder& finder, const client::EndpointNames& endpoint_names,
               Printer* out) {
  ClusterProbeResult probe_result = finder.SendToAllMembers(kLinearizableRead);
  if (probe_result.was_interrupted) return out->Fail("interrupted", "interrupted");
  for (size_t i = 0; i < probe_result.probes.size(); ++i) {
    probe_result.probes[i].problem =
        ReadFailureReason(probe_result.extra_request_results[i], endpoint_names);
    probe_result.probes[i].is_read_denied = IsDenied(probe_result.extra_request_results[i]);
  }
  const ClusterHealth health = EvaluateHealth(probe_result.probes);
  out->PrintResult(RenderHealth(health), HealthAsJson(health));
  if (!health.is_healthy) {
    out->RaiseExitStatus(probe_result.was_any_reached ? kFailed : kUnreachable);
  }
}

void RunReplicas(const NodeFinder& finder, const client::EndpointNames& endpoint_names,
                 Printer* out) {
  ClusterProbeResult probe_result =
      finder.SendToAllMembers(R"({"type": "feed", "kind": "replicas"})");
  if (probe_result.was_interrupted) return out->Fail("interrupted", "interrupted");
  std::vector<HealthProbe>& probes = probe_result.probes;
  std::vector<protocol::ReplicaReport> reports;
  for (size_t i = 0; i < probes.size(); ++i) {
    if (const auto* const ok =
            ReplyAs<protocol::FreshnessOk>(probe_result.extra_request_results[i])) {
      reports.append_range(ok->replicas);
    } else {
      probes[i].problem =
          ReportsFailureReason(probe_result.extra_request_results[i], endpoint_names);
    }
  }
  if (std::ranges::none_of(probes,
                           [](const HealthProbe& probe) { return probe.problem.empty(); })) {
    out->Fail("no_reports",
              Concat("no reports from ", probes.front().name, ": ", probes.front().problem));
    return out->RaiseExitStatus(probe_result.was_any_reached ? kFailed : kUnreachable);
  }

  const std::vector<HealthProbe> silent_members = MembersWithoutReports(probes);
  std::vector<std::string> silent_member_names(silent_members.size());
  std::ranges::transform(silent_members, silent_member_names.begin(), &HealthProbe::name);
  const protocol::ReplicaTree tree = protocol::BuildReplicaTree(std::move(reports));
  Printer::JsonFields json_fields = protocol::ReplicasAsJson(tree, silent_member_names);
  json_fields.insert(json_fields.begin(), TypeField("replicas"));
  out->PrintResult(RenderReplicas(tree), std::move(json_fields));
  for (const HealthProbe& member : silent_members) {
    out->PrintNote(Concat("no reports from ", member.name, ": ", member.problem));
    out->RaiseExitStatus(kFailed);
  }
}

}  // namespace tidemark::cli
