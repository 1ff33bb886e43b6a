// The processes of the `lock` command.
//
// The user's command stays in the caller's process group, so the terminal treats it as usual. The
// top process only forwards signals, and has two children:
// - The keeper holds the lock, and is the command's parent. It leaves the caller's session, so it
//   can renew the lock of a stopped job, and clean up after a killed one.
// - The relay stays in the group, so it can tell the keeper whether the command has already
//   received a signal. Many programs skip their cleanup on a second SIGINT.
#ifndef TIDEMARK_CLIENT_CLI_LOCK_KEEPER_H_
#define TIDEMARK_CLIENT_CLI_LOCK_KEEPER_H_

#include <signal.h>

#include <functional>
#include <optional>

namespace tidemark::cli {

struct CaughtSignal {
  // Which processes have already received the signal.
  enum class Recipients { kOnlyThisProcess, kProcessGroup, kAllDescendants };
  int signal_number = 0;  // SIGKILL means that the top `lock` process or its relay child has died
  Recipients recipients = Recipients::kOnlyThisProcess;
};

// How the top `lock` process exits.
struct LockExit {
  int status = 0;
  // If nonzero, the process kills itself with this signal, so that Ctrl-C also ends a calling
  // shell's loop.
  int signal = 0;
};

class LockKeeper {
 public:
  // Runs `body` in a forked process, and returns the exit status. REQUIRES: there is no other
  // thread.
  static int Run(const std::function<LockExit(const LockKeeper&)>& body);

  // Waits for a signal. Returns nullopt on timeout, when a child has ended, or after Wake.
  std::optional<CaughtSignal> WaitForSignal(int timeout_ms) const;
  // Is readable while a signal to the top `lock` process has not been returned by WaitForSignal.
  int signals_fd() const { return from_relay_fd_; }
  // Wake and Exit may be called from any thread.
  static void Wake();
  [[noreturn]] void Exit(LockExit exit) const;

  // Sends a signal, marked as going to all descendants, so that a nested `lock` does not forward it
  // again.
  static void ForwardSignal(pid_t descendant, int signal_number);
  // The signal mask with which the user has started us.
  const sigset_t& original_mask() const { return original_mask_; }

 private:
  LockKeeper() = default;

  sigset_t original_mask_ = {};
  int signal_fd_ = -1;
  int from_relay_fd_ = -1;
  int to_parent_fd_ = -1;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCK_KEEPER_H_
