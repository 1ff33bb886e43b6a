#include "client_cli/export/key_reader.h"

#include <string>

#include "common/base/concat.h"
#include "gtest/gtest.h"

namespace tidemark::cli {
namespace {

// Returns "line.item text;" for each text, which must not depend on how the bytes arrive.
std::string KeyTextsIn(std::string_view bytes, size_t max_bytes = 100) {
  std::string found[2];
  for (const bool bytewise : {false, true}) {
    const KeyReader::Handler note = [&](const ImportObjectText& one) {
      ConcatTo(&found[bytewise], one.line, ".", one.array_position, " ",
               one.problem.empty() ? one.text : one.problem, ";");
    };
    KeyReader reader(max_bytes);
    const size_t step = bytewise ? 1 : bytes.size();
    for (size_t at = 0; at < bytes.size(); at += step) reader.Feed(bytes.substr(at, step), note);
    reader.Finish(note);
  }
  EXPECT_EQ(found[0], found[1]);
  return found[0];
}

TEST(KeyReader, FindsObjectsInLinesAndArrays) {
  EXPECT_EQ(KeyTextsIn("\uFEFF{}\r\n\r\n\uFEFF{\n}\r{}"), "1.0 {};3.0 {\n};5.0 {};");
  EXPECT_EQ(KeyTextsIn("[{},\n {}]\n[] [{}]"), "1.1 {};2.2 {};3.1 {};");
  EXPECT_EQ(KeyTextsIn(R"({"}\"\\": [{}, []]}{})"), R"(1.0 {"}\"\\": [{}, []]};1.0 {};)");
}

TEST(KeyReader, EndsABrokenObjectAtOnce) {
  EXPECT_EQ(KeyTextsIn("{\"a\n{}"), "1.0 {\"a\n;2.0 {};");
  EXPECT_EQ(KeyTextsIn("{\"a\": 1\n{"), "1.0 {\"a\": 1\n{;");
  EXPECT_EQ(KeyTextsIn("{\"a\": 1", 6), "1.0 the object is longer than any key and value can be;");
}

TEST(KeyReader, NoticesAnArrayThatIsCutBetweenItems) {
  EXPECT_EQ(KeyTextsIn("[{},\n"), "1.1 {};2.2 the file is cut short: its array has no ];");
}

}  // namespace
}  // namespace tidemark::cli
