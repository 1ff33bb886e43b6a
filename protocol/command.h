// The commands of the state machine, and their results.
//
// Keys and values are canonical JSON texts, produced by the request parser: two values are equal
// exactly if their texts are.
#ifndef TIDEMARK_PROTOCOL_COMMAND_H_
#define TIDEMARK_PROTOCOL_COMMAND_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "protocol/limits.h"
#include "protocol/membership.h"
#include "protocol/session.h"
#include "protocol/tag.h"

namespace tidemark::protocol {

// A precondition on the key of a write or deletion.
struct Condition {
  std::optional<LogIndex> index;  // the required mod_index; 0: the key must be missing
  // The random id (stamp) of the term that contains `index`. It tells apart entries that have the
  // same index before and after a restore from a backup.
  std::optional<uint32_t> stamp;
  bool must_exist = false;
  bool empty() const { return !index && !must_exist; }
  bool operator==(const Condition&) const = default;
};

inline constexpr uint64_t kMaxTtlMs = uint64_t{10} * 366 * 24 * 60 * 60 * 1000;

struct Write {
  std::string key;
  std::string value;
  Condition condition;
  std::optional<uint64_t> ttl_ms;
  bool operator==(const Write&) const = default;
};

struct Cas {
  std::string key;
  std::string from;
  std::string to;
  bool create_if_not_exists = false;
  bool operator==(const Cas&) const = default;
};

struct Delete {
  std::string key;
  Condition condition;
  bool operator==(const Delete&) const = default;
};

struct TxnOp {
  enum class Kind {
    kRead,
    kWrite,
    kAppend,
    kIfIndex,
    kAdd,
    kDelete,
    kSetTtl,
    kSetTtlIfNone,
    kWriteKeepTtl
  };
  Kind kind = Kind::kRead;
  std::string key;
  // The operand in a request, or the outcome in a result:
  // - kRead: empty in a request. In a result, the value read, or "null" for a missing key.
  // - kIfIndex: the mod_index that the key must have before the transaction, or 0.
  // - kAdd: the integer to add. In a result, the sum.
  // - kDelete: empty. In a result, the old value, or empty for a missing key.
  // - kSetTtl, kSetTtlIfNone: milliseconds. In a result, the remaining TTL, or empty for a missing
  //   key.
  std::string value;
  bool operator==(const TxnOp&) const = default;
};

// Returns whether this kind of operation returns a value of its own, instead of echoing the
// request's value.
constexpr bool HasResult(TxnOp::Kind kind) {
  switch (kind) {
    case TxnOp::Kind::kWrite:
    case TxnOp::Kind::kWriteKeepTtl:
    case TxnOp::Kind::kAppend:
    case TxnOp::Kind::kIfIndex:
      return false;
    case TxnOp::Kind::kRead:
    case TxnOp::Kind::kAdd:
    case TxnOp::Kind::kDelete:
    case TxnOp::Kind::kSetTtl:
    case TxnOp::Kind::kSetTtlIfNone:
      break;
  }
  return true;
}

struct Txn {
  std::vector<TxnOp> ops;
  bool operator==(const Txn&) const = default;
};

// Registers a writer for a node. A writer numbers its writes so that none is executed twice (a
// client session in the Raft dissertation, §6.3). Its id is the log index of this entry.
//
// `number` counts the node's RegisterWriter commands. It may repeat if the node's directory was
// rolled back, so the random `secret` makes the command unique.
struct RegisterWriter {
  std::string node;
  uint64_t incarnation = 0;
  uint64_t number = 0;
  uint64_t secret = 0;
  bool operator==(const RegisterWriter&) const = default;
};

// Registers a writer (a session that deduplicates writes) for a client. The writer's id is the log
// index at which this command is first applied. The command is itself deduplicated, so proposing it
// again registers no second writer. `secret` is random, and becomes the client's secret key.
struct RegisterClient {
  uint64_t secret = 0;
  bool operator==(const RegisterClient&) const = default;
};

// Identifies a write by its writer's id and its sequence number within that writer.
struct WriteName {
  LogIndex writer = 0;
  uint64_t seq = 0;
  auto operator<=>(const WriteName&) const = default;
  template <typename State>
  friend State AbslHashValue(State state, const WriteName& name) {
    return State::combine(std::move(state), name.writer, name.seq);
  }
};

// The id of a write, as a client receives it when the outcome is unknown. The tag (ComputeWriteTag)
// proves that the client did not guess the id.
struct TaggedWriteName {
  LogIndex writer = 0;
  uint64_t seq = 0;
  uint64_t tag = 0;
  WriteName name() const { return {writer, seq}; }
  auto operator<=>(const TaggedWriteName&) const = default;
};

// Asks for the outcome of the write `write_id`. If that write is not in the log before this entry,
// it is cancelled and will never be executed. A forgotten id or a wrong tag yields
// WriteFate::Kind::kUnknown instead. The Fate command is itself deduplicated like an ordinary
// write.
struct Fate {
  TaggedWriteName write_id;
  bool operator==(const Fate&) const = default;
};

// Changes the cluster's target membership (docs/internals/consensus.md, membership).
struct ChangeMember {
  enum class Kind { kAdd, kRemove, kReplace, kPromote, kDemote };
  Kind kind = Kind::kAdd;
  std::string node;  // the member that the change is about
  // Only for kReplace: the new member, which takes over the role of `node`.
  std::string replacement;
  // The new member's role (only for kAdd) and addresses.
  MemberRole role = MemberRole::kVoter;
  std::string peer_address;
  std::string client_address;
  // If not 0, the change applies only if the membership was last changed at this index.
  LogIndex if_changed_at = 0;
  // If true, the leader accepts the change even if too few responsive voters would remain.
  bool force = false;
  bool operator==(const ChangeMember&) const = default;
};

// Advances the replicated clock, and deletes expired keys. Only a leader appends a Tick.
struct Tick {
  uint64_t elapsed_ms = 0;  // time since the leader's previous tick; 0 in a term's first tick
  bool operator==(const Tick&) const = default;
};

// Sets the limit for the total size of the cluster's data. Writes that would grow the data beyond
// it are refused.
struct SetLimit {
  uint64_t max_data_bytes = 0;  // 0 means no limit
  bool operator==(const SetLimit&) const = default;
};

// Limits how many bytes of transactions' read results are kept to answer clients' retries. Nodes
// issue this command to protect their memory.
struct LimitKeptReads {
  uint64_t max_bytes = 0;  // 0: only the overall limit for stored outcomes applies
  bool operator==(const LimitKeptReads&) const = default;
};

// Identifies one write permanently, so that proposing the write again does not execute it again.
struct WriteId {
  LogIndex writer = 0;
  uint64_t seq = 0;
  // The lowest sequence number whose reply the sender still waits for. From now on, writes with a
  // lower number are not executed, and their outcomes may be dropped.
  uint64_t first_unanswered = 0;
  // The secret key of the writer (the session that numbers the writes). It tells apart writers that
  // have the same id before and after a restore from a backup.
  uint64_t secret = 0;
  WriteName name() const { return {writer, seq}; }
  TaggedWriteName WithTag() const { return {writer, seq, ComputeWriteTag(secret, writer, seq)}; }
  bool operator==(const WriteId&) const = default;
};

using Operation = std::variant<Write, Cas, Delete, Txn, RegisterWriter, RegisterClient, Fate,
                               ChangeMember, Tick, SetLimit, LimitKeptReads>;

struct Command {
  WriteId id;  // `writer` is 0 for RegisterWriter and Tick only
  Operation operation;
  // True if `id` belongs to a client (it came in the request's `once` field), and false if it
  // belongs to the proposing node. The id is looked up only among the writers that were registered
  // for clients or for nodes, respectively.
  bool has_client_write_id = false;
  // The client's session token. It is checked when the command is applied, after the check for a
  // duplicate id.
  std::optional<Session> session;
  bool operator==(const Command&) const = default;
};

// The results of commands. Each depends only on the state at the command's log index.
struct Done {  // for Write, Cas, Delete, ChangeMember, Tick, SetLimit and LimitKeptReads
  bool operator==(const Done&) const = default;
};
struct TxnDone {
  std::vector<TxnOp> ops;  // reads contain the values that were read
  bool operator==(const TxnDone&) const = default;
};
struct KeyMissing {
  bool operator==(const KeyMissing&) const = default;
};
// The result of a Cas that found another value. Every node stores this result, so it holds only the
// start of that value.
struct CasMismatch {
  std::string current_value;  // the key's value; if over 64 bytes, its start followed by "…"
  bool operator==(const CasMismatch&) const = default;
};
// A condition on a key's mod_index or existence failed. Nothing was changed.
struct IndexMismatch {
  LogIndex mod_index = 0;  // the key's actual mod_index; 0 if the key is missing
  uint32_t op_index = 0;   // in a transaction, the position of the failed operation
  bool operator==(const IndexMismatch&) const = default;
};
// An append found a value that is not a list. The transaction had no effect.
struct NotAList {
  std::string key;  // if over 64 bytes, the key's start followed by "…"
  bool operator==(const NotAList&) const = default;
};
// An add found a value that is not a 64-bit integer, or the sum would overflow. The transaction had
// no effect.
struct AddRefused {
  std::string key;  // if over 64 bytes, the key's start followed by "…"
  bool overflows = false;
  bool operator==(const AddRefused&) const = default;
};
// The command exceeds the cluster's `limit`, which is `limit_bytes`. Nothing was done.
struct TooLarge {
  Limit limit = Limit::kValue;
  uint64_t limit_bytes = 0;
  bool operator==(const TooLarge&) const = default;
};
// The command would let the data grow beyond its limit. Nothing was done.
struct DataFull {
  uint64_t max_data_bytes = 0;
  bool operator==(const DataFull&) const = default;
};
// The membership was not changed.
struct MemberRefused {
  enum class Cause {
    kAlreadyMember,   // the node to be added is a member already
    kNotMember,       // the cluster has no member with this name
    kLastVoter,       // no voter would be left
    kChangedSince,    // the membership has changed since ChangeMember::if_changed_at
    kTooManyMembers,  // the cluster already has kMaxMembers members
  };
  Cause cause = Cause::kAlreadyMember;
  bool operator==(const MemberRefused&) const = default;
};
struct Registered {
  bool operator==(const Registered&) const = default;
};
// The result of an outdated RegisterWriter command: the node has already registered a writer (a
// session that numbers writes) with an equal or higher number, in the same incarnation.
struct RegistrationOutdated {
  bool operator==(const RegistrationOutdated&) const = default;
};
// The write was not executed, and never will be under this id, because its writer (the session that
// numbers the writes) is closed.
struct WriterClosed {
  bool operator==(const WriterClosed&) const = default;
};
// The write was not executed now, but may have been earlier: the cluster no longer remembers the
// write's session (writer) or outcome, or the write id has the wrong secret key.
struct OutcomeForgotten {
  bool operator==(const OutcomeForgotten&) const = default;
};
// The transaction was executed at Outcome::index, but the values that it read are no longer stored.
struct ReadsForgotten {
  bool operator==(const ReadsForgotten&) const = default;
};

// The write was not executed, because a different command has already used its write id.
struct SeqReused {
  bool operator==(const SeqReused&) const = default;
};
// The write was not executed and never will be, because a Fate request cancelled it before it
// arrived.
struct Cancelled {
  bool operator==(const Cancelled&) const = default;
};
// The command was not executed, because its session token does not belong to this log. `verdict`
// says why, and is never kValid.
struct SessionRefused {
  Verdict verdict = Verdict::kLostHistory;
  bool operator==(const SessionRefused&) const = default;
};
// The result of a Fate command: the outcome of the write that it asked about.
struct WriteFate {
  enum class Kind { kCommitted, kRefused, kCancelled, kUnknown };
  Kind kind = Kind::kUnknown;
  LogIndex commit_index = 0;  // for kCommitted
  // The reason, for kRefused.
  enum class Refusal {
    kNone,
    kKeyMissing,
    kCasMismatch,
    kNotAList,
    kOtherCluster,
    kLostHistory,
    kFromFuture,
    kTooLarge,
    kMembership,
    kIndexMismatch,
    kDataFull,
    kNotAnInteger,
    kOverflow,
  };
  Refusal refusal = Refusal::kNone;
  bool operator==(const WriteFate&) const = default;
};

using CommandResult =
    std::variant<Done, TxnDone, KeyMissing, CasMismatch, NotAList, Registered, RegistrationOutdated,
                 WriterClosed, OutcomeForgotten, SeqReused, Cancelled, SessionRefused, WriteFate,
                 TooLarge, MemberRefused, ReadsForgotten, IndexMismatch, DataFull, AddRefused>;

// A command's result, with the log index at which the command was first executed or refused.
struct Outcome {
  LogIndex index = 0;
  CommandResult result;
  bool operator==(const Outcome&) const = default;
};

// The result of applying a command. If the command is a duplicate, `outcome` is from its first
// application.
struct ApplyResult {
  Outcome outcome;
  // A session token for the log up to this entry. nullopt if the client's token was rejected, so
  // that the client does not switch to a log that conflicts with what it has seen.
  std::optional<Session> session;
  bool operator==(const ApplyResult&) const = default;
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_COMMAND_H_
