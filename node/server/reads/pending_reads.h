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
  PendingReads(const NodeView* node, const PendingWrites* writes, ReplyPort* clients,
               PeerPort* peers, ReadIndexPort* read_index);

  // Call this before the first read of a step.
  void BeginStep() { read_id_of_step_ = 0; }
  void Add(protocol::ClientRef&& from, protocol::ReadRequest&& request, const Token& token);

  // These two report the result of Raft's ReadIndex read `read_id`: a quorum has confirmed that
  // this node leads, or the leadership was lost first. Both return false if the read does not
  // belong to this table.
  bool Confirmed(uint64_t read_id, Index read_index);
  bool Lost(uint64_t read_id);
  // The leader, which may be this node, has answered request `number` with a confirmed
  // `read_index`. `hash` is the hash of the leader's log at that index.
  void ReadIndexKnown(uint64_t number, Index read_index, raft::HistoryHash hash);
  void LeaderChanged();
  // Answers the reads that can be served now. Call this when applied() has risen, or a new step has
  // begun.
  void Advanced();
  // Answers the reads that waited for earlier writes (Options::reads_in_order), if those writes
  // have finished. Call this before a later write is applied.
  void WritesFinished() {
    if (!after_writes_.empty()) ServeAfterWrites();
  }
  // Whether some read could be answered but has to wait for the next step.
  bool HasPostponed() const;
  void PassDeadlines();
  // Answers the reads that time out at or before `until`.
  void Expire(Time until);
  // Refuses all pending reads, because this node's state can no longer be trusted.
  void Suspend();

  Time deadline() const { return pending_.deadline(); }
  size_t size() const { return pending_.size(); }
  size_t bytes() const { return bytes_; }

 private:
  struct Pending : OutstandingRequest {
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
  struct Shared {
    absl::InlinedVector<uint64_t, 1> reads;  // the reads' request numbers
    size_t waiting = 0;                      // how many of the reads have not expired
  };

  void Ask(Pending* read);
  void Confirm(Pending* read);
  // Call this when `read` has timed out. Cancels its leadership confirmation if no other read
  // shares it.
  void AbandonConfirmation(const Pending& read);
  // Calls ServeOrRefuse as soon as the read's index is applied.
  void ServeWhenApplied(Pending* read);
  // Serves a read whose index is applied, or refuses it if its session token is invalid. Requests a
  // new index if this one belongs to another cluster or log history.
  void ServeOrRefuse(Pending* read);
  void Serve(Pending* pending);
  // Removes the read and returns it.
  std::unique_ptr<Pending> Remove(Pending* read);
  // Returns whether all writes that came before `number` have an outcome.
  bool IsNext(uint64_t number) const { return number < writes_.first_open(); }
  void ServeAfterWrites();

  const NodeView& node_;
  const PendingWrites& writes_;
  ReplyPort& clients_;
  PeerPort& peers_;
  ReadIndexPort& read_index_;

  Outstanding<Pending> pending_;
  size_t bytes_ = 0;  // the memory of all pending reads
  absl::flat_hash_map<uint64_t, Shared> by_read_id_;
  // The id of the Raft read that this step's reads share; zero before the step's first read.
  uint64_t read_id_of_step_ = 0;
  // Confirmed reads whose index is not applied yet, or that are not answered yet.
  std::multimap<Index, uint64_t> by_read_index_;
  // The numbers of confirmed reads that wait for earlier writes, sorted.
  std::deque<uint64_t> after_writes_;
};

}  // namespace tidemark::server

#endif  // TIDEMARK_NODE_SERVER_READS_PENDING_READS_H_
