// How PendingRywReads keeps its ReadCounters.
#include <optional>
#include <string_view>

#include "node/server/reads/pending_ryw_reads.h"

namespace tidemark::server {

void PendingRywReads::CountServed(const Read& read, uint64_t* way) {
  if (!read.IsCounted()) return;
  ++*way;
  counters_.AddWait(node_.now() - read.arrived);
}

void PendingRywReads::CountIfPrevented(const Read& read, std::optional<std::string_view> value) {
  const bool changed_here = read.mod_index_before && *read.mod_index_before != ModIndexOf(read);
  if (changed_here || value != node_.state().Get(read.request.key)) {
    ++counters_.stale_reads_prevented;
  }
}

protocol::LogIndex PendingRywReads::ModIndexOf(const Read& read) const {
  return node_.state().MetaOf(read.request.key).value_or(protocol::KeyMeta()).mod_index;
}

}  // namespace tidemark::server
