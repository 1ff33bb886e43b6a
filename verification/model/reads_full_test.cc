// Checks the theorem exhaustively for three terms with a write and a restart.
#include <cstdio>

#include "gtest/gtest.h"
#include "verification/model/checker.h"
#include "verification/model/reads.h"

namespace tidemark::model {
namespace {

TEST(Reads, AreTrueInThreeTermsWithAWriteAndARestart) {
  const CheckResult findings = CheckModel(BootstrappedState(), {}, OmittedRule::kNothing);
  EXPECT_EQ(findings.violation, "");
  std::printf("%llu states, depth %d\n", static_cast<unsigned long long>(findings.state_count),
              findings.depth);
}

}  // namespace
}  // namespace tidemark::model
