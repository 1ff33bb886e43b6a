#include "harness/transcript/script/warnings.h"

#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/concat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "harness/transcript/warning_list.h"

namespace tidemark::transcript {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class ScriptWarningsTest : public ::testing::Test {
 protected:
  static std::vector<std::string> Of(const std::vector<std::string>& lines) {
    const Script script =
        ParseScript(Concat(R"({"start": ["n1"]})", "\n", absl::StrJoin(lines, "\n"))).value();
    std::vector<std::string> texts;
    texts.reserve(script.warnings.size());
    for (const Warning& warning : script.warnings) texts.push_back(FormatWarning(warning));
    return texts;
  }
  static std::string Ask(const std::string& fields) {
    return Concat(R"({"src": "c1", "dest": "n1", "body": {)", fields, "}}");
  }
  static std::string Reply(const std::string& value) {
    return Concat(R"({"src": "n1", "dest": "c1", "body": {"value": )", value, "}}");
  }
};

TEST_F(ScriptWarningsTest, ANoteDoesNotUseACaptureAndARoleNeedNotBeUsed) {
  EXPECT_THAT(Of({Reply(R"("$v")"), R"({"note": "$v"})"}), ElementsAre(HasSubstr("nowhere else")));
  EXPECT_THAT(Of({R"({"roles": ["$L"]})"}), IsEmpty());
}

TEST_F(ScriptWarningsTest, ARequestThatEscapesTheDollarSignDoesNotUseACapture) {
  EXPECT_THAT(Of({Reply(R"("$v")"), Ask(R"("echo": "$v")")}), IsEmpty());
  EXPECT_THAT(Of({Reply(R"("$v")"), Ask("\"echo\": \"\\u0024v\"")}),
              ElementsAre(HasSubstr("nowhere else")));
}

TEST_F(ScriptWarningsTest, OnlyTheMostSimilarCaptureIsSuggested) {
  const std::string used = Reply(R"(["$index", "$indexes"])");
  EXPECT_THAT(Of({used, used, Reply(R"("$indx")")}), ElementsAre(HasSubstr(R"(mean "$index"?)")));
  EXPECT_THAT(Of({used, used, Reply(R"("$value")")}), ElementsAre(Not(HasSubstr("did you mean"))));
}

TEST_F(ScriptWarningsTest, AVeryLongCaptureGetsNoSuggestion) {
  const auto of = [](size_t size) {
    const std::string stem = "\"$" + std::string(size - 1, 'x');
    return Of({Reply(stem + "a\""), Reply(stem + "a\""), Reply(stem + "b\"")});
  };
  EXPECT_THAT(of(32), ElementsAre(HasSubstr("did you mean")));
  EXPECT_THAT(of(33), ElementsAre(Not(HasSubstr("did you mean"))));
}

TEST_F(ScriptWarningsTest, ARegularExpressionIsLooseOnlyIfItRefusesNoText) {
  EXPECT_THAT(Of({Reply(R"(["</.+/>", "</[a-z]*/>", "</(..+)?/>", "ab.*cd"])")}), IsEmpty());
  EXPECT_THAT(Of({Reply(R"(["</.*/>", "</.*/>"])")}), ElementsAre(HasSubstr("matches any value")));
}

TEST_F(ScriptWarningsTest, OnlyARedactionOfAllFieldsByAnyValueHidesTheWholeBody) {
  const auto of = [](const char* redaction) {
    return Of({Concat(R"({"redact": {)", redaction, "}}"), Reply(R"({"a": 1})")});
  };
  for (const char* whole : {R"("*": "<any>")", R"("*.*": "<any>")", R"("body.*": "</.*/>")"}) {
    EXPECT_THAT(of(whole), ElementsAre(HasSubstr("whole body"))) << whole;
  }
  for (const char* part : {R"("src": "<any>")", R"("body.*": "<1..>")", R"("body.*.a": "<any>")"}) {
    EXPECT_THAT(of(part), IsEmpty()) << part;
  }
}

TEST_F(ScriptWarningsTest, ARedactionMayBeWrittenBeforeTheFirstUpdate) {
  EXPECT_THAT(Of({R"({"redact": {"body.msg_id": "<any>"}})", Ask(R"("type": "echo")")}), IsEmpty());
}

TEST_F(ScriptWarningsTest, ACheckNeedsARequestThatReads) {
  const auto of = [](const char* fields) { return Of({R"({"check": "lin-kv"})", Ask(fields)}); };
  EXPECT_THAT(of(R"("type": "read", "key": 1)"), IsEmpty());
  EXPECT_THAT(of(R"("type": "write", "key": 1, "value": 1)"),
              ElementsAre(HasSubstr("nothing is read")));
}

TEST_F(ScriptWarningsTest, AValueMayBeWrittenAgainAfterTheKeyHasChanged) {
  const auto around = [](const char* between) {
    const std::string write = Ask(R"("type": "write", "key": 1, "value": 1)");
    return Of({R"({"check": "lin-kv"})", write, Ask(between), write, R"({"read_back": true})"});
  };
  EXPECT_THAT(around(R"("type": "cas", "key": 1, "from": 1, "to": 2)"), IsEmpty());
  EXPECT_THAT(around(R"("type": "write", "key": 1, "value": 2)"), IsEmpty());
  for (const char* other :
       {R"("type": "read", "key": 1)", R"("type": "write", "key": 2, "value": 1)"}) {
    EXPECT_THAT(around(other), ElementsAre(HasSubstr("5: warning: line 3 writes the same value")));
  }
}

}  // namespace
}  // namespace tidemark::transcript
