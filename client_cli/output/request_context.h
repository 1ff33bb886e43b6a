// Context about a request, which is printed with its reply.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_REQUEST_CONTEXT_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_REQUEST_CONTEXT_H_

#include <cstdint>
#include <string>

namespace tidemark::cli {

struct RequestContext {
  std::string node;        // the node that answered
  uint64_t min_index = 0;  // the minimum log index of a session read; otherwise 0
  int64_t duration_ms = 0;
  std::string earlier_failures = "";  // at other nodes, as in "n1 ended"; may be empty
  bool is_registration = false;  // the request was `open`, which gets a client id before a write
  bool is_automatic_fate_query = false;
  bool lacks_result = false;  // the reply lacks the result that the command should print
  bool awaits_membership_change = false;  // the client waits until it is complete
  std::string recovery_hint = "";         // what would bring back a leader, if the client knows
  bool is_local_cluster = false;          // the client started the cluster
  bool is_single_command = false;         // no further command follows
  bool is_explained_by_replica = false;
  // A non-Tidemark node did not say whether the leader served the read.
  bool is_role_unknown = false;
  bool has_staleness_bound = false;    // such a bound may explain a read's wait
  uint64_t session_index = 0;          // the highest index that the session has seen
  bool is_stale = false;               // the read was served at an index below `min_index`
  bool has_third_party_nodes = false;  // if so, most commands do not work
  bool has_if_behind = false;          // the user passed --if-behind
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_REQUEST_CONTEXT_H_
