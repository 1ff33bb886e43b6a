// What is promised to a :ryw_read in Jepsen's files.
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/check/formats/edn.h"
#include "harness/check/report.h"
#include "harness/check/testing/history_builder.h"

namespace tidemark::check {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// An operation on key 0. `more` ends its completion.
std::string Events(int process, std::string_view f, std::string_view value,
                   std::string_view more = "", std::string_view type = "ok") {
  const std::string common = Concat("{:process ", process, ", :f :", f, ", :value [0 ");
  return Concat(common, f == "write" ? value : "nil", "], :type :invoke}\n", common, value,
                "], :type :", type, " ", more, "}\n");
}

// Process 0 writes 1 and 2, and then `events` follow.
std::vector<std::string> BrokenBy(const std::string& events) {
  const absl::StatusOr<History> history =
      ParseEdn(Events(0, "write", "1", ":commit-index 3") +
               Events(0, "write", "2", ":commit-index 4") + events);
  if (!history.ok()) return {std::string(history.status().message())};
  return ViolatedGuarantees(CheckHistory(*history, {}));
}

TEST(EdnSessions, OnlyTheWriterMustSeeAWrite) {
  for (const char* old : {"1", "nil"}) {
    EXPECT_THAT(BrokenBy(Events(0, "ryw_read", old)), ElementsAre("read-your-writes"));
    EXPECT_THAT(BrokenBy(Events(1, "ryw_read", old)), IsEmpty());
  }
  EXPECT_THAT(BrokenBy(Events(0, "ryw-read", "2")), IsEmpty());
  EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "7")), testing::Contains("invented value"));
}

TEST(EdnSessions, ReadsAreMonotonicOnlyWithASessionToken) {
  for (const char* first : {"read", "ryw_read"}) {
    const std::string back = Events(1, "ryw_read", "1");
    for (const char* none : {"", ":session nil", ":session false"}) {
      EXPECT_THAT(BrokenBy(Events(1, first, "2", none) + back), IsEmpty());
    }
    EXPECT_THAT(BrokenBy(Events(1, first, "2", ":session {:index 4}") + back),
                ElementsAre("monotonic reads"));
  }
}

TEST(EdnSessions, OnlyAMissingKeyIsAnAnswerAmongErrors) {
  const auto fails = [](std::string_view error) {
    return BrokenBy(Events(0, "ryw_read", "nil", Concat(":error ", error), "fail"));
  };
  EXPECT_THAT(fails(R"([:key-does-not-exist "no"])"), ElementsAre("read-your-writes"));
  for (const char* error : {":net-timeout", R"([:temporarily-unavailable "no leader"] :as-of 1)",
                            R"([:precondition-failed "another cluster"])", "nil"}) {
    EXPECT_THAT(fails(error), IsEmpty()) << error;
  }
}

TEST(EdnSessions, IndexesAreJudged) {
  EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "1", ":need 3, :as-of 3, :index 99")), IsEmpty());
  for (const char* wrong : {":need 4, :as-of 3", ":as-of 4"}) {
    EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "1", wrong)), ElementsAre("read-your-writes"));
  }
  EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "1", ":need -1")),
              ElementsAre(testing::EndsWith(":need must be a whole number from 0, not -1")));
}

TEST(EdnSessions, TheFirstOfSeveralBadIndexesIsNamed) {
  EXPECT_THAT(
      BrokenBy(Events(1, "ryw_read", "1", ":as-of -1") + Events(1, "ryw_read", "1", ":as-of -2")),
      ElementsAre(testing::EndsWith("not -1")));
}

TEST(EdnSessions, AReadAtIndexZeroHasAnIndex) {
  for (const char* right : {":as-of 0", ":need 2", ":need 2, :as-of nil"}) {
    EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "nil", right)), IsEmpty()) << right;
  }
  EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "nil", ":need 2, :as-of 0")),
              ElementsAre("read-your-writes"));
  EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "nil", ":need 2, :as-of 0, :error 20", "fail")),
              ElementsAre("read-your-writes"));
  // The empty state has no value.
  EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "1", ":as-of 0")), ElementsAre("read-your-writes"));
  EXPECT_THAT(BrokenBy(Events(1, "read", "2", ":as-of 0")), IsEmpty()) << "another workload";
}

TEST(EdnSessions, AReadWithoutAnIndexIsHeldToItsNeed) {
  EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "1", ":need 3")), IsEmpty());
  EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "1", ":need 4")), ElementsAre("read-your-writes"));
  EXPECT_THAT(BrokenBy(Events(1, "ryw_read", "nil", ":need 3")), ElementsAre("read-your-writes"));
}

TEST(EdnSessions, IndexesOfOtherWorkloadsAreIgnored) {
  EXPECT_THAT(BrokenBy(Events(1, "read", "2", ":need :coffee, :as-of 1")), IsEmpty());
  EXPECT_FALSE(HasIndex(ParseEdn(Events(1, "read", "2", ":as-of 0")).value().operations().at(0)));
}

}  // namespace
}  // namespace tidemark::check
