#include "verification/explore/quorum_rule.h"

#include <vector>

#include "common/base/concat.h"
#include "verification/explore/digest.h"
#include "verification/explore/node.h"

namespace tidemark::explore {
namespace {

struct VoterCount {
  size_t matching = 0;
  size_t total = 0;
};

VoterCount CountVoters(const Voters& voters, VoterPredicate predicate) {
  VoterCount count;
  for (size_t n = 0; n < voters.size(); ++n) {
    if (!voters[n]) continue;
    ++count.total;
    if (predicate(n, voters[n])) ++count.matching;
  }
  return count;
}

bool IsMoreThanHalf(const VoterCount& count) { return 2 * count.matching > count.total; }

Voters VotersAmong(const std::vector<raft::ConfiguredMember>& members) {
  Voters voters = {};
  for (const raft::ConfiguredMember& member : members) {
    if (member.is_voter()) voters[NodeNumberOf(member.node.id)] = member.node.incarnation;
  }
  return voters;
}

}  // namespace

QuorumRule MakeQuorumRule(Index index, const raft::Configuration& configuration) {
  QuorumRule quorum_rule{
      index.value(), Digest().Add(configuration).value(), VotersAmong(configuration.members), {}};
  if (configuration.former) quorum_rule.former_voters = VotersAmong(configuration.former->members);
  return quorum_rule;
}

bool IsMajority(const QuorumRule& quorum_rule, VoterPredicate predicate) {
  return IsMoreThanHalf(CountVoters(quorum_rule.voters, predicate)) &&
         (!quorum_rule.former_voters ||
          IsMoreThanHalf(CountVoters(*quorum_rule.former_voters, predicate)));
}

std::string FormatVoterCount(const QuorumRule& quorum_rule, VoterPredicate predicate) {
  const VoterCount current = CountVoters(quorum_rule.voters, predicate);
  std::string text = Concat(current.matching, " of ", current.total, " voters");
  if (!quorum_rule.former_voters) return text;
  const VoterCount former = CountVoters(*quorum_rule.former_voters, predicate);
  return Concat(text, " and ", former.matching, " of ", former.total, " former ones");
}

}  // namespace tidemark::explore
