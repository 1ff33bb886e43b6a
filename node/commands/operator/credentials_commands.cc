#include "node/commands/operator/credentials_commands.h"

#include <cstdio>

#include "common/base/status_text.h"
#include "common/process/names.h"
#include "common/process/typed_values.h"
#include "common/text/one_line.h"
#include "node/credentials/files.h"
#include "node/host/exit_status.h"

namespace tidemark::credentials {
namespace {

// Returns why `path` is unsuitable for a new file or directory, or an empty string.
std::string ProblemWithPath(const std::string& path) {
  if (path.empty()) return "is empty";
  const PathWarning warning = WarningAbout(path);
  return warning.refused ? warning.text : "";
}

}  // namespace

Commands::Commands(CLI::App* app)
    : certs_command_(app->add_subcommand(
          "certs",
          "create two CAs, and certificates for nodes and clients that are valid for a year. Call "
          "it again to add a node or to renew: CAs and keys stay")),
      token_command_(
          app->add_subcommand("token",
                              "create an access token, print it, and add its hash to the file "
                              "for --tokens. It replaces an earlier one with the same id")) {
  certs_command_
      ->add_option("DIR", path_, "a new or empty directory, or one that this command has made")
      ->required()
      ->check(ProblemWithPath);
  certs_command_
      ->add_option("NODE", nodes_,
                   "a node's id, and the names or addresses at which clients reach it besides "
                   "localhost: n1=db1,10.0.0.1")
      ->required();
  token_command_->add_option("FILE", path_, "the file for --tokens; it is created if necessary")
      ->required()
      ->check(ProblemWithPath);
  token_command_->add_option("ID", token_id_, "a name for its holder")->required();
  token_command_
      ->add_option("ACCESS", access_,
                   "what its holder may do: read, write or admin for all keys, or a list of "
                   "prefixes such as write:shop/,read:flags/")
      ->required();
}

std::optional<int> Commands::Run() const {
  if (!certs_command_->parsed() && !token_command_->parsed()) return std::nullopt;
  absl::StatusOr<std::string> result =
      absl::InvalidArgumentError("certs and token are two commands: give one at a time");
  if (!token_command_->parsed()) result = WriteCertificates(path_, nodes_);
  if (!certs_command_->parsed()) result = AddToken(path_, token_id_, access_);
  if (result.ok()) {
    std::puts(OneLine(*result).c_str());
    return host::kExitOk;
  }
  std::fprintf(stderr, "%s error: %s\n", NodePrefix().c_str(),
               OneLine(MessageOf(result.status())).c_str());
  return absl::IsInvalidArgument(result.status()) ? host::kExitUsage : 1;
}

}  // namespace tidemark::credentials
