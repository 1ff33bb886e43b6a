#include "verification/explore/execution_history.h"

#include <algorithm>
#include <string>

#include "common/base/concat.h"
#include "verification/explore/digest.h"

namespace tidemark::explore {
namespace {

using Broken = std::optional<check::Violation>;

// Returns the node with this number when it was this incarnation. What its disk had then still
// counts, since nobody relies on the promises of another incarnation.
const KnownNode& AsIncarnation(NodeStates nodes, const Past& past, size_t n,
                               Incarnation incarnation) {
  for (const KnownNode* const former : past.former) {
    if (former->node->number() == n && former->incarnation == incarnation) return *former;
  }
  return *nodes[n];
}

// A voter may be in a later term by now.
Broken CheckVotes(NodeStates nodes, size_t stepped, const Past& past) {
  const KnownNode& leader = *nodes[stepped];
  const auto voted = [&](size_t n, Incarnation incarnation) {
    const KnownNode& voter = AsIncarnation(nodes, past, n, incarnation);
    const raft::HardState& disk = voter.node->disk().hard_state;
    return voter.incarnation == incarnation &&
           (disk.term > leader.term ||
            (disk.term == leader.term && disk.voted_for == leader.node->raft().self()));
  };
  if (IsMajority(leader.quorum_rule.back(), voted)) return std::nullopt;
  return check::Violation{
      "Durable votes", Concat(NameOf(stepped), " leads in term ", leader.term.value(),
                              " with the votes of ", TallyText(leader.quorum_rule.back(), voted))};
}

Broken CheckElection(NodeStates nodes, size_t stepped, Past* past) {
  const KnownNode& node = *nodes[stepped];
  if (!node.leads) return std::nullopt;
  for (const auto& [term, leader] : past->leaders) {
    if (term != node.term) continue;
    if (leader == stepped) return std::nullopt;
    return check::Violation{"Election Safety", Concat(NameOf(leader), " and ", NameOf(stepped),
                                                      " both led in term ", term.value())};
  }
  past->leaders.emplace_back(node.term, stepped);
  std::sort(past->leaders.begin(), past->leaders.end());
  return CheckVotes(nodes, stepped, *past);
}

// Returns who decided what `after` has committed in its last step. A leader that commits a
// configuration may append the next one in the same step, and that did not decide yet.
const QuorumRule* DecidersOf(const KnownNode& before, const KnownNode& after) {
  const QuorumRule& last = after.quorum_rule.back();
  const bool is_new = before.quorum_rule.empty() || before.quorum_rule.back().index < last.index;
  if (after.quorum_rule.size() == 1 || !is_new || last.index <= after.commit) return &last;
  return &last - 1;
}

// If a node takes more for committed than its log has, the core itself stops with an assertion.
Broken CheckCommitted(NodeStates nodes, size_t stepped, const KnownNode& before, Past* past) {
  const KnownNode& node = *nodes[stepped];
  if (node.commit > past->committed.size()) past->deciders = DecidersOf(before, node);
  for (size_t i = 0; i < node.commit; ++i) {
    if (i == past->committed.size()) past->committed.push_back({node.log[i].chain, node.term});
    if (past->committed[i].chain == node.log[i].chain) continue;
    return check::Violation{"State Machine Safety",
                            Concat(NameOf(stepped), " applies an entry at index ", i + 1,
                                   " that differs from the one that was applied there before")};
  }
  return std::nullopt;
}

bool Has(const Marks& log, size_t i, uint64_t chain) {
  return i < log.size() && log[i].chain == chain;
}

Broken CheckCompleteness(NodeStates nodes, const Past& past) {
  for (size_t n = 0; n < nodes.size(); ++n) {
    if (!nodes[n]->leads) continue;
    for (size_t i = 0; i < past.committed.size(); ++i) {
      const auto& [chain, term] = past.committed[i];
      if (term >= nodes[n]->term || Has(nodes[n]->log, i, chain)) continue;
      return check::Violation{
          "Leader Completeness",
          Concat(NameOf(n), " leads in term ", nodes[n]->term.value(), " without index ", i + 1,
                 ", which was committed in term ", term.value())};
    }
  }
  return std::nullopt;
}

Broken CheckMatching(NodeStates nodes, size_t stepped) {
  const Marks& log = nodes[stepped]->log;
  for (size_t n = 0; n < nodes.size(); ++n) {
    const Marks& other = nodes[n]->log;
    for (size_t i = 0; i < std::min(log.size(), other.size()); ++i) {
      if (log[i].term != other[i].term || log[i].chain == other[i].chain) continue;
      return check::Violation{
          "Log Matching",
          Concat(NameOf(stepped), " and ", NameOf(n), " both have index ", i + 1, " of term ",
                 log[i].term.value(), ", but their logs up to there differ")};
    }
  }
  return std::nullopt;
}

Broken CheckDurable(NodeStates nodes, const Past& past) {
  if (past.committed.empty()) return std::nullopt;
  const size_t last = past.committed.size() - 1;
  const auto keeps = [&](size_t n, Incarnation incarnation) {
    const KnownNode& node = AsIncarnation(nodes, past, n, incarnation);
    return node.incarnation == incarnation && Has(node.disk, last, past.committed[last].chain);
  };
  if (IsMajority(*past.deciders, keeps)) return std::nullopt;
  return check::Violation{"Committed is durable",
                          Concat("index ", last + 1, " is committed, but only on the disks of ",
                                 TallyText(*past.deciders, keeps))};
}

Broken CheckReads(const Step& step, const Past& past) {
  for (const uint64_t index : step.confirmed_reads) {
    if (index >= past.asked_at) continue;
    return check::Violation{
        "Read index", Concat("a read is confirmed at index ", index, ", but index ", past.asked_at,
                             " was committed when the read was requested")};
  }
  return std::nullopt;
}

}  // namespace

uint64_t Past::Fingerprint() const {
  Digest digest;
  digest.Add(uint64_t{asked_at}).Add(uint64_t{committed.size()});
  if (asker) digest.Add(asker_fingerprint);
  for (const auto& [chain, term] : committed) digest.Add(chain).Add(term);
  for (const auto& [term, leader] : leaders) digest.Add(term).Add(uint64_t{leader});
  digest.Add(deciders == nullptr ? 0 : deciders->fingerprint);
  for (const KnownNode* const node : former) {
    digest.Add(node->incarnation).Add(node->node->disk().hard_state).Add(node->node->disk().log);
  }
  return digest.value();
}

bool Matters(const KnownNode& before, const KnownNode& after, const Step& step) {
  return before.leads != after.leads || before.term != after.term ||
         before.commit != after.commit || before.log != after.log || before.disk != after.disk ||
         !step.confirmed_reads.empty();
}

Broken Settle(const WorldOptions& options, NodeStates nodes, size_t stepped,
              const KnownNode& before, const Step& step, Past* past) {
  if (before.incarnation != nodes[stepped]->incarnation) past->former.push_back(&before);
  // All are evaluated, even if an earlier one finds a violation, because the first two also update
  // `past`.
  Broken all[] = {
      CheckElection(nodes, stepped, past), CheckCommitted(nodes, stepped, before, past),
      CheckCompleteness(nodes, *past),     CheckMatching(nodes, stepped),
      CheckDurable(nodes, *past),          CheckReads(step, *past),
  };
  for (Broken& broken : all) {
    if (broken && options.Checks(broken->check)) return std::move(broken);
  }
  return std::nullopt;
}

}  // namespace tidemark::explore
