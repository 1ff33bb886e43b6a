// The requests of the client library, and their results. Programs include client/client.h.
#ifndef TIDEMARK_CLIENT_REQUESTS_H_
#define TIDEMARK_CLIENT_REQUESTS_H_

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace tidemark::client {

// A JSON value. All keys and values of a cluster are JSON values.
class Json {
 public:
  Json() = default;  // the JSON value null
  Json(std::nullptr_t) {}
  Json(bool value) : text_(value ? "true" : "false") {}
  template <std::integral Integer>
    requires(!std::same_as<Integer, bool>)
  Json(Integer value) : text_(std::to_string(value)) {}
  // Deleted because 1 and 1.0 are different values in Tidemark. Use Parse("1.0") instead.
  Json(double) = delete;
  // Strings must be UTF-8; the cluster refuses others.
  Json(const char* value) : Json(std::string_view(value)) {}
  Json(const std::string& value) : Json(std::string_view(value)) {}
  Json(std::string_view value);

  // Parses a JSON text. Returns nullopt if it is malformed.
  static std::optional<Json> Parse(std::string_view text);
  // REQUIRES: `text` is what text() returned for some value.
  static Json FromText(std::string text);
  // Returns a marker for a missing key in a transaction's results. It behaves like null, except in
  // is_missing() and ==.
  static Json Missing();
  bool is_missing() const { return is_missing_; }

  // The JSON text, without white space and with the keys of objects sorted.
  const std::string& text() const { return text_; }
  // These return nullopt if the value is not a UTF-8 string or a 64-bit integer, respectively.
  std::optional<std::string> AsString() const;
  std::optional<int64_t> AsInteger() const;

  bool operator==(const Json&) const = default;

 private:
  std::string text_ = "null";
  bool is_missing_ = false;
};

// --- Requests ---

struct Write {
  Json key;
  Json value;
  // If set, the write succeeds only if the key's mod_index equals this. 0 means that the key must
  // not exist.
  std::optional<uint64_t> if_index = {};
  // The key is deleted after this time, never earlier. A write without a TTL removes the key's TTL.
  std::optional<std::chrono::milliseconds> ttl = {};
  bool operator==(const Write&) const = default;
};
// Writes `to` if the key holds `from`.
struct Cas {
  Json key;
  Json from;
  Json to;
  bool create_if_not_exists = false;
  bool operator==(const Cas&) const = default;
};
struct Delete {
  Json key;
  std::optional<uint64_t> if_index = {};  // a condition, like Write::if_index
  bool operator==(const Delete&) const = default;
};
struct Operation {
  // The kind of operation: "r" (read), "w" (write), "w_keep_ttl", "append", "add", "delete",
  // "set_ttl" or "set_ttl_if_none" (in milliseconds), or "if_index", which requires that `value` is
  // the key's mod_index before the transaction.
  std::string f;
  Json key;
  // The operand; ignored if `f` is "r" or "delete". In a result, holds the sum for "add", the old
  // value for "delete", and the remaining TTL for the TTL operations. "delete" and the TTL
  // operations yield Json::Missing() for a missing key.
  Json value;
  bool operator==(const Operation&) const = default;
};
// Carries out all operations, or none: Txn{{{"r", "x"}, {"w", "y", 1}, {"append", "z", 2}}}
struct Txn {
  std::vector<Operation> operations;
  bool operator==(const Txn&) const = default;
};

enum class Role { kVoter, kLearner };  // a learner receives all data, but has no vote
// Changes the cluster's membership. Success means that the change was accepted; MembersOk::changing
// tells whether it is still in progress.
struct ChangeMember {
  enum class Kind { kAdd, kRemove, kReplace, kPromote, kDemote };
  Kind kind = Kind::kAdd;
  std::string node;
  std::string by = {};  // only for kReplace: the new node that replaces `node`
  // The new node's addresses (HOST:PORT) for peers and for clients. May be empty if the node is
  // running and has connected to a member.
  std::string peer_address = {};
  std::string client_address = {};
  Role role = Role::kVoter;  // the new node's role; only for kAdd
  // If set, the request is refused if the membership has changed since this MembersOk::changed_at.
  std::optional<uint64_t> changed_at = {};
  bool force = false;  // make the change even if too few other voters answer
  bool operator==(const ChangeMember&) const = default;
};
using WriteRequest = std::variant<Write, Cas, Delete, Txn, ChangeMember>;

// What a follower does if it lags too far behind to serve a read. By default, it does what it
// expects to be faster. If a follower refuses (kFail), the client tries each other endpoint once.
enum class IfBehind { kWait, kRedirect, kFail };

// A linearizable read.
struct Read {
  Json key;
  bool meta = false;  // if true, ReadOk::meta is filled in
  bool operator==(const Read&) const = default;
};
// A read-your-writes read: returns what the session has seen, or something newer. Any node may
// answer.
struct RywRead {
  Json key;
  bool prefer_follower = true;
  // How long a follower may wait for missing entries. It then passes the read to the leader or,
  // with IfBehind::kWait, refuses it.
  std::optional<std::chrono::milliseconds> max_wait = {};
  bool explain = false;  // if true, ReadOk::explanation is filled in
  // If set, the read must include this log index, and the session's token is not sent.
  std::optional<uint64_t> index = {};
  bool meta = false;  // if true, ReadOk::meta is filled in
  // If set, the read also sees all writes that were acknowledged longer ago than this. Zero makes
  // the read linearizable.
  std::optional<std::chrono::milliseconds> max_staleness = {};
  std::optional<IfBehind> if_behind = {};
  bool operator==(const RywRead&) const = default;
};
using ReadRequest = std::variant<Read, RywRead>;

// Reads up to 1,000 keys from one consistent state, which includes everything that the session has
// seen.
struct BatchRead {
  std::vector<Json> keys;
  bool meta = false;  // if true, Item::meta is filled in
  // The following options mean the same as the fields of RywRead with the same names.
  bool prefer_follower = true;
  std::optional<std::chrono::milliseconds> max_wait = {};
  std::optional<std::chrono::milliseconds> max_staleness = {};
  std::optional<IfBehind> if_behind = {};
  bool operator==(const BatchRead&) const = default;
};

// Reads a page of keys, from a state that includes everything that the session has seen. String
// keys come first, in byte order. Without `prefix`, `start` and `end`, all keys are selected.
struct Scan {
  std::optional<std::string> prefix = {};
  std::optional<Json> start = {};  // the first key (inclusive); not allowed with `prefix`
  std::optional<Json> end = {};    // the end key (exclusive); not allowed with `prefix`
  std::optional<Json> after = {};  // to continue a scan: the previous page's ScanOk::next
  uint64_t limit = 1'000;          // keys per page; at most 100,000
  bool reverse = false;
  bool keys_only = false;
  bool meta = false;  // if true, Item::meta is filled in
  // The following options mean the same as the fields of RywRead with the same names.
  bool prefer_follower = true;
  std::optional<std::chrono::milliseconds> max_wait = {};
  std::optional<std::chrono::milliseconds> max_staleness = {};
  std::optional<IfBehind> if_behind = {};
  bool operator==(const Scan&) const = default;
};

// Requests the changes to `key`, to the keys with `prefix`, or to all keys.
struct Changes {
  std::optional<Json> key = {};
  std::optional<std::string> prefix = {};
  // Where to start: a position from ChangesOk::since or ScanOk::since. Empty means "from now on".
  std::string since = {};
  // How long to wait for the first change, in addition to the call's timeout. A single call waits
  // at most a minute, and by default not at all. A Watcher by default waits forever.
  std::optional<std::chrono::milliseconds> max_wait = {};
  // The maximum number of changes per result, except that a transaction is never split.
  uint64_t limit = 1'000;
  bool keys_only = false;
  // These options work as in RywRead. For a Watcher, max_staleness defaults to 5 s.
  std::optional<std::chrono::milliseconds> max_staleness = {};
  std::optional<IfBehind> if_behind = {};
  bool operator==(const Changes&) const = default;
};

// Identifies a write whose outcome is unknown.
struct WriteId {
  uint64_t writer = 0;
  uint64_t seq = 0;
  uint64_t tag = 0;  // a hash keyed with the writer's secret, so that ids cannot be guessed
  auto operator<=>(const WriteId&) const = default;
};
// Asks for the outcome of a write. If the write has not taken effect yet, this request cancels it.
struct Fate {
  WriteId write;
  bool operator==(const Fate&) const = default;
};

// Asks which nodes the cluster consists of.
struct ListMembers {
  bool operator==(const ListMembers&) const = default;
};
// Transfers the leadership to the node `to` or, if `to` is empty, to any other voter.
struct TransferLeader {
  std::string to = {};
  bool operator==(const TransferLeader&) const = default;
};

// --- Results ---

struct WriteOk {
  uint64_t commit_index = 0;          // the log index of the write
  std::vector<Operation> operations;  // only for a Txn: the operations with their results
};
struct Meta {
  uint64_t mod_index = 0;                        // the log index of the key's last change
  std::optional<std::chrono::milliseconds> ttl;  // the remaining TTL, if the key has one
  bool operator==(const Meta&) const = default;
};
struct ReadOk {
  std::optional<Json> value;      // nullopt: the key does not exist
  std::string served_by;          // the node that answered a RywRead
  std::string explanation;        // a JSON object, see docs/protocol.md#explain
  std::optional<Meta> meta = {};  // set if the read asked for it; a missing key has mod_index 0
};
struct Item {
  Json key;
  std::optional<Json> value;  // nullopt for Scan::keys_only, and for a missing key of a BatchRead
  std::optional<Meta> meta = {};
  bool operator==(const Item&) const = default;
};
struct ScanOk {
  std::vector<Item> items;
  std::optional<Json> next;  // Scan::after for the next page; nullopt if this is the last
  uint64_t index = 0;        // the log index of the state that the page shows
  std::string since;         // `index` as a position to pass as Changes::since
  std::string served_by;
};
struct BatchReadOk {
  std::vector<Item> items;  // one for each key, in the order of the request
  // These fields mean the same as in ScanOk.
  uint64_t index = 0;
  std::string since;
  std::string served_by;
};
// The results of Session::Increment, Take and Update.
struct IncrementOk {
  int64_t value = 0;  // the key's value after the increment
  uint64_t commit_index = 0;
};
struct TakeOk {
  std::optional<Json> value;  // nullopt: the key did not exist
  uint64_t commit_index = 0;
};
struct UpdateOk {
  std::optional<Json> value;  // the value written; nullopt if the callback returned nullopt
  uint64_t commit_index = 0;  // 0 if nothing was written
};
struct DeletePrefixOk {
  uint64_t count = 0;  // the number of deleted keys
};
struct CountOk {
  uint64_t count = 0;
  bool at_one_index = true;  // false if the state changed between the pages of the count
};
struct Change {
  enum class Kind { kWrite, kDelete, kExpire };
  uint64_t index = 0;  // the log index; shared by all changes of one transaction
  Kind kind = Kind::kWrite;
  Json key;
  // The new value, only for kWrite. nullopt with Changes::keys_only, or if the transaction is too
  // large for a reply.
  std::optional<Json> value = {};
  bool operator==(const Change&) const = default;
};
struct ChangesOk {
  std::vector<Change> changes;  // in the order of the log
  std::string since;            // the position to resume from, at any node
  bool complete = false;        // true if the node has no further changes
  std::string served_by;
};
struct FateOk {
  enum class Outcome {
    kCommitted,  // the write took effect, at `commit_index`
    kRefused,    // the write was evaluated and refused
    kCancelled,  // the write had no effect and never will
    kUnknown,    // the cluster does not remember; read the key to find out
  };
  Outcome outcome = Outcome::kUnknown;
  uint64_t commit_index = 0;
};

struct Member {
  std::string node;
  std::optional<Role> role;    // nullopt if the node is not a member yet
  std::optional<Role> wanted;  // the target role; nullopt if the node is being removed
  std::string peer_address;
  std::string client_address;
};
struct MembersOk {
  std::vector<Member> members;
  std::string leader;       // empty if the node that answered knows none
  uint64_t changed_at = 0;  // the log index of the last membership change
  bool changing = false;    // the requested membership is not fully in effect yet
};
struct TransferOk {
  std::string leader;
};

// The request had no effect and never will, unless `may_still_happen` is true.
struct Failure {
  enum class Kind {
    kUnavailable,  // no node could be reached or serve the request in time; retry later
    kNoSuchKey,    // for Cas and Delete; a read of a missing key succeeds
    // A Cas found another value, an append found a non-list, or the membership change is not
    // allowed; see `reason` for other causes.
    kConditionFailed,
    kHistoryLost,  // the session has seen something that this cluster does not have
    // The request is malformed or too large, the cluster's data limit is reached, or the reply
    // exceeds max_reply_bytes.
    kInvalid,
    kAccessDenied,   // the access token or certificate forbids it, or the node does not support it
    kCancelled,      // a Fate request cancelled this write, or the wait for a lock was cancelled
    kMisconfigured,  // the client's Options are invalid
  };
  Kind kind = Kind::kUnavailable;
  std::string text;  // a human-readable description, with advice
  // True if a failed TransferLeader or Fate request may have taken effect, or may still do so.
  // Always false for other requests.
  bool may_still_happen = false;
  // The node's machine-readable error reason (docs/errors.md), such as "index_mismatch",
  // "compacted" or "stale". May be empty.
  std::string reason = {};
  // The key that caused the error, if the node names one. For "index_mismatch", `mod_index` is that
  // key's actual mod_index (0 if the key is missing).
  std::optional<Json> key = {};
  std::optional<uint64_t> mod_index = {};
};
// The result of a write that may have taken effect, or may still do so. Session::Call(Fate{write})
// determines the outcome.
struct Unsettled {
  WriteId write;
  std::string text;
};

// DeletePrefix has failed, but it has deleted some keys or may still do so. It can be repeated.
struct PartlyDeleted {
  uint64_t count = 0;  // a lower bound on the number of deleted keys
  std::string text;
};

using WriteResult = std::variant<WriteOk, Failure, Unsettled>;
using ReadResult = std::variant<ReadOk, Failure>;
using FateResult = std::variant<FateOk, Failure>;
using MembersResult = std::variant<MembersOk, Failure>;
using TransferResult = std::variant<TransferOk, Failure>;
using ScanResult = std::variant<ScanOk, Failure>;
using CountResult = std::variant<CountOk, Failure>;
using ChangesResult = std::variant<ChangesOk, Failure>;
using BatchReadResult = std::variant<BatchReadOk, Failure>;
using IncrementResult = std::variant<IncrementOk, Failure, Unsettled>;
using TakeResult = std::variant<TakeOk, Failure, Unsettled>;
using UpdateResult = std::variant<UpdateOk, Failure, Unsettled>;
using DeletePrefixResult = std::variant<DeletePrefixOk, Failure, PartlyDeleted>;

// Returns the text of a Failure, an Unsettled or a PartlyDeleted; empty if the call has succeeded.
template <typename... Results>
std::string ErrorText(const std::variant<Results...>& result) {
  return std::visit(
      [](const auto& one) {
        if constexpr (requires { one.text; }) return one.text;
        return std::string();
      },
      result);
}

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_REQUESTS_H_
