#include "node/server/state_check/round_verdict.h"

#include <map>

#include "common/base/assert.h"

namespace tidemark::server {
namespace {

// Returns whether a majority has the same hash and it is not `own`.
bool IsOutvoted(uint64_t own, absl::Span<const MemberWord> words,
                const raft::Electorate& electorate) {
  std::map<uint64_t, raft::Tally> equals;
  for (const MemberWord& word : words) {
    if (!word.hash || *word.hash == own) continue;
    raft::Tally& tally = equals.try_emplace(*word.hash, electorate).first->second;
    tally.Add(word.member);
    if (tally.is_majority()) return true;
  }
  return false;
}

}  // namespace

RoundVerdict VerdictOfRound(uint64_t own, absl::Span<const MemberWord> words,
                            const raft::Electorate& electorate) {
  TM_ASSERT(!words.empty());
  if (IsOutvoted(own, words, electorate)) return RoundVerdict::kOutvoted;
  raft::Tally agree(electorate);
  raft::Tally may_agree(electorate);
  bool differ = false;
  for (const MemberWord& word : words) {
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
