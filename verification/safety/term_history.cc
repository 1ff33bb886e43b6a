#include "verification/safety/term_history.h"

#include <variant>

#include "common/base/overloaded.h"

namespace tidemark::safety {

std::optional<raft::TermStamp> StampIn(const raft::Entry& entry) {
  using Stamp = std::optional<raft::TermStamp>;
  return std::visit(
      Overloaded{[](const raft::NoOp& no_op) { return Stamp(no_op.stamp); },
                 [](const raft::ConfigurationEntry& body) { return Stamp(body.stamp); },
                 [](const raft::Payload&) { return Stamp(); }},
      entry.body);
}

void TermHistory::Add(const raft::Entry& entry) {
  EntryTerm entry_term{entry.position.term.value(), 0};
  const bool begins_term = terms_.empty() || terms_.back().term != entry_term.term;
  if (!begins_term) {
    entry_term.stamp = terms_.back().stamp;
  } else if (const auto stamp = StampIn(entry)) {
    entry_term.stamp = stamp->value();
  }
  terms_.push_back(entry_term);
  if (const auto* configuration = ConfigurationIn(entry)) {
    cluster_ = configuration->configuration.cluster.value();
    cluster_changes_.emplace_back(terms_.size(), cluster_);
  }
}

protocol::Session TermHistory::SessionAt(uint64_t index) const {
  const EntryTerm& entry_term = terms_[index - 1];
  return {cluster_, index, entry_term.term, entry_term.stamp};
}

bool TermHistory::WasClusterInForce(uint32_t cluster, uint64_t index) const {
  for (size_t i = 0; i < cluster_changes_.size(); ++i) {
    const bool was_replaced =
        i + 1 < cluster_changes_.size() && cluster_changes_[i + 1].first <= index;
    if (!was_replaced && cluster_changes_[i].second == cluster) return true;
  }
  return false;
}

bool TermHistory::WasEverValid(const protocol::Session& session) const {
  protocol::Session in_current_cluster = session;
  in_current_cluster.cluster = cluster_;
  return WasClusterInForce(session.cluster, session.index) && IsValid(in_current_cluster);
}

bool TermHistory::MayBeReportedLost(const protocol::Session& session) const {
  protocol::Session in_current_cluster = session;
  in_current_cluster.cluster = cluster_;
  return WasClusterInForce(session.cluster, session.index) &&
         Validate(in_current_cluster, last_index()) == protocol::Verdict::kLostHistory;
}

protocol::Verdict TermHistory::Validate(const protocol::Session& session,
                                        uint64_t up_to_index) const {
  if (session.cluster != cluster_) return protocol::Verdict::kOtherCluster;
  if (session.index > up_to_index) return protocol::Verdict::kFromFuture;
  const bool matches = session.index != 0 && SessionAt(session.index) == session;
  return matches ? protocol::Verdict::kValid : protocol::Verdict::kLostHistory;
}

}  // namespace tidemark::safety
