// Finds the cluster of a program that names none.
#ifndef TIDEMARK_CLIENT_ENVIRONMENT_H_
#define TIDEMARK_CLIENT_ENVIRONMENT_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "client/client.h"

namespace tidemark::client {

// Returns where `serve --dev` listens on this machine. Returns InvalidArgument if TIDEMARK_URL
// names another cluster, to which the packages for Python and JavaScript would write.
absl::StatusOr<std::string> LocalEndpoint();

// Returns the access token in this file, or an empty one for an empty path.
absl::StatusOr<std::string> ReadAccessToken(const std::string& path);

// Returns whether the file now has another token than `token`, which it then replaces.
bool RereadAccessToken(const std::string& path, std::string* token);

std::string TokenFileFromEnvironment();
// Reads the variables that stand for the flags of the command line.
absl::StatusOr<Options> OptionsFromEnvironment();
absl::StatusOr<Client::Route> RouteFromEnvironment();

// `source` is the flag or the variable that has this value.
absl::StatusOr<Client::Route> ParseRoute(std::string_view source, const std::string& value);

}  // namespace tidemark::client

#endif  // TIDEMARK_CLIENT_ENVIRONMENT_H_
