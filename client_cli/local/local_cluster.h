// A cluster that the client has started on this machine.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_CLUSTER_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_CLUSTER_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client_cli/cluster_control.h"
#include "client_cli/local/local_nodes.h"
#include "client_cli/local/persistent_cluster.h"
#include "client_cli/local/session_transcript.h"
#include "cluster/world.h"

namespace tidemark::cli {

class LocalCluster final : public ClusterControl {
 public:
  // `program` is the node command. `log_dir` receives the nodes' stderr. `kept` may be null.
  LocalCluster(cluster::World* world, LocalNodes* nodes, SessionTranscript* transcript,
               std::vector<std::string> names, std::string program, std::string log_dir,
               KeptCluster* kept);

  bool Runs(const std::string& node) const override { return world_->Running(node); }
  bool IsHeld(const std::string& node) const override;
  absl::StatusOr<std::string> Kill(const std::string& node) override;
  absl::StatusOr<std::string> Restart(const std::string& node, bool wipe) override;
  absl::Status Partition(const std::vector<std::vector<std::string>>& groups) override;
  absl::Status Lag(const std::string& node, Duration lag) override;
  absl::Status Hold(const std::string& node, bool until_read) override;
  absl::Status Heal() override;
  absl::Status StartNew(const std::string& node) override;
  void Type(std::string_view command) override;
  absl::Status Record(const std::string& path) override { return transcript_->RecordTo(path); }
  absl::Status Draw(const std::string& path) override;
  void MembersChange(const client::ChangeMember& change) override;
  bool LacksVoters() const override { return IsResumed() && voters_.empty(); }
  void SetVoters(const std::vector<std::string>& voters) override {
    voters_ = {voters.begin(), voters.end()};
  }
  uint64_t KeptIndex() const override { return kept_ == nullptr ? 0 : kept_->index(); }
  absl::Status KeepIndex(uint64_t index) override {
    return kept_ == nullptr ? absl::OkStatus() : kept_->KeepIndex(index);
  }
  std::vector<std::string> wiped() const override { return {wiped_.begin(), wiped_.end()}; }
  void CountsAgain(const std::string& node) override { wiped_.erase(node); }

  std::string partition() const override;
  std::string HoldsAndLags() const override;
  std::string WhatIsWrong() const override;
  std::string RecoveryHint() const override;
  bool IsLost() const override;
  std::vector<std::string> TakeNodeEvents() override;
  std::string ReviveNodes() override;
  std::string UnansweredRequests() const override { return local_nodes_->Unanswered(); }

 private:
  bool IsResumed() const { return kept_ != nullptr && !kept_->is_new(); }
  std::string DescribeExit(const cluster::Exit& exit) const;
  absl::Status WhyItFailed(const std::string& node, const absl::Status& status) const;
  std::string WhatWipingDid() const;
  // Returns the number of voters, except wiped ones that are not known to have rejoined.
  size_t Counted() const;
  // Returns a warning if stopped voters leave no running majority, not counting wiped nodes.
  // Returns an empty string otherwise, and if no voter runs.
  std::string WithoutMajority() const;

  cluster::World* const world_;
  LocalNodes* const local_nodes_;
  SessionTranscript* const transcript_;
  KeptCluster* const kept_;
  const std::string program_;
  const std::string log_dir_;
  // The voters once all accepted membership changes complete, except the nodes in `removed_`.
  // Empty if they are unknown, and then no message says that a majority is missing.
  std::set<std::string> voters_;
  std::set<std::string> wiped_;
  // The nodes removed from the cluster, which can rejoin only after `restart --wipe`. The value is
  // true if the node has been added back as a voter.
  std::map<std::string, bool> removed_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_LOCAL_CLUSTER_H_
