// The client's command line.
#ifndef TIDEMARK_CLIENT_CLI_FLAGS_H_
#define TIDEMARK_CLIENT_CLI_FLAGS_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"

namespace tidemark::cli {

// Of a new cluster on this machine.
inline constexpr int kDefaultNodes = 3;
inline constexpr int kMaxFounders = 7;

struct Flags {
  // A cluster that runs already.
  std::vector<std::string> connect;  // empty: start one on this machine
  bool connects_by_default = false;  // the user has named no cluster for a single command
  client::Client::Route route = client::Client::Route::kOrdered;
  std::string ca;
  std::string cert;
  std::string key;
  std::string key_password_file;
  std::string token_file;

  // A cluster on this machine.
  std::optional<int> nodes;
  std::string data_dir;
  int64_t delay_ms = 1;
  std::string node;
  std::string log;
  bool replayable = false;

  std::optional<int64_t> timeout_ms;
  std::optional<std::chrono::milliseconds> stale_if_error;
  std::string session;
  std::string session_file;
  bool json = false;
  bool raw = false;
  bool trace = false;
  bool stop_on_error = false;
  bool fail_on_missing = false;

  // If both are empty, commands come from stdin.
  std::vector<std::string> command;  // one command, in words
  std::vector<std::string> scripts;  // of -c
  bool explains_command = false;     // `command` is COMMAND --help
};

// This command needs no cluster.
inline bool IsBackupCheck(const std::vector<std::string>& command) {
  return command.size() > 1 && command[0] == "backup" && command[1] == "check";
}

// This command needs no shell.
inline bool IsLock(const std::vector<std::string>& command) {
  return !command.empty() && command[0] == "lock";
}

// Reads the command line. If the client is not to go on, because the user has asked for help or has
// made a mistake, this prints what there is to say, sets `*exit_status` and returns nothing.
std::optional<Flags> ReadCommandLine(int argc, char** argv, int* exit_status);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_FLAGS_H_
