// The command line of a test or a benchmark that has a few plain flags. CLI11 reads it, but only
// one source includes that: it takes the compiler longer than all the rest of such a program.
#ifndef TIDEMARK_COMMON_PROCESS_FLAGS_H_
#define TIDEMARK_COMMON_PROCESS_FLAGS_H_

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace tidemark {

struct PlainFlag {
  const char* name;  // "--cycles"; without dashes for arguments that have no flag before them
  // Holds the default. Of a flag that is given twice the last value counts, but a vector gets all.
  std::variant<int*, int64_t*, uint64_t*, std::string*, std::vector<std::string>*> value;
  const char* help;
};

// Sets the values of `flags`. After --help or a wrong argument, prints the help or what is wrong,
// and ends the process.
void ReadPlainFlags(const char* description, const std::vector<PlainFlag>& flags, int argc,
                    char** argv);

}  // namespace tidemark

#endif  // TIDEMARK_COMMON_PROCESS_FLAGS_H_
