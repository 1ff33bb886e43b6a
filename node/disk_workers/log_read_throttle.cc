#include "node/disk_workers/log_read_throttle.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace tidemark::disk_workers {

void LogReadThrottle::OnEntriesRead(const server::LogEntriesRead& result) {
  if (bytes_per_s_ == 0 || result.entries.empty()) return;
  uint64_t bytes = 0;
  for (const raft::EntryRef& entry : result.entries) bytes += entry->SizeBytes();
  debts_by_last_index_[result.entries.back()->position.index] = {static_cast<double>(bytes)};
}

void LogReadThrottle::OnEntriesSent(Index last_index, uint64_t uncompressed_bytes,
                                    uint64_t compressed_bytes) {
  const auto debt = debts_by_last_index_.lower_bound(last_index);
  if (debt == debts_by_last_index_.end()) return;
  debt->second.uncompressed_bytes += static_cast<double>(uncompressed_bytes);
  debt->second.compressed_bytes += static_cast<double>(compressed_bytes);
}

void LogReadThrottle::ThrottleReads(Time now, server::Output* out) {
  uint64_t written_bytes = 0;
  for (const server::Record& record : out->records) {
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) {
      written_bytes += (*entry)->SizeBytes();
    }
  }
  for (auto& [last, debt] : debts_by_last_index_) {
    const double elapsed_s = static_cast<double>((now - std::min(debt.updated_at, now)).us) / 1e6;
    const double uncompressed_bytes_per_s =
        static_cast<double>(bytes_per_s_) * debt.uncompressed_bytes / debt.compressed_bytes;
    debt.bytes -= static_cast<double>(written_bytes) + elapsed_s * uncompressed_bytes_per_s;
    debt.updated_at = now;
  }
  std::erase_if(debts_by_last_index_, [](const auto& debt) { return debt.second.bytes <= 0; });
  delayed_reads_.append_range(out->log_reads);
  out->log_reads.clear();
  for (const raft::LogRead& read : std::exchange(delayed_reads_, {})) {
    (debts_by_last_index_.contains(read.prev.index) ? delayed_reads_ : out->log_reads)
        .push_back(read);
  }
}

}  // namespace tidemark::disk_workers
