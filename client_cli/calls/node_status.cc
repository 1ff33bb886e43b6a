#include "client_cli/calls/node_status.h"

#include <algorithm>
#include <string>
#include <vector>

#include "client/request_text.h"

namespace tidemark::cli {
namespace {

// Returns nothing if no leader answers, since a follower may be behind, or if the members change.
std::vector<std::string> FetchVoters(WaitingCaller* caller, const ClusterControl& cluster) {
  constexpr Duration kCallTimeout = Duration::Millis(3'000);
  std::vector<std::string> voters;
  for (size_t i = 0; i < cluster.node_names().size() && voters.empty(); ++i) {
    const client::AttemptsResult attempts =
        caller
            ->Run({client::SerializeRequest(client::ListMembers{}),
                   caller->MakePlan({i}, kCallTimeout)})
            .attempts;
    const auto* const view = ReplyAs<protocol::MembersOk>(attempts);
    if (view == nullptr || view->leader != cluster.node_names()[i] || view->is_changing) continue;
    for (const protocol::MemberState& member : view->members) {
      if (member.role == MemberRole::kVoter) voters.push_back(member.node);
    }
  }
  return voters;
}

}  // namespace

client::Call MakeStatusCall(size_t endpoint, const Caller& caller, Duration timeout) {
  return {R"({"type": "status"})", caller.MakePlan({endpoint}, timeout)};
}

void UpdateVoters(const NodeImplementation& node_implementation, WaitingCaller* caller,
                  ClusterControl* cluster) {
  if (cluster->AreVotersUnknown()) {
    cluster->SetVoters(node_implementation.is_third_party() ? cluster->node_names()
                                                            : FetchVoters(caller, *cluster));
  }
  if (node_implementation.is_third_party()) return;
  constexpr Duration kCallTimeout = Duration::Millis(500);
  for (const std::string& node : cluster->wiped_nodes()) {
    if (!cluster->IsRunning(node)) continue;
    const auto endpoint = static_cast<size_t>(std::ranges::find(cluster->node_names(), node) -
                                              cluster->node_names().begin());
    const client::AttemptsResult attempts =
        caller->Run(MakeStatusCall(endpoint, *caller, kCallTimeout)).attempts;
    const auto* status = ReplyAs<protocol::StatusOk>(attempts);
    // Require a log entry, because a node with an empty log does not know whether it is a member.
    if (status != nullptr && !status->is_unlisted && status->last_index) {
      cluster->OnWipedNodeRejoined(node);
    }
  }
}

}  // namespace tidemark::cli
