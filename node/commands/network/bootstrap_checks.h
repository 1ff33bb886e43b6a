// Startup checks of `node serve` that keep an operator's mistake from creating a second, empty
// cluster.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_BOOTSTRAP_CHECKS_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_BOOTSTRAP_CHECKS_H_

#include "absl/status/status.h"
#include "node/logging/log.h"
#include "node/serve/network_driver.h"

namespace tidemark::net {

// Turns the bootstrap off in `options` if necessary, and logs why. Fails if the data directory
// cannot be read, or if --data-dir seems to be mistyped.
absl::Status CheckBootstrap(NetworkOptions* options, logging::Log* log);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_BOOTSTRAP_CHECKS_H_
