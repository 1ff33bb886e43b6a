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
#include "client_cli/local/pace.h"
#include "client_cli/local/plain_replies.h"
#include "client_cli/local/session_transcript.h"
#include "client_cli/node_links.h"
#include "cluster/world.h"

namespace tidemark::cli {

// The client's own name, which no node can have.
inline constexpr char kClientName[] = "c1";

class LocalNodes final : public NodeLinks {
 public:
  // Endpoint i is the node names[i]. `delay` is that of the network.
  LocalNodes(cluster::World* world, Pace* pace, std::vector<std::string> names, Duration delay,
             SessionTranscript* transcript)
      : world_(world),
        pace_(pace),
        transcript_(transcript),
        delay_(delay),
        names_(std::move(names)),
        connected_(names_.size()) {}
  ~LocalNodes() override { world_->network().set_tap(nullptr); }

  // The nodes may be of another program than Tidemark.
  void AllowPlainNodes();

  // Carries out the fault, and notes it in the transcript. A restarted node gets its init.
  absl::Status Inject(const cluster::Fault& fault);
  absl::Status Kill(const std::string& name) { return Inject(cluster::Kill{name}); }
  absl::Status Restart(const std::string& name, cluster::World::Data data) {
    return Inject(cluster::Restart{name, data == cluster::World::Data::kWipe});
  }
  // Starts a node that is to join the cluster. It is the next endpoint, even if it does not start.
  absl::Status StartNew(const std::string& name);
  // Messages between this node and the others take this much longer.
  void Lag(const std::string& name, Duration lag);
  Duration LagOf(const std::string& name) const;
  // Ends the partition, all lags and all holds.
  void Heal();
  // Takes what the nodes have said and done. TakeEvents returns it later.
  void Hear();
  // Returns the nodes that have ended without being killed, since the last call.
  std::vector<cluster::Exit> TakeExits() { return std::exchange(exits_, {}); }
  // Returns why replies were ignored or holds had no effect since the last call, one line each.
  std::vector<std::string> TakeComplaints() { return std::exchange(complaints_, {}); }
  void BeginCommand() { first_of_command_ = asked_.empty() ? 0 : asked_.rbegin()->first + 1; }
  // See ClusterControl::UnansweredRequests. An empty `name` stands for all nodes.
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
  std::map<int64_t, Request> asked_;  // the unanswered ones, by their msg_id, which grows
  int64_t first_of_command_ = 0;      // lower ones belong to earlier commands
  bool are_tidemark_ = false;         // a node has served a request that only Tidemark's nodes know
  std::optional<PlainReplies> plain_replies_;  // as long as the nodes may be plain ones
  std::set<std::string> watched_holds_;        // held nodes that were not reported to lead
  std::vector<std::string> complaints_;
  std::vector<client::Event> events_;
  std::vector<cluster::Exit> exits_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_NODES_H_
