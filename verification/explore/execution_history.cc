#include "verification/explore/execution_history.h"

#include <algorithm>
#include <string>

#include "common/base/concat.h"
#include "verification/explore/digest.h"

namespace tidemark::explore {
namespace {

using MaybeViolation = std::optional<check::Violation>;

// Returns the node with this number when it was this incarnation. What its disk had then still
// counts, since nobody relies on the promises of another incarnation.
const NodeSummary& NodeAtIncarnation(NodeStates nodes, const ExecutionHistory& history, size_t n,
                                     Incarnation incarnation) {
  for (const NodeSummary* const wiped : history.wiped_nodes) {
    if (wiped->node->number() == n && wiped->incarnation == incarnation) return *wiped;
  }
  return *nodes[n];
}

// A voter may be in a later term by now.
MaybeViolation CheckVotes(NodeStates nodes, size_t stepped_node, const ExecutionHistory& history) {
  const NodeSummary& leader = *nodes[stepped_node];
  const auto has_voted = [&](size_t n, Incarnation incarnation) {
    const NodeSummary& voter = NodeAtIncarnation(nodes, history, n, incarnation);
    const raft::HardState& disk = voter.node->disk().hard_state;
    return voter.incarnation == incarnation &&
           (disk.term > leader.term ||
            (disk.term == leader.term && disk.voted_for == leader.node->raft().self()));
  };
  if (IsMajority(leader.quorum_rules.back(), has_voted)) return std::nullopt;
  return check::Violation{
      "Durable votes",
      Concat(NodeNameOf(stepped_node), " leads in term ", leader.term.value(),
             " with the votes of ", FormatVoterCount(leader.quorum_rules.back(), has_voted))};
}

MaybeViolation CheckElection(NodeStates nodes, size_t stepped_node, ExecutionHistory* history) {
  const NodeSummary& node = *nodes[stepped_node];
  if (!node.is_leader) return std::nullopt;
  for (const auto& [term, leader] : history->leaders_by_term) {
    if (term != node.term) continue;
    if (leader == stepped_node) return std::nullopt;
    return check::Violation{"Election Safety",
                            Concat(NodeNameOf(leader), " and ", NodeNameOf(stepped_node),
                                   " both led in term ", term.value())};
  }
  history->leaders_by_term.emplace_back(node.term, stepped_node);
  std::ranges::sort(history->leaders_by_term);
  return CheckVotes(nodes, stepped_node, *history);
}

// Returns who decided what `after` has committed in its last step. A leader that commits a
// configuration may append the next one in the same step, and that did not decide yet.
const QuorumRule* CommitQuorumOf(const NodeSummary& before, const NodeSummary& after) {
  const QuorumRule& last_rule = after.quorum_rules.back();
  const bool is_new =
      before.quorum_rules.empty() || before.quorum_rules.back().index < last_rule.index;
  if (after.quorum_rules.size() == 1 || !is_new || last_rule.index <= after.commit_index) {
    return &last_rule;
  }
  return &last_rule - 1;
}

// If a node takes more for committed than its log has, the core itself stops with an assertion.
MaybeViolation CheckCommitted(NodeStates nodes, size_t stepped_node, const NodeSummary& before,
                              ExecutionHistory* history) {
  const NodeSummary& node = *nodes[stepped_node];
  if (node.commit_index > history->committed_entries.size()) {
    history->last_commit_quorum = CommitQuorumOf(before, node);
  }
  for (size_t i = 0; i < node.commit_index; ++i) {
    if (i == history->committed_entries.size()) {
      history->committed_entries.push_back({node.log[i].prefix_hash, node.term});
    }
    if (history->committed_entries[i].prefix_hash == node.log[i].prefix_hash) continue;
    return check::Violation{"State Machine Safety",
                            Concat(NodeNameOf(stepped_node), " applies an entry at index ", i + 1,
                                   " that differs from the one that was applied there before")};
  }
  return std::nullopt;
}

bool HasPrefixHash(const LogPrefixHashes& log, size_t i, uint64_t prefix_hash) {
  return i < log.size() && log[i].prefix_hash == prefix_hash;
}

MaybeViolation CheckLeaderCompleteness(NodeStates nodes, const ExecutionHistory& history) {
  for (size_t n = 0; n < nodes.size(); ++n) {
    if (!nodes[n]->is_leader) continue;
    for (size_t i = 0; i < history.committed_entries.size(); ++i) {
      const auto& [prefix_hash, term] = history.committed_entries[i];
      if (term >= nodes[n]->term || HasPrefixHash(nodes[n]->log, i, prefix_hash)) continue;
      return check::Violation{
          "Leader Completeness",
          Concat(NodeNameOf(n), " leads in term ", nodes[n]->term.value(), " without index ", i + 1,
                 ", which was committed in term ", term.value())};
    }
  }
  return std::nullopt;
}

MaybeViolation CheckLogMatching(NodeStates nodes, size_t stepped_node) {
  const LogPrefixHashes& log = nodes[stepped_node]->log;
  for (size_t n = 0; n < nodes.size(); ++n) {
    const LogPrefixHashes& other_log = nodes[n]->log;
    for (size_t i = 0; i < std::min(log.size(), other_log.size()); ++i) {
      if (log[i].term != other_log[i].term || log[i].prefix_hash == other_log[i].prefix_hash) {
        continue;
      }
      return check::Violation{
          "Log Matching",
          Concat(NodeNameOf(stepped_node), " and ", NodeNameOf(n), " both have index ", i + 1,
                 " of term ", log[i].term.value(), ", but their logs up to there differ")};
    }
  }
  return std::nullopt;
}

MaybeViolation CheckDurable(NodeStates nodes, const ExecutionHistory& history) {
  if (history.committed_entries.empty()) return std::nullopt;
  const size_t last_position = history.committed_entries.size() - 1;
  const auto has_on_disk = [&](size_t n, Incarnation incarnation) {
    const NodeSummary& node = NodeAtIncarnation(nodes, history, n, incarnation);
    return node.incarnation == incarnation &&
           HasPrefixHash(node.durable_log, last_position,
                         history.committed_entries[last_position].prefix_hash);
  };
  if (IsMajority(*history.last_commit_quorum, has_on_disk)) return std::nullopt;
  return check::Violation{
      "Committed is durable",
      Concat("index ", last_position + 1, " is committed, but only on the disks of ",
             FormatVoterCount(*history.last_commit_quorum, has_on_disk))};
}

MaybeViolation CheckReads(const StepResult& step, const ExecutionHistory& history) {
  for (const uint64_t index : step.confirmed_reads) {
    if (index >= history.committed_at_last_read) continue;
    return check::Violation{"Read index", Concat("a read is confirmed at index ", index,
                                                 ", but index ", history.committed_at_last_read,
                                                 " was committed when the read was requested")};
  }
  return std::nullopt;
}

}  // namespace

uint64_t ExecutionHistory::Fingerprint() const {
  Digest digest;
  digest.Add(uint64_t{committed_at_last_read}).Add(uint64_t{committed_entries.size()});
  if (asking_follower) digest.Add(asking_follower_fingerprint);
  for (const auto& [prefix_hash, term] : committed_entries) digest.Add(prefix_hash).Add(term);
  for (const auto& [term, leader] : leaders_by_term) digest.Add(term).Add(uint64_t{leader});
  digest.Add(last_commit_quorum == nullptr ? 0 : last_commit_quorum->fingerprint);
  for (const NodeSummary* const node : wiped_nodes) {
    digest.Add(node->incarnation).Add(node->node->disk().hard_state).Add(node->node->disk().log);
  }
  return digest.value();
}

bool MayAffectRules(const NodeSummary& before, const NodeSummary& after, const StepResult& step) {
  return before.is_leader != after.is_leader || before.term != after.term ||
         before.commit_index != after.commit_index || before.log != after.log ||
         before.durable_log != after.durable_log || !step.confirmed_reads.empty();
}

MaybeViolation RecordAndCheckStep(const WorldOptions& options, NodeStates nodes,
                                  size_t stepped_node, const NodeSummary& before,
                                  const StepResult& step, ExecutionHistory* history) {
  if (before.incarnation != nodes[stepped_node]->incarnation) {
    history->wiped_nodes.push_back(&before);
  }
  // All are evaluated, even if an earlier one finds a violation, because the first two also update
  // `history`.
  MaybeViolation violations[] = {
      CheckElection(nodes, stepped_node, history),
      CheckCommitted(nodes, stepped_node, before, history),
      CheckLeaderCompleteness(nodes, *history),
      CheckLogMatching(nodes, stepped_node),
      CheckDurable(nodes, *history),
      CheckReads(step, *history),
  };
  for (MaybeViolation& violation : violations) {
    if (violation && options.IsRuleChecked(violation->check)) return std::move(violation);
  }
  return std::nullopt;
}

}  // namespace tidemark::explore
