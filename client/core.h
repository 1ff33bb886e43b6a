// All calls of a client that are in progress. Gives writes their ids and requests their tokens, and
// sends requests to endpoints until they are decided. Does no I/O and has no clock: the caller
// reports events, and carries out what TakeOutput returns.
#ifndef TIDEMARK_CLIENT_CORE_H_
#define TIDEMARK_CLIENT_CORE_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "client/attempts.h"
#include "client/client.h"
#include "client/session_state.h"
#include "client/token.h"
#include "client/token_validation.h"
#include "client/writer.h"
#include "common/base/time.h"
#include "common/json/json.h"

namespace tidemark::client {

class Routing;

// --- Events. Endpoints are numbered from 0. ---

// Probes have a connection of their own, so that they do not measure the client's own queue. In
// events and in ClientCore::Output, its number stands in place of the endpoint's.
inline constexpr size_t kFirstProbeLink = size_t{1} << 30;
inline size_t ProbeLinkOf(size_t endpoint) { return kFirstProbeLink + endpoint; }
inline bool IsProbeLink(size_t link) { return link >= kFirstProbeLink; }
inline size_t EndpointOf(size_t link) { return link % kFirstProbeLink; }

enum class LinkState { kDisconnected, kConnecting, kConnected, kDisconnecting };

struct Connected {
  size_t endpoint = 0;
  bool has_new_token = false;  // a new access token was read from the token file
};
// The connection has ended, or could not be established. Comes once for each Output::to_connect.
struct Disconnected {
  size_t endpoint = 0;
  std::string detail;   // Problem::detail
  bool denied = false;  // the endpoint does not let this client in
  bool has_new_token = false;
};
struct LineReceived {
  size_t endpoint = 0;
  std::string line;  // without its newline
  // If set, this is read in place of the line's body. The prompt sets it for plain nodes.
  std::optional<json::Json> normalized = {};
};
// A host has turned out to have several addresses, or other ones. `endpoint` stands for one of them
// from now on. It is a known endpoint, or has the next number.
struct Found {
  size_t endpoint = 0;
  std::string name;  // for EndpointWords
  size_t rank = 0;   // the host's position in the client's endpoint list
};
// The host name no longer resolves to this endpoint's address.
struct Lost {
  size_t endpoint = 0;
};
using Event = std::variant<Connected, Disconnected, LineReceived, Found, Lost>;

// --- Calls ---

// The level that has brought batch reads, stale_if_error_ms, and the operations of transactions
// that add, delete and set lifetimes.
inline constexpr uint32_t kBatchLevel = 3;

struct Call {
  std::string body;  // of the request, as request_text.h writes it
  AttemptsPlan plan;
  bool is_write = false;  // it gets an id, and takes effect once however often it is sent
  std::optional<WriteId> settles = {};  // the outcome of this write is known if the call succeeds
  // The request sees all that this session has seen when the call starts, or is refused. The
  // session takes in the reply before the call ends, and must live until then.
  SessionState* session = nullptr;
  bool shows_token = true;   // false: the session only takes in the reply
  std::string problem = {};  // why no message can say this request; then it ends at once
  // The request goes only to nodes that have said that they know this level. Others would ignore a
  // part of it, such as the condition of a write.
  uint32_t level = 0;
  // How long nodes are asked to wait, all together: each gets what is left as `max_wait_ms`. This
  // time is added to that of the plan.
  Duration wait = {};
  // The message has as few bytes and levels as possible: nothing but `msg_id` is added to `body`,
  // without white space, and over TCP there is no envelope. REQUIRES: no write's id, no session.
  bool compact = false;
  // It is a read or a scan with a max_staleness above zero. Only such a request gets
  // `stale_if_error`, and only at nodes that know it. The others give fresh answers.
  bool is_bounded = false;
  std::optional<std::chrono::milliseconds> stale_if_error = {};
  // The operations that a txn_ok repeats may be left out, which saves parsing them.
  bool ignores_operations = false;
  bool only_releases = false;  // see ReleaseCall
  // It is a read that a node serves by itself if it has what the session needs.
  bool is_token_read = false;
  bool awaits_history = false;  // the plan's timeout is also its history_timeout
  // Routed writes always wait until the router has chosen a cluster. If this is true, a routed call
  // waits for that choice even if it is not a write.
  bool awaits_cluster = false;
  // If a write needs a client id, this endpoint of the plan is asked for the id first. The write
  // itself keeps the plan's order.
  std::optional<size_t> opens_at = {};
};
struct CallResult {
  uint64_t call = 0;
  AttemptsResult attempts;
  // The id of a write. nullopt if it was not sent, because the cluster gave the client no id to
  // write with; then `attempts` are those to get one.
  std::optional<WriteId> write;
  // The request was not sent, because no node has accepted the session's tokens; `attempts` are
  // those to have them judged.
  bool validation = false;
  std::string problem = {};  // that of the call
  std::string once = {};     // the value of this member in the request of `write`
};
// A reply about a write whose call had ended with an unknown outcome.
struct LateReply {
  uint64_t call = 0;
  WriteId write;
  Reply reply;
  Duration took;
};

class ClientCore {
 public:
  struct Message {
    size_t endpoint = 0;
    std::string body;
  };
  struct Output {
    std::vector<size_t> to_disconnect;
    std::vector<size_t> to_connect;
    std::vector<Message> messages;
    std::vector<CallResult> results;
    std::vector<LateReply> late_replies;
    bool empty() const;
  };

