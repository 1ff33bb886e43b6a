// Lets the shell query what the client knows about its cluster, and kill, restart or partition
// nodes.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_CLUSTER_CONTROL_H_
#define TIDEMARK_CLIENT_CLI_CALLS_CLUSTER_CONTROL_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/client.h"
#include "client/describe.h"
#include "common/base/time.h"

namespace tidemark::cli {

// Controls a cluster's nodes. This base class itself is used for a cluster that the client did not
// start, and so cannot control.
class ClusterControl {
 public:
  explicit ClusterControl(client::EndpointNames endpoint_names)
      : endpoint_names_(std::move(endpoint_names)) {}
  virtual ~ClusterControl() = default;

  // The nodes' names, and the texts that describe nodes that cannot be reached.
  const client::EndpointNames& endpoint_names() const { return endpoint_names_; }
  const std::vector<std::string>& node_names() const { return endpoint_names_.names; }
  // Appends an endpoint called `name` if `endpoint` is one past the last, so the list of nodes can
  // grow during any request. Otherwise renames `endpoint`, unless the name is taken.
  void SetNodeName(size_t endpoint, const std::string& name);
  // The endpoint with which the session begins.
  size_t initial_endpoint() const { return initial_endpoint_; }
  void set_initial_endpoint(size_t endpoint) { initial_endpoint_ = endpoint; }
  // Returns false if the node is known to be down.
  virtual bool IsRunning(const std::string& /*node*/) const { return true; }
  // Whether the `hold` command is withholding new log entries from the node.
  virtual bool AreEntriesWithheld(const std::string& /*node*/) const { return false; }

  // Kill and Restart return extra text for the user, which may be empty. These functions fail with
  // Unimplemented if the client did not start the cluster.
  virtual absl::StatusOr<std::string> Kill(const std::string& node);
  virtual absl::StatusOr<std::string> Restart(const std::string& node, bool wipe);
  virtual absl::Status Partition(const std::vector<std::vector<std::string>>& groups);
  virtual absl::Status Lag(const std::string& node, Duration lag);
  virtual absl::Status Hold(const std::string& node, bool until_read);
  virtual absl::Status Heal();
  // Starts a new node that will join a local cluster. Once its name is accepted, node_names()
  // includes the node, even if it fails to start.
  virtual absl::Status StartNewNode(const std::string& /*node*/) { return absl::OkStatus(); }

  // Called with each input line, and with a note for the client's own first read.
  virtual void OnCommandTyped(std::string_view /*command*/) {}
  // Writes a transcript of this session, from its beginning to its end, to a new file. Returns the
  // command that replays it.
  virtual absl::StatusOr<std::string> RecordTranscript(const std::string& path);
  // Writes a diagram of the session so far, as an HTML page.
  virtual absl::Status DrawDiagram(const std::string& path);

  // Called when the cluster has accepted a membership change.
  virtual void OnMembershipChangeAccepted(const client::ChangeMember& /*change*/) {}
  // The voters of a resumed cluster are unknown until SetVoters, and again after each change.
  virtual bool AreVotersUnknown() const { return false; }
  virtual void SetVoters(const std::vector<std::string>& /*voters*/) {}

  // With --data-dir, the index of a session with non-Tidemark nodes is kept for the next run. Such
  // nodes issue no token, and cannot tell how far their log reaches.
  virtual uint64_t SavedSessionIndex() const { return 0; }
  virtual absl::Status SaveSessionIndex(uint64_t /*index*/) { return absl::OkStatus(); }

  // Returns the nodes whose data was wiped, and that are not yet known to have rejoined the
  // cluster.
  virtual std::vector<std::string> wiped_nodes() const { return {}; }
  // Records that the wiped `node` counts toward a quorum again.
  virtual void OnWipedNodeRejoined(const std::string& /*node*/) {}

  // Returns the partition, for example "n1 | n2 n3"; empty if there is none.
  virtual std::string DescribePartition() const { return ""; }
  // Describes the active `hold` and `lag` faults, as in "n2 is held; n3 lags by 200 ms". Empty if
  // there are none.
  virtual std::string DescribeHoldsAndLags() const { return ""; }
  // Returns the known faults as a message suffix: "; n2 is not running; partition n1 | n2 n3".
  virtual std::string DescribeFaults() const { return ""; }
  // Returns the advice that would bring back a leader, for example "`heal` ends the partition";
  // empty if the client knows none.
  virtual std::string RecoveryHint() const { return ""; }
  // Returns true if the cluster can never elect a leader again. RecoveryHint then explains why.
  virtual bool IsUnrecoverable() const { return false; }
  // Returns one line for each event since the last call, such as a node that exited or was cut off.
  virtual std::vector<std::string> TakeNodeEvents() { return {}; }
  // Restarts the nodes that have exited, and returns a line that names them. Empty if there are
  // none.
  virtual std::string RestartExitedNodes() { return ""; }
  // Describes the current command's unanswered requests, as in "the request `open`". Returns an
  // empty string if there are none, or if the nodes are known to be Tidemark servers.
  virtual std::string DescribeUnansweredRequests() const { return ""; }

 protected:
  void AddNode(const std::string& node) { endpoint_names_.names.push_back(node); }

 private:
  client::EndpointNames endpoint_names_;
  size_t initial_endpoint_ = 0;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_CLUSTER_CONTROL_H_
