// The replicated state machine (paper §2): it executes commands and returns results. Equal commands
// in equal order lead to equal states and equal results on every node.
#ifndef TIDEMARK_NODE_KV_STATE_MACHINE_H_
#define TIDEMARK_NODE_KV_STATE_MACHINE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/shared_value.h"
#include "node/kv/data/item_store.h"
#include "node/kv/keyspace.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/term_history.h"
#include "node/kv/writers/writer_registry.h"
#include "protocol/command.h"
#include "protocol/limits.h"
#include "protocol/membership.h"
#include "protocol/query.h"

namespace tidemark::kv {

struct ChangedKey {
  std::string key;
  protocol::Change::Kind kind = protocol::Change::Kind::kWrite;
  // The key's previous version (`base_mod_index`) and value size, if the log entry only appended to
  // the value or set its TTL. Otherwise zero.
  protocol::LogIndex base_mod_index = 0;
  size_t base_bytes = 0;
  bool operator==(const ChangedKey&) const = default;
};

class StateMachine : public Keyspace {
 public:
  explicit StateMachine(WriterLimits limits = {}) : writers_(limits) {}
  // A copy-on-write fork, which starts in the state of `base` and leaves `base` unchanged. Equal
  // commands give equal results, and an equal Hash, in both. `base` must outlive the fork, must not
  // change while the fork is in use (asserted), and must not be a fork itself (asserted). Creating
  // a fork is O(1). A command then costs what it costs elsewhere, plus a copy of each value that it
  // changes.
  explicit StateMachine(const StateMachine* base);

  // Executes `command`, the log entry at `index`, and returns the result. Indexes must rise from
  // call to call. A retry is not executed again: it gets the stored result, or a refusal if that
  // was dropped (dissertation §6.3). A new command's session token is checked against the entries
  // before `index`.
  protocol::ApplyResult Apply(protocol::LogIndex index, const protocol::Command& command);
  // Returns the stored result of an already applied `command`, so that a retry needs no new log
  // entry. Returns nullopt if:
  // - no result is stored, or a transaction's read values were evicted,
  // - the command's id was used for another operation, or
  // - its session token is newer than this state, unless the result is SessionRefused.
  std::optional<protocol::ApplyResult> FindStoredResult(const protocol::Command& command) const;
  // Whether a result is stored under this write id.
  bool HasStoredOutcome(const protocol::WriteId& id, bool is_client) const {
    return FindStoredOutcome(id, is_client) != nullptr;
  }
  // These apply log entries that are not commands. Call BeginTerm for the first entry of a term.
  // Call Configure for a configuration entry, whose `limits` apply to all later entries. One entry
  // may need both calls.
  void BeginTerm(protocol::LogIndex index, uint64_t term, uint32_t stamp);
  void Configure(protocol::LogIndex index, uint32_t cluster, const Limits& limits);
  // Updates the membership from the configuration entry at `index`, which was just passed to
  // Configure. `members` is sorted by name. If the entry bootstraps a cluster (`is_bootstrap`),
  // `members` becomes the membership.
  void ConfigureMembers(protocol::LogIndex index, std::vector<TargetMember> members,
                        bool is_bootstrap);
  // Raises the cluster's feature level to that of the configuration just applied. Never lowers it.
  void RaiseLevel(uint32_t level);
  // Prepares a state loaded from a backup for use by a new cluster. Records the old cluster's id
  // and the backup's `last_index`, and discards all writer ids and their stored results.
  void PrepareForNewCluster(protocol::LogIndex last_index);

  // The value of `key` (canonical text), or nullopt if the key is missing. Valid until the next
  // call of a non-const function.
  std::optional<std::string_view> Get(std::string_view key) const;
  // Returns the version of `key`, or nullopt if the key is missing or the cluster's feature level
  // has no versions.
  std::optional<protocol::KeyMeta> MetaOf(std::string_view key) const;
  using Keyspace::MetaOf;
  // Returns the keys that the last applied entry changed, each once, ordered by first change. The
  // list is empty in a copy-on-write fork, just after loading, and until the cluster has enabled
  // key versions.
  std::span<const ChangedKey> changed_keys() const {
    return {changed_keys_.data(), changed_key_count_};
  }
  // The extra work that the last applied entry caused by expiring keys, assigning deadlines or
  // copying values. The unit is the work of applying one byte of an ordinary entry.
  uint64_t extra_work() const { return extra_work_; }

  uint32_t level() const { return versioning_ ? kKeyVersionsLevel : 1; }
  // Returns the log index of the oldest write whose TTL has not been converted into a deadline yet,
  // or 0. Tick entries in the log do that conversion.
  protocol::LogIndex first_index_without_deadline() const;
  // Returns how far the replicated clock must advance for the next key to expire, or nullopt if no
  // key has a deadline.
  std::optional<uint64_t> ms_until_next_expiry() const;

  // The index of the last applied log entry, of any kind.
  protocol::LogIndex last_applied() const { return last_applied_; }
  size_t size() const;
  // The limit for data_bytes(), the size of the stored data; 0 if there is none.
  uint64_t max_data_bytes() const { return versioning_ ? versioning_->max_data_bytes : 0; }
  // The size limit for the values that transactions have read, which are stored to answer clients'
  // retries. 0 means no limit.
  uint64_t max_kept_read_bytes() const {
    return versioning_ ? versioning_->max_kept_read_bytes : 0;
  }
  const WriterRegistry& writers() const;
  const TermHistory& history() const;
  // The nodes that the operator wants in the cluster. Empty before the first configuration.
  const Membership& membership() const { return *membership_; }
  uint64_t membership_hash() const { return membership_hash_; }

