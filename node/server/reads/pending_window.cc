// How PendingRywReads keeps the reads that it forwards within their windows.
#include <algorithm>
#include <optional>

#include "node/server/reads/pending_ryw_reads.h"
#include "node/server/refusals.h"

namespace tidemark::server {
namespace {

constexpr size_t kInitialScans = 4;
constexpr size_t kInitialReads = 128;
// A question is repeated an election timeout later for each so many bytes that are on their way.
// Otherwise the leader would build a large page again while it is still sending it.
constexpr size_t kAnswerBytesPerInterval = size_t{128} << 10;

}  // namespace

bool PendingRywReads::EnterWindow(Pending* read) {
  const Options& options = node_.options();
  const RequestClass kind = PortFor(*read).kind();
  ReadWindow& window = windows_[kind];
  const bool is_limited =
      node_.Follows(raft::Behavior::kRelease05) && options.applied_bytes_per_step > 0;
  const size_t initial = kind == RequestClass::kScan ? kInitialScans : kInitialReads;
  if (is_limited && !window.Admit(read->number, initial)) {
    read->asked = Pending::Asked::kNothing;
    return false;
  }
  read->asked = Pending::Asked::kServe;
  const auto intervals = static_cast<int64_t>(window.bytes_in_flight() / kAnswerBytesPerInterval);
  const Duration later = std::min(options.raft.election_timeout_min * intervals,
                                  Duration{options.request_timeout.us / 3});
  pending_.ScheduleRetry(read, node_.NextRetry() + later);
  return true;
}

// A read whose time is nearly over is refused. Otherwise, under a lasting overload, each answer
// would arrive just after its read has expired.
bool PendingRywReads::ForwardNext() {
  if (pending_.empty()) return false;
  const Time late = node_.now() + Duration{node_.options().request_timeout.us / 8};
  bool any = false;
  for (const RequestClass kind : kRequestClasses) {
    while (const std::optional<uint64_t> next = windows_[kind].TakeNext()) {
      any = true;
      Pending* const read = pending_.Find(*next);
      if (read->expires > late) {
        DecideAgain(read);
      } else {
        const std::unique_ptr<Pending> refused = Remove(read);
        Reply(refused.get(), TooManyWaiting(node_, refused->need, std::nullopt));
      }
    }
  }
  return any;
}

}  // namespace tidemark::server
