// The clients of a trial, and the requests that its workload makes of them.
#ifndef TIDEMARK_HARNESS_RUN_CLIENT_POOL_H_
#define TIDEMARK_HARNESS_RUN_CLIENT_POOL_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "harness/run/nemesis.h"
#include "harness/workload/trial.h"

namespace tidemark::run {

using workload::Call;
using workload::Client;
using workload::Then;
using workload::Trial;

// What the node was found to understand.
struct Dialect {
  bool strings = true;     // keys and values are strings; otherwise integers, as in lin-kv
  bool try_tokens = true;  // false if a request with `session` has made it crash
  bool has_tokens = false;
  bool serves_missing_keys = true;  // false if a read of one has brought only errors or silence
};

// Returns a number from which keys can count. It does not follow from the seed, because a node may
// keep its data where the next cluster finds it.
int64_t FirstKey();

// Each client has a key that only it writes, and no value is written twice. So a read shows which
// write it has seen.
class ClientPool {
 public:
  static constexpr size_t kSize = 9;

  ClientPool(Trial* trial, const Options& options, const Dialect& dialect);
  ~ClientPool();

  Client& operator[](size_t who) { return *members_[who].client; }
  // How long a client normally waits.
  Duration timeout() const { return timeout_; }
  void AllowFor(Duration write_time);
  // The node that has acknowledged a write last.
  const std::string& writer() const { return writer_; }

  // These return one that nobody has used.
  json::Json NewKey();
  json::Json NewValue();
  // Returns a write whose key comes after all those of the pool.
  workload::Request ModelWrite();
  const Call& Write(size_t who, const std::string& node, Duration timeout, Then then = nullptr);
  const Call& Cas(size_t who, const std::string& node);
  // Reads the key of the client `whose`.
  const Call& Read(size_t who, size_t whose, const std::string& node, Duration timeout,
                   bool prefer_follower = true);
  // Tries the nodes in turn until one acknowledges a write. Returns the last attempt.
  const Call& WriteSomewhere(size_t who, Duration limit);
  // The same for a read of the client's own key.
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
  const Call& Somewhere(const Attempt& attempt, Duration limit);
  void AskRyw(size_t who);
  void AskLinKv(size_t who);

  Trial& trial_;
  const Options& options_;
  const bool strings_;
  Random random_;
  std::vector<Member> members_;
  Duration timeout_;
  std::string writer_;
  int64_t keys_;
  int64_t values_ = 0;
  // The key that all clients share in lin-kv.
  struct {
    json::Json key;
    json::Json value;  // the last that was acknowledged
    int uses_left = 0;
  } hot_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_CLIENT_POOL_H_
