// Detects that a leader's own disk hangs while the disks of a majority work. The leader updates it
// with each heartbeat.
#ifndef TIDEMARK_NODE_RAFT_DISK_HANG_DETECTOR_H_
#define TIDEMARK_NODE_RAFT_DISK_HANG_DETECTOR_H_

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

class DiskHangDetector {
 public:
  // Records the current progress. The leader's log ends at `last_index`, and its own disk has the
  // log up to `durable_index`. A responsive majority without the leader has the log on disk up to
  // `majority_index`.
  void Update(Time now, Index last_index, Index durable_index, Index majority_index);
  // Returns whether this node's disk hangs: it still lacks an entry that a majority wrote three
  // election timeouts ago. If the majority itself took longer to write the entry, that time is the
  // limit instead, up to ten timeouts.
  bool IsHung(Time now, Duration election_timeout) const;
  // Returns the entry that this node's disk is expected to acknowledge; zero if there is none.
  Index watched_index() const { return watched_index_; }

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  Index watched_index_;
  Time watched_since_;  // when the wait for the entry `watched_index_` began
  // Since when a majority has had `watched_index_`, or Never.
  Time majority_stored_at_ = Time::Never();
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_DISK_HANG_DETECTOR_H_
