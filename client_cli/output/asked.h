// How a request was answered. This is printed with the reply.
#ifndef TIDEMARK_CLIENT_CLI_OUTPUT_ASKED_H_
#define TIDEMARK_CLIENT_CLI_OUTPUT_ASKED_H_

#include <cstdint>
#include <string>

namespace tidemark::cli {

struct Asked {
  std::string node;   // the node that answered
  uint64_t need = 0;  // a ryw_read's minimum index; 0 for other requests
  int64_t took_ms = 0;
  std::string others = "";    // nodes that did not answer before: "n1 ended"; may be empty
  bool opening = false;       // the request was `open`, which gets a client id before a write
  bool of_write = false;      // the request was `fate`, which the client sends itself after a write
  bool lacks_result = false;  // the reply does not say what the command was to print
  bool completes = false;     // the client waits until the change of the members is made
  std::string recovery_hint = "";  // what would bring back a leader, if the client knows
  bool own_cluster = false;        // the client has started it
  bool one_command = false;        // no further command follows
  bool explained_by_replica = false;
  bool role_is_unknown = false;   // a plain node has not said that a leader served the read
  bool bounds_staleness = false;  // so the node may have waited for the leader, and not for `need`
  uint64_t session_index = 0;     // the highest that the session has seen
  bool is_stale = false;          // see IndexOfStaleRead
  bool plain_nodes = false;       // so only the commands for `write` and `ryw_read` work
  bool has_if_behind = false;     // so the user has chosen between waiting and redirecting
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_OUTPUT_ASKED_H_
