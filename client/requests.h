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
  Json() = default;  // null
  Json(std::nullptr_t) {}
  Json(bool value) : text_(value ? "true" : "false") {}
  template <std::integral Integer>
  requires(!std::same_as<Integer, bool>) Json(Integer value) : text_(std::to_string(value)) {}
  // 1 and 1.0 are different values in Tidemark. Parse("1.0") says which one is meant.
  Json(double) = delete;
  // Strings must be UTF-8; the cluster refuses others.
  Json(const char* value) : Json(std::string_view(value)) {}
  Json(const std::string& value) : Json(std::string_view(value)) {}
  Json(std::string_view value);

  // Parses a JSON text. Returns nullopt if it is malformed.
  static std::optional<Json> Parse(std::string_view text);
  // REQUIRES: `text` is what text() returned for some value.
  static Json FromText(std::string text);
  // The result of an Operation that has found its key missing. Otherwise it acts as null.
  static Json Missing();
  bool is_missing() const { return is_missing_; }

  // The JSON text, without white space and with the keys of objects sorted.
  const std::string& text() const { return text_; }
  // Return nullopt if the value is no string of UTF-8, or no integer of 64 bits.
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
  // Writes only if this is the key's mod_index; 0: only if the key does not exist.
  std::optional<uint64_t> if_index = {};
  // The key is deleted after this time, never earlier. A write without one ends the expiry.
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
  std::optional<uint64_t> if_index = {};  // as that of Write
  bool operator==(const Delete&) const = default;
};
struct Operation {
  // "r" (read), "w" (write), "append", "add", "delete", "set_ttl" and "set_ttl_if_none" (in
  // milliseconds), or "if_index": the condition that `value` is the key's mod_index before the
  // transaction.
  std::string f;
  Json key;
  // Ignored if `f` is "r" or "delete". In a result, "add" has the sum, "delete" the old value, and
  // the two for a TTL what remains of it. The last three have Json::Missing() for a missing key.
  Json value;
  bool operator==(const Operation&) const = default;
};
// Carries out all operations, or none: Txn{{{"r", "x"}, {"w", "y", 1}, {"append", "z", 2}}}
struct Txn {
  std::vector<Operation> operations;
  bool operator==(const Txn&) const = default;
};

enum class Role { kVoter, kLearner };  // a learner receives all data, but has no vote
// Changes which nodes the cluster consists of. A success means that the cluster will make the
// change; MembersOk::changing says whether it still does.
struct ChangeMember {
  enum class Kind { kAdd, kRemove, kReplace, kPromote, kDemote };
  Kind kind = Kind::kAdd;
  std::string node;
  std::string by = {};  // of kReplace: the new node, which takes the place of `node`
  // Where the other nodes and the clients reach the new node: HOST:PORT. May be empty if it runs
  // and has connected to a member.
  std::string peer_address = {};
  std::string client_address = {};
  Role role = Role::kVoter;  // of kAdd
  // The change is refused if the members were changed after this: MembersOk::changed_at.
  std::optional<uint64_t> changed_at = {};
  bool force = false;  // also if too few of the other voters answer
  bool operator==(const ChangeMember&) const = default;
};
using WriteRequest = std::variant<Write, Cas, Delete, Txn, ChangeMember>;

// What a follower does that lacks something which a read must show. If a request does not say, it
// does what it expects to be faster. A call that one refuses asks each other endpoint once.
enum class IfBehind { kWait, kRedirect, kFail };

// A linearizable read.
struct Read {
  Json key;
  bool meta = false;  // fills ReadOk::meta
  bool operator==(const Read&) const = default;
};
// Reads what the session has seen, or something newer. Any node may answer.
struct RywRead {
  Json key;
  bool prefer_follower = true;
  // How long a follower may wait for missing entries before it passes the read to the leader.
  std::optional<std::chrono::milliseconds> max_wait = {};
  bool explain = false;  // fills ReadOk::explanation
  // Reads at this log index instead, without the session's token.
  std::optional<uint64_t> index = {};
  bool meta = false;  // fills ReadOk::meta
  // The answer also includes all writes that were acknowledged longer ago than this. With zero it
  // is linearizable.
  std::optional<std::chrono::milliseconds> max_staleness = {};
  std::optional<IfBehind> if_behind = {};
  bool operator==(const RywRead&) const = default;
};
using ReadRequest = std::variant<Read, RywRead>;

