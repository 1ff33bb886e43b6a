// How Server handles peer messages and the disk's reports.
#include <cstdint>
#include <utility>
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/server/refusals.h"
#include "node/server/server.h"

namespace tidemark::server {
namespace {

// Returns whether to reject commands that store values, to keep the remaining disk space for a
// snapshot. A follower whose snapshot failed although the log still has space accepts them until
// its next attempt. Otherwise it could never reach later deletions in the log, which shrink the
// snapshot.
bool SavesSpace(const NodeView& node, const SnapshotTaker& snapshots, const FreeSpace& free_space) {
  if (!snapshots.needs_space()) return false;
  const bool between_attempts = snapshots.failed_with_free_space() && !node.state().copying();
  return node.raft().filters_commands() || node.leads() || free_space.full || !between_attempts;
}

}  // namespace

void Server::Handle(PeerConnected& connected) {
  state_check_.Connected(connected.peer.node.id);
  preferred_leader_.Connected(connected.peer.node.id, connected.boot_id);
  consensus_.Change()->Connected(std::move(connected.peer));
}

void Server::Handle(PeerDisconnected& ended) {
  state_check_.Disconnected(ended.peer);
  consensus_.Change()->Disconnected(ended.peer);
}

void Server::Handle(PeerMessage& message) {
  auto* consensus = std::get_if<raft::Body>(&message.body);
  if (consensus_.Change()->Admit(node_.now(), message.header, consensus) ==
      raft::Admission::kRefused) {
    // Count the message as rejected, unless it is a Ping: the heartbeat sent with a Ping is already
    // counted.
    if (consensus == nullptr || !std::holds_alternative<raft::Ping>(*consensus))
      ++rejected_messages_;
    return;
  }
  std::visit([&](auto& body) { Receive(message.header, body); }, message.body);
}

void Server::Receive(const raft::Header& header, raft::Body& consensus) {
  if (const auto* request = std::get_if<raft::RequestVote>(&consensus))
    preferred_leader_.AskedForVote(header.from.id, *request);
  if (const auto* install = std::get_if<raft::InstallSnapshot>(&consensus))
    ryw_reads_.SnapshotArrived(install->chunk.bytes.size());
  consensus_.Change()->Receive(node_.now(), header, std::move(consensus));
}

void Server::Receive(const raft::Header& header, PeerRequest& peer_request) {
  if (!sound()) return forwarded_.Decline(header.from.id, peer_request);
  forwarded_.Asked(header.from.id, peer_request);
}

void Server::Receive(const raft::Header& header, StateHash& hash) {
  state_check_.Received(header.from, hash);
}

void Server::Receive(const raft::Header& header, PeerReply& answer) {
  // Ignore a reply to an earlier run of this process, whose clients no longer wait. Ignore all
  // replies while this node's state is not trusted.
  if (answer.boot_id != raft_.identity().boot_id.value() || !sound()) return;
  const NodeId& from = header.from.id;
  const uint64_t number = answer.number;
  std::visit(
      Overloaded{
          [&](const protocol::ApplyResult& applied) { writes_.Answered(number, applied); },
          [&](const CannotAppend& refused) {
            writes_.CannotAppend(number, refused.refusal_reason);
          },
          [&](ReadServed& served) { ryw_reads_.Served(number, from, std::move(served)); },
          [&](const ReadRefused& refused) { ryw_reads_.Refused(number, from, refused); },
          [&](const CatchUpReply& reply) { ryw_reads_.CatchUpAnswered(number, from, reply); },
          [&](const ReadIndexReply& confirmed) {
            reads_.ReadIndexKnown(number, confirmed.read_index, confirmed.read_hash);
            freshness_.ReadIndexKnown(number, confirmed.read_index, confirmed.read_hash);
            ryw_reads_.BecameFresh();
            ryw_reads_.LeaderCommitted(confirmed.read_index);
          },
          [&](const TransferRefused&) { transfers_.Refused(number); },
          // Ignore NotLeader: the request is retried on its timer, or when the leader changes.
          [](const NotLeader&) {}},
      answer.result);
}

void Server::Handle(Persisted& persisted) {
  TM_ASSERT(persisted.sequence <= sequence_);
  if (timed_sync_ && timed_sync_->sequence <= persisted.sequence) {
    consensus_.Change()->SyncTook(node_.now(), node_.now() - timed_sync_->began);
    timed_sync_.reset();
  }
  consensus_.Change()->Persisted(node_.now(), persisted.sequence);
  writes_.Persisted(persisted.sequence);
}

void Server::Handle(FreeSpace& free_space) {
  free_space_ = free_space;
  snapshots_.DiskHas(free_space);
  ShareSpace();
}

// Divides the disk space between log and snapshot. Only a snapshot can shorten the log, so on a
// nearly full disk, writes of values wait for a snapshot, and are refused if the snapshot does not
// fit. Deletions are still accepted, because they make the next snapshot smaller.
void Server::ShareSpace() {
  const bool saves = SavesSpace(node_, snapshots_, free_space_);
  const bool full = free_space_.full || (snapshots_.needs_space() && snapshots_.failed());
  consensus_.Change()->SetCommandFilter(saves ? StoresNoValue : nullptr);
  consensus_.Change()->SetSpace(free_space_.sequence, free_space_.bytes, full);
  if (full != log_.disk_full()) events_.Report(full ? Event(DiskIsFull{}) : Event(DiskHasSpace{}));
  log_.set_disk_full(full);
  writes_.RetryAppending();
  forwarded_.RetryAppending();
}

void Server::Handle(Backpressure& pressure) {
  consensus_.Change()->SetBackpressure(pressure.on);
  writes_.RetryAppending();
  forwarded_.RetryAppending();
}

bool Server::UpdateSpace() {
  const bool was_refusing = log_.disk_full() && !free_space_.full && !snapshots_.needs_space();
  if (SavesSpace(node_, snapshots_, free_space_) == raft_.filters_commands() && !was_refusing)
    return false;
  ShareSpace();
  return true;
}

void Server::Handle(SnapshotTaken& taken) {
  if (snapshots_.Written(taken.snapshot)) consensus_.Change()->SnapshotWritten(*taken.snapshot);
  if (!taken.snapshot) backups_.SnapshotFailed();
  if (!raft_.filters_commands()) return;
  consensus_.Change()->SetCommandFilter(nullptr);
  ShareSpace();
}

void Server::Handle(SnapshotBytes& bytes) {
  if (bytes.damaged && bytes.chunk.snapshot == raft_.snapshot()) snapshots_.Damaged();
  if (!backups_.TakeChunk(bytes.chunk)) consensus_.Change()->SnapshotBytes(bytes.chunk);
}

void Server::Handle(LogEntries& read) {
  if (consensus_.Change()->EntriesRead(read.read, read.entries) || read.problem.empty()) return;
  events_.Report(OwnLogUnreadable{read.read.prev.index.Next(), std::move(read.problem)});
}

void Server::Handle(TransferLeadership& transfer) {
  if (raft_.leads()) log_.HandOver(transfer.to);
}

}  // namespace tidemark::server