  // With `accepts_restored`, sessions go on in a cluster that was restored from a backup of theirs.
  explicit ClientCore(size_t endpoints, bool accepts_restored = false);
  ~ClientCore();

  // Allows plans that are routed. `seed` must differ from process to process.
  void UseRouting(Client::Route route, uint64_t seed);
  // Null without UseRouting.
  const Routing* routing() const { return routing_.get(); }
  Routing* routing() { return routing_.get(); }

  // There is one more endpoint from now on, with the next number. With routing, only a Found event
  // may add one.
  void AddEndpoint() { endpoints_.emplace_back(); }
  // Returns the number of the call, which its result will have.
  uint64_t Start(Call call, Time now);
  // Ends a call now. Does nothing if it has ended already.
  void Cancel(uint64_t call, Time now);
  void Handle(const Event& event, Time now);
  // Must be called at NextTime().
  void OnTime(Time now);
  Time NextTime() const;
  // Returns what is to be done, in this order, since the last call. To be called after each of the
  // functions above.
  Output TakeOutput() { return std::exchange(output_, {}); }

  // The endpoints that a call in progress is waiting for.
  std::vector<size_t> AwaitedBy(uint64_t call) const;
  bool has_client_id() const { return writer_.is_open(); }
  bool CanReleaseValues() const { return writer_.CanReleaseValues(); }
  // See Writer::Find.
  std::optional<WriteId> FindWrite(uint64_t writer, uint64_t seq) const {
    return writer_.Find(writer, seq);
  }

