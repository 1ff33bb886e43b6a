// The reads that need an entry which this node, the leader, has not applied. A newer leader may
// have committed that entry. So before such a read is refused, a quorum must confirm that this node
// still leads (ReadIndex, dissertation §6.4).
#ifndef TIDEMARK_NODE_SERVER_READS_QUORUM_CONFIRMATIONS_H_
#define TIDEMARK_NODE_SERVER_READS_QUORUM_CONFIRMATIONS_H_

#include "node/server/ports.h"
#include "node/server/reads/waiting_reads.h"

namespace tidemark::server {

class LeaderConfirmations {
 public:
  LeaderConfirmations(ReadIndexPort* read_index, WaitingReads* waiting)
      : read_index_(*read_index), by_read_id_(waiting->table()) {}

  void Start(PendingRywRead* read) {
    if (!IsPending(*read)) by_read_id_.Set(read, read_index_.Start());
  }
  // Call this when Raft has confirmed or lost its ReadIndex read `read_id`. Returns the client's
  // read that waited for it, or null.
  PendingRywRead* Take(uint64_t read_id) {
    PendingRywRead* const read = by_read_id_.Find(read_id);
    by_read_id_.Erase(read);
    return read;
  }
  // Cancels the read's pending confirmation, if any. Call this before the read is removed.
  void Abandon(const PendingRywRead& read) {
    if (IsPending(read)) read_index_.Abandon(by_read_id_.KeyOf(&read));
  }
  bool IsPending(const PendingRywRead& read) const { return by_read_id_.Has(&read); }

 private:
  ReadIndexPort& read_index_;
  WaitingReads::Queue<uint64_t> by_read_id_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_QUORUM_CONFIRMATIONS_H_
