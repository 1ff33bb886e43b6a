// Collects the states of the nodes: as a recorder noted them, or else as their messages show them.
#ifndef TIDEMARK_HARNESS_REPORT_STATES_H_
#define TIDEMARK_HARNESS_REPORT_STATES_H_

#include <cstdint>
#include <map>
#include <vector>

#include "common/json/json.h"
#include "harness/report/run.h"

namespace tidemark::report {

class States {
 public:
  // Takes a state that was noted. From the first one on, nothing is inferred.
  void Know(const State& state);

  // Infers what a message between nodes shows about its sender and its receiver.
  void Infer(const Event& message, const json::Json& body);

  // To be called when a node ends: it neither leads nor knows what is committed.
  void Restart(int64_t now_us, int64_t lane);
  // Another node takes over the lane.
  void Forget(int64_t now_us, int64_t lane);

  // Returns the states in the order of time.
  std::vector<State> Take() &&;

 private:
  void Add(State state);
  void TakeTerm(int64_t at_us, int64_t lane, uint64_t term);
  void TakeCommit(int64_t at_us, int64_t lane, uint64_t index);

  std::vector<State> known_;
  std::vector<State> inferred_;
  std::map<int64_t, State> last_;        // by lane
  std::map<int64_t, uint64_t> matched_;  // up to where the node's log is its leader's
};

}  // namespace tidemark::report

#endif  // TIDEMARK_HARNESS_REPORT_STATES_H_
