// One workload on one cluster. Lets time pass, judges the answers as they come, and shows progress.
#ifndef TIDEMARK_HARNESS_RUN_TRIAL_H_
#define TIDEMARK_HARNESS_RUN_TRIAL_H_

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "harness/check/violation.h"
#include "harness/run/clients.h"
#include "harness/run/options.h"
#include "harness/run/testbed.h"

namespace tidemark::run {

std::string_view NameOf(Workload workload);
// Returns, for example, "1.25 s".
std::string Seconds(Duration span);

class Trial {
 public:
  Trial(const Options& options, Workload workload, const Place& place);
  ~Trial();

  const Options& options() const { return options_; }
  Workload workload() const { return workload_; }
  Testbed& bed() { return bed_; }
  const Testbed& bed() const { return bed_; }
  Clients& clients() { return clients_; }
  const Clients& clients() const { return clients_; }

  size_t served() const { return served_; }

  // After a violation, trouble or a signal no more time passes.
  bool over() const;
  // Lets time pass until `done`, at most for `limit`. Returns `done()`, or false if it is over.
  bool Until(const std::function<bool()>& done, Duration limit);
  void Pass(Duration span);
  // Tells the user what comes next. Returns false, and tells nothing, if it is over.
  bool Begin(const std::string& step);

  // Checks the history. Until does that too, unless the last check was only just made.
  void Judge();
  // Judges the whole history. Afterwards `unjudged` says if that was not possible.
  void Finish();
  const std::vector<check::Violation>& violations() const { return violations_; }
  const std::string& unjudged() const { return unjudged_; }

  // Something that the verdict should mention.
  void Note(std::string text) { notes_.push_back(std::move(text)); }
  const std::vector<std::string>& notes() const { return notes_; }

 private:
  void Check(uint64_t steps);
  void Hear(const Reply& reply);
  void ShowProgress();

  const Options& options_;
  const Workload workload_;
  Testbed bed_;
  Clients clients_;
  std::vector<check::Violation> violations_;
  std::string unjudged_;
  std::vector<std::string> notes_;
  size_t served_ = 0;
  size_t judged_ = 0;  // `served_` at the last check
  Time next_check_;
  const bool on_terminal_;
  Time next_progress_;
};

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_TRIAL_H_
