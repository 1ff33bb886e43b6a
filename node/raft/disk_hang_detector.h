// Detects that a leader's own disk hangs while the disks of a majority work. The leader updates it
// with each heartbeat.
#ifndef TIDEMARK_NODE_RAFT_DISK_HANG_DETECTOR_H_
#define TIDEMARK_NODE_RAFT_DISK_HANG_DETECTOR_H_

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

class DiskWatch {
 public:
  // Records the current progress. The leader's log ends at `last`, and its own disk has the log up
  // to `durable`. A responsive majority without the leader has the log on disk up to `others`.
  void Update(Time now, Index last, Index durable, Index others);
  // Returns whether this node's disk hangs: it still lacks an entry that a majority wrote three
  // election timeouts ago. If the majority itself took longer to write the entry, that time is the
  // limit instead, up to ten timeouts.
  bool Hangs(Time now, Duration election_timeout) const;
  // Returns the entry that this node's disk is expected to acknowledge; zero if there is none.
  Index watched() const { return watched_; }

 private:
  friend struct StateView;  // lets verification tools copy and compare nodes

  Index watched_;
  Time since_;                        // when the wait for the entry `watched_` began
  Time others_have_ = Time::Never();  // since when a majority has had `watched_`, or Never
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_DISK_HANG_DETECTOR_H_
