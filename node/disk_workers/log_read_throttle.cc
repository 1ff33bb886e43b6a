#include "node/disk_workers/log_read_throttle.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace tidemark::disk_workers {

void LogReadPace::Answered(const server::LogEntries& found) {
  if (bytes_per_s_ == 0 || found.entries.empty()) return;
  uint64_t bytes = 0;
  for (const raft::EntryRef& entry : found.entries) bytes += entry->SizeBytes();
  debts_[found.entries.back()->at.index] = {static_cast<double>(bytes)};
}

void LogReadPace::Sent(Index last, uint64_t plain, uint64_t sent) {
  const auto debt = debts_.lower_bound(last);
  if (debt == debts_.end()) return;
  debt->second.plain += static_cast<double>(plain);
  debt->second.sent += static_cast<double>(sent);
}

void LogReadPace::Apply(Time now, server::Output* out) {
  uint64_t written = 0;
  for (const server::Record& record : out->records) {
    if (const auto* entry = std::get_if<raft::EntryRef>(&record)) written += (*entry)->SizeBytes();
  }
  for (auto& [last, debt] : debts_) {
    const double seconds = static_cast<double>((now - std::min(debt.as_of, now)).us) / 1e6;
    const double rate = static_cast<double>(bytes_per_s_) * debt.plain / debt.sent;
    debt.bytes -= static_cast<double>(written) + seconds * rate;
    debt.as_of = now;
  }
  std::erase_if(debts_, [](const auto& debt) { return debt.second.bytes <= 0; });
  waiting_.insert(waiting_.end(), out->log_reads.begin(), out->log_reads.end());
  out->log_reads.clear();
  for (const raft::LogRead& read : std::exchange(waiting_, {})) {
    (debts_.contains(read.prev.index) ? waiting_ : out->log_reads).push_back(read);
  }
}

}  // namespace tidemark::disk_workers
