#include "node/server/state_check/round_outcome.h"

#include <map>

#include "common/base/assert.h"

namespace tidemark::server {
namespace {

// Returns whether a majority has the same hash and it is not `own`.
bool IsOutvoted(uint64_t own, absl::Span<const MemberHash> words, const raft::VoterSet& voter_set) {
  std::map<uint64_t, raft::Tally> equals;
  for (const MemberHash& word : words) {
    if (!word.hash || *word.hash == own) continue;
    raft::Tally& tally = equals.try_emplace(*word.hash, voter_set).first->second;
    tally.Add(word.member);
    if (tally.is_majority()) return true;
  }
  return false;
}

}  // namespace

RoundVerdict VerdictOfRound(uint64_t own, absl::Span<const MemberHash> words,
                            const raft::VoterSet& voter_set) {
  TM_ASSERT(!words.empty());
  if (IsOutvoted(own, words, voter_set)) return RoundVerdict::kOutvoted;
  raft::Tally agree(voter_set);
  raft::Tally may_agree(voter_set);
  bool differ = false;
  for (const MemberHash& word : words) {
    if (word.odd) continue;
    if (word.hash && *word.hash != own) {
      differ = true;
      continue;
    }
    may_agree.Add(word.member);
    if (word.hash) agree.Add(word.member);
  }
  if (agree.is_majority()) return RoundVerdict::kAgreed;
  if (!differ) return RoundVerdict::kNoDifference;
  return may_agree.is_majority() ? RoundVerdict::kOpen : RoundVerdict::kHopeless;
}

}  // namespace tidemark::server
