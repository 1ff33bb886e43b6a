#include "client_cli/local/local_cluster.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "client_cli/commands/harness_program.h"
#include "client_cli/output/node_log.h"
#include "client_cli/output/render.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/process/names.h"
#include "common/text/shell_word.h"

namespace tidemark::cli {

LocalCluster::LocalCluster(cluster::World* world, LocalNodes* nodes, SessionTranscript* transcript,
                           std::vector<std::string> names, std::string program,
                           std::string node_flag, std::string log_dir,
                           PersistentCluster* persistent_cluster)
    : ClusterControl({std::move(names), "is not running", "ended"}),
      world_(world),
      local_nodes_(nodes),
      transcript_(transcript),
      persistent_cluster_(persistent_cluster),
      node_program_(std::move(program)),
      node_flag_(std::move(node_flag)),
      log_dir_(std::move(log_dir)) {
  if (!IsResumed()) SetVoters(this->node_names());
}

absl::StatusOr<std::string> LocalCluster::Kill(const std::string& node) {
  if (!local_nodes_->Kill(node).ok()) {
    return absl::FailedPreconditionError(Concat(node, " is not running"));
  }
  return NoMajorityWarning();
}

absl::StatusOr<std::string> LocalCluster::Restart(const std::string& node, bool wipe) {
  const auto data = wipe ? cluster::World::RestartData::kWipe : cluster::World::RestartData::kKeep;
  const absl::Status status = local_nodes_->Restart(node, data);
  if (!status.ok()) return WithLastLogLine(node, status);
  if (!wipe) return "";
  wiped_nodes_.insert(node);
  if (const auto removed = removed_nodes_.extract(node); removed && removed.mapped()) {
    voters_.insert(node);
  }
  return DescribeWipeEffect();
}

absl::Status LocalCluster::StartNewNode(const std::string& node) {
  if (std::ranges::contains(node_names(), node)) {
    return absl::OkStatus();
  }
  if (node == kClientName) {
    return absl::InvalidArgumentError(
        Concat(node, " is the name of this client: choose another one"));
  }
  if (absl::Status name_status = cluster::CheckNodeName(node); !name_status.ok()) {
    return name_status;
  }
  if (persistent_cluster_ != nullptr) {
    if (absl::Status save_status = persistent_cluster_->AddJoinedNode(node); !save_status.ok()) {
      return save_status;
    }
  }
  AddNode(node);
  const absl::Status status = local_nodes_->StartNewNode(node);
  return status.ok() ? status : WithLastLogLine(node, status);
}

void LocalCluster::OnCommandTyped(std::string_view command) {
  local_nodes_->BeginCommand();
  transcript_->OnCommandTyped(command);
  if (SessionRecorder* const recorder = local_nodes_->recorder()) recorder->OnCommandTyped(command);
}

absl::StatusOr<std::string> LocalCluster::RecordTranscript(const std::string& path) {
  SessionRecorder* const recorder = local_nodes_->recorder();
  absl::Status status =
      recorder != nullptr ? recorder->StartRecordingTo(path) : transcript_->StartRecordingTo(path);
  if (!status.ok()) return status;
  const bool is_checkout = std::getenv("BUILD_WORKSPACE_DIRECTORY") != nullptr;
  // tools/run passes its smaller build of the harness's default node.
  const bool is_default_node = node_flag_.empty() || node_flag_.ends_with("/without_serve/node");
  return Concat(is_checkout ? "bazel run //harness --" : NameOf(Program::kHarness), " replay ",
                recorder == nullptr || recorder->is_tidemark() ? "" : "--clock real ",
                is_default_node ? "" : Concat("--node ", ShellWord(node_flag_), " "),
                ShellPath(path));
}

absl::Status LocalCluster::DrawDiagram(const std::string& path) {
  const absl::StatusOr<std::string> session = transcript_->Text();
  return session.ok() ? DrawSession(*session, node_program_, path) : session.status();
}

void LocalCluster::OnMembershipChangeAccepted(const client::ChangeMember& change) {
  if (IsResumed()) return voters_.clear();  // `removed_nodes_` lacks the removals of earlier runs
  using Kind = client::ChangeMember::Kind;
  const auto add_voter = [this](const std::string& node) {
    if (removed_nodes_.contains(node)) {
      removed_nodes_[node] = true;
    } else {
      voters_.insert(node);
    }
  };
  switch (change.kind) {
    case Kind::kAdd:
      if (change.role == client::Role::kVoter) add_voter(change.node);
      return;
    case Kind::kReplace:
      if (voters_.erase(change.node) > 0) add_voter(change.by);
      removed_nodes_[change.node] = false;
      return;
    case Kind::kPromote:
      return add_voter(change.node);
    case Kind::kRemove:
      removed_nodes_[change.node] = false;
      [[fallthrough]];
    case Kind::kDemote:
      voters_.erase(change.node);
  }
}

absl::Status LocalCluster::WithLastLogLine(const std::string& node,
                                           const absl::Status& status) const {
  const std::string last_log_line = LastLogLine(log_dir_, node);
  return absl::UnavailableError(Concat(
      MessageOf(status), last_log_line.empty() ? "" : "; its last log line: ", last_log_line));
}

absl::Status LocalCluster::Partition(const std::vector<std::vector<std::string>>& groups) {
  return local_nodes_->Inject(cluster::Partition{groups});
}

std::string LocalCluster::DescribePartition() const {
  const auto& groups = world_->faults().state().partition_groups();
  return Concat(RenderGroups(groups), groups.size() == 1 ? " | all others" : "");
}

absl::Status LocalCluster::Lag(const std::string& node, Duration lag) {
  local_nodes_->Lag(node, lag);
  return absl::OkStatus();
}

absl::Status LocalCluster::Hold(const std::string& node, bool until_read) {
  return local_nodes_->Inject(cluster::HoldEntries{node, until_read});
}

bool LocalCluster::AreEntriesWithheld(const std::string& node) const {
  return world_->faults().state().entry_holds().contains(node);
}

absl::Status LocalCluster::Heal() {
  local_nodes_->Heal();
  return absl::OkStatus();
}

std::string LocalCluster::DescribeHoldsAndLags() const {
  std::string text;
  for (const std::string& node : node_names()) {
    if (AreEntriesWithheld(node)) ConcatTo(&text, text.empty() ? "" : "; ", node, " is held");
    const int64_t lag_ms = local_nodes_->LagOf(node).ToMillis();
    if (lag_ms > 0) ConcatTo(&text, text.empty() ? "" : "; ", node, " lags by ", lag_ms, " ms");
  }
  return text;
}

std::string LocalCluster::DescribeFaults() const {
  std::string text;
  for (const std::string& node : node_names()) {
    if (!IsRunning(node)) ConcatTo(&text, "; ", node, " is not running");
  }
  for (const std::string& node : wiped_nodes_) {
    ConcatTo(&text, "; ", node, " was wiped and does not count toward a majority");
  }
  if (!DescribePartition().empty()) ConcatTo(&text, "; partition ", DescribePartition());
  if (const std::string faults = DescribeHoldsAndLags(); !faults.empty()) {
    ConcatTo(&text, "; ", faults);
  }
  return text;
}

std::string LocalCluster::RecoveryHint() const {
  if (IsUnrecoverable()) {
    return "a majority of the nodes was wiped, so this cluster cannot recover: `exit` and start "
           "another one";
  }
  if (!DescribePartition().empty()) return "`heal` ends the partition";
  for (const std::string& node : node_names()) {
    if (!IsRunning(node)) return Concat("`restart ", node, "` brings ", node, " back");
  }
  const std::string faults = DescribeHoldsAndLags();
  return faults.empty() ? "" : Concat("`heal` ends the faults (", faults, ")");
}

bool LocalCluster::IsUnrecoverable() const {
  return voters_.size() > 1 && 2 * CountUnwipedVoters() <= voters_.size();
}

size_t LocalCluster::CountUnwipedVoters() const {
  return static_cast<size_t>(std::ranges::count_if(
      voters_, [this](const std::string& node) { return !wiped_nodes_.contains(node); }));
}

std::string LocalCluster::DescribeWipeEffect() const {
  if (node_names().size() == 1) return " without data, as a new cluster";
  return Concat(
      " without data: it gets all data from the others, and counts toward no majority until then",
      IsUnrecoverable()
          ? "; there is no majority left, so this cluster cannot accept writes any more: "
            "`exit` and start another one"
          : "");
}

std::string LocalCluster::NoMajorityWarning() const {
  bool is_any_running = false;
  size_t running_voter_count = 0;
  std::string stopped_voter;
  for (const std::string& node : voters_) {
    const bool is_running = IsRunning(node);
    is_any_running |= is_running;
    if (wiped_nodes_.contains(node)) continue;
    if (is_running) {
      ++running_voter_count;
    } else {
      stopped_voter = node;
    }
  }
  if (!is_any_running || stopped_voter.empty() || 2 * running_voter_count > voters_.size()) {
    return "";
  }
  return Concat("; no majority is running, so writes must wait for `restart ", stopped_voter, "`");
}

std::vector<std::string> LocalCluster::TakeNodeEvents() {
  std::vector<std::string> events = local_nodes_->TakeWarnings();
  if (std::string failure = transcript_->TakeFailure(); !failure.empty()) {
    events.push_back(std::move(failure));
  }
  if (SessionRecorder* const recorder = local_nodes_->recorder()) {
    events.append_range(recorder->Save(/*has_ended=*/false));
  }
  for (const cluster::NodeExit& exit : local_nodes_->TakeExits()) {
    std::string text = DescribeExit(exit);
    if (!IsRunning(exit.node)) ConcatTo(&text, "; `restart ", exit.node, "` brings it back");
    events.push_back(std::move(text));
  }
  for (const std::string& node : world_->network().entry_holds().TakeCutOffNodes()) {
    events.push_back(Concat("note: the hold has cut off ", node,
                            ", because the leader repeats the entries in each heartbeat. Expect "
                            "elections and failed requests until the hold ends"));
  }
  for (const std::string& node :
       world_->network().entry_holds().bypass_detector().TakeNewlyBypassed()) {
    events.push_back(Concat("note: the hold of ", node, " held nothing: ", cluster::kBypassAdvice));
  }
  return events;
}

std::string LocalCluster::RestartExitedNodes() {
  std::string text;
  for (const cluster::NodeExit& exit : local_nodes_->TakeExits()) {
    ConcatTo(&text, text.empty() ? "" : "; ", DescribeExit(exit));
    const absl::StatusOr<std::string> restart_note = Restart(exit.node, /*wipe=*/false);
    ConcatTo(&text, "; ",
             restart_note.ok() ? "the client has restarted it" : MessageOf(restart_note.status()));
  }
  return text;
}

std::string LocalCluster::DescribeExit(const cluster::NodeExit& exit) const {
  std::string text = Concat(exit.node, " ", exit.status.ToString());
  const std::string requests = local_nodes_->DescribeUnansweredRequests(exit.node);
  if (!requests.empty()) ConcatTo(&text, " after ", requests);
  const std::string last_log_line = LastLogLine(log_dir_, exit.node);
  if (exit.status.signal == 0 && !last_log_line.empty()) {
    ConcatTo(&text, "; its last log line: ", last_log_line);
  }
  return text;
}

}  // namespace tidemark::cli