 private:
  enum class Stage {
    kAwaitsRoute,     // the first probes are under way
    kJudges,          // the session has several tokens, and a request takes one
    kAwaitsClientId,  // another call is getting one
    kGetsClientId,
    kSends,
  };
  struct Running {
    uint64_t number = 0;
    Call call;
    Time begun_at;
    Stage stage = Stage::kSends;
    std::optional<Attempts> attempts = {};
    std::optional<TokenValidation> validation = {};
    std::optional<Token> token = {};  // goes with the request
    std::optional<WriteId> write = {};
    std::string once = {};  // of `write`; the same in each attempt, whatever the client id is then
    bool has_new_client_id = false;  // the first client id had been forgotten
    std::vector<uint64_t> requests = {};
    Time due = {};
  };
  struct Request {
    uint64_t call = 0;
    size_t endpoint = 0;
    Time asked_at;
    bool sent = false;
    std::optional<WriteId> unsettled = {};  // its call has ended
  };
  struct Endpoint {
    LinkState state = LinkState::kDisconnected;
    std::set<uint64_t> requests = {};  // not answered; not sent before there is a connection
    std::string complaint = {};        // what it said that answers no request
    // On this connection; the next one may lead to another release.
    std::optional<uint32_t> knows_level = {};
    std::set<uint64_t> held = {};  // requests that wait until that is known
    uint64_t asks_level = 0;       // the number of the `status` that is to tell it
    ClusterId cluster = {};        // the cluster id in the node's reply to `status`
    std::string node = {};
    Time used_at = {};
    // A call has failed on this connection, so the client closes the connection once no request is
    // using it. Behind a load balancer, a new connection may reach a healthier node.
    bool has_failed = false;
    // The client is closing this idle connection. New requests wait for the next connection.
    bool is_closing = false;
  };
  // A write whose call has ended with an unknown outcome.
  struct UnsettledWrite {
    uint64_t call = 0;
    Time begun_at;
    int sent = 0;                 // number of copies
    std::set<uint64_t> requests;  // may still be answered
  };

  void Route(Running* call, Time now);
  void ContinueRouted(Time now);
  void NoteEnd(const Running& call, Time now);
  void CloseIdleConnections(Time now);
  bool KeepsToCluster(const Running& call, size_t endpoint) const;
  bool IsForeign(const Running& call, size_t endpoint) const;
  bool MustIdentify(const Running& call, size_t endpoint, Time now) const;

  void Launch(Running* call, Time now);
  void Connect(size_t endpoint);
  void Judge(Running* call, Time now);
  void TakeJudgement(Running* call, AttemptsResult result, Time now);
  void Begin(Running* call, Time now);
  void BeginWrite(Running* call, Time now);
  void BeginAttempts(Running* call, bool is_write, Time now);
  void Advance(Running* call, Time now);
  void Ask(Running* call, size_t endpoint, Time now);
  void Send(uint64_t number, Time now);
  void Hold(uint64_t number, size_t endpoint);
  void AskStatus(size_t endpoint);
  void TakeLevel(const Reply& reply, Time now);
  Running* TakeCallOf(uint64_t request);
  void AppendMembers(const Running& call, const Endpoint& to, Time now, std::string* body) const;
  void EndAttempts(Running* call, Time now, bool cancelled);
  void TakeClientId(Running* call, AttemptsResult result, Time now);
  void Finish(Running* call, AttemptsResult result, Time now);
  void FinishWithoutClientId(Running* call, Time now, bool cancelled);
  void ContinueWrites(Time now);
  void Schedule(Running* call, Time due);

  void On(const Connected& event, Time now);
  void On(const Disconnected& event, Time now);
  void On(const LineReceived& event, Time now);
  void On(const Found& event, Time now);
  void On(const Lost& event, Time now);
  std::optional<std::string> WithoutOperations(std::string_view line) const;
  void DisconnectStranger(const LineReceived& event);
  void TakeLateReply(const WriteId& id, Reply reply, Time now);
  void ForgetRequest(uint64_t number);
  void ForgetRequests(Running* call);
  void ForgetRequestsOf(const WriteId& unsettled);
  void LeaveUnsettled(const Running& call, int sent);
  void Settle(const WriteId& id);

  bool accepts_restored_;
  std::vector<Endpoint> endpoints_;
  std::unique_ptr<Routing> routing_;
  std::set<uint64_t> await_route_;
  Time closes_idle_at_;
  Writer writer_;
  std::map<uint64_t, Running> calls_;
  std::set<std::pair<Time, uint64_t>> schedule_;
  std::optional<uint64_t> gets_client_id_;  // the call that does
  std::set<uint64_t> await_client_id_;
  std::map<uint64_t, Request> requests_;  // not answered
  std::map<WriteId, UnsettledWrite> unsettled_;
  uint64_t last_call_ = 0;
  uint64_t last_request_ = 0;
  Output output_;
};

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_CORE_H_
