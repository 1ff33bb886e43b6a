#include "harness/transcript/junit.h"

#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

TEST(Junit, HasACaseForEachTranscript) {
  EXPECT_EQ(JunitXml({{"a/b/good.jsonl", ReplayVerdict::kPassed, "", 12.3456},
                      {"bad.jsonl", ReplayVerdict::kMismatch,
                       "\033[1mbad:4:\033[0m <x> & \"y\"\n\x01", 1},
                      {"none.jsonl", ReplayVerdict::kCannotRun, "no node", 0}}),
            R"(<?xml version="1.0" encoding="UTF-8"?>
<testsuites>
<testsuite name="harness replay" tests="3" failures="1" errors="1" time="0.013">
  <testcase classname="a/b" name="good" time="0.012"/>
  <testcase classname="" name="bad" time="0.001">
    <failure message="bad:4: &lt;x&gt; &amp; &quot;y&quot;">bad:4: &lt;x&gt; &amp; &quot;y&quot;
?</failure>
  </testcase>
  <testcase classname="" name="none" time="0.000">
    <error message="no node">no node</error>
  </testcase>
</testsuite>
</testsuites>
)");
}

TEST(Junit, NoTwoCasesHaveTheSameName) {
  const std::string xml =
      JunitXml({{"ryw/verdict.jsonl"}, {"ryw/verdict"}, {"ryw/a.jsonl"}, {"ryw/a.jsonl"}});
  for (const std::string name : {"verdict.jsonl", "verdict", "a", "a (2)"}) {
    EXPECT_NE(xml.find(R"(classname="ryw" name=")" + name + '"'), xml.npos) << xml;
  }
}

}  // namespace
}  // namespace tidemark::transcript
