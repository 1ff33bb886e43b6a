#include "verification/mutants/script.h"

#include <sys/wait.h>

#include <csignal>
#include <cstdlib>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "common/base/assert.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "verification/mutants/child.h"

namespace tidemark::mutants {
namespace {

constexpr unsigned kMaxScriptSeconds = 60;

// By these variables Bazel tells gtest to run a part of the tests and to write a report. This
// program does both itself.
void ClearBazelEnvironment() {
  for (const char* name : {"GTEST_TOTAL_SHARDS", "GTEST_SHARD_INDEX", "GTEST_SHARD_STATUS_FILE",
                           "GTEST_OUTPUT", "XML_OUTPUT_FILE", "TESTBRIDGE_TEST_ONLY"}) {
    unsetenv(name);
  }
}

int RunTest(const std::string& name) {
  ClearBazelEnvironment();
  testing::GTEST_FLAG(filter) = name;
  return RUN_ALL_TESTS();
}

bool IsGtestLine(absl::string_view line) {
  return line.empty() || absl::StartsWith(line, "[") || absl::StartsWith(line, "Running ") ||
         absl::StartsWith(line, "Note: ");
}

// Returns the last line of the first failure. If an assertion ended the test, returns the first
// line that gtest did not print.
std::string FailureMessageOf(absl::string_view output) {
  const std::vector<absl::string_view> lines = absl::StrSplit(output, '\n');
  absl::string_view last_failure_line;
  bool is_in_failure = false;
  for (const absl::string_view line : lines) {
    const bool begins_failure = absl::EndsWith(line, ": Failure");
    if (is_in_failure && (begins_failure || absl::StartsWith(line, "["))) break;
    is_in_failure = is_in_failure || begins_failure;
    if (is_in_failure && !line.empty()) last_failure_line = line;
  }
  if (is_in_failure) return std::string(last_failure_line);
  for (const absl::string_view line : lines) {
    if (!IsGtestLine(line)) return std::string(line);
  }
  return "";
}

}  // namespace

bool HasScript(const std::string& name) {
  const testing::UnitTest& unit_test = *testing::UnitTest::GetInstance();
  for (int i = 0; i < unit_test.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *unit_test.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      if (Concat(suite.name(), ".", suite.GetTestInfo(j)->name()) == name) return true;
    }
  }
  return false;
}

CatchResult PlayScript(const std::string& name) {
  TM_ASSERT(HasScript(name));
  const auto [status, output] = RunInChild(kMaxScriptSeconds, [&] { return RunTest(name); });
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return {};
  const bool test_failed = (WIFEXITED(status) && WEXITSTATUS(status) == 1) ||
                           (WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
  if (test_failed) return {name, FailureMessageOf(output), 0, 0};
  return {"no script", Concat(name, " ended with status ", status, ": ", output), 0, 0};
}

}  // namespace tidemark::mutants
