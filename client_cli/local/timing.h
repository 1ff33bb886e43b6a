// Chooses timeouts for a cluster with slow messages, so that no node gives up before an answer can
// arrive.
#ifndef TIDEMARK_CLIENT_CLI_LOCAL_TIMING_H_
#define TIDEMARK_CLIENT_CLI_LOCAL_TIMING_H_

#include <string>
#include <vector>

#include "common/base/time.h"

namespace tidemark::cli {

struct Timing {
  Duration request_timeout;        // of the nodes
  Duration timeout;                // how long the client waits for an answer: a little longer
  std::vector<std::string> flags;  // for the nodes; empty if their defaults are enough
};

// `delay` is the time that a message takes from one node to another. An election takes two rounds
// of messages and fits several times into an election timeout; a bootstrap with an election and a
// write fits into a request timeout.
Timing TimingFor(Duration delay);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCAL_TIMING_H_
