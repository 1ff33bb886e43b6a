// The part of `node probe` that other commands use.
#ifndef TIDEMARK_NODE_COMMANDS_NETWORK_PROBE_COMMAND_H_
#define TIDEMARK_NODE_COMMANDS_NETWORK_PROBE_COMMAND_H_

#include "common/net/address.h"

namespace tidemark::net {

// Requests /readyz once, without TLS, and returns whether the status is 200. Has no timeout.
bool PassesReadinessProbe(const Address& http);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_COMMANDS_NETWORK_PROBE_COMMAND_H_
