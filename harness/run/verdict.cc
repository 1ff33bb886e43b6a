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
using workload::IndentLines;
using workload::TrialResult;

WorkloadVerdict NotTestedVerdict(std::string headline, const std::string& cause) {
  return {{.headline = std::move(headline), .details = IndentLines(cause), .cause_text = cause}};
}

struct RequestCounts {
  size_t sent_count = 0;
  size_t served_count = 0;
  size_t sent_without_fault = 0;  // requests that overlapped no fault
  size_t served_without_fault = 0;
  const Call* unserved_example = nullptr;  // an unserved request, preferably outside any fault

  // Returns whether enough requests were served for a verdict. The required share is low, because a
  // node that has no leader may quickly refuse many requests.
  bool HasEnoughServed() const {
    return served_count >= 40 ||
           (served_count >= 10 && served_without_fault * 10 >= sent_without_fault);
  }

  void Add(const Call& call, const cluster::FaultLog& faults) {
    const bool is_fault_free = faults.PeriodsDuring(call.invoked_at, call.ended_at).empty();
    ++sent_count;
    served_count += call.was_served ? 1 : 0;
    sent_without_fault += is_fault_free ? 1 : 0;
    served_without_fault += is_fault_free && call.was_served ? 1 : 0;
    if (!call.was_served && (is_fault_free || unserved_example == nullptr)) {
      unserved_example = &call;
    }
  }
};

// Returns whether the read was forwarded. If the reply does not say who served it, checks whether
// the node sent the key to another node.
bool WasRedirected(const Call& read, const workload::PeerTraffic& traffic) {
  if (read.SuggestsRedirect()) return !traffic.RulesOutRedirect(read);
  return read.ReplyString("served_by").empty() && traffic.ForwardedKey(read);
}

std::string SummarizeFollowerReads(const std::vector<ClusterOutcome>& outcomes) {
  size_t sent_count = 0, served_count = 0, redirected_count = 0;
  for (const ClusterOutcome& outcome : outcomes) {
    const workload::PeerTraffic traffic(outcome.trial_result);
    for (const Call& call : outcome.trial_result.calls) {
      if (!call.IsRead() || call.leader.empty() || call.node == call.leader) continue;
      ++sent_count;
      if (!call.succeeded) continue;
      ++(WasRedirected(call, traffic) ? redirected_count : served_count);
    }
  }
  return Concat(
      "Of ", sent_count, " reads at followers, they served ", served_count, ", redirected ",
      redirected_count, ", and refused or ignored ", sent_count - served_count - redirected_count,
      ".\n",
      served_count == 0
          ? "No follower served a read itself. That is correct, but the leader does all the work.\n"
          : "");
}

std::string SummarizeFaults(const std::vector<ClusterOutcome>& outcomes,
                            const RunOptions& options) {
  constexpr std::pair<FaultKind, std::string_view> kFaultLabels[] = {
      {FaultKind::kPartition, "partitions"},
      {FaultKind::kLag, "lag"},
      {FaultKind::kPause, "pauses"},
      {FaultKind::kKill, "a kill"},
      {FaultKind::kRestart, "restarts"}};
  std::string fault_list;
  for (const auto& kind_and_label : kFaultLabels) {
    const auto had_fault = [&](const ClusterOutcome& outcome) {
      return outcome.trial_result.faults.HadFault(kind_and_label.first);
    };
    if (std::ranges::any_of(outcomes, had_fault)) {
      ConcatTo(&fault_list, fault_list.empty() ? "" : ", ", kind_and_label.second);
    }
  }
  const bool had_restart = std::ranges::any_of(outcomes, [](const ClusterOutcome& outcome) {
    return outcome.trial_result.faults.HadFault(FaultKind::kRestart);
  });
  return Concat("Faults: ", fault_list.empty() ? "none" : fault_list, ".",
                had_restart || options.faults.contains(FaultKind::kRestart)
                    ? "\n"
                    : " To test restarts too, add --durable.\n");
}

bool HasSkippedStep(const std::vector<ClusterOutcome>& outcomes) {
  return std::ranges::any_of(
      outcomes, [](const ClusterOutcome& outcome) { return !outcome.skipped_step_reason.empty(); });
}

// Returns whether the leader seems to have waited for an unreachable follower before acknowledging
// `write`. That follower must have been the only fault when the write was sent.
bool WaitedForFollower(const ClusterOutcome& outcome, const Call& write) {
  const auto faults = outcome.trial_result.faults.PeriodsDuring(write.invoked_at, write.invoked_at);
  const std::string leader = outcome.FirstLeader();
  return faults.size() == 1 && ClusterOutcome::MakesUnreachable(*faults[0]) &&
         faults[0]->node != leader && write.node == leader &&
         (!write.succeeded || write.ended_at > faults[0]->ends_at);
}

