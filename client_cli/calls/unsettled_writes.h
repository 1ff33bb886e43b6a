// Remembers the command lines of recent writes with unknown outcomes, to show them with late
// replies.
#ifndef TIDEMARK_CLIENT_CLI_CALLS_UNSETTLED_WRITES_H_
#define TIDEMARK_CLIENT_CLI_CALLS_UNSETTLED_WRITES_H_

#include <cstdint>
#include <map>
#include <string>

#include "client/core.h"
#include "client/describe.h"

namespace tidemark::cli {

class UnsettledWrites {
 public:
  void Add(uint64_t call_id, const std::string& command_line);
  // Returns a message about the late reply, and forgets its write.
  std::string TakeLateReplyMessage(const client::LateReply& late_reply,
                                   const client::EndpointNames& endpoint_names);

 private:
  std::map<uint64_t, std::string> command_lines_by_call_;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_CALLS_UNSETTLED_WRITES_H_
