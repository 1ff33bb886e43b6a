// The client library of Tidemark: reads and writes the keys of a cluster.
//
//   Client client({.endpoints = {"db1:7411", "db2:7411", "db3:7411"}}, Client::Route::kNearest);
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

#include "client/requests.h"

namespace tidemark::client {

// --- Connections ---

// Files in PEM format. Each new connection uses their latest usable contents.
struct Tls {
  std::string ca;                      // of the certificates that the nodes must show
  std::string certificate;             // this client's own; may be empty
  std::string key;                     // belongs to `certificate`
  std::string key_password_file = {};  // its first line decrypts `key`, if that is encrypted
};

struct Options {
  // HOST:PORT, or HOST for port 7411. IPv6 addresses are in brackets: [::1]:7411. A host name
  // stands for all its addresses, and is looked up again from time to time. Requests go to the
  // first endpoint that works, unless a different Client::Route is chosen.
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

struct LockOptions {
  // The lock expires this long after its holder has died. At least 100 ms. Choose several times as
  // long as an election takes.
  std::chrono::milliseconds ttl{10'000};
  // How long to wait while another holds the lock. Zero tries once; nullopt waits for ever.
  std::optional<std::chrono::milliseconds> max_wait = {};
  // Is called once, in the lock's own thread, if the lock may have been lost before its release.
  // It must not release the lock.
  std::function<void(const std::string& why)> on_lost = {};
};

// Follows or ends the wait for a lock. Both functions are called in the thread that waits.
struct LockWait {
  // Is told, as text for people, why the lock cannot be acquired yet.
  std::function<void(const std::string& why)> on_blocked = {};
  // Is polled. If it returns true, Lock finishes a write that is under way, and fails with
  // kCancelled.
  std::function<bool()> is_cancelled = {};
};

// For Session::StaleIfError: any age will do, also an unknown one.
inline constexpr std::chrono::milliseconds kAnyAge = std::chrono::milliseconds::max();

class ClientImpl;
class HeldLock;
class LockHolder;
class Scanner;
class SessionState;
class StaleReads;
class Watcher;
using LockResult = std::variant<HeldLock, Failure>;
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

  // These wait as Call does. They are no overloads of it, because those would make a call such as
  // Call({.key = "x"}) ambiguous.
  BatchReadResult GetMany(const BatchRead& request, std::chrono::milliseconds timeout = {});
  // Adds to an integer; a missing key counts as 0. The key gets `ttl` only if it has no lifetime.
  IncrementResult Increment(Json key, int64_t by = 1,
                            std::optional<std::chrono::milliseconds> ttl = {},
                            std::chrono::milliseconds timeout = {});
  // Deletes a key and returns its value. Of several callers, exactly one gets it.
  TakeResult Take(Json key, std::chrono::milliseconds timeout = {});

  // These take several calls, and wait as Call does. `timeout` is that of each call.
  //
  // Goes through all pages of a scan.
  Scanner Pages(Scan request, std::chrono::milliseconds timeout = {});
  // Counts the keys of all pages.
  CountResult Count(Scan request, std::chrono::milliseconds timeout = {});
  // Follows the changes since `request.since`, or those that are made after this has returned.
  WatchResult Watch(Changes request, std::chrono::milliseconds timeout = {});
  // Reads a key, and writes what `function` makes of its value if the key has not changed
  // meanwhile. Otherwise it begins again, until `timeout` has passed. The function gets nullopt for
  // a missing key, and returns nullopt to write nothing. Without `ttl`, the key keeps what remains
  // of its lifetime.
  UpdateResult Update(const Json& key,
                      const std::function<std::optional<Json>(std::optional<Json>)>& function,
                      std::optional<std::chrono::milliseconds> ttl = {},
                      std::chrono::milliseconds timeout = {});
  // Deletes the keys with this prefix, which must not be empty. It goes page by page, so it is not
  // atomic.
  DeletePrefixResult DeletePrefix(const std::string& prefix,
                                  std::chrono::milliseconds timeout = {});
  // Waits until it has the lock, which is the key `name`. This session then sees all that earlier
  // holders have written. After LockOptions::max_wait, the Failure has the reason "lock_held" if
  // another holds the lock, and is kUnavailable if no node can tell.
  LockResult Lock(std::string name, LockOptions options = {});
  LockResult Lock(std::string name, LockOptions options, LockWait wait);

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
  void StartGetMany(const BatchRead& request, std::function<void(BatchReadResult)> done,
                    std::chrono::milliseconds timeout = {});