// Returns whether the cluster seems to need all nodes to acknowledge a write. Both must hold:
// - in a scenario that could not be completed, a write waited for an unreachable follower;
// - no write was ever acknowledged while a node was unreachable.
// Waits during random faults do not count, because those may end before even a correct node
// replies.
bool NeedsAllNodes(const std::vector<ClusterOutcome>& outcomes) {
  bool waited_for_follower = false;
  for (const ClusterOutcome& outcome : outcomes) {
    for (const Call& call : outcome.trial_result.calls) {
      if (call.IsRead()) continue;
      const auto was_unreachable = [&](const std::string& node) {
        return outcome.WasUnreachable(node, call);
      };
      if (call.succeeded && std::ranges::any_of(outcome.trial_result.node_names, was_unreachable)) {
        return false;
      }
      waited_for_follower = waited_for_follower || (!outcome.skipped_step_reason.empty() &&
                                                    WaitedForFollower(outcome, call));
    }
  }
  return waited_for_follower;
}

// Explains why scenario steps could not be carried out. If the nodes seem to lack a feature, such
// as committing with only a majority, returns advice about it. Otherwise returns an empty string.
std::string MissingFeatureAdvice(const std::vector<ClusterOutcome>& outcomes) {
  if (outcomes.back().trial_result.node_names.size() < 3) return "";
  if (NeedsAllNodes(outcomes)) {
    return "No write was acknowledged while one node was down or cut off. A Raft needs only a "
           "majority, so check how yours counts votes and copies.";
  }
  const auto lost_leader = [](const ClusterOutcome& outcome) {
    const std::string leader = outcome.FirstLeader();
    return std::ranges::any_of(outcome.trial_result.faults.periods(), [&](const auto& period) {
      return period.node == leader && ClusterOutcome::MakesUnreachable(period);
    });
  };
  if (std::ranges::none_of(outcomes, lost_leader) ||
      std::ranges::any_of(outcomes, &ClusterOutcome::ReplacedLeader)) {
    return "";
  }
  return "The leader never changed while it was down or cut off. A design need not have elections. "
         "If yours has, check that a majority of votes wins, or give them more time with --hold.";
}

std::string FormatRemarks(const std::vector<ClusterOutcome>& outcomes, const RunOptions& options) {
  std::set<std::string> nodes_without_reads(outcomes.back().trial_result.node_names.begin(),
                                            outcomes.back().trial_result.node_names.end());
  std::vector<std::string> notes;
  const auto add_note = [&](const std::string& note) {
    if (std::ranges::count(notes, note) == 0) notes.push_back(note);
  };
  for (const ClusterOutcome& outcome : outcomes) {
    for (const Call& call : outcome.trial_result.calls) {
      if (call.IsRead() && call.succeeded) nodes_without_reads.erase(call.node);
      if (!WasAcknowledgedWhileCutOff(outcome.trial_result, call)) continue;
      add_note(Concat(
          call.node, " acknowledged a write while it was cut off, but no read missed that write."));
    }
    std::ranges::for_each(outcome.trial_result.notes, add_note);
  }
  if (!nodes_without_reads.empty()) {
    add_note(Concat("No read was served at ", absl::StrJoin(nodes_without_reads, ", "), "."));
  }
  const size_t node_count = outcomes.back().trial_result.node_names.size();
  if (node_count > 3 && outcomes.size() > 1) {
    add_note("The scenarios find more bugs with three nodes, so also run with --nodes 3.");
  }
  if (HasSkippedStep(outcomes)) {
    if (const std::string advice = MissingFeatureAdvice(outcomes); !advice.empty()) {
      add_note(advice);
    }
    if (std::ranges::any_of(outcomes, &ClusterOutcome::MissesRequirement)) {
      add_note(
          "A scenario that was not carried out has not tested its rule. To pass without it, add "
          "--strict=false.");
    } else if (!options.strict.has_value()) {
      add_note(
          "A scenario that was not carried out has not tested its rule. To demand all, add "
          "--strict.");
    }
  }
  const auto outcome_with_exception = std::ranges::find_if(
      outcomes, [](const ClusterOutcome& one) { return !one.uncaught_exception.empty(); });
  if (outcome_with_exception != outcomes.end()) {
    add_note(outcome_with_exception->uncaught_exception);
  }
  return absl::StrJoin(notes, "\n");
}

// Returns which requirement the outcomes miss, as the end of a sentence; empty if they miss none.
std::string_view DescribeMissedRequirement(const std::vector<ClusterOutcome>& outcomes) {
  const auto unmet_outcome = std::ranges::find_if(outcomes, &ClusterOutcome::MissesRequirement);
  switch (unmet_outcome == outcomes.end() ? ScenarioRequirement::kNone
                                          : unmet_outcome->requirement) {
    case ScenarioRequirement::kLeaderChange:
      return "the harness could not replace the leader.";
    case ScenarioRequirement::kNamedByUser:
      return "a scenario that you named could not be carried out.";
    case ScenarioRequirement::kStrict:
      return "--strict demands that every scenario is carried out.";
    case ScenarioRequirement::kNone:
      break;
  }
  return "";
}

}  // namespace

