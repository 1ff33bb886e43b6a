#include "protocol/replica_tree/replica_tree.h"

#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "protocol/replica_reports.h"

namespace tidemark::protocol {
namespace {

using json::Json;

// A replica whose data is older than this is shown as stale. A healthy replica confirms its
// freshness about once a second.
constexpr uint64_t kStaleAfterMs = 10'000;

Json RowAsJson(const ReplicaTree::Row& row) {
  const ReplicaReport& report = row.report;
  return Json::Object({{"name", Json::String(report.name)},
                       {"upstream", Json::String(report.upstream)},
                       {"tier", Json::Number(row.tier)},
                       {"prefix", report.prefix.empty()
                                      ? Json::String("")
                                      : json::ParseJson(report.prefix).value_or(Json::String(""))},
                       {"state", Json::String(std::string(ReplicaState(report)))},
                       {"applied_index", Json::Number(report.applied_index)},
                       {"lag", Json::Number(report.lag)},
                       {"age_ms", report.age_ms ? Json::Number(*report.age_ms) : Json()},
                       {"reads_per_second", Json::Number(report.reads_per_second)},
                       {"forwarded_per_second", Json::Number(report.forwarded_per_second)},
                       {"uptime_ms", Json::Number(report.uptime_ms)},
                       {"reported_ms_ago", Json::Number(report.reported_ms_ago)}});
}

}  // namespace

ReplicaTree ArrangeReplicas(std::vector<ReplicaReport> reports) {
  reports = NewestReports(std::move(reports));
  ReplicaTree tree;
  std::set<Incarnation> listed;
  std::map<Incarnation, std::vector<size_t>> fed_by;
  for (size_t i = reports.size(); i-- > 0;) {  // backwards, because a stack reverses the order
    const ReplicaReport& report = reports[i];
    listed.insert(report.incarnation);
    fed_by[report.upstream_incarnation].push_back(i);
    if (report.silent) continue;
    tree.unlisted.replicas += report.unlisted;
    tree.unlisted.reads_per_second += report.unlisted_reads_per_second;
    tree.unlisted.forwarded_per_second += report.unlisted_forwarded_per_second;
  }
  std::vector<bool> placed(reports.size());
  const auto add_subtree = [&](size_t root) {
    std::vector<std::pair<size_t, uint64_t>> stack = {{root, 1}};
    while (!stack.empty()) {
      const auto [at, tier] = stack.back();
      stack.pop_back();
      if (placed[at]) continue;
      placed[at] = true;
      tree.rows.push_back({reports[at], tier});
      for (const size_t below : fed_by[reports[at].incarnation])
        stack.emplace_back(below, tier + 1);
    }
  };
  for (size_t i = 0; i < reports.size(); ++i) {
    if (!listed.contains(reports[i].upstream_incarnation)) add_subtree(i);
  }
  // Add the replicas that are still missing. Reports of different ages can form a cycle, which has
  // no root.
  for (size_t i = 0; i < reports.size(); ++i) add_subtree(i);
  return tree;
}

std::string_view ReplicaState(const ReplicaReport& report) {
  if (report.silent) return "silent";
  if (report.loading || report.applied_index == 0) return "loading";
  return report.age_ms && *report.age_ms <= kStaleAfterMs ? "ok" : "stale";
}

std::vector<Json::Member> ReplicasAsJson(const ReplicaTree& tree,
                                         const std::vector<std::string>& unanswered) {
  Json replicas = Json::Array();
  for (const ReplicaTree::Row& row : tree.rows) replicas.mutable_items().push_back(RowAsJson(row));
  Json members = Json::Array();
  for (const std::string& name : unanswered) members.mutable_items().push_back(Json::String(name));
  return {
      {"replicas", std::move(replicas)},
      {"unlisted",
       Json::Object({{"replicas", Json::Number(tree.unlisted.replicas)},
                     {"reads_per_second", Json::Number(tree.unlisted.reads_per_second)},
                     {"forwarded_per_second", Json::Number(tree.unlisted.forwarded_per_second)}})},
      {"unanswered", std::move(members)}};
}

}  // namespace tidemark::protocol
