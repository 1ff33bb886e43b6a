#include "harness/run/fixed_leader.h"

#include <algorithm>
#include <set>
#include <string>

#include "cluster/service.h"

namespace tidemark::run {

void FixedLeaderDetector::AddOutcome(const ClusterOutcome& outcome) {
  const workload::TrialResult& result = outcome.trial_result;
  const std::string leader = outcome.FirstLeader();
  if (leader.empty() || result.node_names.size() < 3) return;
  std::set<std::string> followers(result.node_names.begin(), result.node_names.end());
  followers.erase(leader);
  const auto may_vote = [&](const std::string& name) {
    return followers.contains(name) || cluster::IsServiceName(name);
  };
  const auto bypasses_leader = [&](const workload::Trace::Message& message) {
    return message.from != message.to && may_vote(message.from) && may_vote(message.to);
  };
  saw_election_sign_ = saw_election_sign_ || outcome.HadElection() || outcome.ReplacedLeader() ||
                       std::ranges::any_of(result.trace.messages(), bypasses_leader);
  if (!result.trace.has_all_messages()) return;
  const Time last_call_ended_at =
      std::ranges::max_element(result.calls, {}, &workload::Call::ended_at)->ended_at;
  for (const cluster::FaultPeriod& period : result.faults.periods()) {
    if (period.node != leader || !ClusterOutcome::MakesUnreachable(period)) continue;
    if (std::min(period.ends_at, last_call_ended_at) - period.begins_at >= election_timeout_) {
      leader_was_unreachable_ = true;
    }
  }
}

}  // namespace tidemark::run
