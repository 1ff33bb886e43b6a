#include "harness/transcript/script/redaction.h"

#include <string_view>

#include "common/base/status_text.h"
#include "gtest/gtest.h"

namespace tidemark::transcript {
namespace {

std::string AfterRedaction(std::string_view path, std::string_view message) {
  return RedactMessage(*json::ParseJson(message), {*ParseRedaction(path, "<any>")}).ToMessageText();
}

TEST(Redaction, ReplacesTheFieldsThatAreThere) {
  EXPECT_EQ(AfterRedaction("body.a", R"({"a": 1, "body": {"a": 2, "b": 3}})"),
            R"({"a": 1, "body": {"a": "<any>", "b": 3}})");
  EXPECT_EQ(AfterRedaction("body.nodes.*.ms", R"({"body": {"nodes": [{"ms": 1}, {"x": 1}]}})"),
            R"({"body": {"nodes": [{"ms": "<any>"}, {"x": 1}]}})");
  EXPECT_EQ(AfterRedaction("*.ms", R"({"n1": {"ms": 1}, "n2": {"ms": [2]}, "ms": 3})"),
            R"({"n1": {"ms": "<any>"}, "n2": {"ms": "<any>"}, "ms": 3})");
  EXPECT_EQ(AfterRedaction("body.a.b", R"({"body": {"a": 2}})"), R"({"body": {"a": 2}})");
}

TEST(Redaction, SaysWhatIsWrong) {
  for (const char* path : {"", "body.", ".a", "a..b"}) {
    EXPECT_NE(MessageOf(ParseRedaction(path, "<any>").status()).find("not a path"),
              std::string::npos)
        << path;
  }
  EXPECT_NE(MessageOf(ParseRedaction("a", "5").status()).find("not a pattern"), std::string::npos);
  EXPECT_NE(MessageOf(ParseRedaction("a", "<2..1>").status()).find("smaller"), std::string::npos);
}

TEST(Redactor, TheLastRedactionOfAFieldWins) {
  const json::Json message = *json::ParseJson(R"({"a": 1})");
  const Redaction all = {{"*"}, "<any>"}, one = {{"a"}, "<1..>"};
  EXPECT_EQ(RedactMessage(message, {all, one}).ToMessageText(), R"({"a": "<1..>"})");
  EXPECT_EQ(RedactMessage(message, {one, all}).ToMessageText(), R"({"a": "<any>"})");
}

}  // namespace
}  // namespace tidemark::transcript
