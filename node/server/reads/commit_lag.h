// Tells a follower that is slow from a link that is slow. The leader's reply to a question names
// its commit index, and the entries up to that follow on the same connection. So a follower lags
// only if it still lacks them a while after the reply, however long the reply has taken.
#ifndef TIDEMARK_NODE_SERVER_READS_COMMIT_LAG_H_
#define TIDEMARK_NODE_SERVER_READS_COMMIT_LAG_H_

#include <algorithm>
#include <deque>

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::server {

class CommitLag {
 public:
  // The leader has named `committed`, which is not applied. It should be by `due`.
  void Named(Index committed, Time due) {
    if (!named_.empty()) due = std::max(due, named_.back().due);
    if (!Includes(committed)) named_.push_back({committed, due});
  }
  // Returns whether the follower has begun to lag.
  bool Update(Time now, Index applied) {
    while (!named_.empty() && named_.front().index <= applied) named_.pop_front();
    // Of those that are overdue, the last one says how long the lag lasts.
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
  // Whether a reply that is not applied yet has named `index` or a later one.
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
