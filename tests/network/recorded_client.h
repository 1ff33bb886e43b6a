// Clients that send random requests through the client library and record what they see, for the
// checkers of harness/check.
#ifndef TIDEMARK_TESTS_NETWORK_RECORDED_CLIENT_H_
#define TIDEMARK_TESTS_NETWORK_RECORDED_CLIENT_H_

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "client/client.h"
#include "common/base/random.h"
#include "common/base/time.h"
#include "harness/check/history.h"

namespace tidemark::network {

// Any thread may use it.
class HistoryRecorder {
 public:
  // Stores the operation. `key`, `value` and `from` are JSON texts; an empty one means none.
  void AddOperation(check::Operation operation, const std::string& key, const std::string& value,
                    const std::string& from = "");
  // Records something that must never happen.
  void AddProblem(const std::string& problem);

  // Sets the name of the fault that affects the cluster from now on.
  void SetFault(const std::string& fault);
  // Waits until this many more writes are acknowledged. Returns false if that takes too long.
  bool AwaitWrites(uint64_t write_count, Duration timeout);

  // The following are for the time when all clients have ended.

  // Returns the operations in the order of their invocations.
  const check::History& Finish();
  const std::vector<std::string>& problems() const { return problems_; }
  uint64_t acked_writes() const { return acked_writes_; }
  // The longest time without an acknowledged write, and the fault at its end.
  Duration longest_pause() const { return longest_pause_; }
  const std::string& fault_at_longest_pause() const { return fault_at_longest_pause_; }

 private:
  std::mutex mutex_;
  std::condition_variable write_acked_;
  check::History history_;
  std::vector<std::string> problems_;
  uint64_t acked_writes_ = 0;
  Time last_write_at_ = Time::Never();
  Duration longest_pause_;
  std::string current_fault_;
  std::string fault_at_longest_pause_;
};

// A session in a thread of its own. It makes one call after the other until it is destroyed.
class RecordedClient {
 public:
  static constexpr int kKeyCount = 10;

  // `number` must differ among the clients of a recorder.
  RecordedClient(uint32_t number, client::Session session, HistoryRecorder* recorder);
  ~RecordedClient();
  RecordedClient(const RecordedClient&) = delete;
  RecordedClient& operator=(const RecordedClient&) = delete;

  // Reads all keys, as another client than all others, and records what is there.
  static void ReadAll(uint32_t number, client::Session session, HistoryRecorder* recorder);

 private:
  void Run();
  void Write(const client::Json& key);
  void Cas(const client::Json& key);
  void RecordWrite(check::Operation operation, const client::WriteRequest& request,
                   const client::WriteResult& result);
  void ResolveByFate(const client::WriteId& write, check::Operation* operation);
  client::Json NextValue();

  const uint32_t session_number_;
  client::Session session_;
  HistoryRecorder* const recorder_;
  Random random_;
  int64_t last_value_ = 0;
  client::Json last_read_value_;  // a value that a cas may find
  std::atomic<bool> should_stop_ = false;
  std::thread thread_;
};

}  // namespace tidemark::network

#endif  // TIDEMARK_TESTS_NETWORK_RECORDED_CLIENT_H_
