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

std::string VariableOrEmpty(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool NamesLocalHttpPort(const std::string& urls) {
  const std::vector<std::string> all = absl::StrSplit(urls, ',');
  for (const std::string& one : all) {
    std::string_view url = Trimmed(one);
    if (const size_t scheme = url.find("://"); scheme != url.npos) url.remove_prefix(scheme + 3);
    if (url.ends_with('/')) url.remove_suffix(1);
    if (url.ends_with(":7410")) url.remove_suffix(5);
    if (url == "127.0.0.1" || url == "localhost") return true;
  }
  return false;
}

// Returns whether the file looks like a secret that a container runtime mounted, with a mode (0644
// or 0444) that the user cannot change. Such files belong to root, are on a read-only mount, or are
// Kubernetes links through "..data".
bool IsMountedSecret(const std::string& path, const struct stat& status) {
  if (status.st_uid == 0 && geteuid() != 0) return true;
  struct statvfs mount = {};
  if (statvfs(path.c_str(), &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0) return true;
  constexpr std::string_view kLink = "..data/";
  std::string target(kLink.size(), '\0');
  return readlink(path.c_str(), target.data(), target.size()) > 0 && target == kLink;
}

}  // namespace

absl::StatusOr<std::string> LocalEndpoint() {
  const std::string urls = VariableOrEmpty("TIDEMARK_URL");
  if (urls.empty() || NamesLocalHttpPort(urls)) return Concat("127.0.0.1:", net::kClientPort);
  return absl::InvalidArgumentError(
      "TIDEMARK_URL names ports for HTTP, but this client speaks the line protocol: set "
      "TIDEMARK_CONNECT to the nodes' ports for clients (--client-listen)");
}

absl::StatusOr<std::string> ReadAccessToken(const std::string& path) {
  if (path.empty()) return "";
  struct stat status = {};
  if (stat(path.c_str(), &status) == 0 && S_ISREG(status.st_mode) && (status.st_mode & S_IROTH) &&
      !IsMountedSecret(path, status)) {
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
  struct stat status = {};
  if (stat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return false;
  const absl::StatusOr<std::string> read = ReadAccessToken(path);
  return read.ok() && std::exchange(*token, *read) != *read;
}

std::string TokenFileFromEnvironment() { return VariableOrEmpty("TIDEMARK_TOKEN_FILE"); }

absl::StatusOr<Options> OptionsFromEnvironment() {
  const std::string connect = VariableOrEmpty("TIDEMARK_CONNECT");
  const absl::StatusOr<std::string> endpoints = connect.empty() ? LocalEndpoint() : connect;
  if (!endpoints.ok()) return endpoints.status();
  absl::StatusOr<std::string> token = ReadAccessToken(TokenFileFromEnvironment());
  if (!token.ok()) return token.status();
  Options options{.endpoints = absl::StrSplit(*endpoints, ',', absl::SkipWhitespace()),
                  .token = *std::move(token)};
  const std::string insecure = VariableOrEmpty("TIDEMARK_INSECURE_NETWORK");
  if (!insecure.empty() && !absl::SimpleAtob(insecure, &options.insecure_network)) {
    return absl::InvalidArgumentError(Concat(
        "TIDEMARK_INSECURE_NETWORK must be true or false, not \"", OneLine(insecure, 100), "\""));
  }
  Tls tls{VariableOrEmpty("TIDEMARK_CA"), VariableOrEmpty("TIDEMARK_CERT"),
          VariableOrEmpty("TIDEMARK_KEY"), VariableOrEmpty("TIDEMARK_KEY_PASSWORD_FILE")};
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
  const std::string route = VariableOrEmpty("TIDEMARK_ROUTE");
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
