// Runs a command as a child of the lock-holding process, and forwards signals to all its
// descendants.
#ifndef TIDEMARK_CLIENT_CLI_LOCK_SUPERVISOR_H_
#define TIDEMARK_CLIENT_CLI_LOCK_SUPERVISOR_H_

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "client_cli/lock/keeper.h"

namespace tidemark::cli {

struct Job {
  std::vector<std::string> argv;
  std::vector<std::string> environment;  // NAME=VALUE, in addition to the environment
  // Polled after LockKeeper::Wake, and several times a second.
  std::function<bool()> should_terminate;
  std::chrono::milliseconds grace_period;  // the delay between SIGTERM and SIGKILL
};

struct JobResult {
  LockExit exit = {};            // the status follows the shell's conventions
  bool was_terminated = false;   // whether the job was killed because of Job::should_terminate
  std::string start_error = {};  // why the job could not start; empty if it started
};

// Runs the job, and waits for it and its descendants. If the command exits normally and was not
// interrupted, does not wait for daemons (processes in another session).
JobResult Supervise(const Job& job, const LockKeeper& keeper);

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCK_SUPERVISOR_H_
