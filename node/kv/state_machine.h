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
#include "node/kv/data/data.h"
#include "node/kv/history.h"
#include "node/kv/keyspace.h"
#include "node/kv/snapshot/state_part.h"
#include "node/kv/writers/writers.h"
#include "protocol/command.h"
#include "protocol/limits.h"
#include "protocol/membership.h"
#include "protocol/query.h"

namespace tidemark::kv {

struct ChangedKey {
  std::string key;
  protocol::Change::Kind kind = protocol::Change::Kind::kWrite;
  // If the entry has only appended to the value or set its lifetime: the version and the size that
  // the value had before. Otherwise zero.
  protocol::LogIndex base = 0;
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

  // Executes `command`, which stands in the log at `index`, and returns the result. Indexes must
  // rise from call to call. If the command's id already has an outcome, that outcome is returned
  // and nothing is executed (dissertation §6.3). Otherwise the command's session is checked against
  // the entries before `index`.
  protocol::ApplyResult Apply(protocol::LogIndex index, const protocol::Command& command);
  // The result of `command` if it has been applied already: what Apply would return for it now,
  // without a new log entry. nullopt if its outcome is not kept, if its id belongs to another
  // operation, or if its session has seen more than this state: only a later place in the log can
  // judge that.
  std::optional<protocol::ApplyResult> Known(const protocol::Command& command) const;
  // Whether Known could find anything for a command with this id.
  bool Keeps(const protocol::WriteId& id, bool of_client) const {
    return FindKept(id, of_client) != nullptr;
  }
  // BeginTerm: the entry at `index` is the first of `term`. Configure: the entry at `index` is a
  // configuration of `cluster`, whose limits apply to all entries after it. One entry may be both,
  // but neither is a command.
  void BeginTerm(protocol::LogIndex index, uint64_t term, uint32_t stamp);
  void Configure(protocol::LogIndex index, uint32_t cluster, const Limits& limits);
  // The configuration at `index`, the last one that was passed to Configure, has these members,
  // sorted by name. If it `founds` a cluster, they become its membership.
  void ConfigureMembers(protocol::LogIndex index, std::vector<WantedMember> members, bool founds);
  // That configuration has this level. A lower one than level() changes nothing.
  void ReachLevel(uint32_t level);
  // This state is a backup's, which ends at `last`, and a new cluster is to go on from it. Makes
  // its cluster a parent, and forgets all writers.
  void BecomeParent(protocol::LogIndex last);

  // The value of `key` (canonical text), or nullopt if the key is missing. Valid until the next
  // call of a non-const function.
  std::optional<std::string_view> Get(std::string_view key) const;
  // The version of `key`; nullopt if the key is missing, or below kLevelOfVersions.
  std::optional<protocol::KeyMeta> MetaOf(std::string_view key) const;
  using Keyspace::MetaOf;
  // The keys that the entry at last_applied() has changed, each once, in the order of their first
  // changes. Empty in a fork, below kLevelOfVersions, and in a state that was just loaded.
  std::span<const ChangedKey> changed() const { return {changed_.data(), changes_}; }
  // What that entry has cost beyond its own size, because it is a tick or has copied values: the
  // size of entries that would have taken as long to apply.
  uint64_t extra_work() const { return extra_work_; }

  uint32_t level() const { return versions_ ? kLevelOfVersions : 1; }
  // The index of the first write whose deadline no tick has fixed yet; 0 if there is none.
  protocol::LogIndex first_without_deadline() const;
  // How much time a tick must carry to delete a key; nullopt if no deadline is fixed.
  std::optional<uint64_t> ms_until_due() const;

  // The highest index that was passed to any of the above.
  protocol::LogIndex last_applied() const { return last_applied_; }
  size_t size() const;
  // The limit for data_bytes(); 0 if there is none.
  uint64_t max_data_bytes() const { return versions_ ? versions_->max_data_bytes : 0; }
  // The limit for writers().clients().read_bytes(); 0 if there is none.
  uint64_t max_kept_read_bytes() const { return versions_ ? versions_->max_kept_read_bytes : 0; }
  const Writers& writers() const;
  const History& history() const;
  // The nodes that the cluster is to consist of. Empty before the first configuration.
  const Membership& membership() const { return *membership_; }
  uint64_t membership_hash() const { return membership_hash_; }

