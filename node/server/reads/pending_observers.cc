// The metrics and the `explain` of PendingRywReads. They observe decisions, and take no part in
// them.

#include "node/server/reads/pending_ryw_reads.h"

namespace tidemark::server {

namespace {

// How `explain` names a decision, and where a read that is served in this way is counted.
struct Observation {
  std::optional<protocol::Explanation::Decision> name;
  uint64_t ReadCounters::*counter = nullptr;
};

Observation ObservationOf(RywDecision decision, bool has_waited) {
  using Name = protocol::Explanation::Decision;
  switch (decision) {
    case RywDecision::kServeAsFollower:
      return {Name::kServe, has_waited ? &ReadCounters::waited : &ReadCounters::at_once};
    case RywDecision::kServeProved:
      return {Name::kProve, &ReadCounters::proved};
    case RywDecision::kWaitForEntries:
    case RywDecision::kWaitForFreshness:
      return {Name::kWait};
    case RywDecision::kForwardBehind:
      return {Name::kRedirect, &ReadCounters::redirected};
    case RywDecision::kForwardPreferred:
      return {Name::kLeaderPreferred, &ReadCounters::redirected};
    case RywDecision::kServeAsLeader:
    case RywDecision::kConfirm:
      return {Name::kLead, &ReadCounters::as_leader};
    case RywDecision::kWaitForLeader:
      return {Name::kNoLeader};
    case RywDecision::kRefuse:
    case RywDecision::kRefuseLevel:
    case RywDecision::kRefuseStale:
    case RywDecision::kRefuseBehind:
      break;
  }
  return {};
}

}  // namespace

void PendingRywReads::Explain(RywDecision decision, OpenRead* read) const {
  const auto name = ObservationOf(decision, /*has_waited=*/false).name;
  // If the read has waited, the reason for that is the explanation, not that it is served now.
  if (!name || (AnsweredAtOnce(decision) && read->explanation)) return;
  const Prediction prediction = PredictionOf(*read);
  const Index last = node_.log().last_index();
  read->explanation = {.decision = *name,
                       .applied_index = node_.applied(),
                       .need = read->need,
                       .last_index = last,
                       .entry_in_log = last >= read->need,
                       .round_trip = forecast_.round_trip(),
                       .entries_per_second = forecast_.entries_per_second(),
                       .expected_wait = prediction.wait,
                       .expected_redirect = prediction.redirect};
}

[[gnu::flatten]] void PendingRywReads::Count(RywDecision decision, const OpenRead& read) {
  const auto counter = ObservationOf(decision, read.arrived != node_.now()).counter;
  if (counter == nullptr || !IsCounted(read.query)) return;
  ++(counters_.*counter);
  counters_.AddWait(node_.now() - read.arrived);
}

void PendingRywReads::CountIfPrevented(const OpenRead& read, const ReadServed& found) {
  if (read.get() == nullptr || !node_.has_keys()) return;
  const bool changed_here = read.mod_index_before && read.mod_index_before != ModIndexOf(read);
  if (changed_here || found.value != node_.state().Get(*read.get()->key))
    ++counters_.stale_reads_prevented;
}

std::optional<protocol::LogIndex> PendingRywReads::ModIndexOf(const OpenRead& read) const {
  if (read.get() == nullptr || !node_.has_keys()) return std::nullopt;
  return node_.state().MetaOf(*read.get()->key).value_or(protocol::KeyMeta()).mod_index;
}

}  // namespace tidemark::server
