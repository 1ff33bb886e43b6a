// Tells a user who has named no cluster whether a node runs on this machine.
#ifndef TIDEMARK_CLIENT_CLI_DEFAULT_PORT_H_
#define TIDEMARK_CLIENT_CLI_DEFAULT_PORT_H_

namespace tidemark::cli {

// Says on stderr that the session's data will be thrown away.
void WarnOfTemporaryCluster();

// For a command that has failed at the default port: says how to start a node, unless one listens.
void AdviseIfNoNodeListens();

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_DEFAULT_PORT_H_
