// Tests which checked request an expected line belongs to.
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "gtest/gtest.h"
#include "harness/transcript/script/script.h"

namespace tidemark::transcript {
namespace {

class FindExpectedLinesTest : public ::testing::Test {
 protected:
  static std::string Read(int id) {
    return Concat(R"({"src": "c1", "dest": "n1", "body": {"type": "read", "key": 1, "msg_id": )",
                  id, "}}");
  }
  static std::string Reply(const std::string& fields, const std::string& client = "c1") {
    return Concat(R"({"src": "n1", "dest": ")", client, R"(", "body": {)", fields, "}}");
  }

  // Returns a character for each checked request: 'x' if the request has an expected line.
  static std::string Marks(const std::vector<std::string>& lines) {
    const Script script = ParseScript(Concat(R"({"start": ["n1"]})", "\n", R"({"check": "lin-kv"})",
                                             "\n", absl::StrJoin(lines, "\n")))
                              .value();
    std::string marks;
    for (const ScriptLine& line : script.lines) {
      if (const auto* request = std::get_if<CheckedRequest>(&line.step))
        marks += request->has_expected_line ? 'x' : '.';
    }
    return marks;
  }
};

TEST_F(FindExpectedLinesTest, ALineWithoutANumberBelongsToTheClientsLastRequest) {
  EXPECT_EQ(Marks({Read(1), Read(2), Reply(R"("in_reply_to": 1)")}), "x.");
  EXPECT_EQ(Marks({Read(1), Read(2), Reply(R"("in_reply_to": "<any>")")}), ".x");
  EXPECT_EQ(Marks({Read(1), Read(2), Reply("")}), ".x");
}

TEST_F(FindExpectedLinesTest, ALineMayBelongToNoRequest) {
  EXPECT_EQ(Marks({Read(1), Reply(R"("in_reply_to": 2)"), Reply("", "c2")}), ".");
}

TEST_F(FindExpectedLinesTest, AnInputThatIsNoRequestGetsNoLine) {
  const std::string hint = R"({"src": "c1", "dest": "n1", "body": {"type": "hint"}})";
  EXPECT_EQ(Marks({Read(1), hint, R"({"raw": "x", "to": "n1"})", Reply("")}), "x");
}

}  // namespace
}  // namespace tidemark::transcript
