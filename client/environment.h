// Reads a client's default options from environment variables and token files.
#ifndef TIDEMARK_CLIENT_ENVIRONMENT_H_
#define TIDEMARK_CLIENT_ENVIRONMENT_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "client/client.h"

namespace tidemark::client {

// Returns the address on which `serve --dev` listens on this machine. Returns InvalidArgument if
// TIDEMARK_URL (which the Python and JavaScript clients use) points elsewhere, because this client
// would then write to a different cluster than they do.
absl::StatusOr<std::string> LocalEndpoint();

// Returns the access token in this file, or an empty string if `path` is empty.
absl::StatusOr<std::string> ReadAccessToken(const std::string& path);

// Rereads the token file into `*token`. Returns whether the token has changed.
bool RereadAccessToken(const std::string& path, std::string* token);

std::string TokenFileFromEnvironment();
// Reads the options from the environment variables that correspond to the command line's flags.
absl::StatusOr<Options> OptionsFromEnvironment();
absl::StatusOr<Client::Route> RouteFromEnvironment();

// Parses "ordered" or "nearest". `source` names the flag or variable in the error message.
absl::StatusOr<Client::Route> ParseRoute(std::string_view source, const std::string& value);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ENVIRONMENT_H_
