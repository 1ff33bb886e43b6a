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
using workload::CallCallback;
using workload::Client;
using workload::Trial;

// The protocol features that the node under test was found to support.
struct NodeFeatures {
  bool uses_strings = true;       // keys and values are strings; otherwise integers, as in lin-kv
  bool should_try_tokens = true;  // false if a request with `session` made the node fail
  bool has_tokens = false;
  bool serves_missing_keys = true;     // false if no node served a read of a missing key
  std::optional<bool> stores_numbers;  // beside strings; unset until it has been tried
};

// Returns a random base for key numbers. It does not depend on the seed, because a new cluster may
// find an earlier cluster's data, and must then use different keys.
int64_t NextKeyBase();

// A node that applies each request once remembers its clients' msg_ids, or the highest of each
// client. A scenario has fixed names for its clients. So if it may find an earlier cluster's
// data, it must use msg_ids above this number.
int64_t LastUsedMsgId();
// Keeps LastUsedMsgId above the msg_ids of a scenario that has ended.
void RecordUsedMsgIds(const workload::TrialResult& result);

// Each client has a key that only that client writes, and each random write has a new value. So a
// read's value identifies the write that the read saw.
class ClientPool {
 public:
  static constexpr size_t kRandomClientCount = 9;

  ClientPool(Trial* trial, const RunOptions& options, const NodeFeatures& features);
  ~ClientPool();

  Client& operator[](size_t client_index) { return *pooled_clients_[client_index].client; }
  // Adds a client that sends no random requests, with a new key. Returns its number.
  size_t AddClient(Client* client);
  // Returns the clients' default request timeout.
  Duration timeout() const { return timeout_; }
  void ExtendTimeoutFor(Duration write_time);
  // Returns the node that last acknowledged a write of a client's own key; initially the first
  // node.
  const std::string& last_writer_node() const { return last_writer_node_; }

  // NewKey and NewValue each return a key or value that has not been used yet.
  json::Json NewKey();
  json::Json NewValue();
  // Returns a sample write for Probes, which finds the leader by writing. Keys derived from this
  // sample do not collide with the pool's.
  workload::Request MakeWriteTemplate();
  const Call& SendCas(size_t client_index, const std::string& node, const json::Json& from,
                      const json::Json& to);
  // Makes client `client_index` read the key that belongs to client `key_owner`.
  const Call& SendRead(size_t client_index, size_t key_owner, const std::string& node,
                       Duration timeout, bool prefer_follower = true);
  // Tries the nodes in turn until one acknowledges a write, for about `time_limit` at most. Returns
  // the last attempt. Without `value`, each attempt writes a new one.
  const Call& WriteAtAnyNode(size_t client_index, Duration time_limit,
                             const std::optional<json::Json>& value = std::nullopt);
  // Like WriteAtAnyNode, but reads the client's own key.
  const Call& ReadAtAnyNode(size_t client_index, Duration time_limit);

  // Sends random requests to random nodes, until the time or the number of requests is used up.
  // `nemesis` may be null.
  void SendRandomRequests(Duration duration, size_t max_requests, Nemesis* nemesis);

 private:
  struct PooledClient {
    Client* client = nullptr;
    json::Json key;
    bool last_write_failed = false;
    bool is_write_next = true;
  };
  using AttemptFn = std::function<const Call&(const std::string& node, Duration timeout)>;

  std::string RandomNode();
  const Call& SendWrite(size_t client_index, const std::string& node, const json::Json& value,
                        Duration timeout, CallCallback on_done = nullptr);
  const Call& TryNodesInTurn(const AttemptFn& attempt, Duration time_limit);
  void SendRywRequests(size_t client_index);
  void SendLinKvRequest(size_t client_index);

  Trial& trial_;
  const RunOptions& options_;
  const bool uses_strings_;
  Random random_;
  // The first kRandomClientCount send the random requests.
  std::deque<PooledClient> pooled_clients_;
  Duration timeout_;
  std::string last_writer_node_;
  int64_t last_key_number_;
  int64_t last_value_number_ = 0;
  // The key that all clients share in lin-kv.
  struct {
    json::Json key;
    json::Json value;  // the last acknowledged value
    int uses_left = 0;
  } shared_key_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_CLIENT_POOL_H_
