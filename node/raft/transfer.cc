// A leader hands its leadership over, and another node takes it over (dissertation §3.10;
// docs/internals/consensus.md, handing over).
#include <algorithm>
#include <tuple>
#include <variant>

#include "common/base/assert.h"
#include "node/raft/raft.h"

namespace tidemark::raft {

bool Raft::TransferLeadership(Time now, const NodeId& to) {
  TM_ASSERT(leads());
  auto& leader = std::get<Leader>(role_);
  const auto may_still_obey = [&to](const Member& asked) {
    return !asked.id.empty() && (to.empty() || to == asked.id);
  };
  if (leader.transfer && may_still_obey(leader.transfer->to)) return true;
  const Progress* successor = ChooseSuccessor(now, to);
  if (successor == nullptr) return may_still_obey(leader.did_not_take_over);
  if (leader.transfer) return true;
  const bool failed_just_now = successor->peer() == leader.did_not_take_over;
  if (failed_just_now && now < leader.may_ask_again_at) return true;
  leader.transfer = {successor->peer(), now + timeouts_.ForDurableReply(now).max};
  leader.may_ask_again_at = now + kBetweenTransfers;
  Report(TransfersLeadership{successor->peer().id, hard_state_.term});
  return true;
}

// Returns the responsive voter that should take over, or null. If `to` is set, only `to` qualifies.
// Caught-up preferred leaders rank first, then longer logs. The target of the last failed transfer
// ranks last, since it may fail again.
const Progress* Raft::ChooseSuccessor(Time now, const NodeId& to) const {
  const auto& leader = std::get<Leader>(role_);
  const auto rank = [&](const Progress& peer) {
    const bool is_preferred =
        std::ranges::count(options_.preferred_leaders, peer.peer().id) > 0 && HasCaughtUp(peer);
    return std::tuple(peer.peer() != leader.did_not_take_over, is_preferred, peer.match_index(),
                      peer.last_followed());
  };
  const Progress* best = nullptr;
  for (const Progress& peer : leader.peers) {
    if (!to.empty() && peer.peer().id != to) continue;
    if (!Follows(now, peer) || !Counts(peer)) continue;
    if (best == nullptr || rank(peer) > rank(*best)) best = &peer;
  }
  return best;
}

// Transfers the leadership if this leader's disk is full. A responsive majority of other nodes must
// have the whole log, which suggests that their disks have space. A successor without space
// refuses.
void Raft::LeaveFullDisk(Time now) {
  auto& leader = std::get<Leader>(role_);
  if (!free_space_.full() || leader.transfer || now < leader.may_leave_full_disk_at) return;
  const Progress* successor = ChooseSuccessor(now, NodeId());
  if (successor == nullptr) return;
  const Index held = std::min(successor->match_index(), HeldByOthers(now));
  if (held < log_.last_index()) return;
  leader.may_leave_full_disk_at = now + kBetweenFullDisks;
  TransferLeadership(now, successor->peer().id);
}

// Sends TimeoutNow once the successor has the whole log. With a shorter log the successor would
// lose the election, and no node would lead.
void Raft::SendTimeoutNow() {
  auto& transfer = std::get<Leader>(role_).transfer;
  if (!transfer || transfer->asked) return;
  const Progress* successor = CountedPeer(transfer->to);
  if (successor == nullptr || successor->match_index() < log_.last_index()) return;
  transfer->asked = true;
  Send(transfer->to, TimeoutNow{hard_state_.term, log_.last()}, &ready_.send_now);
}

// "If leadership transfer does not complete after about an election timeout, the prior leader
// aborts the transfer and resumes accepting client requests."
void Raft::EndTransfer() {
  auto& leader = std::get<Leader>(role_);
  TM_ASSERT(leader.transfer);
  leader.did_not_take_over = leader.transfer->to;
  leader.transfer.reset();
  Report(TransferFailed{leader.did_not_take_over.id, hard_state_.term});
}

// Starts an election at the leader's request. A duplicate TimeoutNow has no effect, because the
// first one raises the term.
void Raft::HandleTimeoutNow(Time now, const Header& header, const TimeoutNow& timeout) {
  if (timeout.term < hard_state_.term) {
    Reply(header, NewerTerm{hard_state_.term});
    return;
  }
  if (!AcceptLeader(now, header, timeout.term)) return;
  // Do not take over if this node's log ends elsewhere: the leader has appended more, or this disk
  // was rolled back.
  if (log_.last() != timeout.last) return;
  if (!MayCampaign() || !HasSpaceToTakeOver() || OthersCanReplaceItsDisk()) return;
  Campaign(now, ElectionKind::kTransfer);
}

}  // namespace tidemark::raft
