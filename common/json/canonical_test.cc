#include "common/json/canonical.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/concat.h"
#include "common/base/random.h"
#include "common/json/parse.h"
#include "common/json/scan.h"
#include "gtest/gtest.h"

namespace tidemark::json {
namespace {

// Returns a canonical array or object.
std::string RandomDocument(Random* random, int depth) {
  static const std::vector<std::string> kSortedKeys = {
      "", " ", "a", "a key that is rather long", "a!", "aa", "b", "value", "ü"};
  static const std::vector<std::string> kAtoms = {"null",
                                                  "true",
                                                  "false",
                                                  "0",
                                                  "-0",
                                                  "10",
                                                  "-1.50",
                                                  "1e9",
                                                  "2.5E-3",
                                                  R"("")",
                                                  R"("a, b: ]}")",
                                                  R"("\"\b\f\n\r\t\\")",
                                                  R"("ü€😀")",
                                                  R"("fifteen letters")",
                                                  R"("more than sixteen letters")"};
  const bool is_object = random->Next() % 2 == 0;
  std::string parts;
  for (const std::string& key : kSortedKeys) {
    if (random->Next() % 3 != 0) continue;
    if (!parts.empty()) parts += ',';
    if (is_object) ConcatTo(&parts, "\"", key, "\":");
    parts += depth > 1 && random->Next() % 4 == 0 ? RandomDocument(random, depth - 1)
                                                  : kAtoms[random->Next() % kAtoms.size()];
  }
  return is_object ? Concat("{", parts, "}") : Concat("[", parts, "]");
}

void ExpectKeptAsParsed(const std::string& value, int max_depth = 9) {
  const std::string text = Concat(R"({"value": )", value, "}");
  const absl::StatusOr<Json> tree = ParseWithErrorMessage(text, {max_depth}, nullptr);
  const std::optional<JsonScan> scan = ScanJsonKeeping("value", text, max_depth);
  ASSERT_EQ(scan ? scan->root().Canonical() : "invalid", tree.ok() ? tree->Canonical() : "invalid")
      << text;
}

TEST(CanonicalPrefix, FindsTheEndOfADocumentButNotOfAPartOfIt) {
  Random random(1);
  for (int i = 0; i < 500; ++i) {
    const std::string text = RandomDocument(&random, 3);
    ASSERT_EQ(CanonicalPrefix(text, 3), text.size()) << text;
    ASSERT_EQ(CanonicalPrefix(text + text, 3), text.size()) << text;
    for (size_t size = 0; size < text.size(); ++size) {
      // A sanitizer notices a read beyond this copy.
      const std::vector<char> part(text.data(), text.data() + size);
      ASSERT_EQ(CanonicalPrefix({part.data(), size}, 3), 0U) << text;
    }
  }
}

TEST(ScanJsonKeeping, AgreesWithTheTreeParserOnDamagedDocuments) {
  const std::vector<std::string> pieces = {
      "",    "",        " ",       "\t",      "\"",       "\\",
      ",",   ":",       "[",       "]",       "{",        "}",
      "0",   "-",       "+",       ".",       "e",        "a",
      "b",   "\x1f",    "\x7f",    "\x80",    "\xc3",     "\\/",
      "\\n", "\\u0061", "\\u001f", "\\ud800", "\"a\":1,", std::string(1, '\0')};
  Random random(2);
  for (int i = 0; i < 30'000; ++i) {
    std::string text = RandomDocument(&random, 3);
    for (int64_t edits = random.Between(0, 2); edits > 0; --edits) {
      const size_t at = random.Next() % text.size();
      const size_t removed = random.Next() % 2;
      text.replace(at, removed, pieces[random.Next() % pieces.size()]);
    }
    ASSERT_NO_FATAL_FAILURE(ExpectKeptAsParsed(text, static_cast<int>(random.Between(3, 5))));
  }
}

TEST(ScanJsonKeeping, OrdersKeysByTheirCharactersAndRefusesDuplicates) {
  const std::vector<std::string> keys = {"", "a", "a ", "ab", "A", "\\n", "\\\"", "\\u0061", "ü"};
  for (const std::string& first : keys) {
    for (const std::string& second : keys) {
      ExpectKeptAsParsed(Concat("{\"", first, "\":1,\"", second, "\":2}"));
    }
  }
}

TEST(ScanJsonKeeping, RefusesNestingThatWouldOverflowTheStack) {
  ExpectKeptAsParsed(std::string(1'000'000, '['));
}

TEST(ScanJsonKeeping, TakesApartAllButTheCanonicalMembersOfThatName) {
  const std::optional<JsonScan> scan =
      ScanJsonKeeping("v", R"([{"v": [1, 2]}, {"v": [1,2], "w": [3]}, "v", [4]])", 9);
  ASSERT_TRUE(scan);
  const auto items = scan->root().items();
  EXPECT_TRUE(items[0].Find("v")->is_array());
  EXPECT_EQ(items[1].Find("v")->AsWritten(), "[1,2]");
  EXPECT_TRUE(items[1].Find("w")->is_array());
  EXPECT_TRUE(items[3].is_array());
}

}  // namespace
}  // namespace tidemark::json