// Reads up to 1,000 keys from one state, which has all that the session has seen.
struct BatchRead {
  std::vector<Json> keys;
  bool meta = false;  // fills Item::meta
  // As those of RywRead.
  bool prefer_follower = true;
  std::optional<std::chrono::milliseconds> max_wait = {};
  std::optional<std::chrono::milliseconds> max_staleness = {};
  std::optional<IfBehind> if_behind = {};
  bool operator==(const BatchRead&) const = default;
};

// Reads a page of keys, from a state that has all that the session has seen. Strings come first, in
// the order of their bytes. Without `prefix`, `start` and `end`, all keys are selected.
struct Scan {
  std::optional<std::string> prefix = {};
  std::optional<Json> start = {};  // inclusive; not together with `prefix`
  std::optional<Json> end = {};    // exclusive; not together with `prefix`
  std::optional<Json> after = {};  // ScanOk::next of the page before
  uint64_t limit = 1'000;          // of one page; at most 100,000
  bool reverse = false;
  bool keys_only = false;
  bool meta = false;  // fills Item::meta
  // As those of RywRead.
  bool prefer_follower = true;
  std::optional<std::chrono::milliseconds> max_wait = {};
  std::optional<std::chrono::milliseconds> max_staleness = {};
  std::optional<IfBehind> if_behind = {};
  bool operator==(const Scan&) const = default;
};

// Asks what has happened to `key`, to the keys with `prefix`, or to all keys.
struct Changes {
  std::optional<Json> key = {};
  std::optional<std::string> prefix = {};
  std::string since = {};  // ChangesOk::since or ScanOk::since; empty: from now on
  // How long to wait for the first change, in addition to the call's timeout. Without this, a call
  // does not wait, and a Watcher waits for ever. A call waits for a minute at most.
  std::optional<std::chrono::milliseconds> max_wait = {};
  uint64_t limit = 1'000;  // of one result; a transaction is never split
  bool keys_only = false;
  // As those of RywRead. A Watcher has a bound of 5 s unless this says another one.
  std::optional<std::chrono::milliseconds> max_staleness = {};
  std::optional<IfBehind> if_behind = {};
  bool operator==(const Changes&) const = default;
};

// Identifies a write whose outcome is unknown.
struct WriteId {
  uint64_t writer = 0;
  uint64_t seq = 0;
  uint64_t tag = 0;  // proves that the cluster gave this id to its holder
  auto operator<=>(const WriteId&) const = default;
};
// Asks what became of a write. If it has not taken effect yet, it never will.
struct Fate {
  WriteId write;
  bool operator==(const Fate&) const = default;
};

// Asks which nodes the cluster consists of.
struct ListMembers {
  bool operator==(const ListMembers&) const = default;
};
// Lets another node lead: `to`, or, if that is empty, any other voter.
struct TransferLeader {
  std::string to = {};
  bool operator==(const TransferLeader&) const = default;
};

// --- Results ---

