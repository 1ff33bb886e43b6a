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

inline json::Json ObjectWith(const std::string& fields) {
  return json::ParseJson(Concat("{", fields, "}")).value();
}

// n1 leads three nodes. From 100 to 200 ms, n2 has served `count` reads of "x" with these fields.
inline Outcome ReadsAtFollower(const std::string& fields, size_t count = 1) {
  Outcome outcome;
  outcome.result.names = {"n1", "n2", "n3"};
  for (const std::string& name : outcome.result.names) outcome.result.faults.AddNode(name, Time());
  outcome.result.calls.assign(count, {.function = check::Function::kRywRead,
                                      .client = "c1",
                                      .node = "n2",
                                      .leader = "n1",
                                      .replier = "n2",
                                      .request = ObjectWith(R"("type": "ryw_read", "key": "x")"),
                                      .reply = ObjectWith(fields),
                                      .invoked = AtMs(100),
                                      .ended = AtMs(200),
                                      .ok = true,
                                      .served = true});
  return outcome;
}

// By default, the message passes one of those reads on.
struct PeerMessage {
  std::string from;
  std::string to;
  Time sent = AtMs(140);
  Time arrived = AtMs(150);
  std::string fields = R"("type": "read", "key": "x")";
};

inline Outcome WithMessage(Outcome outcome, const PeerMessage& message, int count = 1) {
  const std::string line = Concat(R"({"src": ")", message.from, R"(", "dest": ")", message.to,
                                  R"(", "body": {)", message.fields, "}}");
  for (int i = 0; i < count; ++i) outcome.result.trace.Add(message.sent, message.arrived, line);
  return outcome;
}

inline Outcome WithFault(Outcome outcome, const cluster::Fault& fault, int64_t ms) {
  outcome.result.faults.Apply(fault, AtMs(ms));
  return outcome;
}

inline constexpr int kMoreThanATraceKeeps = 50'001;

}  // namespace tidemark::run

#endif  // TIDEMARK_HARNESS_RUN_TESTS_OUTCOMES_H_
