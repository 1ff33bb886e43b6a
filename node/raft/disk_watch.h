// Detects that a leader's own disk hangs while the disks of a majority work. The leader updates it
// with each heartbeat.
#ifndef TIDEMARK_NODE_RAFT_DISK_WATCH_H_
#define TIDEMARK_NODE_RAFT_DISK_WATCH_H_

#include "common/base/time.h"
#include "node/raft/types.h"

namespace tidemark::raft {

class DiskWatch {
 public:
  // The leader's log ends at `last`, and its disk has acknowledged everything up to `durable`. A
  // majority that does not include the leader, and that answers, has everything up to `others` on
  // disk.
  void Update(Time now, Index last, Index durable, Index others);
  // Returns true if for three election timeouts a majority has had an entry on disk that this disk
  // has not acknowledged. If the majority itself took longer than that, the disk is given as long,
  // up to ten timeouts: a slow disk among slow disks does not hang.
  bool Hangs(Time now, Duration election_timeout) const;
  // The entry that this disk is watched for; zero if there is none.
  Index watched() const { return watched_; }

 private:
  friend struct StateView;  // raft.h

  Index watched_;
  Time since_;                        // since when the entry is watched
  Time others_have_ = Time::Never();  // since when a majority has it
};

}  // namespace tidemark::raft

#endif  // TIDEMARK_NODE_RAFT_DISK_WATCH_H_
