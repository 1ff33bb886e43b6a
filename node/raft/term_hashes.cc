#include "node/raft/term_hashes.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <variant>

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/overloaded.h"

namespace tidemark::raft {
namespace {

constexpr HistoryHash kOfEmptyLog(1);

// Nodes of different releases compare these hashes, so the formula is permanent.
HistoryHash WithTerm(HistoryHash hash, LogPosition first, Stamp stamp) {
  if (!hash) return hash;
  uint64_t state = HashStep(hash.value(), first.index.value());
  state = HashStep(HashStep(state, first.term.value()), stamp.value());
  return HistoryHash(std::max<uint64_t>(HashFinish(state), 1));
}

// If `entry` begins a term, returns that term's stamp (random id); otherwise nullopt. A term that
// begins with a command has no stamp; only a faulty peer causes that. The state machine also leaves
// such a term out of its hashes.
std::optional<Stamp> StampIfFirst(Term before, const Entry& entry) {
  using Found = std::optional<Stamp>;
  if (entry.at.term == before) return std::nullopt;
  return std::visit(Overloaded{[](const NoOp& start) { return Found(start.stamp); },
                               [](const ConfigurationEntry& start) { return Found(start.stamp); },
                               [](const Payload&) { return Found(); }},
                    entry.body);
}

absl::Span<const TermHash> BegunBy(absl::Span<const TermHash> terms, Index index) {
  if (terms.empty() || terms.back().first <= index) return terms;  // the usual case
  const auto later = std::partition_point(terms.begin(), terms.end(),
                                          [&](const TermHash& one) { return one.first <= index; });
  return terms.first(static_cast<size_t>(later - terms.begin()));
}

}  // namespace

HistoryHash HashAfter(HistoryHash hash, Term before, const Entry& entry) {
  const std::optional<Stamp> stamp = StampIfFirst(before, entry);
  return stamp ? WithTerm(hash, entry.at, *stamp) : hash;
}

HistoryHash HashIn(absl::Span<const TermHash> terms, Index index) {
  const absl::Span<const TermHash> begun = BegunBy(terms, index);
  return begun.empty() ? HistoryHash() : begun.back().hash;
}

void TermHashes::Begin(LogPosition first, Stamp stamp) {
  TM_ASSERT(terms_.empty() || terms_.back().first < first.index);
  terms_.push_back({first.index, WithTerm(Last(), first, stamp)});
  numbers_.push_back(first.term);
}

void TermHashes::Append(Term before, const Entry& entry) {
  if (const std::optional<Stamp> stamp = StampIfFirst(before, entry)) Begin(entry.at, *stamp);
}

void TermHashes::KeepUpTo(Index last) {
  terms_.resize(BegunBy(terms_, last).size());
  if (terms_.empty()) numbers_.clear();
  if (terms_.empty() && last) terms_.push_back({Index(1), HistoryHash()});
  numbers_.resize(terms_.size());
}

HistoryHash TermHashes::At(Index index) const {
  return index ? HashIn(terms_, index) : kOfEmptyLog;
}

Term TermHashes::TermAt(Index index) const {
  const size_t begun = BegunBy(terms_, index).size();
  return begun == 0 ? Term() : numbers_[begun - 1];
}

RecentTerms TermHashes::RecentAt(Index index) const {
  const absl::Span<const TermHash> begun = BegunBy(terms_, index);
  const absl::Span<const TermHash> recent = begun.last(std::min(begun.size(), kMaxRecentTerms));
  return {{recent.begin(), recent.end()}};
}

HistoryHash TermHashes::Last() const { return terms_.empty() ? kOfEmptyLog : terms_.back().hash; }

}  // namespace tidemark::raft
