// Builds the outcome of a cluster without running any node.
#ifndef TIDEMARK_HARNESS_RUN_TESTS_OUTCOMES_H_
#define TIDEMARK_HARNESS_RUN_TESTS_OUTCOMES_H_

#include <cstdint>
#include <string>

#include "common/base/concat.h"
#include "common/json/json.h"
#include "harness/run/outcome.h"

namespace tidemark::run {

constexpr Time AtMs(int64_t ms) { return Time() + Duration::Millis(ms); }

inline json::Json ParseFields(const std::string& fields) {
  return json::ParseJson(Concat("{", fields, "}")).value();
}

// n1 leads three nodes. From 100 to 200 ms, n2 has served `count` reads of "x" with these fields.
inline ClusterOutcome ReadsAtFollower(const std::string& fields, size_t count = 1) {
  ClusterOutcome outcome;
  outcome.trial_result.node_names = {"n1", "n2", "n3"};
  for (const std::string& name : outcome.trial_result.node_names) {
    outcome.trial_result.faults.AddNode(name, Time());
  }
  outcome.trial_result.calls.assign(count,
                                    {.function = check::Function::kRywRead,
                                     .client = "c1",
                                     .node = "n2",
                                     .leader = "n1",
                                     .replying_node = "n2",
                                     .request = ParseFields(R"("type": "ryw_read", "key": "x")"),
                                     .reply = ParseFields(fields),
                                     .invoked_at = AtMs(100),
                                     .ended_at = AtMs(200),
                                     .succeeded = true,
                                     .was_served = true});
  return outcome;
}

// By default, the message passes one of those reads on.
struct PeerMessage {
  std::string from;
  std::string to;
  Time sent_at = AtMs(140);
  Time arrived_at = AtMs(150);
  std::string fields = R"("type": "read", "key": "x")";
};

inline ClusterOutcome WithMessage(ClusterOutcome outcome, const PeerMessage& message,
                                  int count = 1) {
  const std::string line = Concat(R"({"src": ")", message.from, R"(", "dest": ")", message.to,
                                  R"(", "body": {)", message.fields, "}}");
  for (int i = 0; i < count; ++i) {
    outcome.trial_result.trace.Add(message.sent_at, message.arrived_at, line);
  }
  return outcome;
}

inline ClusterOutcome WithFault(ClusterOutcome outcome, const cluster::Fault& fault, int64_t ms) {
  outcome.trial_result.faults.Apply(fault, AtMs(ms));
  return outcome;
}

inline constexpr int kTraceOverflowCount = 50'001;

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_TESTS_OUTCOMES_H_
