// What happened in a session with real clocks.
#ifndef TIDEMARK_CLIENT_CLI_RECORD_SESSION_LOG_H_
#define TIDEMARK_CLIENT_CLI_RECORD_SESSION_LOG_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "cluster/fault.h"

namespace tidemark::cli {

// A fault, or else a request.
struct SessionEvent {
  size_t command = 0;  // an index into SessionLog::commands
  std::optional<cluster::Fault> fault = {};
  std::string node = {};     // the node that was asked
  std::string request = {};  // the body
  std::string reply = {};    // the body; empty if none came in time
  std::string leader = {};   // the node that led afterwards; empty before any has shown itself
};

struct SessionLog {
  std::vector<std::string> nodes;
  std::vector<std::string> node_args;
  Duration delay;            // of messages between nodes, without a `lag`
  bool is_tidemark = false;  // whether the nodes are Tidemark's
  bool has_entries = false;  // whether they send the lists that `hold` withholds
  bool has_votes = false;    // whether they elect their leader
  bool has_files = false;    // whether they keep their data in --data-dir
  std::string first_leader = {};
  std::vector<std::string> commands = {};
  std::vector<SessionEvent> events = {};
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_RECORD_SESSION_LOG_H_