struct WriteOk {
  uint64_t commit_index = 0;          // the log index of the write
  std::vector<Operation> operations;  // of a Txn, with the values that it read
};
struct Meta {
  uint64_t mod_index = 0;                        // the log index of the key's last change
  std::optional<std::chrono::milliseconds> ttl;  // what remains, if the key expires
  bool operator==(const Meta&) const = default;
};
struct ReadOk {
  std::optional<Json> value;      // nullopt: the key does not exist
  std::string served_by;          // the node that answered a RywRead
  std::string explanation;        // a JSON object, see docs/protocol.md#explain
  std::optional<Meta> meta = {};  // if it was asked for; a missing key has mod_index 0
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
  std::string since;         // the same as a position, for Changes::since
  std::string served_by;
};
struct BatchReadOk {
  std::vector<Item> items;  // one for each key, in the order of the request
  // As those of ScanOk.
  uint64_t index = 0;
  std::string since;
  std::string served_by;
};
// Of Increment, Take and Update.
struct IncrementOk {
  int64_t value = 0;  // the sum
  uint64_t commit_index = 0;
};
struct TakeOk {
  std::optional<Json> value;  // nullopt: the key did not exist
  uint64_t commit_index = 0;
};
struct UpdateOk {
  std::optional<Json> value;  // what was written; nullopt if the function has declined
  uint64_t commit_index = 0;  // 0 in that case
};
struct DeletePrefixOk {
  uint64_t count = 0;  // of deleted keys
};
struct CountOk {
  uint64_t count = 0;
  bool at_one_index = true;  // false: it was counted in parts, between which the state has changed
};
struct Change {
  enum class Kind { kWrite, kDelete, kExpire };
  uint64_t index = 0;  // the changes of one transaction have the same
  Kind kind = Kind::kWrite;
  Json key;
  // Of kWrite. nullopt for Changes::keys_only, and if the transaction is too large for a reply.
  std::optional<Json> value = {};
  bool operator==(const Change&) const = default;
};
struct ChangesOk {
  std::vector<Change> changes;  // in the order of the log
  std::string since;            // where to go on, at any node
  bool complete = false;        // the node knows no further changes
  std::string served_by;
};
struct FateOk {
  enum class Outcome {
    kCommitted,  // the write took effect, at `commit_index`
    kRefused,    // it was evaluated and refused
    kCancelled,  // it had no effect and never will
    kUnknown,    // the cluster does not remember; read the key to find out
  };
  Outcome outcome = Outcome::kUnknown;
  uint64_t commit_index = 0;
};

struct Member {
  std::string node;
  std::optional<Role> role;    // nullopt: it is no member yet
  std::optional<Role> wanted;  // nullopt: it is to leave
  std::string peer_address;
  std::string client_address;
};
struct MembersOk {
  std::vector<Member> members;
  std::string leader;       // empty if the node that answered knows none
  uint64_t changed_at = 0;  // the log index of the last change
  bool changing = false;    // some role is not yet what is wanted
};
struct TransferOk {
  std::string leader;
};

// The request had no effect and never will, unless `may_still_happen` is true.
struct Failure {
  enum class Kind {
    kUnavailable,      // no node could be reached, or none could do it in time; try again later
    kNoSuchKey,        // for Cas and Delete; a read of a missing key succeeds
    kConditionFailed,  // Cas found another value, an append found something that is no list, or the
                       // members cannot be changed like this; or `reason` says what else
    kHistoryLost,      // the session has seen something that this cluster does not have
    kInvalid,          // the request is malformed or too large, or the value for max_reply_bytes
    kAccessDenied,     // the token or the certificate does not allow it
    kCancelled,        // somebody asked for the fate of this write before it took effect
    kMisconfigured,    // Options are wrong
  };
  Kind kind = Kind::kUnavailable;
  std::string text;  // says what happened and what can be done, for people
  // A node may have carried out this TransferLeader or Fate, or may still do so. Never true for
  // other requests.
  bool may_still_happen = false;
  // The node's word for it (docs/errors.md), such as "index_mismatch", "compacted" or "stale". May
  // be empty.
  std::string reason = {};
  // Of "index_mismatch": the key whose condition does not hold, and its mod_index; 0 if it is
  // missing.
  std::optional<Json> key = {};
  std::optional<uint64_t> mod_index = {};
};
// It is unknown whether the write took effect, and it may still do so. Only writes end like this.
// Session::Call(Fate{write}) settles it.
struct Unsettled {
  WriteId write;
  std::string text;
};

// DeletePrefix has failed, but it has deleted some keys or may still do so. It can be repeated.
struct PartlyDeleted {
  uint64_t count = 0;  // at least this many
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
