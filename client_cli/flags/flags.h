// The client's command line.
#ifndef TIDEMARK_CLIENT_CLI_FLAGS_FLAGS_H_
#define TIDEMARK_CLIENT_CLI_FLAGS_FLAGS_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"

namespace tidemark::cli {

// The default size of a new local cluster.
inline constexpr int kDefaultNodeCount = 3;
inline constexpr int kMaxInitialNodes = 7;

struct Flags {
  // Options for connecting to a running cluster.
  std::vector<std::string> endpoints;  // empty: start a local cluster
  // Whether a single command uses this machine's node, because neither --connect nor --data-dir was
  // given.
  bool connects_by_default = false;
  client::Client::Route route = client::Client::Route::kOrdered;
  std::string ca_file;
  std::string cert_file;
  std::string key_file;
  std::string key_password_file;
  std::string token_file;
  bool insecure_network = false;

  // Options for a local cluster that the client starts.
  std::optional<int> node_count;
  std::string data_dir;
  int64_t delay_ms = 1;
  std::string node_program;
  std::string log_dir;
  bool replayable = false;

  std::optional<int64_t> timeout_ms;
  std::optional<std::chrono::milliseconds> stale_if_error;
  std::string session_token;
  std::string session_file;
  bool json = false;
  bool raw = false;
  bool trace = false;
  std::optional<bool> stop_on_error;  // nullopt: only if the cluster keeps its data
  bool fail_on_missing = false;

  // If `command` and `scripts` are both empty, commands come from stdin.
  std::vector<std::string> command;  // a single command to run, split into words
  std::vector<std::string> scripts;  // the values of -c
  bool wants_command_help = false;   // the user typed `COMMAND --help`
};

// Whether the command is `backup check`, which needs no cluster.
inline bool IsBackupCheck(const std::vector<std::string>& command) {
  return command.size() > 1 && command[0] == "backup" && command[1] == "check";
}

// Whether the command is `lock`, which runs without the Shell class.
inline bool IsLock(const std::vector<std::string>& command) {
  return !command.empty() && command[0] == "lock";
}

// Whether the commands come from -c, a file or a pipe, and so nobody watches each of them.
bool IsScript(const Flags& flags);

// Parses the command line. After --help, --version or a usage error, prints the message, sets
// `*exit_status` and returns nullopt.
std::optional<Flags> ReadCommandLine(int argc, char** argv, int* exit_status);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_FLAGS_FLAGS_H_
