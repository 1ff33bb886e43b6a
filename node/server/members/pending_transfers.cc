#include "node/server/members/pending_transfers.h"

#include <utility>

#include "common/base/assert.h"
#include "node/server/refusals.h"

namespace tidemark::server {

using protocol::ClientRef;
using protocol::ReplyBody;
using protocol::TransferOk;

PendingTransfers::PendingTransfers(const NodeView* node, ReplyPort* reply_port, PeerPort* peer_port,
                                   LogPort* log_port)
    : node_(*node), reply_port_(*reply_port), peer_port_(*peer_port), log_port_(*log_port) {}

void PendingTransfers::Add(ClientRef from, NodeId to) {
  PendingTransfer transfer;
  transfer.from = std::move(from);
  transfer.target = std::move(to);
  RequestTransfer(pending_transfers_.Add(peer_port_.NewRequestNumber(), node_.NewRequestDeadline(),
                                         std::move(transfer)));
}

void PendingTransfers::RequestTransfer(PendingTransfer* transfer) {
  TM_ASSERT(transfer != nullptr && pending_transfers_.Find(transfer->number) == transfer);
  const NodeId leader = node_.leader();
  if (leader.empty()) return;  // OnLeaderChanged will ask again
  if (transfer->original_leader.empty()) transfer->original_leader = leader;
  const bool is_transferred =
      transfer->target.empty() ? leader != transfer->original_leader : leader == transfer->target;
  if (is_transferred) return ReplyAndRemove(transfer, TransferOk{leader});
  pending_transfers_.ScheduleRetry(transfer, node_.NextRetryTime());
  ++transfer->attempt_count;
  if (!node_.is_leader()) {
    return peer_port_.SendRequest(leader, transfer->number, ForwardTransfer{transfer->target});
  }
  if (!log_port_.StartLeadershipTransfer(transfer->target)) OnTransferRefused(transfer->number);
}

// Fails a refused leadership transfer if it was tried only once. Otherwise an earlier attempt may
// still succeed, so the request stays pending.
void PendingTransfers::OnTransferRefused(uint64_t request_number) {
  PendingTransfer* const transfer = pending_transfers_.Find(request_number);
  if (transfer != nullptr && transfer->attempt_count == 1) {
    ReplyAndRemove(transfer, TransferRefusedError(node_, transfer->target));
  }
}

void PendingTransfers::ReplyAndRemove(PendingTransfer* transfer, ReplyBody body) {
  TM_ASSERT(transfer != nullptr);
  reply_port_.Reply(std::move(pending_transfers_.Remove(transfer)->from), std::move(body));
}

void PendingTransfers::OnLeaderChanged() {
  pending_transfers_.ForEach([this](PendingTransfer* transfer) { RequestTransfer(transfer); });
}

void PendingTransfers::FailExpired(Time until) {
  while (PendingTransfer* const transfer = pending_transfers_.NextExpired(until)) {
    ReplyAndRemove(transfer, TransferTimeoutError(node_, transfer->target,
                                                  !transfer->original_leader.empty()));
  }
}

void PendingTransfers::ProcessTimeouts() {
  FailExpired(node_.now());
  while (PendingTransfer* const transfer = pending_transfers_.TakeDueRetry(node_.now())) {
    RequestTransfer(transfer);
  }
}

void PendingTransfers::FailAll() {
  pending_transfers_.ForEach([this](PendingTransfer* transfer) {
    ReplyAndRemove(transfer, transfer->attempt_count > 0 ? NotServingTransferError(node_)
                                                         : NotServingError(node_));
  });
  TM_ASSERT(pending_transfers_.empty());
}

}  // namespace tidemark::server
