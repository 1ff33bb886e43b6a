// Receives a node's stop and reload signals through a signalfd.
#ifndef TIDEMARK_NODE_SERVE_SIGNALS_H_
#define TIDEMARK_NODE_SERVE_SIGNALS_H_

#include <chrono>
#include <optional>

namespace tidemark::net {

class Signals {
 public:
  enum class Command {
    kStop,    // SIGTERM or SIGINT
    kReload,  // SIGHUP
  };

  // Blocks the signals in this thread, and so in all threads that it starts later. REQUIRES: the
  // process has no other thread. Throws std::system_error if there is no free descriptor.
  Signals();
  ~Signals();
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;

  // Returns a descriptor that is readable while a signal is pending.
  int fd() const { return fd_; }
  // Returns the next command, or nullopt if there is none.
  std::optional<Command> NextCommand();

  // Returns whether a stop signal waits for NextCommand(). Any thread may call this.
  static bool StopIsPending();

  // For the start of a program: makes a stop signal end the process at once with status 0, until
  // Block() or the constructor is called. A thread that must outlive that call may not be started
  // meanwhile, because it would inherit the signal mask. SIGHUP stays pending.
  static void ExitOnStop();
  static void Block();
  // Ends the process with status 0 after this time, whatever its threads are waiting for.
  static void ExitAfter(std::chrono::seconds delay);

 private:
  const int fd_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_SERVE_SIGNALS_H_
