// The client library of Tidemark: reads and writes the keys of a cluster.
//
//   Client client({.endpoints = {"db1:7411", "db2:7411", "db3:7411"}});
//   Session session = client.NewSession();
//   WriteResult written = session.Call(Write{"x", "new"});
//   ReadResult x = session.Call(RywRead{"x"});  // "new", or what was written after it
//
// docs/protocol.md says what each request does. If an endpoint fails, the client goes on with the
// next one. All functions may be called by several threads at once, unless they say otherwise.
#ifndef TIDEMARK_CLIENT_CLIENT_H_
#define TIDEMARK_CLIENT_CLIENT_H_

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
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

  // The JSON text, without white space and with the keys of objects sorted.
  const std::string& text() const { return text_; }
  // Return nullopt if the value is no string of UTF-8, or no integer of 64 bits.
  std::optional<std::string> AsString() const;
  std::optional<int64_t> AsInteger() const;

  bool operator==(const Json&) const = default;

 private:
  std::string text_ = "null";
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
  // "r" (read), "w" (write), "append", or "if_index": the condition that `value` is the key's
  // mod_index before the transaction.
  std::string f;
  Json key;
  Json value;  // ignored if `f` is "r"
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
  std::optional<Json> value;  // nullopt for Scan::keys_only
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

using WriteResult = std::variant<WriteOk, Failure, Unsettled>;
using ReadResult = std::variant<ReadOk, Failure>;
using FateResult = std::variant<FateOk, Failure>;
using MembersResult = std::variant<MembersOk, Failure>;
using TransferResult = std::variant<TransferOk, Failure>;
using ScanResult = std::variant<ScanOk, Failure>;
using CountResult = std::variant<CountOk, Failure>;
using ChangesResult = std::variant<ChangesOk, Failure>;

// Returns the text of a Failure or an Unsettled; empty if the call has succeeded.
template <typename... Results>
std::string ErrorText(const std::variant<Results...>& result) {
  return std::visit(
      [](const auto& one) {
        if constexpr (requires { one.text; }) return one.text;
        return std::string();
      },
      result);
}

// --- Connections ---

// Files in PEM format. Each new connection uses their latest usable contents.
struct Tls {
  std::string ca;                      // of the certificates that the nodes must show
  std::string certificate;             // this client's own; may be empty
  std::string key;                     // belongs to `certificate`
  std::string key_password_file = {};  // its first line decrypts `key`, if that is encrypted
};

struct Options {
  // HOST:PORT or HOST, which means port 7411. IPv6 addresses are in brackets: [::1]:7411. Requests
  // go to the first endpoint; if it fails, to the next one, and so on.
  std::vector<std::string> endpoints;
  std::optional<Tls> tls = {};
  std::string token = {};  // ID.SECRET, if the nodes ask for one
  // How long a call may take if it does not say. A node gives up after 10 s by default.
  std::chrono::milliseconds timeout{12'000};
  // Limits for the memory that calls in progress may use. Further calls fail at once.
  size_t max_calls = 10'000;
  size_t max_request_bytes = size_t{64} << 20;  // of all requests together
  size_t max_reply_bytes = size_t{16} << 20;    // of one reply
};

class ClientImpl;
class Scanner;
class SessionState;
class Watcher;
using WatchResult = std::variant<Watcher, Failure>;

// Remembers what it has seen, and never sees anything older. Copies are the same session.
class Session {
 public:
  // Waits for the result, at most for `timeout`, or Options::timeout if that is zero. Must not be
  // called from a callback of Start.
  WriteResult Call(WriteRequest request, std::chrono::milliseconds timeout = {});
  ReadResult Call(ReadRequest request, std::chrono::milliseconds timeout = {});
  FateResult Call(Fate request, std::chrono::milliseconds timeout = {});
  MembersResult Call(ListMembers request, std::chrono::milliseconds timeout = {});
  TransferResult Call(TransferLeader request, std::chrono::milliseconds timeout = {});
  ScanResult Call(const Scan& request, std::chrono::milliseconds timeout = {});
  ChangesResult Call(const Changes& request, std::chrono::milliseconds timeout = {});

  // These take several calls, and wait as Call does. `timeout` is that of each call.
  //
  // Goes through all pages of a scan.
  Scanner Pages(Scan request, std::chrono::milliseconds timeout = {});
  // Counts the keys of all pages.
  CountResult Count(Scan request, std::chrono::milliseconds timeout = {});
  // Follows the changes since `request.since`, or those that are made after this has returned.
  WatchResult Watch(Changes request, std::chrono::milliseconds timeout = {});

