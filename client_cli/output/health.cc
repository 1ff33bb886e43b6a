#include "client_cli/output/health.h"

#include <utility>

#include "absl/strings/str_join.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

using protocol::ClusterName;

std::string RenderNodeRole(const ClusterHealth::NodeHealth& node) {
  return node.is_replica ? "replica" : RenderRole(node.role);
}

std::string RenderReadiness(const ClusterHealth::NodeHealth& node) {
  if (node.problem.empty()) {
    return Concat(node.is_leader ? "ready, leads" : "ready",
                  node.disk_full ? ", but its disk is full" : "");
  }
  return Concat(node.is_unknown ? "not checked: " : "not ready: ",
                node.disk_full ? "its disk is full; " : "", node.problem);
}

}  // namespace

std::string RenderHealth(const ClusterHealth& health) {
  std::vector<std::vector<std::string>> rows;
  for (const ClusterHealth::NodeHealth& node : health.nodes) {
    rows.push_back({node.name, node.role || node.is_replica ? RenderNodeRole(node) : "-",
                    RenderReadiness(node)});
    if (health.clusters.empty()) continue;
    rows.back().insert(rows.back().begin() + 1, node.cluster ? ClusterName(node.cluster) : "-");
  }
  std::string text = RenderTable(rows) + "\n";
  for (const std::string& line : HealthAdviceLines(health)) ConcatTo(&text, line, "\n");
  return text + HealthSummaryLine(health);
}

std::vector<json::Json::Member> HealthAsJson(const ClusterHealth& health) {
  using json::Json;
  std::vector<Json> nodes;
  for (const ClusterHealth::NodeHealth& node : health.nodes) {
    std::vector<Json::Member> row = {
        {"node", Json::String(OneLine(node.name))},
        {"role", Json::String(RenderNodeRole(node))},
        {"ready", node.is_unknown ? Json() : Json::Bool(node.problem.empty())}};
    if (!node.problem.empty()) row.emplace_back("text", Json::String(OneLine(node.problem)));
    if (node.disk_full) row.emplace_back("disk_full", Json::Bool(true));
    if (node.cluster) row.emplace_back("cluster", Json::String(ClusterName(node.cluster)));
    nodes.push_back(Json::Object(std::move(row)));
  }
  std::vector<Json::Member> fields = {
      {"type", Json::String("health")},
      {"state", Json::String(std::string(HealthStateName(health)))},
      {"may_stop", Json::Bool(health.can_stop_one_node())},
      {"voters", Json::Number(uint64_t{health.voter_count})},
      {"ready_voters", Json::Number(uint64_t{health.ready_voter_count})},
      {"leader", health.leader.empty() ? Json() : Json::String(health.leader)},
      {"nodes", Json::Array(std::move(nodes))}};
  if (std::string warning = DataLimitWarning(health); !warning.empty()) {
    fields.emplace_back("warning", Json::String(std::move(warning)));
  }
  // Keep certificate warnings out of the `warning` field. Scripts restart nodes on `warning`, and a
  // node with an expired certificate cannot start again.
  if (!health.certificate_warnings.empty()) {
    fields.emplace_back("certificate_warning",
                        Json::String(absl::StrJoin(health.certificate_warnings, "; ")));
  }
  return fields;
}

}  // namespace tidemark::cli
