#include "client_cli/commands/pasted_request.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "client/core.h"
#include "client/reply.h"
#include "client_cli/output/printer.h"
#include "client_cli/parse/pasted.h"

namespace tidemark::cli {

void RunPasted(const Pasted& request, const NodeKind& kind, const Sender& sender,
               const NodeFinder& finder, client::SessionState* session, Delivery* delivery,
               ReplyPrinter* replies) {
  replies->out()->set_format(OutputFormat::kJson);
  if (!OnlyReads(request) && request.node.empty()) sender.ChooseCluster();
  const std::optional<size_t> node =
      request.node.empty() ? sender.Endpoints().front() : finder.Find(request.node);
  if (!node) return;
  client::Call call = sender.PlannedRead(CallOfPasted(request, session));
  if (sender.cluster().IsHeld(sender.nodes()[*node]) && IsWriteWithoutId(request) &&
      !kind.is_plain()) {
    // Have the client assign the write's deduplication id. The node cannot assign one while the
    // `hold` command withholds log entries from it.
    call.is_write = true;
    call.opens_at = finder.WhereToOpen(*node);
    call.plan.endpoints = sender.EndpointsFrom(*node);
  } else if (!OnlyReads(request) || !request.node.empty()) {
    // Use only one node. Either the user has named that node, or the request may change data, and a
    // retry elsewhere could apply it twice.
    call.plan.endpoints = {*node};
    call.plan.then_all = call.plan.is_routed = false;
  }
  const bool needs_id = call.is_write;
  const absl::StatusOr<json::Json> sent = json::ParseJson(call.body);
  const uint64_t need = sent.ok() ? client::UintOf(*sent, "last_write_index").value_or(0) : 0;
  const client::CallResult result = sender.caller()->Run(std::move(call));
  if (needs_id && !result.write)
    return replies->out()->RaiseExitStatus(delivery->ReportNotSent(result));
  const client::AttemptsResult& attempts = result.attempts;
  // Advance the session even if the request had its own token, so that the next `get` sees its
  // write.
  if (attempts.decided) session->Observe(attempts.reply->typed, std::nullopt);
  if (OnlyReads(request)) return replies->Report(attempts, need);
  replies->ReportChange(attempts, "the request may still take effect");
}

}  // namespace tidemark::cli
