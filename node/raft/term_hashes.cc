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

constexpr HistoryHash kEmptyLogHash(1);

// Nodes of different releases compare these hashes, so the formula is permanent.
HistoryHash ExtendHash(HistoryHash hash, LogPosition first_entry, TermStamp stamp) {
  if (!hash) return hash;
  uint64_t state = HashStep(hash.value(), first_entry.index.value());
  state = HashStep(HashStep(state, first_entry.term.value()), stamp.value());
  return HistoryHash(std::max<uint64_t>(HashFinish(state), 1));
}

// If `entry` begins a term, returns that term's stamp (random id); otherwise nullopt. A term that
// begins with a command has no stamp; only a faulty peer causes that. The state machine also leaves
// such a term out of its hashes.
std::optional<TermStamp> StampIfFirstOfTerm(Term prev_term, const Entry& entry) {
  using MaybeStamp = std::optional<TermStamp>;
  if (entry.position.term == prev_term) return std::nullopt;
  return std::visit(
      Overloaded{
          [](const NoOp& first_entry) { return MaybeStamp(first_entry.stamp); },
          [](const ConfigurationEntry& first_entry) { return MaybeStamp(first_entry.stamp); },
          [](const Payload&) { return MaybeStamp(); }},
      entry.body);
}

std::span<const TermHash> TermsUpTo(std::span<const TermHash> terms, Index index) {
  if (terms.empty() || terms.back().first_index <= index) return terms;  // the usual case
  const auto first_later = std::ranges::partition_point(
      terms, [&](const TermHash& term) { return term.first_index <= index; });
  return terms.first(static_cast<size_t>(first_later - terms.begin()));
}

}  // namespace

HistoryHash HashAfter(HistoryHash prev_hash, Term prev_term, const Entry& entry) {
  const std::optional<TermStamp> stamp = StampIfFirstOfTerm(prev_term, entry);
  return stamp ? ExtendHash(prev_hash, entry.position, *stamp) : prev_hash;
}

HistoryHash HashAtIndex(std::span<const TermHash> terms, Index index) {
  const std::span<const TermHash> started_terms = TermsUpTo(terms, index);
  return started_terms.empty() ? HistoryHash() : started_terms.back().hash;
}

void TermHashes::BeginTerm(LogPosition first_entry, TermStamp stamp) {
  TM_ASSERT(terms_.empty() || terms_.back().first_index < first_entry.index);
  terms_.push_back({first_entry.index, ExtendHash(LastHash(), first_entry, stamp)});
  term_numbers_.push_back(first_entry.term);
}

void TermHashes::Append(Term prev_term, const Entry& entry) {
  if (const std::optional<TermStamp> stamp = StampIfFirstOfTerm(prev_term, entry)) {
    BeginTerm(entry.position, *stamp);
  }
}

void TermHashes::TruncateAfter(Index last_index) {
  terms_.resize(TermsUpTo(terms_, last_index).size());
  if (terms_.empty()) term_numbers_.clear();
  if (terms_.empty() && last_index) terms_.push_back({Index(1), HistoryHash()});
  term_numbers_.resize(terms_.size());
}

HistoryHash TermHashes::HashAt(Index index) const {
  return index ? HashAtIndex(terms_, index) : kEmptyLogHash;
}

Term TermHashes::TermAt(Index index) const {
  const size_t term_count = TermsUpTo(terms_, index).size();
  return term_count == 0 ? Term() : term_numbers_[term_count - 1];
}

RecentTerms TermHashes::RecentTermsAt(Index index) const {
  const std::span<const TermHash> started_terms = TermsUpTo(terms_, index);
  const std::span<const TermHash> recent =
      started_terms.last(std::min(started_terms.size(), kMaxRecentTerms));
  return {{recent.begin(), recent.end()}};
}

HistoryHash TermHashes::LastHash() const {
  return terms_.empty() ? kEmptyLogHash : terms_.back().hash;
}

}  // namespace tidemark::raft
