// One workload on one cluster. Lets time pass, and judges the answers as they come.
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
std::string Seconds(Duration span);

// As a timeout: the client takes the reply whenever it comes.
inline constexpr Duration kNoTimeout = Duration::Millis(1'000'000'000);

// What a finished trial has shown.
struct Result {
  Workload workload = Workload::kRyw;
  std::vector<std::string> names;
  std::deque<Call> calls;
  check::History history;
  Trace trace;
  cluster::FaultLog faults;
  std::vector<check::Violation> violations;
  std::string unjudged;  // why the history could not be judged; empty if it could
  std::vector<std::string> notes;
};

class Trial {
 public:
  // Takes the replies of `transport`, which must outlive this object.
  Trial(Workload workload, Transport* transport);
  ~Trial();

  Workload workload() const { return workload_; }
  Transport& transport() { return transport_; }
  Clients& clients() { return clients_; }
  Time Now() const { return transport_.Now(); }
  size_t served() const { return served_; }

  // After a violation no more time passes.
  bool over() const { return violated() || transport_.Stopped(); }
  bool violated() const { return !violations_.empty(); }
  // Lets time pass until `done`, at most for `limit`. Returns `done()`, or false if it is over.
  bool Until(const std::function<bool()>& done, Duration limit);
  void Pass(Duration span);
  // Waits for the end of the call. Returns whether it succeeded.
  bool Await(const Call& call, Duration limit = kNoTimeout);
  // Is called again and again while time passes.
  std::function<void()> on_progress = [] {};

  // Checks the history if it has new answers. Until does that too, unless it only just did.
  void Judge();
  // From now on, Judge leaves a long history alone until that has grown by an eighth. Otherwise a
  // caller that judges after each answer takes quadratic time.
  void JudgeLongHistoriesInBatches() { in_batches_ = true; }
  // Something that the verdict should mention.
  void Note(std::string text) { notes_.push_back(std::move(text)); }
  // Gives up the open requests, and judges the whole history.
  Result Finish();

 private:
  void Check(uint64_t steps);

  const Workload workload_;
  Transport& transport_;
  Clients clients_;
  std::vector<check::Violation> violations_;
  std::string unjudged_;
  std::vector<std::string> notes_;
  size_t served_ = 0;
  size_t judged_ = 0;  // `served_` at the last check
  Time next_check_;
  bool in_batches_ = false;
};

}  // namespace tidemark::workload

#endif  // TIDEMARK_HARNESS_WORKLOAD_TRIAL_H_
