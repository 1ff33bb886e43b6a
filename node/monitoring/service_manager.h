// Reports the node's state to systemd (sd_notify(3)).
#ifndef TIDEMARK_NODE_MONITORING_SERVICE_MANAGER_H_
#define TIDEMARK_NODE_MONITORING_SERVICE_MANAGER_H_

#include <string_view>

#include "absl/status/status.h"

namespace tidemark::monitoring {

// Sends `state`, such as "READY=1", to the socket in NOTIFY_SOCKET. Does nothing if that variable
// is not set. Waits for a second at most.
absl::Status NotifyServiceManager(std::string_view state);

}  // namespace tidemark::monitoring

#endif  // TIDEMARK_NODE_MONITORING_SERVICE_MANAGER_H_
