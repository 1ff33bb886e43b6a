// The commands of the state machine, and their results.
//
// Keys and values are canonical JSON texts, which the gateway produces: two values are equal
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

// What must hold of a key for a write or a deletion to be executed.
struct Condition {
  std::optional<LogIndex> index;  // its mod_index; 0: it is missing
  std::optional<uint32_t>
      stamp;  // of the term of `index`, which a restore may have given out again
  bool exists = false;
  bool empty() const { return !index && !exists; }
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
  enum class Kind { kRead, kWrite, kAppend, kIfIndex, kAdd, kDelete, kSetTtl, kSetTtlIfNone };
  Kind kind = Kind::kRead;
  std::string key;
  // For a read: empty in a request; in a result the value that was read, or "null" if the key is
  // missing. For kIfIndex: the mod_index that the key must have before the transaction, or 0.
  // In a request, kAdd has an integer, kDelete nothing, and the last two have milliseconds. In a
  // result they have the sum, the old value and the remaining lifetime, or nothing if they found
  // the key missing.
  std::string value;
  bool operator==(const TxnOp&) const = default;
};

// Whether the result of such an operation has another value than the request.
constexpr bool HasResult(TxnOp::Kind kind) {
  switch (kind) {
    case TxnOp::Kind::kWrite:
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

// Opens a writer for a node. A writer is what the dissertation (§6.3) calls a client session: it
// numbers its writes, so that none is executed twice. Its name is the log index of this entry.
// `number` is stored on disk and rises with each opening of this incarnation; a node whose
// directory was rolled back may use a number again. `bits` are random and distinguish this opening
// from all others.
struct OpenWriter {
  std::string node;
  uint64_t incarnation = 0;
  uint64_t number = 0;
  uint64_t bits = 0;
  bool operator==(const OpenWriter&) const = default;
};

// Opens a writer for a client. Its name is the log index where this command first takes effect. The
// id of the command itself belongs to a node's writer, as with an ordinary write, so proposing it
// again does not open a second writer. `bits` are random; the client receives them as the key to
// its writer.
struct OpenClient {
  uint64_t bits = 0;
  bool operator==(const OpenClient&) const = default;
};

// The name of a write: its writer, and its number there.
struct WriteName {
  LogIndex writer = 0;
  uint64_t seq = 0;
  auto operator<=>(const WriteName&) const = default;
  template <typename State>
  friend State AbslHashValue(State state, const WriteName& name) {
    return State::combine(std::move(state), name.writer, name.seq);
  }
};

// The name of a write as a client receives it when the outcome is open. The tag (TagOf) proves that
// the client did not guess the name.
struct TaggedWriteName {
  LogIndex writer = 0;
  uint64_t seq = 0;
  uint64_t tag = 0;
  WriteName name() const { return {writer, seq}; }
  auto operator<=>(const TaggedWriteName&) const = default;
};

// Asks for the outcome of the write `of`. If that write has not arrived by this place in the log,
// it is cancelled here and will never be executed. The id of the command itself belongs to a node's
// writer, as with an ordinary write.
struct Fate {
  TaggedWriteName of;
  bool operator==(const Fate&) const = default;
};

// Changes which nodes the cluster is to consist of (docs/internals/consensus.md, membership).
struct ChangeMember {
  enum class Kind { kAdd, kRemove, kReplace, kPromote, kDemote };
  Kind kind = Kind::kAdd;
  std::string node;  // the member that the change is about
  std::string by;    // of kReplace: the new member, which takes the other one's place and role
  // Of the new member. Its role is only for kAdd.
  MemberRole role = MemberRole::kVoter;
  std::string peer_address;
  std::string client_address;
  // The change is only for the membership that was changed last at this index; 0: for any.
  LogIndex of = 0;
  // The leader accepts it even if too few voters are left that answer it.
  bool force = false;
  bool operator==(const ChangeMember&) const = default;
};

// Moves the time of the state, and deletes keys that are due. Only a leader appends one.
struct Tick {
  uint64_t elapsed_ms = 0;  // since its last tick in this term
  bool operator==(const Tick&) const = default;
};

// Sets the limit for the cluster's data, beyond which no write may let it grow.
struct SetLimit {
  uint64_t max_data_bytes = 0;  // 0: there is none
  bool operator==(const SetLimit&) const = default;
};

// Sets how many bytes of the values that clients' transactions have read are kept for retries. Only
// a node's memory guard asks for this.
struct LimitKeptReads {
  uint64_t max_bytes = 0;  // 0: only the limit for all outcomes applies
  bool operator==(const LimitKeptReads&) const = default;
};

// Identifies one write for good: proposing the write again does not execute it again.
struct WriteId {
  LogIndex writer = 0;
  uint64_t seq = 0;
  // No write with a lower seq is executed from now on, and its outcome need not be kept: whoever
  // sent it knows the outcome or has given up.
  uint64_t first_unanswered = 0;
  // The `bits` of the writer's opening, which only its owner knows. After a restore from a backup
  // another writer may have the same index; its bits differ.
  uint64_t key = 0;
  WriteName name() const { return {writer, seq}; }
  TaggedWriteName Tagged() const { return {writer, seq, TagOf(key, writer, seq)}; }
  bool operator==(const WriteId&) const = default;
};

using Operation = std::variant<Write, Cas, Delete, Txn, OpenWriter, OpenClient, Fate, ChangeMember,
                               Tick, SetLimit, LimitKeptReads>;

struct Command {
  WriteId id;  // `writer` is 0 for OpenWriter and Tick only
  Operation operation;
  // The id is not one of the node that proposes the command, but of its client, which has sent it
  // as `once`. Its writer must have been opened by a client; the writer of any other command must
  // have been opened by a node.
  bool has_clients_id = false;
  // What the client has seen. It is checked when the command is applied, after the id has been
  // looked up.
  std::optional<Session> session;
  bool operator==(const Command&) const = default;
};

// The results of commands. Each is decided by the state at the command's place in the log, and by
// nothing else.
struct Done {  // for Write, Cas, Delete, ChangeMember, SetLimit and LimitKeptReads
  bool operator==(const Done&) const = default;
};
struct TxnDone {
  std::vector<TxnOp> ops;  // reads contain the values that were read
  bool operator==(const TxnDone&) const = default;
};
struct KeyMissing {
  bool operator==(const KeyMissing&) const = default;
};
// The outcome is kept on every node, so it has no more of the value than the answer shows.
struct CasMismatch {
  std::string current;  // as Quote (node/kv/commands/quote.h) returns it
  bool operator==(const CasMismatch&) const = default;
};
// A condition does not hold. Nothing was done.
struct IndexMismatch {
  LogIndex mod_index = 0;  // 0: the key is missing
  uint32_t op = 0;         // of a transaction: the place of that condition
  bool operator==(const IndexMismatch&) const = default;
};
// Append to a value that is not a list. Nothing of the transaction was done.
struct NotAList {
  std::string key;  // as Quote returns it
  bool operator==(const NotAList&) const = default;
};
// Add to a value that is no integer of 64 bits, or whose sum is none. Nothing of the transaction
// was done.
struct AddRefused {
  std::string key;  // as Quote returns it
  bool overflows = false;
  bool operator==(const AddRefused&) const = default;
};
// The command exceeds the cluster's `limit`, which is `bytes`. Nothing was done.
struct TooLarge {
  Limit limit = Limit::kValue;
  uint64_t bytes = 0;
  bool operator==(const TooLarge&) const = default;
};
// The command would let the data grow beyond its limit. Nothing was done.
struct DataFull {
  uint64_t max_data_bytes = 0;
  bool operator==(const DataFull&) const = default;
};
// The membership was not changed.
struct MemberRefused {
  enum class Why {
    kIsMember,      // the node to be added is a member already
    kNoMember,      // the cluster has no member with this name
    kLastVoter,     // no voter would be left
    kChangedSince,  // the membership is not the one that the change was for
    kTooMany,       // the cluster has kMaxMembers
  };
  Why why = Why::kIsMember;
  bool operator==(const MemberRefused&) const = default;
};
struct Opened {
  bool operator==(const Opened&) const = default;
};
struct OpeningVoid {  // this incarnation has already opened an equal or higher number
  bool operator==(const OpeningVoid&) const = default;
};
// Not executed, and it never will be under this id.
struct WriterClosed {
  bool operator==(const WriterClosed&) const = default;
};
// Not executed here, but possibly earlier: the writer or this outcome is no longer known, or the
// id's key is not that of the writer.
struct OutcomeForgotten {
  bool operator==(const OutcomeForgotten&) const = default;
};
// A transaction that was executed at the index of the outcome. What it has read is no longer known.
struct ReadsForgotten {
  bool operator==(const ReadsForgotten&) const = default;
};

// Not executed: another command has already used this id.
struct SeqReused {
  bool operator==(const SeqReused&) const = default;
};
// Not executed, and never will be: a Fate for it was applied before it arrived.
struct Cancelled {
  bool operator==(const Cancelled&) const = default;
};
// Not executed: the command's session does not belong to this history. `verdict` is never kHolds.
struct SessionRefused {
  Verdict verdict = Verdict::kLostHistory;
  bool operator==(const SessionRefused&) const = default;
};
// The answer to Fate: what became of the write.
struct Fated {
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
  bool operator==(const Fated&) const = default;
};

using Result =
    std::variant<Done, TxnDone, KeyMissing, CasMismatch, NotAList, Opened, OpeningVoid,
                 WriterClosed, OutcomeForgotten, SeqReused, Cancelled, SessionRefused, Fated,
                 TooLarge, MemberRefused, ReadsForgotten, IndexMismatch, DataFull, AddRefused>;

// `index` is the place where the command was first executed or refused.
struct Outcome {
  LogIndex index = 0;
  Result result;
  bool operator==(const Outcome&) const = default;
};

// The result of applying a command at one place in the log. If the command has been applied before,
// the outcome is that of the first time.
struct ApplyResult {
  Outcome outcome;
  // Covers everything up to this place in the log. nullopt if the command's own session does not
  // belong to this history: a client that is refused must not receive a session of the history that
  // refused it.
  std::optional<Session> session;
  bool operator==(const ApplyResult&) const = default;
};

}  // namespace tidemark::protocol

#endif  // TIDEMARK_PROTOCOL_COMMAND_H_
