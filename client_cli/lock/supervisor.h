// Runs a command as a child of the keeper, and passes signals on to all its descendants.
#ifndef TIDEMARK_CLIENT_CLI_LOCK_SUPERVISOR_H_
#define TIDEMARK_CLIENT_CLI_LOCK_SUPERVISOR_H_

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "client_cli/lock/keeper.h"

namespace tidemark::cli {

struct Job {
  std::vector<std::string> words;
  std::vector<std::string> variables;  // NAME=VALUE, in addition to the environment
  std::function<bool()> must_end;      // is asked after Keeper::Wake, and several times a second
  std::chrono::milliseconds grace;     // between SIGTERM and SIGKILL
};

struct JobResult {
  LockExit exit = {};        // its status is as a shell reports it
  bool was_ended = false;    // because of Job::must_end
  std::string problem = {};  // why it could not be started
};

// Waits until the command and its descendants have ended. Only a command that ends by itself may
// leave a daemon behind, which is a process in a new session.
JobResult Supervise(const Job& job, const Keeper& keeper);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCK_SUPERVISOR_H_
