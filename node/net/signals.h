// Receives a node's stop and reload signals through a signalfd.
#ifndef TIDEMARK_NODE_NET_SIGNALS_H_
#define TIDEMARK_NODE_NET_SIGNALS_H_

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
  std::optional<Command> Next();

  // Ends the process with status 0 after this time, whatever its threads are waiting for.
  static void ExitAfter(std::chrono::seconds time);

 private:
  const int fd_;
};

}  // namespace tidemark::net

#endif  // TIDEMARK_NODE_NET_SIGNALS_H_
