// Distinguishes a slow follower from a slow link. Each reply of the leader carries its commit
// index, and the entries up to that index follow on the same connection. So a follower lags only if
// it still lacks those entries some time after the reply, however long the reply itself took.
#ifndef TIDEMARK_NODE_SERVER_READS_COMMIT_LAG_H_
#define TIDEMARK_NODE_SERVER_READS_COMMIT_LAG_H_

#include <algorithm>
#include <deque>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::server {

class CommitLag {
 public:
  // Records that the leader has reported `commit_index`, which this node should apply by `due_at`.
  void OnCommitReported(Index commit_index, Time due_at) {
    if (!reported_commits_.empty()) due_at = std::max(due_at, reported_commits_.back().due_at);
    if (!IsKnownCommitted(commit_index)) reported_commits_.push_back({commit_index, due_at});
  }
  // Returns true if the follower lags now, and did not at the previous call.
  bool Update(Time now, Index applied_index) {
    while (!reported_commits_.empty() && reported_commits_.front().index <= applied_index) {
      reported_commits_.pop_front();
    }
    // Keep only the last overdue index, because the lag lasts until that index is applied.
    while (reported_commits_.size() > 1 && reported_commits_[1].due_at <= now) {
      reported_commits_.pop_front();
    }
    const bool was_lagging = is_lagging_;
    is_lagging_ = !reported_commits_.empty() && reported_commits_.front().due_at <= now;
    return is_lagging_ && !was_lagging;
  }
  void OnLeaderChanged() {
    reported_commits_.clear();
    is_lagging_ = false;
  }

  bool is_lagging() const { return is_lagging_; }
  // Whether the leader has reported a commit index of at least `index` that is not applied yet.
  bool IsKnownCommitted(Index index) const {
    return !reported_commits_.empty() && index <= reported_commits_.back().index;
  }
  Time deadline() const {
    return is_lagging_ || reported_commits_.empty() ? Time::Never()
                                                    : reported_commits_.front().due_at;
  }

 private:
  struct ReportedCommit {
    Index index;
    Time due_at;
  };

  std::deque<ReportedCommit> reported_commits_;
  bool is_lagging_ = false;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_COMMIT_LAG_H_
