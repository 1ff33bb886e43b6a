// Remembers what the user typed for each write whose outcome stayed unknown, so that an answer
// which comes after the command has ended can name its write.
#ifndef TIDEMARK_CLIENT_CLI_SHELL_UNSETTLED_WRITES_H_
#define TIDEMARK_CLIENT_CLI_SHELL_UNSETTLED_WRITES_H_

#include <cstdint>
#include <map>
#include <string>

#include "client/core.h"
#include "client/describe.h"

namespace tidemark::cli {

class UnsettledWrites {
 public:
  void Add(uint64_t call, const std::string& line);
  // Returns what to tell the user, and forgets the write.
  std::string Describe(const client::LateReply& late, const client::EndpointWords& words);

 private:
  std::map<uint64_t, std::string> lines_;  // by call
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_SHELL_UNSETTLED_WRITES_H_
