// Context about a request, which is printed with its reply.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_REQUEST_CONTEXT_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_REQUEST_CONTEXT_H_

#include <cstdint>
#include <string>

namespace tidemark::cli {

struct RequestContext {
  std::string node;   // the node that answered
  uint64_t need = 0;  // the minimum log index of a session read; otherwise 0
  int64_t took_ms = 0;
  std::string others = "";    // nodes that failed before this reply, as in "n1 ended"; may be empty
  bool opening = false;       // the request was `open`, which gets a client id before a write
  bool of_write = false;      // the request was the client's automatic query for a write's outcome
  bool lacks_result = false;  // the reply lacks the result that the command should print
  bool completes = false;     // the client waits for the membership change to complete
  std::string recovery_hint = "";  // what would bring back a leader, if the client knows
  bool own_cluster = false;        // the client started the cluster
  bool one_command = false;        // no further command follows
  bool explained_by_replica = false;
  // A non-Tidemark node did not say whether the leader served the read.
  bool role_is_unknown = false;
  bool bounds_staleness = false;  // the read has a staleness bound, which may explain a wait
  uint64_t session_index = 0;     // the highest index that the session has seen
  bool is_stale = false;          // the read was served at an index below `need`
  bool plain_nodes = false;       // the nodes are not Tidemark's, so most commands do not work
  bool has_if_behind = false;     // the user passed --if-behind
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_REQUEST_CONTEXT_H_
