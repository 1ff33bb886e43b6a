// A cluster that the client has started on this machine.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_CLUSTER_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_CLUSTER_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client_cli/calls/cluster_control.h"
#include "client_cli/local/local_nodes.h"
#include "client_cli/local/persistent_cluster.h"
#include "client_cli/local/session_transcript.h"
#include "cluster/world.h"

namespace tidemark::cli {

class LocalCluster final : public ClusterControl {
 public:
  // `program` is the node command, and `node_flag` the user's --node. `log_dir` receives the nodes'
  // stderr. `persistent_cluster` may be null.
  LocalCluster(cluster::World* world, LocalNodes* nodes, SessionTranscript* transcript,
               std::vector<std::string> names, std::string program, std::string node_flag,
               std::string log_dir, PersistentCluster* persistent_cluster);

  bool IsRunning(const std::string& node) const override { return world_->IsRunning(node); }
  bool AreEntriesWithheld(const std::string& node) const override;
  absl::StatusOr<std::string> Kill(const std::string& node) override;
  absl::StatusOr<std::string> Restart(const std::string& node, bool wipe) override;
  absl::Status Partition(const std::vector<std::vector<std::string>>& groups) override;
  absl::Status Lag(const std::string& node, Duration lag) override;
  absl::Status Hold(const std::string& node, bool until_read) override;
  absl::Status Heal() override;
  absl::Status StartNewNode(const std::string& node) override;
  void OnCommandTyped(std::string_view command) override;
  absl::StatusOr<std::string> RecordTranscript(const std::string& path) override;
  absl::Status DrawDiagram(const std::string& path) override;
  void OnMembershipChangeAccepted(const client::ChangeMember& change) override;
  bool AreVotersUnknown() const override { return IsResumed() && voters_.empty(); }
  void SetVoters(const std::vector<std::string>& voters) override {
    voters_ = {voters.begin(), voters.end()};
  }
  uint64_t SavedSessionIndex() const override {
    return persistent_cluster_ == nullptr ? 0 : persistent_cluster_->session_index();
  }
  absl::Status SaveSessionIndex(uint64_t index) override {
    return persistent_cluster_ == nullptr ? absl::OkStatus()
                                          : persistent_cluster_->SaveSessionIndex(index);
  }
  std::vector<std::string> wiped_nodes() const override {
    return {wiped_nodes_.begin(), wiped_nodes_.end()};
  }
  void OnWipedNodeRejoined(const std::string& node) override { wiped_nodes_.erase(node); }

  std::string DescribePartition() const override;
  std::string DescribeHoldsAndLags() const override;
  std::string DescribeFaults() const override;
  std::string RecoveryHint() const override;
  bool IsUnrecoverable() const override;
  std::vector<std::string> TakeNodeEvents() override;
  std::string RestartExitedNodes() override;
  std::string DescribeUnansweredRequests() const override {
    return local_nodes_->DescribeUnansweredRequests();
  }

 private:
  bool IsResumed() const {
    return persistent_cluster_ != nullptr && !persistent_cluster_->is_new();
  }
  std::string DescribeExit(const cluster::NodeExit& exit) const;
  absl::Status WithLastLogLine(const std::string& node, const absl::Status& status) const;
  std::string DescribeWipeEffect() const;
  // Returns the number of voters, except wiped ones that are not known to have rejoined.
  size_t CountUnwipedVoters() const;
  // Returns a warning if stopped voters leave no running majority, not counting wiped nodes.
  // Returns an empty string otherwise, and if no voter runs.
  std::string NoMajorityWarning() const;

  cluster::World* const world_;
  LocalNodes* const local_nodes_;
  SessionTranscript* const transcript_;
  PersistentCluster* const persistent_cluster_;
  const std::string node_program_;
  const std::string node_flag_;
  const std::string log_dir_;
  // The voters once all accepted membership changes complete, except the nodes in `removed_nodes_`.
  // Empty if they are unknown, and then no message says that a majority is missing.
  std::set<std::string> voters_;
  std::set<std::string> wiped_nodes_;
  // The nodes removed from the cluster, which can rejoin only after `restart --wipe`. The value is
  // true if the node has been added back as a voter.
  std::map<std::string, bool> removed_nodes_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_CLUSTER_H_
