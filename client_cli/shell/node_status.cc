#include "client_cli/shell/node_status.h"

#include <algorithm>
#include <string>

namespace tidemark::cli {

client::Call StatusCall(size_t endpoint, const Caller& caller, Duration timeout) {
  return {R"({"type": "status"})", caller.PlanFor({endpoint}, timeout)};
}

void UpdateWiped(const NodeKind& kind, WaitingCaller* caller, ClusterControl* cluster) {
  if (kind.is_plain()) return;
  constexpr Duration kMax = Duration::Millis(500);
  for (const std::string& node : cluster->wiped()) {
    if (!cluster->Runs(node)) continue;
    const auto endpoint =
        static_cast<size_t>(std::ranges::find(cluster->nodes(), node) - cluster->nodes().begin());
    const client::AttemptsResult attempts =
        caller->Run(StatusCall(endpoint, *caller, kMax)).attempts;
    const auto* status = ReplyAs<protocol::StatusOk>(attempts);
    // Require a log entry, because a node with an empty log does not know whether it is a member.
    if (status != nullptr && !status->unlisted && status->last_index) cluster->CountsAgain(node);
  }
}

}  // namespace tidemark::cli
