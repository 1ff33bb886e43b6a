// A pool of test clients, and the requests that the workload sends through them.
#ifndef TIDEMARK_HARNESS_RUN_CLIENT_POOL_H_
#define TIDEMARK_HARNESS_RUN_CLIENT_POOL_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "common/base/random.h"
#include "harness/run/nemesis.h"
#include "harness/workload/trial.h"

namespace tidemark::run {

using workload::Call;
using workload::Client;
using workload::Then;
using workload::Trial;

// The protocol features that the node under test was found to support.
struct Dialect {
  bool strings = true;     // keys and values are strings; otherwise integers, as in lin-kv
  bool try_tokens = true;  // false if a request with `session` made the node fail
  bool has_tokens = false;
  bool serves_missing_keys = true;     // false if no node served a read of a missing key
  std::optional<bool> stores_numbers;  // beside strings; unset until it has been tried
};

// Returns a random base for key numbers. It does not depend on the seed, because a new cluster may
// find an earlier cluster's data, and must then use different keys.
int64_t FirstKey();

// A node that applies each request once remembers its clients' msg_ids, or the highest of each
// client. A scenario has fixed names for its clients. So if it may find an earlier cluster's
// data, it must use msg_ids above this number.
int64_t LastUsedMsgId();
// Keeps LastUsedMsgId above the msg_ids of a scenario that has ended.
void NoteUsedMsgIds(const workload::Result& result);

// Each client has a key that only that client writes, and each random write has a new value. So a
// read's value identifies the write that the read saw.
class ClientPool {
 public:
  static constexpr size_t kSize = 9;

  ClientPool(Trial* trial, const Options& options, const Dialect& dialect);
  ~ClientPool();

  Client& operator[](size_t who) { return *members_[who].client; }
  // Adds a client that sends no random requests, with a new key. Returns its number.
  size_t Add(Client* client);
  // Returns the clients' default request timeout.
  Duration timeout() const { return timeout_; }
  void AllowFor(Duration write_time);
  // Returns the node that last acknowledged a write of a client's own key; initially the first
  // node.
  const std::string& writer() const { return writer_; }

  // NewKey and NewValue each return a key or value that has not been used yet.
  json::Json NewKey();
  json::Json NewValue();
  // Returns a sample write for Probes, which finds the leader by writing. Keys derived from this
  // sample do not collide with the pool's.
  workload::Request ModelWrite();
  const Call& Cas(size_t who, const std::string& node, const json::Json& from,
                  const json::Json& to);
  // Makes client `who` read the key that belongs to client `whose`.
  const Call& Read(size_t who, size_t whose, const std::string& node, Duration timeout,
                   bool prefer_follower = true);
  // Tries the nodes in turn until one acknowledges a write, for about `limit` at most. Returns the
  // last attempt. Without `value`, each attempt writes a new one.
  const Call& WriteSomewhere(size_t who, Duration limit,
                             const std::optional<json::Json>& value = std::nullopt);
  // Like WriteSomewhere, but reads the client's own key.
  const Call& ReadSomewhere(size_t who, Duration limit);

  // Sends random requests to random nodes, until the time or the number of requests is used up.
  // `nemesis` may be null.
  void SendRandomRequests(Duration span, size_t max, Nemesis* nemesis);

 private:
  struct Member {
    Client* client = nullptr;
    json::Json key;
    bool write_failed = false;
    bool writes_next = true;
  };
  using Attempt = std::function<const Call&(const std::string& node, Duration timeout)>;

  std::string AnyNode();
  const Call& Write(size_t who, const std::string& node, const json::Json& value, Duration timeout,
                    Then then = nullptr);
  const Call& Somewhere(const Attempt& attempt, Duration limit);
  void AskRyw(size_t who);
  void AskLinKv(size_t who);

  Trial& trial_;
  const Options& options_;
  const bool strings_;
  Random random_;
  std::deque<Member> members_;  // the first kSize send the random requests
  Duration timeout_;
  std::string writer_;
  int64_t keys_;
  int64_t values_ = 0;
  // The key that all clients share in lin-kv.
  struct {
    json::Json key;
    json::Json value;  // the last acknowledged value
    int uses_left = 0;
  } hot_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_CLIENT_POOL_H_
