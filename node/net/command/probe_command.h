// What other commands use of `node probe`.
#ifndef TIDEMARK_NODE_NET_COMMAND_PROBE_COMMAND_H_
#define TIDEMARK_NODE_NET_COMMAND_PROBE_COMMAND_H_

#include "common/net/address.h"

namespace tidemark::net {

// Asks /readyz once, without TLS. Blocks until the server answers or ends.
bool PassesReadinessProbe(const Address& http);

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_COMMAND_PROBE_COMMAND_H_
