#include "node/raft/bootstrap_vote_tracker.h"

#include "common/base/assert.h"

namespace tidemark::raft {
namespace {

constexpr Duration kFirstReportDelay = Duration::Millis(1'000);
constexpr Duration kReportInterval = Duration::Millis(60'000);

}  // namespace

void BootstrapVoteTracker::StartWaiting(Time now, std::vector<NodeId> awaited_nodes) {
  if (next_report_at_ != Time::Never()) return;
  next_report_at_ = now + kFirstReportDelay;
  silent_nodes_ = {awaited_nodes.begin(), awaited_nodes.end()};
  TM_ASSERT(silent_nodes_.size() == awaited_nodes.size());
}

void BootstrapVoteTracker::RecordVote(const NodeId& node, bool granted) {
  silent_nodes_.erase(node);
  if (granted) {
    refusing_nodes_.erase(node);
  } else {
    refusing_nodes_.insert(node);
  }
}

void BootstrapVoteTracker::ForgetVote(const NodeId& node) {
  silent_nodes_.insert(node);
  refusing_nodes_.erase(node);
}

bool BootstrapVoteTracker::TakeDueReport(Time now) {
  if (now < next_report_at_) return false;
  next_report_at_ = now + kReportInterval;
  return true;
}

}  // namespace tidemark::raft