  // A hash of everything that later results can depend on. Equal states have equal hashes in every
  // process. O(1): each command updates it.
  uint64_t Hash() const;

  // Begins a copy of the current state, which can be written to a file or sent to another node.
  // There can be one copy at a time, and none of a fork. O(number of terms).
  void BeginCopy();
  // Replaces the contents of `parts` by the next parts of the copy: about `bytes` bytes of keys and
  // values, but at least one part. Commands may be applied between the calls and do not affect the
  // copy: what they change is kept aside until it has been copied. What the parts refer to stays
  // valid until the next call of a non-const function. Returns false with the last parts. REQUIRES:
  // copying().
  bool NextParts(size_t bytes, std::vector<StatePart>* parts);
  // Ends the copy early. REQUIRES: copying().
  void AbandonCopy();
  bool copying() const { return copying_; }

  // Moves all keys into the returned object. The caller frees the keys by destroying that object,
  // and must not use it for anything else. Afterwards this state machine still answers queries
  // about its history, members and writers, but must not apply entries or be copied.
  std::shared_ptr<StateMachine> TakeKeys();

 private:
  friend class StateBuilder;

  void CheckBase() const;
  // Begins to apply the entry at `index`.
  void Enter(protocol::LogIndex index);
  // The outcome under that id, or nullptr.
  const Outcomes::Kept* FindKept(const protocol::WriteId& id, bool of_client) const;
  StateHead Head() const;
  protocol::Outcome Settle(protocol::LogIndex index, const protocol::Command& command,
                           protocol::Verdict verdict);

  protocol::Result Execute(protocol::LogIndex index, const protocol::Command& command);
  protocol::Result Execute(const protocol::Write& write);
  protocol::Result Execute(const protocol::Cas& cas);
  protocol::Result Execute(const protocol::Delete& deletion);
  protocol::Result Execute(const protocol::Txn& txn);
  protocol::Result Execute(const protocol::Tick& tick);
  protocol::Result Execute(const protocol::SetLimit& limit);
  protocol::Result Execute(const protocol::LimitKeptReads& limit);
  // Whether the limit for the data forbids it to grow by this many bytes, or forbids that write.
  bool ExceedsDataLimit(int64_t growth) const;
  bool ExceedsDataLimit(std::string_view key, std::string_view value) const;
  void SetMembership(Membership membership);

  // These execute `op`, which must be possible, and give it the value of its result.
  void ExecuteOp(protocol::TxnOp* op);
  void Add(protocol::TxnOp* op);
  void Append(const protocol::TxnOp& op);
  void SetTtl(protocol::TxnOp* op);
  // Leaves one change of each key that a transaction has deleted, or none if the key neither
  // `existed` before the transaction nor exists now.
  void MergeChanges(const std::map<std::string_view, bool>& existed);
  void Put(std::string_view key, std::string_view text, uint64_t ttl_ms = 0);
  void NoteChange(std::string_view key, protocol::Change::Kind kind);
  // Notes a change that keeps the value of `item`. To be called before the change.
  void NoteDelta(const Item& item);
  // Clears the base of each change whose value `txn` has also replaced.
  void ClearReplacedBases(const protocol::Txn& txn);

  // The first condition that does not hold, if any.
  std::optional<protocol::IndexMismatch> Violated(std::string_view key,
                                                  const protocol::Condition& condition) const;
  std::optional<protocol::IndexMismatch> Violated(const protocol::Txn& txn) const;
  // The two jobs of a tick. They return their share of extra_work().
  uint64_t FixDeadlines();
  uint64_t DeleteDueKeys();

  const StateMachine* base_ = nullptr;
  protocol::LogIndex base_applied_ =
      0;  // base's last_applied_ at the time of the fork; it must not change
  Writers writers_;
  SharedValue<Membership> membership_;  // shared with forks, which cost no copy of it
  uint64_t membership_hash_ = 0;        // of membership_; 0 as long as it is empty
  protocol::LogIndex last_applied_ = 0;

  // The first `changes_` are changed(). One more may be kept for its memory.
  std::vector<ChangedKey> changed_;
  size_t changes_ = 0;
  uint64_t extra_work_ = 0;

  bool copying_ = false;
  std::optional<StateHead> head_to_copy_;
};

}  // namespace tidemark::kv

#endif  // TIDEMARK_NODE_KV_STATE_MACHINE_H_
