#include "harness/run/fixed_leader.h"

#include <algorithm>
#include <set>
#include <string>

#include "cluster/service.h"

namespace tidemark::run {

void FixedLeader::Add(const Outcome& outcome) {
  const workload::Result& result = outcome.result;
  const std::string leader = outcome.FirstLeader();
  if (leader.empty() || result.names.size() < 3) return;
  std::set<std::string> followers(result.names.begin(), result.names.end());
  followers.erase(leader);
  const auto may_vote = [&](const std::string& name) {
    return followers.contains(name) || cluster::IsServiceName(name);
  };
  const auto bypasses_leader = [&](const workload::Trace::Message& message) {
    return message.from != message.to && may_vote(message.from) && may_vote(message.to);
  };
  may_elect_ = may_elect_ || outcome.HadElection() || outcome.ReplacedLeader() ||
               std::ranges::any_of(result.trace.messages(), bypasses_leader);
  if (!result.trace.has_all_messages()) return;
  const Time end = std::ranges::max_element(result.calls, {}, &workload::Call::ended)->ended;
  for (const cluster::FaultPeriod& period : result.faults.periods()) {
    if (period.node != leader || !Outcome::KeepsAway(period)) continue;
    if (std::min(period.to, end) - period.from >= election_limit_) leader_was_away_ = true;
  }
}

}  // namespace tidemark::run
