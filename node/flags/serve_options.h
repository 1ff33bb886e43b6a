// Builds the server::Options that `serve` runs with. The simulators use these functions too, so
// that they test the same configuration that users run.
#ifndef TIDEMARK_NODE_FLAGS_SERVE_OPTIONS_H_
#define TIDEMARK_NODE_FLAGS_SERVE_OPTIONS_H_

#include "common/base/time.h"
#include "node/server/options.h"

namespace tidemark::flags {

struct NodeFlags;

// Returns the default flags of `serve`, which has shorter timeouts than a node that runs on stdin
// and stdout.
NodeFlags DefaultServeFlags();

// `max_staleness` is the value of --http-max-staleness-ms. The caller adds the node's addresses,
// and decides whether the node may bootstrap.
server::Options ServerOptionsForServe(const NodeFlags& flags, Duration max_staleness);

// The options of a node with --data-dir and no other flag.
server::Options DefaultServeOptions();

}  // namespace tidemark::flags

#endif  // TIDEMARK_NODE_FLAGS_SERVE_OPTIONS_H_
