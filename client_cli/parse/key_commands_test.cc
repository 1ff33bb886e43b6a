#include <chrono>
#include <string>

#include "client_cli/export/key_line.h"
#include "client_cli/parse/commands.h"
#include "client_cli/parse/completion.h"
#include "common/base/status_text.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

template <typename Kind>
bool Means(std::string_view line, const Kind& command) {
  const absl::StatusOr<Command> parsed = ParseCommand(line);
  return parsed.ok() && *parsed == Command(command);
}
std::string ProblemOfLine(std::string_view line) { return MessageOf(ParseCommand(line).status()); }

TEST(KeyCommands, WritesTakeOptions) {
  using client::WriteRequest;
  const WriteRequest lock = Write{"a", 1, 0, milliseconds(30'000)};
  EXPECT_TRUE(Means("write a 1 --ttl 30s --if-index 0", lock));
  EXPECT_TRUE(Means("write --ttl 30s --if-index 0 a 1", lock));
  EXPECT_TRUE(Means("delete a --if-index 7", WriteRequest(Delete{"a", 7})));
  EXPECT_TRUE(
      Means("txn if_index a 7 w b 1", WriteRequest(Txn{{{"if_index", "a", 7}, {"w", "b", 1}}})));
  EXPECT_TRUE(Means("txn w_keep_ttl a 1", WriteRequest(Txn{{{"w_keep_ttl", "a", 1}}})));
  EXPECT_THAT(ProblemOfLine("write a --ttl 30s"), HasSubstr("the value is missing"));
  EXPECT_THAT(ProblemOfLine("write a 1 --ttl"), HasSubstr("there must be a time after --ttl"));
  EXPECT_THAT(ProblemOfLine("write a 1 --ttl 1s --ttl 2s"), HasSubstr("unexpected argument --ttl"));
}

TEST(KeyCommands, KeysAndValuesMayLookLikeOptions) {
  using client::WriteRequest;
  EXPECT_TRUE(Means("write a --ttl", WriteRequest(Write{"a", "--ttl"})));
  EXPECT_TRUE(Means("write --ttl 30s", WriteRequest(Write{"--ttl", "30s"})));
  EXPECT_TRUE(Means("write a --ttl --if-index 3", WriteRequest(Write{"a", "--ttl", 3})));
  EXPECT_TRUE(Means("delete --if-index", WriteRequest(Delete{"--if-index"})));
  EXPECT_TRUE(Means("read --meta", client::ReadRequest(Read{"--meta"})));
  EXPECT_TRUE(Means("read --meta a", client::ReadRequest(Read{"a", true})));
}

TEST(KeyCommands, TimesHaveUnits) {
  for (const auto& [text, ms] :
       {std::pair("500ms", 500), {"1.5s", 1'500}, {"1h30m", 5'400'000}, {"7d", 604'800'000}}) {
    EXPECT_TRUE(Means(std::string("write a 1 --ttl ") + text,
                      client::WriteRequest(Write{"a", 1, {}, milliseconds(ms)})))
        << text;
  }
  for (const char* text : {"30", "-1s", "1us", "inf", "s", "d", "1m1d", "99999999999999999999h"}) {
    EXPECT_THAT(ProblemOfLine(std::string("write a 1 --ttl ") + text), HasSubstr("with a unit"))
        << text;
  }
  EXPECT_THAT(ProblemOfLine("write a 1 --ttl 0s"), HasSubstr("at least 1ms"));
}

TEST(KeyCommands, TimesAreWrittenAsForPrometheusOrSystemd) {
  constexpr int64_t kHour = 3'600'000;
  const std::pair<const char*, int64_t> times[] = {
      {"1w", 168 * kHour},   {"1w2d3h4m5s6ms", 219 * kHour + 245'006},
      {"1.5d", 36 * kHour},  {"2 weeks 1 day", 360 * kHour},
      {"2hours", 2 * kHour}, {"1hr 30min", 5'400'000},
      {"90sec", 90'000},     {"1 minute 2 seconds", 62'000},
      {"500msec", 500},      {"1000usec 1000\u00b5s 1000000ns", 3},
      {"30m1h", 5'400'000},  {"30min 1day", 24 * kHour + 1'800'000},
      {"1_000ms", 1'000},    {"+.5s", 500}};
  for (const auto& [text, ms] : times) {
    EXPECT_TRUE(Means(std::string("write a 1 --ttl \"") + text + '"',
                      client::WriteRequest(Write{"a", 1, {}, milliseconds(ms)})))
        << text;
  }
}

TEST(KeyCommands, DoubtfulTimesAreRefusedWithTheReason) {
  const auto problem = [](const std::string& text) {
    return ProblemOfLine("write a 1 --ttl \"" + text + '"');
  };
  for (const char* text : {"1M", "2months", "1y", "1d 1year", "1m15d"}) {
    EXPECT_THAT(problem(text), HasSubstr("no fixed length")) << text;
  }
  for (const char* text :
       {"99999999999999w", "9999999999999999999999s", "15000000000w 15000000000w"}) {
    EXPECT_THAT(problem(text), HasSubstr("too long")) << text;
  }
  for (const char* text : {"1h 30", "1 5s", "1h-5m", "1H", "1h min", "1.2.3s", "infinity"}) {
    EXPECT_THAT(problem(text), HasSubstr("with a unit")) << text;
  }
}

TEST(KeyCommands, APrefixIsAString) {
  EXPECT_TRUE(Means("count 12", CountKeys{{.prefix = "12"}}));
  EXPECT_TRUE(Means(R"(count "a b")", CountKeys{{.prefix = "a b"}}));
  EXPECT_TRUE(Means("count ''", CountKeys{{.prefix = ""}}));
  EXPECT_TRUE(Means("keys --start 12 --limit 3", ListKeys{{.start = 12, .keys_only = true}, 3}));
  EXPECT_THAT(ProblemOfLine("scan a --end b"), HasSubstr("not by both"));
  EXPECT_THAT(ProblemOfLine("scan --limit 0"), HasSubstr("at least 1"));
  EXPECT_THAT(ProblemOfLine("watch --since 12"), HasSubstr("--since: "));
  EXPECT_THAT(ProblemOfLine("get a --if-behind x"), HasSubstr("wait, redirect or fail, not x"));
}

TEST(KeyCompletion, KnowsWhereAKeyStands) {
  for (const char* line :
       {"get us", "set us", "get --meta us", "scan --after us", "txn r a w us"}) {
    EXPECT_EQ(KeyPrefixBeforeCursor(line), "us") << line;
  }
  for (const char* line : {"us", "use us", "write a us", "get --", "get --index ", "txn w a us"}) {
    EXPECT_EQ(KeyPrefixBeforeCursor(line), std::nullopt) << line;
  }
}

TEST(KeyCompletion, TheWordMeansTheKey) {
  EXPECT_EQ(CompleteKey("u", {{"user/ä"}}).word, "user/ä ");
  EXPECT_EQ(CompleteKey("1", {{"12"}}).word, R"("12" )");
  EXPECT_EQ(CompleteKey("a", {{"a b"}}).word, R"("a b" )");
  EXPECT_EQ(CompleteKey("a", {{"a\033[2J\nexit"}}).word, R"("a\u001b[2J\nexit" )");
}

TEST(KeyCompletion, AddsOnlyWhatAllKeysShare) {
  EXPECT_EQ(CompleteKey("u", {{"user/ä", "user/ö"}}).word, "user/") << "no half of a character";
  EXPECT_EQ(CompleteKey("a", {{"ab c", "ab d"}}).word, "ab");
  const KeyCompletion first_page = CompleteKey("u", {{"user/1", "user/2"}, /*has_more=*/true});
  EXPECT_EQ(first_page.word, "u");
  EXPECT_THAT(first_page.candidates, ElementsAre("user/1", "user/2", "…"));
}

constexpr int64_t kExportedAtMs = 1'900'000'000'000;

TEST(KeyLine, AKeyThatIsDueGetsAValidTtl) {
  const std::string line =
      ToKeyLine({R"("a")", "[1.0,null]", protocol::KeyMeta{7, 1, 0}}, kExportedAtMs);
  EXPECT_EQ(line,
            R"({"key": "a", "value": [1.0, null], "ttl_ms": 1, "expires_at_ms": 1900000000001})");
  EXPECT_EQ(ParseKeyLine(line)->ToWrite(kExportedAtMs),
            (Write{"a", *client::Json::Parse("[1.0,null]"), {}, milliseconds(1)}));
}

TEST(KeyLine, AKeyEndsAtTheEarlierOfItsTwoTimes) {
  for (const char* line :
       {R"({"key": 1, "value": 1, "ttl_ms": 500, "expires_at_ms": 1900000000500})",
        R"({"key": 1, "value": 1, "ttl_ms": 5e2, "expires_at_ms": 1900000000500.0})"}) {
    const KeyExpiry expiry = ParseKeyLine(line)->expiry;
    EXPECT_EQ(expiry.TtlMsAt(kExportedAtMs - 60'000), 500) << "with a clock that is behind";
    EXPECT_EQ(expiry.TtlMsAt(kExportedAtMs + 200), 300);
    EXPECT_FALSE(expiry.HasPassed(kExportedAtMs + 499));
    EXPECT_TRUE(expiry.HasPassed(kExportedAtMs + 500));
  }
}

TEST(KeyLine, EitherTimeMayStandAlone) {
  const KeyExpiry relative = ParseKeyLine(R"({"key": 1, "value": 1, "ttl_ms": 500})")->expiry;
  EXPECT_EQ(relative.TtlMsAt(kExportedAtMs), 500);
  EXPECT_FALSE(relative.HasPassed(kExportedAtMs));
  const KeyExpiry absolute =
      ParseKeyLine(R"({"key": 1, "value": 1, "expires_at_ms": 1900000000500})")->expiry;
  EXPECT_EQ(absolute.TtlMsAt(kExportedAtMs), 500);
}

TEST(KeyLine, SaysWhatIsWrong) {
  const auto problem = [](std::string_view line) { return MessageOf(ParseKeyLine(line).status()); };
  EXPECT_THAT(problem(R"({"key": "a", "val)"), HasSubstr("not JSON"));
  EXPECT_THAT(problem("[1]"), HasSubstr("not an object"));
  EXPECT_THAT(problem(R"({"key": "a"})"), HasSubstr("the value is missing"));
  EXPECT_THAT(problem(R"({"key": "a", "value": 1, "ttl": 5})"),
              HasSubstr(R"(unknown field "ttl")"));
  EXPECT_THAT(problem(R"({"key": "a", "value": 1, "ttl_ms": 0})"), HasSubstr("ttl_ms must be"));
  for (const std::string time :
       {"1900000000", "0", "-1", R"("2030-01-31")", "18446744073709551615"}) {
    EXPECT_THAT(problem(R"({"key": "a", "value": 1, "expires_at_ms": )" + time + "}"),
                HasSubstr("milliseconds since 1970"));
  }
}

}  // namespace
}  // namespace tidemark::cli
