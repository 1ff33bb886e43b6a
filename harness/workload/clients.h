// The clients of a run: what each remembers, what they asked, and the history for the checkers.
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
constexpr int64_t kNotSupported = 10;
constexpr int64_t kMalformed = 12;
constexpr int64_t kKeyDoesNotExist = 20;
constexpr int64_t kPreconditionFailed = 22;

// Returns whether the error promises that nothing has happened.
bool IsDefinite(std::optional<int64_t> code);

// A request and what came of it.
struct Call {
  check::Function function = check::Function::kRead;
  std::string client;
  std::string node;
  std::string leader;   // when it was sent; empty if that is not known
  std::string replier;  // a node may let another one reply
  json::Json request;
  std::optional<json::Json> reply;
  Time invoked;
  Time ended = Time::Never();
  bool found = false;                // a read has found a value
  bool ok = false;                   // acknowledged, or a read that found no such key
  bool served = false;               // ok, or a cas that found another value or none
  std::optional<size_t> index_from;  // the write whose commit_index a ryw_read carries
  // The first reply that came after another one, unless the client has used its msg_id twice.
  std::optional<Reply> second_reply;

  bool open() const { return ended == Time::Never(); }
  bool IsRead() const;
  const json::Json& key() const { return *request.Find("key"); }
  // Returns whether the reply suggests that the leader, or another node than `node`, has served the
  // request. Traffic says whether the messages agree.
  bool Redirected() const;
  // Returns the member of the reply if it is a string, and otherwise an empty text.
  std::string Text(const char* member) const;
  // Returns the member of the reply if it means an integer (see cluster::NormalizeReply).
  std::optional<int64_t> Integer(const char* member) const;
  std::optional<int64_t> ErrorCode() const;
};

using Then = std::function<void(const Call&)>;

// Has one request at a time.
struct Client {
  std::string name;
  uint64_t session = 0;
  std::optional<json::Json> token;  // absent: it sends none
  int64_t index = 0;                // the largest commit_index that it has got
  std::optional<size_t> index_from;
  std::optional<size_t> open;  // the number of its call
  Time deadline;
  Then then;
};

class Clients {
 public:
  explicit Clients(Transport* transport);
  ~Clients();

  Client* Add() { return Named(transport_.NewClient()); }
  // Adds the client if it is new.
  Client* Named(const std::string& name);
  // Leaves the msg_ids up to this one to requests that name their own.
  void ReserveIds(int64_t last) { last_id_ = last; }
  // For Call::leader.
  void set_leader(std::string leader) { leader_ = std::move(leader); }
  // Gives up the client's open request, if it has one. `then` is called when this one ends, also
  // without an answer.
  const Call& Ask(Client* client, const std::string& node, const Request& request, Duration timeout,
                  Then then = nullptr);
  // Returns the call that the reply ends; null if its client has given up.
  const Call* Hear(const Reply& reply);
  // Gives up the requests that have timed out.
  void Expire();
  Time NextDeadline() const;
  // Gives up all requests, and calls no `then`.
  void GiveUp();
  bool Idle() const { return NextDeadline() == Time::Never(); }

  // Call i is operation i of the history, whose times are microseconds. An open call is
  // indeterminate there.
  const std::deque<Call>& calls() const { return calls_; }
  const check::History& history() const { return history_; }

 private:
  struct Asked {
    size_t call = 0;  // the latest with this msg_id
    bool repeated = false;
    bool answered = false;  // also after the client had given up
  };

  void End(Client* client, const Reply* reply);
  void TakeAnswer(Client* client, size_t number);
  void TakeFollowersIndex(const Call& call, check::Operation* op);

  Transport& transport_;
  std::deque<Client> clients_;
  std::map<std::string, size_t> places_;  // in `clients_`, by name
  std::set<std::pair<Time, size_t>>
      deadlines_;  // of the clients with an open call, and their places
  std::map<std::pair<std::string, int64_t>, Asked> asked_;  // by client and msg_id
  std::deque<Call> calls_;
  check::History history_;
  int64_t last_id_ = 0;
  std::string leader_;
  bool zero_is_no_index_ = false;  // a node has named the index 0 together with a value
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_CLIENTS_H_
