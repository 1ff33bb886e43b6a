// Hints about a node on this machine's default port, for a user who did not specify a cluster.
#ifndef TIDEMARK_CLIENT_CLI_FLAGS_DEFAULT_PORT_H_
#define TIDEMARK_CLIENT_CLI_FLAGS_DEFAULT_PORT_H_

namespace tidemark::cli {

// Warns on stderr that the temporary cluster's data will be discarded.
void WarnOfTemporaryCluster();

// Explains how to start a node, unless something already listens on the default port.
void AdviseIfNoNodeListens();

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_FLAGS_DEFAULT_PORT_H_
