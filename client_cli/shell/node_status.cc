#include "client_cli/shell/node_status.h"

#include <algorithm>
#include <string>
#include <vector>

#include "client/request_text.h"

namespace tidemark::cli {
namespace {

// Returns nothing if no leader answers, since a follower may be behind, or if the members change.
std::vector<std::string> AskForVoters(WaitingCaller* caller, const ClusterControl& cluster) {
  constexpr Duration kMax = Duration::Millis(3'000);
  std::vector<std::string> voters;
  for (size_t i = 0; i < cluster.nodes().size() && voters.empty(); ++i) {
    const client::AttemptsResult attempts =
        caller->Run({client::TextOf(client::ListMembers{}), caller->PlanFor({i}, kMax)}).attempts;
    const auto* const view = ReplyAs<protocol::MembersOk>(attempts);
    if (view == nullptr || view->leader != cluster.nodes()[i] || view->changing) continue;
    for (const protocol::MemberState& member : view->members) {
      if (member.role == MemberRole::kVoter) voters.push_back(member.node);
    }
  }
  return voters;
}

}  // namespace

client::Call StatusCall(size_t endpoint, const Caller& caller, Duration timeout) {
  return {R"({"type": "status"})", caller.PlanFor({endpoint}, timeout)};
}

void UpdateVoters(const NodeKind& kind, WaitingCaller* caller, ClusterControl* cluster) {
  if (cluster->LacksVoters()) {
    cluster->SetVoters(kind.is_plain() ? cluster->nodes() : AskForVoters(caller, *cluster));
  }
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
