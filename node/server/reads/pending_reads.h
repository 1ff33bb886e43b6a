// The linearizable reads of this node's clients. Every node serves them (ReadIndex, dissertation
// §6.4).
#ifndef TIDEMARK_NODE_SERVER_READS_PENDING_READS_H_
#define TIDEMARK_NODE_SERVER_READS_PENDING_READS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "common/base/time.h"
#include "node/server/node_view.h"
#include "node/server/pending_request_table.h"
#include "node/server/ports.h"
#include "node/server/reads/verdict.h"
#include "node/server/writes/pending_writes.h"
#include "protocol/requests.h"

namespace tidemark::server {

class PendingReads {
 public:
  PendingReads(const NodeView* node, const PendingWrites* writes, ReplyPort* reply_port,
               PeerPort* peer_port, ReadIndexPort* read_index_port);

  // Call this before the first read of a step.
  void BeginStep() { current_step_read_id_ = 0; }
  void Add(protocol::ClientRef&& from, protocol::ReadRequest&& request, const Token& token);

  // These two report the result of Raft's ReadIndex read `read_id`: a quorum has confirmed that
  // this node leads, or the leadership was lost first. Both return false if the read does not
  // belong to this table.
  bool OnReadConfirmed(uint64_t read_id, Index read_index);
  bool OnReadFailed(uint64_t read_id);
  // The leader, which may be this node, has answered request `request_number` with a confirmed
  // `read_index`. `hash` is the hash of the leader's log at that index.
  void OnReadIndexKnown(uint64_t request_number, Index read_index, raft::HistoryHash hash);
  void OnLeaderChanged();
  // Answers the reads that can be served now. Call this when the applied index has risen, or a new
  // step has begun.
  void OnAppliedIndexAdvanced();
  // Answers the reads that waited for earlier writes (Options::reads_in_order), if those writes
  // have finished. Call this before a later write is applied.
  void OnWritesFinished() {
    if (!waiting_for_writes_.empty()) ServeAfterWrites();
  }
  // Whether some read could be answered but has to wait for the next step.
  bool HasPostponed() const;
  void ProcessTimeouts();
  // Answers the reads that time out at or before `until`.
  void FailExpired(Time until);
  // Refuses all pending reads, because this node's state can no longer be trusted.
  void FailAll();

  Time deadline() const { return pending_reads_.deadline(); }
  size_t size() const { return pending_reads_.size(); }
  size_t bytes() const { return pending_bytes_; }

 private:
  struct PendingRead : TrackedRequest {
    protocol::ClientRef from;
    std::string key;
    bool meta = false;
    Token token;
    std::optional<Index> read_index;  // set once confirmed; the read waits until it is applied
    raft::HistoryHash read_hash;      // the history hash of the leader's log at read_index
    ClusterId cluster;                // the cluster whose leader confirmed read_index
    uint64_t read_id = 0;             // the id of its last Raft read; zero if none

    size_t SizeBytes() const;
  };

  // Reads that share one confirmation of this node's leadership.
  struct SharedConfirmation {
    absl::InlinedVector<uint64_t, 1> request_numbers;
    size_t waiting_count = 0;  // how many of the reads have not expired
  };

  void RequestReadIndex(PendingRead* read);
  void StartConfirmation(PendingRead* read);
  // Call this when `read` has timed out. Cancels its leadership confirmation if no other read
  // shares it.
  void AbandonConfirmation(const PendingRead& read);
  // Calls ServeOrRefuse as soon as the read's index is applied.
  void ServeWhenApplied(PendingRead* read);
  // Serves a read whose index is applied, or refuses it if its session token is invalid. Requests a
  // new index if this one belongs to another cluster or log history.
  void ServeOrRefuse(PendingRead* read);
  void Serve(PendingRead* pending_read);
  // Removes the read and returns it.
  std::unique_ptr<PendingRead> Remove(PendingRead* read);
  // Returns whether all writes that came before `request_number` have an outcome.
  bool EarlierWritesAreDone(uint64_t request_number) const {
    return request_number < writes_.first_pending_number();
  }
  void ServeAfterWrites();

  const NodeView& node_;
  const PendingWrites& writes_;
  ReplyPort& reply_port_;
  PeerPort& peer_port_;
  ReadIndexPort& read_index_port_;

  PendingRequestTable<PendingRead> pending_reads_;
  size_t pending_bytes_ = 0;  // the memory of all pending reads
  absl::flat_hash_map<uint64_t, SharedConfirmation> confirmations_by_read_id_;
  // The id of the Raft read that this step's reads share; zero before the step's first read.
  uint64_t current_step_read_id_ = 0;
  // Confirmed reads whose index is not applied yet, or that are not answered yet.
  std::multimap<Index, uint64_t> numbers_by_read_index_;
  // The numbers of confirmed reads that wait for earlier writes, sorted.
  std::deque<uint64_t> waiting_for_writes_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_PENDING_READS_H_
