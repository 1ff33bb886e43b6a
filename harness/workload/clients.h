// A run's clients: their session state, their requests, and the resulting history for the checkers.
#ifndef TIDEMARK_HARNESS_WORKLOAD_CLIENTS_H_
#define TIDEMARK_HARNESS_WORKLOAD_CLIENTS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/json/json.h"
#include "harness/check/history.h"
#include "harness/workload/transport.h"
#include "harness/workload/workload.h"

namespace tidemark::workload {

// Maelstrom's error codes.
constexpr int64_t kErrorNotSupported = 10;
constexpr int64_t kErrorMalformed = 12;
constexpr int64_t kErrorKeyDoesNotExist = 20;
constexpr int64_t kErrorPreconditionFailed = 22;

// Returns whether the error code guarantees that the request had no effect.
bool IsDefiniteError(std::optional<int64_t> code);

// A client's request and its outcome.
struct Call {
  check::Function function = check::Function::kRead;
  std::string client;
  std::string node;
  std::string leader;         // the leader when the request was sent; empty if unknown
  std::string replying_node;  // the node that replied, which may differ from `node`
  json::Json request;
  std::optional<json::Json> reply;
  Time invoked_at;
  Time ended_at = Time::Never();
  bool found_value = false;  // a read has found a value
  bool succeeded = false;    // acknowledged, or a read that found no such key
  bool was_served = false;   // `succeeded` is true, or a cas found a different value or no key
  // For a ryw_read: the write call whose commit_index it sends.
  std::optional<size_t> index_source_call;
  // The first duplicate reply that differs, or else the first duplicate. Not set if the client
  // reused the request's msg_id.
  std::optional<Reply> second_reply;
  bool second_reply_differs = false;  // from the first reply, in its type, code or value

  bool is_pending() const { return ended_at == Time::Never(); }
  bool IsRead() const;
  const json::Json& key() const { return *request.Find("key"); }
  // Returns whether the reply suggests that the leader, or a node other than `node`, served the
  // request. The class PeerTraffic checks this against the messages.
  bool SuggestsRedirect() const;
  // Returns the reply's field `member` if it is a string; otherwise "".
  std::string ReplyString(const char* member) const;
  // Returns the reply's field `member` if it is an integer after cluster::NormalizeReply.
  std::optional<int64_t> ReplyInteger(const char* member) const;
  std::optional<int64_t> ErrorCode() const;
};

using CallCallback = std::function<void(const Call&)>;

// A client's session state. A client has at most one request in flight.
struct Client {
  std::string name;
  uint64_t session_id = 0;
  std::optional<json::Json> session_token;  // nullopt if the client sends none
  int64_t last_write_index = 0;             // the largest commit_index received for a write
  std::optional<size_t> index_source_call;
  std::optional<size_t> pending_call;  // the index in calls() of the request in flight
  Time deadline;
  CallCallback on_done;
};

class Clients {
 public:
  explicit Clients(Transport* transport);
  ~Clients();

  Client* AddClient() { return GetOrCreate(transport_.NewClientName()); }
  // Returns the client with this name, creating it if needed.
  Client* GetOrCreate(const std::string& name);
  // Reserves msg_ids up to `max_msg_id` for requests that choose their own; generated ids start
  // above it.
  void ReserveMsgIds(int64_t max_msg_id) { last_msg_id_ = max_msg_id; }
  // Sets the current leader, which later requests record in Call::leader.
  void set_leader(std::string leader) { leader_ = std::move(leader); }
  // Sends `request`, abandoning the client's previous request if it is still in flight. Calls
  // `on_done` on the reply or the timeout.
  const Call& SendRequest(Client* client, const std::string& node, const Request& request,
                          Duration timeout, CallCallback on_done = nullptr);
  // Handles a reply, and returns the call that it completes; null if no call is waiting for it.
  const Call* OnReply(const Reply& reply);
  // Abandons the requests that have timed out.
  void ProcessTimeouts();
  Time NextDeadline() const;
  // Abandons all requests in flight, without running their callbacks.
  void AbandonPending();
  bool IsIdle() const { return NextDeadline() == Time::Never(); }

  // Returns all calls. Call i is operation i of history(), where times are in microseconds and a
  // pending call is indeterminate.
  const std::deque<Call>& calls() const { return calls_; }
  const check::History& history() const { return history_; }

 private:
  struct SentRequest {
    size_t call_index = 0;  // the index of the latest call with this msg_id
    bool is_msg_id_reused = false;
    // Set even if the first reply came too late.
    std::optional<std::string> first_reply_summary = {};
  };

  void CompleteCall(Client* client, const Reply* reply);
  void ApplyReply(Client* client, size_t call_index);
  void RecordFollowerIndex(const Call& call, check::Operation* op);
  bool MayHoldEmptyString(check::TextId key) const;

  Transport& transport_;
  std::deque<Client> clients_;
  std::map<std::string, size_t> index_by_name_;  // indexes into `clients_`
  std::set<std::pair<Time, size_t>> deadlines_;  // (deadline, client index) for each pending call
  std::map<std::pair<std::string, int64_t>, SentRequest> sent_requests_;  // by client and msg_id
  std::deque<Call> calls_;
  check::History history_;
  std::multimap<check::TextId, size_t> empty_string_writes_;  // the calls that write ""
  int64_t last_msg_id_ = 0;
  std::string leader_;
  // Whether a reported log index of 0 means "unset". True once a node has returned a value together
  // with index 0.
  bool zero_means_unset_ = false;
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_CLIENTS_H_
