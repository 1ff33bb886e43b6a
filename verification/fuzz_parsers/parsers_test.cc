// Changes valid inputs at random. //verification/fuzz_parsers:fuzzer looks for new paths through
// the code instead.
#include "verification/fuzz_parsers/parsers.h"

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "gtest/gtest.h"
#include "node/recorder/codec.h"

namespace tidemark::fuzz_parsers {
namespace {

size_t Below(size_t limit, Random* random) { return static_cast<size_t>(random->Next() % limit); }

void Change(const std::vector<std::string>& inputs, Random* random, std::string* bytes) {
  constexpr std::string_view kOdd("\0\1\x7f\x80\xff\"\\{}[],:.-0 \n", 18);
  const size_t at = Below(bytes->size() + 1, random);
  const std::string& other = inputs[Below(inputs.size(), random)];
  switch (random->Next() % 5) {
    case 0:
      if (at < bytes->size()) {
        (*bytes)[at] = static_cast<char>((*bytes)[at] ^ (1 << Below(8, random)));
      }
      break;
    case 1:
      if (at < bytes->size()) (*bytes)[at] = kOdd[Below(kOdd.size(), random)];
      break;
    case 2:
      bytes->insert(at, 1, kOdd[Below(kOdd.size(), random)]);
      break;
    case 3:
      bytes->erase(at, 1 + Below(8, random));
      break;
    default:  // a part of another input, or of the same
      bytes->insert(at, other, Below(other.size(), random), Below(30, random));
  }
}

// 10,000,000 by hand: --test_env=FUZZED_INPUTS=10000000.
int64_t InputsToTry() {
  const char* const inputs = std::getenv("FUZZED_INPUTS");
  return inputs == nullptr ? 100'000 : std::strtoll(inputs, nullptr, 10);
}

class ParsersTest : public ::testing::TestWithParam<Parser> {};

TEST_P(ParsersTest, AcceptsValidInputs) {
  for (const std::string& input : GetParam().valid_inputs()) {
    EXPECT_TRUE(GetParam().accepts(input)) << input;
  }
}

TEST_P(ParsersTest, SurvivesAnyInput) {
  const std::vector<std::string> inputs = GetParam().valid_inputs();
  const int64_t to_try = InputsToTry();
  Random random(1);
  int64_t accepted = 0;
  for (int64_t i = 0; i < to_try; ++i) {
    std::string bytes = inputs[Below(inputs.size(), &random)];
    do {
      Change(inputs, &random, &bytes);
    } while (random.Next() % 4 == 0);
    accepted += GetParam().accepts(bytes) ? 1 : 0;
  }
  // There is enough of both.
  EXPECT_GT(accepted, to_try / 100);
  EXPECT_LT(accepted, to_try / 100 * 99);
}

INSTANTIATE_TEST_SUITE_P(All, ParsersTest, ::testing::ValuesIn(Parsers()),
                         [](const auto& tested) { return std::string(tested.param.name); });

TEST(HelloParserTest, ALongNameIsRefusedWithAShortText) {
  for (const Parser& parser : Parsers()) {
    if (parser.name != "hellos") continue;
    std::string hello = parser.valid_inputs()[0];
    // The name of the node becomes 60,000 bytes long: the length of the fields is at byte 8, and
    // that of the name at byte 21.
    const std::string name(60'000, 'n');
    hello.replace(25, 2, name);
    const auto put = [&hello](size_t at, size_t number) {
      for (size_t i = 0; i < 4; ++i) hello[at + i] = static_cast<char>(number >> (8 * i));
    };
    put(8, hello.size() - 12);
    put(21, name.size());
    EXPECT_FALSE(parser.accepts(hello));
  }
}

// Only a node registers a writer. No line of a client has the meaning of such a request.
TEST(RecordedParserTest, ClientsOpenNoWritersOfNodes) {
  const server::Input input = protocol::ClientRequest{
      {"c1", 1, false}, protocol::WriteRequest{protocol::RegisterWriter{}}, {}};
  std::string part;
  recorder::AppendInputs(Time{}, std::span(&input, 1), &part);
  EXPECT_FALSE(recorder::ReadInputs(part.substr(1)).ok());
}

}  // namespace
}  // namespace tidemark::fuzz_parsers
