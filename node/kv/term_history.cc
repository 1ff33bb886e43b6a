#include "node/kv/term_history.h"

#include <algorithm>

#include "common/base/assert.h"
#include "node/kv/hash.h"

namespace tidemark::kv {

using protocol::LogIndex;
using protocol::Session;
using protocol::Verdict;

namespace {

// Whether `index` is one of the first skipped indexes, to which TranslateParentToken maps a
// parent's lost tokens. ValidateToken refuses only these, because nodes of all releases must apply
// a write alike.
bool IsInSkippedPrefix(const std::vector<ParentCluster>& parents, LogIndex index) {
  return std::ranges::any_of(parents, [index](const ParentCluster& parent) {
    return index > parent.last_index && index - parent.last_index <= kIndexesSkippedByRestore;
  });
}

}  // namespace

TermHistory::TermHistory(const TermHistory* base)
    : base_(base),
      cluster_(base->cluster_),
      runs_hash_(base->runs_hash_),
      parents_hash_(base->parents_hash_) {}

void TermHistory::BeginTerm(LogIndex first_index, uint64_t term, uint32_t stamp) {
  const TermRun* last_run = LastRun();
  TM_ASSERT(first_index > (last_run == nullptr ? 0 : last_run->first_index));
  TM_ASSERT(last_run == nullptr || term > last_run->term);
  runs_.push_back(TermRun{first_index, term, stamp});
  runs_hash_ = HashStep(HashStep(HashStep(runs_hash_, first_index), term), stamp);
}

void TermHistory::AddParent(const ParentCluster& parent) {
  TM_ASSERT(base_ == nullptr);
  parents_.push_back(parent);
  parents_hash_ = HashStep(HashStep(parents_hash_, parent.cluster), parent.last_index);
}

// The skipped range ends where the next term begins.
bool TermHistory::WasSkipped(LogIndex index) const {
  return std::ranges::any_of(parents(), [&](const ParentCluster& parent) {
    return index > parent.last_index && FindRun(index) == FindRun(parent.last_index);
  });
}

Session TermHistory::TranslateParentToken(Session session) const {
  if (session.cluster == cluster_) return session;
  const auto parent = std::ranges::find(parents(), session.cluster, &ParentCluster::cluster);
  if (parent == parents().end()) return session;
  session.cluster = cluster_;
  // Cap the index, so that a token of the old cluster cannot name an entry written after the
  // restore.
  session.index = std::min(session.index, parent->last_index + kIndexesSkippedByRestore);
  return session;
}

const std::vector<TermRun>& TermHistory::terms() const {
  TM_ASSERT(base_ == nullptr);
  return runs_;
}

Session TermHistory::TokenAt(LogIndex index) const {
  const TermRun* run = FindRun(index);
  TM_ASSERT(run != nullptr);
  return Session{cluster_, index, run->term, run->stamp};
}

uint32_t TermHistory::StampAt(LogIndex index) const {
  const TermRun* run = FindRun(index);
  return run == nullptr ? 0 : run->stamp;
}

Verdict TermHistory::ValidateToken(const Session& session, LogIndex last_applied) const {
  if (session.cluster != cluster_) return Verdict::kOtherCluster;
  if (session.index > last_applied) return Verdict::kFromFuture;
  if (IsInSkippedPrefix(parents(), session.index)) return Verdict::kLostHistory;
  const TermRun* run = FindRun(session.index);
  const bool matches = run != nullptr && run->term == session.term && run->stamp == session.stamp;
  return matches ? Verdict::kValid : Verdict::kLostHistory;
}

uint64_t TermHistory::Hash(uint64_t seed) const {
  // parents_hash_ is 0 unless the cluster was restored from a backup, so other clusters hash as in
  // earlier releases.
  return HashFinish(HashStep(HashStep(seed, runs_hash_ ^ parents_hash_), cluster_));
}

const TermRun* TermHistory::FindRun(LogIndex index) const {
  if (!runs_.empty() && index > runs_.back().first_index) return &runs_.back();  // the common case
  const auto next_run = std::ranges::upper_bound(runs_, index, {}, &TermRun::first_index);
  if (next_run != runs_.begin()) return &*(next_run - 1);
  return base_ == nullptr ? nullptr : base_->FindRun(index);
}

const TermRun* TermHistory::LastRun() const {
  if (!runs_.empty()) return &runs_.back();
  return base_ == nullptr ? nullptr : base_->LastRun();
}

}  // namespace tidemark::kv
