// Keeps track of the highest entry in each segment of the log, which decides when the segment can
// be removed.
#ifndef TIDEMARK_NODE_STORAGE_WAL_HIGHEST_ENTRY_H_
#define TIDEMARK_NODE_STORAGE_WAL_HIGHEST_ENTRY_H_

#include <algorithm>
#include <variant>

#include "common/base/assert.h"
#include "common/base/overloaded.h"
#include "node/raft/types.h"
#include "node/server/records.h"

namespace tidemark::storage {

// Returns the Raft entry in `record`, or nullptr for other kinds of record. Only entries can
// prevent the removal of a segment, because each new segment repeats the other kinds, such as term
// and vote.
inline const raft::EntryRef* AsEntry(const server::Record& record) {
  using EntryOrNull = const raft::EntryRef*;
  return std::visit(
      Overloaded{
          [](const raft::EntryRef& entry) -> EntryOrNull { return &entry; },
          [](const raft::HardState&) -> EntryOrNull { return nullptr; },
          [](const raft::LogBase&) -> EntryOrNull { return nullptr; },
          [](const raft::NewIncarnation&) -> EntryOrNull { return nullptr; },
          [](const server::WriterRegistrationRecord&) -> EntryOrNull { return nullptr; },
          [](const server::QuarantineRecord&) -> EntryOrNull { return nullptr; },
          [](const server::CommitHint&) -> EntryOrNull { return nullptr; },
          [](const server::RollbackRecord&) -> EntryOrNull { return nullptr; },
          [](const server::RemovalRecord&) -> EntryOrNull { return nullptr; },
      },
      record);
}

// Updates each segment's `highest_index` (its highest entry index that may still be needed) after
// `record` was appended to the last segment. A LogBase record empties the log, so it resets them
// all.
template <typename Segments>
void UpdateHighestIndex(const server::Record& record, Segments* segments) {
  TM_ASSERT(!segments->empty());
  if (std::holds_alternative<raft::LogBase>(record)) {
    for (auto& segment : *segments) segment.highest_index = Index();
  } else if (const raft::EntryRef* entry = AsEntry(record)) {
    Index& highest = segments->back().highest_index;
    highest = std::max(highest, (*entry)->position.index);
  }
}

}  // namespace tidemark::storage

#endif  // TIDEMARK_NODE_STORAGE_WAL_HIGHEST_ENTRY_H_
