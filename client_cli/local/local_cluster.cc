#include "client_cli/local/local_cluster.h"

#include <algorithm>
#include <utility>

#include "client_cli/local/harness_program.h"
#include "client_cli/local/node_log.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"

namespace tidemark::cli {

LocalCluster::LocalCluster(cluster::World* world, LocalNodes* nodes, SessionTranscript* transcript,
                           std::vector<std::string> names, std::string program, std::string log_dir,
                           KeptCluster* kept)
    : ClusterControl({std::move(names), "is not running", "ended"}),
      world_(world),
      local_nodes_(nodes),
      transcript_(transcript),
      kept_(kept),
      program_(std::move(program)),
      log_dir_(std::move(log_dir)) {
  if (!IsResumed()) SetVoters(this->nodes());
}

absl::StatusOr<std::string> LocalCluster::Kill(const std::string& node) {
  if (!local_nodes_->Kill(node).ok()) {
    return absl::FailedPreconditionError(Concat(node, " is not running"));
  }
  return WithoutMajority();
}

absl::StatusOr<std::string> LocalCluster::Restart(const std::string& node, bool wipe) {
  const auto data = wipe ? cluster::World::Data::kWipe : cluster::World::Data::kKeep;
  const absl::Status status = local_nodes_->Restart(node, data);
  if (!status.ok()) return WhyItFailed(node, status);
  if (!wipe) return "";
  wiped_.insert(node);
  if (const auto removed = removed_.extract(node); removed && removed.mapped())
    voters_.insert(node);
  return WhatWipingDid();
}

absl::Status LocalCluster::StartNew(const std::string& node) {
  if (std::find(nodes().begin(), nodes().end(), node) != nodes().end()) return absl::OkStatus();
  if (node == kClientName) {
    return absl::InvalidArgumentError(
        Concat(node, " is the name of this client: choose another one"));
  }
  if (absl::Status valid = cluster::CheckNodeName(node); !valid.ok()) return valid;
  if (kept_ != nullptr) {
    if (absl::Status noted = kept_->Join(node); !noted.ok()) return noted;
  }
  AddNode(node);
  const absl::Status status = local_nodes_->StartNew(node);
  return status.ok() ? status : WhyItFailed(node, status);
}

void LocalCluster::Type(std::string_view command) {
  local_nodes_->BeginCommand();
  transcript_->Type(command);
}

absl::Status LocalCluster::Draw(const std::string& path) {
  const absl::StatusOr<std::string> session = transcript_->Text();
  return session.ok() ? DrawSession(*session, program_, path) : session.status();
}

void LocalCluster::MembersChange(const client::ChangeMember& change) {
  if (IsResumed()) return voters_.clear();  // `removed_` lacks the removals of earlier runs
  using Kind = client::ChangeMember::Kind;
  const auto gets_vote = [this](const std::string& node) {
    if (removed_.contains(node)) {
      removed_[node] = true;
    } else {
      voters_.insert(node);
    }
  };
  switch (change.kind) {
    case Kind::kAdd:
      if (change.role == client::Role::kVoter) gets_vote(change.node);
      return;
    case Kind::kReplace:
      if (voters_.erase(change.node) > 0) gets_vote(change.by);
      removed_[change.node] = false;
      return;
    case Kind::kPromote:
      return gets_vote(change.node);
    case Kind::kRemove:
      removed_[change.node] = false;
      [[fallthrough]];
    case Kind::kDemote:
      voters_.erase(change.node);
  }
}

absl::Status LocalCluster::WhyItFailed(const std::string& node, const absl::Status& status) const {
  const std::string words = FatalMessage(log_dir_, node);
  return absl::UnavailableError(
      Concat(MessageOf(status), words.empty() ? "" : "; its last log line: ", words));
}

absl::Status LocalCluster::Partition(const std::vector<std::vector<std::string>>& groups) {
  return local_nodes_->Inject(cluster::Partition{groups});
}

std::string LocalCluster::partition() const {
  const auto& groups = world_->faults().state().groups();
  return Concat(RenderGroups(groups), groups.size() == 1 ? " | all others" : "");
}

absl::Status LocalCluster::Lag(const std::string& node, Duration lag) {
  local_nodes_->Lag(node, lag);
  return absl::OkStatus();
}

absl::Status LocalCluster::Hold(const std::string& node, bool until_read) {
  return local_nodes_->Inject(cluster::HoldEntries{node, until_read});
}

bool LocalCluster::IsHeld(const std::string& node) const {
  return world_->faults().state().entry_holds().contains(node);
}

absl::Status LocalCluster::Heal() {
  local_nodes_->Heal();
  return absl::OkStatus();
}

std::string LocalCluster::HoldsAndLags() const {
  std::string text;
  for (const std::string& node : nodes()) {
    if (IsHeld(node)) ConcatTo(&text, text.empty() ? "" : "; ", node, " is held");
    const int64_t lag_ms = local_nodes_->LagOf(node).ToMillis();
    if (lag_ms > 0) ConcatTo(&text, text.empty() ? "" : "; ", node, " lags by ", lag_ms, " ms");
  }
  return text;
}

std::string LocalCluster::WhatIsWrong() const {
  std::string text;
  for (const std::string& node : nodes()) {
    if (!Runs(node)) ConcatTo(&text, "; ", node, " is not running");
  }
  for (const std::string& node : wiped_) {
    ConcatTo(&text, "; ", node, " was wiped and does not count toward a majority");
  }
  if (!partition().empty()) ConcatTo(&text, "; partition ", partition());
  if (const std::string faults = HoldsAndLags(); !faults.empty()) ConcatTo(&text, "; ", faults);
  return text;
}

std::string LocalCluster::RecoveryHint() const {
  if (IsLost()) {
    return "a majority of the nodes was wiped, so this cluster cannot recover: `exit` and start "
           "another one";
  }
  if (!partition().empty()) return "`heal` ends the partition";
  for (const std::string& node : nodes()) {
    if (!Runs(node)) return Concat("`restart ", node, "` brings ", node, " back");
  }
  const std::string faults = HoldsAndLags();
  return faults.empty() ? "" : Concat("`heal` ends the faults (", faults, ")");
}

bool LocalCluster::IsLost() const { return voters_.size() > 1 && 2 * Counted() <= voters_.size(); }

size_t LocalCluster::Counted() const {
  return static_cast<size_t>(
      std::count_if(voters_.begin(), voters_.end(),
                    [this](const std::string& node) { return !wiped_.contains(node); }));
}

std::string LocalCluster::WhatWipingDid() const {
  if (nodes().size() == 1) return " without data, as a new cluster";
  return Concat(
      " without data: it gets all data from the others, and counts toward no majority until then",
      IsLost() ? "; there is no majority left, so this cluster cannot accept writes any more: "
                 "`exit` and start another one"
               : "");
}

std::string LocalCluster::WithoutMajority() const {
  bool any_runs = false;
  size_t counted = 0;
  std::string dead;
  for (const std::string& node : voters_) {
    const bool runs = Runs(node);
    any_runs |= runs;
    if (wiped_.contains(node)) continue;
    if (runs) {
      ++counted;
    } else {
      dead = node;
    }
  }
  if (!any_runs || dead.empty() || 2 * counted > voters_.size()) return "";
  return Concat("; no majority is running, so writes must wait for `restart ", dead, "`");
}

std::vector<std::string> LocalCluster::TakeNodeEvents() {
  std::vector<std::string> news = local_nodes_->TakeComplaints();
  if (std::string failure = transcript_->TakeFailure(); !failure.empty()) {
    news.push_back(std::move(failure));
  }
  for (const cluster::Exit& exit : local_nodes_->TakeExits()) {
    std::string text = DescribeExit(exit);
    if (!Runs(exit.node)) ConcatTo(&text, "; `restart ", exit.node, "` brings it back");
    news.push_back(std::move(text));
  }
  for (const std::string& node : world_->network().entry_holds().TakeCutOff()) {
    news.push_back(Concat("note: the hold has cut off ", node,
                          ", because the leader repeats the entries in each heartbeat. Expect "
                          "elections and failed requests until the hold ends"));
  }
  for (const std::string& node : world_->network().entry_holds().bypasses().TakeNew()) {
    news.push_back(Concat("note: the hold of ", node, " held nothing: ", cluster::kBypassAdvice));
  }
  return news;
}

std::string LocalCluster::ReviveNodes() {
  std::string text;
  for (const cluster::Exit& exit : local_nodes_->TakeExits()) {
    ConcatTo(&text, text.empty() ? "" : "; ", DescribeExit(exit));
    const absl::StatusOr<std::string> restarted = Restart(exit.node, /*wipe=*/false);
    ConcatTo(&text, "; ",
             restarted.ok() ? "the client has restarted it" : MessageOf(restarted.status()));
  }
  return text;
}

std::string LocalCluster::DescribeExit(const cluster::Exit& exit) const {
  std::string text = Concat(exit.node, " ", exit.status.ToString());
  const std::string requests = local_nodes_->Unanswered(exit.node);
  if (!requests.empty()) ConcatTo(&text, " after ", requests);
  const std::string words = FatalMessage(log_dir_, exit.node);
  if (exit.status.signal == 0 && !words.empty()) ConcatTo(&text, "; its last log line: ", words);
  return text;
}

}  // namespace tidemark::cli
