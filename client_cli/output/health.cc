#include "client_cli/output/health.h"

#include <utility>

#include "absl/strings/str_join.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "common/text/one_line.h"

namespace tidemark::cli {
namespace {

using protocol::ClusterName;

std::string RoleOf(const Health::Node& node) {
  return node.is_replica ? "replica" : RenderRole(node.role);
}

std::string ReadinessOf(const Health::Node& node) {
  if (node.problem.empty()) {
    return Concat(node.leads ? "ready, leads" : "ready",
                  node.disk_full ? ", but its disk is full" : "");
  }
  return Concat(node.is_unknown ? "not checked: " : "not ready: ",
                node.disk_full ? "its disk is full; " : "", node.problem);
}

}  // namespace

std::string RenderHealth(const Health& health) {
  std::vector<std::vector<std::string>> rows;
  for (const Health::Node& node : health.nodes) {
    rows.push_back(
        {node.name, node.role || node.is_replica ? RoleOf(node) : "-", ReadinessOf(node)});
    if (health.clusters.empty()) continue;
    rows.back().insert(rows.back().begin() + 1, node.cluster ? ClusterName(node.cluster) : "-");
  }
  std::string text = RenderTable(rows) + "\n";
  for (const std::string& line : AdviceOf(health)) ConcatTo(&text, line, "\n");
  return text + VerdictOf(health);
}

std::vector<json::Json::Member> HealthAsJson(const Health& health) {
  using json::Json;
  std::vector<Json> nodes;
  for (const Health::Node& node : health.nodes) {
    std::vector<Json::Member> row = {
        {"node", Json::String(OneLine(node.name))},
        {"role", Json::String(RoleOf(node))},
        {"ready", node.is_unknown ? Json() : Json::Bool(node.problem.empty())}};
    if (!node.problem.empty()) row.emplace_back("text", Json::String(OneLine(node.problem)));
    if (node.disk_full) row.emplace_back("disk_full", Json::Bool(true));
    if (node.cluster) row.emplace_back("cluster", Json::String(ClusterName(node.cluster)));
    nodes.push_back(Json::Object(std::move(row)));
  }
  std::vector<Json::Member> all = {
      {"type", Json::String("health")},
      {"state", Json::String(std::string(StateOf(health)))},
      {"may_stop", Json::Bool(health.may_stop())},
      {"voters", Json::Number(uint64_t{health.voters})},
      {"ready_voters", Json::Number(uint64_t{health.ready_voters})},
      {"leader", health.leader.empty() ? Json() : Json::String(health.leader)},
      {"nodes", Json::Array(std::move(nodes))}};
  if (std::string warning = DataWarning(health); !warning.empty()) {
    all.emplace_back("warning", Json::String(std::move(warning)));
  }
  // Keep certificate warnings out of the `warning` field. Scripts restart nodes on `warning`, and a
  // node with an expired certificate cannot start again.
  if (!health.certificate_warnings.empty()) {
    all.emplace_back("certificate_warning",
                     Json::String(absl::StrJoin(health.certificate_warnings, "; ")));
  }
  return all;
}

}  // namespace tidemark::cli
