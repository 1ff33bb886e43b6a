#include "verification/safety/history_tree.h"

#include <algorithm>

#include "common/base/assert.h"
#include "verification/safety/term_history.h"

namespace tidemark::safety {

HistoryTree::Position HistoryTree::PrefixUpTo(Position history, uint64_t index) const {
  TM_ASSERT(index <= history.index);
  size_t branch = history.branch;
  while (branch != 0 && index <= branches_[branch].parent.index) {
    branch = branches_[branch].parent.branch;
  }
  return {branch, index};
}

std::optional<HistoryTree::Position> HistoryTree::Append(Position last,
                                                         const raft::EntryRef& entry) {
  const uint64_t index = entry->position.index.value();
  if (index > last.index + 1) return std::nullopt;
  const Position prev = PrefixUpTo(last, index - 1);
  size_t branch_index = prev.branch;
  if (branches_[branch_index].term != entry->position.term) {
    const std::optional<raft::TermStamp> stamp = StampIn(*entry);
    if (!stamp) return std::nullopt;
    const auto [branch_entry, is_new] = branches_by_term_stamp_.try_emplace(
        {entry->position.term.value(), stamp->value()}, branches_.size());
    if (is_new) branches_.push_back({prev, entry->position.term, {}});
    branch_index = branch_entry->second;
    if (branches_[branch_index].parent != prev) return std::nullopt;
  }
  Branch& branch = branches_[branch_index];
  const size_t offset = index - branch.parent.index - 1;
  if (offset == branch.entries.size()) branch.entries.push_back(entry);
  if (*branch.entries[offset] != *entry) return std::nullopt;
  return Position{branch_index, index};
}

std::optional<HistoryTree::Position> HistoryTree::Find(const protocol::Session& session) const {
  const auto branch_entry = branches_by_term_stamp_.find({session.term, session.stamp});
  if (branch_entry == branches_by_term_stamp_.end()) return std::nullopt;
  const Branch& branch = branches_[branch_entry->second];
  const uint64_t parent_index = branch.parent.index;
  if (session.index <= parent_index || session.index > parent_index + branch.entries.size()) {
    return std::nullopt;
  }
  return Position{branch_entry->second, session.index};
}

bool HistoryTree::Extends(Position history, Position prefix) const {
  return prefix.index <= history.index && PrefixUpTo(history, prefix.index) == prefix;
}

const ReferenceExecutor& HistoryTree::ExecutorFor(Position history) {
  auto found = std::ranges::find_if(executors_, [&](const CachedExecutor& cached) {
    return Extends(cached.last, history) || Extends(history, cached.last);
  });
  CachedExecutor& cached =
      found != executors_.end()
          ? *found
          : executors_.emplace_back(CachedExecutor{{}, ReferenceExecutor(limits_)});
  while (cached.last.index < history.index) {
    cached.last = PrefixUpTo(history, cached.last.index + 1);
    const Branch& branch = branches_[cached.last.branch];
    cached.executor.Commit(branch.entries[cached.last.index - branch.parent.index - 1]);
  }
  return cached.executor;
}

}  // namespace tidemark::safety
