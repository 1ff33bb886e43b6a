// The reads that need an entry which this node, the leader, has not applied. A newer leader may
// have committed that entry. So before such a read is refused, a quorum must confirm that this node
// still leads (ReadIndex, dissertation §6.4).
#ifndef TIDEMARK_NODE_SERVER_READS_QUORUM_CONFIRMATIONS_H_
#define TIDEMARK_NODE_SERVER_READS_QUORUM_CONFIRMATIONS_H_

#include "node/server/ports.h"
#include "node/server/reads/waiting_reads.h"

namespace tidemark::server {

class QuorumConfirmations {
 public:
  QuorumConfirmations(ReadIndexPort* read_index_port, WaitingReads* waiting_reads)
      : read_index_port_(*read_index_port), reads_by_id_(waiting_reads->table()) {}

  void Start(PendingRywRead* read) {
    if (!IsPending(*read)) reads_by_id_.InsertOrUpdate(read, read_index_port_.StartRead());
  }
  // Call this when Raft has confirmed or failed its ReadIndex read `read_id`. Returns the client's
  // read that waited for it, or null.
  PendingRywRead* TakeRead(uint64_t read_id) {
    PendingRywRead* const read = reads_by_id_.Find(read_id);
    reads_by_id_.Erase(read);
    return read;
  }
  // Cancels the read's pending confirmation, if any. Call this before the read is removed.
  void Abandon(const PendingRywRead& read) {
    if (IsPending(read)) read_index_port_.AbandonRead(reads_by_id_.KeyOf(&read));
  }
  bool IsPending(const PendingRywRead& read) const { return reads_by_id_.Contains(&read); }

 private:
  ReadIndexPort& read_index_port_;
  WaitingReads::Queue<uint64_t> reads_by_id_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_QUORUM_CONFIRMATIONS_H_
