// The parsers of data that others can send to a node or write into its files, as functions for a
// fuzzer. Each takes any bytes and checks what must hold for every input.
#ifndef TIDEMARK_VERIFICATION_FUZZ_PARSERS_PARSERS_H_
#define TIDEMARK_VERIFICATION_FUZZ_PARSERS_PARSERS_H_

#include <string>
#include <string_view>
#include <vector>

namespace tidemark::fuzz_parsers {

struct Parser {
  std::string_view name;
  // Parses `bytes`. Returns whether they are valid. Aborts if the parser is wrong.
  bool (*accepts)(std::string_view bytes);
  std::vector<std::string> (*valid_inputs)();
};

const std::vector<Parser>& Parsers();

}  // namespace tidemark::fuzz_parsers

#endif  // TIDEMARK_VERIFICATION_FUZZ_PARSERS_PARSERS_H_
