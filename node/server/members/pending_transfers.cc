#include "node/server/members/pending_transfers.h"

#include <utility>

#include "common/base/assert.h"
#include "node/server/refusals.h"

namespace tidemark::server {

using protocol::ClientRef;
using protocol::ReplyBody;
using protocol::TransferOk;

PendingTransfers::PendingTransfers(const NodeView* node, ReplyPort* clients, PeerPort* peers,
                                   LogPort* log)
    : node_(*node), clients_(*clients), peers_(*peers), log_(*log) {}

void PendingTransfers::Add(ClientRef from, NodeId to) {
  Pending transfer;
  transfer.from = std::move(from);
  transfer.to = std::move(to);
  Ask(pending_.Add(peers_.NewNumber(), node_.NewExpiry(), std::move(transfer)));
}

void PendingTransfers::Ask(Pending* transfer) {
  TM_ASSERT(transfer != nullptr && pending_.Find(transfer->number) == transfer);
  const NodeId leader = node_.leader();
  if (leader.empty()) return;  // LeaderChanged will ask again
  if (transfer->before.empty()) transfer->before = leader;
  const bool done = transfer->to.empty() ? leader != transfer->before : leader == transfer->to;
  if (done) return Finish(transfer, TransferOk{leader});
  pending_.ScheduleRetry(transfer, node_.NextRetry());
  ++transfer->tries;
  if (!node_.leads()) return peers_.Ask(leader, transfer->number, ForwardTransfer{transfer->to});
  if (!log_.HandOver(transfer->to)) Refused(transfer->number);
}

// Fails a refused leadership transfer if it was tried only once. Otherwise an earlier attempt may
// still succeed, so the request stays pending.
void PendingTransfers::Refused(uint64_t number) {
  Pending* const transfer = pending_.Find(number);
  if (transfer != nullptr && transfer->tries == 1) {
    Finish(transfer, CannotTakeOver(node_, transfer->to));
  }
}

void PendingTransfers::Finish(Pending* transfer, ReplyBody body) {
  TM_ASSERT(transfer != nullptr);
  clients_.Reply(std::move(pending_.Remove(transfer)->from), std::move(body));
}

void PendingTransfers::LeaderChanged() {
  pending_.ForEach([this](Pending* transfer) { Ask(transfer); });
}

void PendingTransfers::Expire(Time until) {
  while (Pending* const transfer = pending_.NextExpired(until)) {
    Finish(transfer, NotHandedOver(node_, transfer->to, !transfer->before.empty()));
  }
}

void PendingTransfers::PassDeadlines() {
  Expire(node_.now());
  while (Pending* const transfer = pending_.TakeDue(node_.now())) Ask(transfer);
}

void PendingTransfers::Suspend() {
  pending_.ForEach([this](Pending* transfer) {
    Finish(transfer, transfer->tries > 0 ? UntrustedAboutTransfer(node_) : Untrusted(node_));
  });
  TM_ASSERT(pending_.empty());
}

}  // namespace tidemark::server