  // Returns a hash of all state that later results can depend on. Equal states have equal hashes in
  // every process. O(1), because each command updates the hash.
  uint64_t Hash() const;

  // Begins a snapshot of the current state, to be read with NextSnapshotParts. There can be one
  // snapshot at a time, and none of a copy-on-write fork. O(number of terms).
  void BeginSnapshot();
  // Replaces the contents of `parts` by the next parts of the snapshot: about `max_bytes` bytes of
  // keys and values, but at least one part. Commands applied between the calls do not affect the
  // snapshot. The parts' strings stay valid until the next non-const call. Returns false with the
  // last parts. REQUIRES: is_snapshotting().
  bool NextSnapshotParts(size_t max_bytes, std::vector<StatePart>* parts);
  // Ends the snapshot early. REQUIRES: is_snapshotting().
  void AbandonSnapshot();
  bool is_snapshotting() const { return is_snapshotting_; }

  // Moves all keys into the returned object, which may only be destroyed. Afterwards this state
  // machine must not apply entries or take snapshots. It can still be queried for its terms,
  // members and stored write results.
  std::shared_ptr<StateMachine> TakeKeys();

 private:
  friend class StateBuilder;

  void AssertBaseUnchanged() const;
  void BeginEntry(protocol::LogIndex index);
  // Returns the result stored under `id`, or nullptr.
  const OutcomeTable::StoredOutcome* FindStoredOutcome(const protocol::WriteId& id,
                                                       bool is_client) const;
  StateHeader MakeHeader() const;
  protocol::Outcome DeduplicateAndExecute(protocol::LogIndex index,
                                          const protocol::Command& command,
                                          protocol::Verdict verdict);

  protocol::CommandResult Execute(protocol::LogIndex index, const protocol::Command& command);
  protocol::CommandResult Execute(const protocol::Write& write);
  protocol::CommandResult Execute(const protocol::Cas& cas);
  protocol::CommandResult Execute(const protocol::Delete& deletion);
  protocol::CommandResult Execute(const protocol::Txn& txn);
  protocol::CommandResult Execute(const protocol::Tick& tick);
  protocol::CommandResult Execute(const protocol::SetLimit& limit);
  protocol::CommandResult Execute(const protocol::LimitKeptReads& limit);
  // Whether growing by `growth_bytes` bytes, or writing `value` to `key`, would exceed the data
  // limit.
  bool ExceedsDataLimit(int64_t growth_bytes) const;
  bool ExceedsDataLimit(std::string_view key, std::string_view value) const;
  void SetMembership(Membership membership);

  // These execute the transaction operation `op`, which must have passed the checks of
  // FindTxnError, and store any result in `op->value`.
  void ExecuteOp(protocol::TxnOp* op);
  void ExecuteAdd(protocol::TxnOp* op);
  void ExecuteAppend(const protocol::TxnOp& op);
  void PutKeepingTtl(std::string_view key, std::string_view value);
  void ExecuteSetTtl(protocol::TxnOp* op);
  // Merges the recorded changes of each key that a transaction deleted into one change. Drops that
  // change if the key exists neither before nor after the transaction.
  void MergeChanges(const std::map<std::string_view, bool>& existed_before);
  void Put(std::string_view key, std::string_view value, uint64_t ttl_ms = 0);
  void RecordChange(std::string_view key, protocol::Change::Kind kind);
  // Records an append to `item` or a change of its TTL. Call this before making the change.
  void RecordDelta(const Item& item);
  // Marks each key whose value `txn` replaced as fully rewritten, by resetting
  // ChangedKey::base_mod_index.
  void ClearReplacedBases(const protocol::Txn& txn);

  // Returns the first version condition that fails, if any.
  std::optional<protocol::IndexMismatch> FindFailedCondition(
      std::string_view key, const protocol::Condition& condition) const;
  std::optional<protocol::IndexMismatch> FindFailedCondition(const protocol::Txn& txn) const;
  // AssignDeadlines assigns deadlines to new keys with a TTL, and DeleteExpiredKeys deletes expired
  // keys. Both run on a clock tick, and return their share of extra_work().
  uint64_t AssignDeadlines();
  uint64_t DeleteExpiredKeys();

  const StateMachine* base_ = nullptr;
  protocol::LogIndex base_applied_at_fork_ = 0;  // the base's last_applied_ must keep this value
  WriterRegistry writers_;
  SharedValue<Membership> membership_;  // shared with forks, to avoid a copy
  uint64_t membership_hash_ = 0;        // 0 while membership_ is empty
  protocol::LogIndex last_applied_ = 0;

  // Storage for changed_keys(). Only the first `changed_key_count_` elements are valid. One more
  // may be kept so that its memory can be reused.
  std::vector<ChangedKey> changed_keys_;
  size_t changed_key_count_ = 0;
  uint64_t extra_work_ = 0;

  bool is_snapshotting_ = false;
  std::optional<StateHeader> pending_snapshot_header_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_STATE_MACHINE_H_