  // Returns the same session, but its reads and scans with a max_staleness above zero accept data
  // up to `max_age` old while the cluster has no majority. They still show all that the session has
  // seen.
  Session StaleIfError(std::chrono::milliseconds max_age) const;
  // For what StaleIfError has returned, and its copies: the greatest age of the stale answers so
  // far, or kAnyAge if one had an unknown age. nullopt if all answers were fresh.
  std::optional<std::chrono::milliseconds> stale_age() const;

  // What the session has seen, as one word: "9f3a1c20:12:2:5be1c09a", or a longer one after calls
  // that overlapped a change of the leader. Another process can continue from there, see
  // Client::ContinueSession. Empty before the first reply.
  std::string token() const;

 private:
  friend class Client;
  friend class LockHolder;
  friend class Watcher;
  Session(ClientImpl* client, std::shared_ptr<SessionState> state);

  ClientImpl* client_;
  std::shared_ptr<SessionState> state_;
  std::shared_ptr<StaleReads> stale_;  // null without StaleIfError
};

// A lock that a thread of its own renews until it is released. It must not outlive its Client.
class HeldLock {
 public:
  HeldLock(HeldLock&& other) noexcept;
  HeldLock& operator=(HeldLock&& other) noexcept;
  ~HeldLock();  // releases the lock

  // Greater than that of every earlier holder. A renewal does not change it.
  uint64_t fencing_token() const;
  // Whether another may have the lock by now. Once it is true, it stays so; also after Release.
  bool lost() const;
  // Deletes the key, or else it expires. Returns why the lock may have been lost before; empty if
  // it was held until now. Only for one thread at a time.
  std::string Release();

 private:
  friend class Session;
  explicit HeldLock(std::unique_ptr<LockHolder> holder);

  std::unique_ptr<LockHolder> holder_;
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
  // Waits for the next changes. The result is empty only if Changes::max_wait has passed.
  // A Failure does not move the watcher's position, so call Next again after kUnavailable.
  // The reason "compacted" means that the nodes no longer have the changes, so scan again. Before
  // Next reports that reason, it waits up to one timeout for endpoints that have not answered.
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
  // How the client chooses among its endpoints.
  enum class Route {
    kOrdered,  // the first one that works; it returns to an earlier one when that is ready again
    kNearest,  // one of those that are ready and answer fastest
  };
  struct RouteInUse {
    std::string endpoint;  // as written in Options::endpoints
    std::string reason;    // why the client went there: one of the words in docs/regions.md
  };

  // Connects when the first call needs it. If the options are wrong, each call fails and says why.
  explicit Client(Options options);
  // Takes the access token from a file unless `options` has one, and reads that file again whenever
  // a node refuses the token.
  Client(Options options, const std::string& token_file);
  Client(Options options, Route route);
  Client(Options options, const std::string& token_file, Route route);
  // Takes its options from the variables that the command line reads, such as TIDEMARK_CONNECT.
  // Without that one, it connects to `tidemark-node serve --dev` on this machine.
  Client();
  // Ends calls in progress as if their time was over. Sessions must not be used any more, except by
  // callbacks that start further calls: these fail, and are waited for, too. What is started when
  // such a failure is told is ignored: it gets no result. Must not be called from a callback.
  ~Client();
  Client(Client&) = delete;  // with const, Client({}) would be ambiguous
  Client& operator=(const Client&) = delete;

  Session NewSession();
  // Continues another session from its token(). Returns nullopt if `token` is malformed.
  std::optional<Session> ContinueSession(std::string_view token);

  // Where calls go first.
  RouteInUse route() const;
  // From now on, `on_change` is called whenever the client switches to another endpoint. It runs in
  // the client's own thread, and must not block.
  void OnRouteChange(std::function<void(const RouteInUse&)> on_change);
  // From now on, warnings go to `on_warning` instead of stderr. The client warns if an endpoint
  // belongs to another cluster. `on_warning` runs in the client's own thread, and must not block.
  void OnWarning(std::function<void(const std::string&)> on_warning);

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
