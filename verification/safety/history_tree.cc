#include "verification/safety/history_tree.h"

#include <algorithm>

#include "common/base/assert.h"
#include "verification/safety/term_history.h"

namespace tidemark::safety {

HistoryTree::Place HistoryTree::Shortened(Place history, uint64_t index) const {
  TM_ASSERT(index <= history.index);
  size_t branch = history.branch;
  while (branch != 0 && index <= branches_[branch].after.index) {
    branch = branches_[branch].after.branch;
  }
  return {branch, index};
}

std::optional<HistoryTree::Place> HistoryTree::Append(Place last, const raft::EntryRef& entry) {
  const uint64_t index = entry->at.index.value();
  if (index > last.index + 1) return std::nullopt;
  const Place before = Shortened(last, index - 1);
  size_t number = before.branch;
  if (branches_[number].term != entry->at.term) {
    const std::optional<raft::Stamp> stamp = StampIn(*entry);
    if (!stamp) return std::nullopt;
    const auto [known, is_new] =
        numbers_.try_emplace({entry->at.term.value(), stamp->value()}, branches_.size());
    if (is_new) branches_.push_back({before, entry->at.term, {}});
    number = known->second;
    if (branches_[number].after != before) return std::nullopt;
  }
  Branch& branch = branches_[number];
  const size_t offset = index - branch.after.index - 1;
  if (offset == branch.entries.size()) branch.entries.push_back(entry);
  if (*branch.entries[offset] != *entry) return std::nullopt;
  return Place{number, index};
}

std::optional<HistoryTree::Place> HistoryTree::Find(const protocol::Session& session) const {
  const auto known = numbers_.find({session.term, session.stamp});
  if (known == numbers_.end()) return std::nullopt;
  const Branch& branch = branches_[known->second];
  const uint64_t after = branch.after.index;
  if (session.index <= after || session.index > after + branch.entries.size()) return std::nullopt;
  return Place{known->second, session.index};
}

bool HistoryTree::Continues(Place history, Place part) const {
  return part.index <= history.index && Shortened(history, part.index) == part;
}

const ReferenceExecutor& HistoryTree::Execute(Place history) {
  auto found = std::find_if(executed_.begin(), executed_.end(), [&](const Executed& executed) {
    return Continues(executed.last, history) || Continues(history, executed.last);
  });
  Executed& executed = found != executed_.end()
                           ? *found
                           : executed_.emplace_back(Executed{{}, ReferenceExecutor(limits_)});
  while (executed.last.index < history.index) {
    executed.last = Shortened(history, executed.last.index + 1);
    const Branch& branch = branches_[executed.last.branch];
    executed.reference.Commit(branch.entries[executed.last.index - branch.after.index - 1]);
  }
  return executed.reference;
}

}  // namespace tidemark::safety
