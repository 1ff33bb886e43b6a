// Runs one workload on one cluster: advances time, and checks replies as they arrive.
#ifndef TIDEMARK_HARNESS_WORKLOAD_TRIAL_H_
#define TIDEMARK_HARNESS_WORKLOAD_TRIAL_H_

#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/fault_log.h"
#include "harness/check/violation.h"
#include "harness/workload/clients.h"
#include "harness/workload/transport.h"

namespace tidemark::workload {

// Returns, for example, "1.25 s".
std::string FormatSeconds(Duration duration);

// A timeout so long that the client accepts the reply whenever it arrives.
inline constexpr Duration kNoTimeout = Duration::Millis(1'000'000'000);

// The record of one finished workload run: its calls, messages, faults and violations.
struct TrialResult {
  Workload workload = Workload::kRyw;
  std::vector<std::string> node_names;
  std::deque<Call> calls;
  check::History history;
  Trace trace;
  cluster::FaultLog faults;
  std::vector<check::Violation> violations;
  std::string no_verdict_reason;  // why the checkers gave no verdict; empty if they gave one
  std::vector<std::string> notes;
};

class Trial {
 public:
  // Installs itself as the reply handler of `transport`, which must outlive this object.
  Trial(Workload workload, Transport* transport);
  ~Trial();

  Workload workload() const { return workload_; }
  Transport& transport() { return transport_; }
  Clients& clients() { return clients_; }
  Time Now() const { return transport_.Now(); }
  size_t served_count() const { return served_count_; }

  // Returns whether the trial has ended, through a violation or because the transport stopped.
  bool is_over() const { return has_violation() || transport_.IsStopped(); }
  bool has_violation() const { return !violations_.empty(); }
  // Runs the cluster until `is_done()` is true, for at most `limit`. Returns false on a timeout or
  // if the trial has ended.
  bool RunUntil(const std::function<bool()>& is_done, Duration limit);
  void AdvanceTime(Duration duration);
  // Waits for the end of the call. Returns whether it succeeded.
  bool AwaitCall(const Call& call, Duration limit = kNoTimeout);
  // A callback that RunUntil runs after each round of message delivery.
  std::function<void()> on_progress = [] {};

  // Checks the history for violations if more requests have been served since the last check.
  // RunUntil also calls this periodically.
  void MaybeCheckHistory();
  // Makes MaybeCheckHistory skip a long history until the history has grown by an eighth since the
  // last check. Otherwise checking after each reply would take quadratic time.
  void CheckLongHistoriesInBatches() { checks_in_batches_ = true; }
  // Adds a remark to print with the verdict.
  void AddNote(std::string text) { notes_.push_back(std::move(text)); }
  // Abandons the pending requests, checks the history unless a violation is already known, and
  // returns the result.
  TrialResult Finish();

 private:
  void RunChecker(uint64_t max_steps);

  const Workload workload_;
  Transport& transport_;
  Clients clients_;
  std::vector<check::Violation> violations_;
  std::string no_verdict_reason_;
  std::vector<std::string> notes_;
  size_t served_count_ = 0;
  size_t last_checked_served_count_ = 0;
  Time next_check_at_;
  bool checks_in_batches_ = false;
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_TRIAL_H_
