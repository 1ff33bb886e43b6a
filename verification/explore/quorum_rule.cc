#include "verification/explore/quorum_rule.h"

#include <vector>

#include "common/base/concat.h"
#include "verification/explore/digest.h"
#include "verification/explore/node.h"

namespace tidemark::explore {
namespace {

struct Tally {
  size_t counted = 0;
  size_t voters = 0;
};

Tally Count(const Voters& voters, Counts counts) {
  Tally tally;
  for (size_t n = 0; n < voters.size(); ++n) {
    if (!voters[n]) continue;
    ++tally.voters;
    if (counts(n, voters[n])) ++tally.counted;
  }
  return tally;
}

bool IsMost(const Tally& tally) { return 2 * tally.counted > tally.voters; }

Voters VotersAmong(const std::vector<raft::ConfiguredMember>& members) {
  Voters voters = {};
  for (const raft::ConfiguredMember& member : members) {
    if (member.votes()) voters[NumberOf(member.node.id)] = member.node.incarnation;
  }
  return voters;
}

}  // namespace

QuorumRule QuorumRuleIn(Index index, const raft::Configuration& configuration) {
  QuorumRule quorum_rule{
      index.value(), Digest().Add(configuration).value(), VotersAmong(configuration.members), {}};
  if (configuration.former) quorum_rule.former = VotersAmong(configuration.former->members);
  return quorum_rule;
}

bool IsMajority(const QuorumRule& quorum_rule, Counts counts) {
  return IsMost(Count(quorum_rule.voters, counts)) &&
         (!quorum_rule.former || IsMost(Count(*quorum_rule.former, counts)));
}

std::string TallyText(const QuorumRule& quorum_rule, Counts counts) {
  const Tally now = Count(quorum_rule.voters, counts);
  std::string text = Concat(now.counted, " of ", now.voters, " voters");
  if (!quorum_rule.former) return text;
  const Tally former = Count(*quorum_rule.former, counts);
  return Concat(text, " and ", former.counted, " of ", former.voters, " former ones");
}

}  // namespace tidemark::explore
