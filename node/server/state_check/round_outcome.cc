#include "node/server/state_check/round_outcome.h"

#include <map>

#include "common/base/assert.h"

namespace tidemark::server {
namespace {

// Returns whether a majority has the same hash and it is not `own_hash`.
bool IsOutvoted(uint64_t own_hash, std::span<const MemberHash> member_hashes,
                const raft::VoterSet& voter_set) {
  std::map<uint64_t, raft::QuorumCounter> counters_by_hash;
  for (const MemberHash& member_hash : member_hashes) {
    if (!member_hash.hash || *member_hash.hash == own_hash) continue;
    raft::QuorumCounter& counter =
        counters_by_hash.try_emplace(*member_hash.hash, voter_set).first->second;
    counter.AddMember(member_hash.member);
    if (counter.is_majority()) return true;
  }
  return false;
}

}  // namespace

RoundOutcome ComputeRoundOutcome(uint64_t own_hash, std::span<const MemberHash> member_hashes,
                                 const raft::VoterSet& voter_set) {
  TM_ASSERT(!member_hashes.empty());
  if (IsOutvoted(own_hash, member_hashes, voter_set)) return RoundOutcome::kOutvoted;
  raft::QuorumCounter agreeing_voters(voter_set);
  raft::QuorumCounter possibly_agreeing(voter_set);
  bool has_difference = false;
  for (const MemberHash& member_hash : member_hashes) {
    if (member_hash.has_diverged) continue;
    if (member_hash.hash && *member_hash.hash != own_hash) {
      has_difference = true;
      continue;
    }
    possibly_agreeing.AddMember(member_hash.member);
    if (member_hash.hash) agreeing_voters.AddMember(member_hash.member);
  }
  if (agreeing_voters.is_majority()) return RoundOutcome::kAgreed;
  if (!has_difference) return RoundOutcome::kNoDifference;
  return possibly_agreeing.is_majority() ? RoundOutcome::kUndecided
                                         : RoundOutcome::kAgreementImpossible;
}

}  // namespace tidemark::server
