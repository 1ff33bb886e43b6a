#include "client_cli/commands/status.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/core.h"
#include "client/describe.h"
#include "client/request_text.h"
#include "client_cli/output/health.h"
#include "client_cli/output/render.h"
#include "client_cli/shell/cluster_prober.h"
#include "client_cli/shell/node_status.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

NodeStatus ToNodeStatus(size_t endpoint, const client::AttemptsResult& attempts,
                        ClusterControl* cluster, Printer* out) {
  const std::string node = cluster->nodes()[endpoint];
  if (attempts.reply) {
    const auto* status = ReplyAs<protocol::StatusOk>(attempts);
    if (status == nullptr) out->RaiseExitStatus(kFailed);  // for example, access was denied
    if (status == nullptr || status->node.id.empty()) return {node, attempts.reply->typed, ""};
    cluster->SetName(endpoint, status->node.id);
    return {status->node.id, attempts.reply->typed, ""};
  }
  if (!cluster->Runs(node)) return {node, std::nullopt, "not running"};
  out->RaiseExitStatus(kFailed);
  return {node, std::nullopt, client::DescribeProblems(attempts, cluster->words())};
}

// Returns a row for each member that is missing from `rows`. Those members are not queried, so that
// a script that checks one node does not wait for or fail with the others.
std::vector<NodeStatus> OtherMembers(const std::vector<NodeStatus>& rows, const Sender& sender) {
  std::vector<Probe> probes;
  std::optional<size_t> newest;
  for (const NodeStatus& row : rows) {
    Probe& probe = probes.emplace_back(Probe{row.node});
    const auto* ok = row.reply ? std::get_if<protocol::StatusOk>(&row.reply->body) : nullptr;
    if (ok == nullptr) continue;
    probe.status = *ok;
    if (ok->applied_index > (newest ? probes[*newest].status->applied_index : Index())) {
      newest = probes.size() - 1;
    }
  }
  if (!newest || !sender.caller()->is_remote()) return {};
  client::Call list =
      sender.CallFor(client::TextOf(client::ListMembers{}), {*newest}, kStatusTimeout);
  const client::AttemptsResult attempts = sender.Run(std::move(list));
  const auto* const reported = ReplyAs<protocol::MembersOk>(attempts);
  if (reported == nullptr) return {};
  const bool all_named = std::all_of(probes.begin(), probes.end(),
                                     [](const Probe& one) { return one.status.has_value(); });
  std::vector<NodeStatus> others;
  for (const protocol::MemberState& member : reported->members) {
    if (ProbeOf(member, probes) != nullptr) continue;
    others.push_back({member.node, std::nullopt,
                      Concat("not among the endpoints", all_named ? "" : " that answer",
                             member.client_address.empty() ? "" : "; clients reach it at ",
                             member.client_address)});
  }
  return others;
}

}  // namespace

void RunStatus(const ShowStatus& status, const Sender& sender, const NodeFinder& finder,
               ClusterControl* cluster, Printer* out) {
  std::vector<size_t> endpoints = sender.EndpointsFrom(0);
  if (!status.node.empty()) {
    const std::optional<size_t> endpoint = finder.FindByNameOrRole(status.node);
    if (!endpoint) return;
    endpoints = {*endpoint};
  }
  std::vector<uint64_t> calls;  // ask all nodes before waiting for one
  std::vector<NodeStatus> rows;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    while (calls.size() < endpoints.size()) {
      calls.push_back(sender.caller()->Start(
          StatusCall(endpoints[calls.size()], *sender.caller(), sender.timeout())));
    }
    const client::AttemptsResult attempts = sender.caller()->Await(calls[i]).attempts;
    const NodeStatus& row = rows.emplace_back(ToNodeStatus(endpoints[i], attempts, cluster, out));
    // More endpoints may have been discovered.
    if (status.node.empty()) endpoints = sender.EndpointsFrom(0);
    if (out->format() != OutputFormat::kJson) continue;
    out->PrintLine(attempts.reply
                       ? attempts.reply->as_sent().Spaced()
                       : RenderOwn({TypeMember("no_status"), TextMember("node", row.node),
                                    TextMember("text", row.instead)}));
  }
  const std::vector<NodeStatus> others =
      status.node.empty() ? OtherMembers(rows, sender) : std::vector<NodeStatus>();
  if (out->format() == OutputFormat::kJson) {  // scripts expect exactly one line per endpoint
    for (const NodeStatus& other : others)
      out->PrintNote(Concat(other.node, " is ", other.instead));
    return;
  }
  rows.insert(rows.end(), others.begin(), others.end());
  out->PrintLine(RenderStatus(rows));
  const std::string partition = cluster->partition();
  if (!partition.empty()) out->PrintLine(Concat("partition: ", partition));
  const std::string faults = cluster->HoldsAndLags();
  if (!faults.empty()) out->PrintLine(Concat("faults: ", faults));
}

void RunPing(const Sender& sender, ReplyPrinter* replies) {
  Printer* const out = replies->out();
  const client::AttemptsResult attempts =
      sender.Run(sender.PlannedRead({R"({"type": "echo", "echo": "ping"})"}));
  if (ReplyAs<protocol::EchoOk>(attempts) == nullptr) return replies->Report(attempts);
  const std::string& node = sender.nodes()[attempts.reply->endpoint];
  const int64_t ms = attempts.took.ToMillis();
  if (out->format() == OutputFormat::kBare) return out->PrintLine("PONG");
  out->Print(Concat("PONG (", node, ", ", ms, " ms)"),
             {TypeMember("ping_ok"), TextMember("node", node), {"ms", json::Json::Number(ms)}});
}

}  // namespace tidemark::cli
