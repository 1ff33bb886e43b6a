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
#include "client_cli/calls/cluster_prober.h"
#include "client_cli/calls/node_status.h"
#include "client_cli/output/health.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"

namespace tidemark::cli {
namespace {

NodeStatus ToNodeStatus(size_t endpoint, const client::AttemptsResult& attempts,
                        ClusterControl* cluster, Printer* out) {
  const std::string node = cluster->node_names()[endpoint];
  if (attempts.reply) {
    const auto* status = ReplyAs<protocol::StatusOk>(attempts);
    if (status == nullptr) out->RaiseExitStatus(kFailed);  // for example, access was denied
    if (status == nullptr || status->node.id.empty()) return {node, attempts.reply->decoded, ""};
    cluster->SetNodeName(endpoint, status->node.id);
    return {status->node.id, attempts.reply->decoded, ""};
  }
  if (!cluster->IsRunning(node)) return {node, std::nullopt, "not running"};
  out->RaiseExitStatus(kFailed);
  return {node, std::nullopt, client::DescribeProblems(attempts, cluster->endpoint_names())};
}

// Returns a row for each member that is missing from `rows`. Those members are not queried, so that
// a script that checks one node does not wait for or fail with the others.
std::vector<NodeStatus> RowsForOtherMembers(const std::vector<NodeStatus>& rows,
                                            const Sender& sender) {
  std::vector<HealthProbe> probes;
  std::optional<size_t> newest_endpoint;
  for (const NodeStatus& row : rows) {
    HealthProbe& probe = probes.emplace_back(HealthProbe{row.node});
    const auto* ok = row.reply ? std::get_if<protocol::StatusOk>(&row.reply->body) : nullptr;
    if (ok == nullptr) continue;
    probe.status = *ok;
    if (ok->applied_index >
        (newest_endpoint ? probes[*newest_endpoint].status->applied_index : Index())) {
      newest_endpoint = probes.size() - 1;
    }
  }
  if (!newest_endpoint || !sender.caller()->is_remote()) return {};
  client::Call list_call = sender.MakePlannedCall(client::SerializeRequest(client::ListMembers{}),
                                                  {*newest_endpoint}, kStatusTimeout);
  const client::AttemptsResult attempts = sender.Run(std::move(list_call));
  const auto* const members_reply = ReplyAs<protocol::MembersOk>(attempts);
  if (members_reply == nullptr) return {};
  const bool have_all_answered = std::ranges::all_of(
      probes, [](const HealthProbe& probe) { return probe.status.has_value(); });
  std::vector<NodeStatus> other_rows;
  for (const protocol::MemberState& member : members_reply->members) {
    if (FindProbeFor(member, probes) != nullptr) continue;
    other_rows.push_back({member.node, std::nullopt,
                          Concat("not among the endpoints", have_all_answered ? "" : " that answer",
                                 member.client_address.empty() ? "" : "; clients reach it at ",
                                 member.client_address)});
  }
  return other_rows;
}

}  // namespace

void RunStatus(const ShowStatus& status, const Sender& sender, const NodeFinder& finder,
               ClusterControl* cluster, Printer* out) {
  std::vector<size_t> endpoints = sender.EndpointsStartingAt(0);
  if (!status.node.empty()) {
    const std::optional<size_t> endpoint = finder.FindByNameOrRole(status.node);
    if (!endpoint) return;
    endpoints = {*endpoint};
  }
  std::vector<uint64_t> call_ids;  // ask all nodes before waiting for one
  std::vector<NodeStatus> rows;
  for (size_t i = 0; i < endpoints.size(); ++i) {
    while (call_ids.size() < endpoints.size()) {
      call_ids.push_back(sender.caller()->Start(
          MakeStatusCall(endpoints[call_ids.size()], *sender.caller(), sender.timeout())));
    }
    const client::AttemptsResult attempts = sender.caller()->Await(call_ids[i]).attempts;
    const NodeStatus& row = rows.emplace_back(ToNodeStatus(endpoints[i], attempts, cluster, out));
    // More endpoints may have been discovered.
    if (status.node.empty()) endpoints = sender.EndpointsStartingAt(0);
    if (out->format() != OutputFormat::kJson) continue;
    out->PrintLine(attempts.reply
                       ? attempts.reply->ParseReceivedBody().ToMessageText()
                       : RenderClientJson({TypeField("no_status"), TextField("node", row.node),
                                           TextField("text", row.no_reply_reason)}));
  }
  const std::vector<NodeStatus> other_rows =
      status.node.empty() ? RowsForOtherMembers(rows, sender) : std::vector<NodeStatus>();
  if (out->format() == OutputFormat::kJson) {  // scripts expect exactly one line per endpoint
    for (const NodeStatus& other_row : other_rows) {
      out->PrintNote(Concat(other_row.node, " is ", other_row.no_reply_reason));
    }
    return;
  }
  rows.append_range(other_rows);
  out->PrintLine(RenderStatus(rows));
  const std::string partition = cluster->DescribePartition();
  if (!partition.empty()) out->PrintLine(Concat("partition: ", partition));
  const std::string faults = cluster->DescribeHoldsAndLags();
  if (!faults.empty()) out->PrintLine(Concat("faults: ", faults));
}

void RunPing(const Sender& sender, ReplyPrinter* reply_printer) {
  Printer* const out = reply_printer->out();
  const client::AttemptsResult attempts =
      sender.Run(sender.WithReadPlan({R"({"type": "echo", "echo": "ping"})"}));
  if (ReplyAs<protocol::EchoOk>(attempts) == nullptr) return reply_printer->ReportResult(attempts);
  const std::string& node = sender.node_names()[attempts.reply->endpoint];
  const int64_t latency_ms = attempts.duration.ToMillis();
  if (out->format() == OutputFormat::kBare) return out->PrintLine("PONG");
  out->PrintResult(
      Concat("PONG (", node, ", ", latency_ms, " ms)"),
      {TypeField("ping_ok"), TextField("node", node), {"ms", json::Json::Number(latency_ms)}});
}

}  // namespace tidemark::cli
