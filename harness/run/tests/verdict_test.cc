#include "harness/run/verdict.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/run/tests/outcomes.h"

namespace tidemark::run {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// Adds enough writes for a pass.
std::string DetailsOfPass(const Outcome& reads, const Options& options = {}) {
  Outcome writes = ReadsAtFollower("", 10);
  for (workload::Call& call : writes.result.calls) call.function = check::Function::kWrite;
  const Verdict verdict = VerdictOn({writes, reads}, options);
  EXPECT_EQ(verdict.status, Status::kKept);
  return verdict.details;
}

TEST(RunVerdict, AReadCountsAsRedirectedOnlyIfTheReplyAndTheMessagesAllowThat) {
  const std::string itself = R"("served_by": "n2")", other = R"("served_by": "n1")";
  for (const std::string& fields : {std::string(), other, itself}) {
    const Outcome alone = ReadsAtFollower(fields, 10);
    EXPECT_THAT(DetailsOfPass(alone), HasSubstr("redirected 0,"));
    EXPECT_THAT(DetailsOfPass(WithMessage(WithMessage(alone, {"n2", "n1"}), {"n1", "n2"})),
                HasSubstr(fields == itself ? "redirected 0," : "redirected 10,"));
  }
}

TEST(RunVerdict, RestartsAreAdvisedOnlyIfNoneWasChosenOrPlayed) {
  const Outcome reads = ReadsAtFollower("", 10);
  EXPECT_THAT(DetailsOfPass(reads), HasSubstr("--durable"));
  EXPECT_THAT(DetailsOfPass(reads, {.faults = {FaultKind::kRestart}}), Not(HasSubstr("--durable")));
  EXPECT_THAT(DetailsOfPass(WithFault(reads, cluster::Restart{"n1"}, 0)),
              Not(HasSubstr("--durable")));
}

}  // namespace
}  // namespace tidemark::run
