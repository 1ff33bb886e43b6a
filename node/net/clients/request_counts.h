// Counts the answered requests of one I/O thread by type and outcome.
#ifndef TIDEMARK_NODE_NET_CLIENTS_REQUEST_COUNTS_H_
#define TIDEMARK_NODE_NET_CLIENTS_REQUEST_COUNTS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "protocol/requests.h"

namespace tidemark::net {

enum class RequestType : uint8_t {
  kRead,
  kRywRead,
  kScan,
  kChanges,
  kWrite,
  kCas,
  kDelete,
  kTxn,
  kOpen,
  kFate,
  kChangeMember,
  kTransfer,
  kMembers,
  kStatus,
  kEcho,
  kBackup,
  kSetLimit,
  kBatchRead,
  kFeed,
  kProbe,
};
inline constexpr auto kRequestTypeNames = std::to_array<std::string_view>(
    {"read",          "ryw_read",        "scan",       "changes", "write",
     "cas",           "delete",          "txn",        "open",    "fate",
     "change_member", "transfer_leader", "members",    "status",  "echo",
     "backup",        "set_limit",       "batch_read", "feed",    "probe"});

enum class RequestOutcome : uint8_t {
  kOk,
  kKeyMissing,
  kConflict,
  kInvalid,
  kUnavailable,
  kIndefinite,
};
inline constexpr auto kRequestOutcomeNames = std::to_array<std::string_view>(
    {"ok", "key_missing", "conflict", "invalid", "unavailable", "indefinite"});

// The key that /readyz reads.
inline constexpr std::string_view kProbedKey = R"("")";

RequestType RequestTypeOf(const protocol::RequestBody& request);

class RequestCounts {
 public:
  // Call from one thread only: the increment is not atomic.
  void Add(RequestType type, const protocol::ReplyBody& reply);
  // Returns how many requests of `type` have had `outcome`. Thread-safe.
  uint64_t Get(RequestType type, RequestOutcome outcome) const {
    return counts_[static_cast<size_t>(type)][static_cast<size_t>(outcome)].load(
        std::memory_order_relaxed);
  }
  uint64_t data_full_count() const { return data_full_count_.load(std::memory_order_relaxed); }

 private:
  using CountsByOutcome = std::array<std::atomic<uint64_t>, kRequestOutcomeNames.size()>;
  std::array<CountsByOutcome, kRequestTypeNames.size()> counts_ = {};
  std::atomic<uint64_t> data_full_count_ = 0;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_CLIENTS_REQUEST_COUNTS_H_
