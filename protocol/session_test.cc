// Tests the text form of sessions.
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/concat.h"
#include "common/base/random.h"
#include "common/json/checked.h"
#include "common/json/json.h"
#include "common/json/view.h"
#include "gtest/gtest.h"
#include "protocol/session_codec.h"
#include "protocol/session_text.h"

namespace tidemark::protocol {

using json::kMaxSafeInteger;

namespace {

constexpr Session kSession{0x9f3a1c20, 12, 2, 0x5be1c09a};

std::string TextOf(const Session& session) {
  std::string text;
  AppendSessionText(session, &text);
  return text;
}

Session SomeSession(Random* random) {
  auto count = [&] { return static_cast<uint64_t>(random->Between(1, kMaxSafeInteger)); };
  return {random->NextIdentity32(), count(), count(), static_cast<uint32_t>(random->Next())};
}

TEST(SessionText, IsSpelledAsTheDocumentsSpellIt) {
  EXPECT_EQ(TextOf(kSession), "9f3a1c20:12:2:5be1c09a");
  EXPECT_EQ(TextOf({1, 9007199254740991, 1, 0}), "00000001:9007199254740991:1:00000000");
}

TEST(SessionText, ComesBackAsItWasWritten) {
  Random random(1);
  for (int i = 0; i < 1000; ++i) {
    Session session = SomeSession(&random);
    absl::StatusOr<Session> parsed = ParseSessionText(TextOf(session));
    ASSERT_TRUE(parsed.ok()) << parsed.status();
    EXPECT_EQ(*parsed, session);
  }
}

TEST(SessionText, HasASecondIndexOnlyAboveTheFirstAndComesBackWithIt) {
  Random random(2);
  const auto of_any_length = [&] {
    return static_cast<uint64_t>(random.Between(1, (kMaxSafeInteger - 1) >> random.Between(0, 52)));
  };
  for (int i = 0; i < 1000; ++i) {
    Session session = SomeSession(&random);
    const uint64_t index = session.index = of_any_length();
    session.cluster = (session.cluster >> random.Between(0, 31)) | 1;
    session.stamp >>= random.Between(0, 31);
    for (const uint64_t up_to :
         {index - 1, index, index + 1, of_any_length(), uint64_t{kMaxSafeInteger}}) {
      std::string text = "+";
      AppendSessionText(session, &text, up_to);
      uint64_t parsed_up_to = 0;
      const absl::StatusOr<Session> parsed = ParseSessionText(text.substr(1), &parsed_up_to);
      ASSERT_TRUE(parsed.ok()) << text;
      ASSERT_EQ(*parsed, session) << text;
      ASSERT_EQ(parsed_up_to, up_to > index ? up_to : 0) << text;
    }
  }
}

TEST(SessionText, WithAWrongSecondIndexIsRefused) {
  for (const char* second : {"", "11", "12", "013", "13x", "13-14", "9007199254740992"}) {
    uint64_t up_to = 0;
    EXPECT_FALSE(ParseSessionText(Concat("9f3a1c20:12-", second, ":2:5be1c09a"), &up_to).ok())
        << second;
  }
}

std::string SessionErrorOf(std::string_view text) {
  absl::StatusOr<Session> parsed = ParseSessionText(text);
  if (parsed.ok()) return "taken";
  EXPECT_EQ(parsed.status().code(), absl::StatusCode::kInvalidArgument);
  return std::string(parsed.status().message());
}

TEST(SessionText, IsRefusedWithWhatIsWrong) {
  struct Case {
    std::string_view text;
    std::string_view error;
  };
  constexpr std::string_view kCount = "expected an integer from 1 to 9007199254740991, got ";
  constexpr std::string_view kHex = "expected a string of 8 hexadecimal digits in lower case, got ";
  auto wrong = [](std::string_view why) {
    return Concat("a session is written CLUSTER:INDEX:TERM:STAMP, as 9f3a1c20:12:2:5be1c09a; ",
                  why);
  };
  for (const auto& [text, error] : std::vector<Case>{
           {"", R"(got 1 part: "")"},
           {"12", R"(got 1 part: "12")"},
           {"9f3a1c20:12:2", R"(got 3 parts: "9f3a1c20:12:2")"},
           {"9f3a1c20:12:2:5be1c09a:", R"(got 5 parts: "9f3a1c20:12:2:5be1c09a:")"},
       }) {
    EXPECT_EQ(SessionErrorOf(text), wrong(error));
  }
  for (std::string_view bad : {"", "x", "0x1", "+1", "-1", " 1", "1 ", "012", "1.0", "1e3", "٣"}) {
    const std::string quoted = Concat("\"", bad, "\"");
    EXPECT_EQ(SessionErrorOf(Concat("9f3a1c20:", bad, ":2:5be1c09a")),
              wrong(Concat("index: ", kCount, quoted)));
    EXPECT_EQ(SessionErrorOf(Concat("9f3a1c20:12:", bad, ":5be1c09a")),
              wrong(Concat("term: ", kCount, quoted)));
  }
  for (std::string_view bad : {"0", "9007199254740992", "18446744073709551617"}) {
    EXPECT_EQ(SessionErrorOf(Concat("9f3a1c20:", bad, ":2:5be1c09a")),
              wrong(Concat("index: ", kCount, bad)));
    EXPECT_EQ(SessionErrorOf(Concat("9f3a1c20:12:", bad, ":5be1c09a")),
              wrong(Concat("term: ", kCount, bad)));
  }
  for (std::string_view bad : {"", "9F3A1C20", "9f3a1c2", "9f3a1c200", " 9f3a1c2", "9f3a1c2g"}) {
    const std::string quoted = Concat("\"", bad, "\"");
    EXPECT_EQ(SessionErrorOf(Concat(bad, ":12:2:5be1c09a")),
              wrong(Concat("cluster: ", kHex, quoted)));
    EXPECT_EQ(SessionErrorOf(Concat("9f3a1c20:12:2:", bad)),
              wrong(Concat("stamp: ", kHex, quoted)));
  }
  EXPECT_EQ(SessionErrorOf("00000000:12:2:5be1c09a"),
            wrong(R"(cluster: expected an identity that is not zero, got "00000000")"));
}

TEST(SessionText, CutAnywhereOrLongerIsRefused) {
  const std::string text = TextOf(kSession);
  for (size_t size = 0; size < text.size(); ++size) {
    EXPECT_NE(SessionErrorOf(text.substr(0, size)), "taken");
  }
  for (std::string_view more : {" ", "\n", "0", ":", "\""}) {
    EXPECT_NE(SessionErrorOf(Concat(text, more)), "taken");
    EXPECT_NE(SessionErrorOf(Concat(more, text)), "taken");
  }
}

TEST(SessionText, WithAnyByteChangedIsRefusedOrMeansWhatItSays) {
  const std::string text = TextOf(kSession);
  for (size_t at = 0; at < text.size(); ++at) {
    for (int byte = 0; byte < 256; ++byte) {
      std::string changed = text;
      changed[at] = static_cast<char>(byte);
      absl::StatusOr<Session> parsed = ParseSessionText(changed);
      if (parsed.ok()) {
        EXPECT_EQ(TextOf(*parsed), changed);
      }
    }
  }
}

// Returns the session that the decoder of JSON makes of the four parts, or its error.
std::string DecodedAsJson(const std::array<std::string, 4>& parts) {
  const auto count = [](const std::string& part) {
    const bool is_number = !part.empty() && part.find_first_not_of("0123456789") == part.npos &&
                           (part == "0" || !part.starts_with('0'));
    return is_number ? json::Json::NumberText(part) : json::Json::String(part);
  };
  const json::Json object = json::Json::Object({{"cluster", json::Json::String(parts[0])},
                                                {"index", count(parts[1])},
                                                {"term", count(parts[2])},
                                                {"stamp", json::Json::String(parts[3])}});
  const json::JsonViews views = json::ViewsOf(object);
  json::Problem problem;
  const Session session = DecodeSession(json::Checked(views.root(), &problem), kMaxSafeInteger);
  if (!problem.found()) return TextOf(session);
  return Concat("a session is written CLUSTER:INDEX:TERM:STAMP, as 9f3a1c20:12:2:5be1c09a; ",
                problem.text);
}

TEST(SessionText, IsAcceptedAndRefusedExactlyAsTheSameSessionInJson) {
  const std::vector<std::string> identities = {
      "9f3a1c20", "00000000", "00000001",  "ffffffff",         "12345678",
      "",         "9f3a1c2",  "09f3a1c20", "000000009f3a1c20", "9F3A1C20",
      "9f3a1c2g", "9f3a1c2`", "9f3a1c2/",  "9f3a1c2\xb0"};
  const std::vector<std::string> counts = {"1",
                                           "12",
                                           "999999999999999",
                                           "1000000000000000",
                                           "9007199254740991",
                                           "9007199254740992",
                                           "10000000000000000",
                                           "18446744073709551617",
                                           "",
                                           "0",
                                           "012",
                                           "1a",
                                           "1/",
                                           "+1"};
  const auto text_of = [](const absl::StatusOr<Session>& parsed) {
    return parsed.ok() ? TextOf(*parsed) : std::string(parsed.status().message());
  };
  for (const std::string& cluster : identities) {
    for (const std::string& index : counts) {
      for (const std::string& term : counts) {
        for (const std::string& stamp : identities) {
          const std::string text = Concat(cluster, ":", index, ":", term, ":", stamp);
          const std::string expected = DecodedAsJson({cluster, index, term, stamp});
          uint64_t up_to = 0;
          ASSERT_EQ(text_of(ParseSessionText(text)), expected) << text;
          ASSERT_EQ(text_of(ParseSessionText(text, &up_to)), expected) << text;
          ASSERT_EQ(up_to, 0u) << text;
        }
      }
    }
  }
}

TEST(SessionText, WithASecondIndexIsRefusedWhereOnlyOneIsExpected) {
  EXPECT_FALSE(ParseSessionText("9f3a1c20:12-15:2:5be1c09a").ok());
}

TEST(SessionText, OfAnyLengthMakesNoLongError) {
  EXPECT_LT(SessionErrorOf(std::string(1 << 20, ':')).size(), 200u);
  EXPECT_LT(SessionErrorOf(std::string(1 << 20, 'x')).size(), 200u);
  EXPECT_LT(SessionErrorOf(Concat("9f3a1c20:", std::string(1 << 20, '9'), ":2:5be1c09a")).size(),
            250u);
}

TEST(SessionJson, IsWhatRepliesCarry) {
  std::string written;
  AppendSession(kSession, &written);
  EXPECT_EQ(written, R"({"cluster": "9f3a1c20", "index": 12, "term": 2, "stamp": "5be1c09a"})");
}

}  // namespace
}  // namespace tidemark::protocol
