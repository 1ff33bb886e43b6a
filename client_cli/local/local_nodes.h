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
#include "client_cli/local/cluster_clock.h"
#include "client_cli/local/session_transcript.h"
#include "client_cli/local/third_party_reply_normalizer.h"
#include "client_cli/node_links.h"
#include "cluster/world.h"

namespace tidemark::cli {

// The client's own name, which no node can have.
inline constexpr char kClientName[] = "c1";

class LocalNodes final : public NodeLinks {
 public:
  // Endpoint i is the node names[i]. `delay` is the simulated network delay.
  LocalNodes(cluster::World* world, Pace* pace, std::vector<std::string> names, Duration delay,
             SessionTranscript* transcript)
      : world_(world),
        pace_(pace),
        transcript_(transcript),
        delay_(delay),
        names_(std::move(names)),
        connected_(names_.size()) {}
  ~LocalNodes() override { world_->network().set_tap(nullptr); }

  // Allows nodes that run a program other than Tidemark.
  void AllowPlainNodes();

  // Injects the fault and records it in the transcript. Sends `init` to a restarted node.
  absl::Status Inject(const cluster::Fault& fault);
  absl::Status Kill(const std::string& name) { return Inject(cluster::Kill{name}); }
  absl::Status Restart(const std::string& name, cluster::World::Data data) {
    return Inject(cluster::Restart{name, data == cluster::World::Data::kWipe});
  }
  // Starts a node that will join the cluster. It becomes the next endpoint, even if it fails to
  // start.
  absl::Status StartNew(const std::string& name);
  // Adds `lag` to the delay of messages between this node and the others.
  void Lag(const std::string& name, Duration lag);
  Duration LagOf(const std::string& name) const;
  // Undoes all `partition`, `lag` and `hold` faults.
  void Heal();
  // Collects the nodes' output and exits, and queues them for TakeEvents.
  void Hear();
  // Returns the nodes that have exited without being killed since the last call.
  std::vector<cluster::Exit> TakeExits() { return std::exchange(exits_, {}); }
  // Returns the warnings since the last call, about ignored replies or an ineffective `hold`.
  std::vector<std::string> TakeComplaints() { return std::exchange(complaints_, {}); }
  void BeginCommand() { first_of_command_ = asked_.empty() ? 0 : asked_.rbegin()->first + 1; }
  // Describes the current command's unanswered requests to node `name`. An empty `name` means all
  // nodes.
  std::string Unanswered(const std::string& name = "") const;

  Time Now() const override { return pace_->Now(); }
  void AddTo(std::vector<pollfd>* fds) const override { pace_->AddTo(fds); }
  Time NextDue() const override;
  std::vector<client::Event> TakeEvents() override;
  void Connect(size_t endpoint) override;
  void Disconnect(size_t endpoint) override;
  void Send(std::vector<client::ClientCore::Message> messages) override;

 private:
  struct Request {
    size_t endpoint = 0;
    std::string type;
  };

  size_t EndpointOf(const std::string& name) const;
  void SetDelay(const std::string& from, const std::string& to);
  void SendOne(size_t endpoint, const std::string& body);
  void OnPeerMessage(const cluster::Link& link, std::string_view line);
  void OnLine(const cluster::Line& line);
  void OnExit(const cluster::Exit& exit);

  cluster::World* const world_;
  Pace* const pace_;
  SessionTranscript* const transcript_;
  const Duration delay_;
  std::map<std::string, Duration> lags_;
  std::vector<std::string> names_;
  std::vector<bool> connected_;       // by endpoint
  std::map<int64_t, Request> asked_;  // unanswered requests by msg_id, which increases
  int64_t first_of_command_ = 0;      // requests with a lower msg_id belong to earlier commands
  bool are_tidemark_ = false;         // whether a node has served a Tidemark-specific request
  std::optional<PlainReplies> plain_replies_;  // set while the nodes may run another program
  // The targets of the `hold` command that have not yet caused a warning that they are the leader.
  std::set<std::string> watched_holds_;
  std::vector<std::string> complaints_;
  std::vector<client::Event> events_;
  std::vector<cluster::Exit> exits_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_NODES_H_
