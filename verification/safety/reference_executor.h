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
  explicit ReferenceExecutor(const kv::WriterLimits& limits = {}) : limits_(limits) {}

  struct Changed {
    std::string key;
    protocol::Change::Kind kind = protocol::Change::Kind::kWrite;
  };
  struct Entry {
    bool is_command = false;
    // False for a repetition, a command of a closed writer or one that was cancelled before, and
    // for an opening and a tick.
    bool executed = false;
    bool took_effect = false;           // executed, and not refused
    std::vector<protocol::TxnOp> read;  // of a txn that took effect
    std::shared_ptr<const protocol::Command> command;
    protocol::Fated::Refusal refusal =
        protocol::Fated::Refusal::kNone;  // the reason, if it was refused
    std::vector<Changed> changes;
    uint64_t clock_ms = 0;  // the sum of the ticks up to here
  };
  // A value and since when the key has had it: from `since` until the next version's.
  struct Version {
    uint64_t since = 0;
    std::optional<std::string> value;  // nullopt: the key was missing
    uint64_t ttl_ms = 0;               // 0: it does not expire
    uint64_t fixed_at = 0;             // the tick from which its lifetime counts; 0: none yet
    uint64_t ttl_since = 0;            // the entry that has set its lifetime
  };
  // What became of a write's name when the log mentioned it for the first time.
  struct Settled {
    uint64_t index = 0;
    bool cancelled = false;  // by a fate at that index; otherwise the command is there
  };

  // Takes the next committed entry; the first one has index 1.
  const Entry& Commit(const raft::EntryRef& entry);

  uint64_t last_index() const { return entries_.size(); }
  const Entry& at(uint64_t index) const { return entries_[index - 1]; }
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
  bool Holds(const protocol::Condition& condition, const Version& version) const;
  // The keys that are still to expire.
  const std::set<std::string>& expiring() const { return expiring_; }
  const Past& past() const { return past_; }
  // Which nodes the cluster is to consist of.
  const WantedMembers& wanted_members() const { return wanted_members_; }

  // Returns nullptr if the log does not have that name, or if the tag belongs to a writer of
  // another history.
  const Settled* Find(const protocol::TaggedWriteName& told) const;
  // Returns whether a node may have forgotten the outcome, because the writer may have dropped it
  // or belongs to another history.
  bool MayBeForgotten(const protocol::TaggedWriteName& told) const;
  // Returns whether a writer of this log was given that name.
  bool IsNameHere(const protocol::TaggedWriteName& told) const;

 private:
  struct Writer {
    bool of_client = false;
    std::string node;
    uint64_t incarnation = 0;
    uint64_t number = 0;
    uint64_t bits = 0;
    bool closed = false;
    bool forgotten = false;  // because there were too many
    uint64_t first_unanswered = 0;
    std::set<uint64_t> kept;                         // seqs; only used if few are kept
    absl::flat_hash_map<uint64_t, Settled> settled;  // by seq
  };

  void Open(uint64_t index, const protocol::OpenWriter& opening);
  bool IsFirst(const protocol::Command& command);
  void ForgetOldest(bool of_client);
  bool Settle(Writer* writer, uint64_t seq, const Settled& settled);
  void Execute(const protocol::Command& command, Entry* entry);
  protocol::Fated::Refusal RefusedFor(const protocol::Session& session) const;
  protocol::Fated::Refusal Do(const protocol::Operation& operation, Entry* entry);
  protocol::Fated::Refusal Do(const protocol::Write& write);
  protocol::Fated::Refusal Do(const protocol::Cas& cas);
  protocol::Fated::Refusal Do(const protocol::Delete& deletion);
  void Pass(const protocol::Tick& tick);
  void OpenClient(const protocol::OpenClient& opening);
  void Decide(const protocol::TaggedWriteName& told);
  protocol::Fated::Refusal ExecuteTxn(const protocol::Txn& txn, std::vector<protocol::TxnOp>* read);
  // Executes `op` on the version that its key has so far, and gives it its result. Sets `since` of
  // a version that it changes.
  protocol::Fated::Refusal Do(protocol::TxnOp* op, Version* version) const;
  bool TooLarge(const std::string& key, const std::string& value) const;
  const std::optional<std::string>& Current(const std::string& key) const;
  void Put(const std::string& key, std::optional<std::string> value, uint64_t ttl_ms = 0);
  void Put(const std::string& key, Version version);

  kv::WriterLimits limits_;
  Limits sizes_;       // from the last configuration
  raft::Level level_;  // from the last configuration
  std::vector<Entry> entries_;
  Past past_;
  WantedMembers wanted_members_;
  std::map<uint64_t, Writer> writers_;
  absl::flat_hash_map<std::string, std::vector<Version>> versions_;
  std::map<std::string, std::string> by_rank_;  // all keys that ever had a value
  std::set<std::string> expiring_;
  uint64_t versions_from_ = 0;  // the first configuration of level 2
};

}  // namespace tidemark::safety

#endif  // TIDEMARK_VERIFICATION_SAFETY_REFERENCE_EXECUTOR_H_
