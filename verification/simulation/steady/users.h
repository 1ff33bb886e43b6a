// Writers at home and readers in the far region. They send at a steady rate, whether or not their
// earlier requests are answered, as independent users do.
#ifndef TIDEMARK_VERIFICATION_SIMULATION_STEADY_USERS_H_
#define TIDEMARK_VERIFICATION_SIMULATION_STEADY_USERS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "harness/check/violation.h"
#include "protocol/requests.h"
#include "verification/simulation/steady/regions.h"
#include "verification/simulation/steady/scenario.h"
#include "verification/simulation/steady/scheduler.h"

namespace tidemark::simulation::steady {

// The reads that began in some period, by what became of them.
struct ReadCounts {
  int64_t started = 0;
  int64_t local_prompt = 0;  // served promptly by the process that was asked
  int64_t local_late = 0;    // served by it, but only after a long wait
  int64_t forwarded = 0;
};

class Users {
 public:
  // The arguments must outlive this object.
  Users(const Scenario* scenario, uint64_t seed, Scheduler* scheduler, Regions* regions);

  // Writes each key once.
  void WriteInitialKeys();
  void Write(std::string key, int64_t bytes);
  int64_t write_count() const { return write_count_; }
  int64_t acked_count() const { return std::ssize(acked_writes_); }
  // Returns the session token of the newest write whose acknowledgement is at least `min_age` old.
  // If there is no such write, returns the token of the first write.
  const protocol::Session& NewestTokenOlderThan(Duration min_age) const;
  // REQUIRES: the writes of WriteInitialKeys are acknowledged.
  void BeginLoad();
  void HandleReply(const protocol::Reply& reply);
  // Records a violation if the answer is stale. Returns true if `process` served the read itself
  // instead of forwarding it.
  bool CheckServed(int process, protocol::LogIndex min_index, const protocol::Session& reply_token,
                   const protocol::ServedByNode& served);
  // Its clients lose their connections.
  void OnProcessStopped(int process);

  // `local_prompt` is final a second after that second has ended.
  ReadCounts ReadCountsOf(int64_t second) const;
  // The first answer that lacked a write which it had to include.
  const std::optional<check::Violation>& violation() const { return violation_; }

 private:
  struct AckedWrite {
    Time acked_at;
    protocol::Session token;
  };
  struct Read {
    Time started_at;
    int process = 0;
    protocol::LogIndex min_index = 0;
  };

  struct Watcher {
    std::string name;
    int process = 0;
    std::optional<protocol::Session> since;
    int64_t last_request_id = 0;
  };

  void RepeatAtRate(int64_t per_second, const Action& action);
  void BeginRead(int process);
  void Poll(Watcher* watcher);
  void PollAfter(Duration duration, Watcher* watcher);
  void HandleChangesReply(const protocol::Reply& reply);
  ReadCounts& CountsAt(Time time);

  const Scenario& scenario_;
  Scheduler& scheduler_;
  Regions& regions_;
  Random random_;
  int64_t write_count_ = 0;
  std::vector<AckedWrite> acked_writes_;
  std::vector<Read> reads_;
  std::map<std::string, Watcher> watchers_;  // by name
  std::vector<ReadCounts> counts_by_second_;
  std::optional<check::Violation> violation_;
};

}  // namespace tidemark::simulation::steady

#endif  // TIDEMARK_VERIFICATION_SIMULATION_STEADY_USERS_H_
