// The operations of clients: what each asked for, what it was answered, and when. The checkers use
// nothing else.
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

// Stands for a text that the history stores once. Within one history, equal ids mean equal texts.
using TextId = uint32_t;
// The id for "no value": of a read that found no such key, or for the key in a history that has
// only one register.
constexpr TextId kMissing = 0;

enum class Function : uint8_t {
  kRead,     // linearizable
  kRywRead,  // by a session: at least as new as `need`
  kWrite,
  kCas,
  kDelete,
  kTxn,
  kScan,
  kChanges,
  kBatchRead,
};
constexpr size_t kFunctions = static_cast<size_t>(Function::kBatchRead) + 1;

enum class Outcome : uint8_t {
  kOk,
  kFailed,         // answered with a definite error: it did not happen and never will
  kIndeterminate,  // unknown: it may have happened, may still happen, or may never happen
};

struct Operation {
  // Has one operation at a time. If two of them touch in time, they happened in their order here.
  uint64_t session = 0;
  Function function = Function::kRead;
  Outcome outcome = Outcome::kIndeterminate;
  // Whether the session remembers what it saw here, so that its later operations must see at least
  // that. False for an answer that gave the session nothing to remember (a leader's ryw_read_ok
  // names no index).
  bool carried = true;
  // True for a failed operation that did evaluate the state: a cas that found another value
  // (`value` is what it found, if that was reported), or a read, cas or delete that found no key.
  // Such a failure counts as a read.
  bool observed = false;
  bool found_nothing = false;  // an observed failure of a cas: there was no such key
  bool at_index_zero = false;  // a read or listing whose `index` is really 0: the empty state
  TextId key = kMissing;       // of all except kTxn, kScan and kBatchRead
  TextId value = kMissing;     // read: the value read; write: the value written; cas: the new value
  TextId from = kMissing;      // cas: the expected value
  bool create_if_not_exists = false;  // cas
  uint32_t txn = 0;                   // kTxn, kBatchRead: stands for History::txn(txn - 1)
  TextId node = kMissing;             // the node that was asked; only for descriptions
  uint32_t details = 0;               // see History::details
  // The log index for which the answer holds: a write's own position, or the state that a read saw.
  // 0 if unknown, unless `at_index_zero` is set. For an indeterminate write: its position, if that
  // is known from elsewhere.
  uint64_t index = 0;
  uint64_t need = 0;  // the index that the request carried
  // Times in any unit, on one clock for the whole history. `returned` is kNever for an
  // indeterminate operation.
  int64_t invoked = 0;
  int64_t returned = 0;
};

constexpr int64_t kNever = INT64_MAX;

inline bool HasIndex(const Operation& op) { return op.index != 0 || op.at_index_zero; }

// An operation of a transaction, or a key of a batch read.
struct TxnStep {
  // kGet is a key of a batch read. Unlike kRead, it tells a missing key from the value null.
  enum class Kind : uint8_t { kRead, kWrite, kAppend, kAdd, kDelete, kSetTtl, kSetTtlIfNone, kGet };
  Kind kind = Kind::kRead;
  TextId key = kMissing;
  // What kWrite and kAppend write. Of the others it is the result: the value found, the sum, or the
  // remaining lifetime. kMissing: the key was missing, or there is no answer.
  TextId value = kMissing;
  // What kAdd adds, the lifetime to be set, or the mod_index that kGet was told (0: none).
  int64_t number = 0;
};
using Transaction = std::vector<TxnStep>;

// A key and the index of its last change; 0: it is missing.
struct KeyIndex {
  TextId key = kMissing;
  uint64_t index = 0;
  bool operator==(const KeyIndex&) const = default;
};

// A key on a page of a scan, or a change.
struct Item {
  enum class Kind : uint8_t { kWrite, kDelete, kExpire };
  Kind kind = Kind::kWrite;
  TextId key = kMissing;
  TextId value = kMissing;  // kMissing: not told
  uint64_t index = 0;       // of the change; on a page the key's mod_index, or 0 if it is not told
  bool operator==(const Item&) const = default;
};

// What only some operations have. Spans of time are in the unit of the history's clock.
struct Details {
  std::vector<KeyIndex> conditions;
  std::optional<KeyIndex> found;  // by a read, or by an update whose condition failed
  int64_t ttl = 0;                // 0: the value does not expire
  std::optional<int64_t> max_staleness;

  TextId prefix = kMissing;
  std::vector<Item> items;
  // Of a scan. Its page ends with `next`, or else with its range.
  TextId start = kMissing;
  TextId end = kMissing;
  TextId after = kMissing;
  TextId next = kMissing;
  bool reverse = false;
  std::optional<uint64_t> count;  // in place of the items
  // Of changes. They reach from `since` to the operation's index.
  std::optional<uint64_t> since;
  bool complete = true;
  bool operator==(const Details&) const = default;
};

// Operations in the order of their invocations (those of one session in the order in which they
// happened), and the texts that they refer to.
class History {
 public:
  History();

  // Stores the text, if it is new, and returns its id.
  TextId Intern(std::string_view text);
  const std::string& Text(TextId id) const { return texts_[id]; }

  void Add(const Operation& operation) { operations_.push_back(operation); }
  // Returns the value for Operation::txn.
  uint32_t AddTxn(Transaction transaction);

  const std::vector<Operation>& operations() const { return operations_; }
  std::vector<Operation>& operations() { return operations_; }
  const Transaction& txn(size_t i) const { return transactions_[i]; }
  Transaction& txn(size_t i) { return transactions_[i]; }
  // Those of an operation without any are empty.
  const Details& details(const Operation& operation) const { return details_[operation.details]; }
  // Gives the operation details of its own if it has none. The pointer is valid until the next
  // call.
  Details* MutableDetails(Operation* operation);
  bool has_details() const { return details_.size() > 1; }
  size_t texts() const { return texts_.size(); }

  // The number of events in the file that belong to no client, by process. Nobody checks them.
  const std::map<std::string, size_t>& left_out() const { return left_out_; }
  void LeaveOut(std::string_view process) { ++left_out_[std::string(process)]; }

  // Removes everything, but keeps the memory for reuse.
  void Clear();

 private:
  absl::flat_hash_map<std::string, TextId> ids_;
  std::vector<std::string> texts_;
  std::vector<Operation> operations_;
  std::vector<Transaction> transactions_;
  std::vector<Details> details_;
  std::map<std::string, size_t> left_out_;
};

}  // namespace tidemark::check

#endif  // TIDEMARK_HARNESS_CHECK_HISTORY_H_
