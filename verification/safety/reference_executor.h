// Executes the committed log, independently of the state machine. It keeps every version of every
// key, so an answer that names an index can be checked against the state at exactly that index.
//
// It is deliberately simple. Of the rules by which a node forgets writers and outcomes, it knows
// only those in docs/internals/sessions.md ("Writes happen once").
#ifndef TIDEMARK_VERIFICATION_SAFETY_REFERENCE_EXECUTOR_H_
#define TIDEMARK_VERIFICATION_SAFETY_REFERENCE_EXECUTOR_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "harness/check/key_range.h"
#include "node/kv/writers/writer_registry.h"
#include "node/raft/types.h"
#include "protocol/command.h"
#include "protocol/limits.h"
#include "protocol/query.h"
#include "verification/safety/target_membership.h"
#include "verification/safety/term_history.h"

namespace tidemark::safety {

class ReferenceExecutor {
 public:
  explicit ReferenceExecutor(const kv::WriterLimits& limits = {}) : writer_limits_(limits) {}

  struct KeyChange {
    std::string key;
    protocol::Change::Kind kind = protocol::Change::Kind::kWrite;
  };
  struct EntryResult {
    bool is_command = false;
    // False for a repetition, a command of a closed writer or one that was cancelled before, and
    // for a registration and a tick.
    bool was_executed = false;
    bool took_effect = false;                  // executed, and not refused
    std::vector<protocol::TxnOp> txn_results;  // of a txn that took effect
    std::shared_ptr<const protocol::Command> command;
    protocol::WriteFate::Refusal refusal = protocol::WriteFate::Refusal::kNone;
    std::vector<KeyChange> changes;
    uint64_t clock_ms = 0;  // the sum of the ticks up to here
  };
  // A value and since when the key has had it: from `since_index` until the next version's.
  struct Version {
    uint64_t since_index = 0;
    std::optional<std::string> value;  // nullopt: the key was missing
    uint64_t ttl_ms = 0;               // 0: it does not expire
    uint64_t ttl_start_index = 0;      // the tick from which its lifetime counts; 0: none yet
    uint64_t ttl_set_index = 0;        // the entry that has set its lifetime
  };
  // What became of a write's name when the log mentioned it for the first time.
  struct WriteRecord {
    uint64_t index = 0;
    bool was_cancelled = false;  // by a fate at that index; otherwise the command is there
  };

  // Takes the next committed entry; the first one has index 1.
  const EntryResult& Commit(const raft::EntryRef& entry);

  uint64_t last_index() const { return entries_.size(); }
  const EntryResult& at(uint64_t index) const { return entries_[index - 1]; }
  // The versions of `key` in ascending order. The first one is "missing", since index 0.
  const std::vector<Version>& VersionsOf(const std::string& key) const;
  // Return the version and the value of `key` in the state after `index`.
  const Version& VersionAt(const std::string& key, uint64_t index) const;
  const std::optional<std::string>& ValueAt(const std::string& key, uint64_t index) const {
    return VersionAt(key, index).value;
  }
  // Returns the keys in `range` that the state after `index` has, in their order.
  std::vector<std::string> KeysAt(const check::KeyRange& range, uint64_t index) const;
  // Returns 0 for a missing key.
  uint64_t ModIndexOf(const Version& version) const;
  // Returns what a read at `index` is told about `version`, which must have a value.
  protocol::KeyMeta MetaAt(const Version& version, uint64_t index) const;
  bool ConditionHolds(const protocol::Condition& condition, const Version& version) const;
  // The keys that are still to expire.
  const std::set<std::string>& expiring_keys() const { return expiring_keys_; }
  const TermHistory& term_history() const { return term_history_; }
  // Which nodes the cluster is to consist of.
  const TargetMembership& target_membership() const { return target_membership_; }

  // Returns nullptr if the log does not have that name, or if the tag belongs to a writer of
  // another history.
  const WriteRecord* FindWrite(const protocol::TaggedWriteName& name) const;
  // Returns whether a node may have forgotten the outcome, because the writer may have dropped it
  // or belongs to another history.
  bool MayBeForgotten(const protocol::TaggedWriteName& name) const;
  // Returns whether a writer of this log was given that name.
  bool HasWriterOf(const protocol::TaggedWriteName& name) const;

 private:
  struct Writer {
    bool is_client_writer = false;
    std::string node;
    uint64_t incarnation = 0;
    uint64_t registration_number = 0;
    uint64_t secret = 0;
    bool is_closed = false;
    bool is_forgotten = false;  // because there were too many
    uint64_t first_unanswered = 0;
    std::set<uint64_t> retained_seqs;  // only used if few are kept
    absl::flat_hash_map<uint64_t, WriteRecord> writes_by_seq;
  };

  void RegisterWriter(uint64_t index, const protocol::RegisterWriter& registration);
  bool AdmitIfFirst(const protocol::Command& command);
  void ForgetOldestWriter(bool is_client_writer);
  bool RecordWrite(Writer* writer, uint64_t seq, const WriteRecord& record);
  void Execute(const protocol::Command& command, EntryResult* entry);
  protocol::WriteFate::Refusal RefusalForSession(const protocol::Session& session) const;
  protocol::WriteFate::Refusal Apply(const protocol::Operation& operation, EntryResult* entry);
  protocol::WriteFate::Refusal Apply(const protocol::Write& write);
  protocol::WriteFate::Refusal Apply(const protocol::Cas& cas);
  protocol::WriteFate::Refusal Apply(const protocol::Delete& deletion);
  void ApplyTick(const protocol::Tick& tick);
  void RegisterClient(const protocol::RegisterClient& registration);
  void CancelIfUnknown(const protocol::TaggedWriteName& name);
  protocol::WriteFate::Refusal ExecuteTxn(const protocol::Txn& txn,
                                          std::vector<protocol::TxnOp>* results);
  // Executes `op` on the version that its key has so far, and gives it its result. Sets
  // `since_index` of a version that it changes.
  protocol::WriteFate::Refusal Apply(protocol::TxnOp* op, Version* version) const;
  bool IsTooLarge(const std::string& key, const std::string& value) const;
  const std::optional<std::string>& CurrentValue(const std::string& key) const;
  void Put(const std::string& key, std::optional<std::string> value, uint64_t ttl_ms = 0);
  void Put(const std::string& key, Version version);

  kv::WriterLimits writer_limits_;
  Limits size_limits_;        // from the last configuration
  raft::FeatureLevel level_;  // from the last configuration
  std::vector<EntryResult> entries_;
  TermHistory term_history_;
  TargetMembership target_membership_;
  std::map<uint64_t, Writer> writers_;
  absl::flat_hash_map<std::string, std::vector<Version>> versions_by_key_;
  std::map<std::string, std::string> keys_by_sort_key_;  // all keys that ever had a value
  std::set<std::string> expiring_keys_;
  uint64_t versions_start_index_ = 0;  // the first configuration of level 2
};

}  // namespace tidemark::safety

#endif  // TIDEMARK_VERIFICATION_SAFETY_REFERENCE_EXECUTOR_H_
