// Runs one of the parsers under libFuzzer:
//
//   mkdir /tmp/lines
//   PARSER=lines bazel run --config=fuzz //verification/fuzz_parsers:fuzzer -- /tmp/lines
//   -runs=10000000
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string_view>

#include "common/base/concat.h"
#include "verification/fuzz_parsers/parsers.h"

namespace {

using tidemark::fuzz_parsers::Parser;

const Parser& ChosenParser() {
  static const Parser* const chosen = [] {
    const char* const name = std::getenv("PARSER");
    for (const Parser& parser : tidemark::fuzz_parsers::Parsers()) {
      if (name != nullptr && parser.name == name) return &parser;
    }
    std::fputs("Set PARSER to frames, lines, http, hellos or tokens.\n", stderr);
    std::exit(2);
  }();
  return *chosen;
}

}  // namespace

// Puts valid inputs into the folder that is the first argument.
extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  const Parser& parser = ChosenParser();
  if (*argc < 2 || (*argv)[1][0] == '-') return 0;
  int number = 0;
  for (const std::string& input : parser.valid_inputs()) {
    std::ofstream(tidemark::Concat((*argv)[1], "/valid-", ++number)) << input;
  }
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ChosenParser().accepts(std::string_view(reinterpret_cast<const char*>(data), size));
  return 0;
}
