#include "client/environment.h"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cstdlib>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/concat.h"
#include "common/base/status_text.h"
#include "common/net/address.h"
#include "common/text/one_line.h"
#include "common/text/shell_word.h"
#include "common/text/text_file.h"
#include "common/text/trimmed.h"

namespace tidemark::client {
namespace {

std::string GetEnvOrEmpty(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool ContainsLocalHttpUrl(const std::string& urls) {
  const std::vector<std::string> entries = absl::StrSplit(urls, ',');
  for (const std::string& entry : entries) {
    std::string_view url = Trimmed(entry);
    if (const size_t scheme_end = url.find("://"); scheme_end != url.npos) {
      url.remove_prefix(scheme_end + 3);
    }
    if (url.ends_with('/')) url.remove_suffix(1);
    if (url.ends_with(":7410")) url.remove_suffix(5);
    if (url == "127.0.0.1" || url == "localhost") return true;
  }
  return false;
}

// Returns whether the file looks like a secret that a container runtime mounted, with a mode (0644
// or 0444) that the user cannot change. Such files belong to root, are on a read-only mount, or are
// Kubernetes links through "..data".
bool IsMountedSecret(const std::string& path, const struct stat& file_stat) {
  if (file_stat.st_uid == 0 && geteuid() != 0) return true;
  struct statvfs mount = {};
  if (statvfs(path.c_str(), &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0) return true;
  constexpr std::string_view kKubernetesLinkPrefix = "..data/";
  std::string target(kKubernetesLinkPrefix.size(), '\0');
  return readlink(path.c_str(), target.data(), target.size()) > 0 &&
         target == kKubernetesLinkPrefix;
}

}  // namespace

absl::StatusOr<std::string> LocalEndpoint() {
  const std::string urls = GetEnvOrEmpty("TIDEMARK_URL");
  if (urls.empty() || ContainsLocalHttpUrl(urls)) return Concat("127.0.0.1:", net::kClientPort);
  return absl::InvalidArgumentError(
      "TIDEMARK_URL names ports for HTTP, but this client speaks the line protocol: set "
      "TIDEMARK_CONNECT to the nodes' ports for clients (--client-listen)");
}

absl::StatusOr<std::string> ReadAccessToken(const std::string& path) {
  if (path.empty()) return "";
  struct stat file_stat = {};
  if (stat(path.c_str(), &file_stat) == 0 && S_ISREG(file_stat.st_mode) &&
      (file_stat.st_mode & S_IROTH) && !IsMountedSecret(path, file_stat)) {
    return absl::InvalidArgumentError(Concat("every user of this machine can read the token in ",
                                             path, ": chmod o-r ", ShellPath(path)));
  }
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  if (!text.ok()) {
    return absl::InvalidArgumentError(
        Concat("there is no token in ", path, ": ", MessageOf(text.status())));
  }
  const std::string_view token = FirstLineThatIsNoComment(*text);
  if (token.empty()) return absl::InvalidArgumentError(Concat("there is no token in ", path));
  return std::string(token);
}

bool RereadAccessToken(const std::string& path, std::string* token) {
  // Reread only regular files: a pipe can be read only once, and reopening it may block.
  struct stat file_stat = {};
  if (stat(path.c_str(), &file_stat) != 0 || !S_ISREG(file_stat.st_mode)) return false;
  const absl::StatusOr<std::string> new_token = ReadAccessToken(path);
  return new_token.ok() && std::exchange(*token, *new_token) != *new_token;
}

std::string TokenFileFromEnvironment() { return GetEnvOrEmpty("TIDEMARK_TOKEN_FILE"); }

absl::StatusOr<Options> OptionsFromEnvironment() {
  const std::string connect_env = GetEnvOrEmpty("TIDEMARK_CONNECT");
  const absl::StatusOr<std::string> endpoints = connect_env.empty() ? LocalEndpoint() : connect_env;
  if (!endpoints.ok()) return endpoints.status();
  absl::StatusOr<std::string> token = ReadAccessToken(TokenFileFromEnvironment());
  if (!token.ok()) return token.status();
  Options options{.endpoints = absl::StrSplit(*endpoints, ',', absl::SkipWhitespace()),
                  .token = *std::move(token)};
  const std::string insecure_env = GetEnvOrEmpty("TIDEMARK_INSECURE_NETWORK");
  if (!insecure_env.empty() && !absl::SimpleAtob(insecure_env, &options.insecure_network)) {
    return absl::InvalidArgumentError(
        Concat("TIDEMARK_INSECURE_NETWORK must be true or false, not \"",
               OneLine(insecure_env, 100), "\""));
  }
  Tls tls{GetEnvOrEmpty("TIDEMARK_CA"), GetEnvOrEmpty("TIDEMARK_CERT"),
          GetEnvOrEmpty("TIDEMARK_KEY"), GetEnvOrEmpty("TIDEMARK_KEY_PASSWORD_FILE")};
  if (!tls.ca.empty()) {
    options.tls = std::move(tls);
  } else if (!tls.certificate.empty() || !tls.key.empty()) {
    return absl::InvalidArgumentError(
        "TIDEMARK_CERT and TIDEMARK_KEY need TIDEMARK_CA: without it the connection is not "
        "encrypted");
  }
  return options;
}

absl::StatusOr<Client::Route> RouteFromEnvironment() {
  const std::string route = GetEnvOrEmpty("TIDEMARK_ROUTE");
  if (route.empty()) return Client::Route::kOrdered;
  return ParseRoute("TIDEMARK_ROUTE", route);
}

absl::StatusOr<Client::Route> ParseRoute(std::string_view source, const std::string& value) {
  if (value == "ordered") return Client::Route::kOrdered;
  if (value == "nearest") return Client::Route::kNearest;
  return absl::InvalidArgumentError(
      Concat(source, " must be ordered or nearest, not \"", OneLine(value, 100), "\""));
}

}  // namespace tidemark::client
