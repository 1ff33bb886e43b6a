// The clients of a run: what each remembers, what they asked, and the history for the checkers.
#ifndef TIDEMARK_HARNESS_RUN_CLIENTS_H_
#define TIDEMARK_HARNESS_RUN_CLIENTS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/json/json.h"
#include "harness/check/history.h"
#include "harness/run/testbed.h"

namespace tidemark::run {

// Maelstrom's error codes.
constexpr int64_t kNotSupported = 10;
constexpr int64_t kMalformed = 12;
constexpr int64_t kKeyDoesNotExist = 20;
constexpr int64_t kPreconditionFailed = 22;

struct Request {
  check::Function function = check::Function::kRead;  // read, ryw_read, write or cas
  json::Json key;
  json::Json value;  // of a write, or the new one of a cas
  json::Json from;
  bool prefer_follower = true;
};

// A request and what came of it.
struct Call {
  check::Function function = check::Function::kRead;
  std::string client;
  std::string node;
  json::Json request;
  std::optional<json::Json> reply;
  Time invoked;
  Time ended = Time::Never();
  bool found = false;                // a read has found a value
  bool ok = false;                   // acknowledged, or a read that found no such key
  bool served = false;               // ok, or a cas that found another value or none
  const Call* index_from = nullptr;  // the write whose commit_index a ryw_read carries

  // Returns the member of the reply if it is an integer.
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
  const Call* index_from = nullptr;
  std::optional<size_t> open;  // the number of its call
  Time deadline;
  Then then;
};

class Clients {
 public:
  explicit Clients(Testbed* bed);
  ~Clients();

  Client* Add();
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
  void End(Client* client, const Reply* reply);
  void TakeAnswer(Client* client, Call* call, check::Operation* op);

  Testbed& bed_;
  std::deque<Client> clients_;
  std::deque<Call> calls_;
  check::History history_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_CLIENTS_H_
