// The processes of `lock`.
//
// The command stays in the caller's process group, so the terminal treats it as it does without a
// lock. The process that the user has started only passes signals on, and has two children:
// - The keeper holds the lock, and is the command's parent. It leaves the caller's session, so it
//   renews the lock of a job that is stopped, and cleans up after one that is killed.
// - The relay stays in the group, and so can tell the keeper whether the command has got a signal
//   already. Many programs take a second SIGINT as the order to skip their cleanup.
#ifndef TIDEMARK_CLIENT_CLI_LOCK_KEEPER_H_
#define TIDEMARK_CLIENT_CLI_LOCK_KEEPER_H_

#include <signal.h>

#include <functional>
#include <optional>

namespace tidemark::cli {

struct CaughtSignal {
  // Who has got it from its sender.
  enum class Reach { kOnlyUs, kProcessGroup, kAllDescendants };
  int number = 0;  // SIGKILL: the process that the user has started is gone
  Reach reach = Reach::kOnlyUs;
};

// How the process that the user has started ends.
struct LockExit {
  int status = 0;
  int signal = 0;  // it dies of this one if it can. Only then does Ctrl-C end a shell's loop
};

class Keeper {
 public:
  // Calls `body` in the keeper, and returns the exit status. REQUIRES: there is no other thread.
  static int Run(const std::function<LockExit(const Keeper&)>& body);

  // Waits for a signal. Also returns when a child has ended, and after Wake.
  std::optional<CaughtSignal> Wait(int timeout_ms) const;
  // These two are for any thread.
  static void Wake();
  [[noreturn]] void Exit(LockExit exit) const;

  // Sends a signal that goes to all descendants, so a `lock` among them does not pass it on.
  static void Forward(pid_t descendant, int number);
  // The signal mask with which the user has started us.
  const sigset_t& original_mask() const { return original_mask_; }

 private:
  Keeper() = default;

  sigset_t original_mask_ = {};
  int own_signals_ = -1;
  int from_relay_ = -1;
  int to_parent_ = -1;
};

// Returns the result of a system call, or ends the program if that is negative.
int OrThrow(int result, const char* what);

struct Pipe {
  Pipe();
  int read_end = -1;
  int write_end = -1;
};

}  // namespace tidemark::cli

#endif  // TIDEMARK_CLIENT_CLI_LOCK_KEEPER_H_
