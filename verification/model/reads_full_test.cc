// Checks the theorem exhaustively for three terms with a write and a restart.
#include <cstdio>

#include "gtest/gtest.h"
#include "verification/model/checker.h"
#include "verification/model/reads.h"

namespace tidemark::model {
namespace {

TEST(Reads, AreTrueInThreeTermsWithAWriteAndARestart) {
  const Findings findings = Check(Bootstrapped(), {}, Without::kNothing);
  EXPECT_EQ(findings.broken, "");
  std::printf("%llu states, depth %d\n", static_cast<unsigned long long>(findings.states),
              findings.depth);
}

}  // namespace
}  // namespace tidemark::model
