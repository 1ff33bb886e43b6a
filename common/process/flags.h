// Flag parsing for tests and benchmarks that have only a few simple flags. It hides CLI11 in one
// source file, because CLI11 takes longer to compile than the rest of such a program.
#ifndef TIDEMARK_COMMON_PROCESS_FLAGS_H_
#define TIDEMARK_COMMON_PROCESS_FLAGS_H_

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace tidemark {

struct PlainFlag {
  const char* name;  // such as "--cycles"; without dashes for a positional argument
  // The variable to set, which holds the default. If a flag is repeated, the last value wins, but a
  // vector gets all values.
  std::variant<int*, int64_t*, uint64_t*, std::string*, std::vector<std::string>*> value;
  const char* help;
};

// Sets the values of `flags`. After --help or a wrong argument, prints the help or what is wrong,
// and ends the process.
void ReadPlainFlags(const char* description, const std::vector<PlainFlag>& flags, int argc,
                    char** argv);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_FLAGS_H_
