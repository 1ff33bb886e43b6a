// The nodes of a cluster that the client has started on this machine. They are reached through
// their stdin and stdout.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_NODES_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_NODES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "client_cli/calls/node_links.h"
#include "client_cli/local/cluster_clock.h"
#include "client_cli/local/session_transcript.h"
#include "client_cli/local/third_party_reply_normalizer.h"
#include "client_cli/record/session_recorder.h"
#include "cluster/world.h"

namespace tidemark::cli {

// The client's own name, which no node can have.
inline constexpr char kClientName[] = "c1";

class LocalNodes final : public NodeLinks {
 public:
  // Endpoint i is the node names[i]. `delay` is the simulated network delay. `recorder` may be
  // null.
  LocalNodes(cluster::World* world, ClusterClock* clock, std::vector<std::string> names,
             Duration delay, SessionTranscript* transcript, SessionRecorder* recorder = nullptr);
  ~LocalNodes() override { world_->network().set_tap(nullptr); }

  // Allows nodes that run a program other than Tidemark.
  void AllowThirdPartyNodes() { reply_normalizer_.emplace(); }
  SessionRecorder* recorder() const { return recorder_; }

  // Injects the fault and records it in the transcript. Sends `init` to a restarted node.
  absl::Status Inject(const cluster::Fault& fault);
  absl::Status Kill(const std::string& name) { return Inject(cluster::Kill{name}); }
  absl::Status Restart(const std::string& name, cluster::World::RestartData data) {
    return Inject(cluster::Restart{name, data == cluster::World::RestartData::kWipe});
  }
  // Starts a node that will join the cluster. It becomes the next endpoint, even if it fails to
  // start.
  absl::Status StartNewNode(const std::string& name);
  // Adds `lag` to the delay of messages between this node and the others.
  void Lag(const std::string& name, Duration lag);
  Duration LagOf(const std::string& name) const;
  // Undoes all `partition`, `lag` and `hold` faults.
  void Heal();
  // Collects the nodes' output and exits, and queues them for TakeEvents.
  void CollectNodeOutput();
  // Returns the nodes that have exited without being killed since the last call.
  std::vector<cluster::NodeExit> TakeExits() { return std::exchange(exits_, {}); }
  // Returns the warnings since the last call, about ignored replies or an ineffective `hold`.
  std::vector<std::string> TakeWarnings() { return std::exchange(warnings_, {}); }
  void BeginCommand() {
    command_first_msg_id_ = pending_requests_.empty() ? 0 : pending_requests_.rbegin()->first + 1;
  }
  // Describes the current command's unanswered requests to node `name`. An empty `name` means all
  // nodes.
  std::string DescribeUnansweredRequests(const std::string& name = "") const;

  Time Now() const override { return clock_->Now(); }
  void AppendPollFds(std::vector<pollfd>* fds) const override { clock_->AppendPollFds(fds); }
  Time NextDeadline() const override;
  std::vector<client::Event> TakeEvents() override;
  void Connect(size_t endpoint) override;
  void Disconnect(size_t endpoint) override;
  void Send(std::vector<client::ClientCore::Message> messages) override;

 private:
  struct PendingRequest {
    size_t endpoint = 0;
    std::string type;
  };

  size_t EndpointOf(const std::string& name) const;
  void UpdateLinkDelay(const std::string& from, const std::string& to);
  void SendRequest(size_t endpoint, const std::string& body);
  void OnPeerMessage(const cluster::Link& link, std::string_view line);
  void OnLine(const cluster::OutputLine& line);
  void OnExit(const cluster::NodeExit& exit);

  cluster::World* const world_;
  ClusterClock* const clock_;
  SessionTranscript* const transcript_;
  SessionRecorder* const recorder_;
  const Duration network_delay_;
  std::map<std::string, Duration> lags_by_node_;
  std::vector<std::string> node_names_;
  std::vector<bool> is_endpoint_connected_;
  std::map<int64_t, PendingRequest> pending_requests_;  // by msg_id, which increases
  int64_t command_first_msg_id_ = 0;  // requests with a lower msg_id belong to earlier commands
  bool are_tidemark_nodes_ = false;   // whether a node has served a Tidemark-specific request
  // Set while the nodes may run another program.
  std::optional<ThirdPartyReplyNormalizer> reply_normalizer_;
  // The targets of the `hold` command that have not yet caused a warning that they are the leader.
  std::set<std::string> holds_not_yet_warned_;
  std::vector<std::string> warnings_;
  std::vector<client::Event> events_;
  std::vector<cluster::NodeExit> exits_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_NODES_H_
