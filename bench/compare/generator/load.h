// Clients that each send one request after the other, and check every reply.
#ifndef TIDEMARK_BENCH_COMPARE_GENERATOR_LOAD_H_
#define TIDEMARK_BENCH_COMPARE_GENERATOR_LOAD_H_

#include <deque>
#include <random>

#include "bench/compare/generator/dialect.h"
#include "bench/compare/generator/link.h"
#include "bench/compare/generator/sessions.h"

namespace tidemark::generator {

enum class Work {
  kWrite,      // random keys
  kRead,       // random keys, after one write that yields a session token
  kSession,    // writes a key that no other client writes, and then reads it
  kFill,       // writes each key, and ends
  kThin,       // deletes all keys but each tenth, and ends
  kIncrement,  // random keys
  kExpire,     // sets all keys to expire together, `ttl_ms` after the start, and ends
};

struct Plan {
  std::unique_ptr<Dialect> (*dialect)(std::string& out) = nullptr;
  Work work = Work::kWrite;
  Reading reading = Reading::kLocal;
  int write_port = 0;
  std::vector<int> read_ports;
  int tls = 0;
  uint64_t connections = 64;
  uint64_t depth = 1;  // clients on each connection
  uint64_t keys = 10'000;
  uint64_t bytes = 128;
  uint64_t items = 0;  // if any, a value is a JSON object with them and with its `bytes` of text
  // If not 0, the values resemble web sessions, and are from `bytes` to `session_bytes` long.
  uint64_t session_bytes = 0;
  uint64_t ttl_ms = 0;     // the TTL of each written key, or 0 for no expiry; see also kExpire
  uint64_t batch = 1;      // keys per request, for kFill and kExpire
  uint64_t reads = 1;      // reads after each write, for kSession
  uint64_t rate = 0;       // writes per second, for kWrite and kSession; 0 means no limit
  uint64_t first_key = 0;  // the lowest key number, for kWrite, kFill and kExpire
  int until_eof = 0;       // if not 0, Run also stops when stdin is closed, unless HasEnd() is true
};

// What the checks have found since the start.
struct Faults {
  size_t reads = 0;  // whose values were checked
  size_t errors = 0;
  size_t wrong = 0;  // values that were never written to that key
  size_t stale = 0;  // reads of a session that miss its last write
  std::string first;
};

// In seconds, of successful requests.
struct Times {
  std::deque<float> writes;
  std::deque<float> reads;
  double longest_gap = 0;  // in which no client got one answered
};

double Now();

class Load {
 public:
  // Connects, and sends each client's first request.
  explicit Load(Plan plan);

  // Goes on for `seconds`, and until there were two replies for each client. Work that has an end
  // goes on until then.
  Times Run(double seconds);
  // Waits for the open requests. Those that get no reply are errors.
  Faults Finish();

 private:
  struct Connection {
    Connection(const Plan& plan, int port, int epoll)
        : link(port, plan.tls != 0, epoll, this), dialect(plan.dialect(link.out)) {}
    Link link;
    std::unique_ptr<Dialect> dialect;
  };
  struct Client {
    Request request;
    Connection* writes_at = nullptr;
    Connection* reads_at = nullptr;
    uint32_t key = 0;
    uint32_t version = 0;  // of its last write
    uint64_t reads_left = 0;
    double sent_at = 0;
  };

  bool HasEnd() const {
    return plan_.work == Work::kFill || plan_.work == Work::kThin || plan_.work == Work::kExpire;
  }
  std::string_view Padding(uint32_t version) const;
  void SetPair(uint64_t key, Verb verb, uint32_t version, Pair& pair) const;
  // Returns the version in `value`, or nullopt if `value` is not a valid value for `key`.
  std::optional<uint32_t> VersionOf(uint32_t key, std::string_view value);
  uint64_t TtlOf(Verb verb) const;
  void Prepare(Client& client, Verb verb, uint64_t key, uint64_t count = 1);
  void Send(Client& client);
  void Next(Client& client);
  void SendDueWrites();
  void Check(const Client& client, const Reply& reply);
  void OnReply(const Reply& reply);
  void Poll();
  void Drain();

  const Plan plan_;
  const int epoll_;
  std::mt19937_64 random_;
  std::string noise_;
  std::string before_text_;  // in each value
  std::string after_text_;
  std::optional<SessionValues> sessions_;
  std::deque<Connection> connections_;
  std::vector<Connection*> unflushed_;
  std::vector<Client> clients_;
  std::deque<Client*> paused_;  // until the next write is due
  const double began_ = Now();
  double due_at_ = began_;
  uint64_t next_key_ = 0;
  size_t open_ = 0;
  bool running_ = false;
  double last_success_ = Now();
  Times times_;
  Faults faults_;
};

}  // namespace tidemark::generator

#endif  // TIDEMARK_BENCH_COMPARE_GENERATOR_LOAD_H_
