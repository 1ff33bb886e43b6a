#include "node/kv/term_history.h"

#include <algorithm>

#include "common/base/assert.h"
#include "node/kv/hash.h"

namespace tidemark::kv {

using protocol::LogIndex;
using protocol::Session;
using protocol::Verdict;

namespace {

// Whether `index` is one of the first skipped indexes, to which Inherit maps a parent's lost
// tokens. Judge refuses only these, because nodes of all releases must apply a write alike.
bool FollowsParent(const std::vector<Parent>& parents, LogIndex index) {
  return std::ranges::any_of(parents, [index](const Parent& parent) {
    return index > parent.last && index - parent.last <= kSkippedByRestore;
  });
}

}  // namespace

History::History(const History* base)
    : base_(base),
      cluster_(base->cluster_),
      runs_hash_(base->runs_hash_),
      parents_hash_(base->parents_hash_) {}

void History::BeginTerm(LogIndex first, uint64_t term, uint32_t stamp) {
  const TermRun* last = Last();
  TM_ASSERT(first > (last == nullptr ? 0 : last->first));
  TM_ASSERT(last == nullptr || term > last->term);
  runs_.push_back(TermRun{first, term, stamp});
  runs_hash_ = HashStep(HashStep(HashStep(runs_hash_, first), term), stamp);
}

void History::AddParent(const Parent& parent) {
  TM_ASSERT(base_ == nullptr);
  parents_.push_back(parent);
  parents_hash_ = HashStep(HashStep(parents_hash_, parent.cluster), parent.last);
}

// The skipped range ends where the next term begins.
bool History::Skipped(LogIndex index) const {
  return std::ranges::any_of(parents(), [&](const Parent& parent) {
    return index > parent.last && RunAt(index) == RunAt(parent.last);
  });
}

Session History::Inherit(Session session) const {
  if (session.cluster == cluster_) return session;
  const auto parent = std::ranges::find(parents(), session.cluster, &Parent::cluster);
  if (parent == parents().end()) return session;
  session.cluster = cluster_;
  // Cap the index, so that a token of the old cluster cannot name an entry written after the
  // restore.
  session.index = std::min(session.index, parent->last + kSkippedByRestore);
  return session;
}

const std::vector<TermRun>& History::terms() const {
  TM_ASSERT(base_ == nullptr);
  return runs_;
}

Session History::At(LogIndex index) const {
  const TermRun* run = RunAt(index);
  TM_ASSERT(run != nullptr);
  return Session{cluster_, index, run->term, run->stamp};
}

uint32_t History::StampAt(LogIndex index) const {
  const TermRun* run = RunAt(index);
  return run == nullptr ? 0 : run->stamp;
}

Verdict History::Judge(const Session& session, LogIndex end) const {
  if (session.cluster != cluster_) return Verdict::kOtherCluster;
  if (session.index > end) return Verdict::kFromFuture;
  if (FollowsParent(parents(), session.index)) return Verdict::kLostHistory;
  const TermRun* run = RunAt(session.index);
  const bool stands = run != nullptr && run->term == session.term && run->stamp == session.stamp;
  return stands ? Verdict::kHolds : Verdict::kLostHistory;
}

uint64_t History::Hash(uint64_t seed) const {
  // parents_hash_ is 0 unless the cluster was restored from a backup, so other clusters hash as in
  // earlier releases.
  return HashFinish(HashStep(HashStep(seed, runs_hash_ ^ parents_hash_), cluster_));
}

const TermRun* History::RunAt(LogIndex index) const {
  if (!runs_.empty() && index > runs_.back().first) return &runs_.back();  // the common case
  const auto behind =
      std::upper_bound(runs_.begin(), runs_.end(), index,
                       [](LogIndex sought, const TermRun& run) { return sought < run.first; });
  if (behind != runs_.begin()) return &*(behind - 1);
  return base_ == nullptr ? nullptr : base_->RunAt(index);
}

const TermRun* History::Last() const {
  if (!runs_.empty()) return &runs_.back();
  return base_ == nullptr ? nullptr : base_->Last();
}

}  // namespace tidemark::kv
