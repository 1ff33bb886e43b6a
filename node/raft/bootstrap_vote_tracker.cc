#include "node/raft/bootstrap_vote_tracker.h"

#include "common/base/assert.h"

namespace tidemark::raft {
namespace {

constexpr Duration kFirstReport = Duration::Millis(1'000);
constexpr Duration kNextReport = Duration::Millis(60'000);

}  // namespace

void BootstrapAnswers::Begin(Time now, std::vector<NodeId> others) {
  if (next_report_ != Time::Never()) return;
  next_report_ = now + kFirstReport;
  silent_ = {others.begin(), others.end()};
  TM_ASSERT(silent_.size() == others.size());
}

void BootstrapAnswers::Answered(const NodeId& node, bool agrees) {
  silent_.erase(node);
  if (agrees) {
    refusing_.erase(node);
  } else {
    refusing_.insert(node);
  }
}

void BootstrapAnswers::Forget(const NodeId& node) {
  silent_.insert(node);
  refusing_.erase(node);
}

bool BootstrapAnswers::ReportIsDue(Time now) {
  if (now < next_report_) return false;
  next_report_ = now + kNextReport;
  return true;
}

}  // namespace tidemark::raft
