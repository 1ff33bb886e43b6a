#include "harness/run/verdict.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "harness/run/node_stderr.h"
#include "harness/run/signals.h"
#include "harness/workload/peer_traffic.h"

namespace tidemark::run {
namespace {

using workload::Call;
using workload::Indented;
using workload::Result;

Verdict NotTested(std::string headline, const std::string& cause) {
  return {{.headline = std::move(headline), .details = Indented(cause), .cause = cause}};
}

struct Tally {
  size_t asked = 0;
  size_t served = 0;
  size_t calm_asked = 0;  // requests that overlapped no fault
  size_t calm_served = 0;
  const Call* failure = nullptr;  // an unserved request, preferably outside any fault

  // Returns whether enough requests were served for a verdict. The required share is low, because a
  // node that has no leader may quickly refuse many requests.
  bool Enough() const { return served >= 40 || (served >= 10 && calm_served * 10 >= calm_asked); }

  void Add(const Call& call, const cluster::FaultLog& faults) {
    const bool calm = faults.During(call.invoked, call.ended).empty();
    ++asked;
    served += call.served ? 1 : 0;
    calm_asked += calm ? 1 : 0;
    calm_served += calm && call.served ? 1 : 0;
    if (!call.served && (calm || failure == nullptr)) failure = &call;
  }
};

// Returns whether the read was forwarded. If the reply does not say who served it, checks whether
// the node sent the key to another node.
bool WasRedirected(const Call& read, const workload::Traffic& traffic) {
  if (read.Redirected()) return !traffic.RulesOutRedirect(read);
  return read.Text("served_by").empty() && traffic.PassedKeyOn(read);
}

std::string FollowerReads(const std::vector<Outcome>& outcomes) {
  size_t asked = 0, served = 0, redirected = 0;
  for (const Outcome& outcome : outcomes) {
    const workload::Traffic traffic(outcome.result);
    for (const Call& call : outcome.result.calls) {
      if (!call.IsRead() || call.leader.empty() || call.node == call.leader) continue;
      ++asked;
      if (!call.ok) continue;
      ++(WasRedirected(call, traffic) ? redirected : served);
    }
  }
  return Concat(
      "Of ", asked, " reads at followers, they served ", served, ", redirected ", redirected,
      ", and refused or ignored ", asked - served - redirected, ".\n",
      served == 0
          ? "No follower served a read itself. That is correct, but the leader does all the work.\n"
          : "");
}

std::string FaultsText(const std::vector<Outcome>& outcomes, const Options& options) {
  constexpr std::pair<FaultKind, std::string_view> kNames[] = {
      {FaultKind::kPartition, "partitions"},
      {FaultKind::kLag, "lag"},
      {FaultKind::kPause, "pauses"},
      {FaultKind::kKill, "a kill"},
      {FaultKind::kRestart, "restarts"}};
  std::string names;
  for (const auto& kind : kNames) {
    const auto had = [&](const Outcome& one) { return one.result.faults.Had(kind.first); };
    if (std::ranges::any_of(outcomes, had))
      ConcatTo(&names, names.empty() ? "" : ", ", kind.second);
  }
  const bool restarted = std::ranges::any_of(
      outcomes, [](const Outcome& one) { return one.result.faults.Had(FaultKind::kRestart); });
  return Concat("Faults: ", names.empty() ? "none" : names, ".",
                restarted || options.faults.contains(FaultKind::kRestart)
                    ? "\n"
                    : " To test restarts too, add --durable.\n");
}

bool SomeWasNotCarriedOut(const std::vector<Outcome>& outcomes) {
  return std::ranges::any_of(outcomes,
                             [](const Outcome& one) { return !one.not_carried_out.empty(); });
}

// Returns whether the leader seems to have waited for an unreachable follower before acknowledging
// `write`. That follower must have been the only fault when the write was sent.
bool WaitedForFollower(const Outcome& outcome, const Call& write) {
  const auto faults = outcome.result.faults.During(write.invoked, write.invoked);
  const std::string leader = outcome.FirstLeader();
  return faults.size() == 1 && Outcome::KeepsAway(*faults[0]) && faults[0]->node != leader &&
         write.node == leader && (!write.ok || write.ended > faults[0]->to);
}

// Returns whether the cluster seems to need all nodes to acknowledge a write. Both must hold:
// - in a scenario that could not be completed, a write waited for an unreachable follower;
// - no write was ever acknowledged while a node was unreachable.
// Waits during random faults do not count, because those may end before even a correct node
// replies.
bool NeedsAllNodes(const std::vector<Outcome>& outcomes) {
  bool waited = false;
  for (const Outcome& outcome : outcomes) {
    for (const Call& call : outcome.result.calls) {
      if (call.IsRead()) continue;
      const auto was_away = [&](const std::string& node) { return outcome.WasAway(node, call); };
      if (call.ok && std::ranges::any_of(outcome.result.names, was_away)) return false;
      waited = waited || (!outcome.not_carried_out.empty() && WaitedForFollower(outcome, call));
    }
  }
  return waited;
}

// Explains why scenario steps could not be carried out. If the nodes seem to lack a feature, such
// as committing with only a majority, returns advice about it. Otherwise returns an empty string.
std::string WhatIsMissing(const std::vector<Outcome>& outcomes) {
  if (outcomes.back().result.names.size() < 3) return "";
  if (NeedsAllNodes(outcomes)) {
    return "No write was acknowledged while one node was down or cut off. A Raft needs only a "
           "majority, so check how yours counts votes and copies.";
  }
  const auto lost_leader = [](const Outcome& outcome) {
    const std::string leader = outcome.FirstLeader();
    return std::ranges::any_of(outcome.result.faults.periods(), [&](const auto& period) {
      return period.node == leader && Outcome::KeepsAway(period);
    });
  };
  if (std::ranges::none_of(outcomes, lost_leader) ||
      std::ranges::any_of(outcomes, &Outcome::ReplacedLeader))
    return "";
  return "The leader never changed while it was down or cut off. A design need not have elections. "
         "If yours has, check that a majority of votes wins, or give them more time with --hold.";
}

std::string Remarks(const std::vector<Outcome>& outcomes, const Options& options) {
  std::set<std::string> silent(outcomes.back().result.names.begin(),
                               outcomes.back().result.names.end());
  std::vector<std::string> notes;
  const auto add = [&](const std::string& note) {
    if (std::ranges::count(notes, note) == 0) notes.push_back(note);
  };
  for (const Outcome& outcome : outcomes) {
    for (const Call& call : outcome.result.calls) {
      if (call.IsRead() && call.ok) silent.erase(call.node);
      if (!AcknowledgedAlone(outcome.result, call)) continue;
      add(Concat(call.node,
                 " acknowledged a write while it was cut off, but no read missed that write."));
    }
    std::ranges::for_each(outcome.result.notes, add);
  }
  if (!silent.empty()) add(Concat("No read was served at ", absl::StrJoin(silent, ", "), "."));
  const size_t nodes = outcomes.back().result.names.size();
  if (nodes > 3 && outcomes.size() > 1)
    add("The scenarios find more bugs with three nodes, so also run with --nodes 3.");
  if (SomeWasNotCarriedOut(outcomes)) {
    if (const std::string missing = WhatIsMissing(outcomes); !missing.empty()) add(missing);
    if (std::ranges::any_of(outcomes, &Outcome::MissesDemand)) {
      add("A scenario that was not carried out has not tested its rule. To pass without it, add "
          "--strict=false.");
    } else if (!options.strict.has_value()) {
      add("A scenario that was not carried out has not tested its rule. To demand all, add "
          "--strict.");
    }
  }
  const auto threw =
      std::ranges::find_if(outcomes, [](const Outcome& one) { return !one.exception.empty(); });
  if (threw != outcomes.end()) add(threw->exception);
  return absl::StrJoin(notes, "\n");
}

// Returns which demand the outcomes miss, as the end of a sentence; empty if they miss none.
std::string_view MissedDemand(const std::vector<Outcome>& outcomes) {
  const auto missed = std::ranges::find_if(outcomes, &Outcome::MissesDemand);
  switch (missed == outcomes.end() ? Demand::kNone : missed->demand) {
    case Demand::kLeaderChange:
      return "the harness could not replace the leader.";
    case Demand::kNamed:
      return "a scenario that you named could not be carried out.";
    case Demand::kStrict:
      return "--strict demands that every scenario is carried out.";
    case Demand::kNone:
      break;
  }
  return "";
}

}  // namespace

Demand DemandFor(const Scenario& scenario, const Options& options, bool leader_is_fixed) {
  if (options.strict.has_value()) return *options.strict ? Demand::kStrict : Demand::kNone;
  if (!scenario.built_in || !options.only.empty()) return Demand::kNamed;
  // Any design with elections can play these two, whichever node wins.
  const bool replaces_leader = scenario.name == "old_leader" || scenario.name == "leader_killed";
  return replaces_leader && !leader_is_fixed ? Demand::kLeaderChange : Demand::kNone;
}

Verdict VerdictOn(const std::vector<Outcome>& outcomes, const Options& options) {
  const Result& last = outcomes.back().result;
  if (!last.violations.empty()) {
    Verdict verdict = {Explain(last), Status::kBroken};
    verdict.details += Indented(outcomes.back().exception);
    return verdict;
  }
  if (CaughtSignal() != 0) return NotTested("Interrupted. No answer so far was wrong.", "");
  Tally writes, reads;
  for (const Outcome& outcome : outcomes) {
    if (!outcome.result.unjudged.empty())
      return NotTested("The answers could not be judged.", outcome.result.unjudged);
    for (const Call& call : outcome.result.calls)
      (call.IsRead() ? reads : writes).Add(call, outcome.result.faults);
  }
  const std::string served = Concat(writes.served, " of ", writes.asked, " writes and ",
                                    reads.served, " of ", reads.asked, " reads were served.\n");
  if (std::string trouble = outcomes.back().trouble; !trouble.empty()) {
    if (const std::string log = StderrOfUntested(outcomes.back()); !log.empty())
      ConcatTo(&trouble, "\n", log);
    const size_t end = std::min(trouble.find('\n'), trouble.size());
    const std::string more = trouble.substr(std::min(end + 1, trouble.size()));
    return NotTested(trouble.substr(0, end),
                     reads.served == 0 ? more : Concat(more, more.empty() ? "" : "\n", served));
  }
  if (!writes.Enough() || !reads.Enough()) {
    Verdict verdict =
        NotTested("No answer was wrong, but too few requests were served to tell.", served);
    const Call* const failure = writes.Enough() ? reads.failure : writes.failure;
    if (failure != nullptr) verdict.details += Exchange("a request that was not served", *failure);
    verdict.details += Indented(StderrOfUntested(outcomes.back()));
    return verdict;
  }
  if (const std::string_view missed = MissedDemand(outcomes); !missed.empty()) {
    return NotTested(Concat("No answer was wrong, but ", missed),
                     Concat(served, Remarks(outcomes, options)));
  }
  const bool ryw = last.workload == Workload::kRyw;
  return {
      {.headline = Concat(
           ryw ? "Every client read its own writes" : "All answers were linearizable",
           options.nodes == 1 ? ", but no follower was tested: there was only one node." : "."),
       .details = Indented(Concat(served, ryw && options.nodes > 1 ? FollowerReads(outcomes) : "",
                                  FaultsText(outcomes, options), Remarks(outcomes, options)))},
      Status::kKept};
}

Verdict WithWarnings(Verdict verdict, const std::vector<Warning>& warnings,
                     const Options& options) {
  using transcript::Severity;
  const auto severity = [](const Warning& warning) { return SeverityOf(warning.kind); };
  const auto worst = std::ranges::max_element(warnings, {}, severity);
  if (verdict.status != Status::kKept || worst == warnings.end() ||
      !Fails(worst->kind, options.fail_on_warning))
    return verdict;
  verdict.status = Status::kBroken;
  verdict.guarantee = "warning";
  if (severity(*worst) == Severity::kWrong) {
    verdict.headline = worst->kind == transcript::WarningKind::kIgnoredRequest
                           ? "A node ignores a kind of request."
                           : "A request got two different replies.";
  } else if (options.fail_on_warning) {
    verdict.headline = "No answer was wrong, but --fail-on-warning is set.";
  } else {
    verdict.status = Status::kNoVerdict;
    verdict.headline = "No answer was wrong, but your scenario checks less than it says.";
  }
  return verdict;
}

}  // namespace tidemark::run