  // Work like Call, but return at once. `done` is called with the result, exactly once, in the
  // client's own thread; it must not block, and may start further calls.
  void Start(WriteRequest request, std::function<void(WriteResult)> done,
             std::chrono::milliseconds timeout = {});
  void Start(ReadRequest request, std::function<void(ReadResult)> done,
             std::chrono::milliseconds timeout = {});
  void Start(Fate request, std::function<void(FateResult)> done,
             std::chrono::milliseconds timeout = {});
  void Start(ListMembers request, std::function<void(MembersResult)> done,
             std::chrono::milliseconds timeout = {});
  void Start(TransferLeader request, std::function<void(TransferResult)> done,
             std::chrono::milliseconds timeout = {});
  void Start(const Scan& request, std::function<void(ScanResult)> done,
             std::chrono::milliseconds timeout = {});
  void Start(const Changes& request, std::function<void(ChangesResult)> done,
             std::chrono::milliseconds timeout = {});

  // What the session has seen, as one word: "9f3a1c20:12:2:5be1c09a", or a longer one after calls
  // that overlapped a change of the leader. Another process can continue from there, see
  // Client::ContinueSession. Empty before the first reply.
  std::string token() const;

 private:
  friend class Client;
  Session(ClientImpl* client, std::shared_ptr<SessionState> state);

  ClientImpl* client_;
  std::shared_ptr<SessionState> state_;
};

// The pages of a scan. No page shows an older state than the one before. For one thread at a time.
class Scanner {
 public:
  bool done() const { return done_; }
  // After a Failure, it asks for the same page again. REQUIRES: !done().
  ScanResult Next();
  // The position of the first page. The changes since then bring a copy of all pages up to date.
  const std::string& since() const { return since_; }

 private:
  friend class Session;
  Scanner(Session session, Scan request, std::chrono::milliseconds timeout);

  Session session_;
  Scan request_;
  std::chrono::milliseconds timeout_;
  std::string since_;
  bool done_ = false;
};

// Gets each change once, in the order of the log, from whichever node answers. It leaves a node
// that hangs or is cut off. For one thread at a time.
class Watcher {
 public:
  // Waits for the next changes. There are none only if Changes::max_wait is over. After a Failure
  // it goes on where it was, which helps if that is kUnavailable. If the reason is "compacted", the
  // changes are no longer known: scan again.
  ChangesResult Next();
  // The position after the last result, from which another watcher can go on.
  const std::string& since() const { return request_.since; }

 private:
  friend class Session;
  Watcher(Session session, Changes request, std::chrono::milliseconds timeout);
  ChangesResult Poll(std::chrono::milliseconds wait);

  Session session_;
  Changes request_;
  std::chrono::milliseconds timeout_;
};

class Client {
 public:
  // Connects when the first call needs it. If the options are wrong, each call fails and says why.
  explicit Client(Options options);
  // Ends calls in progress as if their time was over. Sessions must not be used any more, except by
  // callbacks that start further calls: these fail, and are waited for, too. What is started when
  // such a failure is told is ignored: it gets no result. Must not be called from a callback.
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  Session NewSession();
  // Continues another session from its token(). Returns nullopt if `token` is malformed.
  std::optional<Session> ContinueSession(std::string_view token);

 private:
  std::unique_ptr<ClientImpl> impl_;
};

// --- Structured bindings ---

// The members that a structured binding names: `auto [key, value] = write`. Further members do not
// count, so that programs still compile when a struct gains one.
constexpr auto BoundMembers(std::type_identity<Write>) {
  return std::tuple(&Write::key, &Write::value);
}
constexpr auto BoundMembers(std::type_identity<Delete>) { return std::tuple(&Delete::key); }
constexpr auto BoundMembers(std::type_identity<Read>) { return std::tuple(&Read::key); }
constexpr auto BoundMembers(std::type_identity<RywRead>) {
  return std::tuple(&RywRead::key, &RywRead::prefer_follower, &RywRead::max_wait, &RywRead::explain,
                    &RywRead::index);
}
constexpr auto BoundMembers(std::type_identity<ReadOk>) {
  return std::tuple(&ReadOk::value, &ReadOk::served_by, &ReadOk::explanation);
}
constexpr auto BoundMembers(std::type_identity<Failure>) {
  return std::tuple(&Failure::kind, &Failure::text);
}
constexpr auto BoundMembers(std::type_identity<Tls>) {
  return std::tuple(&Tls::ca, &Tls::certificate, &Tls::key);
}

template <typename Struct>
concept Bound = requires {
  client::BoundMembers(std::type_identity<Struct>());
};

template <size_t kIndex, typename Reference, Bound Struct = std::remove_cvref_t<Reference>>
constexpr auto&& get(Reference&& whole) {
  return std::forward<Reference>(whole).*
         std::get<kIndex>(BoundMembers(std::type_identity<Struct>()));
}

}  // namespace tidemark::client

template <tidemark::client::Bound Struct>
struct std::tuple_size<Struct>
    : std::tuple_size<decltype(tidemark::client::BoundMembers(std::type_identity<Struct>()))> {};
template <size_t kIndex, tidemark::client::Bound Struct>
struct std::tuple_element<kIndex, Struct>
    : std::remove_reference<decltype(tidemark::client::get<kIndex>(std::declval<Struct&>()))> {};

#endif  // TIDEMARK_CLIENT_CLIENT_H_
