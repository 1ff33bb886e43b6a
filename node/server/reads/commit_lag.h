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
  // Records that the leader has reported the commit index `committed`, which this node should apply
  // by `due`.
  void Named(Index committed, Time due) {
    if (!named_.empty()) due = std::max(due, named_.back().due);
    if (!Includes(committed)) named_.push_back({committed, due});
  }
  // Returns true if the follower lags now, and did not at the previous call.
  bool Update(Time now, Index applied) {
    while (!named_.empty() && named_.front().index <= applied) named_.pop_front();
    // Keep only the last overdue index, because the lag lasts until that index is applied.
    while (named_.size() > 1 && named_[1].due <= now) named_.pop_front();
    const bool lagged = lags_;
    lags_ = !named_.empty() && named_.front().due <= now;
    return lags_ && !lagged;
  }
  void LeaderChanged() {
    named_.clear();
    lags_ = false;
  }

  bool lags() const { return lags_; }
  // Whether the leader has reported a commit index of at least `index` that is not applied yet.
  bool Includes(Index index) const { return !named_.empty() && index <= named_.back().index; }
  Time deadline() const { return lags_ || named_.empty() ? Time::Never() : named_.front().due; }

 private:
  struct Commit {
    Index index;
    Time due;
  };

  std::deque<Commit> named_;
  bool lags_ = false;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_COMMIT_LAG_H_
