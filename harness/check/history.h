// A history of client operations, each with its request, reply and times. It is the checkers' only
// input.
#ifndef TIDEMARK_HARNESS_CHECK_HISTORY_H_
#define TIDEMARK_HARNESS_CHECK_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"

namespace tidemark::check {

// The id of an interned string. Within one history, equal ids mean equal strings.
using TextId = uint32_t;
// The id for "none": the value of a read that found no key, or the key in a single-register
// history.
constexpr TextId kMissing = 0;

enum class Function : uint8_t {
  kRead,     // linearizable
  kRywRead,  // a read-your-writes read: must see at least log index `min_index`
  kWrite,
  kCas,
  kDelete,
  kTxn,
  kScan,
  kChanges,
  kBatchRead,
};
constexpr size_t kFunctionCount = static_cast<size_t>(Function::kBatchRead) + 1;

enum class Outcome : uint8_t {
  kOk,
  kFailed,         // answered with a definite error: it did not happen and never will
  kIndeterminate,  // unknown: it may have happened, may still happen, or may never happen
};

struct Operation {
  // The id of the client session. A session runs one operation at a time, so the position in the
  // history orders its operations when their timestamps tie.
  uint64_t session = 0;
  Function function = Function::kRead;
  Outcome outcome = Outcome::kIndeterminate;
  // Whether the session's later operations must see a state at least as new as this operation saw.
  // False for a read from whose reply the client keeps no log index, as without a session token.
  bool carried = true;
  // True for a failed operation that did evaluate the state: a cas that found another value
  // (`value` is what it found, if that was reported), or a read, cas or delete that found no key.
  // Such a failure counts as a read.
  bool observed = false;
  bool found_nothing = false;  // a cas failed because the key did not exist
  // If true, `index` 0 means the empty initial state, not "unknown".
  bool zero_index_is_known = false;
  TextId key = kMissing;  // unused for kTxn, kScan and kBatchRead
  // The value read or written. For a cas that failed with `observed`, the value that it found.
  TextId value = kMissing;
  TextId from = kMissing;             // cas: the expected value
  bool create_if_not_exists = false;  // only for kCas
  uint32_t txn_id = 0;                // kTxn, kBatchRead: the steps are History::txn(txn_id - 1)
  TextId node = kMissing;             // the node that was asked; only for descriptions
  uint32_t details_id = 0;  // selects the optional fields that History::details returns; 0: none
  // The log index of a write's entry, or of the state that a read saw. 0 means unknown, unless
  // `zero_index_is_known` is set. Even an indeterminate write may have a known index.
  uint64_t index = 0;
  uint64_t min_index = 0;  // the minimum log index that the request asked to see
  // Times in any unit, on one clock for the whole history. `returned` is kNever for an
  // indeterminate operation.
  int64_t invoked = 0;
  int64_t returned = 0;
};

constexpr int64_t kNever = INT64_MAX;

inline bool HasIndex(const Operation& op) { return op.index != 0 || op.zero_index_is_known; }

// An operation of a transaction, or a key of a batch read.
struct TxnStep {
  // kGet reads one key of a batch read. Unlike kRead, it distinguishes a missing key from null.
  enum class Kind : uint8_t { kRead, kWrite, kAppend, kAdd, kDelete, kSetTtl, kSetTtlIfNone, kGet };
  Kind kind = Kind::kRead;
  TextId key = kMissing;
  // For kWrite and kAppend, the value written. For other kinds, the result: the value found, the
  // sum, or the remaining TTL. kMissing if the key was missing or there was no reply.
  TextId value = kMissing;
  // The increment for kAdd, the TTL to set, or for kGet the log index of the key's last change (0:
  // none).
  int64_t operand = 0;
  bool keeps_ttl = false;  // only for kWrite: the key's TTL stays
};
using Transaction = std::vector<TxnStep>;

// A key and the log index of its last change. Index 0 means that the key is missing.
struct KeyVersion {
  TextId key = kMissing;
  uint64_t index = 0;
  bool operator==(const KeyVersion&) const = default;
};

// One key in a scan's reply, or one change reported to a watcher.
struct ListingItem {
  enum class Kind : uint8_t { kWrite, kDelete, kExpire };
  Kind kind = Kind::kWrite;
  TextId key = kMissing;
  TextId value = kMissing;  // kMissing if the reply omits the value
  uint64_t index = 0;  // the change's log index, or a scanned key's mod_index (0: not reported)
  bool operator==(const ListingItem&) const = default;
};

// Optional fields that only some operations have. Durations are in the unit of the history's clock.
struct OperationDetails {
  std::vector<KeyVersion> conditions;
  // The key version that a read or a failed condition found.
  std::optional<KeyVersion> found_version;
  int64_t ttl = 0;  // 0: the value does not expire
  std::optional<int64_t> max_staleness;

  TextId prefix = kMissing;
  std::vector<ListingItem> items;
  // The bounds of a scan. The returned page ends at `next` if that is set, or else at the end of
  // the range.
  TextId start = kMissing;
  TextId end = kMissing;
  TextId after = kMissing;
  TextId next = kMissing;
  bool reverse = false;
  std::optional<uint64_t> count;  // set if a scan returns a count instead of items
  // For kChanges: the reply covers the log from after `since` up to the operation's index.
  std::optional<uint64_t> since;
  bool complete = true;
  bool operator==(const OperationDetails&) const = default;
};

// Operations in invocation order (which keeps each session's order), and the strings that they
// refer to.
class History {
 public:
  History();

  // Stores the text, if it is new, and returns its id.
  TextId Intern(std::string_view text);
  const std::string& Text(TextId id) const { return texts_[id]; }

  void Add(const Operation& operation) { operations_.push_back(operation); }
  // Stores the transaction, and returns the value to put in Operation::txn_id.
  uint32_t AddTxn(Transaction transaction);

  const std::vector<Operation>& operations() const { return operations_; }
  std::vector<Operation>& operations() { return operations_; }
  const Transaction& txn(size_t i) const { return transactions_[i]; }
  Transaction& txn(size_t i) { return transactions_[i]; }
  // Returns an empty OperationDetails if the operation has none.
  const OperationDetails& details(const Operation& operation) const {
    return details_[operation.details_id];
  }
  // Returns the operation's details, creating them if needed. The pointer is valid until the next
  // call.
  OperationDetails* MutableDetails(Operation* operation);
  bool has_details() const { return details_.size() > 1; }
  size_t text_count() const { return texts_.size(); }

  // Returns the number of input events of each non-client process. These events are not checked.
  const std::map<std::string, size_t>& skipped_event_counts() const {
    return skipped_event_counts_;
  }
  void CountSkippedEvent(std::string_view process) {
    ++skipped_event_counts_[std::string(process)];
  }

  // Removes everything, but keeps the memory for reuse.
  void Clear();

 private:
  absl::flat_hash_map<std::string, TextId> ids_by_text_;
  std::vector<std::string> texts_;
  std::vector<Operation> operations_;
  std::vector<Transaction> transactions_;
  std::vector<OperationDetails> details_;
  std::map<std::string, size_t> skipped_event_counts_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_HISTORY_H_
