// A leader hands its leadership over, and another node takes it over (dissertation §3.10;
// docs/internals/consensus.md, handing over).
#include <algorithm>
#include <tuple>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

bool Raft::TransferLeadership(Time now, const NodeId& to) {
  TM_ASSERT(is_leader());
  auto& leader = std::get<Leader>(role_);
  const auto may_still_take_over = [&to](const Member& target) {
    return !target.id.empty() && (to.empty() || to == target.id);
  };
  if (leader.transfer && may_still_take_over(leader.transfer->target)) return true;
  const Progress* successor = ChooseSuccessor(now, to);
  if (successor == nullptr) return may_still_take_over(leader.failed_transfer_target);
  if (leader.transfer) return true;
  const bool has_failed_before = successor->member() == leader.failed_transfer_target;
  if (has_failed_before && now < leader.transfer_retry_at) return true;
  leader.transfer = {successor->member(), now + timeouts_.DurableReplyTimeout(now).max};
  leader.transfer_retry_at = now + kTransferRetryInterval;
  ReportEvent(TransferStarted{successor->member().id, hard_state_.term});
  return true;
}

// Returns the responsive voter that should take over, or null. If `to` is set, only `to` qualifies.
// Caught-up preferred leaders rank first, then longer logs. The target of the last failed transfer
// ranks last, since it may fail again.
const Progress* Raft::ChooseSuccessor(Time now, const NodeId& to) const {
  const auto& leader = std::get<Leader>(role_);
  const auto rank = [&](const Progress& peer) {
    const bool is_preferred =
        std::ranges::count(options_.preferred_leaders, peer.member().id) > 0 && HasCaughtUp(peer);
    return std::tuple(peer.member() != leader.failed_transfer_target, is_preferred,
                      peer.match_index(), peer.last_confirmed_at());
  };
  const Progress* best = nullptr;
  for (const Progress& peer : leader.peers) {
    if (!to.empty() && peer.member().id != to) continue;
    if (!IsPeerActive(now, peer) || !CountsTowardQuorum(peer)) continue;
    if (best == nullptr || rank(peer) > rank(*best)) best = &peer;
  }
  return best;
}

// Transfers the leadership if this leader's disk is full. A responsive majority of other nodes must
// have the whole log, which suggests that their disks have space. A successor without space
// refuses.
void Raft::TransferIfDiskFull(Time now) {
  auto& leader = std::get<Leader>(role_);
  if (!free_space_.is_disk_full() || leader.transfer || now < leader.next_full_disk_transfer_at) {
    return;
  }
  const Progress* successor = ChooseSuccessor(now, NodeId());
  if (successor == nullptr) return;
  const Index replicated_index = std::min(successor->match_index(), QuorumMatchWithoutSelf(now));
  if (replicated_index < log_.last_index()) return;
  leader.next_full_disk_transfer_at = now + kFullDiskTransferInterval;
  TransferLeadership(now, successor->member().id);
}

// Sends TimeoutNow once the successor has the whole log. With a shorter log the successor would
// lose the election, and no node would lead.
void Raft::MaybeSendTimeoutNow() {
  auto& transfer = std::get<Leader>(role_).transfer;
  if (!transfer || transfer->has_sent_timeout_now) return;
  const Progress* successor = FindQuorumPeer(transfer->target);
  if (successor == nullptr || successor->match_index() < log_.last_index()) return;
  transfer->has_sent_timeout_now = true;
  Send(transfer->target, TimeoutNow{hard_state_.term, log_.last_position()},
       &ready_.immediate_messages);
}

// "If leadership transfer does not complete after about an election timeout, the prior leader
// aborts the transfer and resumes accepting client requests."
void Raft::AbortLeadershipTransfer() {
  auto& leader = std::get<Leader>(role_);
  TM_ASSERT(leader.transfer);
  leader.failed_transfer_target = leader.transfer->target;
  leader.transfer.reset();
  ReportEvent(TransferFailed{leader.failed_transfer_target.id, hard_state_.term});
}

// Starts an election at the leader's request. A duplicate TimeoutNow has no effect, because the
// first one raises the term.
void Raft::HandleTimeoutNow(Time now, const Header& header, const TimeoutNow& request) {
  if (request.term < hard_state_.term) {
    SendDurableReply(header, NewerTerm{hard_state_.term});
    return;
  }
  if (!AcceptLeader(now, header, request.term)) return;
  // Do not take over if this node's log ends elsewhere: the leader has appended more, or this disk
  // was rolled back.
  if (log_.last_position() != request.last_entry) return;
  if (!MayCampaign() || !HasSpaceToTakeOver() || ShouldYieldForSlowDisk()) return;
  Campaign(now, ElectionKind::kTransfer);
}

}  // namespace tidemark::raft