ScenarioRequirement RequirementFor(const Scenario& scenario, const RunOptions& options,
                                   bool is_leader_fixed) {
  if (options.strict.has_value()) {
    return *options.strict ? ScenarioRequirement::kStrict : ScenarioRequirement::kNone;
  }
  if (!scenario.is_built_in || !options.only_scenarios.empty()) {
    return ScenarioRequirement::kNamedByUser;
  }
  // Any design with elections can play these two, whichever node wins.
  const bool replaces_leader = scenario.name == "old_leader" || scenario.name == "leader_killed";
  return replaces_leader && !is_leader_fixed ? ScenarioRequirement::kLeaderChange
                                             : ScenarioRequirement::kNone;
}

WorkloadVerdict DecideVerdict(const std::vector<ClusterOutcome>& outcomes,
                              const RunOptions& options) {
  const TrialResult& last_result = outcomes.back().trial_result;
  if (!last_result.violations.empty()) {
    WorkloadVerdict verdict = {Explain(last_result), ExitStatus::kFailed};
    verdict.details += IndentLines(outcomes.back().uncaught_exception);
    return verdict;
  }
  if (CaughtSignal() != 0) return NotTestedVerdict("Interrupted. No answer so far was wrong.", "");
  RequestCounts writes, reads;
  for (const ClusterOutcome& outcome : outcomes) {
    if (!outcome.trial_result.no_verdict_reason.empty()) {
      return NotTestedVerdict("The answers could not be judged.",
                              outcome.trial_result.no_verdict_reason);
    }
    for (const Call& call : outcome.trial_result.calls) {
      (call.IsRead() ? reads : writes).Add(call, outcome.trial_result.faults);
    }
  }
  const std::string served_text =
      Concat(writes.served_count, " of ", writes.sent_count, " writes and ", reads.served_count,
             " of ", reads.sent_count, " reads were served.\n");
  if (std::string setup_error = outcomes.back().setup_error; !setup_error.empty()) {
    if (const std::string stderr_text = StderrForSetupError(outcomes.back());
        !stderr_text.empty()) {
      ConcatTo(&setup_error, "\n", stderr_text);
    }
    const size_t headline_end = std::min(setup_error.find('\n'), setup_error.size());
    const std::string details = setup_error.substr(std::min(headline_end + 1, setup_error.size()));
    return NotTestedVerdict(setup_error.substr(0, headline_end),
                            reads.served_count == 0
                                ? details
                                : Concat(details, details.empty() ? "" : "\n", served_text));
  }
  if (!writes.HasEnoughServed() || !reads.HasEnoughServed()) {
    WorkloadVerdict verdict = NotTestedVerdict(
        "No answer was wrong, but too few requests were served to tell.", served_text);
    const Call* const unserved_call =
        writes.HasEnoughServed() ? reads.unserved_example : writes.unserved_example;
    if (unserved_call != nullptr) {
      verdict.details += FormatExchange("a request that was not served", *unserved_call);
    }
    verdict.details += IndentLines(StderrForSetupError(outcomes.back()));
    return verdict;
  }
  if (const std::string_view missed_requirement = DescribeMissedRequirement(outcomes);
      !missed_requirement.empty()) {
    return NotTestedVerdict(Concat("No answer was wrong, but ", missed_requirement),
                            Concat(served_text, FormatRemarks(outcomes, options)));
  }
  const bool is_ryw = last_result.workload == Workload::kRyw;
  return {
      {.headline =
           Concat(is_ryw ? "Every client read its own writes" : "All answers were linearizable",
                  options.node_count == 1 ? ", but no follower was tested: there was only one node."
                                          : "."),
       .details = IndentLines(Concat(
           served_text, is_ryw && options.node_count > 1 ? SummarizeFollowerReads(outcomes) : "",
           SummarizeFaults(outcomes, options), FormatRemarks(outcomes, options)))},
      ExitStatus::kPassed};
}

WorkloadVerdict ApplyWarningsToVerdict(WorkloadVerdict verdict,
                                       const std::vector<Warning>& warnings,
                                       const RunOptions& options) {
  using transcript::Severity;
  const auto severity = [](const Warning& warning) { return SeverityOf(warning.kind); };
  const auto worst_warning = std::ranges::max_element(warnings, {}, severity);
  if (verdict.status != ExitStatus::kPassed || worst_warning == warnings.end() ||
      !IsFailingWarning(worst_warning->kind, options.fail_on_warning)) {
    return verdict;
  }
  verdict.status = ExitStatus::kFailed;
  verdict.guarantee = "warning";
  if (severity(*worst_warning) == Severity::kNodeBug) {
    verdict.headline = worst_warning->kind == transcript::WarningKind::kIgnoredRequest
                           ? "A node ignores a kind of request."
                           : "A request got two different replies.";
  } else if (options.fail_on_warning) {
    verdict.headline = "No answer was wrong, but --fail-on-warning is set.";
  } else {
    verdict.status = ExitStatus::kNoVerdict;
    verdict.headline = "No answer was wrong, but your scenario checks less than it says.";
  }
  return verdict;
}

}  // namespace tidemark::run
